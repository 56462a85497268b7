/* Outstanding attempts: assigned, and not known to have ended. Each is in its rank's list. A task has at
 * most two; the second has the higher number, and counts as speculative.
 *
 * The master acknowledges an attempt only when its outcome is in the log or no longer needed. If the
 * master dies before that, the rank still has the report. */
#ifndef TRM_SCHEDULER_MASTER_TASKS_ATTEMPTS_H
#define TRM_SCHEDULER_MASTER_TASKS_ATTEMPTS_H

#include "scheduler/master/ranks/ranks.h"

#define TRM_RUNNING_NONE 0u

typedef struct trm_running {
    uint32_t task, attempt, rank;
    uint32_t since_ms; /* when it was ordered or, once known, began (trm_turn_ms) */
    uint32_t next;     /* the rank's next attempt in dispatch order, or TRM_RUNNING_NONE */
    uint32_t previous;
    uint32_t other;                     /* the task's other attempt, or TRM_RUNNING_NONE */
    uint32_t executor, seen_ms, ran_ms; /* from its last heartbeat: executor, time, run time so far */
    uint32_t run_mib;                   /* likewise: the size of the runs that it reads, saturating */
    uint32_t stage;
    uint32_t ordered_ms; /* or when this master learnt of it */
    uint32_t idle_ms;    /* these two as in trm_begun */
    bool has_own_files;
    uint8_t postponed; /* scans that would have given it a second attempt */
    bool had_company;  /* its task has had two attempts during its life */
    bool begun;        /* its executor has begun it */
    bool fetching;     /* input has arrived at its rank while it waited */
    bool recalled;     /* the master has asked the rank to give it back */
    bool speculative;  /* the task already had an attempt */
} trm_running;

typedef struct trm_attempts trm_attempts;

/* For turn->job; borrows turn, ranks and events. TRM_ENOMEM. */
trm_status trm_attempts_create(trm_attempts **out, const trm_turn *turn, trm_ranks *ranks, trm_events *events,
                               trm_err *err);
bool trm_attempts_grow(trm_attempts *self);    /* call after stages were added; false: no memory */
void trm_attempts_destroy(trm_attempts *self); /* NULL is fine */

/* From now on, `added` is called for every new attempt. */
typedef void trm_attempts_added(void *context, uint32_t task, uint32_t rank);
void trm_attempts_watch(trm_attempts *self, trm_attempts_added *added, void *context);

/* Frees what a stage without attempts takes for each task and rank. */
void trm_attempts_release(trm_attempts *self, uint32_t stage);

/* The pointer is valid until the next attempt is added. */
const trm_running *trm_attempts_at(const trm_attempts *self, uint32_t number);
uint32_t trm_attempts_of_rank(const trm_attempts *self, uint32_t rank); /* the first, or TRM_RUNNING_NONE */
uint32_t trm_attempts_last_of_rank(const trm_attempts *self, uint32_t rank);
uint32_t trm_attempts_of_task(const trm_attempts *self, uint32_t task); /* the first, or TRM_RUNNING_NONE */
uint32_t trm_attempts_find(const trm_attempts *self, uint32_t task, uint32_t rank, uint32_t attempt);
uint32_t trm_attempts_count(const trm_attempts *self, uint32_t rank); /* of all stages */
uint32_t trm_attempts_count_of(const trm_attempts *self, uint32_t rank, uint32_t stage);
/* The first stage from `stage` on that has attempts, or the number of stages. */
uint32_t trm_attempts_next_stage(const trm_attempts *self, uint32_t stage);
/* Whether any attempt of the stage can finish as things stand. One that waits for a lost run cannot. */
bool trm_attempts_go_on(const trm_attempts *self, uint32_t stage);
uint32_t trm_attempts_doubled(const trm_attempts *self, uint32_t stage); /* tasks with two attempts */

/* Reserves memory for adding `count` more attempts. False: no memory. */
bool trm_attempts_reserve(trm_attempts *self, uint32_t count);
/* False: no memory, or the task already has two attempts. */
bool trm_attempts_add(trm_attempts *self, uint32_t task, uint32_t rank, uint32_t attempt);
void trm_attempts_remove(trm_attempts *self, uint32_t number);
/* If the attempt is known to have begun, records that the master no longer waits for its report. */
void trm_attempts_note_abandoned(const trm_attempts *self, uint32_t number, const char *why);
void trm_attempts_note_all_abandoned(const trm_attempts *self, const char *why);
/* Removes the attempt and tells its rank to cancel it. If the send queue is full, the attempt runs to its end
 * in vain. */
void trm_attempts_cancel(trm_attempts *self, uint32_t number);
void trm_attempts_cancel_all(trm_attempts *self, uint32_t task);
/* Cancels an attempt that is not tracked here: another master ordered it, and it is not needed. */
void trm_attempts_end(const trm_attempts *self, uint32_t rank, uint32_t task, uint32_t attempt);
void trm_attempts_recalled(trm_attempts *self, uint32_t number);
void trm_attempts_postponed(trm_attempts *self, uint32_t number);
void trm_attempts_begun(trm_attempts *self, uint32_t from, const trm_begun *said);
/* Input is arriving at the rank: restarts the time of its attempts that read runs and have not begun. */
void trm_attempts_fetching(trm_attempts *self, uint32_t rank);
void trm_attempts_forgive(trm_attempts *self); /* the loop stalled: do not count that time against attempts */

/* Tells the rank that it may forget the attempt. */
void trm_attempts_acknowledge(trm_attempts *self, uint32_t rank, uint32_t task, uint32_t attempt);
bool trm_attempts_step(trm_attempts *self, uint64_t *wake_ns);

#endif
