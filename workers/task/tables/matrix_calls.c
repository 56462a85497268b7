/* trm_batch_matrix and trm_side_matrix of trireme.h: they find where the numbers come from. */
#include "workers/task/side/data_matrix.h"
#include "workers/task/tables/file_matrix.h"

const trm_matrix *trm_batch_matrix(trm_task *task)
{
    trm_attempt *self = trm_attempt_of(task);
    return self->pairs_matrix ? self->pairs_matrix : trm_attempt_file_batch_matrix(self);
}

/* Returns NULL unless the driver has shared an array of this name. */
static const trm_matrix *find_shared(trm_attempt *self, const char *name)
{
    const trm_matrix *matrix = NULL;
    if (self->stage.call == TRM_CALL_NONE)
        return NULL;
    uint64_t hash = self->env->calls->at[self->stage.call - 1].shared;
    trm_status status = hash ? trm_task_arrays_find(self->env, &matrix, hash, name, &self->err) : TRM_OK;
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
    return matrix;
}

const trm_matrix *trm_side_matrix(trm_task *task, const char *name)
{
    trm_attempt *self = trm_attempt_of(task);
    const trm_matrix *matrix = find_shared(self, name);
    if (!matrix)
        matrix = trm_attempt_data_side_matrix(self, name);
    return matrix ? matrix : trm_attempt_file_side_matrix(self, name);
}
