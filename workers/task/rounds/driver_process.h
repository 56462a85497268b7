/* The process in which a driver runs. What a driver leaves in globals would be seen by the attempts that its
 * executor runs next, and by no others. So it has a process of its own, and leaves nothing but its reports.
 *
 *     fork ─▶ RUNS from the start ─▶ reports and exits
 *               ▲    └─▶ reports and PAUSES ─▶ killed: the program has gone on without it
 *               └────────────────────┘ this executor gets the attempt that it asked for
 *
 * A replay costs all earlier rounds, and a paused driver spares it. Replays also prove that the driver is
 * deterministic, so one still happens whenever the attempts have doubled. A process has at most one driver.
 */
#ifndef TRM_WORKERS_TASK_ROUNDS_DRIVER_PROCESS_H
#define TRM_WORKERS_TASK_ROUNDS_DRIVER_PROCESS_H

#include "workers/task/attempt.h"

/* Runs the driver from its start. It writes its new output to the descriptor `printed`. */
typedef trm_status trm_driver_replay(trm_executor_env *env, const trm_order *order, int printed,
                                     trm_report *report, trm_err *err);

/* Runs the attempt, by `replay` unless a paused driver can go on with it. If the driver crashes or exits, the
 * executor ends in the same way. */
trm_status trm_driver_process_run(trm_executor_env *env, const trm_order *order, trm_driver_replay *replay,
                                  trm_report *report, trm_err *err);
/* Ends a paused driver that has missed an attempt, or with NULL any. */
void trm_driver_process_release(const trm_stages *stages);

/* In the driver: whether it may pause until the attempt of the last stage. */
bool trm_driver_process_may_pause(const trm_stages *stages);
/* Hands over the report of `replay`, which asks for `calls` and the new stages. Returns when `env` has these,
 * and the latest results. Sets *loss to that of the new order. */
void trm_driver_process_pause(trm_executor_env *env, const trm_calls *calls, trm_loss *loss);

#endif
