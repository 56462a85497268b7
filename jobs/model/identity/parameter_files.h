/* The files that a kernel's string parameters name, as in -p model=m, and their versions.
 *
 * Only the kernel knows whether it reads such a file or writes it. So Trireme goes by when the file changes:
 * one that changes while the job runs counts as *written by the job*, and is never compared again. One that
 * changes between launches is the user's.
 *
 *     executor, at its start   RUN_STORE/string-parameters: name · 0 · absolute path · 0, repeated
 *     coordinator              STATE/trireme.versions/parameters (scheduler/state/saved_parameters.h)
 *     executor, after tasks    STATE/trireme.versions/written-CRC, an empty directory for a parameter whose
 *                              file has changed (workers/task/parameter_watch.h)
 *
 * `parameters` has the magic "TRMF" (version_files.h), and an entry for each file and directory:
 *
 *   string parameter · string member · u64 bytes · u64 mtime_ns · u64 inode · u32 sample_crc ·
 *   u32 content_crc · u8 is_directory · u8 has_changed
 *
 * The functions with a path or `fs` block. */
#ifndef TRM_JOBS_MODEL_IDENTITY_PARAMETER_FILES_H
#define TRM_JOBS_MODEL_IDENTITY_PARAMETER_FILES_H

#include "jobs/model/options/params.h"
#include "runtime/os/file_changes.h"
#include "runtime/os/fs.h"

#define TRM_STRING_PARAMETERS_NAME "string-parameters"
#define TRM_PARAMETER_FILES_MAX 256u /* of all parameters, with directories and their members */
#define TRM_PARAMETER_MEMBER_BYTES 256u
#define TRM_PARAMETER_CONTENT_BYTES_MAX (64u << 20) /* a launch reads so much, and samples other files */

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

typedef enum trm_file_difference {
    TRM_FILE_UNREADABLE = 0, /* or missing, or of another kind */
    TRM_FILE_SAME,
    TRM_FILE_SAME_SAMPLE, /* it has a new time, and is too large to compare */
    TRM_FILE_APPENDED,
    TRM_FILE_REWRITTEN /* of a directory: its names have changed */
} trm_file_difference;

/* Writes the file's path. `strings`: a list as in the run store, which a zero byte ends or follows.
 * Returns false if the list lacks the parameter, or the path is too long. */
bool trm_parameter_file_path(char out[TRM_FS_PATH_BYTES_MAX], const trm_parameter_file *file,
                             const char *strings, size_t len);
/* Reads the list's entry at the offset *at, which begins at 0, and advances it. False: the end. */
bool trm_string_parameters_next(const char *strings, size_t len, size_t *at, const char **name,
                                const char **path);

/* Compares the entry with what is at `path`, and makes it describe that unless it is unreadable. Reads the
 * whole file only if *budget_bytes allow it, and then lowers them. Sets *changed_ns, unless it is NULL, as
 * trm_file_changed_ns does. */
trm_file_difference trm_parameter_file_renew(trm_parameter_file *self, const char *path,
                                             uint64_t *budget_bytes, uint64_t *changed_ns);

/* Gives the advice "rewritten-file" for the file at `path`, as trm_warn_named does. */
void trm_parameter_file_advise(const trm_parameter_file *self, const char *path);

/* Notes durably that the job writes this parameter's file. Any process of a launch that has saved
 * `parameters` may call it, any number of times. Returns the errors of fs.h. */
trm_status trm_parameter_mark_written(const char *parameter, trm_fs *fs, const char *state_dir, trm_err *err);
bool trm_parameter_is_written(const char *parameter, trm_fs *fs, const char *state_dir);

/* Appends the file to `out`. */
void trm_parameter_files_encode(const trm_parameter_files *self, trm_writer *out);
/* Safe on arbitrary bytes. Returns false, with no entries, if they are damaged or of another version. */
bool trm_parameter_files_decode(trm_parameter_files *self, const uint8_t *bytes, size_t len);
/* Returns the errors of fs.h. */
trm_status trm_parameter_files_save(const trm_parameter_files *self, trm_fs *fs, const char *state_dir,
                                    trm_err *err);
/* When they were last saved, by the file system's clock; UINT64_MAX: unknown. */
uint64_t trm_parameter_files_saved_ns(const char *state_dir);
/* TRM_ELOST: there is no such file; TRM_ECORRUPT; the errors of fs.h. There are no entries then. */
trm_status trm_parameter_files_load(trm_parameter_files *self, trm_fs *fs, const char *state_dir,
                                    trm_err *err);

#endif
