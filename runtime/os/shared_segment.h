/* Shared memory that a process can find again after exec. These are System V segments, because `ulimit -f`
 * limits every kind that has a descriptor. A segment vanishes with its last mapping; munmap releases one. */
#ifndef TRM_RUNTIME_OS_SHARED_SEGMENT_H
#define TRM_RUNTIME_OS_SHARED_SEGMENT_H

#include <stddef.h>

/* Maps a new, zeroed segment that only this user can attach, and sets *id. NULL, with errno: it failed. */
void *trm_shared_segment_create(int *id, size_t bytes);
/* Maps a segment that another process still has, and sets *bytes. NULL, with errno: it failed. */
void *trm_shared_segment_attach(size_t *bytes, int id);

#endif
