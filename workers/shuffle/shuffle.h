/* A rank's shuffle: tracks the committed runs, and which of them its own tasks can read.
 *
 * The unit of fetching is a range of partitions of one stage's output. The rank prefetches the range that
 * prefers it (jobs/model/stages/placement.h), and fetches others when it is assigned a task that reads them.
 * Within a range, each producing task has a state:
 *
 *     UNKNOWN ── OUTPUTS ──▶ [other host] WANTED ── fetched ──▶ READY
 *        ▲                   [same host, or nothing for the range] ──▶ READY
 *        └── LOST is sent ◀── cannot be fetched, or a task cannot read it
 *
 * A range whose tasks are all READY can be read: the executor gets the list of their files, and finds its
 * partition in them by their indexes (run.h), which are never read here. A run of this host that cannot be
 * opened in place is fetched, if its rank can serve it (hosts are identified by name, and names can
 * mislead).
 *
 * Small inputs are packed (run_pack.h), so that a reduce's cost follows its data and not the number of maps:
 * by the rank that sends them, and again here, if enough reduces will read them. Packs are copies. If one
 * cannot be read, its members are found again one by one.
 *
 * Control loop; no clock. 12 bytes per task, and 12 per task and range. */
#ifndef TRM_WORKERS_SHUFFLE_H
#define TRM_WORKERS_SHUFFLE_H

#include "workers/runs/reduce_inputs.h"
#include "workers/shuffle/fetch.h"

typedef struct trm_shuffle trm_shuffle;

#define TRM_SHUFFLE_AGAIN_MS 2000u  /* delay before retrying after a local failure */
#define TRM_SHUFFLE_TRIES 3u        /* local failures before the range's reduces fail */
#define TRM_SHUFFLE_STEP_MAPS 8192u /* maps examined per step; there may be a million */
#define TRM_SHUFFLE_LOST_MS 15000u  /* delay before repeating a LOST that had no effect */

#define TRM_PACK_WORKS_MAX 4u
#define TRM_PACK_BYTES_MAX (64ul << 20) /* of a pack made here, and so of each work item's memory */
/* Opening a file costs a reduce as much as copying some 25 KB. An input is packed if it has at most … */
#define TRM_PACK_SEGMENT_BYTES 8192u /* … this much per partition, … */
#define TRM_PACK_WAVE_BYTES 65536u   /* … and this much per reduce that one executor will run */
#define TRM_PACK_PARTITIONS_MIN 4u
#define TRM_PACK_OPENS_MIN 256u /* that each executor must be spared, or the last inputs stay as they are */

/* Copies what it needs from `setup` and borrows the other arguments. Can fail with TRM_ENOMEM. */
trm_status trm_shuffle_create(trm_shuffle **out, trm_fs *fs, trm_background *background, trm_sender *sender,
                              const char *run_store, const trm_setup *setup, trm_err *err);
/* Lets the shuffle pack inputs here, for that many executors, using at most about `memory_bytes`. */
void trm_shuffle_allow_packing(trm_shuffle *self, uint32_t executors, uint64_t memory_bytes);
void trm_shuffle_use_pool(trm_shuffle *self, trm_run_pool *pool); /* as trm_fetcher_use_pool */
void trm_shuffle_destroy(trm_shuffle *self);
/* Applies a later SETUP of the same job: ranks that joined late, and stages that a driver added. Can fail
 * with TRM_ENOMEM. */
trm_status trm_shuffle_set_up(trm_shuffle *self, const trm_setup *setup);

/* Forgets the runs of a stage that is no longer needed. Calls `remove` with the path of each one in this
 * rank's store. */
void trm_shuffle_forget(trm_shuffle *self, uint32_t stage, void (*remove)(void *context, const char *path),
                        void *context);

/* Records the location of a committed output, and the partitions that it has. Idempotent. */
void trm_shuffle_output(trm_shuffle *self, const trm_output_at *at, trm_partition_set partitions);
/* Handles a BLOCK. Returns false if it was not requested. */
bool trm_shuffle_block(trm_shuffle *self, uint32_t from, const trm_block *block, uint64_t now_ns);
bool trm_shuffle_step(trm_shuffle *self, uint64_t now_ns, uint64_t *wake_ns);
/* Gets the next output to report as LOST. */
bool trm_shuffle_lost(trm_shuffle *self, trm_output_at *out);

/* Call trm_shuffle_want when an attempt that reads runs is assigned, and trm_shuffle_done when it ends. Calls
 * must be paired; a task may have several attempts. trm_shuffle_want can fail with TRM_ENOMEM. */
trm_status trm_shuffle_want(trm_shuffle *self, uint32_t task);
void trm_shuffle_done(trm_shuffle *self, uint32_t task);
/* For a wanted task, returns TRM_OK if all its inputs are here and TRM_AGAIN if not yet. Any other status is
 * the reason why they cannot be fetched. */
trm_status trm_shuffle_state(trm_shuffle *self, uint32_t task, trm_err *err);
/* Appends a batch of the task's inputs, starting at index *at, to the list `out`, which the caller has begun.
 * trm_shuffle_state must have returned TRM_OK. Returns true after the last input. If an input moves between
 * calls, the task fails to find it and the shuffle locates it again. */
bool trm_shuffle_list(trm_shuffle *self, uint32_t task, uint32_t *at, trm_reduce_list *out);
/* Handles a listed output that the task could not read; `status` is TRM_ELOST or TRM_ECORRUPT. Gets the
 * output another way if possible, else reports it as LOST. Does nothing if the output has moved since. */
void trm_shuffle_unreadable(trm_shuffle *self, uint32_t task, const trm_output_at *at, trm_status status,
                            uint64_t now_ns);

/* Appends the NUL-terminated store paths of the other ranks on this host. Once the job is done their runs can
 * be removed, even if those ranks have died. */
void trm_shuffle_stores(const trm_shuffle *self, trm_writer *out);

uint64_t trm_shuffle_fetched_bytes(const trm_shuffle *self);
const trm_link *trm_shuffle_link(const trm_shuffle *self); /* as the fetches have measured it */

#endif
