/* Computes the job's part of trm_progress (master.h) from the master's modules. It scans all stages and
 * ranks, so callers use it about once per second. */
#ifndef TRM_SCHEDULER_MASTER_STATUS_OVERVIEW_H
#define TRM_SCHEDULER_MASTER_STATUS_OVERVIEW_H

#include "scheduler/master/tasks/attempts.h"
#include "scheduler/master/tasks/tasks.h"

const char *trm_overview_phase(const trm_turn *turn);
/* Requires a job. `tasks` and `attempts` are NULL if the job has not begun under this master. */
void trm_overview_add_job(const trm_turn *turn, const trm_ranks *ranks, const trm_tasks *tasks,
                          const trm_attempts *attempts, trm_progress *out);
/* Whether a failure that the table has accepted is a task's last, and a bad record may explain it. */
bool trm_overview_blames_record(const trm_turn *turn, const trm_failure *failure);

#endif
