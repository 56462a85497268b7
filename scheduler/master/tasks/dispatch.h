/* Assigns tasks to ranks. A rank gets just enough to keep its executors busy for a while, so the remaining
 * tasks go to the first free rank; near the end it gets at most its fair share. A task with a preferred
 * rank runs there, unless that rank is busy and another is idle. O(1) per task.
 *
 * A map's output leaves through its host's link, and the shuffle lasts as long as the busiest link. So a rank
 * that has had its share of a stage's maps first leaves the rest to others, for about as long as its link
 * needs for one more output. This happens once per stage, so a fast rank is not held back for long. With
 * fewer maps than executors, shares apply before any output is known, or the first ranks would take all maps.
 */
#ifndef TRM_SCHEDULER_MASTER_TASKS_DISPATCH_H
#define TRM_SCHEDULER_MASTER_TASKS_DISPATCH_H

#include "scheduler/master/tasks/attempts.h"
#include "scheduler/master/tasks/bisection.h"
#include "scheduler/master/tasks/division.h"
#include "scheduler/master/proposals.h"
#include "scheduler/master/reuse/case_journal.h"
#include "scheduler/master/tasks/retry_policy.h"
#include "scheduler/master/tasks/tasks.h"

#define TRM_ORDERS_FRAME_MAX 2048u     /* orders in one frame */
#define TRM_AHEAD_TASKS_MAX 512u       /* tasks assigned at once, per executor */
#define TRM_SHARE_LINK_BYTES_MS 25000u /* assumed until a rank has measured more */
#define TRM_SHARE_WAIT_MS_MAX 500u
#define TRM_SPREAD_MAPS_MIN 256u /* fewer have too little output to be worth a wait */

#define TRM_DISPATCH_STAGES 65536u /* far more than have tasks to run at one time */

typedef struct trm_dispatch_share {
    uint32_t stage, given; /* the last stage of maps that the rank got tasks of, and how many */
} trm_dispatch_share;

typedef struct trm_dispatch {
    const trm_turn *turn;
    trm_events *events;
    trm_proposals *proposals;
    trm_ranks *ranks;
    trm_tasks *tasks;
    trm_attempts *attempts;
    trm_bisection *bisection;
    trm_policy *policy;
    trm_case_journal *cases;
    trm_division division;
    uint32_t idle_rank; /* the idle rank that the last search found */
    /* search for busy ranks to steal tasks from: last rank examined; ranks left per stage */
    uint32_t busy_at, busy_left[TRM_DISPATCH_STAGES]; /* by stage, modulo that number */
    bool any_idle;                         /* a rank got nothing while tasks wait for other ranks */
    uint64_t idle_ns;                      /* when to retry those idle ranks; 0: there are none */
    uint32_t picked[TRM_ORDERS_FRAME_MAX]; /* tasks in the frame being built */
    uint32_t share_stage;                  /* 1 + the last stage in which a rank has had its share, or 0 */
    uint64_t share_ns;                     /* when the wait in that stage ends */
    trm_dispatch_share shares[];           /* by rank */
} trm_dispatch;

/* Assigns tasks to the ranks that want some. Returns whether it assigned any. */
bool trm_dispatch_step(trm_dispatch *self, uint64_t *wake_ns);
/* Requeues all of the rank's tasks, except those that have another attempt elsewhere. While the rank may
 * still be working, its attempts that have written files of their own stay. */
void trm_dispatch_take_back(trm_dispatch *self, uint32_t rank, const char *why);

#endif
