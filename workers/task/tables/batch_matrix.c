/* A batch of a file as a matrix. */
#include "workers/task/tables/file_matrix.h"

const trm_matrix *trm_attempt_file_batch_matrix(trm_attempt *self)
{
    trm_attempt_reject(self, "trm_batch_matrix does not read files: use trm_column_f64");
}
