/* Decides which sources of a kernel are cut by records, from their .task_records and the command line. */
#ifndef TRM_WORKERS_TASK_KERNEL_CUTS_H
#define TRM_WORKERS_TASK_KERNEL_CUTS_H

#include "workers/task/kernel.h"

/* Completes the metadata of a kernel whose jobs have been read. TRM_EJOB, TRM_EUSAGE. */
trm_status trm_kernel_choose_cuts(trm_kernel *self, const trm_spec *spec, trm_err *err);
/* After that: gives each TRM_PATH source that is not cut by records one record per task. */
void trm_kernel_cut_paths(trm_kernel *self, uint32_t job, const trm_spec *spec);
/* Whether an option has the inputs cut by size. */
bool trm_kernel_is_cut_by_bytes(const trm_metadata *metadata, const trm_spec *spec);

#endif
