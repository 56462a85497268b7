/* A *case* is a map task of a user's kernel or of --map, whose source is cut by records or has TRM_NONE or
 * TRM_PATH. In a program with a driver, only tasks that are cut by records are cases.
 *
 * A kernel's case is *isolated* unless .same_process or --same-process says otherwise. It then starts from
 * the kernel as it was loaded, with seeded random numbers: in a fork (task_process.h), or in a new executor
 * if a fork would lack threads. A command of --map has a process anyway. */
#ifndef TRM_WORKERS_TASK_CASES_H
#define TRM_WORKERS_TASK_CASES_H

#include "workers/task/attempt.h"

/* These accept any order. A sample is no case. */
bool trm_task_is_case(const trm_executor_env *env, const trm_order *order);
/* Whether it is a case that the memory of no earlier case can influence. */
bool trm_case_is_alone(const trm_executor_env *env, const trm_order *order);
/* Whether the order runs the map of an isolated case, perhaps as a sample. False with .new_process. */
bool trm_case_is_isolated(const trm_executor_env *env, const trm_order *order);
/* Whether this executor must make way for a new one before the order. */
bool trm_case_needs_new_executor(const trm_executor_env *env, const trm_order *order);

/* Whether the program asks for a process for each of its tasks. */
bool trm_program_has_new_process(const trm_executor_env *env);

/* For a map or sample task of files or of cases. The value is that of trm_seed wherever that works, but
 * changes with each further call of a driver. Without a key it may read the source, once for each host, and
 * then fails like trm_read_task_seeds. It is in task_seed.c. */
trm_status trm_case_seed(trm_executor_env *env, const trm_order *order, uint64_t *out, trm_err *err);
/* Call it in the process that runs the order. Seeds rand, random and drand48 for an isolated case. For --map,
 * sets TRIREME_SEED, from 1 to 2^31 - 1, if the task has one record, and unsets it otherwise. */
trm_status trm_case_set_seeds(trm_executor_env *env, const trm_order *order, trm_err *err);

#endif
