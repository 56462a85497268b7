/* Tells the command, which runs no user code, what it must know of a kernel before the ranks start.
 *
 * The functions load the kernel of `spec` in a child process, and print nothing. They return true if that
 * fails or takes too long: the ranks report errors. Main thread. */
#ifndef TRM_CLI_RUN_KERNEL_PROBE_H
#define TRM_CLI_RUN_KERNEL_PROBE_H

#include "jobs/model/spec.h"

bool trm_job_shuffles(const trm_spec *spec);
/* Whether the default store may serve the job. It does not call `configure`, which may load a model. */
bool trm_job_may_store(const trm_spec *spec);

#endif
