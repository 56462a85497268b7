/* Speculative execution. When no task is waiting, a task that takes much longer than others of its stage
 * gets a second attempt on an idle executor, preferably on another rank. The first success counts.
 *
 *     one attempt succeeds, or the kernel fails in it ─▶ cancel the other; if that is the original,
 *                                                        its rank has lost a race
 *     one fails for another reason, or loses its rank ─▶ the other continues alone
 *     the speculative attempt is overdue too          ─▶ cancel it, or the original if only that still waits
 *
 * The original is spared, a bounded number of times, if the kernel fails on another host. When its age has
 * doubled, it gets the next speculative attempt, if possible on its own host.
 *
 * As with any two attempts, the job table commits only one. Speculation is soft state: a new master learns
 * of both attempts at resync. It uses only idle executors. A rank that keeps losing races is excluded
 * until no other rank makes progress.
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
bool trm_speculation_grow(trm_speculation *self);    /* call after stages are added; false: no memory */

/* Attempt `number` has ended. If that decides its task's outcome, cancels the other attempt, if any. */
void trm_speculation_ended(trm_speculation *self, uint32_t number, trm_status status);
uint64_t trm_speculation_made(const trm_speculation *self); /* speculative attempts started by this master */
uint64_t trm_speculation_won(const trm_speculation *self);  /* speculative attempts that won */
void trm_speculation_step(trm_speculation *self, uint64_t *wake_ns);

/* Frees what the stage takes for each task. */
void trm_speculation_release(trm_speculation *self, uint32_t stage);

#endif
