/* The paths of a task's calls: which of them count, and their names in a list of uses. In the watcher. */
#ifndef TRM_WORKERS_WATCH_WATCHED_PATHS_H
#define TRM_WORKERS_WATCH_WATCHED_PATHS_H

#include "workers/watch/call_filter.h"
#include "workers/watch/watcher.h"

typedef struct trm_path_access {
    trm_access how;
    int flags; /* of open */
    bool follows;
    bool is_new_name;                 /* the second path of a rename or a link */
    bool is_exchange;                 /* and the two swap */
    bool is_relative;                 /* the task would mean another file in a copy of the project */
    bool is_private;                  /* the task has only a copy of that file */
    char path[TRM_FS_PATH_BYTES_MAX]; /* absolute, without "." and repeated slashes */
} trm_path_access;

static inline bool trm_access_removes(const trm_path_access *self)
{
    return self->how == TRM_ACCESS_MOVE || (self->how == TRM_ACCESS_REPLACE && !self->is_new_name);
}

void trm_watched_paths_begin(void);
/* Sets the path. `base` has no links, and is unused if `name` is absolute. Returns false if it is too long.
 */
bool trm_watched_path_join(trm_path_access *self, const char *base, const char *name);
/* Returns the length of the rank's directory in scratch in which the path lies, or 0. */
size_t trm_watched_path_in_scratch(const char *path);
/* Whether it lies directly in a directory such as /tmp, whose listing does not count. */
bool trm_watched_path_is_temporary(const char *path);
/* Whether it lies anywhere below such a directory, and outside the launch directory. */
bool trm_watched_path_is_passing(const char *path);
/* Returns false for the files of the system, of caches, of Trireme, and those of --unwatched. */
bool trm_watched_path_name(char out[TRM_FS_PATH_BYTES_MAX], const trm_path_access *access);

#endif
