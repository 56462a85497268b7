/* Matrices from input files. These functions end the attempt on failure. */
#ifndef TRM_WORKERS_TASK_FILE_MATRIX_H
#define TRM_WORKERS_TASK_FILE_MATRIX_H

#include "workers/task/tables/input_table.h"

/* batch_matrix.c: trm_batch_matrix of trireme.h. It also refuses a call outside map_batch. */
const trm_matrix *trm_attempt_file_batch_matrix(trm_attempt *self);
/* side_matrix.c: trm_side_matrix of trireme.h. It also refuses an unknown name. */
const trm_matrix *trm_attempt_file_side_matrix(trm_attempt *self, const char *name);

/* batch_matrix.c: like trm_attempt_viewed_batches, but refuses arrays whose source names no whole axes. */
struct trm_batches *trm_attempt_batches_of_rows(trm_attempt *self, const char *function);

/* text_places.c: a trm_host_file_make, whose context is a reader within a task. For each task of its source
 * but the first, writes the number of earlier records as a uint64_t. */
trm_status trm_write_places_of_tasks(trm_file *out, void *context, trm_err *err);

#endif
