/* The master's task state, in addition to the job table: which tasks are pending and which are in
 * progress.
 *
 *     [queue of its preferred rank] ───┐
 *     queue of its stage ──────────────┴─▶ RUNNING ─▶ PREPARED ─ COMMIT applied ─▶ IDLE
 *        ▲                                  │ │       FAILING ── FAIL applied ─┐
 *        └──────────── returned ────────────┘ └────────────────────────────────┴─▶ queue
 *
 * A task that reads runs prefers the rank (jobs/model/stages/placement.h) that prefetched them as they were
 * produced. All operations are O(1) per task. */
#ifndef TRM_SCHEDULER_MASTER_TASKS_TASKS_H
#define TRM_SCHEDULER_MASTER_TASKS_TASKS_H

#include "scheduler/master/ranks/ranks.h"

#define TRM_TASK_RETURNS_MAX 100u /* uncounted requeues of a task before the job fails */

typedef enum trm_soft_state {
    TRM_SOFT_IDLE = 0, /* nothing to do: committed, or not needed */
    TRM_SOFT_QUEUED,
    TRM_SOFT_RUNNING,   /* there are attempts: attempts.h */
    TRM_SOFT_PREPARED,  /* its COMMIT, or MOVE, is proposed */
    TRM_SOFT_FAILING,   /* its FAIL, LOST or SKIP is proposed */
    TRM_SOFT_RECOVERED, /* its run is being located: outputs.h */
    TRM_SOFT_RESTORING  /* its run is being restored: restores.h */
} trm_soft_state;

/* Each stage has these queues. A task that leaves the last two returns to the second. */
typedef enum trm_queue_kind {
    TRM_QUEUE_ORDINARY = 0, /* or that of its preferred rank */
    TRM_QUEUE_SUSPECT,      /* it waits for the healthiest place */
    TRM_QUEUE_DEFERRED,     /* it waits in case there is an outage */
    TRM_QUEUE_LONE,         /* it waits to run alone: lone_runs.h */
    TRM_QUEUE_KINDS
} trm_queue_kind;

/* The facts on which retry_policy.h decides. */
typedef struct trm_task_history {
    uint32_t failed_in; /* the places of its failures, whether or not they counted: trm_tasks_place_bit */
    uint32_t failed_ms; /* when it last failed (trm_turn_ms) */
    uint16_t failed_on; /* and on which rank */
    uint8_t copies : 6; /* second attempts so far */
    bool tests_place : 1, has_tested_place : 1; /* trm_policy_may_test */
    uint8_t restarts : 4;
    bool failed_in_company : 1; /* perhaps because it ran twice at once */
    bool has_stray : 1;         /* an attempt that the master has given up may still be running */
    bool has_lost_writer : 1;   /* one was given up that had files of its own */
    bool was_deferred : 1;
    bool writes_files : 1; /* a second attempt was stopped for that */
    bool was_crowded : 1;  /* this and the next: lone_runs.h */
    uint8_t tries_in_company : 4;
} trm_task_history;

typedef struct trm_stage_history {
    uint64_t control_ns; /* the latest time at which an attempt was ordered that has succeeded */
    uint32_t wasted;     /* second attempts that have not won */
} trm_stage_history;

typedef struct trm_soft_task {
    uint32_t attempts;            /* the number of the next attempt */
    uint32_t attempt;             /* PREPARED, FAILING: the attempt being decided */
    uint32_t rank;                /* its rank; QUEUED: rank to avoid, or TRM_RANK_NONE */
    uint8_t state : 3;            /* trm_soft_state */
    uint8_t waits_for_rank : 1;   /* QUEUED: in its preferred rank's list */
    uint8_t recalled : 1;         /* QUEUED: recalled for idle ranks */
    uint8_t hangs : 3;            /* attempts whose file call hung; saturates */
    uint8_t was_out_of_reach : 1; /* the run of `attempt` was given up with its rank */
    uint8_t returns : 7;          /* requeues not counted as failures; saturates */
    uint8_t queue;                /* trm_queue_kind; it stays when the task is returned */
    bool needs_new_executor : 1;  /* for all its further attempts */
    bool failed_after_others : 1; /* in an executor that had run other tasks */
    bool is_parked : 1;           /* QUEUED, but in no queue: trm_tasks_park */
    trm_task_history history;
} trm_soft_task;

typedef struct trm_soft_stage {
    uint32_t waiting, running; /* tasks */
    uint64_t task_us;          /* estimated task duration; 0: none has finished */
    uint64_t run_bytes;        /* the size of the runs that a task read in that time */
    uint64_t out_bytes;        /* and of the output that it wrote */
    uint32_t last_round;       /* the stage of a loop that mapped the same input, or this one */
    bool replays;              /* its remaining tasks are stored, and so take no time */
    bool saves;                /* one of its tasks has saved itself */
} trm_soft_stage;

typedef struct trm_tasks trm_tasks;

/* Queues all uncommitted tasks of turn->job. Borrows turn and ranks. TRM_ENOMEM. */
trm_status trm_tasks_create(trm_tasks **out, const trm_turn *turn, trm_ranks *ranks, trm_err *err);
void trm_tasks_destroy(trm_tasks *self); /* NULL is fine */
bool trm_tasks_grow(trm_tasks *self);    /* call after stages are added; false: no memory */

/* Frees what the stage takes for each task and rank. Returns false unless all its tasks are IDLE. */
bool trm_tasks_release(trm_tasks *self, uint32_t stage);

const trm_soft_task *trm_tasks_at(const trm_tasks *self, uint32_t task);
const trm_soft_stage *trm_tasks_stage(const trm_tasks *self, uint32_t stage);
/* Whether the stage has waiting tasks that need only a rank to run. */
bool trm_tasks_may_run(const trm_tasks *self, uint32_t stage);
/* The waiting tasks of the stage that are in no other queue than an ordinary one. */
uint32_t trm_tasks_ordinary(const trm_tasks *self, uint32_t stage);
/* The caller may change these. */
trm_task_history *trm_tasks_history(trm_tasks *self, uint32_t task);
trm_stage_history *trm_tasks_stage_history(trm_tasks *self, uint32_t stage);

/* Iterate over the waiting tasks that prefer `rank` or, with TRM_RANK_NONE, those without a preferred
 * rank. */
uint32_t trm_tasks_first(const trm_tasks *self, uint32_t stage, uint32_t rank);
uint32_t trm_tasks_first_in(const trm_tasks *self, uint32_t stage, trm_queue_kind queue);
uint32_t trm_tasks_count_in(const trm_tasks *self, uint32_t stage, trm_queue_kind queue);
uint32_t trm_tasks_next(const trm_tasks *self, uint32_t task);
/* number of waiting tasks that prefer `rank` */
uint32_t trm_tasks_preferring(const trm_tasks *self, uint32_t stage, uint32_t rank);

void trm_tasks_choose_queue(trm_tasks *self, uint32_t task, trm_queue_kind queue); /* while it is in none */
/* Queues the task at the back, or with `first` at the front. A task that must avoid a rank has no preferred
 * rank. */
void trm_tasks_queue(trm_tasks *self, uint32_t task, bool first);
/* Requeues the task at the front without counting a failure. Too many returns fail the job. */
void trm_tasks_return(trm_tasks *self, uint32_t task, bool recalled, const char *why);
void trm_tasks_take(trm_tasks *self, uint32_t task);      /* dequeues the task and marks it IDLE */
uint32_t trm_tasks_start(trm_tasks *self, uint32_t task); /* marks it RUNNING; returns the attempt number */
uint32_t trm_tasks_start_another(trm_tasks *self, uint32_t task); /* a second attempt of a running task */
/* Marks the task RUNNING because a rank holds an attempt that an earlier master ordered. */
void trm_tasks_found(trm_tasks *self, uint32_t task);
/* Sets was_out_of_reach until the next decision. */
void trm_tasks_out_of_reach(trm_tasks *self, uint32_t task);
void trm_tasks_decide(trm_tasks *self, uint32_t task, trm_soft_state state, uint32_t rank, uint32_t attempt);
void trm_tasks_rest(trm_tasks *self, uint32_t task);                     /* marks it IDLE */
void trm_tasks_keep_from(trm_tasks *self, uint32_t task, uint32_t rank); /* avoid `rank` when next queued */
/* Counts an attempt whose file call hangs. Returns false if that makes --max-attempts, or 7, under this
 * master. */
bool trm_tasks_hung(trm_tasks *self, uint32_t task);
void trm_tasks_failed_on(trm_tasks *self, uint32_t task, uint32_t rank);
uint32_t trm_tasks_place_bit(const trm_tasks *self, uint32_t rank); /* several places may share one */
void trm_tasks_need_new_executor(trm_tasks *self, uint32_t task, bool after_others);
/* Counts a lost run as `returns` requeues. Returns false if that would be too many. */
bool trm_tasks_lost(trm_tasks *self, uint32_t task, uint8_t returns);

void trm_tasks_learn(trm_tasks *self, const trm_report *report); /* updates the stage's duration estimate */
uint64_t trm_tasks_learnt_ns(const trm_tasks *self);             /* when a task last finished; 0: never */
void trm_tasks_note_saved(trm_tasks *self, uint32_t task);       /* with trm_save; any number is safe */
/* Whether tasks keep their progress when they are cut off: one has saved itself, or --restartable says so. */
bool trm_tasks_keep_progress(const trm_tasks *self);
/* The task's estimated duration in microseconds; 0: unknown. It is scaled up for a map with a larger
 * split. */
uint64_t trm_tasks_expected_us(const trm_tasks *self, uint32_t task);
/* How long it pays to wait for the executor that has a task's input in its cache; 0: tasks run as well
 * anywhere. */
uint32_t trm_tasks_pin_ms(const trm_tasks *self, uint32_t stage);
/* frees tasks that prefer `rank` to run anywhere */
void trm_tasks_leave_rank(trm_tasks *self, uint32_t rank);

/* For --reuse (reuse_dispatch.h). A parked task does not count as waiting until it is queued again, but an
 * attempt that an earlier master has ordered still counts. */
void trm_tasks_park(trm_tasks *self, uint32_t task);
void trm_tasks_expect_more(trm_tasks *self, bool more); /* whether parked tasks are still to be computed */
bool trm_tasks_are_expected(const trm_tasks *self);
void trm_tasks_begin_replays(trm_tasks *self, uint32_t stage);
typedef void trm_tasks_key_giver(const void *context, trm_order *order);
void trm_tasks_give_keys(trm_tasks *self, trm_tasks_key_giver *giver, const void *context);
void trm_tasks_add_key(const trm_tasks *self, trm_order *order); /* if there is a giver */

#define TRM_TASK_NAME_BYTES (512u + TRM_JOB_LABEL_BYTES)
/* Formats a name for messages: "map task 7 ('FILE' from byte N)". */
void trm_task_name(const trm_turn *turn, uint32_t task, char out[TRM_TASK_NAME_BYTES]);
/* Gets the task's first input piece. Returns false if it reads no input file. */
bool trm_task_piece(const trm_turn *turn, uint32_t task, trm_piece *out);

#endif
