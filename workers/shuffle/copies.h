/* This rank's replicas of other hosts' map outputs (--replicas 2). It fetches them at the master's
 * request, a few at a time, in the background, through the shuffle.
 *
 *     COPY ─▶ waits ─▶ fetched, all partitions, as g… ─▶ index read ─▶ c<task>.e<epoch>.a<attempt>.run
 *          ─▶ … and m<task>.…, the name under which it is read, in place and by FETCH ─▶ COPIED
 *
 * The first name identifies the committed attempt and launch; a rank that takes over the store relies on
 * it (recover.h). The second is the name of a locally written run, so readers need no special case.
 * Nothing waits for a replica: on failure (the other host does not answer, scratch is full) the rank tells
 * the master and the job continues. It starts no copy when scratch is nearly full, to leave the space to
 * tasks.
 *
 * A replica from an earlier launch keeps that launch in its first name until the master renews it, which
 * confirms that it matches this launch's output.
 *
 * The rank reports each replica once to each master. Runs on the control loop, with file operations in the
 * background; no clock. */
#ifndef TRM_WORKERS_COPIES_H
#define TRM_WORKERS_COPIES_H

#include "workers/shuffle/fetch.h"

#define TRM_COPY_OPEN_MAX 4u     /* replicas being made at once */
#define TRM_COPY_QUEUE_MAX 1024u /* queued requests */
#define TRM_COPIES_SAID_MAX (4u << 20)

typedef struct trm_copies trm_copies;

/* Borrows all arguments. Can fail with TRM_ENOMEM. */
trm_status trm_copies_create(trm_copies **out, trm_fs *fs, trm_background *background, trm_sender *sender,
                             const char *run_store, trm_err *err);
/* Removes partly fetched files. Accepts NULL. */
void trm_copies_destroy(trm_copies *self);

/* Queues a request to replicate an output on this rank; `partitions` is the job's partition count. Returns
 * false if the queue is full or the request is invalid. */
bool trm_copies_add(trm_copies *self, const trm_copy *what, uint32_t partitions);
/* Records that this rank's store holds a replica from launch `epoch`, under both names. */
void trm_copies_note(trm_copies *self, uint32_t task, uint32_t attempt, uint64_t epoch, uint64_t bytes);
/* Forgets the finished replicas of a stage that is no longer needed. Calls `remove` with both names of each.
 */
void trm_copies_forget(trm_copies *self, const trm_stage *stage,
                       void (*remove)(void *context, const char *path), void *context);
/* Adds the stages of which this rank has replicas to *out. */
void trm_copies_stages(const trm_copies *self, const trm_stages *stages, trm_stage_set *out);
/* Handles a BLOCK. Returns false if it was not requested. */
bool trm_copies_block(trm_copies *self, uint32_t from, const trm_block *block, uint64_t now_ns);
bool trm_copies_step(trm_copies *self, uint64_t now_ns, uint64_t *wake_ns);

/* Marks all replicas as unreported, for a new master. */
void trm_copies_tell_again(trm_copies *self);
/* Sends unreported results to the master. Returns whether all are sent. */
bool trm_copies_tell(trm_copies *self, uint32_t master);
/* Whether a replica has replaced a run file since the last call. If so, anyone who has the old file open must
 * close it. */
bool trm_copies_replaced(trm_copies *self);

uint64_t trm_copies_bytes(const trm_copies *self); /* bytes this rank fetched for replicas */

/* <store>/c<task>.e<epoch>.a<attempt>.run. TRM_ELIMIT when `out_bytes` is too small. */
trm_status trm_copy_name(const char *store, uint64_t epoch, uint32_t task, uint32_t attempt, char *out,
                         size_t out_bytes);

#endif
