/* Matrices from input files. These functions end the attempt on failure. */
#ifndef TRM_WORKERS_TASK_FILE_MATRIX_H
#define TRM_WORKERS_TASK_FILE_MATRIX_H

#include "workers/task/tables/input_table.h"

/* batch_matrix.c: trm_batch_matrix of trireme.h. It also refuses a call outside map_batch. */
const trm_matrix *trm_attempt_file_batch_matrix(trm_attempt *self);
/* side_matrix.c: trm_side_matrix of trireme.h. It also refuses an unknown name. */
const trm_matrix *trm_attempt_file_side_matrix(trm_attempt *self, const char *name);

/* record_places.c: returns trm_matrix.first for the start of the file that the reader is in. */
uint64_t trm_attempt_place_of_file(trm_attempt *self);

#endif
