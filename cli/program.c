/* The main of a program that declares a job (TRM_JOB) and has none of its own: it takes the options of
 * `trireme run`. Only in the library that programs link with. */
#include "config.h" /* system extensions, before any header of the system */

#include "compat/interface1.h"
#include "jobs/model/exit_code.h"
#include "jobs/trireme.h"
#include "runtime/base/diag.h"
#include "runtime/os/library_start.h"
#include "workers/executor/executor_exec.h"
#include "runtime/host/machine.h"
#include "cli/run/run_command.h"

#include <string.h>

static int run_own_job(int argc, char **argv)
{
    trm_machine_restore_signals();
    const char *slash = argc > 0 ? strrchr(argv[0], '/') : NULL;
    return trm_run_command(argc, argv, argc < 1 ? "this program" : slash ? slash + 1 : argv[0], true);
}

TRM_API int main(int argc, char **argv)
{
    trm_executor_exec_resume(argv);
    trm_library_start_unbind();
    trm_library_start_drop_threads(argv);
    return run_own_job(argc, argv);
}

/* A program of interface 1 has its own main, which calls this (compat/trireme1.h). Its executors stay forks,
 * because that main may have prepared data for them. */
TRM_API int trm_main(int argc, char **argv, const trm_job1 *job);

int trm_main(int argc, char **argv, const trm_job1 *job)
{
    trm_library_start_unbind();
    const char *wrong = trm_interface1_declare(job);
    if (!wrong)
        return run_own_job(argc, argv);
    trm_error("%s", wrong);
    return TRM_EXIT_REFUSED;
}
