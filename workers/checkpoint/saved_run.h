/* A run in the checkpoint, STATE/trireme.checkpoint/STAGE/TASK.aATTEMPT or a range of a bundle:
 *
 *   the run's bytes (workers/runs/run.h) · u32 magic "TRMC" · u32 version · u32 task · u32 attempt ·
 *   u32 CRC-32C of all before it
 *
 * Both directions write under a temporary name and rename, so a reader never sees half a file. */
#ifndef TRM_WORKERS_CHECKPOINT_SAVED_RUN_H
#define TRM_WORKERS_CHECKPOINT_SAVED_RUN_H

#include "jobs/protocol/transfer.h"
#include "runtime/os/fs.h"

#define TRM_SAVED_RUN_VERSION 1u
#define TRM_SAVED_RUN_TRAILER_BYTES 20u

/* Where a rank finds the checkpoint and its own runs. */
typedef struct trm_run_places {
    trm_fs *fs;
    const char *state_dir, *run_store;
    uint64_t epoch;
    uint32_t rank;
    const bool *is_cancelled; /* another thread may set it atomically */
    trm_writer *small;        /* unless NULL, it gets a run that fits a bundle, in place of a file */
} trm_run_places;

/* Carries out a transfer, and blocks meanwhile. A saved file is durable on TRM_OK. A failure leaves no
 * partial file. TRM_ELOST: the source is missing. TRM_ECORRUPT, TRM_EVERSION: it is damaged, or of another
 * format; a run to save that cannot be read counts as damaged. TRM_EFENCED: cancelled. Also the file
 * system's errors. `err` must not be NULL. */
trm_status trm_saved_run_transfer(const trm_run_places *places, const trm_transfer *what, trm_err *err);

#endif
