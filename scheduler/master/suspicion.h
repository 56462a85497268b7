/* How likely a task is to fail on a rank because of where that rank is. A place is a host, or a rank if the
 * job has only one host.
 *
 * A bad place fails its tasks and so is always idle. It would get all retries and speculative attempts, long
 * before it has failed enough different tasks to be excluded (ranks.h). */
#ifndef TRM_SCHEDULER_MASTER_SUSPICION_H
#define TRM_SCHEDULER_MASTER_SUSPICION_H

#include "scheduler/master/tasks.h"

typedef struct trm_suspicion trm_suspicion;

/* Takes the failures under earlier masters from the job table, and tells `tasks` of them. Borrows its
 * arguments. TRM_ENOMEM. */
trm_status trm_suspicion_create(trm_suspicion **out, const trm_turn *turn, const trm_ranks *ranks,
                                trm_tasks *tasks, trm_err *err);
void trm_suspicion_destroy(trm_suspicion *self); /* NULL is fine */

/* An attempt of any task has ended on the rank. */
void trm_suspicion_note(trm_suspicion *self, uint32_t rank, bool has_failed);

/* 0 if nothing speaks against the rank's place. It is higher if the latest attempt to end there failed, and
 * higher still if the task's own latest failure was there. */
uint32_t trm_suspicion_of(const trm_suspicion *self, uint32_t task, uint32_t rank);
/* Whether no rank that works is less suspect for the task. */
bool trm_suspicion_is_least(trm_suspicion *self, uint32_t task, uint32_t rank);

#endif
