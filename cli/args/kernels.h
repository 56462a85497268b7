/* Kernels by name: the shared objects that are installed. */
#ifndef TRM_CLI_ARGS_KERNELS_H
#define TRM_CLI_ARGS_KERNELS_H

#include "jobs/model/spec.h"

/* Sets spec->kernel_path from spec->kernel_name, which is a path if it contains a '/' and otherwise the name
 * of an installed kernel. Returns TRM_EJOB if no kernel has that name. The executors validate the file when
 * they load it. */
trm_status trm_kernel_find(trm_spec *spec, trm_err *err);

/* Loads the kernel of `spec`, sets its parameters and plans the job in a child process, to find errors that
 * would make the ranks refuse it. Prints any error and returns an exit code. Missing files cause only a
 * warning: they may exist when the job starts. */
int trm_kernel_check(const trm_spec *spec);

/* `trireme jobs [JOB]`: lists the installed jobs, or shows one with its parameters. Loads each kernel in a
 * child process, because it is user code. Returns an exit code. */
int trm_jobs_command(int argc, char **argv);

#endif
