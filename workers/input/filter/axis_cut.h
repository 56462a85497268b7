/* The indexes that conditions leave of an axis, and the cells that they leave of a box.
 *
 * The remaining indexes are numbered anew. So the rest of any box is a box of the smaller array, even if the
 * selection has gaps. */
#ifndef TRM_WORKERS_INPUT_AXIS_CUT_H
#define TRM_WORKERS_INPUT_AXIS_CUT_H

#include "workers/input/filter/comparison.h"

/* A zeroed one leaves all of its axis. */
typedef struct trm_axis_cut {
    bool is_made;
    uint64_t size; /* then: how many indexes remain */
    trm_writer runs;
} trm_axis_cut;

/* Prepares the comparisons and applies them to a whole axis, which has `at` if it has coordinates. Fails as
 * they do, or with TRM_ENOMEM. */
trm_status trm_axis_cut_make(trm_axis_cut *self, const trm_axis *axis, trm_comparison *tests, size_t count,
                             trm_err *err);
void trm_axis_cut_close(trm_axis_cut *self);

/* Returns how many indexes below this one remain. */
uint64_t trm_axis_cut_before(const trm_axis_cut *self, uint64_t index);
/* Returns how many remain of those from part->first on, part->count in all. */
uint64_t trm_axis_cut_count(const trm_axis_cut *self, const trm_axis *part);
/* `items` has one item per index of that part. Copies those that remain. */
void trm_axis_cut_copy(const trm_axis_cut *self, void *out, const trm_axis *part, const void *items,
                       size_t item_bytes);

/* Lists the positions in a box of its remaining cells, of which there is at least one. Takes a cut per axis.
 */
void trm_axis_cuts_list(const trm_axis_cut *cuts, uint32_t *out, const trm_axis *box, size_t axes);

#endif
