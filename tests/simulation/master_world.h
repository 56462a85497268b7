/* The world of the master's simulation: one log that all masters of a job share, workers, and what is
 * known of both.
 *
 *   master_sim.c      the program, and a history: the job, its launches, its end
 *   master_launch.c   a launch: who leads, troubles, time
 *   master_check.c    what must hold
 *   master_costly.h   in master_sim: further histories, which try the rules for retries
 *   worker_rank.c, worker_pool.c    in worker_sim: real workers, and their executors */
#ifndef TRM_TESTS_MASTER_WORLD_H
#define TRM_TESTS_MASTER_WORLD_H

#include "jobs/model/names.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "scheduler/master/master.h"
#include "scheduler/master/ranks/ranks.h"
#include "tests/support/draw.h"
#include "tests/support/fs_mem.h"
#include "tests/support/replog_mem.h"
#include "tests/support/sim_worker.h"
#include "tests/support/transport_mem.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#ifdef REAL_WORKERS /* each task costs more */
#define NAME "worker_sim"
#define HISTORIES 300u
#define TASKS_MAX 300u
#else
#define NAME "master_sim"
#define HISTORIES 200u
#define TASKS_MAX 2000u
#endif
#define RANKS_MAX 8u
#define HOSTS_MAX 3u
#define LAUNCHES_MAX 12u
#define ELECTIONS_MAX 12u /* of a launch */
#define CLEANINGS_MAX 8u  /* of a launch; a run that is unreadable ten times rightly fails the job */
#define MISSED_MAX 6u
#define NOBODY UINT32_MAX
#define STEPS_MAX 2000000u /* of a launch */
#define HANG_STEPS                                                                                           \
    2000u /* more for each task if records hang the kernel: every trial waits for its timeout */
#define WIRE_TYPES_MAX 32u
#define OUT "/out"
#define STATE "/out/.trireme"

/* What comes while another trouble is being dealt with. */
typedef enum second {
    SECOND_KILL = 0,
    SECOND_LEADER,
    SECOND_RUNS,
    SECOND_LOG,
    SECOND_SILENCE,
    SECONDS
} second;

typedef struct history {
    uint64_t seed;
    trm_draw draw;
    trm_spec spec;
    trm_metadata metadata;
    trm_submission submission;
    sim_habits habits;
    trm_fs *fs;
    trm_log_disk *disk;
    sim_runs runs;
    uint64_t now_ns;
    unsigned launch;
    struct costly *costly; /* NULL in other histories */
    bool must_fail;        /* a task is poisoned, until the job has failed of it */

    /* This launch. */
    uint32_t ranks, hosts;
    bool alive[RANKS_MAX];
    bool sick[RANKS_MAX]; /* it will be: no attempt ends there, or it has no executors */
    char host[RANKS_MAX][64], store[RANKS_MAX][64];
    sim_worker *workers[RANKS_MAX];
    trm_transport_net *net;
    trm_replog *logs[RANKS_MAX];
    trm_replica replicas[RANKS_MAX];
    trm_master *masters[RANKS_MAX]; /* one leads; others may not know yet that they do not */
    uint32_t leader, keeper;        /* NOBODY: an election goes on; a rank that works and lives on */
    uint64_t epoch;
    unsigned elections, seldom; /* per thousand: a rank misses that another leads, … */
    unsigned missed[RANKS_MAX]; /* … MISSED_MAX times at most */
    uint64_t elect_ns, depose_ns, tell_ns[RANKS_MAX];
    uint64_t kill_ns[RANKS_MAX];   /* 0: never */
    uint64_t paused_ns[RANKS_MAX]; /* until then, as by SIGSTOP */
    unsigned cleanings;
    uint64_t crash_ns, interrupt_ns, full_ns, room_ns, lose_ns;
    bool interrupted, was_silent; /* a rank, though it lives */

    /* The second table, and what was ever ordered: a set. */
    trm_table table;
    size_t applied;
    trm_int_map read_versions; /* see sim_habits */
    trm_int_map last_attempts; /* by 1 + task: that of its last commit */
    uint64_t *seen;
    size_t seen_count, seen_room;
    uint64_t steps, orders, commits, losses, kills, crashes, launches, failovers, again, skips;
    uint64_t seconds[WIRE_TYPES_MAX][SECONDS]; /* by the message that the first trouble was seen by */
} history;

static inline uint64_t below(history *self, uint64_t bound)
{
    return trm_draw_below(&self->draw, bound);
}

static inline bool often(history *self, unsigned permille)
{
    return trm_draw_often(&self->draw, permille);
}

/* ---- master_sim.c ---- */
void fail(const history *self, const char *what, uint64_t number); /* with the command that replays it */
void make_history(history *self, uint64_t seed, struct costly *costly, void (*draw)(history *));
void end_history(history *self);

/* ---- master_costly.c ---- */
void run_costly_history(uint64_t seed);
void shape_costly_worker(const history *self, sim_worker_config *config);
void step_costly(history *self);

/* ---- master_launch.c ---- */
trm_master *master_of(const history *self); /* NULL: nobody leads */
void begin_launch(history *self, uint32_t ranks, uint32_t hosts);
/* Runs it to its end; false: it died. */
bool run_launch(history *self, trm_end *end);
void end_launch(history *self, bool crash);
/* Prints what came while what was being dealt with; false: some pair never did. */
bool show_seconds(const uint64_t sum[WIRE_TYPES_MAX][SECONDS]);

/* ---- master_check.c ---- */
void follow_log(history *self);
const trm_table_job *job_of(const history *self);
bool file_is_there(history *self, const char *path, uint64_t *bytes);
void check_output(history *self);
void check_counters(history *self);
void check_versions(history *self);
/* An order has come to a worker. */
void on_order(void *context, uint32_t rank, const trm_order *order);
/* … and what it may forget. */
void check_acks(history *self, uint32_t rank, trm_reader body);

#endif
