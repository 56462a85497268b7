/* What the coordinator of a job with a store leaves in STATE/trireme.versions/reuse, anew for each launch:
 *
 *     string store · u64 its id · u64 version · u64 job · u64 token · u64 life · u64 goal · blob variables ·
 *     the version (code_version.h)
 *
 * Version 2 has no goal. Version 1 has two blobs that are not used in place of life, goal and variables. The
 * functions block, and return the errors of fs.h. */
#ifndef TRM_JOBS_REUSE_REUSE_NOTE_H
#define TRM_JOBS_REUSE_REUSE_NOTE_H

#include "jobs/reuse/code_version.h"
#include "jobs/reuse/reuse_dir.h"

/* All zero is empty. It is too large for a stack. */
typedef struct trm_reuse_note {
    char dir[TRM_REUSE_DIR_BYTES_MAX + 1];
    uint64_t dir_id, version;
    uint64_t job;  /* a hash of the version and of all keys */
    uint64_t goal; /* of that, the cases of --redo and the options: launches with one goal publish the same */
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

/* Opens another file of that directory. The caller frees *bytes in any case. `body` is a failed reader if the
 * file is damaged. TRM_ELOST. */
trm_status trm_reuse_note_open_file(uint8_t **bytes, trm_reader *body, uint32_t *version, trm_fs *fs,
                                    const char *state_dir, const char *name, trm_frame_format format,
                                    size_t bytes_max, trm_err *err);
/* Returns TRM_ECORRUPT with a message. */
trm_status trm_reuse_note_refuse_file(const char *state_dir, const char *name, trm_err *err);

#endif
