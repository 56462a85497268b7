/* Divides an executor's share of memory between the kernel and the arena (workers/README.md).
 *
 * The arena's size decides when a task spills, and so how sums of doubles are rounded. It therefore follows
 * from the share and the plan, never from what the kernel holds. */
#ifndef TRM_WORKERS_TASK_MEMORY_H
#define TRM_WORKERS_TASK_MEMORY_H

#include "workers/task/attempt.h"

/* The size of the arena, in whole pages. It leaves two thirds of the share to a user's kernel. */
size_t trm_task_arena_bytes(const trm_executor_env *env);
/* The size to which large values may stretch it (elastic_arena.h). The limits on values follow from this. */
size_t trm_task_arena_bytes_max(const trm_executor_env *env);
/* The inverse of that: the share, in MiB, with which the arena can reach `bytes`. */
uint64_t trm_task_mib_for_arena(const trm_executor_env *env, uint64_t bytes);

/* Whether scratch has room for `times` this host's share of the input. */
bool trm_task_scratch_holds(const trm_executor_env *env, unsigned times);

#endif
