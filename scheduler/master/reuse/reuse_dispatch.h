/* The master's part in --reuse. All stored map tasks begin parked (tasks.h), and this module queues them:
 *
 *     looking ─▶ computing: claimed tasks (task_claims.h), and the check ─▶ replaying: all the rest
 *                    │  only other launches have tasks, for a minute ─▶ stop
 *                    └─ a helper, once every task is stored ─▶ done
 *
 * A program of several jobs goes through that once for each *step*: the adjacent stored sources of files of
 * one job, or a source whose cases are the pairs of a data set. A helper is done after the last.
 *
 * A launch is *superseded* once a later one has begun another job for its output. It then publishes nothing,
 * but goes on computing as long as that may serve the other job.
 *
 * Replays wait for the end, because a launch that stops earlier would have made them in vain, and because
 * each executor gets hundreds at a time. Nothing here is logged: a new master finds it all in the store. */
#ifndef TRM_SCHEDULER_MASTER_REUSE_REUSE_DISPATCH_H
#define TRM_SCHEDULER_MASTER_REUSE_REUSE_DISPATCH_H

#include "scheduler/master/status/job_warnings.h"
#include "scheduler/master/tasks/dispatch.h"

#define TRM_REUSE_IDLE_MS 60000u

typedef struct trm_reuse_dispatch trm_reuse_dispatch;

/* Call it before any task is assigned. Borrows its arguments. TRM_ENOMEM. */
trm_status trm_reuse_dispatch_create(trm_reuse_dispatch **out, const trm_dispatch *on,
                                     trm_job_warnings *warnings, trm_err *err);
void trm_reuse_dispatch_destroy(trm_reuse_dispatch *self); /* NULL is fine */

/* May end the job. Returns whether it did anything. */
bool trm_reuse_dispatch_step(trm_reuse_dispatch *self, uint64_t *wake_ns);

/* Whether no task may be assigned yet. NULL is fine. */
bool trm_reuse_dispatch_is_looking(const trm_reuse_dispatch *self);

/* Whether this launch is a helper with nothing left to do. */
bool trm_reuse_dispatch_has_helped(const trm_reuse_dispatch *self);

/* Counts the stored tasks as done. */
void trm_reuse_dispatch_progress(const trm_reuse_dispatch *self, trm_progress *out);

#endif
