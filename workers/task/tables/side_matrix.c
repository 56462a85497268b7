/* A side input of files as a matrix. */
#include "workers/task/tables/file_matrix.h"

const trm_matrix *trm_attempt_file_side_matrix(trm_attempt *self, const char *name)
{
    trm_attempt_reject(self, "trm_side_matrix does not read the files of '%.80s': use trm_side", name);
}
