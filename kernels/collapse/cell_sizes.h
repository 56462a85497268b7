/* -p weight=@size: the size of each cell along the collapsed axes. It is the product of a *measure*, the
 * array that cell_measures names (CF conventions, section 7.2), and of the widths along the axes that this
 * lacks. */
#ifndef TRM_COLLAPSE_CELL_SIZES_H
#define TRM_COLLAPSE_CELL_SIZES_H

#include "reduction.h"

void cell_sizes_begin(void); /* once per task */
/* Returns one size per cell, valid until the next call. Refuses a file that does not state them. */
const double *cell_sizes_of(trm_task *task, const trm_batch *batch);
/* For reduce: returns their units, or NULL if some are unknown. */
const char *cell_sizes_units(trm_task *task);

/* Returns the column's measure in the file `of` (trireme_private.h), if it varies along a collapsed axis.
 * Otherwise returns NULL, and sets `absent` to "" or to the name of a measure that the file lacks. */
const trm_batch *cell_sizes_measure(trm_task *task, char absent[NAME_BYTES], const trm_batch *of,
                                    const trm_column *column);

#endif
