/* A case may fail only beside other tasks, as when they hold all licences. So before a quick failure in
 * company decides its fate, the case waits in TRM_QUEUE_LONE until its stage has nothing else to do, and runs
 * alone.
 *
 * - If it then succeeds, tasks do compete. From there on, each success releases two that wait, so that as
 * many run at once as can.
 * - If lone runs only fail, they end after TRM_LONE_WASTE_MS, and failures count at once.
 * - While TRM_LONE_WAITING_MAX wait, no new task begins.
 *
 * It is a part of retry_policy.h. */
#ifndef TRM_SCHEDULER_MASTER_TASKS_LONE_RUNS_H
#define TRM_SCHEDULER_MASTER_TASKS_LONE_RUNS_H

#include "scheduler/master/tasks/attempts.h"
#include "scheduler/master/tasks/tasks.h"

#define TRM_LONE_QUICK_MS 60000u /* a later failure would keep all executors idle for too long */
#define TRM_LONE_WASTE_MS 30000u
#define TRM_LONE_WAITING_MAX 1024u

typedef struct trm_lone_runs {
    /* Set these, and zero the rest. */
    const trm_turn *turn;
    trm_ranks *ranks;
    trm_tasks *tasks;

    uint64_t success_ns, wasted_ms;
    uint32_t alone; /* 1 + the task that was released last to run alone; or 0 */
    bool do_tasks_compete;
    bool is_full; /* the last step has found too many waiting */
} trm_lone_runs;

/* Call these while the task is still RUNNING. */
void trm_lone_runs_failed(trm_lone_runs *self, const trm_running *attempt);
void trm_lone_runs_succeeded(trm_lone_runs *self, const trm_running *attempt);

/* Whether the task's last failure must not decide its fate. */
bool trm_lone_runs_are_needed(const trm_lone_runs *self, uint32_t task);

/* Releases what is due in the stage. `is_hopeless`: nothing has worked anywhere for long. */
void trm_lone_runs_step(trm_lone_runs *self, uint32_t stage, bool is_hopeless);

#endif
