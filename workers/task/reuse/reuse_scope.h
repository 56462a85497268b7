/* Which tasks a store takes: in a program without a driver, maps that have whole records or no input. */
#ifndef TRM_WORKERS_TASK_REUSE_REUSE_SCOPE_H
#define TRM_WORKERS_TASK_REUSE_REUSE_SCOPE_H

#include "workers/task/kernel.h"

/* Call it once the cuts are chosen. Completes the kernel's metadata; see trm_metadata_stores_tasks. If the
 * user has asked for a store that cannot serve, returns TRM_EUSAGE with what to do instead. */
trm_status trm_kernel_choose_store(trm_kernel *self, const trm_spec *spec, trm_err *err);

/* Call it once the kernel is identified. A file that --map names counts for the stored tasks that read it,
 * and not for their version. */
void trm_kernel_leave_out_named_files(trm_kernel *self);

/* For a kernel from trm_kernel_describe, which it changes: false only if the default store cannot serve. */
bool trm_kernel_may_store(trm_kernel *self, const trm_spec *spec);

#endif
