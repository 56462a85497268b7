/* The small runs of tasks that --reuse replays share a few files of the run store. One host may replay a
 * million tasks in a minute, and a file for each would take 4 GB.
 *
 *   <store>/reused.e<epoch>.x<executor>   that executor's runs, one after the other
 *   <store>/reused.e<epoch>               a sparse index with a slot for each task:
 *                                         u64 offset · u32 attempt · u32 executor · u32 bytes
 *
 * A run carries its own checksums, task and attempt, so a wrong slot reads as a damaged run. No rank takes
 * these runs over from a dead one: they are replayed again. */
#ifndef TRM_WORKERS_RUNS_REUSED_RUNS_H
#define TRM_WORKERS_RUNS_REUSED_RUNS_H

#include "runtime/os/fs.h"

#define TRM_REUSED_RUN_BYTES_MAX 8192u

/* Stores the run that would be the file `path` (trm_run_name), in place of any earlier attempt's. */
trm_status trm_reused_runs_put(trm_fs *fs, const char *path, uint32_t executor, const void *run, size_t len,
                               trm_err *err);

/* Returns `inner`, but such runs can be opened for reading by their paths. `inner` must ignore which trm_fs
 * it is called with. A process has one such file system, so call it while no other thread uses the result. */
trm_fs *trm_reused_runs_fs(trm_fs *inner);

#endif
