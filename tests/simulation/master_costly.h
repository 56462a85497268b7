/* The histories of master_sim that try the rules for retries: one launch of a costly kernel, on places that
 * are sound, fail, hang or are slow. Nobody helps the job.
 *
 *   master_costly.c        draws the places, tasks and faults, and decides how each attempt goes
 *   master_properties.c    what must hold */
#ifndef TRM_TESTS_MASTER_COSTLY_H
#define TRM_TESTS_MASTER_COSTLY_H

#include "tests/simulation/master_world.h"

#define COSTLY_TASKS_MAX 40u
#define COSTLY_PLACES_MAX 4u
#define COSTLY_EXECUTORS_MAX 2u /* of a rank */
#define SLOWNESS 5u
#define SAVED_STEPS 6u /* more than a task has attempts */

typedef enum place_kind { SOUND, FAILS_AT_ONCE, FAILS_LATE, HANGS, SLOW, PLACE_KINDS } place_kind;

typedef enum task_kind {
    GOOD,
    BAD,          /* it always crashes halfway */
    REFUSED,      /* with trm_fail, at once */
    CRASHES_ONCE, /* halfway */
    SAVES,        /* it crashes after each of its steps, which it has saved */
    LOCKS,        /* it fails beside another attempt, and shows no life */
    WRITES,       /* a file of its own */
    TASK_KINDS
} task_kind;

typedef struct costly_task {
    task_kind kind;
    uint64_t cost_ns;
    unsigned crashes;
    uint64_t finished_ns; /* of its first result; 0: none yet */
    uint64_t unsaved_ns;  /* since when a rank has had its run, and no checkpoint; 0: that is not so */
} costly_task;

typedef struct costly_attempt {
    bool runs;
    bool is_second; /* it began beside another */
    uint32_t task;
    uint64_t began_ns;
    sim_fate fate;
} costly_attempt;

typedef struct costly {
    uint32_t places;
    place_kind place[COSTLY_PLACES_MAX];
    costly_task task[COSTLY_TASKS_MAX];
    costly_attempt attempt[RANKS_MAX][COSTLY_EXECUTORS_MAX];
    uint32_t executors; /* of each rank */
    uint64_t began_ns, work_ns, longest_ns;
    uint64_t outage_ns, outage_end_ns; /* 0: there is none */
    bool outage_kills;                 /* running attempts too; otherwise only new ones fail */
    uint64_t pause_ns, cleaning_ns;    /* of one rank, and of its scratch; 0: never, or over */
    uint64_t paused_ns;                /* when that pause began */
    uint64_t calm_ns;                  /* when the last passing fault was over */
    unsigned bad_tasks;

    unsigned begun[COSTLY_PLACES_MAX]; /* attempts */
    uint64_t copies_ns;                /* CPU time of second attempts that did not finish */
    bool has_warned;                   /* of an attempt without life */
} costly;

static inline uint32_t place_of(const history *self, uint32_t rank)
{
    return self->hosts > 1 ? rank % self->hosts : rank;
}

static inline bool is_bad(const costly_task *task)
{
    return task->kind == BAD || task->kind == REFUSED;
}

/* ---- master_properties.c ---- */
void check_second_attempt(history *self, const costly_attempt *first);
void check_costly_step(history *self);
void check_costly_end(history *self, const trm_end *end);

#endif
