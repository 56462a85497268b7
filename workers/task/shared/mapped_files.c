/* See mapped_files.h. */
#include "workers/task/shared/mapped_files.h"

#include "workers/task/attempt.h"

#include <stdio.h>
#include <stdlib.h>

trm_status trm_mapped_files_get(trm_executor_env *env, trm_mapped_file **out, const char *name,
                                trm_host_file_make make, void *context, trm_err *err)
{
    trm_mapped_files *self = &env->mapped;
    for (*out = self->first; *out; *out = (*out)->next)
        if (strcmp((*out)->name, name) == 0)
            return TRM_OK;
    if (self->count == TRM_MAPPED_FILES_MAX)
        return trm_err_set(err, TRM_EREFUSED,
                           "a program may read up to %u matrices from files: choose several fields at once",
                           TRM_MAPPED_FILES_MAX);
    trm_mapped_file *made = calloc(1, sizeof *made);
    if (!made)
        return trm_err_set(err, TRM_ENOMEM, "no memory for a matrix");
    trm_status status = trm_host_file_map(&made->file, env, name, make, context, err);
    if (status != TRM_OK) {
        free(made);
        return status;
    }
    snprintf(made->name, sizeof made->name, "%s", name);
    made->next = self->first;
    self->count++;
    *out = self->first = made;
    return TRM_OK;
}

void trm_mapped_files_close(trm_mapped_files *self)
{
    for (; self->first; self->count--) {
        trm_mapped_file *first = self->first;
        self->first = first->next;
        trm_host_file_unmap(&first->file);
        free(first);
    }
}
