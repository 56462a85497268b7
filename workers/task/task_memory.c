/* Sizes an executor's arena. See task_memory.h. */
#include "workers/task/task_memory.h"

#include "jobs/plan/task_sizes.h"
#include "workers/task/task_context.h"

#define UNITS_PER_SHARE 16u /* at least */
#define ARENA_UNITS 5u
#define ARENA_UNITS_WITH_FORMATS 3u
#define SMALL_ARENA_BYTES (16u << 20) /* fits in what an executor may use beyond its share */

size_t trm_task_arena_bytes_max(const trm_executor_env *env)
{
    uint64_t fixed =
        TRM_TASK_PROCESS_BYTES + TRM_TASK_STAGE_BYTES + trm_record_share(env) + trm_format_share(env);
    uint64_t bytes = env->memory_bytes / 4;
    if (bytes + fixed < env->memory_bytes)
        bytes = env->memory_bytes - fixed;
    if (bytes < TRM_TASK_ARENA_BYTES_MIN)
        bytes = TRM_TASK_ARENA_BYTES_MIN;
    return (bytes + TRM_ARENA_PAGE_BYTES - 1) / TRM_ARENA_PAGE_BYTES * TRM_ARENA_PAGE_BYTES;
}

uint64_t trm_task_mib_for_arena(const trm_executor_env *env, uint64_t bytes)
{
    double left = 1 - (double)(trm_record_share(env) + trm_format_share(env)) / (double)env->memory_bytes;
    return ((uint64_t)((double)(bytes + TRM_TASK_PROCESS_BYTES + TRM_TASK_STAGE_BYTES) / left) >> 20) + 1;
}

/* A power of 2, because default shares differ a little between ranks and launches. The plan of a job that
 * folds has the unit of its smallest executor, as its spare bytes. */
static uint64_t unit_bytes(const trm_executor_env *env)
{
    uint64_t planned = env->plan->spare_bytes;
    if (planned && planned < trm_spare_bytes(env->spec, env->memory_bytes))
        return planned;
    return 1ull << (63 - __builtin_clzll(env->memory_bytes / UNITS_PER_SHARE | 1));
}

size_t trm_task_arena_bytes(const trm_executor_env *env)
{
    size_t most = trm_task_arena_bytes_max(env), bytes = ARENA_UNITS * unit_bytes(env);
    if (env->is_bundled)
        return most;
    if (trm_format_share(env))
        bytes = ARENA_UNITS_WITH_FORMATS * unit_bytes(env);
    if (bytes < SMALL_ARENA_BYTES)
        bytes = SMALL_ARENA_BYTES;
    return bytes < most ? bytes : most;
}

bool trm_task_scratch_holds(const trm_executor_env *env, unsigned times)
{
    return env->plan->bytes / (env->host_count ? env->host_count : 1) <=
           trm_fs_posix_free_bytes(env->run_store) / times;
}
