/* What a file of arrays covers: its *steps*, and an extent along everything else that places its cells.
 *
 * The steps are the coordinates of an axis of time, or else a time that the attribute `coordinates` names,
 * or else the coordinates of the first axis. For TRM_TRAIT_PERIODS, its labels count too. */
#ifndef TRM_WORKERS_INPUT_FOOTPRINT_H
#define TRM_WORKERS_INPUT_FOOTPRINT_H

#include "runtime/base/array.h"
#include "workers/input/typed/typed_file.h"

#define TRM_EXTENTS_MAX (TRM_AXES_MAX + 8u)

typedef struct trm_footprint {
    const trm_plan_file *file;          /* NULL: none is taken */
    const char *along;                  /* the name of the steps, from the first file; NULL: it has none */
    const char *counter;                /* the axis without times along which they lie, or NULL */
    bool counts_again;                  /* that axis repeats numbers of the first file */
    const char *time;                   /* a time along steps that are only numbered, or NULL */
    trm_limits times;                   /* its extent */
    bool is_auxiliary;                  /* they are no axis */
    bool is_too_long;                   /* their coordinates are not known */
    bool is_cut_off;                    /* --where leaves no cell */
    trm_limits extent[TRM_EXTENTS_MAX]; /* without regard to --where */
    size_t extents;
    TRM_VEC(double) steps; /* those that --where leaves: ascending, on one scale for all files */
} trm_footprint;

/* Both files are bound, and `self` is zeroed or was taken before. Fails as format_file.h says. */
trm_status trm_footprint_take(trm_footprint *self, trm_typed_file *file, trm_typed_file *first, trm_err *err);
void trm_footprint_close(trm_footprint *self);

/* A strict partial order. Footprints that it orders share no cell. */
bool trm_footprint_precedes(const trm_footprint *one, const trm_footprint *other);
/* Whether steps with the same numbers are at other times: each file counts its records anew. */
bool trm_footprint_restarts(const trm_footprint *one, const trm_footprint *other);
/* Returns how many steps both have in the same place. */
uint64_t trm_footprint_shared(const trm_footprint *one, const trm_footprint *other);

#endif
