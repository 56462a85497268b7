/* Keeps the transport supplied with pages of the run pool, as rooms for attachments
 * (runtime/mpi/transport.h). A file thread touches them first. For the control loop. */
#ifndef TRM_WORKERS_SHUFFLE_FETCH_ROOMS_H
#define TRM_WORKERS_SHUFFLE_FETCH_ROOMS_H

#include "runtime/mpi/transport.h"
#include "runtime/os/background.h"
#include "workers/runs/run_pool.h"

#define TRM_FETCH_ROOMS_SPARE 4u /* beside those that requests count on */

/* All zero, it has no rooms. */
typedef struct trm_fetch_rooms {
    trm_run_pool *pool;
    trm_transport *transport;
    trm_background *background;
    unsigned out;          /* pages with the transport, in use or not */
    struct refill *refill; /* under way, or NULL */
    uint64_t refill_ns;    /* the pool was full: not before this time */
} trm_fetch_rooms;

/* Borrows its arguments. Does nothing without a pool, or if the transport has no attachments. */
void trm_fetch_rooms_open(trm_fetch_rooms *self, trm_run_pool *pool, trm_transport *transport,
                          trm_background *background);
void trm_fetch_rooms_close(trm_fetch_rooms *self);

unsigned trm_fetch_rooms_unused(const trm_fetch_rooms *self);
/* Takes or returns pages until `wanted` are unused. Returns whether it made progress. */
bool trm_fetch_rooms_step(trm_fetch_rooms *self, unsigned wanted, uint64_t now_ns);
/* Takes the page with the attachment of the transport's last message, and sets *len; NULL if it has none. The
 * caller must give it to the pool. */
uint8_t *trm_fetch_rooms_keep(trm_fetch_rooms *self, size_t *len);

#endif
