/* Host files for bundled kernels. jobs/trireme_private.h has the contracts. */
#include "workers/task/shared/host_file.h"
#include "jobs/trireme_private.h"
#include "workers/task/tables/input_table.h"

#include <stdio.h>

#define NAME_BYTES 64u

static struct {
    int (*function)(trm_task *task);
    trm_file *file; /* NULL outside the function */
    trm_status of_function, of_writes;
} making;

static trm_status call_kernel(trm_attempt *self, void *context)
{
    int result = making.function(&self->task);
    if (trm_attempt_went_well(self, result))
        return TRM_OK;
    return trm_attempt_refuse(self, "setup", result);
}

static trm_status make_file(trm_file *file, void *attempt, trm_err *err)
{
    making.file = file;
    making.of_writes = TRM_OK;
    making.of_function = trm_attempt_guard(attempt, call_kernel, NULL);
    making.file = NULL;
    return making.of_function == TRM_OK ? making.of_writes : TRM_EKERNEL;
}

trm_string trm_private_host_map(trm_task *task, const char *name, int (*make)(trm_task *task))
{
    trm_attempt *self = trm_attempt_of(task);
    trm_host_file file = {0};
    char full_name[NAME_BYTES];
    snprintf(full_name, sizeof full_name, "kernel.%08x.%s", self->env->plan->crc, name);
    making.function = make;
    making.of_function = TRM_OK;
    trm_host_file_map_shared(&file, self->env, full_name, make_file, self, NULL);
    if (making.of_function != TRM_OK)
        trm_attempt_escape(self, making.of_function);
    return (trm_string){(const char *)file.bytes, file.len};
}

void trm_private_host_write(uint64_t offset, const void *bytes, size_t len)
{
    if (making.file && making.of_writes == TRM_OK)
        making.of_writes = making.file->fs->ops->write_at(making.file, offset, bytes, len, NULL);
}
