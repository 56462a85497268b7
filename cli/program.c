/* The main of a program that declares a job (TRM_JOB) and has none of its own: it takes the options of
 * `trireme run`. Only in the library that programs link with. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/trireme.h"
#include "runtime/os/library_start.h"
#include "workers/executor/executor_exec.h"
#include "runtime/host/machine.h"
#include "runtime/os/descriptors.h"
#include "cli/run/run_command.h"

#include <string.h>

TRM_API int main(int argc, char **argv)
{
    trm_executor_exec_resume(argv);
    trm_library_start_unbind();
    trm_library_start_drop_threads(argv);
    trm_machine_restore_signals();
    trm_descriptors_ensure_stderr();
    const char *slash = argc > 0 ? strrchr(argv[0], '/') : NULL;
    return trm_run_command(argc, argv, argc < 1 ? "this program" : slash ? slash + 1 : argv[0], true);
}
