/* Worker internals, shared by worker.c (life cycle, messages), worker_orders.c (orders, executors,
 * reports), worker_files.c (file operations) and worker_end.c. */
#ifndef TRM_WORKERS_WORKER_SELF_H
#define TRM_WORKERS_WORKER_SELF_H

#include "workers/shuffle/copies.h"
#include "workers/shuffle/fetch_serve.h"
#include "workers/shuffle/recover.h"
#include "workers/shuffle/shuffle.h"
#include "workers/worker/unacked.h"
#include "workers/worker/worker.h"

#define HELLO_AGAIN_MS 1000u    /* until SETUP comes */
#define HELLO_FOLLOW_MS 200u    /* … from a master that follows another */
#define MASTER_SILENT_MS 30000u /* without any frame from it the rank leaves */
#define MASTER_BEGIN_MS 120000u /* … before SETUP: it may be clearing a large output directory */
#define PAUSE_MS 1000u          /* the loop did not turn for so long: silence proves nothing */
#define STOP_GRACE_MS 200u      /* for executors at the end */
#define ORDERS_MAX (TRM_EXECUTORS_MAX * TRM_POOL_QUEUE_MAX)
#define EVENTS_STEP_MAX 4096u        /* of the pool in one step */
#define LOST_FRAME_MAX 4096u         /* outputs in one LOST */
#define LISTS_MAX 8u                 /* of reduces, being composed and written */
#define USELESS_BYTES_MAX (1u << 20) /* paths to be removed; then the pool is not asked for more */
#define REPORTS_BYTES_MAX (1u << 20) /* to be sent; then the pool is not asked for more */
#define KEPT_BYTES_MAX (64u << 20)   /* … of reports that are not settled */
#define AHEAD_US 20000u              /* of work that an executor has queued behind what it runs */
#define TASK_US_MIN 50u              /* what a task counts for that took less than the clock shows */

/* A ring of orders. */
typedef struct order_queue {
    trm_order *items;
    uint32_t first, count, room; /* room: a power of two, or 0 */
} order_queue;

typedef struct worker_list worker_list;
typedef struct worker_removal worker_removal;
typedef struct worker_closing worker_closing;

/* See worker_end.c. */
typedef enum worker_end_stage {
    WORKER_LEAVES = 0, /* if it is `ending` */
    WORKER_SETTLES,
    WORKER_STOPS,
    WORKER_SAYS_BYE,
    WORKER_HAS_ENDED
} worker_end_stage;

struct trm_worker {
    const trm_spec *spec;
    trm_fs *fs;
    trm_background *background; /* its own: no file of a rank keeps those of the control plane waiting */
    trm_transport *transport;
    trm_pool *pool; /* NULL: there is none, or it has been stopped */
    trm_sender sender;
    char host[TRM_HOST_NAME_BYTES];
    char run_store[TRM_STORE_PATH_BYTES];

    /* Its master. */
    uint32_t master;
    bool hello_due, hello_sent, set_up;
    bool set_up_failed;     /* said */
    bool attached;          /* it has answered HELLO with SETUP: it may be reported to */
    bool resync_due;        /* it is to be told what is held … */
    uint32_t resync_at;     /* … from here on */
    trm_status pool_status; /* TRM_AGAIN: no executor is up yet; else what HELLO says */
    char pool_text[TRM_TEXT_BYTES_MAX];
    trm_metadata metadata;
    trm_setup setup; /* without peers */
    uint64_t hello_ns, pulse_ns, heard_ns, step_ns;
    uint64_t news_ns; /* of the last frame or executor event that was more than a heartbeat */
    uint64_t dropped;

    /* Orders. */
    order_queue ready;   /* to be given to an executor */
    order_queue reduces; /* whose inputs are not all here */
    uint32_t executors, executors_failed;
    uint32_t running_us;                /* about what a task takes */
    trm_order held[TRM_POOL_QUEUE_MAX]; /* room for a batch */
    trm_unacked unacked;                /* all that is held: ordered, and not settled */
    trm_writer report;                  /* being composed */

    /* Files. */
    worker_list *lists[LISTS_MAX];
    unsigned lists_count;
    trm_writer useless;      /* paths to be removed, each with a 0 at its end */
    worker_removal *removal; /* of those before them */
    trm_work *mark;          /* it is written that the scratch directory is kept; NULL: it is not */

    /* The data. */
    trm_shuffle *shuffle; /* since SETUP */
    trm_fetch_server *server;
    trm_copies *copies;
    trm_adopter *adopter;

    /* The end. */
    bool ending;
    trm_end end;
    worker_end_stage end_stage;
    uint64_t end_due_ns;     /* then it goes on whatever has not ended */
    worker_closing *closing; /* there from the begin, so that there is memory for it */
};

bool order_queue_put(order_queue *self, const trm_order *order); /* false: no memory */
bool order_queue_put_first(order_queue *self, const trm_order *order);
bool order_queue_remove(order_queue *self, const trm_order *order); /* false: it is not in it */
bool order_queue_take(order_queue *self, trm_order *out);
void order_queue_close(order_queue *self);

/* An order from the master, and its end when that is decided otherwise. */
void worker_order(trm_worker *self, const trm_order *order);
void worker_cancel(trm_worker *self, const trm_order *order);
void worker_recall(trm_worker *self, const trm_order *order);
/* What an executor has left of the order that it was ended in: it could not do so itself. */
void worker_remove_rest(trm_worker *self, const trm_order *order);
/* What the pool says, what can be given to it; whether anything was. */
bool worker_pool_step(trm_worker *self);
bool worker_reduces_step(trm_worker *self);
bool worker_feed(trm_worker *self);
/* The scratch directory outlives this rank from the moment that it has something of use to others: see
 * RECOVER, COPY. */
void worker_keep_scratch(trm_worker *self);
/* Has the list of a reduce written whose inputs are here; false: too many are, or there is no memory now. */
bool worker_list_begin(trm_worker *self, const trm_order *order);
bool worker_lists_step(trm_worker *self);
/* The next one that is written, or could not be; TRM_AGAIN: inputs were lost meanwhile. */
bool worker_list_next(trm_worker *self, trm_order *order, trm_status *status, trm_err *err);
void worker_remove(trm_worker *self, const char *path);
void worker_removals_step(trm_worker *self);
void worker_files_close(trm_worker *self);

/* Whether there is memory for the end. */
bool worker_end_create(trm_worker *self);
bool worker_end_step(trm_worker *self, uint64_t now_ns, uint64_t *wake_ns);
void worker_end_destroy(trm_worker *self);

/* Sends the reports that are due; false: the transport has no room, or there is no master now. */
bool worker_reports_send(trm_worker *self);
/* Says what is held; false: not all of it yet. */
bool worker_resync_send(trm_worker *self);
/* Ends an order without running it. */
void worker_refuse(trm_worker *self, const trm_order *order, trm_status status, const char *text);
/* It was begun, and died; `record` as in a report. */
void worker_died(trm_worker *self, const trm_order *order, trm_status status, uint32_t record,
                 const char *text);

#endif
