/* The report that a crash of Trireme itself leaves: STATE/trireme.crash-HOST-PID (docs/reference/events.md).
 * Executors report the crashes of kernels themselves (workers/executor/executor_start.c). */
#ifndef TRM_CLI_RUN_CRASH_H
#define TRM_CLI_RUN_CRASH_H

#include "jobs/model/spec.h"

/* Makes this process and its forks write a report before they die of a fault or an assertion. The report goes
 * to standard error if the state directory cannot be written. `rank` < 0: this is the launcher. Copies what
 * it needs. Call before starting other threads. Does nothing under a sanitizer, whose report is better. */
void trm_crash_watch(const trm_spec *spec, int rank, int argc, char **argv);
/* Restores the previous handlers: any later code, such as destructors, belongs to the user's program. */
void trm_crash_unwatch(void);

#endif
