/* A side data set as a matrix: its values are the rows, in the order of trm_side. */
#ifndef TRM_WORKERS_TASK_SIDE_DATA_MATRIX_H
#define TRM_WORKERS_TASK_SIDE_DATA_MATRIX_H

#include "workers/task/task_context.h"

/* trm_side_matrix of trireme.h. Returns NULL unless `name` is a data set in the job's .side. Ends the attempt
 * on failure. */
const trm_matrix *trm_attempt_data_side_matrix(trm_attempt *self, const char *name);

#endif
