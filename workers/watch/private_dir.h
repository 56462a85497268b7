/* The directories of an attempt in scratch, as the watcher sees them.
 *
 * With --private-dir, ROOT stands for "/", and the attempt starts in ROOT/LAUNCH_DIR, which is empty. Before
 * a call names something there for the first time, the watcher *fetches* it:
 *
 *     a directory       an empty one; a listing first fills it with stand-ins, which are empty files
 *     a small file      a copy
 *     a large file      a link; a hole of its size for a call that would see the link; a copy before a write
 *
 * Leftovers (write_marks.h) are not fetched. What a cleaner has taken is fetched again. */
#ifndef TRM_WORKERS_WATCH_PRIVATE_DIR_H
#define TRM_WORKERS_WATCH_PRIVATE_DIR_H

#include "workers/watch/watched_paths.h"

#define TRM_PRIVATE_COPY_BYTES_MAX (1u << 20)
#define TRM_PRIVATE_NAMES_MAX 200000u /* that one call may fetch */

/* Follows the links that the attempt has made in scratch, and fetches what the path needs. Returns whether
 * the access concerns a file outside scratch, whose path it then sets. Does not return if a fetch fails. */
bool trm_private_dir_resolve(trm_path_access *access);
/* Appends the paths of the regular files that are not as they were fetched, each with its zero byte. */
void trm_private_dir_list_left(trm_writer *out);
/* Likewise for what the attempt has removed or renamed of the launch directory, children before parents. */
void trm_private_dir_list_removed(trm_writer *out);
/* Whether the attempt has made or changed what has this path in scratch. */
bool trm_private_dir_is_own(const char *own);
void trm_private_dir_forget(void);

#endif
