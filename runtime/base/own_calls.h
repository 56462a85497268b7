/* Lets Trireme's own file calls pass the watcher (workers/watch/watching.h) without a stop.
 *
 * The system ignores the directory of an absolute path. So such a call gives a descriptor that cannot exist,
 * and the watcher's filter knows it. */
#ifndef TRM_RUNTIME_BASE_OWN_CALLS_H
#define TRM_RUNTIME_BASE_OWN_CALLS_H

#include <fcntl.h>
#include <stdint.h>

#define TRM_OWN_AT (-0x54524d)

/* The first argument for openat and its like. */
static inline int trm_own_at(const char *path)
{
    return path[0] == '/' ? TRM_OWN_AT : AT_FDCWD;
}

/* For a library that Trireme itself loads, and its own listings: between the two calls, the watcher notes
 * nothing. */
void trm_own_calls_pause(bool pauses);
/* Names the word that the watcher reads, or none with NULL. */
void trm_own_calls_pause_by(uint32_t *word);

#endif
