/* A rank's private directory for what need not outlive the launch: runs, spills, output
 * of kernels.
 *
 *     SCRATCH/trireme-XXXXXX/      0700, a name that nobody can guess (mkdtemp)
 *         owner                    the boot and the host that created it; locked (flock) while
 *                                  the rank or its supervisor is alive
 *         keep                     exists if the directory must stay; identifies the job by its
 *                                  output directory and its start time there
 *         runs/                    the run store
 *         pool                     run_pool.h
 *         output/                  what each executor's kernels print
 *
 * The last of the rank and its supervisor to exit removes the directory. If both are killed at once, the
 * next rank to create or remove a directory in the same place cleans up. It removes unlocked directories
 * of this user and this host, unless they are kept for a job that can still be resumed. */
#ifndef TRM_WORKERS_SCRATCH_H
#define TRM_WORKERS_SCRATCH_H

#include "runtime/base/status.h"

#include <stdbool.h>

#define TRM_SCRATCH_PATH_BYTES 960u /* keeps the path of a run under 1024 bytes */
#define TRM_SCRATCH_SWEEP_MS 5000u  /* for the sweep before a job */
#define TRM_SCRATCH_SWEEP_MAX 256u  /* abandoned directories removed by one call */

typedef struct trm_scratch {
    char path[TRM_SCRATCH_PATH_BYTES];
    char runs[TRM_SCRATCH_PATH_BYTES];
    char output[TRM_SCRATCH_PATH_BYTES];
    int lock_fd; /* of `owner`; inherited by the supervisor */
} trm_scratch;

/* Checks that the file system of `base` answers at all, and removes abandoned directories there. Uses a
 * forked child, so that a host with a dead mount does not keep the other ranks waiting in MPI_Init; call it
 * before that. The sweep looks at the outputs of other jobs, which may hang too, so it is cut off after
 * TRM_SCRATCH_SWEEP_MS. TRM_EIO: no answer for `timeout_ms`. Other problems are left to trm_scratch_create.
 */
trm_status trm_scratch_prepare(const char *base, uint64_t timeout_ms, trm_err *err);
/* Creates a new directory in `base`, which must exist. Returns TRM_ELIMIT if the path is too long; other
 * failures are TRM_EIO or TRM_ENOSPACE, with the path in `err`. */
trm_status trm_scratch_create(trm_scratch *out, const char *base, trm_err *err);
/* Removes the directory and its contents; TRM_OK if it is already gone. Does not unlock: processes that share
 * the lock call this one after the other. */
trm_status trm_scratch_remove(const trm_scratch *self, trm_err *err);
/* Removes abandoned sibling directories. This directory need not exist any more. */
void trm_scratch_sweep(const trm_scratch *self);
/* trm_scratch_keep marks the directory so that sweeps skip it until the job that writes to `output_dir` is
 * finished, removed or replaced ("": forever). trm_scratch_keep_not removes the mark. */
trm_status trm_scratch_keep(const trm_scratch *self, const char *output_dir, trm_err *err);
trm_status trm_scratch_keep_not(const trm_scratch *self, trm_err *err);
/* Whether the directory has a keep mark whose job is not finished, removed or replaced. */
bool trm_scratch_is_kept(const trm_scratch *self);
/* Releases another process's kept directory, given the path of its run store. Removes the keep mark, and the
 * directory if it is unused; otherwise its last user or a sweep removes it. Ignores paths that are not in a
 * scratch directory of this user. */
void trm_scratch_abandon(const char *runs);
/* Whether less than 1/16 of this path's file system is free. If so, do not write optional data there. */
bool trm_scratch_is_tight(const char *path);
/* Releases this process's hold on the lock. */
void trm_scratch_close(trm_scratch *self);

#endif
