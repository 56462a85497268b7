/* The files in STATE/trireme.versions, a directory that only jobs with such a file have. Each is
 *
 *   u32 magic · u32 version · body · u32 CRC-32C of all before it
 *
 * The functions with `fs` block, and return the errors of fs.h. */
#ifndef TRM_JOBS_MODEL_IDENTITY_VERSION_FILES_H
#define TRM_JOBS_MODEL_IDENTITY_VERSION_FILES_H

#include "runtime/base/bytes.h"
#include "runtime/os/fs.h"

/* TRM_ELIMIT: the path is too long. */
trm_status trm_version_file_path(char out[TRM_FS_PATH_BYTES_MAX], const char *state_dir, const char *name,
                                 trm_err *err);
/* Appends the checksum to `content`, and replaces the file with that, atomically and durably. */
trm_status trm_version_file_write(trm_fs *fs, const char *state_dir, const char *name, trm_writer *content,
                                  trm_err *err);
/* The caller frees *out, which is NULL after a failure, and with TRM_OK if there is no such file. */
trm_status trm_version_file_read(uint8_t **out, size_t *len, trm_fs *fs, const char *state_dir,
                                 const char *name, size_t bytes_max, trm_err *err);
/* Sets `body` to the body of a file's bytes, or to a failed reader unless they have this magic and version,
 * and a good checksum. */
void trm_version_file_open(trm_reader *body, const uint8_t *bytes, size_t len, uint32_t magic,
                           uint32_t version);

#endif
