/* The transfers that the master has asked of this rank (jobs/protocol/transfer.h).
 *
 *     TRANSFER ─▶ waits ─▶ copied by a file thread (saved_run.h) ─▶ TRANSFERRED
 *
 * The queue ignores a request that finds no room, because the master repeats it. Runs on the control loop. */
#ifndef TRM_WORKERS_CHECKPOINT_TRANSFER_QUEUE_H
#define TRM_WORKERS_CHECKPOINT_TRANSFER_QUEUE_H

#include "runtime/os/background.h"
#include "workers/checkpoint/saved_run.h"
#include "workers/shuffle/sender.h"

#define TRM_TRANSFERS_HELD_MAX (4u * TRM_TRANSFERS_AHEAD_MAX) /* both directions, of two masters */

/* All zero is an empty queue. */
typedef struct trm_transfer_queue {
    struct trm_transfer_work *at[TRM_TRANSFERS_HELD_MAX]; /* the first `begun` are submitted */
    uint32_t count, begun;
} trm_transfer_queue;

/* Queues a transfer, unless it is queued already. Copies `places`; its fs and state_dir must outlive the file
 * threads. */
void trm_transfer_queue_add(trm_transfer_queue *self, const trm_run_places *places, const trm_transfer *what);
/* Starts transfers, and reports finished ones to `master`. Returns whether it made progress. Sets *restored
 * if a file of the run store may have been replaced. */
bool trm_transfer_queue_step(trm_transfer_queue *self, trm_background *background, trm_sender *sender,
                             uint32_t master, bool *restored);
/* Cancels all transfers, and leaves an empty queue. */
void trm_transfer_queue_close(trm_transfer_queue *self);

#endif
