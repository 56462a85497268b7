/* Assigns tasks to ranks. A rank gets just enough to keep its executors busy for a while, so the remaining
 * tasks go to the first free rank; near the end it gets at most its fair share. A task with a preferred
 * rank runs there, unless that rank is busy and another is idle. O(1) per task. */
#ifndef TRM_SCHEDULER_DISPATCH_H
#define TRM_SCHEDULER_DISPATCH_H

#include "scheduler/attempts.h"
#include "scheduler/bisection.h"
#include "scheduler/proposals.h"
#include "scheduler/tasks.h"

#define TRM_ORDERS_FRAME_MAX 2048u /* orders in one frame */
#define TRM_AHEAD_TASKS_MAX 512u   /* that an executor may have in hand */

typedef struct trm_dispatch {
    const trm_turn *turn;
    trm_events *events;
    trm_proposals *proposals;
    trm_ranks *ranks;
    trm_tasks *tasks;
    trm_attempts *attempts;
    trm_bisection *bisection;
    uint32_t idle_rank;                          /* a rank that was idle when that was asked last */
    uint32_t busy_at, busy_left[TRM_STAGES_MAX]; /* ranks that are looked at for tasks of others: the last
                                                    one, and how many are left */
    bool any_idle;                               /* a rank got nothing, though tasks wait for others … */
    uint64_t idle_ns;                      /* … and when such ranks are asked again; 0: there are none */
    uint32_t picked[TRM_ORDERS_FRAME_MAX]; /* for the frame that is being composed */
} trm_dispatch;

/* Gives tasks to the ranks that want some; whether anything was given. */
bool trm_dispatch_step(trm_dispatch *self, uint64_t *wake_ns);
/* All that the rank was given goes to others, unless another attempt of it goes on. */
void trm_dispatch_take_back(trm_dispatch *self, uint32_t rank, const char *why);

#endif
