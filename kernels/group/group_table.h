/* Gives the rows of a map task the values to which they are added, and emits those.
 *
 * All rows of a group share one value while the table has room, and the estimated number of groups fits too.
 * After that the table emits its values, and each row has its own, which Trireme folds. Either way a group's
 * numbers are added in the order of the rows. */
#ifndef TRM_KERNELS_GROUP_TABLE_H
#define TRM_KERNELS_GROUP_TABLE_H

#include "group_compact.h"

#define SLICE_ROWS_MAX INDEX_LOOKUPS_MAX /* their numbers stay in the first-level cache */

/* Consecutive rows of a batch. */
typedef struct slice {
    size_t first, count;
    uint64_t *values;
    uint32_t at[SLICE_ROWS_MAX]; /* where each row's value begins in `values` */
} slice;

void group_table_begin(trm_task *task);
/* Takes at least one row from rows->first on; a batch begins at row 0. With `is_compact` it may add them to
 * compact states, and then returns false. Otherwise it fills in their values, and counts the rows there. */
bool group_table_take(trm_task *task, slice *rows, const trm_batch *batch, bool is_compact);
/* Call it when those rows have been added. */
void group_table_release(trm_task *task, const slice *rows, const trm_batch *batch);
/* Emits what the table holds. */
void group_table_end(trm_task *task);

#endif
