/* Whether a file's cells lie where the first file's do, by the arrays that the attributes `coordinates`,
 * `formula_terms` and `grid_mapping` name (CF conventions, chapter 5). */
#ifndef TRM_WORKERS_INPUT_GRID_MATCH_H
#define TRM_WORKERS_INPUT_GRID_MATCH_H

#include "workers/input/typed/axis_match.h"
#include "workers/input/typed/whole_array.h"

/* What does not justify a refusal. The names are NULL, or valid while both files are open. */
typedef struct trm_grid_doubts {
    const char *differing; /* a scalar, or one whose places the job reads */
    const char *lacking;   /* only one file has it */
    const char *too_large; /* to be compared */
    const char *dangling;  /* an attribute that names no array */
    const char *rounded;   /* an axis that has the same place as a float and as another double */
    trm_places places[TRM_AXES_MAX];
} trm_grid_doubts;

/* Follows trm_axes_match(), and fails likewise or as format_file.h says. `known` belongs to `first`. */
trm_status trm_grids_match(trm_grid_doubts *doubts, const trm_format_file *first, trm_whole_arrays *known,
                           const trm_format_file *own, const trm_axis_shift *shift, trm_err *err);

void trm_grid_doubts_warn(const trm_grid_doubts *self, trm_task *user, const char *first_path,
                          const char *own_path);

#endif
