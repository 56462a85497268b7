/* Watches the running attempts, and carries out what retry_policy.h decides on them: second attempts,
 * cancellations, restarts and warnings. A second attempt starts only on an executor that no waiting task
 * could use. The job table commits only one of two attempts, and a new master learns of both at resync.
 *
 * A second attempt writes no file outside its own directory: the watcher kills it first, and an executor that
 * could not refuses it. That stays so if it outlives the first attempt, and its task is then queued again.
 *
 * The master also recalls tasks queued behind long ones when an executor is idle elsewhere, even with
 * speculation off, because this runs nothing twice. A task already queued in an executor cannot be
 * recalled. It becomes overdue, timed from its order, but does not count as a lost race. PULSE reports
 * which attempts have started. */
#ifndef TRM_SCHEDULER_MASTER_TASKS_SPECULATION_H
#define TRM_SCHEDULER_MASTER_TASKS_SPECULATION_H

#include "scheduler/master/tasks/dispatch.h"

typedef struct trm_speculation trm_speculation;

/* Borrows the same modules as dispatch. TRM_ENOMEM. */
trm_status trm_speculation_create(trm_speculation **out, const trm_dispatch *on, trm_err *err);
void trm_speculation_destroy(trm_speculation *self); /* NULL is fine */

/* Call when attempt `number` has succeeded. Cancels the task's other attempt. */
void trm_speculation_succeeded(trm_speculation *self, uint32_t number);
/* Call after removing a second attempt that was stopped because it would write. May cancel the first. */
void trm_speculation_stopped(trm_speculation *self, uint32_t task);
uint64_t trm_speculation_made(const trm_speculation *self); /* speculative attempts started by this master */
uint64_t trm_speculation_won(const trm_speculation *self);  /* speculative attempts that won */
void trm_speculation_step(trm_speculation *self, uint64_t *wake_ns);

#endif
