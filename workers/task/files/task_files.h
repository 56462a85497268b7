/* The files that the running attempt has named with trm_keep_file, and how they are taken at its end. */
#ifndef TRM_WORKERS_TASK_FILES_TASK_FILES_H
#define TRM_WORKERS_TASK_FILES_TASK_FILES_H

#include "jobs/model/results/kept_files.h"
#include "runtime/os/fs.h"
#include "workers/task/files/task_dirs.h"

#define TRM_TASK_FILES_TEXT_BYTES_MAX                                                                        \
    (TRM_KEPT_NAMES_BYTES_MAX + TRM_KEPT_FILES_MAX * (TRM_FS_PATH_BYTES_MAX + 1))

typedef struct trm_task_file {
    const char *path; /* absolute */
    const char *name;
} trm_task_file;

/* All zero is empty. */
typedef struct trm_task_files {
    trm_task_dirs dirs;
    bool has_dirs;                  /* some are to be removed, which another process may have made */
    bool is_automatic;              /* they are what a case has left (private_files.h) */
    bool has_shared;                /* a kept file is in the directory that all tasks share */
    const struct trm_watch *mirror; /* the watcher, if the attempt has begun in a private directory */
    uint64_t full_mark;             /* with `has_dirs`: trm_full_mark before the first was made */
    trm_writer text;                /* for each file its path and its name, with their zero bytes */
    trm_writer list;                /* of the last trm_task_files_take */
} trm_task_files;

/* Adds a file or a directory, unless it is there with that name. `file` may be relative to the working
 * directory. TRM_EREFUSED: the name is bad or taken, the file has another name, or there are too many. Also
 * TRM_EIO and TRM_ENOMEM. On success, *added is the new entry until the next call, or all NULL if it was
 * there. */
trm_status trm_task_files_add(trm_task_files *self, trm_task_file *added, const char *file, const char *name,
                              trm_err *err);
/* Iterates in the order of adding, from *at = 0. */
bool trm_task_files_next(const trm_task_files *self, size_t *at, trm_task_file *out);

/* Opens a file for reading, and sets *fd. TRM_ELOST: it does not exist. TRM_EREFUSED: it is no regular file.
 * Also TRM_EIO. */
trm_status trm_task_file_open(const trm_task_file *self, int *fd, trm_err *err);
/* Returns the last part of the path of a file that this process has open for writing, or NULL. It holds until
 * the next call. */
const char *trm_task_files_find_open(const trm_task_files *self);
/* Call it before a directory is made. `host_store` is as in full_scratch.h. */
void trm_task_files_expect_dirs(trm_task_files *self, const char *run_store, const char *host_store);
/* Returns TRM_ENOSPACE if scratch is full or has been since then, because few libraries notice that their
 * writes fail. */
trm_status trm_task_files_check_room(const trm_task_files *self, const char *run_store,
                                     const char *host_store, trm_err *err);

/* Copies the files of `all`, which is `self` unfolded (kept_folders.h), durably, to where they wait to be
 * published, and points `out` at their list. The caller has set its task, epoch and attempt. With no
 * `output_dir`, only checks that they exist. TRM_EREFUSED: one does not. Also the file system's errors. After
 * a failure no copy remains. */
trm_status trm_task_files_take(trm_task_files *self, const trm_task_files *all, trm_kept_list *out,
                               trm_fs *fs, const char *output_dir, trm_err *err);

/* Forgets the files, and leaves and removes the directories. Keeps `list`. */
void trm_task_files_end(trm_task_files *self, const char *run_store, uint32_t executor);
void trm_task_files_close(trm_task_files *self);

#endif
