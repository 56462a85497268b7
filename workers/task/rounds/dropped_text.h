/* Stands for the text of columns that a kernel has taken as numbers, and that the cache of a loop does not
 * keep.
 *
 * A kernel that reads it after all meets a guard page. Its executor then dies, and the rank repeats the task
 * with text (trm_cache_risk). */
#ifndef TRM_WORKERS_TASK_ROUNDS_DROPPED_TEXT_H
#define TRM_WORKERS_TASK_ROUNDS_DROPPED_TEXT_H

#include "workers/input/progress_record.h"

#include <signal.h>

#define TRM_DROPPED_TEXT_BYTES (1u << 20)

typedef void trm_fault_handler(int number, siginfo_t *info, void *context);

/* Call it once `handler` takes SIGSEGV. That must call trm_dropped_text_check first. */
void trm_dropped_text_allow(trm_fault_handler *handler);
/* Does not return if the address is the guard's. Safe in a signal handler. */
void trm_dropped_text_check(const void *address);

/* Returns the guard; NULL if text must be kept, as after a kernel has taken SIGSEGV for itself. */
const void *trm_dropped_text_guard(trm_board *board);

#endif
