/* Saves the records that were skipped because they crash a kernel, for users to inspect.
 *
 *     STATE/skipped/                   0700
 *         map-00017.record-123         0600: record 123 of map task 17, from 0
 *
 * A file is one line of JSON, then the record's bytes: {"version":1,"task":17,"record":123,
 * "file":"/data/x","offset":4711,"bytes":57}. The offset refers to the uncompressed file. Every attempt
 * writes the same bytes, atomically. The file exists before the attempt that skips the record is
 * committed.
 */
#ifndef TRM_WORKERS_SKIPPED_H
#define TRM_WORKERS_SKIPPED_H

#include "jobs/trireme.h"
#include "runtime/os/fs.h"

#define TRM_SKIPPED_VERSION 1u

typedef struct trm_skipped {
    const char *state_dir;
    uint64_t epoch;
    uint32_t task, attempt;
    uint32_t number; /* of the record in its task */
    const trm_record *record;
} trm_skipped;

/* Returns the errors of fs.h, or TRM_EOUTPUT if a path is too long. */
trm_status trm_skipped_write(const trm_skipped *self, trm_fs *fs, trm_err *err);

#endif
