/* Finds out whether a table has gained columns since its tasks were stored: any one, or several at its end.
 * Their keys are then those of the table without these columns. */
#ifndef TRM_SCHEDULER_STATE_REUSE_NEW_COLUMNS_H
#define TRM_SCHEDULER_STATE_REUSE_NEW_COLUMNS_H

#include "jobs/plan/record_tasks.h"
#include "jobs/reuse/reuse_tasks.h"

typedef struct trm_new_columns {
    /* Set these, and zero the rest. */
    trm_record_cutter of; /* of any source */
    trm_status (*read_keys)(const trm_record_cutter *of, trm_task_key *out, trm_err *err);
    const trm_reuse_tasks *present;
    uint64_t bytes_left; /* each guess costs the size of the inputs */

    trm_task_key *keys; /* of all tasks, as they were stored; NULL: no column is new. The caller frees it */
    char text[80];      /* such as "the input has a new column 3" */
} trm_new_columns;

/* Examines the tables that have no result in `version` as they are. Blocks. Errors: TRM_ENOMEM, and those of
 * reading the keys and listing the store. */
trm_status trm_new_columns_find(trm_new_columns *self, uint64_t version, trm_err *err);

#endif
