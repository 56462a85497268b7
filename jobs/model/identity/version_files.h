/* The files in STATE/trireme.versions, a directory that only jobs with such a file have. Each is one frame
 * (runtime/base/frame.h).
 *
 * The functions with `fs` block, and return the errors of fs.h. */
#ifndef TRM_JOBS_MODEL_IDENTITY_VERSION_FILES_H
#define TRM_JOBS_MODEL_IDENTITY_VERSION_FILES_H

#include "runtime/base/frame.h"
#include "runtime/os/fs.h"

const char *trm_version_file_path(char out[TRM_FS_PATH_BYTES_MAX], const char *state_dir, const char *name);
/* Replaces the file, atomically and durably. */
trm_status trm_version_file_write(trm_fs *fs, const char *state_dir, const char *name,
                                  const trm_writer *content, trm_err *err);
/* The caller frees *out, which is NULL after a failure, and with TRM_OK if there is no such file. */
trm_status trm_version_file_read(uint8_t **out, size_t *len, trm_fs *fs, const char *state_dir,
                                 const char *name, size_t bytes_max, trm_err *err);

#endif
