/* Executes a standalone program anew in each of its executors.
 *
 * BLAS and OpenMP count their cores and read their variables when they are loaded. A kernel is loaded in the
 * executor, but the libraries of a standalone program have started in the rank. So:
 *
 *     supervisor: publishes the job ─ fork ─▶ executor: gets cores and variables ─ exec ─▶ main: resumes
 *
 * The executor stays a plain fork, with a warning, if there is no shared memory, if exec fails, or if a
 * library has been replaced since the rank began, because one job must not mix two versions. */
#ifndef TRM_WORKERS_EXECUTOR_EXEC_H
#define TRM_WORKERS_EXECUTOR_EXEC_H

#include "workers/executor/supervisor.h"

/* Call it first in main. In an executor it does not return. Elsewhere it borrows `argv` for good; the
 * functions below do nothing in a program that has not called it. */
void trm_executor_exec_resume(char **argv);

/* In the supervisor, once, before it forks an executor. */
void trm_executor_exec_publish(const trm_supervisor_args *args);
/* In the supervisor, before each fork: looks for replaced libraries. */
void trm_executor_exec_check(void);
/* In an executor, after trm_executor_prepare. Returns only if the executor stays a fork. */
void trm_executor_exec(const trm_executor_args *args);

#endif
