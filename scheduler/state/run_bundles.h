/* Small runs of the checkpoint share a file, STATE/trireme.checkpoint/STAGE/bundle-NUMBER. One master appends
 * batches to it:
 *
 *   u32 magic "TRMB" · u32 version · u32 runs · per run { u32 task · u32 attempt · u32 bytes } ·
 *   u32 CRC-32C of all that · the runs, each as in workers/checkpoint/saved_run.h
 *
 * A reader stops at a batch that is torn or damaged, so a master takes a new number after a failure. Both
 * kinds of work here are items for a file thread. `fs` and `state_dir` must outlive them. */
#ifndef TRM_SCHEDULER_STATE_RUN_BUNDLES_H
#define TRM_SCHEDULER_STATE_RUN_BUNDLES_H

#include "jobs/protocol/transfer.h"
#include "runtime/os/background.h"
#include "runtime/os/fs.h"

typedef struct trm_bundle_work {
    trm_work work;
    trm_fs *fs;
    const char *state_dir;
    trm_writer runs;  /* trm_transfer */
    trm_writer bytes; /* of the runs to append */
    uint64_t bundle;  /* to append to; the caller sets it */
    trm_status status;
    trm_err err;
} trm_bundle_work;

/* Returns work that durably appends runs to the bundles of their stages; NULL without memory. */
trm_bundle_work *trm_bundle_append_create(trm_fs *fs, const char *state_dir);
/* A lack of memory makes the work fail. */
void trm_bundle_append_add(trm_bundle_work *self, const trm_transferred *answer);

/* Returns work that sets the `place` of those `runs` that a bundle has, and reorders them. */
trm_bundle_work *trm_bundle_search_create(trm_fs *fs, const char *state_dir);

static inline trm_transfer *trm_bundle_runs(const trm_bundle_work *self, size_t *count)
{
    *count = self->runs.len / sizeof(trm_transfer);
    return (trm_transfer *)(void *)self->runs.data;
}

#endif
