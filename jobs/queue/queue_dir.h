/* A queue's directory, and the frame around what its files hold (jobs/queue/README.md, runtime/base/frame.h).
 *
 * The functions of jobs/queue block. Besides the file system's errors and TRM_ENOMEM, they return TRM_EINPUT
 * for a file that is damaged or missing, and TRM_EVERSION for one of a newer release. */
#ifndef TRM_JOBS_QUEUE_QUEUE_DIR_H
#define TRM_JOBS_QUEUE_QUEUE_DIR_H

#include "runtime/base/frame.h"
#include "runtime/os/fs.h"

#define TRM_QUEUE_SPAN 128u /* entries in a pack */
#define TRM_QUEUE_SPAN_MAX 1024u
#define TRM_QUEUE_FILE_BYTES_MAX (256u << 20) /* of what is read whole */

/* Holds no resources, and may be copied to another thread. */
typedef struct trm_queue_dir {
    trm_fs *fs;
    char path[TRM_FS_PATH_BYTES_MAX - 256];
    uint32_t span;
    bool by_rename; /* its file system has no hard links (runtime/os/claim.h) */
} trm_queue_dir;

typedef char trm_queue_path[TRM_FS_PATH_BYTES_MAX];

/* TRM_ELOST: there is no queue. TRM_EOUTPUT: others may write to it. */
trm_status trm_queue_dir_open(trm_queue_dir *self, trm_fs *fs, const char *path, trm_err *err);
/* The same, but creates a missing queue, whose parent must exist, or the empty folders that a purge has
 * removed. Several processes may do so at once. */
trm_status trm_queue_dir_create(trm_queue_dir *self, trm_fs *fs, const char *path, uint32_t span,
                                trm_err *err);
/* For those who neither write nor run anything: it does not matter who may write there. */
trm_status trm_queue_dir_open_to_read(trm_queue_dir *self, trm_fs *fs, const char *path, trm_err *err);
/* Whether the directory `path` holds anything that no queue has. */
bool trm_queue_dir_is_foreign(trm_fs *fs, const char *path);

/* Returns `out`, the path of a name within the queue. */
const char *trm_queue_name(const trm_queue_dir *self, trm_queue_path out, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Drops what is cached of the names in the directory `path`. */
trm_status trm_queue_refresh(const trm_queue_dir *self, const char *path, trm_err *err);
/* Opens a file of the queue that another host may have just created. TRM_ELOST: it is missing. */
trm_status trm_queue_file_open(const trm_queue_dir *self, const char *path, int flags, trm_file **out,
                               trm_err *err);
/* Appends exactly `len` bytes of `file`, whose name is `path`, to `out`. */
trm_status trm_queue_file_read(trm_file *file, const char *path, uint64_t offset, uint64_t len,
                               trm_writer *out, trm_err *err);
/* Reads a file that is one frame into `bytes`, and points `body` into it. TRM_ELOST: it is missing. */
trm_status trm_queue_file_load(const trm_queue_dir *self, const char *path, trm_frame_format format,
                               trm_writer *bytes, trm_reader *body, trm_err *err);

/* Whether a read has failed because another host has replaced or removed the open file. */
bool trm_queue_is_stale(trm_status status, const trm_err *err);

/* Resets `out` and begins a frame of version 1. */
void trm_queue_frame_begin(trm_writer *out, trm_frame_format format);
/* Marks the frame as one with fields (queue_fields.h). */
void trm_queue_frame_raise(trm_writer *out);
trm_status trm_queue_frame_end(trm_writer *out, trm_err *err);
/* `path` is for the message. */
trm_status trm_queue_frame_open(const uint8_t *bytes, size_t len, trm_frame_format format, const char *path,
                                trm_reader *body, trm_err *err);

static inline trm_status trm_queue_damaged(const char *path, trm_err *err)
{
    trm_err_set(
        err, TRM_EINPUT,
        "'%.700s' is damaged or missing: restore it from a backup, or begin again in another directory",
        path);
    return TRM_EINPUT;
}

static inline trm_status trm_queue_no_memory(trm_err *err)
{
    trm_err_set(err, TRM_ENOMEM, "no memory for the queue");
    return TRM_ENOMEM;
}

#endif
