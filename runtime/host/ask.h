/* Queries another program that may hang or print without end: mpirun for its version, a batch system about
 * the job. */
#ifndef TRM_RUNTIME_OS_ASK_H
#define TRM_RUNTIME_OS_ASK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Runs argv[0] (a path, or found on the PATH) with stdin and stderr on /dev/null, and reads its standard
 * output until EOF, until `out` is full, or for `wait_ms`. Then kills it and its children. `out` is
 * NUL-terminated and holds what was read, even after a timeout. Returns false on a timeout or if no process
 * could be started. Main thread. */
bool trm_ask(char *const argv[], uint64_t wait_ms, char *out, size_t out_bytes);

#endif
