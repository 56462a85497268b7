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

#include "jobs/protocol/wire.h"
#include "runtime/mpi/transport.h"

#define UNACKED_NONE UINT32_MAX

typedef struct unacked_attempt {
    trm_order order;
    uint32_t chain; /* next in its bucket or in the free list */
    uint32_t next, previous;
    uint32_t len;   /* of the report; 0: there is none yet */
    bool sent;      /* the report was sent to the current master */
    bool cancelled; /* the master no longer needs the attempt */
    uint8_t *bytes; /* the encoded report */
} unacked_attempt;

typedef struct unacked_list {
    uint32_t first, last;
} unacked_list;

typedef struct trm_unacked {
    unacked_attempt *entry;
    uint32_t *bucket; /* `room` buckets, a power of two */
    uint32_t room, count, free;
    unacked_list held, due, kept; /* without a report; to be sent; sent */
    size_t due_bytes, bytes;      /* size of unsent reports; of all reports */
} trm_unacked;

void trm_unacked_init(trm_unacked *self);
void trm_unacked_close(trm_unacked *self);
/* Returns TRM_OK, TRM_AGAIN if the order is already held, or TRM_ENOMEM. */
trm_status trm_unacked_add(trm_unacked *self, const trm_order *order);
/* Stores a copy of the order's report. Returns false if the order is not held or already has a report. If
 * memory runs out, forgets the order and returns false; the master will notice that it is missing. */
bool trm_unacked_report(trm_unacked *self, const trm_order *order, const void *bytes, size_t len);
/* Removes an acknowledged order. Returns false if it is not held or has no report yet. */
bool trm_unacked_remove(trm_unacked *self, const trm_order *order);

/* Marks an order as cancelled. Returns false and changes nothing if it is not held or already has a
 * report. */
bool trm_unacked_cancel(trm_unacked *self, const trm_order *order);
bool trm_unacked_is_cancelled(const trm_unacked *self, const trm_order *order);

/* Returns the first unsent report, or NULL. */
const unacked_attempt *trm_unacked_due(const trm_unacked *self);
const unacked_attempt *trm_unacked_after(const trm_unacked *self, const unacked_attempt *entry);
/* Marks the first `count` unsent reports as sent. */
void trm_unacked_sent(trm_unacked *self, uint32_t count);
/* Requeues all sent reports, ahead of the unsent ones. */
void trm_unacked_send_again(trm_unacked *self);

/* Iterates over all orders; start with *at = 0. Returns false at the end. Orders may be added or removed
 * between calls; every order that is held throughout is visited. */
bool trm_unacked_next(const trm_unacked *self, uint32_t *at, trm_order *out);

#endif
