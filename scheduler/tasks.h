/* The master's task state, in addition to the job table: which tasks are pending and which are in
 * progress.
 *
 *     [queue of its preferred rank] ───┐
 *     queue of its stage ──────────────┴─▶ RUNNING ─▶ PREPARED ─ COMMIT applied ─▶ IDLE
 *        ▲                                  │ │       FAILING ── FAIL applied ─┐
 *        └──────────── returned ────────────┘ └────────────────────────────────┴─▶ queue
 *
 * A task that reads runs prefers the rank (jobs/placement.h) that prefetched them as they were produced.
 * All operations are O(1) per task. */
#ifndef TRM_SCHEDULER_TASKS_H
#define TRM_SCHEDULER_TASKS_H

#include "scheduler/ranks.h"

#define TRM_TASK_RETURNS_MAX 100u /* that do not count as attempts; then the job fails */

typedef enum trm_soft_state {
    TRM_SOFT_IDLE = 0, /* nothing to do: committed, or not of use */
    TRM_SOFT_QUEUED,
    TRM_SOFT_RUNNING,  /* there are attempts: attempts.h */
    TRM_SOFT_PREPARED, /* its COMMIT, or MOVE, is proposed */
    TRM_SOFT_FAILING,  /* its FAIL, LOST or SKIP is proposed */
    TRM_SOFT_RECOVERED /* the run that it has left is looked for: outputs.h */
} trm_soft_state;

typedef struct trm_soft_task {
    uint32_t attempts;          /* the number of the next one */
    uint32_t attempt;           /* PREPARED, FAILING: which one … */
    uint32_t rank;              /* … and where; QUEUED: the rank that it is kept away from; TRM_RANK_NONE */
    uint8_t state : 3;          /* trm_soft_state */
    uint8_t waits_for_rank : 1; /* QUEUED: with the rank that it prefers */
    uint8_t recalled : 1;       /* QUEUED: it was asked back for ranks that are idle */
    uint8_t returns;            /* how often it came back for a reason that does not count, saturating */
    uint16_t failed_on;         /* the rank of the last attempt that failed, if any has */
} trm_soft_task;

typedef struct trm_soft_stage {
    uint32_t waiting, running; /* tasks */
    uint64_t task_us;          /* about what one takes; 0: none has ended */
} trm_soft_stage;

typedef struct trm_tasks trm_tasks;

/* Of turn->job: everything that is not committed is queued. Borrows turn and ranks. TRM_ENOMEM. */
trm_status trm_tasks_create(trm_tasks **out, const trm_turn *turn, trm_ranks *ranks, trm_err *err);
void trm_tasks_destroy(trm_tasks *self); /* NULL is fine */
bool trm_tasks_grow(trm_tasks *self);    /* the job has got more stages; false: no memory */

const trm_soft_task *trm_tasks_at(const trm_tasks *self, uint32_t task);
const trm_soft_stage *trm_tasks_stage(const trm_tasks *self, uint32_t stage);
/* No task of a stage before this one waits. */
uint32_t trm_tasks_first_stage(trm_tasks *self);
/* Tasks of the stage wait for nothing but a rank. */
bool trm_tasks_may_run(const trm_tasks *self, uint32_t stage);

/* The first task that waits: of those that prefer `rank`, or (TRM_RANK_NONE) of those that prefer none; and
 * the next one after a task. */
uint32_t trm_tasks_first(const trm_tasks *self, uint32_t stage, uint32_t rank);
uint32_t trm_tasks_next(const trm_tasks *self, uint32_t task);
uint32_t trm_tasks_preferring(const trm_tasks *self, uint32_t stage, uint32_t rank); /* how many wait so */

/* Behind all others, or before them. A task that is kept away from a rank waits for any other. */
void trm_tasks_queue(trm_tasks *self, uint32_t task, bool first);
/* It comes back for a reason that does not count, and is queued first: too often, and the job fails. */
void trm_tasks_return(trm_tasks *self, uint32_t task, bool recalled, const char *why);
void trm_tasks_take(trm_tasks *self, uint32_t task); /* off its queue: it is IDLE */
uint32_t trm_tasks_start(trm_tasks *self,
                         uint32_t task); /* it is RUNNING; returns the number of the attempt */
uint32_t trm_tasks_start_another(trm_tasks *self, uint32_t task); /* beside the one that runs */
/* Whoever has it, it is RUNNING: an attempt that was ordered before this master was there. */
void trm_tasks_found(trm_tasks *self, uint32_t task);
void trm_tasks_decide(trm_tasks *self, uint32_t task, trm_soft_state state, uint32_t rank, uint32_t attempt);
void trm_tasks_rest(trm_tasks *self, uint32_t task);                     /* it is IDLE */
void trm_tasks_keep_from(trm_tasks *self, uint32_t task, uint32_t rank); /* the next time that it is queued */
void trm_tasks_failed_on(trm_tasks *self, uint32_t task, uint32_t rank);
bool trm_tasks_lost(trm_tasks *self, uint32_t task); /* its run; false: too often */

void trm_tasks_learn(trm_tasks *self, const trm_report *report); /* how long one takes */
uint64_t trm_tasks_learnt_ns(const trm_tasks *self);             /* when one was done last; 0: none was */
/* About what the task should take, in microseconds; 0: unknown. A map of a larger split takes longer. */
uint64_t trm_tasks_expected_us(const trm_tasks *self, uint32_t task);
void trm_tasks_leave_rank(trm_tasks *self, uint32_t rank); /* those that prefer it wait for any */

#define TRM_TASK_NAME_BYTES (512u + TRM_JOB_LABEL_BYTES)
/* For a person: "map task 7 ('FILE' from byte N)". */
void trm_task_name(const trm_turn *turn, uint32_t task, char out[TRM_TASK_NAME_BYTES]);
/* The input that it begins with; false: it reads none. */
bool trm_task_piece(const trm_turn *turn, uint32_t task, trm_piece *out);

#endif
