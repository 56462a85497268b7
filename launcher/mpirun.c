#include "config.h" /* system extensions, before any header of the system */

#include "launcher/mpirun.h"

#include "runtime/base/diag.h"
#include "runtime/os/child.h"
#include "runtime/base/clock.h"
#include "runtime/host/environment.h"
#include "runtime/os/fs.h"
#include "runtime/host/instances.h"
#include "runtime/host/machine.h"
#include "runtime/host/topology.h"
#include "launcher/find_mpirun.h"
#include "jobs/protocol/launched.h"
#include "runtime/os/descriptors.h"
#include "runtime/os/process_stat.h"
#include "runtime/os/shared_files.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <libgen.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define GROUP_LOOK_MS 50

/* ---- Environment --------------------------------------------------------------------------------- */

static trm_status check_root(trm_err *err)
{
    if (geteuid() != 0 || (getenv("OMPI_ALLOW_RUN_AS_ROOT") && getenv("OMPI_ALLOW_RUN_AS_ROOT_CONFIRM")))
        return TRM_OK;
    return trm_err_set(err, TRM_ELAUNCH,
                       "Open MPI's mpirun does not run as root unless OMPI_ALLOW_RUN_AS_ROOT=1 and "
                       "OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1 are set in the environment");
}

/* The ranks divide the available cores themselves. These MPIs bind ranks in MPI_Init by default, and have no
 * option to disable that. */
static void leave_cores(void)
{
    setenv("I_MPI_PIN", "0", 0);           /* Intel MPI */
    setenv("MV2_ENABLE_AFFINITY", "0", 0); /* MVAPICH */
}

/* ---- Starting --------------------------------------------------------------------------------- */

/* Waits up to TRM_MPIRUN_END_MS for mpirun's process group to empty. Discards its output meanwhile: without a
 * reader, mpirun would die of SIGPIPE before it has removed its files. */
static bool group_ends(const trm_mpirun_process *process)
{
    struct pollfd fds[] = {{.fd = process->out_fd, .events = POLLIN},
                           {.fd = process->err_fd, .events = POLLIN}};
    uint64_t until_ns = trm_clock_now_ns() + TRM_MPIRUN_END_MS * TRM_NS_PER_MS;
    char bytes[4096];
    while (kill(-process->pid, 0) == 0) {
        if (trm_clock_now_ns() >= until_ns)
            return false;
        poll(fds, 2, GROUP_LOOK_MS);
        for (unsigned i = 0; i < 2; i++)
            if (fds[i].revents && read(fds[i].fd, bytes, sizeof bytes) <= 0)
                fds[i].fd = -1;
    }
    return true;
}

/* The guard is a member of mpirun's process group, so the group's ID cannot be reused while it waits. Its
 * name must not match `pkill trireme`. */
static _Noreturn void be_guard(const trm_mpirun *self, const trm_mpirun_process *process, int lifeline_fd)
{
    const int kept[] = {lifeline_fd, process->out_fd, process->err_fd};
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    prctl(PR_SET_NAME, "trm-guard");
    trm_descriptors_keep_only(kept, 3);
    trm_child_await_parent(lifeline_fd, 0);
    setpgid(0, 0);
    kill(-process->pid, self->launcher->end_signal);
    if (!group_ends(process))
        kill(-process->pid, SIGKILL);
    trm_mpirun_remove_files(self, process->pid);
    _exit(EXIT_SUCCESS);
}

/* Waits for a byte on `lifeline`, which says that the guard exists. */
static _Noreturn void be_mpirun(const trm_mpirun *self, const trm_mpirun_where *where, char **args,
                                const int lifeline[2], int out_fd, int err_fd)
{
    sigset_t none;
    char byte;
    close(lifeline[1]);
    if (read(lifeline[0], &byte, 1) != 1)
        _exit(TRM_MPIRUN_UNSTARTED);
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
    signal(SIGPIPE, SIG_DFL);
    trm_machine_raise_files(); /* mpirun has pipes to every rank and hangs on a low limit */
    trm_launched_forget();
    leave_cores();
    if (self->launcher->prepare)
        self->launcher->prepare(self->options, where);
    signal(SIGUSR2, SIG_IGN); /* LSF sends it to all processes, and hydra would die of it */
    int in_fd = self->launcher->stop_signal == TRM_STOP_BY_INPUT ? lifeline[0] : open("/dev/null", O_RDONLY);
    if (in_fd >= 0 && dup2(in_fd, STDIN_FILENO) >= 0 && dup2(out_fd, STDOUT_FILENO) >= 0 &&
        dup2(err_fd, STDERR_FILENO) >= 0)
        execv(args[0], args);
    _exit(TRM_MPIRUN_UNSTARTED);
}

static void end_child(pid_t pid)
{
    if (pid <= 0)
        return;
    kill(pid, SIGKILL);
    while (waitpid(pid, NULL, 0) < 0 && errno == EINTR)
        continue;
}

/* Returns false with errno set. */
static bool fork_both(const trm_mpirun *self, const trm_mpirun_where *where, char **args,
                      trm_mpirun_process *process, const int lifeline[2], int out_fd, int err_fd)
{
    fflush(NULL);
    process->pid = fork();
    if (process->pid == 0)
        be_mpirun(self, where, args, lifeline, out_fd, err_fd);
    if (process->pid < 0 || setpgid(process->pid, process->pid))
        return false;
    process->guard = fork();
    if (process->guard == 0)
        be_guard(self, process, lifeline[0]);
    return process->guard > 0 && !setpgid(process->guard, process->pid) && write(lifeline[1], "", 1) == 1;
}

static trm_status start(const trm_mpirun *self, const trm_mpirun_where *where, char **args,
                        trm_mpirun_process *out, trm_err *err)
{
    int output[2] = {-1, -1}, errors[2] = {-1, -1}, lifeline[2] = {-1, -1};
    bool piped = !pipe2(output, O_CLOEXEC) && !pipe2(errors, O_CLOEXEC) && !pipe2(lifeline, O_CLOEXEC);
    trm_mpirun_process process = {.out_fd = output[0], .err_fd = errors[0], .lifeline_fd = lifeline[1]};
    bool started = piped && fork_both(self, where, args, &process, lifeline, output[1], errors[1]);
    int error = errno;
    close(output[1]);
    close(errors[1]);
    close(lifeline[0]);
    if (started) {
        *out = process;
        return TRM_OK;
    }
    end_child(process.guard);
    end_child(process.pid);
    close(output[0]);
    close(errors[0]);
    close(lifeline[1]);
    return trm_err_errno(err, TRM_ELAUNCH, error, "cannot start %s", args[0]);
}

void trm_mpirun_end_guard(trm_mpirun_process *process)
{
    if (!process->guard)
        return;
    end_child(process->guard);
    close(process->lifeline_fd);
    process->guard = 0;
}

void trm_mpirun_leave_to_guard(trm_mpirun_process *process)
{
    assert(process->pid && process->guard);
    close(process->lifeline_fd);
    process->pid = process->guard = 0;
}

/* Under strace, a suspended process has the state 't'. In a call to a file server it has 'D', and stops only
 * when the call returns. */
static bool may_be_suspended(pid_t pid)
{
    char state = trm_process_state(pid);
    if (state == 'R' || state == 'S')
        return false;
    return !trm_process_traces_itself(pid);
}

/* SIGCONT discards a pending SIGSTOP, so a tracer that is just attaching would wait for ever. The address
 * sanitizer's leak check attaches to each rank that exits. */
static void wake(const trm_instance *process, void *token)
{
    if (strcmp(trm_instance_value(process, TRM_LAUNCH_VARIABLE), token) != 0)
        return;
    if (may_be_suspended(process->pid))
        kill(process->pid, SIGCONT);
}

void trm_mpirun_wake_ranks(void)
{
    const char *token = trm_launch_token();
    if (token)
        trm_instances_visit(wake, (void *)(uintptr_t)token);
}

/* Prefers the path by which this program was invoked: it may be valid on other hosts even if its symlink
 * target is not. */
static trm_status find_program(char out[PATH_MAX], trm_err *err)
{
    const char *called = (const char *)(uintptr_t)getauxval(AT_EXECFN);
    if (called && called[0] == '/' && strlen(called) < PATH_MAX) {
        memcpy(out, called, strlen(called) + 1);
        return TRM_OK;
    }
    ssize_t len = readlink("/proc/self/exe", out, PATH_MAX - 1);
    if (len <= 0)
        return trm_err_errno(err, TRM_ELAUNCH, errno, "this program's own path cannot be read");
    out[len] = 0;
    return TRM_OK;
}

static bool is_in_allocation(void)
{
    return getenv("SLURM_JOB_ID") || getenv("PBS_JOBID") || getenv("LSB_JOBID") || getenv("PE_HOSTFILE") ||
           getenv("FLUX_URI");
}

static bool asks_for_ranks(const trm_options *options)
{
    bool has_hostfile = getenv("OMPI_MCA_orte_default_hostfile") ||
                        getenv("PRTE_MCA_prte_default_hostfile") || getenv("HYDRA_HOST_FILE") ||
                        getenv("I_MPI_HYDRA_HOST_FILE");
    return has_hostfile || options->ranks || options->hosts || options->hostfile || options->mpirun ||
           options->mpirun_options_count || options->spec.voters > 1 || options->spec.replicas > 1;
}

bool trm_mpirun_wants_one_host(const trm_options *options)
{
    return !is_in_allocation() && !asks_for_ranks(options);
}

bool trm_mpirun_is_local(const trm_options *options)
{
    return trm_mpirun_wants_one_host(options) && sysconf(_SC_NPROCESSORS_ONLN) <= TRM_EXECUTORS_MAX;
}

static trm_status init_local(trm_mpirun *self, trm_err *err)
{
    self->launcher = &trm_launchers[TRM_LAUNCHER_LOCAL];
    if (setenv(TRM_LOCAL_VARIABLE, "1", 1))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the environment");
    return find_program(self->path, err);
}

static trm_status init_mpirun(trm_mpirun *self, trm_err *err)
{
    const trm_options *options = self->options;
    trm_launcher_kind kind;
    unsetenv(TRM_LOCAL_VARIABLE);
    trm_status status = trm_find_mpirun(options->mpirun, self->path, &kind, err);
    if (status != TRM_OK && !asks_for_ranks(options)) {
        trm_warn("the job runs as one rank, on this host only: %s", err->text);
        return init_local(self, err);
    }
    for (int i = 1; i < self->argc; i++)
        if (strcmp(self->argv[i], ":") == 0)
            return trm_err_set(err, TRM_EUSAGE,
                               "mpirun treats ':' as the end of a command: write --OPTION=: or ./:");
    if (status != TRM_OK)
        return status;
    self->launcher = &trm_launchers[kind];
    self->is_script = options->mpirun && trm_is_script(self->path);
    if (kind == TRM_LAUNCHER_UNKNOWN && (options->hosts || options->hostfile))
        return trm_err_set(err, TRM_ELAUNCH,
                           "%s belongs to an unknown MPI, so Trireme cannot pass hosts to it; give them "
                           "with --mpirun-option",
                           self->path);
    return kind == TRM_LAUNCHER_OPEN ? check_root(err) : TRM_OK;
}

trm_status trm_mpirun_init(trm_mpirun *self, const trm_options *options, int argc, char **argv, trm_err *err)
{
    trm_mpi_version mpi;
    trm_mpi_version_of_library(&mpi);
    self->family = mpi.family;
    self->options = options;
    self->argc = argc;
    self->argv = argv;
    self->is_script = false;
    unsetenv(TRM_UNBOUND_VARIABLE);
    trm_status status = trm_mpirun_is_local(options) ? init_local(self, err) : init_mpirun(self, err);
    trm_environment_mark_wrapper(self->is_script);
    if (status == TRM_OK)
        status = trm_environment_pack(err);
    return status == TRM_OK ? find_program(self->program, err) : status;
}

trm_status trm_mpirun_start(const trm_mpirun *self, const trm_mpirun_where *where, trm_mpirun_process *out,
                            trm_err *err)
{
    char **args = trm_launcher_arguments(self->launcher, self->path, self->options, where, self->program,
                                         self->argc, self->argv);
    if (!args)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the arguments of mpirun");
    trm_status status = start(self, where, args, out, err);
    free(args);
    return status;
}

/* Escapes `text` for glob(). Truncates it if it is too long. */
static void escape(const char *text, char out[PATH_MAX])
{
    size_t len = 0;
    for (; *text && len + 2 < PATH_MAX; text++) {
        if (strchr("*?[\\", *text))
            out[len++] = '\\';
        out[len++] = *text;
    }
    out[len] = 0;
}

/* Open MPI 4 creates ompi.HOST.UID/pid.PID, and Open MPI 5 prterun.HOST.PID.UID. Each holds a few
 * megabytes. */
void trm_mpirun_remove_files(const trm_mpirun *self, pid_t pid)
{
    static const char *const variables[] = {"TMPDIR", "TEMP", "TMP"}; /* in mpirun's search order */
    const char *dir = NULL;
    char escaped[PATH_MAX], pattern[PATH_MAX];
    glob_t found = {.gl_pathc = 0};
    for (size_t i = 0; !dir && i < sizeof variables / sizeof variables[0]; i++)
        dir = getenv(variables[i]);
    unsigned user = (unsigned)geteuid();
    dir = dir ? dir : "/tmp";
    if (self->launcher->kind != TRM_LAUNCHER_OPEN)
        return;
    escape(dir, escaped);
    glob(trm_fs_path(pattern, "%s/ompi.*.%u/pid.%d", escaped, user, (int)pid), GLOB_NOSORT, NULL, &found);
    trm_fs_path(pattern, "%s/prterun.*.%d.%u", escaped, (int)pid, user);
    glob(pattern, GLOB_NOSORT | GLOB_APPEND, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        struct stat about;
        if (trm_shared_stat(found.gl_pathv[i], false, &about) || about.st_uid != geteuid())
            continue;
        trm_fs_remove_tree(trm_fs_posix(), found.gl_pathv[i], NULL);
        char *parent = dirname(found.gl_pathv[i]);
        if (strncmp(parent + strlen(dir), "/ompi.", 6) == 0)
            rmdir(parent); /* succeeds only if it is now empty */
    }
    globfree(&found);
}
