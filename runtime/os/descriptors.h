/* Closes inherited descriptors in the pool's forked processes. A leaked end of a socket or pipe would hide
 * its owner's death. */
#ifndef TRM_RUNTIME_OS_DESCRIPTORS_H
#define TRM_RUNTIME_OS_DESCRIPTORS_H

#include <stdbool.h>

/* Closes all descriptors except those in `kept`; negative entries are ignored. Asserts that `count` is at
 * most TRM_DESCRIPTORS_KEPT_MAX. */
#define TRM_DESCRIPTORS_KEPT_MAX 320u
void trm_descriptors_keep_only(const int *kept, unsigned count);

/* Calls `visit` for each open descriptor above standard error, until that returns true. Returns whether it
 * did; false also without /proc. */
bool trm_descriptors_visit(bool (*visit)(int fd, void *context), void *context);

/* If standard error is closed, opens /dev/null there. Otherwise the next file opened would get the messages.
 */
void trm_descriptors_ensure_stderr(void);

#endif
