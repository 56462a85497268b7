/* Tells the launcher, which runs no user code, whether a job has a shuffle. */
#ifndef TRM_CLI_RUN_SHUFFLES_H
#define TRM_CLI_RUN_SHUFFLES_H

#include "jobs/model/spec.h"

/* Loads the kernel of `spec` in a child process, and prints nothing. Returns true if that fails or takes too
 * long: the ranks report errors. Main thread. */
bool trm_job_shuffles(const trm_spec *spec);

#endif
