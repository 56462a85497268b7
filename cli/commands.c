/* Dispatches the subcommands of `trireme`. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/commands.h"

#include "jobs/model/warnings/warning_names.h"
#include "jobs/model/exit_code.h"
#include "jobs/trireme.h"
#include "runtime/base/diag.h"
#include "runtime/host/machine.h"
#include "runtime/os/descriptors.h"
#include "cli/describe/describe_command.h"
#include "cli/farm/each_command.h"
#include "cli/parent.h"
#include "cli/queue/queue_commands.h"
#include "cli/query/campaign_commands.h"
#include "cli/query/explain.h"
#include "cli/develop/gen.h"
#include "cli/args/help.h"
#include "cli/args/kernels.h"
#include "jobs/protocol/launched.h"
#include "cli/query/log.h"
#include "cli/query/logs.h"
#include "runtime/mpi/mpi_version.h"
#include "cli/develop/new.h"
#include "cli/query/report_command.h"
#include "cli/run/run_command.h"
#include "cli/run/sbatch.h"
#include "cli/query/status_command.h"
#include "cli/develop/test_command.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

static int run(int argc, char **argv)
{
    return trm_run_command(argc, argv, "trireme run", false);
}

/* A queue's operands are numbers, so an output with such a name needs "./". */
static int clean(int argc, char **argv)
{
    bool is_output = argc == 2 && argv[1][0] != '-' && argv[1][strspn(argv[1], "0123456789, \t\n")];
    return is_output && access(argv[1], F_OK) == 0 ? trm_clean_output(argv[1])
                                                   : trm_clean_command(argc, argv);
}

static int version(int argc, char **argv)
{
    trm_mpi_version mpi;
    trm_mpi_version_of_library(&mpi);
    printf("trireme %s (interface %u), with %s\n", PACKAGE_VERSION, TRM_ABI, mpi.name);
    return TRM_EXIT_DONE;
}

static int help(int argc, char **argv);

static const struct {
    const char *name;
    int (*call)(int argc, char **argv); /* argv[0]: the command's name */
    const char *help;
    const char *heading; /* of the group that it begins */
} commands[] = {
    {"run", run, "run a job", "Running jobs"},
    {"each", trm_each_command, "run a command for each of many values", NULL},
    {"sbatch", trm_sbatch_command, "generate a Slurm batch script for a job", NULL},
    {"status", trm_status_command, "show a job's progress", "Watching jobs"},
    {"cases", trm_cases_command, "list a job's cases, and why some have failed", NULL},
    {"explain", trm_explain_command, "explain why a job failed, is stalled or is slow", NULL},
    {"report", trm_report_command, "write an HTML report on a job", NULL},
    {"logs", trm_logs_command, "show what a job's kernels printed", NULL},
    {"log", trm_log_command, "check the log of a job and print it", NULL},
    {"jobs", trm_jobs_command, "list the installed kernels, or show one", "Kernels and inputs"},
    {"new", trm_new_command, "create a kernel, with a Makefile and a test", NULL},
    {"test", trm_test_command, "run a job in one process, without MPI", NULL},
    {"describe", trm_describe_command, "show how input files are read", NULL},
    {"gen", trm_gen_command, "generate test input", NULL},
    {"submit", trm_submit_command, "add commands to a queue", "Queues"},
    {"serve", trm_serve_command, "run a queue's commands on this host or allocation", NULL},
    {"queue", trm_queue_list_command, "show a queue's submissions and allocations", NULL},
    {"wait", trm_wait_command, "wait for submissions, and print their output", NULL},
    {"cancel", trm_cancel_command, "cancel submissions", NULL},
    {"repair", trm_repair_command, "repeat what has failed in a queue, and all that waited for it", NULL},
    {"clean", clean, "remove a queue's ended submissions, or an output's unused results", NULL},
    {"version", version, "print the version", "About Trireme"},
    {"help", help, "list the commands, or explain one", NULL},
};
#define COMMANDS_COUNT (sizeof commands / sizeof commands[0])

static int refuse(const char *command)
{
    trm_error("unknown command '%s' (`trireme help` lists them)", command);
    return TRM_EXIT_USAGE;
}

static int help(int argc, char **argv)
{
    if (argc > 1 && strcmp(argv[1], "warnings") == 0) {
        trm_warning_names_print();
        return TRM_EXIT_DONE;
    }
    if (argc > 1 && trm_help_print(argv[1], false))
        return TRM_EXIT_DONE;
    if (argc > 1)
        return refuse(argv[1]);
    printf("Usage: trireme COMMAND [ARGUMENT]...\n");
    if (strcmp(argv[0], "-h") != 0) {
        putchar('\n');
        trm_help_print(NULL, false);
    }
    for (size_t i = 0; i < COMMANDS_COUNT; i++) {
        if (commands[i].heading)
            printf("\n%s:\n", commands[i].heading);
        printf("  %-10s %s\n", commands[i].name, commands[i].help);
    }
    printf("\n`trireme COMMAND --help` explains a command, and -h lists its common options.\n"
           "`trireme jobs JOB` lists the parameters of a job.\n");
    return TRM_EXIT_DONE;
}

/* Prints the help if -h or --help appears anywhere before "--" or ":::", which are followed by operands. */
static bool has_helped(int argc, char **argv)
{
    if (strcmp(argv[1], "submit") == 0) /* its command may have these options itself */
        return false;
    for (int i = 2; i < argc && strcmp(argv[i], "--") != 0 && strcmp(argv[i], ":::") != 0; i++) {
        bool brief = strcmp(argv[i], "-h") == 0;
        if (!brief && strcmp(argv[i], "--help") != 0)
            continue;
        if (trm_launched_number() == 0)
            trm_help_print(argv[1], brief);
        return true;
    }
    return false;
}

/* Detects write errors on stdout, such as a full disk or a closed descriptor. A closed pipe has already
 * killed the process with SIGPIPE. */
static int check_said(int code)
{
    if (fflush(stdout) == 0 && !ferror(stdout))
        return code;
    trm_error("cannot write to standard output");
    return TRM_EXIT_LAUNCH;
}

int trm_command_main(int argc, char **argv)
{
    trm_machine_restore_signals();
    trm_descriptors_ensure_stderr();
    if (!trm_tie_to_parent())
        return TRM_EXIT_INTERRUPTED;
    if (argc < 2) {
        trm_error("missing command (`trireme help` lists them)");
        return TRM_EXIT_USAGE;
    }
    const char *name = argv[1];
    if (strcmp(name, "--help") == 0 || strcmp(name, "-h") == 0)
        name = "help";
    else if (strcmp(name, "--version") == 0)
        name = "version";
    for (size_t i = 0; i < COMMANDS_COUNT; i++)
        if (strcmp(commands[i].name, name) == 0)
            return check_said(has_helped(argc, argv) ? (int)TRM_EXIT_DONE
                                                     : commands[i].call(argc - 1, argv + 1));
    return refuse(name);
}
