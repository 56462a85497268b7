/* A process for each attempt: of a case (cases.h), and of any task in a program with .new_process.
 *
 *     executor ── fork ──▶ runs the attempt ─▶ hands over its report ─▶ exit: the kernel's handlers
 *        └──────────────── waits ──────────────────────────────────────────┴─▶ reports
 *
 * The child shares the executor's board, output and process group, so the supervisor times, limits and kills
 * both as one. If the child dies before it has handed over, the executor ends in the same way. */
#ifndef TRM_WORKERS_TASK_TASK_PROCESS_H
#define TRM_WORKERS_TASK_TASK_PROCESS_H

#include "workers/task/attempt.h"

typedef trm_status trm_attempt_runner(trm_executor_env *env, const trm_order *order, trm_report *report,
                                      trm_err *err);

/* Calls `run` in a new process, and takes over the files that it has named. The report's buffers are valid
 * until the next call. If only the exit has failed, the report says so. With `needs_exit` that returns
 * TRM_EKERNEL, and the report still describes the output, which the caller must remove. */
trm_status trm_task_process_run(trm_executor_env *env, const trm_order *order, trm_attempt_runner *run,
                                void (*after_crash)(trm_executor_env *env, const trm_order *order),
                                bool needs_exit, trm_report *report, trm_err *err);

/* Ends OpenMP's threads, and returns whether no others remain, which a fork would lack. */
bool trm_task_process_can_fork(void);
/* Call it when user code runs in the executor itself, where it may start threads and open files. */
void trm_task_process_forget_executor(void);

/* Whether the caller is such a process, and has not or has handed over. A signal handler may call these. */
bool trm_task_process_is_running(void);
bool trm_task_process_is_exiting(void);

#endif
