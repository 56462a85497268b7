/* Chooses the map tasks that this launch computes next, so that several launches share the work.
 *
 *     parked and free ─ wish ─▶ wished ─ a round shows no other claim ─▶ held, and queued ─ stored ─▶ dropped
 *                                  └──── it shows one ─▶ parked
 *
 * Both launches may step back from a task. Each then wishes from a random place, so they soon part. Tasks
 * have their numbers in the round. No function does I/O, and those with a round need it to be idle. */
#ifndef TRM_SCHEDULER_MASTER_REUSE_TASK_CLAIMS_H
#define TRM_SCHEDULER_MASTER_REUSE_TASK_CLAIMS_H

#include "runtime/base/array.h"
#include "scheduler/master/tasks/tasks.h"
#include "scheduler/state/reuse/reuse_round.h"

/* The claim on a task that has failed, or whose result does not appear, ends after so long. That is longer
 * than a host keeps written pages to itself. */
#define TRM_CLAIM_LINGER_MS 40000u

typedef struct trm_task_claims {
    /* Set these, and zero the rest. */
    const trm_turn *turn;
    trm_tasks *tasks;
    uint32_t first_map; /* the master's number of the round's task 0 */

    TRM_VEC(struct trm_task_claim) held;
    uint32_t wished;    /* so many at its end */
    uint32_t lowest;    /* no task before it is parked without a result */
    uint64_t conflicts; /* rounds in a row that had some */
} trm_task_claims;

/* Holds a task that is not parked: an earlier master has ordered it. */
void trm_task_claims_hold(trm_task_claims *self, uint32_t task);

/* Before a round: wishes for up to `wanted` tasks, and sets its claims. Returns false without memory. */
bool trm_task_claims_wish(trm_task_claims *self, trm_reuse_round *round, uint32_t wanted);

/* After it: queues the wished tasks that are still free. Returns whether further ones are free. */
bool trm_task_claims_settle(trm_task_claims *self, const trm_reuse_round *round);

void trm_task_claims_close(trm_task_claims *self);

#endif
