#include "config.h" /* system extensions, before any header of the system */

#include "jobs/protocol/launched.h"

#include "jobs/model/options/params.h"
#include "runtime/os/child.h"
#include "runtime/host/machine.h"
#include "runtime/host/mpi_caller.h"
#include "runtime/os/process_stat.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define LINE_BYTES_MAX 1024u

const char *trm_launch_token(void)
{
    const char *token = getenv(TRM_LAUNCH_VARIABLE);
    return token && strlen(token) == TRM_LAUNCH_TOKEN_BYTES - 1 ? token : NULL;
}

bool trm_launch_has_keeper(void)
{
    return getenv(TRM_KEEPER_VARIABLE) != NULL;
}

bool trm_launch_is_watched(void)
{
    return trm_launch_token() || trm_launch_has_keeper();
}

bool trm_launch_is_local(void)
{
    return trm_launch_is_watched() && getenv(TRM_LOCAL_VARIABLE);
}

/* ---- Launcher detection ------------------------------------------------------------------------------ */

/* The variables in which launchers pass the process index and count. The first match wins: mpirun may run
 * inside an srun step, whose variables its ranks inherit. */
static const struct launcher {
    const char *mark, *number, *count;
} launchers[] = {
    {"OMPI_COMM_WORLD_RANK", "OMPI_COMM_WORLD_RANK", "OMPI_COMM_WORLD_SIZE"}, /* Open MPI's mpirun */
    {"MPI_LOCALRANKID", "PMI_RANK", "PMI_SIZE"}, /* hydra: MPICH and derivatives */
    {"SLURM_STEP_NUM_TASKS", "SLURM_PROCID", "SLURM_STEP_NUM_TASKS"},
    {"PMIX_RANK", "PMIX_RANK", NULL},
    {"PMI_RANK", "PMI_RANK", "PMI_SIZE"},
};
#define LAUNCHERS_COUNT (sizeof launchers / sizeof launchers[0])
#define SRUN (&launchers[2])

static const struct launcher *find_launcher(void)
{
    for (size_t i = 0; i < LAUNCHERS_COUNT; i++)
        if (getenv(launchers[i].mark))
            return &launchers[i];
    return NULL;
}

/* Returns 0 if the variable is unset or not a number in 1..max. */
static unsigned number_in(const char *variable, int64_t max)
{
    const char *text = variable ? getenv(variable) : NULL;
    int64_t number;
    return text && trm_parse_int(text, &number) && number > 0 && number <= max ? (unsigned)number : 0;
}

unsigned trm_launched_number(void)
{
    const struct launcher *launcher = find_launcher();
    return launcher ? number_in(launcher->number, TRM_RANKS_MAX) : 0;
}

unsigned trm_launched_count(void)
{
    const struct launcher *launcher = find_launcher();
    return launcher ? number_in(launcher->count, TRM_RANKS_MAX) : 0;
}

bool trm_launched_by_srun(void)
{
    return find_launcher() == SRUN;
}

/* ---- In a step of srun ----------------------------------------------------------------------------------
 * A step is ranks, or a shell, or a script, and all that these start inherits its environment: also the steps
 * inside it, and what sbatch submits from there. */

/* `name` ends in a job ID and a step ID. Returns false if they belong to another step. */
static bool is_of_this_step(const char *name)
{
    char step[64];
    const char *job = getenv("SLURM_JOB_ID"), *number = getenv("SLURM_STEP_ID");
    if (!name || !strchr(name, '.') || !job || !number)
        return true;
    snprintf(step, sizeof step, ".%s.%s", job, number);
    size_t len = strlen(name), step_len = strlen(step);
    return len < step_len ? strcmp(name, step + 1) == 0 : strcmp(name + len - step_len, step) == 0;
}

/* Whether srun --mpi=… joins the tasks of this step to an MPI job. */
static bool step_is_mpi(void)
{
    return (getenv("PMIX_RANK") && is_of_this_step(getenv("PMIX_NAMESPACE"))) ||
           (getenv("PMI_RANK") && is_of_this_step(getenv("PMI_JOBID")));
}

/* Whether the task is an interactive shell (srun --pty), which has a terminal and gives each command a new
 * process group. A script or container keeps its commands in its own group. */
static bool is_typed_into(pid_t task)
{
    trm_process_stat shell;
    return trm_process_stat_read(&shell, task) && shell.has_terminal && shell.group != getpgrp();
}

/* Whether the task is an sbatch script. It has no step, but inherits the step variables of the shell that
 * submitted it. */
static bool is_batch_script(pid_t task)
{
    char path[64], text[4096];
    snprintf(path, sizeof path, "/proc/%d/cmdline", (int)task);
    FILE *file = fopen(path, "re");
    if (!file)
        return false;
    size_t len = fread(text, 1, sizeof text, file);
    fclose(file);
    return memmem(text, len, "/slurm_script", sizeof "/slurm_script") != NULL;
}

static trm_launched launched_in_step(unsigned wanted)
{
    pid_t task = (pid_t)number_in("SLURM_TASK_PID", INT32_MAX);
    bool is_task = task == getpid(), is_mpi = step_is_mpi();
    if (number_in("SLURM_STEP_NUM_TASKS", INT32_MAX) == 1)
        return is_task && is_mpi && wanted <= 1 ? TRM_LAUNCHED_RANK : TRM_LAUNCHED_ALONE;
    if (!is_task && (is_typed_into(task) || is_batch_script(task)))
        return TRM_LAUNCHED_ALONE;
    return is_mpi ? TRM_LAUNCHED_RANK : TRM_LAUNCHED_COPY;
}

/* A process started by `trireme run` is a rank even if an unknown launcher (--mpirun) does not mark it as
 * one. Otherwise it would start that launcher recursively. */
trm_launched trm_launched_as(unsigned wanted)
{
    if (trm_launch_has_keeper())
        return TRM_LAUNCHED_RANK;
    if (!trm_launch_token())
        trm_mpi_caller_forget();
    const struct launcher *launcher = find_launcher();
    if (launcher && launcher != SRUN)
        return TRM_LAUNCHED_RANK;
    trm_launched launched = launcher ? launched_in_step(wanted) : TRM_LAUNCHED_ALONE;
    return launched == TRM_LAUNCHED_ALONE && trm_launch_token() ? TRM_LAUNCHED_RANK : launched;
}

/* Matches the variables that PMI and PMIx set for a rank. PMIX_MCA_* are user settings. */
static bool is_of_rank(const char *variable)
{
    return (strncmp(variable, "PMIX_", 5) == 0 && strncmp(variable, "PMIX_MCA_", 9) != 0) ||
           strncmp(variable, "PMI_", 4) == 0 || strncmp(variable, "PMI2_", 5) == 0;
}

/* Matches Slurm's job variables, but not SLURM_CONF, which locates Slurm itself. */
static bool is_of_job(const char *variable)
{
    return strncmp(variable, "SLURM", 5) == 0 && strncmp(variable, "SLURM_CONF=", 11) != 0;
}

void trm_launched_forget(void)
{
    trm_machine_forget(is_of_rank);
    setenv("SLURM_OVERLAP", "1", 0);
    if (!getenv("SLURM_JOB_ID"))
        return;
    setenv("SLURM_NO_KILL", "set", 0);   /* srun refuses "1" */
    setenv("SLURM_CPU_BIND", "none", 1); /* in a step it holds that step's masks */
}

void trm_launched_forget_job(void)
{
    trm_machine_forget(is_of_rank);
    if (getenv("SLURM_JOB_ID"))
        trm_machine_forget(is_of_job);
}

/* ---- Messages between launcher and ranks ------------------------------------------------------------- */

bool trm_launch_has_terminal(void)
{
    return trm_launch_token() && getenv(TRM_TERMINAL_VARIABLE);
}

bool trm_launch_keeps_output(void)
{
    return trm_launch_token() && getenv(TRM_KEEP_VARIABLE);
}

bool trm_launch_may_follow(void)
{
    return trm_launch_token() && getenv(TRM_RELAUNCH_VARIABLE);
}

unsigned trm_launch_coordinator(unsigned ranks)
{
    unsigned rank = trm_launch_token() ? number_in(TRM_COORDINATOR_VARIABLE, TRM_RANKS_MAX) : 0;
    return rank < ranks ? rank : ranks - 1;
}

void trm_launch_tell_keeper(const char *kind, const char *text)
{
    char packet[LINE_BYTES_MAX];
    int fd = (int)number_in(TRM_KEEPER_VARIABLE, INT32_MAX);
    if (!fd)
        return;
    snprintf(packet, sizeof packet, "%s %s", kind, text);
    send(fd, packet, strlen(packet), MSG_DONTWAIT | MSG_NOSIGNAL);
}

void trm_launch_tell(const char *kind, const char *text)
{
    const char *token = trm_launch_token();
    trm_launch_tell_keeper(kind, text);
    if (!token)
        return;
    char line[LINE_BYTES_MAX];
    int len = snprintf(line, sizeof line, "%c%s %s %s\n", TRM_LAUNCH_MARK, token, kind, text);
    if (len >= (int)sizeof line) {
        len = sizeof line - 1;
        line[len - 1] = '\n';
    }
    while (write(STDERR_FILENO, line, (size_t)len) < 0 && errno == EINTR)
        continue;
}

/* Runs in its own session, because a launcher may kill the process group of a dead rank. */
static _Noreturn void watch(pid_t rank, const char *name)
{
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    setsid();
    prctl(PR_SET_NAME, "trireme-start");
    prctl(PR_SET_PDEATHSIG, SIGHUP);
    while (getppid() == rank)
        sigwaitinfo(&all, NULL);
    trm_launch_tell("died", name);
    _exit(EXIT_SUCCESS);
}

/* An mpirun that tolerates dead ranks also does so during MPI_Init, where the other ranks then wait
 * forever. */
pid_t trm_launch_watch_begin(void)
{
    char host[256] = "", name[sizeof host + 16];
    if (!trm_launch_token())
        return 0;
    gethostname(host, sizeof host - 1);
    snprintf(name, sizeof name, "%u on %s", trm_launched_number(), host);
    pid_t rank = getpid(), watcher = fork();
    if (watcher == 0)
        watch(rank, name);
    return watcher > 0 ? watcher : 0;
}

void trm_launch_watch_end(pid_t watcher)
{
    if (!watcher)
        return;
    kill(watcher, SIGKILL);
    trm_child_reap(watcher);
}
