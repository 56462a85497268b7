/* Several allocations and users on one queue (tests/README.md). Every process is a fiber with its
 * own client of the file system, and others may run during any of its calls. */
#ifndef TRM_TESTS_QUEUE_WORLD_H
#define TRM_TESTS_QUEUE_WORLD_H

#include "jobs/queue/queue.h"
#include "jobs/queue/queue_recorder.h"
#include "runtime/base/clock.h"
#include "scheduler/queue/dealer.h"
#include "tests/simulation/violation.h"
#include "tests/support/draw.h"
#include "tests/support/file_fiber.h"
#include "tests/support/fs_client.h"

#define MS TRM_NS_PER_MS
#define SECOND TRM_NS_PER_S
#define NOW trm_fibers_now_ns()
#define QUEUE_PATH "q"

enum { ALLOCATIONS_MAX = 3, RANKS = 2, USERS = 5, REQUESTS_MAX = 8, COMMANDS_MAX = 24, ORDERS_MAX = 160 };

typedef enum sim_count {
    HISTORIES,
    RESULTS,
    SALVAGED,
    LOST,
    EVICTIONS,
    DEPOSED,
    FREED_NUMBERS,
    LOST_REPLIES,
    FULL_CALLS,
    POWER_LOSSES,
    REPEATED_KEYS,
    HALTS,
    CANCELS,
    IN_ADVANCE,
    RESTARTS,
    MOVES,
    KILLS,
    CONTINUED,
    REPEATS,
    REMOVALS,
    BELOW_FLOOR,
    RETIRED,
    COUNTS
} sim_count;

/* The first member of each of the structs below. */
typedef struct process {
    trm_fs_client client;
    trm_fiber *fiber;
    const char *role;
    unsigned number;
    bool is_dead;
    bool has_met_error; /* an injected one */
    uint64_t resume_ns; /* it is suspended until then */
    uint64_t answer_ns; /* its file calls hang until then */
    struct process *parent, *older;
} process;

typedef struct sim_order {
    enum { ORDER_NONE, ORDER_WAITS, ORDER_RUNS, ORDER_ENDED, ORDER_REPORTED } state;
    trm_order is;
    uint64_t due_ns;
    uint64_t claim; /* the entry by which its allocation held it; 0: none */
    bool is_cancelled;
    bool is_killed;
    bool is_in_doubt; /* a leader may have given it up while it ran */
    trm_status status;
    trm_queue_result result;
} sim_order;

typedef struct sim_rank {
    process is;
    trm_needs capacity;
    struct sim_leader *leader;
    trm_queue_dir dir;
    trm_queue_recorder recorder;
    const char *host;
    uint64_t lease_ns, cut_off_ns; /* until then its commands run; no leader hears it */
    bool is_unfit;                 /* it gives back what may move */
    bool was_quick;                /* so it may get orders in advance */
    sim_order order[ORDERS_MAX];
} sim_rank;

typedef struct sim_leader {
    process is;
    trm_queue_writer by;
    trm_dealer *dealer;
    file_fiber files;
    sim_rank *rank[RANKS];
    bool is_attached[RANKS];
    bool has_backlog, had_backlog; /* a send has failed in this step; in the last */
} sim_leader;

typedef struct sim_launcher {
    process is;
    trm_queue_writer by;
    sim_leader *leader; /* the latest; NULL: it has not launched yet */
    sim_rank *rank[RANKS];
    bool stops, wants_leader;
} sim_launcher;

typedef enum sweep_fault { SWEEP_KILL, SWEEP_POWER, SWEEP_STALL, SWEEP_FAULTS } sweep_fault;

extern struct queue_world {
    uint64_t seed, *count;
    bool traces;
    trm_draw draw;
    trm_fs *disk;
    process *newest;
    sim_launcher *launcher[ALLOCATIONS_MAX];
    process *user[USERS];
    unsigned next_request[USERS];
    uint64_t id_of[REQUESTS_MAX]; /* as acknowledged */
    uint64_t calls, active_ns, full_until_ns;

    /* The scenario. */
    unsigned span, allocations, requests, commands_max;
    bool by_rename, has_stale_handles, has_quick_commands, is_short;
    bool shares_pause;      /* the file system hangs for five minutes, and nothing else goes wrong */
    bool has_long_commands; /* and one fault of play_lease_fault */
    bool tests_lease;       /* one allocation is suspended beyond it, and nobody is killed */
    bool has_upkeep;        /* two users repair and clean */
    unsigned stall_permille, error_permille, lost_permille;
    unsigned aimed_permille; /* of a journal's records, after which its rank dies */
    uint64_t fault_call;     /* from 1; 0: none */
    bool spares_reads;       /* the fault moves on to the next call that changes something */
    sweep_fault fault;
} world;

static inline uint64_t below(uint64_t bound)
{
    return trm_draw_below(&world.draw, bound);
}

static inline bool often(unsigned permille)
{
    return trm_draw_often(&world.draw, permille);
}

/* queue_process.c */
void trace(const process *who, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Returns a zeroed struct of `bytes`, which `body` gets and the world owns. It dies with `parent`. */
void *process_start(size_t bytes, const char *role, process *parent, void (*body)(void *self));
/* Waits out a suspension, and returns whether it lives. */
bool process_goes_on(process *self);
/* Returns whether `status` is TRM_OK. Any other must have an injected cause. */
bool process_succeeds(process *self, trm_status status, const trm_err *err);
/* Kills the children of `parent`; with NULL, all processes. */
void process_kill_children(const process *parent);
void process_kill(process *self);
void lose_power(void);
/* Pollers oversleep by this while nothing happens, which makes a lease cheap to wait for. */
uint64_t slack_ns(void);

/* queue_rank.c */
void rank_run(void *context);
void rank_take(sim_rank *self, trm_wire_type type, const trm_order *order);
void rank_suspend(sim_rank *self, uint64_t ns);

/* queue_launch.c, queue_users.c */
void launcher_run(void *context);
void user_start(unsigned number);

/* queue_leases.c */
void check_runs_alone(const sim_rank *rank, const sim_order *order); /* when it starts or goes on */
void check_start(const sim_order *order);
void check_forget_starts(void);
void play_lease_fault(void);

/* queue_upkeep.c */
trm_status upkeep_round(process *self, const trm_queue_dir *dir, trm_err *err);
uint64_t upkeep_floor(void);
/* Whether a clean-up explains this failure. Ends a retired allocation, as its launcher would. */
bool upkeep_excuses(const process *who, trm_status status, const trm_err *err);
void upkeep_check_files(const trm_queue_dir *dir, uint64_t list); /* of a submission that is kept */
void upkeep_check_end(const trm_queue_dir *dir);                  /* removes everything */

/* queue_check.c */
void check_log(void); /* after each change */
void check_after_power_loss(void);
void check_is_durable(uint64_t entry);
void check_submitted(uint64_t id, const trm_queue_request *request, bool is_repeated);
void check_table(const trm_queue_table *table);
void check_order(const sim_rank *rank, sim_order *order);
void check_journaled(const sim_rank *rank, const sim_order *order);
void check_unsaved(const sim_order *order);
void check_acknowledged(const sim_rank *rank, const sim_order *order);
bool check_has_joined(trm_queue_writer by);
uint32_t check_starts_max(trm_queue_ref ref);
bool check_names_removed_file(const char *message);
bool check_has_work(void);
uint64_t check_entries(void);
void check_end(void); /* also resets the checker */

#endif
