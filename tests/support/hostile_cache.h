/* The caches of an NFS client, for hostile_fs.c. Each process is a client of its own, and nothing expires.
 *
 *   TRM_HOSTILE_MISSING  if set, a missing name stays so until its directory is opened or changed
 *   TRM_HOSTILE_MOVED    "PATH=OLD": until then, PATH leads to OLD
 *   TRM_HOSTILE_MOUNT    the same for ever, and only for rank 2
 *   TRM_HOSTILE_SIZE     "PATH=BYTES": stat gives this size, unless it asks for the server's
 *   TRM_HOSTILE_SECOND   every file seems to have been modified in this whole second
 *
 * Paths are absolute. Any thread. */
#ifndef TRM_TESTS_SUPPORT_HOSTILE_CACHE_H
#define TRM_TESTS_SUPPORT_HOSTILE_CACHE_H

#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

/* Reads the environment. Returns whether it asks for any cache. */
bool hostile_cache_begin(uint64_t rank);
/* If the cache has a part of `path`, rewrites it to where that leads, and returns true. */
bool hostile_cache_follow(char path[PATH_MAX]);
void hostile_cache_note_missing(const char *path);
void hostile_cache_forget_in(const char *dir);
void hostile_cache_adjust(const char *path, bool is_fresh, struct stat *about);

#endif
