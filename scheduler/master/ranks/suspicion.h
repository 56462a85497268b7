/* How likely a task is to fail on a rank because of where that rank is. A place is a host, or a rank if the
 * job has only one host.
 *
 * A bad place fails its tasks and so is always idle. It would get all retries and speculative attempts, long
 * before it has failed enough different tasks to be excluded (ranks.h). */
#ifndef TRM_SCHEDULER_MASTER_RANKS_SUSPICION_H
#define TRM_SCHEDULER_MASTER_RANKS_SUSPICION_H

#include "scheduler/master/tasks/tasks.h"

/* A place has a count, which each failure raises and each success lowers. */
typedef enum trm_suspicion_level {
    TRM_PLACE_CLEAN = 0,
    TRM_PLACE_FAILED_ONCE,
    TRM_PLACE_FAILING,
    TRM_PLACE_FAILED_TASK /* the task in question failed there last, whatever the count */
} trm_suspicion_level;

typedef struct trm_suspicion trm_suspicion;

/* Takes the failures under earlier masters from the job table, and tells `tasks` of them. Borrows its
 * arguments. TRM_ENOMEM. */
trm_status trm_suspicion_create(trm_suspicion **out, const trm_turn *turn, const trm_ranks *ranks,
                                trm_tasks *tasks, trm_err *err);
void trm_suspicion_destroy(trm_suspicion *self); /* NULL is fine */

/* An attempt of any task has ended on the rank. */
void trm_suspicion_note(trm_suspicion *self, uint32_t rank, bool has_failed);

/* In both, `failed_on` is the rank of the task's latest failure, or TRM_RANK_NONE. */
trm_suspicion_level trm_suspicion_of(const trm_suspicion *self, uint32_t failed_on, uint32_t rank);
/* Whether the rank's place is at least FAILING, and a rank that works is less suspect. */
bool trm_suspicion_rules_out(trm_suspicion *self, uint32_t failed_on, uint32_t rank);

#endif
