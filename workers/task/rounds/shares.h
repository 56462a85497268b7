/* The shares of a divided task (jobs/model/stages/loss.h), and their replay by the whole task.
 *
 * Both go through all the *items* of the partition: the keys of a reduce, or the pairs of a map. A share
 * calls the kernel for every nth item, and its run gets one record with the noted calls of each. The whole
 * task makes those calls in place of the kernel, so that its collector sees what it would have seen anyway.
 *
 * That is right only if the kernel keeps nothing from one item to the next, which is what `setup` and
 * `cleanup` are for. A share that meets other state of a task, such as a vector or a directory, leaves no
 * run. Nor does one that emits too fast to gain time. The whole task then calls the kernel itself.
 *
 * A run begins with a record of the attempts that its share has read (trm_order.read_attempts). */
#ifndef TRM_WORKERS_TASK_ROUNDS_SHARES_H
#define TRM_WORKERS_TASK_ROUNDS_SHARES_H

#include "jobs/model/stages/loss.h"
#include "workers/task/task_context.h"

/* For a driver: marks the stages of a job's run that get shares. `job` borrows `loss`. */
void trm_shares_choose(trm_stages_job *job, const trm_executor_env *env, const trm_loss *loss);

/* Runs a share. `compute` goes through the items, as for the whole task. */
trm_status trm_share_run(trm_attempt *self, trm_status (*compute)(trm_attempt *self, trm_report *report),
                         trm_report *report);

/* For a whole task whose inputs have just been opened: takes the segments of its shares out of them, and
 * begins to replay if all are there. Errors: those of reading a run. */
trm_status trm_shares_take(trm_attempt *self, struct trm_reduce_inputs *inputs);
/* Ends the replay, if there is one, before the inputs are closed. */
void trm_shares_end_replay(void);

/* What to call for each item: the kernel's function, or its stand-in in a share or a replay. */
typedef int trm_map_function(trm_task *task, const trm_record *record);
trm_map_function *trm_shares_map_of(const trm_attempt *self);
trm_group_function trm_shares_reduce_of(const trm_attempt *self);

#endif
