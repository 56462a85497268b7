/* The report that a crash of Trireme itself leaves: STATE/trireme.crash-HOST-PID (docs/events.md). Executors
 * report the crashes of kernels themselves (workers/executor/executor_start.c). */
#ifndef TRM_TOOL_CRASH_H
#define TRM_TOOL_CRASH_H

#include "jobs/spec.h"

/* From now on this process and its forks write a report before they die of a fault or an assertion; to
 * standard error if the state directory cannot take it. `rank` < 0: this is the launcher. Copies what it
 * needs. Call it before there are other threads. Does nothing under a sanitizer, whose report is better. */
void trm_crash_watch(const trm_spec *spec, int rank, int argc, char **argv);
/* Restores the handlers: what runs afterwards, such as destructors, is the code of the user's program. */
void trm_crash_unwatch(void);

/* In the first line of a report, before a process number, if the signal was not caused by a fault. */
#define TRM_CRASH_SENT_BY ", sent by process "

#endif
