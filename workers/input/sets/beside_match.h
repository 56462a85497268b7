/* Where the cells of one input lie in a series (beside_series.h). Axes are paired by name, and their indexes
 * by coordinate or label. So the series may cover more, in any order. Functions fail like the series. */
#ifndef TRM_WORKERS_INPUT_BESIDE_MATCH_H
#define TRM_WORKERS_INPUT_BESIDE_MATCH_H

#include "workers/input/filter/axis_cut.h"
#include "workers/input/sets/beside_series.h"

typedef struct trm_axis_pair {
    size_t along;         /* the input's axis */
    uint64_t *position;   /* by its index; NULL: the same index */
    trm_axis_shift shift; /* from the input's times */
    bool is_verified;     /* by some coordinate */
} trm_axis_pair;

typedef struct trm_beside_match {
    trm_series *series;
    const trm_format_file *input;
    trm_axis_pair pair[TRM_AXES_MAX]; /* by axis of the series */
    const char *finer;    /* an axis along which the series has cells between the input's, or NULL */
    const char *repeated; /* an axis whose only step stands for other times, or NULL */
} trm_beside_match;

/* `self` is zeroed, and must be closed in any case. The input is chosen, and has all axes of the series. */
trm_status trm_beside_match_init(trm_beside_match *self, trm_series *series, const trm_format_file *input,
                                 trm_err *err);
void trm_beside_match_close(trm_beside_match *self);

/* Finds the positions for a box with the input's axes. Only indexes that `cuts` remove may have
 * TRM_NO_POSITION. That is NULL, or has one per axis. */
trm_status trm_beside_match_box(trm_beside_match *self, const trm_axis *box, const trm_axis_cut *cuts,
                                trm_task *user, trm_err *err);

static inline uint64_t trm_position_of(const trm_axis_pair *pair, uint64_t index)
{
    return pair->position ? pair->position[index] : index;
}

#endif
