/* A rank's shuffle: tracks the committed runs, and which of them its own tasks can read.
 *
 * The unit of fetching is a range of partitions of one stage's output. The rank prefetches the range that
 * prefers it (jobs/placement.h), and fetches others when it is assigned a task that reads them. Within a
 * range, each producing task has a state:
 *
 *     UNKNOWN ── OUTPUTS ──▶ [other host] WANTED ── fetched ──▶ READY
 *        ▲                   [same host, or it emitted nothing] ──▶ READY
 *        └── LOST is sent ◀── cannot be fetched, or a task cannot read it
 *
 * A range whose tasks are all READY can be read: the executor gets the list of their files, and finds its
 * partition in them by their indexes (run.h), which are never read here. A run of this host that cannot be
 * opened in place is fetched, if its rank can serve it (hosts are identified by name, and names can
 * mislead).
 *
 * Control loop; no clock. 12 bytes per task, and 3 per task and range. */
#ifndef TRM_WORKERS_SHUFFLE_H
#define TRM_WORKERS_SHUFFLE_H

#include "workers/runs/reduce_inputs.h"
#include "workers/shuffle/fetch.h"

typedef struct trm_shuffle trm_shuffle;

#define TRM_SHUFFLE_AGAIN_MS 2000u  /* before what failed for a reason of this host is tried again … */
#define TRM_SHUFFLE_TRIES 3u        /* … so often; then the reduces of its range fail */
#define TRM_SHUFFLE_STEP_MAPS 8192u /* looked at in one step: there may be a million */
#define TRM_SHUFFLE_LOST_MS 15000u  /* after which a LOST that nothing came of is said again */

/* Borrows all of it; copies of `setup` what it needs. TRM_ENOMEM. */
trm_status trm_shuffle_create(trm_shuffle **out, trm_fs *fs, trm_background *background, trm_sender *sender,
                              const char *run_store, const trm_setup *setup, trm_err *err);
void trm_shuffle_destroy(trm_shuffle *self);
/* Another SETUP of the same job: ranks that came later, and what a driver has asked for. TRM_ENOMEM. */
trm_status trm_shuffle_set_up(trm_shuffle *self, const trm_setup *setup);

/* Forgets the runs of a stage that nobody can want any more: `remove` is given the path of each that lies in
 * this rank's own store. */
void trm_shuffle_forget(trm_shuffle *self, uint32_t stage, void (*remove)(void *context, const char *path),
                        void *context);

/* An output is committed there. Told twice is no harm. */
void trm_shuffle_output(trm_shuffle *self, const trm_output_at *at);
/* A BLOCK; false: not asked for. */
bool trm_shuffle_block(trm_shuffle *self, uint32_t from, const trm_block *block, uint64_t now_ns);
bool trm_shuffle_step(trm_shuffle *self, uint64_t now_ns, uint64_t *wake_ns);
/* The next output to be told LOST. */
bool trm_shuffle_lost(trm_shuffle *self, trm_output_at *out);

/* A task that reads runs is ordered, is over: in pairs, it may be several attempts. TRM_ENOMEM. */
trm_status trm_shuffle_want(trm_shuffle *self, uint32_t task);
void trm_shuffle_done(trm_shuffle *self, uint32_t task);
/* Of a task that is wanted: TRM_OK: everything is here. TRM_AGAIN: not yet. Else it cannot
 * be brought here, and why. */
trm_status trm_shuffle_state(trm_shuffle *self, uint32_t task, trm_err *err);
/* Adds some of its inputs, from the *at-th on, to the list `out`, which has begun; trm_shuffle_state has said
 * TRM_OK. True: that was the last. What moves between two calls the task does not find, and it is looked
 * for. */
bool trm_shuffle_list(const trm_shuffle *self, uint32_t task, uint32_t *at, trm_reduce_list *out);
/* The task could not read this output of its list: `status` TRM_ELOST or TRM_ECORRUPT. It is
 * brought here in another way if there is one, and else told LOST; nothing happens if it has moved since. */
void trm_shuffle_unreadable(trm_shuffle *self, uint32_t task, const trm_output_at *at, trm_status status,
                            uint64_t now_ns);

/* Appends the run stores of the other ranks of this host, each with a 0 at its end: when the job is done no
 * run in them is of use any more, also if their ranks have died. */
void trm_shuffle_stores(const trm_shuffle *self, trm_writer *out);

uint64_t trm_shuffle_fetched_bytes(const trm_shuffle *self);

#endif
