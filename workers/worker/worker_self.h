/* Worker internals, shared by worker.c (life cycle, messages), worker_orders.c (orders, executors,
 * reports), worker_files.c (file operations) and worker_end.c. */
#ifndef TRM_WORKERS_WORKER_SELF_H
#define TRM_WORKERS_WORKER_SELF_H

#include "runtime/base/array.h"
#include "workers/checkpoint/transfer_queue.h"
#include "workers/runs/shared_lists.h"
#include "workers/worker/order_queue.h"
#include "workers/shuffle/copies.h"
#include "workers/shuffle/fetch_serve.h"
#include "workers/shuffle/recover.h"
#include "workers/shuffle/shuffle.h"
#include "workers/worker/unacked.h"
#include "workers/worker/worker.h"
#include "workers/worker/worker_commands.h"

#define HELLO_AGAIN_MS 1000u    /* HELLO retry interval until SETUP arrives */
#define HELLO_FOLLOW_MS 200u    /* the same after a leader change */
#define MASTER_SILENT_MS 30000u /* the rank leaves if the master is silent this long */
#define MASTER_BEGIN_MS 120000u /* before SETUP: it may be clearing a large output */
#define PAUSE_MS 1000u          /* a longer stall of our loop resets that timeout */
#define STOP_GRACE_MS 200u      /* for executors at the end */
#define ORDERS_MAX (TRM_EXECUTORS_MAX * TRM_POOL_QUEUE_MAX)
#define EVENTS_STEP_MAX 4096u /* pool events per step */
#define LOST_FRAME_MAX 4096u  /* outputs in one LOST */
#define LISTS_MAX 8u          /* reduce input lists being built or written */
#define SYNCS_MAX 4u          /* batches of parts being synced */
#define UNSYNCED_MAX 1024u    /* attempts whose parts are not synced yet; beyond it, pool events wait */
#define USELESS_BYTES_MAX (1u << 20) /* paths to remove; beyond it, pool events wait */
#define REPORTS_BYTES_MAX (1u << 20) /* unsent reports; beyond it, pool events wait */
#define KEPT_BYTES_MAX (64u << 20)   /* likewise for all unacknowledged reports */
#define AHEAD_US 20000u              /* work queued in an executor behind its running task */
#define TASK_US_MIN 50u              /* assumed for a task too short to measure */

typedef struct worker_list worker_list;
typedef struct worker_parts worker_parts;
typedef struct worker_sync worker_sync;
typedef struct worker_removal worker_removal;
typedef struct worker_closing worker_closing;

typedef struct worker_loser {
    trm_order order;
    uint64_t since_ns;
    unsigned doublings;
    uint32_t executor; /* UINT32_MAX: it has not begun */
} worker_loser;

/* See worker_end.c. */
typedef enum worker_end_stage {
    WORKER_LEAVES = 0, /* takes effect once `ending` is set */
    WORKER_SETTLES,
    WORKER_STOPS,
    WORKER_SAYS_BYE,
    WORKER_HAS_ENDED
} worker_end_stage;

struct trm_worker {
    const trm_spec *spec;
    trm_fs *fs;
    trm_background *background; /* separate, so its I/O never delays the control plane */
    trm_transport *transport;
    trm_pool *pool; /* NULL: there is none, or it has been stopped */
    trm_sender sender;
    char host[TRM_HOST_NAME_BYTES];
    char run_store[TRM_STORE_PATH_BYTES];

    /* Its master. */
    uint32_t master;
    bool hello_due, hello_sent, set_up;
    bool set_up_failed;     /* the warning has been logged */
    bool attached;          /* it answered HELLO with SETUP, so accepts reports */
    bool resync_due;        /* RESYNC is not fully sent yet */
    uint32_t resync_at;     /* where RESYNC continues in `unacked` */
    trm_status pool_status; /* sent in HELLO; TRM_AGAIN: no executor is up yet */
    char pool_text[TRM_TEXT_BYTES_MAX];
    trm_metadata metadata;
    trm_setup setup;
    bool pool_setup_due; /* the executors lack something of `setup` */
    trm_stage_set kept;  /* stages whose runs this rank may have */
    uint32_t marked;     /* stages whose is_gone agrees with `kept` */
    uint64_t hello_ns, pulse_ns, heard_ns, step_ns;
    uint64_t pulsed_bytes;      /* fetched, as of the last PULSE */
    uint64_t news_ns;           /* of the last frame or executor event that was more than a heartbeat */
    uint64_t shuffles_until_ns; /* shortly after the last FETCH or BLOCK */
    uint64_t dropped;

    /* Orders. */
    order_queue ready;   /* to be given to an executor */
    order_queue reduces; /* waiting for their inputs */
    order_queue repeats; /* waiting for a new executor (worker_repeats.h) */
    TRM_VEC(worker_loser) losers;
    unsigned doublings; /* of their grace */
    uint64_t pinned_ns; /* of the last order, or when all executors were last busy */
    uint32_t executors, executors_failed;
    uint32_t running_us;                /* moving average of task durations */
    trm_order held[TRM_POOL_QUEUE_MAX]; /* buffer for one batch */
    trm_unacked unacked;                /* all orders received and not yet acknowledged */
    trm_writer report;                  /* buffer for encoding a report */
    worker_commands *commands;          /* NULL without a queue, and at the end */
    trm_needs capacity;
    trm_lenders lenders;
    uint8_t updates;   /* as in trm_wire_header */
    trm_int_map skips; /* for trm_shared_lists_add_skip */

    /* Files. */
    trm_file_observer observer; /* of this process and the executors */
    bool waits_for_file;        /* a call hung at the last look */
    worker_list *lists[LISTS_MAX];
    unsigned lists_count;
    worker_parts *unsynced, *unsynced_last; /* attempts that wait for a batch */
    uint32_t unsynced_count;                /* including those in batches */
    worker_sync *syncs[SYNCS_MAX];
    trm_writer useless;      /* NUL-terminated paths to remove */
    worker_removal *removal; /* the batch of removals in flight */
    trm_work *mark;          /* writes scratch's keep mark; NULL: not requested */
    struct {
        trm_work *work; /* the last one, or NULL */
        uint64_t first_ns, due_ns;
        uint32_t crc; /* of the file; 0: there is none */
    } printed;

    struct {
        trm_work *work; /* the last one that spills, or NULL */
        uint64_t look_ns, spill_ns;
    } memory;

    /* Data path. */
    trm_shuffle *shuffle; /* created by the first SETUP */
    trm_fetch_server *server;
    trm_copies *copies;
    trm_adopter *adopter;
    trm_transfer_queue transfers;

    struct {
        bool is_asked;   /* the master waits for RETIRED */
        bool is_told;    /* the master or the user has had `trouble` */
        uint64_t due_ns; /* of an ending rank: until when it waits */
        trm_err trouble;
    } exits;

    /* Shutdown. */
    bool has_warned_of_repeat; /* of a task that was killed at the memory limit */
    bool ending;
    trm_end end;
    worker_end_stage end_stage;
    uint64_t saves_due_ns; /* until when tasks may save themselves; 0: their states are of no use */
    unsigned save_warnings;
    uint64_t end_due_ns;     /* timeout of the current end_stage */
    worker_closing *closing; /* preallocated, so shutdown cannot lack memory for it */
};

/* Queues a report for the master. */
void worker_report(trm_worker *self, const trm_report *report);
/* These handle the master's ORDER, CANCEL and RECALL. */
void worker_order(trm_worker *self, const trm_order *order);
void worker_cancel(trm_worker *self, const trm_order *order);
void worker_recall(trm_worker *self, const trm_order *order);
/* Removes the partial output of an order whose executor died before it could clean up. */
void worker_remove_rest(trm_worker *self, const trm_order *order);
/* These handle pool events, prepare reduces and submit orders to executors. Each returns whether it made
 * progress. */
bool worker_pool_step(trm_worker *self);
bool worker_reduces_step(trm_worker *self);
bool worker_feed(trm_worker *self);
/* Marks the scratch directory to outlive this rank. Called as soon as it holds data that other ranks can use:
 * see RECOVER, COPY. */
void worker_keep_scratch(trm_worker *self);
/* Starts the input list of a reduce whose inputs are all here. Returns false if too many lists are in
 * progress or memory runs out. */
bool worker_list_begin(trm_worker *self, const trm_order *order);
bool worker_lists_step(trm_worker *self);
/* Gets the next list that is written or has failed. *status is TRM_AGAIN if inputs were lost meanwhile. */
bool worker_list_next(trm_worker *self, trm_order *order, trm_status *status, trm_err *err);
void worker_list_remove(trm_worker *self, const trm_order *order);
void worker_remove(trm_worker *self, const char *path);
void worker_stop_loser(trm_worker *self, const trm_order *order);
void worker_losers_step(trm_worker *self);
bool worker_has_loser(const trm_worker *self, uint32_t executor);
void worker_memory_step(trm_worker *self, uint64_t now_ns);
void worker_removals_step(trm_worker *self);
void worker_files_close(trm_worker *self);
/* Takes the report of an attempt that has left parts, and releases it when they are durable. Returns false
 * for any other report. */
bool worker_parts_hold(trm_worker *self, const trm_report *report);
bool worker_parts_step(trm_worker *self);
void worker_parts_close(trm_worker *self); /* removes the parts that were never reported */

/* Gives the executors the time, or TRM_TICK_STOP, and shows their warnings. Returns whether a task is due to
 * save. */
bool worker_saves_tick(trm_worker *self, uint64_t tick_ns);

/* Answers the master's RETIRE once the executors have run their exit handlers. Returns whether it has. */
bool worker_exits_step(trm_worker *self);
/* For a rank that is ending: gives idle executors as long for that as tasks have to save themselves. Call it
 * until it returns true. */
bool worker_exits_are_over(trm_worker *self, uint64_t now_ns);

/* Records what long attempts have printed, if that has changed, and sets printed.due_ns. */
void worker_printed_write(trm_worker *self, uint64_t now_ns);

/* Preallocates the shutdown state. Returns false if out of memory. */
bool worker_end_create(trm_worker *self);
bool worker_end_step(trm_worker *self, uint64_t now_ns, uint64_t *wake_ns);
void worker_end_destroy(trm_worker *self);

/* Sends the pending reports. Returns false if the transport is full or they cannot go to a master yet. */
bool worker_reports_send(trm_worker *self);
/* Sends RESYNC with the held attempts. Returns false if some are still unsent. */
bool worker_resync_send(trm_worker *self);
/* Ends an order without running it. */
void worker_refuse(trm_worker *self, const trm_order *order, trm_status status, const char *text);
/* The same for an error, whose errno the master may need. */
void worker_fail(trm_worker *self, const trm_order *order, trm_status status, const trm_err *why);

#endif
