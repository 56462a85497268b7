/* Decides when a loop's lost partitions are divided among the surviving ranks (jobs/model/stages/loss.h).
 * The result is the same either way, so the decision may rest on measured times. */
#ifndef TRM_SCHEDULER_MASTER_TASKS_DIVISION_H
#define TRM_SCHEDULER_MASTER_TASKS_DIVISION_H

#include "scheduler/master/tasks/tasks.h"

/* Each share reads the whole partition, and the stage of shares costs a few milliseconds. */
#define TRM_DIVIDED_TASK_US_MIN 20000u
#define TRM_DIVIDED_NS_PER_BYTE_MIN 100u /* of a task's input and output */

typedef struct trm_division { /* zero at first */
    bool has_writers;         /* a share was stopped before it could write a file */
    bool is_announced;
} trm_division;

/* Completes an order: a driver's gets the loss, and a share's says whether it may call the kernel. For a
 * driver, it visits all partitions if they outnumber the executors. */
void trm_division_prepare(trm_division *self, const trm_turn *turn, const trm_ranks *ranks,
                          const trm_tasks *tasks, trm_order *order);

#endif
