/* Cuts a source of paths into tasks. Only the kernel knows whether its time goes by the number of files or by
 * their size, so each counts half. */
#ifndef TRM_JOBS_PLAN_PATH_TASKS_H
#define TRM_JOBS_PLAN_PATH_TASKS_H

#include "jobs/plan/plan.h"

typedef struct trm_path_cutter {
    const trm_plan_file *next, *end;
    uint64_t tasks;           /* that remain */
    double file_cost, weight; /* the weight of the files that remain */
} trm_path_cutter;

/* `tasks` is --tasks, or 0 for several per executor. There are never more tasks than files. */
void trm_path_cutter_init(trm_path_cutter *self, const trm_plan *plan, uint32_t source, uint64_t tasks,
                          uint32_t executors);
/* Passes one task. Returns the first file of the next, or NULL if that was the last. */
const trm_plan_file *trm_path_cutter_next(trm_path_cutter *self);

#endif
