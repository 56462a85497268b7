/* The rules for files that another host may have written.
 *
 * An NFS client believes a file's attributes, a name, and the absence of a name for up to a minute. Only
 * opening a file or a directory makes it ask the server. Hence:
 *
 *   1. Take attributes from trm_shared_stat or from an open descriptor, never from stat.
 *   2. Where another host hands over, refresh the names of the path before using it.
 *   3. Decide whether a file has changed with file_changes.h.
 *
 * scripts/check-includes enforces the first and the last. The calls here retry a few times after a stale
 * handle or another transient error. All may block; any thread. */
#ifndef TRM_RUNTIME_OS_SHARED_FILES_H
#define TRM_RUNTIME_OS_SHARED_FILES_H

#include "runtime/base/int_map.h"
#include "runtime/os/fs.h"

#include <sys/stat.h>
#include <sys/types.h>

/* Returns 0, or an errno, which it also sets. Follows a symbolic link if `follow`. */
int trm_shared_stat(const char *path, bool follow, struct stat *about);
/* The same for a path that the job can do without: a hang does not count against --io-timeout. */
int trm_shared_stat_unrecorded(const char *path, bool follow, struct stat *about);
/* Asks no server. That is enough to tell whether this host can have read other bytes of the file than before.
 */
int trm_shared_stat_cached(int fd, struct stat *about);
/* Opens for reading, and waits for a lease to be given up. Returns a descriptor, or -1 and sets errno. */
int trm_shared_open(const char *path, int more_flags);
ssize_t trm_shared_read(int fd, void *out, size_t bytes, uint64_t offset); /* as pread */

/* Refreshes the names in each directory of `path`, from the top, and in `path` itself if it is a directory.
 * Does the same for the target of its links. Errors are left to the call that then uses the path. */
void trm_shared_refresh(trm_fs *fs, const char *path);
/* For many paths: refreshes those directories above `path` that are not in `done` yet, and adds them. Returns
 * false if there was no memory for that, which only costs later calls their shortcut.
 * Threads may share `done`. */
bool trm_shared_refresh_above(trm_int_map *done, const char *path);

#endif
