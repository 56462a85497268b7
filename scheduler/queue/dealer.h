/* Claims a queue's commands for one allocation, deals them to its ranks, and records their results
 * (jobs/queue/README.md). Part of the leader's control loop: it makes no file call and reads no
 * clock.
 *
 *     free ─ claim ─▶ in stock ─ ORDER ─▶ dealt ─ REPORT ─▶ reported ─ its entry is durable ─▶ ACK
 *       ▲─ return ─────┘    ▲───── given back ──────┘
 *
 * A rank runs commands only while the dealer renews its lease. When a lost rank's lease has ended, its
 * attempts go to the log (jobs/queue/queue_attempts.h). An evicted allocation kills its commands and joins
 * anew. trm_dealing lists how the dealing ends. */
#ifndef TRM_SCHEDULER_QUEUE_DEALER_H
#define TRM_SCHEDULER_QUEUE_DEALER_H

#include "jobs/protocol/wire.h"
#include "jobs/queue/queue_entry.h"
#include "jobs/queue/queue_summary.h"
#include "runtime/os/background.h"

typedef struct trm_dealer trm_dealer;

typedef enum trm_dealer_rank_state {
    TRM_DEALER_RANK_OUT = 0,
    TRM_DEALER_RANK_WORKS, /* but takes no orders just now */
    TRM_DEALER_RANK_READY
} trm_dealer_rank_state;

typedef struct trm_dealer_ops {
    trm_dealer_rank_state (*state_of)(void *context, uint32_t rank);
    const char *(*host_of)(void *context, uint32_t rank);
    /* Sends a frame with this body. False: try again later. */
    bool (*send)(void *context, uint32_t rank, trm_wire_type type, const trm_writer *body);
    /* Stops using a rank that cannot run commands. False: it is the last. */
    bool (*exclude)(void *context, uint32_t rank, const char *why);
    /* Whether the rank has surely ended, and its commands with it. */
    bool (*has_ended)(void *context, uint32_t rank);
} trm_dealer_ops;

typedef struct trm_dealer_config {
    const trm_dealer_ops *ops;
    void *context;
    trm_fs *fs; /* this and the path must outlive the background's work */
    const char *path;
    trm_background *background;
    trm_queue_writer by;
    uint32_t ranks;
    uint64_t farm, idle_ms; /* as in trm_spec */
    uint64_t deadline_ns;   /* for commands; 0: none */
    bool starts_all;        /* it also starts commands that the deadline may cut off */
    uint64_t io_timeout_ms;
    uint32_t attempts_max;
    uint32_t gpu_shares; /* commands that may use one GPU at a time; 0 means 1 */
} trm_dealer_config;

typedef enum trm_dealing {
    TRM_DEALING_GOES_ON = 0,
    TRM_DEALING_DONE,   /* the farm has ended, or there is nothing to do */
    TRM_DEALING_LATE,   /* what is left does not fit into the time */
    TRM_DEALING_FAULT,  /* no rank can read a command or save its output */
    TRM_DEALING_UNABLE, /* this leader cannot use the log */
    TRM_DEALING_DEPOSED
} trm_dealing;

typedef struct trm_dealer_status {
    trm_dealing state;
    trm_status why; /* of the last three states */
    trm_err err;
    uint64_t dealt, results; /* commands that ranks have; that have ended under this dealer */
    uint64_t exchange_ns;    /* when the exchange under way began; 0: none is */
    trm_queue_summary farm;  /* id 0: not known yet */
} trm_dealer_status;

/* NULL: no memory. */
trm_dealer *trm_dealer_create(const trm_dealer_config *config);
void trm_dealer_destroy(trm_dealer *self); /* NULL is fine */
const trm_dealer_status *trm_dealer_status_of(const trm_dealer *self);

typedef struct trm_dealt_command {
    trm_queue_ref ref;
    uint32_t rank;
    uint64_t since_ns; /* 0: from before this dealer's first step */
} trm_dealt_command;

/* Lists the commands that have run longest, oldest first, and returns their number. */
uint32_t trm_dealer_longest(const trm_dealer *self, trm_dealt_command *out, uint32_t most);

void trm_dealer_hello(trm_dealer *self, uint32_t rank, trm_needs capacity);
/* Call for each heartbeat: only a rank that is heard gets a lease. */
void trm_dealer_heard(trm_dealer *self, uint32_t rank, uint64_t now_ns);
/* Takes an order of a RESYNC, or with NULL its end. */
void trm_dealer_resync(trm_dealer *self, uint32_t rank, const trm_order *order);
void trm_dealer_report(trm_dealer *self, uint32_t rank, const trm_report *report, uint64_t now_ns);
bool trm_dealer_has_dealt(const trm_dealer *self, uint32_t rank);
/* Tells a rank to stop all its commands but the order `kept`. */
void trm_dealer_cancel_all_but(trm_dealer *self, uint32_t rank, uint32_t kept);
/* Takes a rank's commands back when its lease has ended. `has_died`: one of them may be the cause. */
void trm_dealer_rank_lost(trm_dealer *self, uint32_t rank, bool has_died);

/* A new leader first calls this when the ranks have had the time for their RESYNC. Returns whether it did
 * anything, and lowers *wake_ns. */
bool trm_dealer_step(trm_dealer *self, uint64_t now_ns, uint64_t wall_ms, uint32_t hosts, uint64_t *wake_ns);

/* Whether this report would count: it is neither a repeat nor that of a replaced attempt. */
bool trm_dealer_awaits(trm_dealer *self, uint32_t rank, const trm_report *report);

#endif
