/* Which programs --reuse takes: one job, whose map tasks have whole records or no input. */
#ifndef TRM_WORKERS_TASK_REUSE_REUSE_SCOPE_H
#define TRM_WORKERS_TASK_REUSE_REUSE_SCOPE_H

#include "workers/task/kernel.h"

/* Call it once the cuts are chosen. Completes the kernel's metadata, or returns TRM_EUSAGE with what to do
 * instead. */
trm_status trm_kernel_allow_reuse(trm_kernel *self, const trm_spec *spec, trm_err *err);

#endif
