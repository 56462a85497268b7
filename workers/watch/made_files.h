/* Notices that something outside the attempt, such as a cleaner of old files, has removed a file which the
 * attempt had written or renamed in its own directory. A program that appends to it would go on with an empty
 * one.
 *
 * The functions do not return if they find such a file. A file counts once a later call has found it there,
 * because the watcher does not see whether a call has worked. */
#ifndef TRM_WORKERS_WATCH_MADE_FILES_H
#define TRM_WORKERS_WATCH_MADE_FILES_H

#include "workers/watch/watched_paths.h"

/* Takes each call, after trm_private_dir_resolve. */
void trm_made_files_note(const trm_path_access *access);
void trm_made_files_check_all(void);
void trm_made_files_forget(void);

#endif
