/* The executor's side of --private-dir (workers/watch/private_dir.h): it makes the directory, and keeps what
 * a case leaves there as CASE/NAME, or as CASE/_outside/PATH if that is above it.
 *
 * CASE is the start of the first record and the case's seed, or the index of a task of TRM_NONE. */
#ifndef TRM_WORKERS_TASK_FILES_PRIVATE_FILES_H
#define TRM_WORKERS_TASK_FILES_PRIVATE_FILES_H

#include "workers/task/task_context.h"

/* Enters the directory if the order is a case that is to have one. TRM_EUSAGE: it is not watched. Also
 * TRM_EIO, and the errors of trm_case_seed. */
trm_status trm_private_files_begin(trm_executor_env *env, const trm_order *order, trm_err *err);
/* Call it with the first record, before map has it. */
void trm_private_files_name_case(trm_executor_env *env, const trm_record *record);
void trm_private_files_name_text(trm_executor_env *env, trm_string record); /* the same for a pair */
/* The kernel decides from now on which files are kept. With `stops_fetching`, it finds no further ones. */
void trm_private_files_give_way(trm_executor_env *env, bool stops_fetching);
/* Unless the kernel decides, makes env->files what the case has left so far. Fails like trm_task_files_add.
 */
trm_status trm_private_files_collect(trm_executor_env *env, trm_err *err);
/* Call it before any directory of a task is made, so that full scratch is noticed from then on. */
void trm_private_files_expect_dirs(trm_executor_env *env);

#endif
