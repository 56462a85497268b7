/* What the coordinator of a job with --reuse leaves in STATE/trireme.versions, anew for each launch.
 *
 *     reuse       string store · u64 its id · u64 version · u64 job · u64 token · u64 life ·
 *                 blob variables · the version (code_version.h)
 *     task-keys   a trm_task_key for each map task
 *
 * In version 1, the note has two blobs that are not used in place of life and variables, and a key has only
 * `hash`, `place` and `content`.
 * Both are laid out as in version_files.h. The functions block, and return the errors of fs.h. */
#ifndef TRM_JOBS_REUSE_REUSE_NOTE_H
#define TRM_JOBS_REUSE_REUSE_NOTE_H

#include "jobs/reuse/code_version.h"
#include "jobs/reuse/reuse_dir.h"

/* All zero is empty. It is too large for a stack. */
typedef struct trm_reuse_note {
    char dir[TRM_REUSE_DIR_BYTES_MAX + 1];
    uint64_t dir_id, version;
    uint64_t job;         /* a hash of the version and of all keys */
    uint64_t token;       /* random, for this launch */
    uint64_t life;        /* random, for all launches that resume one state; 0: unknown */
    trm_writer variables; /* of the coordinator's executors (uses.h) */
    trm_code_version code;
} trm_reuse_note;

trm_status trm_reuse_note_save(const trm_reuse_note *self, trm_fs *fs, const char *state_dir, trm_err *err);
/* TRM_ELOST: the job has no store. TRM_ECORRUPT. Close `self` in any case. */
trm_status trm_reuse_note_load(trm_reuse_note *self, trm_fs *fs, const char *state_dir, trm_err *err);
bool trm_reuse_note_exists(trm_fs *fs, const char *state_dir);
void trm_reuse_note_close(trm_reuse_note *self);

typedef struct trm_task_keys {
    trm_task_key *at;
    uint32_t count;
    uint8_t *bytes; /* of the file, from malloc; `at` points into them */
} trm_task_keys;

/* Makes zeroed keys. Returns false without memory. */
bool trm_task_keys_create(trm_task_keys *self, uint32_t count);
trm_status trm_task_keys_save(const trm_task_keys *self, trm_fs *fs, const char *state_dir, trm_err *err);
/* Fails like trm_reuse_note_load. */
trm_status trm_task_keys_load(trm_task_keys *self, trm_fs *fs, const char *state_dir, trm_err *err);
void trm_task_keys_close(trm_task_keys *self);

#endif
