/* Gives the rows of a map task the values to which they are added, and emits those.
 *
 * While the groups fit in a small table, all rows of a group share one value. Once it is full, the table
 * emits its values, and from then on each row has its own, which Trireme folds. Either way a group's numbers
 * are added in the order of the rows, so the way does not change how a sum is rounded. */
#ifndef TRM_KERNELS_GROUP_TABLE_H
#define TRM_KERNELS_GROUP_TABLE_H

#include "group_plan.h"

#define SLICE_ROWS_MAX 512u /* their numbers stay in the first-level cache */

/* Consecutive rows of a batch. */
typedef struct slice {
    size_t first, count;
    uint64_t *values;
    uint32_t at[SLICE_ROWS_MAX]; /* where each row's value begins in `values` */
} slice;

void group_table_begin(void);
/* Fills in at least one row from rows->first on, and counts them in their values. A batch begins at row 0. */
void group_table_take(trm_task *task, slice *rows, const trm_batch *batch);
/* Call it when those rows have been added. */
void group_table_release(trm_task *task, const slice *rows, const trm_batch *batch);
/* Emits what the table holds. */
void group_table_end(trm_task *task);

#endif
