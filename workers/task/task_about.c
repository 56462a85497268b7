/* The functions of trireme.h that describe the library and the running job. */
#include "config.h"

#include "workers/task/task_context.h"

#include "jobs/plan/task_sizes.h"
#include "workers/task/reuse/transcript.h"

const char *trm_version(void)
{
    return PACKAGE_VERSION;
}

/* --map always asks, only to set variables of Hadoop's. */
uint32_t trm_task_partitions(const trm_task *task)
{
    const trm_attempt *self = (const trm_attempt *)task;
    if (self->transcript && !trm_metadata_has_map_command(self->env->metadata, self->env->spec))
        self->transcript->shared->partitions = self->env->plan->partitions;
    return self->env->plan->partitions;
}

uint64_t trm_task_spare_bytes(const trm_task *task)
{
    const trm_executor_env *env = ((const trm_attempt *)task)->env;
    uint64_t planned = env->plan->spare_bytes;
    if (planned && planned <= trm_record_share(env))
        return planned;
    return trm_spare_bytes(env->spec, env->memory_bytes);
}
