/* The functions of trireme.h that describe the library and the running job. */
#include "config.h"

#include "workers/task/task_context.h"

#define SPARE_SHARE 16u /* half of what an executor keeps free for a large record */

const char *trm_version(void)
{
    return PACKAGE_VERSION;
}

uint32_t trm_task_partitions(const trm_task *task)
{
    return ((const trm_attempt *)task)->env->plan->partitions;
}

uint64_t trm_task_spare_bytes(const trm_task *task)
{
    return ((const trm_attempt *)task)->env->memory_bytes / SPARE_SHARE;
}
