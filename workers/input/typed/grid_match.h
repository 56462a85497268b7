/* Whether a file's cells lie where the first file's do, by the arrays that the attributes `coordinates`,
 * `formula_terms` and `grid_mapping` name (CF conventions, chapter 5). */
#ifndef TRM_WORKERS_INPUT_GRID_MATCH_H
#define TRM_WORKERS_INPUT_GRID_MATCH_H

#include "workers/input/typed/axis_match.h"
#include "workers/input/typed/whole_array.h"

/* What the user may accept. The names are NULL, or valid while both files are open. */
typedef struct trm_grid_doubts {
    const char *differing; /* a scalar, a term of a formula or the like */
    const char *moved;     /* one whose places the job reads, and so can tell apart */
    const char *lacking;   /* only one file has it */
    const char *too_large; /* to be compared */
    const char *dangling;  /* an attribute that names no array */
    const char *rounded;   /* an axis that has the same place as a float and as another double */
    const char *reversed;  /* a variable that counts in the other direction */
    trm_places places[TRM_AXES_MAX];
} trm_grid_doubts;

/* Follows trm_axes_match(), and fails likewise or as format_file.h says. `known` belongs to `first`. */
trm_status trm_grids_match(trm_grid_doubts *doubts, const trm_format_file *first, trm_whole_arrays *known,
                           const trm_format_file *own, const trm_axis_shift *shift, trm_err *err);

/* The part of that which compares the grid mappings of the first chosen arrays. */
trm_status trm_grid_mappings_match(const trm_format_file *const file[2], trm_whole_arrays *const arrays[2],
                                   trm_err *err);

/* Takes the next name from an attribute's list. */
trm_field trm_next_name(const char **at);
/* Ignores the blanks with which Fortran pads. */
bool trm_is_same_label(trm_string one, trm_string other);
/* Whether an axis without coordinates is named like time, as in WRF. */
bool trm_counts_steps(const trm_axis *axis);

void trm_grid_doubts_warn(const trm_grid_doubts *self, trm_task *user, const char *first_path,
                          const char *own_path);

#endif
