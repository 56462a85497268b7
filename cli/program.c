/* The main of a program that declares a job (TRM_JOB) and has none of its own: it takes the options of
 * `trireme run`. Only in the library that programs link with. */
#include "config.h" /* system extensions, before any header of the system */

#include "compat/interface1.h"
#include "jobs/model/exit_code.h"
#include "jobs/trireme.h"
#include "runtime/base/diag.h"
#include "runtime/os/machine.h"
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
    return run_own_job(argc, argv);
}

/* A program of interface 1 has its own main, which calls this (compat/trireme1.h). */
TRM_API int trm_main(int argc, char **argv, const trm_job1 *job);

int trm_main(int argc, char **argv, const trm_job1 *job)
{
    const char *wrong = trm_interface1_declare(job);
    if (!wrong)
        return run_own_job(argc, argv);
    trm_error("%s", wrong);
    return TRM_EXIT_REFUSED;
}
