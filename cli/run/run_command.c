#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/run_command.h"

#include "jobs/model/exit_code.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/host/machine.h"
#include "runtime/host/slurm_memory.h"
#include "runtime/os/file_calls.h"
#include "cli/run/crash.h"
#include "cli/run/default_store.h"
#include "cli/run/kernel_probe.h"
#include "cli/run/under_mpirun.h"
#include "runtime/host/allocation.h"
#include "runtime/mpi/process_manager.h"
#include "launcher/deadline.h"
#include "cli/args/declared_help.h"
#include "cli/args/help.h"
#include "cli/args/kernels.h"
#include "launcher/launch.h"
#include "jobs/protocol/launched.h"
#include "inspect/export/metrics.h"
#include "launcher/rendezvous.h"
#include "cli/args/options.h"
#include "cli/run/reuse_member.h"
#include "rank/rank.h"
#include "runtime/os/watchdog.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FEW_RANKS 8u /* on one host */

/* Whether this process prints the error. Usage and launch errors are the same everywhere, so only the first
 * process prints them. But a kernel may be missing on just one host. That must be the case if our launcher
 * started this rank, since the launcher found the kernel. */
static bool speaks(trm_status status)
{
    bool everywhere = status == TRM_EUSAGE || status == TRM_ELAUNCH;
    if (trm_launch_is_watched() && !everywhere)
        return true;
    return trm_under_mpirun_speaks() || !everywhere;
}

static int refuse(trm_status status, const char *command, const trm_err *err)
{
    int code = (int)trm_exit_code_of(status);
    if (!speaks(status))
        return code;
    unsigned number = trm_launched_number();
    char text[16], host[256] = "";
    gethostname(host, sizeof host - 1);
    if (number == 0)
        trm_error("%s", err->text);
    else
        trm_error("rank %u on %s: %s", number, host, err->text);
    if (status == TRM_EUSAGE)
        fprintf(stderr, "`%s --help` shows the options.\n", command);
    snprintf(text, sizeof text, "%d", code);
    trm_launch_tell("result", text);
    return code;
}

/* mpirun passes on no descriptor but the standard ones. */
static trm_status check_pipes(const trm_options *options, trm_launched launched, trm_err *err)
{
    const trm_spec *spec = &options->spec;
    if ((!spec->result && !spec->stdin_path) || trm_launch_is_watched())
        return TRM_OK;
    if (launched != TRM_LAUNCHED_ALONE && spec->stdin_path && (spec->pipes[0] || spec->more_pipes))
        return trm_err_set(
            err, TRM_EUSAGE,
            "under mpirun or srun, only standard input can be a pipe: save the others to files");
    if (launched != TRM_LAUNCHED_ALONE && !trm_rendezvous_is_possible())
        return trm_err_set(err, TRM_EUSAGE,
                           "%s works only if trireme starts mpirun itself: leave out mpirun or srun",
                           trm_spec_is_passed_on(spec) ? "-o -"
                           : spec->result              ? "--single"
                                                       : "standard input, '-',");
    /* The next file opened would reuse a closed descriptor's number. */
    for (unsigned i = 0; spec->stdin_path && i <= spec->more_pipes; i++)
        if (fcntl(spec->pipes[i], F_GETFD) < 0)
            return spec->pipes[i]
                       ? trm_err_set(err, TRM_EINPUT, "input '/dev/fd/%d' is not open", spec->pipes[i])
                       : trm_err_set(err, TRM_EINPUT, "standard input is closed");
    if (trm_spec_is_passed_on(spec) && fcntl(STDOUT_FILENO, F_GETFD) < 0)
        return trm_err_set(err, TRM_EOUTPUT, "standard output is closed");
    return TRM_OK;
}

/* Each rank would have to ask Slurm's controller, so many on a host do so only if much memory is at stake.
 * What srun has inherited is the true limit of its step. */
static bool may_ask_for_memory(void)
{
    uint32_t local_rank, local_ranks;
    if (trm_launch_token() || trm_launched_by_srun())
        return false;
    trm_memory_bound memory = trm_machine_memory();
    trm_machine_local_rank(&local_rank, &local_ranks);
    return memory.bytes < memory.without_variables_bytes / (local_ranks > FEW_RANKS ? 2 : 1);
}

static int be_rank(trm_options *options)
{
    if (may_ask_for_memory())
        trm_slurm_memory_forget_inherited();
    options->spec.overwrite &= !trm_launch_keeps_output();
    options->spec.began_wall_ms = trm_clock_wall_ms();
    trm_deadline_take(options, options->spec.began_wall_ms, trm_clock_now_ns());
    return trm_rank_run(options);
}

static int be_keeper(const trm_options *options, int argc, char **argv)
{
    const trm_spec *spec = &options->spec;
    const char *shared = spec->output_dir;
    int code;
    if (trm_launched_by_srun() && !trm_manager_is_slurm_pmi2() && trm_launched_count() > 1 &&
        trm_launched_number() == 0 && !spec->quiet)
        trm_info(
            "srun may end the job when a rank dies; use `trireme run` without srun in front to survive that");
    if (trm_spec_is_passed_on(spec))
        shared = NULL;
    if ((spec->result || spec->stdin_path) && trm_under_mpirun_divide(options, shared, TRM_DIGEST_JOB, &code))
        return code;
    return trm_under_mpirun_launch(options, argc, argv);
}

static int be_launcher(trm_options *options, int argc, char **argv)
{
    /* Only an allocation tells the cores of several hosts. */
    if (!options->ranks && trm_allocation_system() != TRM_BATCH_NONE)
        options->shuffles = trm_job_shuffles(&options->spec);
    trm_watchdog_start(trm_spec_io_timeout_ms(&options->spec), TRM_EXIT_LAUNCH, TRM_EXIT_INTERRUPTED,
                       STDERR_FILENO, TRM_IO_TIMEOUT_HINT);
    int code = trm_launch(options, argc, argv);
    trm_watchdog_stop();
    return code;
}

static int start(trm_options *options, int argc, char **argv, trm_launched launched, trm_metrics *metrics)
{
    int code;
    trm_crash_watch(&options->spec, trm_launch_is_watched() ? (int)trm_launched_number() : -1, argc, argv);
    if (!trm_launch_is_watched() && trm_launched_number() == 0)
        trm_metrics_begin(metrics, options->metrics, &options->spec);
    if (trm_launch_is_watched())
        code = be_rank(options);
    else if (launched == TRM_LAUNCHED_RANK)
        code = be_keeper(options, argc, argv);
    else
        code = be_launcher(options, argc, argv);
    return code;
}

static bool chooses_store(const trm_options *options, trm_launched launched)
{
    if (trm_launch_is_watched() || !trm_default_store_is_possible(&options->spec))
        return false;
    return launched == TRM_LAUNCHED_ALONE || trm_rendezvous_is_possible();
}

static int choose_store(trm_options *options, int argc, char **argv, const char *command,
                        trm_metrics *metrics)
{
    trm_default_store store;
    int code;
    if (trm_under_mpirun_divide(options, options->spec.output_dir, TRM_DIGEST_JOB, &code))
        return code;
    trm_default_store_open(&store, &options->spec);
    if (store.is_used) {
        trm_options stored = *options;
        stored.spec.reuse.dir = store.path;
        stored.spec.reuse.is_default = true;
        code = trm_reuse_member_run(&stored, argc, argv, command, trm_run_job);
    } else {
        code = start(options, argc, argv, trm_launched_as(options->ranks), metrics);
    }
    trm_default_store_close(&store);
    return code;
}

int trm_run_job(int argc, char **argv, const char *command, bool own_program)
{
    static trm_file_calls calls; /* a hung thread may outlive this function */
    trm_options options;
    trm_err err = {0};
    int code = TRM_EXIT_DONE;
    trm_metrics metrics = {0}; /* the first process writes them for all ranks */
    trm_declared own = trm_declared_get();
    if (own_program && !own.job) {
        trm_error("this program declares no job: TRM_JOB(name, …)");
        return TRM_EXIT_REFUSED;
    }
    trm_file_calls_record(&calls);
    trm_status status = trm_options_read(&options, argc, argv, own_program, &err);
    if (status == TRM_OK && options.help) {
        if (trm_launched_number() == 0)
            own_program ? trm_options_print_own_help(command, &own, strcmp(argv[argc - 1], "-h") == 0)
                        : (void)trm_help_print("run", false);
    } else {
        trm_launched launched = trm_launched_as(options.ranks);
        if (status == TRM_OK)
            status = trm_under_mpirun_check(launched, &err);
        if (status == TRM_OK)
            status = check_pipes(&options, launched, &err);
        if (status == TRM_OK)
            status = trm_kernel_find(&options.spec, &err);
        if (status != TRM_OK)
            code = refuse(status, command, &err);
        else if (trm_reuse_dispatch_awaits_member(&options.spec))
            code = trm_reuse_member_run(&options, argc, argv, command, trm_run_job);
        else if (chooses_store(&options, launched))
            code = choose_store(&options, argc, argv, command, &metrics);
        else
            code = start(&options, argc, argv, launched, &metrics);
        trm_metrics_end(&metrics, code);
        trm_crash_unwatch();
    }
    trm_options_close(&options);
    return code;
}

int trm_run_command(int argc, char **argv, const char *command, bool own_program)
{
    return trm_under_mpirun_end(trm_run_job(argc, argv, command, own_program));
}
