/* trm_batch_matrix and trm_side_matrix of trireme.h: they find where the numbers come from. */
#include "workers/task/tables/file_matrix.h"

const trm_matrix *trm_batch_matrix(trm_task *task)
{
    return trm_attempt_file_batch_matrix(trm_attempt_of(task));
}

const trm_matrix *trm_side_matrix(trm_task *task, const char *name)
{
    return trm_attempt_file_side_matrix(trm_attempt_of(task), name);
}
