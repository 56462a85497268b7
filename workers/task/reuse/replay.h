/* Makes the calls of a stored transcript again, through the functions that the kernel has used. So folds,
 * combiners and partitions treat them as in a fresh run, and sums are added in the same order. */
#ifndef TRM_WORKERS_TASK_REUSE_REPLAY_H
#define TRM_WORKERS_TASK_REUSE_REPLAY_H

#include "workers/task/task_context.h"

/* Whether a replay of the job's maps calls any function of the kernel. */
bool trm_replay_calls_kernel(const trm_shaped_job *job);

/* Makes noted calls, under a guard. */
void trm_attempt_make_calls(trm_attempt *self, trm_string calls);

/* These take the place of the kernel in a map task; use them as the body of a guard. A fold, combine or
 * header function may need what `setup` makes, so then the replay runs between a setup and a cleanup without
 * effects. */
trm_status trm_attempt_replay(trm_attempt *self, void *unused);

/* Likewise, after the cleanup of a task with a transcript: emits its vectors, and checks its records. */
trm_status trm_attempt_end_transcript(trm_attempt *self, void *unused);

/* For a map that has just succeeded: whether the job has a store that cannot replay it. */
bool trm_task_is_unstorable(const trm_executor_env *env, const trm_order *order);

#endif
