/* Saves a data set that a driver, or every task of a job (.side), can read in full. */
#include "workers/task/side/side_writer.h"

trm_status trm_side_task_run(trm_executor_env *env, const trm_order *order, trm_report *report, trm_err *err)
{
    trm_attempt *self;
    trm_reduce_inputs inputs;
    trm_status status = trm_attempt_begin(&self, env, order, err);
    if (status != TRM_OK)
        return status;
    status = trm_attempt_list_inputs(self, &inputs);
    if (status == TRM_OK)
        status = trm_attempt_open_merge(self, &inputs); /* of no segments yet */
    if (status == TRM_OK)
        status = trm_side_save(self, &report->output[0].bytes, &inputs);
    trm_attempt_count_inputs(self, &inputs);
    trm_attempt_close_inputs(self, &inputs, status, report);
    return trm_attempt_end(self, status, report, err);
}
