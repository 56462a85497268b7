/* Queries another program that may hang or print without end: mpirun for its version, squeue for the time
 * limit. */
#ifndef TRM_TOOL_ASK_H
#define TRM_TOOL_ASK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Starts argv[0] (a path, or on the PATH) with standard output to be read and nothing else open, and reads
 * until it ends that, `out` is full, or `wait_ms` are over. Then it is killed, with what it has started.
 * `out` is terminated, and has what was read also when it took too long. False: it did, or could not be
 * started. Main thread. */
bool trm_ask(char *const argv[], uint64_t wait_ms, char *out, size_t out_bytes);

#endif
