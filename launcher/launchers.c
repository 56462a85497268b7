#include "config.h" /* system extensions, before any header of the system */

#include "launcher/launchers.h"

#include "jobs/plan/module_files.h"
#include "jobs/protocol/launched.h"
#include "runtime/mpi/mpi_version.h"
#include "runtime/mpi/transport.h"
#include "runtime/host/allocation.h"
#include "runtime/host/environment.h"
#include "runtime/host/topology.h"
#include "runtime/host/variables.h"

#include <assert.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define ARGUMENTS_MAX 64u /* for mpirun, excluding the user's options, variables and the command */
#define TEXT_BYTES 512u   /* for those of them that are not constant */

/* ---- Arguments -------------------------------------------------------------------------------- */

struct trm_arguments {
    char **items;
    size_t count;
    char *text, *end; /* room for the arguments that are made here */
};

static void put(trm_arguments *args, const char *text)
{
    args->items[args->count++] = (char *)(uintptr_t)text;
}

/* Puts nothing if `value` is NULL. */
static void put_pair(trm_arguments *args, const char *name, const char *value)
{
    if (!value)
        return;
    put(args, name);
    put(args, value);
}

static __attribute__((format(printf, 2, 3))) const char *text_of(trm_arguments *args, const char *format, ...)
{
    va_list values;
    char *text = args->text;
    va_start(values, format);
    args->text += vsnprintf(text, (size_t)(args->end - text), format, values) + 1;
    va_end(values);
    assert(args->text <= args->end);
    return text;
}

/* Puts nothing if `count` is 0. */
static void put_count(trm_arguments *args, const char *name, uint32_t count)
{
    put_pair(args, name, count ? text_of(args, "%u", count) : NULL);
}

bool trm_launcher_has_option(const trm_options *options, const char *names)
{
    for (size_t len; *names; names += len + (names[len] == ' ')) {
        len = strcspn(names, " ");
        for (unsigned i = 0; i < options->mpirun_options_count; i++) {
            const char *option = options->mpirun_options[i], *name = option + strspn(option, "-");
            if (name == option || strncmp(name, names, len) != 0)
                continue;
            bool has_count = len == 1 && name[1] >= '0' && name[1] <= '9'; /* -N4 */
            if (!name[len] || name[len] == '=' || has_count)
                return true;
        }
    }
    return false;
}

/* ---- Open MPI --------------------------------------------------------------------------------- */

#define FORWARDED_VARIABLE "OMPI_MCA_mca_base_env_list" /* Open MPI refuses -x beside it */
/* scancel signals mpirun and its daemons too, which then kill the ranks after twice this many seconds. It is
 * less than TRM_MPIRUN_END_MS, because their own SIGTERM comes after the first half. */
#define KILL_DELAY_S "4"

/* Open MPI forwards only the variables that are named. The executors get the user's environment in packed
 * form, but the loader needs its variables when a rank starts. The user's own program may read any variable
 * then, as the constructors of OpenMP and BLAS libraries do. */
static bool is_forwarded(const trm_options *options, const char *variable)
{
    if (trm_variable_is(variable, TRM_INHERITED_VARIABLE))
        return false;
    return trm_variable_is_internal(variable) || trm_variable_is(variable, TRM_KERNEL_DIR_VARIABLE) ||
           trm_variable_is(variable, TRM_FORMAT_DIR_VARIABLE) ||
           trm_variable_is(variable, "LD_LIBRARY_PATH") || trm_variable_is(variable, "LD_PRELOAD") ||
           (options->spec.own_program && trm_variable_suits_ranks(variable));
}

static void compose_open(trm_arguments *args, const trm_options *options, const trm_mpirun_where *where)
{
    trm_mpi_version mpi;
    trm_mpi_version_of_library(&mpi);
    /* Without ULFM, Open MPI 5 terminates all ranks when a connection to another host breaks. PMIx reports
     * the dead ranks. */
    if (mpi.by_prrte && trm_transport_mpi_has_ulfm())
        put_pair(args, "--with-ft", "ulfm");
    else
        put(args, "--enable-recovery");
    put(args, "--oversubscribe");
    put_pair(args, "--bind-to", "none");
    put_pair(args, "--host", where->hosts);
    put_pair(args, "--hostfile", where->hostfile);
    bool has_list = getenv(FORWARDED_VARIABLE);
    for (char **at = environ; at && *at && !has_list; at++)
        if (is_forwarded(options, *at)) /* names only: a value would show in `ps` */
            put_pair(args, "-x", text_of(args, "%.*s", (int)strcspn(*at, "="), *at));
    if (where->per_host)
        put_pair(args, "--map-by", text_of(args, "ppr:%u:node", where->per_host));
    else
        put_count(args, "-np", where->ranks);
}

static void extend_forwarded(const trm_options *options, const char *list)
{
    const char *delimiter = getenv(FORWARDED_VARIABLE "_delimiter");
    char *text = NULL;
    size_t len;
    FILE *out = open_memstream(&text, &len);
    if (!out)
        return;
    fputs(list, out);
    for (char **at = environ; *at; at++)
        if (is_forwarded(options, *at))
            fprintf(out, "%s%.*s", delimiter ? delimiter : ";", (int)strcspn(*at, "="), *at);
    if (fclose(out) == 0)
        setenv(FORWARDED_VARIABLE, text, 1);
    free(text);
}

/* Whether mpirun runs on this host alone, with nothing of the user's that could ask for a device. */
static bool is_plain_and_local(const trm_options *options, const trm_mpirun_where *where)
{
    if (where->hosts || where->hostfile || trm_allocation_system() != TRM_BATCH_NONE)
        return false;
    if (getenv("OMPI_MCA_orte_default_hostfile") || getenv("PRTE_MCA_prte_default_hostfile"))
        return false;
    if (options->spec.gpus || trm_spec_serves(&options->spec)) /* the ranks look for GPUs */
        return false;
    return !options->mpirun_options_count && !getenv(TRM_WRAPPED_VARIABLE);
}

/* Reading the PCI bus and loading hwloc's plugins take a fifth of mpirun's start. The executors get the
 * environment as it was before. */
static void skip_devices(void)
{
    if (getenv("HWLOC_XMLFILE") || getenv("HWLOC_SYNTHETIC") || getenv("HWLOC_FSROOT") ||
        getenv("HWLOC_CPUID_PATH"))
        return; /* a list of components would override these */
    setenv("HWLOC_COMPONENTS", "-linuxio,-x86", 0);
    setenv("HWLOC_PLUGINS_PATH", "/dev/null", 0);
}

/* With more ranks than slots, Open MPI assumes that cores are short and gives up the core at every poll. */
static void prepare_open(const trm_options *options, const trm_mpirun_where *where)
{
    if (is_plain_and_local(options, where))
        skip_devices();
    if (where->per_host > 1)
        setenv("OMPI_MCA_mpi_yield_when_idle", "0", 0);
    if (where->per_host)
        trm_slurm_cover_all_hosts();
    if (trm_allocation_system() != TRM_BATCH_NONE)
        setenv("OMPI_MCA_odls_base_sigkill_timeout", KILL_DELAY_S, 0);
    if (getenv(FORWARDED_VARIABLE))
        extend_forwarded(options, getenv(FORWARDED_VARIABLE));
}

/* In recovery mode Open MPI's mpirun exits with 0 up to version 4, and with a rank's status from 5 on. srun
 * and PALS exit with the highest status of a rank, which is above 128 after a signal. */
static bool has_other_status(int wait_status, int result)
{
    return !WIFEXITED(wait_status) || (WEXITSTATUS(wait_status) != 0 && WEXITSTATUS(wait_status) != result);
}

/* ---- Hydra ------------------------------------------------------------------------------------ */

/* By default hydra does not bind ranks, allows oversubscription and forwards the environment. */
static void compose_hydra(trm_arguments *args, const trm_options *options, const trm_mpirun_where *where)
{
    put(args, "-disable-auto-cleanup");
    if (where->machinefile) {
        put_pair(args, "-machinefile", where->machinefile);
    } else {
        put_pair(args, "-hosts", where->hosts);
        put_pair(args, "-f", where->hostfile);
    }
    put_count(args, "-ppn", where->per_host);
    put_count(args, "-np", where->per_host ? 0 : where->ranks);
}

/* In an allocation Intel MPI ignores -ppn by default. Hydra would copy this host's name over the one that
 * Slurm sets on each. */
static void prepare_hydra(const trm_options *options, const trm_mpirun_where *where)
{
    if (where->per_host)
        setenv("I_MPI_JOB_RESPECT_PROCESS_PLACEMENT", "0", 0);
    unsetenv("SLURMD_NODENAME");
    unsetenv("SLURM_TOPOLOGY_ADDR");
}

/* Hydra combines all statuses, and dies of SIGPIPE when it reports exits to a host whose own ranks have
 * already exited. */
static bool hydra_failed(int wait_status, int result)
{
    return !WIFEXITED(wait_status) && WTERMSIG(wait_status) != SIGPIPE;
}

/* ---- srun ------------------------------------------------------------------------------------- */

/* The step gets all of the job's CPUs and GPUs on its hosts, and the ranks divide them. */
static void compose_srun(trm_arguments *args, const trm_options *options, const trm_mpirun_where *where)
{
    trm_mpi_version mpi;
    trm_mpi_version_of_library(&mpi);
    if (!getenv("SLURM_MPI_TYPE") || getenv("SLURM_STEP_ID")) /* in a step it is that step's, not a setting */
        put(args, text_of(args, "--mpi=%s", trm_mpi_srun_plugin(&mpi)));
    put(args, "--kill-on-bad-exit=0");
    put(args, "--no-kill");
    put(args, "--wait=0");
    put(args, "--cpu-bind=none");
    put(args, "--export=ALL");
    if (trm_allocation_system() == TRM_BATCH_SLURM) /* otherwise it would ask for one CPU per host */
        put(args, "--overcommit");
    bool uses_all = where->ranks >= where->hosts_count;
    put_pair(args, "--nodelist", where->hosts);
    put_pair(args, "--nodelist", where->hostfile);
    put_count(args, "--nodes", uses_all ? where->hosts_count : where->ranks);
    put_count(args, "--ntasks", where->ranks);
    put_count(args, "--ntasks-per-node", where->per_host);
}

/* srun reads its options from variables too, and sbatch, salloc and an outer srun set them for tasks of
 * another shape. A label or a file for the output would hide the ranks' marked lines, and one for the input
 * the request to stop. */
static void prepare_srun(const trm_options *options, const trm_mpirun_where *where)
{
    static const char *const shape[] = {
        "SLURM_CPUS_PER_TASK",   "SRUN_CPUS_PER_TASK",    "SLURM_TRES_PER_TASK",  "SLURM_CPUS_PER_GPU",
        "SLURM_GPUS_PER_TASK",   "SLURM_GPU_BIND",        "SLURM_TRES_BIND",      "SLURM_MEM_BIND",
        "SLURM_NTASKS_PER_NODE", "SLURM_NTASKS_PER_CORE", "SLURM_NTASKS_PER_GPU", "SLURM_NTASKS_PER_TRES",
        "SLURM_DISTRIBUTION",    "SLURM_EXACT",           "SLURM_EXCLUSIVE",      "SLURM_HINT"};
    static const char *const others[] = {"SLURM_LABELIO",   "SLURM_STDOUTMODE", "SLURM_STDERRMODE",
                                         "SLURM_STDINMODE", "SRUN_INPUT",       "SRUN_OUTPUT",
                                         "SRUN_ERROR",      "SLURM_BCAST"};
    for (size_t i = 0; where->ranks && i < sizeof shape / sizeof shape[0]; i++)
        unsetenv(shape[i]);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        unsetenv(others[i]);
    if (!trm_launcher_has_option(options, "cpu-bind cpu_bind"))
        setenv(TRM_UNBOUND_VARIABLE, "1", 1);
}

/* ---- PALS and others -------------------------------------------------------------------------- */

/* By default PALS starts one rank in all, from a copy of the program that cannot find its library. */
static void compose_pals(trm_arguments *args, const trm_options *options, const trm_mpirun_where *where)
{
    put(args, "--no-transfer");
    put(args, "--no-abort-on-failure");
    put_pair(args, "--cpu-bind", "none");
    put(args, "--envall");
    put_pair(args, "--hosts", where->hosts);
    put_pair(args, "--hostfile", where->hostfile);
    put_count(args, "-n", where->ranks);
    if (where->ranks && where->hosts_count)
        put_count(args, "--ppn", (where->ranks - 1) / where->hosts_count + 1);
}

static void prepare_pals(const trm_options *options, const trm_mpirun_where *where)
{
    unsetenv("PALS_LABEL"); /* it would hide the ranks' marked lines */
}

static void compose_unknown(trm_arguments *args, const trm_options *options, const trm_mpirun_where *where)
{
    put_count(args, "-np", where->per_host ? 0 : where->ranks);
}

static bool was_killed(int wait_status, int result)
{
    return !WIFEXITED(wait_status);
}

/* ---- The table -------------------------------------------------------------------------------- */

/* Open MPI's mpirun and srun kill the ranks on SIGTERM. Hydra and PALS forward it. PALS also forwards SIGHUP,
 * of which the ranks die. Ranks of MPICH ignore SIGUSR1. */
const trm_launcher trm_launchers[TRM_LAUNCHER_KINDS] = {
    {.kind = TRM_LAUNCHER_UNKNOWN,
     .name = "mpirun",
     .stop_signal = SIGTERM,
     .end_signal = SIGKILL,
     .failed = was_killed,
     .compose = compose_unknown},
    {.kind = TRM_LAUNCHER_OPEN,
     .name = "mpirun",
     .stop_signal = SIGUSR1,
     .end_signal = SIGTERM,
     .failed = has_other_status,
     .prepare = prepare_open,
     .compose = compose_open},
    {.kind = TRM_LAUNCHER_HYDRA,
     .name = "mpirun",
     .stop_signal = SIGTERM,
     .end_signal = SIGKILL,
     .host_format = TRM_HOSTS_FOR_HYDRA,
     .failed = hydra_failed,
     .prepare = prepare_hydra,
     .compose = compose_hydra},
    {.kind = TRM_LAUNCHER_SRUN,
     .name = "srun",
     .stop_signal = TRM_STOP_BY_INPUT,
     .end_signal = SIGTERM,
     .host_format = TRM_HOSTS_NAMES,
     .needs_ranks = true,
     .has_helper = true,
     .failed = has_other_status,
     .prepare = prepare_srun,
     .compose = compose_srun},
    {.kind = TRM_LAUNCHER_PALS,
     .name = "mpiexec",
     .stop_signal = SIGTERM,
     .end_signal = SIGHUP,
     .host_format = TRM_HOSTS_NAMES,
     .needs_ranks = true,
     .failed = has_other_status,
     .prepare = prepare_pals,
     .compose = compose_pals},
    {.kind = TRM_LAUNCHER_LOCAL,
     .name = "the rank",
     .stop_signal = SIGTERM,
     .end_signal = SIGKILL,
     .failed = was_killed},
};

char **trm_launcher_arguments(const trm_launcher *self, const char *path, const trm_options *options,
                              const trm_mpirun_where *where, const char *program, int argc, char **argv)
{
    size_t room = ARGUMENTS_MAX + options->mpirun_options_count + (size_t)argc + 1, text_bytes = TEXT_BYTES;
    for (char **at = environ; at && *at; at++, room += 2)
        text_bytes += strcspn(*at, "=") + 1;
    trm_arguments args = {.items = calloc(1, room * sizeof *args.items + text_bytes)};
    if (!args.items)
        return NULL;
    args.text = (char *)(args.items + room);
    args.end = args.text + text_bytes;
    if (self->compose) {
        put(&args, path);
        self->compose(&args, options, where);
    }
    for (unsigned i = 0; i < options->mpirun_options_count; i++)
        put(&args, options->mpirun_options[i]);
    put(&args, program);
    if (!options->spec.own_program)
        put(&args, "run");
    for (int i = 1; i < argc; i++)
        put(&args, argv[i]);
    return args.items;
}
