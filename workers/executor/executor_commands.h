/* Carries out an executor's orders to run a queue's commands. Its state is that of the process. */
#ifndef TRM_WORKERS_EXECUTOR_EXECUTOR_COMMANDS_H
#define TRM_WORKERS_EXECUTOR_EXECUTOR_COMMANDS_H

#include "workers/executor/executor.h"

/* TRM_OK: `report` has the result, be it a success or not, and perhaps a warning as its text; both last until
 * the next call. Any other status: a file of the queue has failed. */
trm_status trm_executor_run_command(const trm_executor_args *args, const trm_pool_setup_msg *setup,
                                    const trm_command_order *order, trm_report *report, trm_err *err);

#endif
