/* The tasks that write a farm's output from its queue. kernels/each.c declares the job, and
 * workers/task/stages/farm_tasks.c has the code. The library exports these functions for that kernel alone;
 * they are no part of the interface. */
#ifndef TRM_JOBS_COMMANDS_FARM_TASKS_H
#define TRM_JOBS_COMMANDS_FARM_TASKS_H

#include <trireme.h>

enum { TRM_FARM_OUTPUT, TRM_FARM_LOG, TRM_FARM_FAILED, TRM_FARM_ERRORS }; /* also the first byte of a value */
enum { TRM_FARM_COMMANDS_TOTAL, TRM_FARM_FAILED_TOTAL, TRM_FARM_SKIPPED_TOTAL };

typedef struct trm_farm_source {
    const char *queue;
    uint64_t id;    /* of a submission that has ended */
    uint64_t guard; /* TRM_FARM_GUARD_… */
    bool is_shown;  /* the launcher prints the output, so only the totals are wanted */
} trm_farm_source;

/* Emits the task's share of the results, each under its number. */
__attribute__((visibility("default"))) int trm_private_farm_map(trm_task *task,
                                                                const trm_farm_source *submission);
/* Fails the job, so that it does not replace an older result, unless the new one is worth that. */
__attribute__((visibility("default"))) int trm_private_farm_guard(trm_task *task,
                                                                  const trm_farm_source *submission);

#endif
