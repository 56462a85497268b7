/* The state that a task has saved, in STATE/trireme.tasks/TASK:
 *
 *   u32 magic "TRMS" · u32 version · u64 job · u32 task · u32 bytes of warnings · u64 progress ·
 *   u64 bytes of the state · u32 CRC-32C of the body · u32 CRC-32C of all before it ·
 *   the body: the state · the warnings · from version 2 on, up to the end, the list of its files
 * (saved_files.h)
 *
 * A state without such a list has version 1. The file of a watched task begins with an entry that lists its
 * uses so far (jobs/reuse/uses.h), and the state follows that.
 * An attempt writes TASK.aATTEMPT.new and renames it, so two attempts may save at once. */
#ifndef TRM_WORKERS_TASK_SAVING_TASK_STATE_H
#define TRM_WORKERS_TASK_SAVING_TASK_STATE_H

#include "jobs/model/warnings/warnings.h"
#include "jobs/reuse/entries.h"
#include "runtime/os/fs.h"

#define TRM_TASK_STATE_VERSION 3u

typedef struct trm_task_state_file {
    trm_fs *fs;
    const char *state_dir;
    const char *name; /* of its file, in place of the task's number; or NULL */
    uint64_t job;     /* a hash of what the task computes */
    uint32_t task, attempt;
    uint64_t progress;      /* over all attempts, in any unit */
    trm_warnings *warnings; /* of the work that the state stands for */
    trm_writer *files;      /* its list of files, which may be empty */
    trm_entry *uses;        /* a load sets it, with a length of 0 if there is none */
    trm_writer *new_uses;   /* a save writes it; it may be empty */
    uint64_t epoch;         /* of this launch */
    uint64_t first_digest;  /* of the state that the attempt began with; 0: it had none */
} trm_task_state_file;

/* Sets *bytes, from malloc, and self->progress, and adds the warnings and the files. TRM_ELOST: there is no
 * state. TRM_ECORRUPT: it was damaged or another job's, and has been removed. Also TRM_EVERSION and the file
 * system's errors. */
trm_status trm_task_state_load(trm_task_state_file *self, uint8_t **bytes, size_t *len, trm_err *err);

/* Removes a state that cannot be used, because its progress would keep later states out. */
void trm_task_state_remove(const trm_task_state_file *self);

/* Formats the path of a file beside the state, which is removed with it: the task's number and `suffix`. */
#define TRM_TASK_STATE_PATH_BYTES (TRM_FS_PATH_BYTES_MAX + 128)
void trm_task_state_path(const trm_task_state_file *self, char out[TRM_TASK_STATE_PATH_BYTES],
                         const char *suffix);
/* Creates or empties such a file, and the directory if that is missing. */
trm_status trm_task_state_create(const trm_task_state_file *self, trm_file **out, const char *path,
                                 trm_err *err);

/* Saves durably. TRM_AGAIN: it has not, because another attempt has saved more progress. A failure leaves the
 * last state or this one. */
trm_status trm_task_state_save(const trm_task_state_file *self, const void *bytes, size_t len, trm_err *err);

#endif
