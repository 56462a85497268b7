/* Outstanding attempts: assigned, and not known to have ended. Each is in its rank's list. A task has at
 * most two; the second is speculative or was assigned by an earlier master.
 *
 * The master acknowledges an attempt only when its outcome is in the log or no longer needed. If the
 * master dies before that, the rank still has the report. */
#ifndef TRM_SCHEDULER_ATTEMPTS_H
#define TRM_SCHEDULER_ATTEMPTS_H

#include "scheduler/ranks.h"

#define TRM_RUNNING_NONE UINT32_MAX

typedef struct trm_running {
    uint32_t task, attempt, rank;
    uint32_t since_ms; /* since it was ordered or, once that is known, began (trm_turn_ms) */
    uint32_t next;     /* of its rank, in the order in which they were given out; TRM_RUNNING_NONE */
    uint32_t previous;
    uint32_t other; /* of its task; TRM_RUNNING_NONE */
    uint32_t executor, seen_ms,
        ran_ms; /* by the last pulse that named it: where, when, how long until then */
    uint16_t stage;
    bool begun;       /* its executor has begun it */
    bool recalled;    /* its rank was asked to give it back */
    bool speculative; /* another one was there before it */
} trm_running;

typedef struct trm_attempts trm_attempts;

/* For turn->job; borrows turn, ranks and events. TRM_ENOMEM. */
trm_status trm_attempts_create(trm_attempts **out, const trm_turn *turn, trm_ranks *ranks, trm_events *events,
                               trm_err *err);
bool trm_attempts_grow(trm_attempts *self);    /* the job has got more stages; false: no memory */
void trm_attempts_destroy(trm_attempts *self); /* NULL is fine */

/* What is read stays valid until the next one is added. */
const trm_running *trm_attempts_at(const trm_attempts *self, uint32_t number);
uint32_t trm_attempts_of_rank(const trm_attempts *self, uint32_t rank); /* the first one; TRM_RUNNING_NONE */
uint32_t trm_attempts_last_of_rank(const trm_attempts *self, uint32_t rank);
uint32_t trm_attempts_of_task(const trm_attempts *self, uint32_t task); /* … */
uint32_t trm_attempts_find(const trm_attempts *self, uint32_t task, uint32_t rank, uint32_t attempt);
uint32_t trm_attempts_count(const trm_attempts *self, uint32_t rank); /* of all stages */
uint32_t trm_attempts_count_of(const trm_attempts *self, uint32_t rank, uint32_t stage);
/* Whether any of the stage will end as things are: one that waits for a run which is lost does not. */
bool trm_attempts_go_on(const trm_attempts *self, uint32_t stage);
uint32_t trm_attempts_doubled(const trm_attempts *self, uint32_t stage); /* tasks that have two */

/* Room for so many more, which then are added without fail. False: no memory. */
bool trm_attempts_reserve(trm_attempts *self, uint32_t count);
/* False: no memory for it, or the task has two. */
bool trm_attempts_add(trm_attempts *self, uint32_t task, uint32_t rank, uint32_t attempt);
void trm_attempts_remove(trm_attempts *self, uint32_t number);
/* Records that the master no longer waits for its report, if it is known to have begun. */
void trm_attempts_note_abandoned(const trm_attempts *self, uint32_t number, const char *why);
void trm_attempts_note_all_abandoned(const trm_attempts *self, const char *why);
/* Removes it and tells its rank. If there is no room for that it runs to its end for nothing. */
void trm_attempts_cancel(trm_attempts *self, uint32_t number);
/* … one that is not among them: another master has ordered it, and it is of no use. */
void trm_attempts_end(const trm_attempts *self, uint32_t rank, uint32_t task, uint32_t attempt);
void trm_attempts_recalled(trm_attempts *self, uint32_t number);
void trm_attempts_begun(trm_attempts *self, uint32_t from, const trm_begun *said);
void trm_attempts_forgive(trm_attempts *self); /* the loop stood still: none has taken long because of that */

/* The rank may forget the attempt. */
void trm_attempts_acknowledge(trm_attempts *self, uint32_t rank, uint32_t task, uint32_t attempt);
bool trm_attempts_step(trm_attempts *self, uint64_t *wake_ns);

#endif
