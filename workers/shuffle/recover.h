/* Takes over the finished runs of another rank on this host, or of an earlier launch (RECOVER in
 * jobs/protocol/wire.h). Each run with a readable index is linked into this rank's store. The original name
 * stays until the job ends: if the master dies before the move is logged, the next master or launch may ask
 * another rank to take over the same store. When the job ends, this rank removes the other scratch
 * directory's keep marker, so that it is deleted once unused.
 *
 * A store is trusted only if it is a private directory of the same user; symbolic links are not followed.
 * File operations run in the background, in batches, and a run is reported only after it is linked.
 *
 * Replicas in the store (copies.h) are taken over as replicas. They keep the launch in their name, and are
 * reported in COPIED before the takeover completes. */
#ifndef TRM_WORKERS_RECOVER_H
#define TRM_WORKERS_RECOVER_H

#include "workers/shuffle/copies.h"

#define TRM_RECOVER_WORK_RUNS 64u       /* runs per work item */
#define TRM_RECOVER_WORKS_MAX 4u        /* work items in flight */
#define TRM_RECOVER_QUEUE_MAX 65536u    /* queued stores */
#define TRM_RECOVER_TAKEN_MAX 65536u    /* stores to remove at the end; any more stay */
#define TRM_RECOVER_RUNS_MAX (4u << 20) /* per store; any more count as lost */
#define TRM_RECOVERED_FRAME_MAX 4096u   /* runs in one RECOVERED */

typedef struct trm_adopter trm_adopter;

/* Borrows all arguments. Can fail with TRM_ENOMEM. */
trm_status trm_adopter_create(trm_adopter **out, trm_fs *fs, trm_background *background, trm_sender *sender,
                              const char *run_store, trm_copies *copies, trm_err *err);
void trm_adopter_destroy(trm_adopter *self); /* NULL is fine */
/* Appends the NUL-terminated paths of the recovered stores, which can be removed when the job is done. */
void trm_adopter_stores(const trm_adopter *self, trm_writer *out);
/* Queues a store for recovery; the reply is RECOVERED. Returns false if the queue is full. */
bool trm_adopter_add(trm_adopter *self, const trm_store *store);
/* Recovers some runs and reports them to `master`. Returns whether it made progress. */
bool trm_adopter_step(trm_adopter *self, uint32_t master);

#endif
