/* Turns the declarations of a loaded kernel into the jobs that run. */
#ifndef TRM_WORKERS_TASK_KERNEL_JOBS_H
#define TRM_WORKERS_TASK_KERNEL_JOBS_H

#include "workers/task/kernel.h"

/* Fills in the jobs, data sets and metadata from self->declared, which has at least one job. With `to_run`,
 * it first applies the command line. Errors: TRM_EJOB, TRM_EUSAGE, TRM_ENOMEM; the caller then closes `self`.
 */
trm_status trm_kernel_take_jobs(trm_kernel *self, const trm_spec *spec, bool to_run, trm_err *err);

#endif
