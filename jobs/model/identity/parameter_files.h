/* Reads what release 0.6.0 has noted of the files that a job's parameters name, as in -p model=m. Its work
 * has no lists of uses, so this is all that is known of its inputs. In STATE/trireme.versions:
 *
 *     written-CRC   an empty directory for a parameter whose file the job writes
 *     parameters    has the magic "TRMF" (version_files.h), and an entry for each file and directory:
 *                   string parameter · string member · u64 bytes · u64 mtime_ns · u64 inode · u32 sample_crc
 * · u32 content_crc · u8 is_directory · u8 has_changed
 *
 * The functions with a path or `fs` block. */
#ifndef TRM_JOBS_MODEL_IDENTITY_PARAMETER_FILES_H
#define TRM_JOBS_MODEL_IDENTITY_PARAMETER_FILES_H

#include "jobs/model/options/params.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/fs.h"

#define TRM_PARAMETER_FILES_MAX 256u /* of all parameters, with directories and their members */
#define TRM_PARAMETER_MEMBER_BYTES 256u

typedef struct trm_parameter_file {
    char parameter[TRM_PARAM_NAME_BYTES];
    char member[TRM_PARAMETER_MEMBER_BYTES]; /* follows the parameter's path: "", or "/NAME" in a directory */
    trm_file_stamp stamp;
    uint32_t content_crc; /* trm_file_sum; 0: only the stamp's sample is known. Of a directory: its names */
    bool is_directory;
    bool has_changed; /* since work was kept */
} trm_parameter_file;

/* The entries of one parameter are adjacent, and a directory precedes its members. */
typedef struct trm_parameter_files {
    uint32_t count;
    trm_parameter_file at[TRM_PARAMETER_FILES_MAX];
} trm_parameter_files;

/* Makes the entry describe what is at `path`, and returns whether that is as it was. Reads a whole file only
 * with `is_whole`. */
bool trm_parameter_file_renew(trm_parameter_file *self, const char *path, bool is_whole);

bool trm_parameter_is_written(const char *parameter, trm_fs *fs, const char *state_dir);

/* Safe on arbitrary bytes. Returns false, with no entries, if they are damaged or of another version. */
bool trm_parameter_files_decode(trm_parameter_files *self, const uint8_t *bytes, size_t len);
/* TRM_ELOST: there is no such file; TRM_ECORRUPT; the errors of fs.h. There are no entries then. */
trm_status trm_parameter_files_load(trm_parameter_files *self, trm_fs *fs, const char *state_dir,
                                    trm_err *err);

#endif
