/* Requests to ranks to copy runs to or from the checkpoint (jobs/protocol/transfer.h).
 *
 *     added ─▶ waits ─ TRANSFER, a few per rank, repeated until answered ─▶ TRANSFERRED
 *                └──────────────────────┴─ the rank is lost or does not answer ─▶ abandoned
 *
 * Each request ends exactly once: answered, abandoned or withdrawn. */
#ifndef TRM_SCHEDULER_MASTER_TRANSFERS_H
#define TRM_SCHEDULER_MASTER_TRANSFERS_H

#include "jobs/protocol/transfer.h"
#include "scheduler/master/ranks/ranks.h"

/* Set the first three fields, and zero the rest. Borrows turn and ranks. */
typedef struct trm_transfers {
    const trm_turn *turn;
    trm_ranks *ranks;
    bool restores;                /* the direction of all requests */
    uint32_t count;               /* requests that have not ended */
    struct trm_rank_requests *of; /* by rank; NULL until needed */
    uint32_t look_at;             /* the next rank of the present pass */
    uint64_t look_ns;             /* when the next pass is due */
} trm_transfers;

void trm_transfers_close(trm_transfers *self);
/* Returns a request for the task's committed run. */
trm_transfer trm_transfers_of_task(const trm_transfers *self, uint32_t task);
/* Returns false if out of memory. */
bool trm_transfers_add(trm_transfers *self, trm_transfer what, uint32_t rank);
/* Whether the rank has been sent a request that has not ended. */
bool trm_transfers_await(const trm_transfers *self, uint32_t rank);
/* Withdraws the requests that no rank has been sent. */
void trm_transfers_withdraw(trm_transfers *self);
/* Ends the request that `from` has answered. Returns false if there is no such request. */
bool trm_transfers_answered(trm_transfers *self, uint32_t from, const trm_transfer *what);
/* Sends the requests that are due. Returns true, and sets *task, for each one that is abandoned, so call it
 * until it returns false. */
bool trm_transfers_step(trm_transfers *self, uint32_t *task, uint64_t *wake_ns);

#endif
