/* The state that a task has saved, in STATE/trireme.tasks/TASK:
 *
 *   u32 magic "TRMS" · u32 version · u64 job · u32 task · u32 bytes of warnings · u64 progress ·
 *   u64 bytes of the state · u32 CRC-32C of both · u32 CRC-32C of all before it · the state · the warnings
 *
 * An attempt writes TASK.aATTEMPT.new and renames it, so two attempts may save at once. */
#ifndef TRM_WORKERS_TASK_SAVING_TASK_STATE_H
#define TRM_WORKERS_TASK_SAVING_TASK_STATE_H

#include "jobs/model/warnings.h"
#include "runtime/os/fs.h"

#define TRM_TASK_STATE_VERSION 1u

typedef struct trm_task_state_file {
    trm_fs *fs;
    const char *state_dir;
    uint64_t job; /* a hash of what the task computes */
    uint32_t task, attempt;
    uint64_t progress;      /* over all attempts, in any unit */
    trm_warnings *warnings; /* of the work that the state stands for */
} trm_task_state_file;

/* Sets *bytes, from malloc, and self->progress, and adds the warnings. TRM_ELOST: there is no state.
 * TRM_ECORRUPT: it was damaged or another job's, and has been removed. Also TRM_EVERSION and the file
 * system's errors. */
trm_status trm_task_state_load(trm_task_state_file *self, uint8_t **bytes, size_t *len, trm_err *err);

/* Saves durably, unless another attempt has saved more progress. A failure leaves the last state. */
trm_status trm_task_state_save(const trm_task_state_file *self, const void *bytes, size_t len, trm_err *err);

#endif
