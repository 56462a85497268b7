/* The directory of --reuse, the *store*: what map tasks have emitted, by the content of their records.
 *
 *     DIR/trireme-store              marks the directory, and has its format version and a random id
 *     DIR/written/CRC/               the job itself writes this file of a parameter; only 0.6.0 made it
 *     DIR/created.ID, DIR/left.ID    created_names.h
 *     DIR/outputs/HASH               the size and time of a single output file that a job has delivered
 *     DIR/launches/N/                launch_list.h
 *     DIR/notes.ID                   case_notes.h
 *     DIR/failed/KEY/                what the last failed attempt of a case has left in its directory
 *     DIR/trireme.versions/          case_list.h: the latest lists of the cases of data sets
 *     DIR/VERSION/                   16 hex digits
 *         description                code_version.h
 *         used                       when a launch last began with it
 *         results.ID                 entries.h; the executors of one host in one launch append to it
 *         files/XX/KEY-CRCS          kept files, with the checksums of their name and content
 *         trireme.tasks/KEY.PLACE    saved states
 *
 * Nobody locks it, and a launch removes only saved states. jobs/reuse/README.md has the formats. The
 * functions block, and return the errors of fs.h. */
#ifndef TRM_JOBS_REUSE_REUSE_DIR_H
#define TRM_JOBS_REUSE_REUSE_DIR_H

#include "jobs/model/identity/task_key.h"
#include "jobs/model/metadata.h"
#include "jobs/model/results/kept_files.h"
#include "jobs/model/spec.h"
#include "runtime/base/frame.h"
#include "runtime/os/fs.h"

#include <inttypes.h>

#define TRM_REUSE_DIR_BYTES_MAX 3500u  /* leaves room for the names in it */
#define TRM_DEFAULT_STORE_NAME "store" /* in OUT/.trireme */
#define TRM_DEFAULT_STORE_PATH ".trireme/" TRM_DEFAULT_STORE_NAME
#define TRM_VERSION_DIR "%016" PRIx64
#define TRM_RESULTS_PREFIX "results."
#define TRM_RESULTS_PATH TRM_VERSION_DIR "/" TRM_RESULTS_PREFIX "%016" PRIx64
#define TRM_FAILED_NAME "failed"
#define TRM_FAILED_PATH TRM_FAILED_NAME "/%016" PRIx64 /* by trm_task_key_id */
#define TRM_STATE_KEY_BYTES 50u                        /* KEY.PLACE, with its zero byte */

typedef struct trm_reuse_dir {
    trm_fs *fs;
    const char *path; /* borrowed */
    uint64_t id;      /* 0: unknown */
} trm_reuse_dir;

/* Sets `id`. With `creates`, a missing or empty directory becomes a store; otherwise that is TRM_ELOST.
 * TRM_EOUTPUT: it holds something else; TRM_EVERSION: a newer release has made it. */
trm_status trm_reuse_dir_open(trm_reuse_dir *self, bool creates, trm_err *err);

/* The remedy that computes everything anew. */
static inline const char *trm_reuse_start_again(const trm_spec *spec)
{
    return spec->reuse.is_default ? "give --overwrite to compute all again"
                                  : "give --reuse and -o new directories";
}

#define TRM_REDO_JOB_PREFIX "job:" /* in --redo */

/* The warning for TRM_ENTRY_DIFFERS. Its argument is trm_reuse_after_check. */
#define TRM_CHANGED_RESULT_TEXT                                                                              \
    "an adopted task was computed again as a check, and its result differs: if the old results do not "      \
    "hold, %s [changed-result]"

/* The remedy if a check of that job has failed. The next call overwrites it. */
const char *trm_reuse_after_check(const trm_spec *spec, const trm_metadata *all, uint32_t job);

/* Returns the first given option that needs a store, apart from --reuse; or NULL. */
static inline const char *trm_reuse_option_given(const trm_spec *spec)
{
    if (spec->reuse.adopts || spec->reuse.is_partial)
        return spec->reuse.adopts ? "--adopt" : "--finished";
    if (spec->reuse.is_dry_run)
        return "--dry-run";
    return spec->reuse.redo ? "--redo" : NULL;
}

/* Formats a path below the directory, and returns `out`. */
const char *trm_reuse_path(char out[TRM_FS_PATH_BYTES_MAX], const trm_reuse_dir *self, const char *format,
                           ...) __attribute__((format(printf, 3, 4)));
const char *trm_reuse_kept_path(char out[TRM_FS_PATH_BYTES_MAX], const trm_reuse_dir *self, uint64_t version,
                                trm_hash key, const trm_kept_file *file);
void trm_reuse_state_name(char out[TRM_STATE_KEY_BYTES], trm_hash key, uint64_t place);
/* Reads 16 hex digits. */
bool trm_reuse_read_id(const char *text, uint64_t *out);

/* Lists a directory as the file server has it now. One that is missing is empty. */
trm_status trm_reuse_list(const trm_reuse_dir *self, const char *path, trm_fs_list_cb each, void *context,
                          trm_err *err);

/* A small file is one frame. `write` ends the frame and closes the writer. `read` sets `body` inside *bytes,
 * which the caller frees even after TRM_ECORRUPT. */
trm_status trm_reuse_file_write(trm_fs *fs, const char *path, trm_writer *content, trm_err *err);
trm_status trm_reuse_file_read(trm_fs *fs, const char *path, trm_frame_format format, uint8_t **bytes,
                               trm_reader *body, trm_err *err);

/* Copies `from` with its mode and time, and replaces `to` in one step. */
trm_status trm_reuse_copy_file(trm_fs *fs, const char *from, const char *to, trm_err *err);
/* Gives the file `from` the further name `to`, or copies it where there are no links. Makes the directories
 * of `to`, and replaces what is there. */
trm_status trm_reuse_share_file(trm_fs *fs, const char *from, const char *to, trm_err *err);

/* `name` is a parameter's, followed by "/MEMBER" for what lies in its directory. The mark of a directory
 * covers all that is in it. */
bool trm_reuse_is_written(const trm_reuse_dir *self, const char *name);

#endif
