/* The functions of trireme.h that describe the library and the running job. */
#include "config.h"

#include "workers/task/task_context.h"

const char *trm_version(void)
{
    return PACKAGE_VERSION;
}

uint32_t trm_task_partitions(const trm_task *task)
{
    return ((const trm_attempt *)task)->env->plan->partitions;
}
