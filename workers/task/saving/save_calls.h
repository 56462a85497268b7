#ifndef TRM_WORKERS_TASK_SAVING_SAVE_CALLS_H
#define TRM_WORKERS_TASK_SAVING_SAVE_CALLS_H

#include "workers/task/task_context.h"

/* If the task may save itself, loads an earlier attempt's state and restores its kept files, once. Call it
 * under a guard: it ends the attempt if they cannot be read. */
void trm_attempt_restore(trm_attempt *self);

#endif
