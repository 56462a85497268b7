/* The check after --adopt: the next job computes one adopted task of each source again.
 *
 * That is the longest of those under a minute. If all are longer, it is the shortest. A check does not save
 * itself, so it begins only if it fits into the time that is left, and never for a task that has needed a
 * saved state. */
#ifndef TRM_SCHEDULER_MASTER_REUSE_REUSE_CHECK_H
#define TRM_SCHEDULER_MASTER_REUSE_REUSE_CHECK_H

#include "jobs/reuse/reuse_tasks.h"
#include "scheduler/master/tasks/dispatch.h"

#define TRM_CHECK_SHORT_MS 60000u

/* All zero: there is none. */
typedef struct trm_reuse_check {
    bool is_open;
    uint32_t task, attempt; /* as the master numbers them; any other attempt replays */
} trm_reuse_check;

/* Queues a task of the stage, if that needs a check. `first_map` is the number of the task 0 of `stored`. */
void trm_reuse_check_begin(trm_reuse_check *self, const trm_dispatch *on, const trm_reuse_tasks *stored,
                           uint32_t first_map, const trm_stage *stage);

/* Call it once nothing else is left to compute. Returns whether the check is over. */
bool trm_reuse_check_end(trm_reuse_check *self, const trm_dispatch *on);

static inline bool trm_reuse_check_is(const trm_reuse_check *self, const trm_order *order)
{
    return self->is_open && order->task == self->task && order->attempt == self->attempt;
}

#endif
