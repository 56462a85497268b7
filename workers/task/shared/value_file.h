/* A file of the state directory with the values that are too large for their list
 * (jobs/model/stages/values.h): side-0.NUMBER. Only the process that has created it appends to it. It has no
 * format of its own, because each value has a checksum, and the list says where they are. */
#ifndef TRM_WORKERS_TASK_SHARED_VALUE_FILE_H
#define TRM_WORKERS_TASK_SHARED_VALUE_FILE_H

#include "jobs/model/stages/values.h"
#include "runtime/os/fs.h"

/* All zero: the next value creates a file. */
typedef struct trm_value_file {
    uint64_t number;
    uint64_t begin, end; /* of the last value */
    trm_file *open;
    char path[TRM_FS_PATH_BYTES_MAX];
} trm_value_file;

/* Returns the base name within `out`. */
const char *trm_value_file_path(char out[TRM_FS_PATH_BYTES_MAX], const char *state_dir, uint64_t number);

/* Adds bytes to the present value, or begins one. Call trm_value_file_end afterwards, even after a failure.
 */
trm_status trm_value_file_put(trm_value_file *self, trm_fs *fs, const char *state_dir, const void *bytes,
                              size_t len, trm_err *err);

/* If `status` is TRM_OK, makes the value durable, and sets its form and place in *out. Returns the first
 * failure, which gives the space back. */
trm_status trm_value_file_end(trm_value_file *self, trm_status status, trm_value *out, trm_err *err);

#endif
