/* The shared files that an attempt with a private directory has named directly, as by an absolute path, and
 * the directories above them. In the watcher.
 *
 * The attempt knows that they are there, so its private directory has them even if they are leftovers. */
#ifndef TRM_WORKERS_WATCH_NAMED_ORIGINALS_H
#define TRM_WORKERS_WATCH_NAMED_ORIGINALS_H

#include "workers/watch/watched_paths.h"

#include <sys/stat.h>

/* Takes each access that concerns a file outside scratch. */
void trm_named_originals_note(const trm_path_access *access);
/* Grows whenever the next function may give a new answer. */
uint64_t trm_named_originals_version(void);
bool trm_named_originals_have(const struct stat *about);
void trm_named_originals_forget(void);

#endif
