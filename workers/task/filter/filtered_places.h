/* Counts the rows that --where leaves, for trm_batch_place. */
#ifndef TRM_WORKERS_TASK_FILTERED_PLACES_H
#define TRM_WORKERS_TASK_FILTERED_PLACES_H

#include "workers/task/task_context.h"

/* Like trm_write_places_of_tasks of file_matrix.h, for the rows of any table that match. */
trm_status trm_write_filtered_places(trm_file *out, void *context, trm_err *err);

#endif
