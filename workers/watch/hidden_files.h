/* Stops a task that wants a file which an earlier case has *hidden* in its private directory
 * (jobs/reuse/step_notes.h). In the watcher.
 *
 * Programs also seek their fixed names in every step, and cp looks at its target. So a task wants a hidden
 * file if it reads an older one in its place, or succeeds although it has neither found the file that it has
 * tried to open nor made its own. If only one of several cases has left the name, any opening counts, and a
 * look without making its own. A file that all cases only edit is a template.
 *
 * The functions do not return if the attempt must stop. */
#ifndef TRM_WORKERS_WATCH_HIDDEN_FILES_H
#define TRM_WORKERS_WATCH_HIDDEN_FILES_H

#include "workers/watch/watched_paths.h"

/* Call it after trm_private_dir_resolve, with its result. */
void trm_hidden_files_note(const trm_path_access *access, bool is_shared);
/* As in use_log.h: they tell whether Fortran reads an older file or replaces it. */
bool trm_hidden_files_want_step(void);
bool trm_hidden_files_follow(const char *real);
/* Only for a file that they follow. A write behind its start counts as TRM_ACCESS_APPEND. */
void trm_hidden_files_step(const char *real, trm_access how);
/* Takes the uses of a saved state. */
void trm_hidden_files_inherit(const uint8_t *uses, size_t len);
/* Call it when an attempt ends, before its uses and its private directory are forgotten. */
void trm_hidden_files_end(void);

#endif
