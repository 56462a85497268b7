/* A worker's unacknowledged attempts, from ORDER until ACK, with their reports. If the master dies, the
 * worker sends all of them to its successor.
 *
 *     add ─▶ held ─ report ─▶ to be sent ─ sent ─▶ kept ─ settle ─▶ gone
 *                                 ▲                  │
 *                                 └───── send_again ─┘   (another master)
 *
 * O(1) per order; one allocation per report. Control loop only. */
#ifndef TRM_WORKERS_UNACKED_H
#define TRM_WORKERS_UNACKED_H

#include "jobs/wire.h"
#include "runtime/transport.h"

#define UNACKED_NONE UINT32_MAX

typedef struct unacked_attempt {
    trm_order order;
    uint32_t chain; /* of its bucket; of the free ones */
    uint32_t next, previous;
    uint32_t len;   /* of the report; 0: there is none yet */
    bool sent;      /* to the master that is now */
    bool cancelled; /* it is of no use to the master */
    uint8_t *bytes; /* as it goes into a frame */
} unacked_attempt;

typedef struct unacked_list {
    uint32_t first, last;
} unacked_list;

typedef struct trm_unacked {
    unacked_attempt *entry;
    uint32_t *bucket; /* as many as there is room for entries: a power of two */
    uint32_t room, count, free;
    unacked_list held, due, kept; /* without a report; to be sent; sent */
    size_t due_bytes, bytes;      /* of reports: to be sent; all */
} trm_unacked;

void trm_unacked_init(trm_unacked *self);
void trm_unacked_close(trm_unacked *self);
/* TRM_OK; TRM_AGAIN: it is held already; TRM_ENOMEM. */
trm_status trm_unacked_add(trm_unacked *self, const trm_order *order);
/* How it ended; copies. Reports of what is not held, or ended before, are not taken (false). Without
 * memory the order is forgotten (false): whoever gave it will miss it. */
bool trm_unacked_report(trm_unacked *self, const trm_order *order, const void *bytes, size_t len);
/* False: it is not held, or has not ended. */
bool trm_unacked_remove(trm_unacked *self, const trm_order *order);

/* False: it is not held, or has ended: then it is as before. */
bool trm_unacked_cancel(trm_unacked *self, const trm_order *order);
bool trm_unacked_is_cancelled(const trm_unacked *self, const trm_order *order);

/* The report that is to be sent first; NULL: none. */
const unacked_attempt *trm_unacked_due(const trm_unacked *self);
const unacked_attempt *trm_unacked_after(const trm_unacked *self, const unacked_attempt *entry);
/* The first `count` of those have been sent. */
void trm_unacked_sent(trm_unacked *self, uint32_t count);
/* All reports are to be sent again, before those that have not been. */
void trm_unacked_send_again(trm_unacked *self);

/* Goes through all orders, whatever is added or taken away meanwhile: *at from 0 on; false: that
 * was the last. What was there from the begin to the end is told. */
bool trm_unacked_next(const trm_unacked *self, uint32_t *at, trm_order *out);

#endif
