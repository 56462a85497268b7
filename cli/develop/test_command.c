/* Runs the kernel twice, in strict and in plain mode (trial.h), and compares the results. The strict run
 * is in this process, so it is the one that a debugger and the user see. The plain run is in a child of
 * the keeper: a process forked before any user code runs, which removes all files however this process
 * ends.
 *
 *     test ──┬─ strict run ─ result on standard output ─▶ go ─┐           ┌▶ compare ─ end
 *            └─ keeper ─ waits ───────────────────────────────┴ plain run ┴ waits, removes files
 *
 * The keeper also starts further runs: with several partitions, and with a task that is interrupted. */
#include "config.h" /* system extensions, before any header of the system */

#include "cli/develop/test_command.h"

#include "cli/develop/result_difference.h"
#include "cli/develop/shared_writes.h"
#include "cli/develop/steady_files.h"
#include "jobs/model/exit_code.h"
#include "jobs/model/names.h"
#include "runtime/os/child.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/host/environment.h"
#include "runtime/os/fs.h"
#include "runtime/base/signals.h"
#include "cli/args/borrowed_options.h"
#include "cli/args/help.h"
#include "cli/args/kernels.h"
#include "cli/args/options.h"
#include "cli/develop/trial.h"
#include "cli/args/usage.h"
#include "runtime/os/stack_limit.h"
#include "workers/executor/slots.h"
#include "workers/task/task_process.h"

#include <dlfcn.h>
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define PRELOAD_VARIABLE "TRIREME_PRELOADED" /* the sanitizer that was put first in LD_PRELOAD */
#define KERNEL_BYTES_MAX (1u << 30)
#define FAULT_STACK_BYTES (64u * 1024u)

/* A run that the keeper starts. */
typedef struct request {
    bool plain, keeps_states;
    uint32_t partitions;
    uint64_t stops_at, whole; /* as `progress` and `whole` of trm_saving_trial */
} request;

static trm_board board; /* progress of the strict run; signal handlers read it */

typedef struct test {
    trm_options options;
    char dir[PATH_MAX], strict[PATH_MAX + 16], other[PATH_MAX + 16];
    pid_t keeper;
    int keeper_fd;
    trm_trial trial;
} test;

/* ---- The command line ----------------------------------------------------------------------- */

/* Puts the output in the temporary directory, so that standard input is saved there too (pipes.h). */
static trm_status read_options(test *self, int argc, char **argv, trm_err *err)
{
    const char *tmp = getenv("TMPDIR");
    char output[PATH_MAX];
    trm_fs_path(self->dir, "%s/trireme-test-%016" PRIx64, tmp && tmp[0] ? tmp : "/tmp", trm_clock_entropy());
    trm_fs_path(output, "%s/out", self->dir);
    char **args = calloc((size_t)argc + 3, sizeof *args);
    if (!args)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the options");
    args[0] = argv[0];
    args[1] = (char[]){"-o"};
    args[2] = output;
    memcpy(args + 3, argv + 1, ((size_t)argc - 1) * sizeof *args);
    trm_options *options = &self->options;
    trm_status status = trm_options_read(options, argc + 2, args, false, err);
    free(args);
    if (status != TRM_OK || options->help)
        return status;
    const char *const *given = (const char *const *)argv + 1;
    status = trm_borrowed_options_check(TRM_IN_TEST, given, argc - 1, err);
    if (status != TRM_OK)
        return status;
    trm_diag_configure(options->spec.quiet ? TRM_DIAG_ERROR : TRM_DIAG_INFO, -1);
    return trm_kernel_find(&options->spec, err);
}

/* ---- Sanitizers ------------------------------------------------------------------------------- */

/* The address and thread sanitizers must be loaded first. If the kernel needs one, re-executes this program
 * with it preloaded. */
static void begin_with_sanitizer(const char *kernel_path, char **argv)
{
    static const char *const names[] = {"libasan.so", "libtsan.so"}, *const marks[] = {"__asan_init",
                                                                                       "__tsan_init"};
    const char *before = getenv("LD_PRELOAD");
    char *preload = NULL;
    uint8_t *kernel;
    size_t len;
    if (trm_fs_read_whole(trm_fs_posix(), kernel_path, KERNEL_BYTES_MAX, &kernel, &len, NULL) != TRM_OK)
        return; /* the loader reports the error */
    for (unsigned i = 0; i < 2; i++) {
        const char *name = memmem(kernel, len, names[i], strlen(names[i]));
        if (!name || (before && strstr(before, names[i])) || dlsym(RTLD_DEFAULT, marks[i]))
            continue;
        if (asprintf(&preload, "%s%s%s", name, before ? ":" : "", before ? before : "") < 0)
            break;
        setenv("LD_PRELOAD", preload, 1);
        setenv(PRELOAD_VARIABLE, name, 1);
        execv("/proc/self/exe", argv);
        free(preload);
    }
    free(kernel);
}

/* Gives the kernel and its programs the environment that they have in a real run. */
static void enter_environment(void)
{
    const char *preload = getenv("LD_PRELOAD"), *sanitizer = getenv(PRELOAD_VARIABLE);
    if (preload && sanitizer && strncmp(preload, sanitizer, strlen(sanitizer)) == 0) {
        const char *rest = preload + strlen(sanitizer);
        if (*rest)
            setenv("LD_PRELOAD", rest + 1, 1);
        else
            unsetenv("LD_PRELOAD");
    }
    unsetenv(PRELOAD_VARIABLE);
    trm_environment_enter();
    trm_slots_enter(&(trm_slots){.local_ranks = 1, .cores = 1}, 0);
}

/* The path is absolute, because a kernel may change its directory. */
static bool enter_scratch(const char *dir)
{
    char path[PATH_MAX], absolute[PATH_MAX];
    trm_fs_path(path, "%s/scratch", dir);
    return mkdir(path, 0700) == 0 && realpath(path, absolute) && setenv("TRIREME_SCRATCH", absolute, 1) == 0;
}

/* ---- The keeper, and the plain run --------------------------------------------------------------- */

static void set_signals(void (*handler)(int))
{
    static const int numbers[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        signal(numbers[i], handler);
}

/* Saves the run's messages in a file, which is shown only on failure. */
static _Noreturn void run_again(test *self, const request *asked)
{
    char words[PATH_MAX];
    trm_err err = {0};
    trm_board here = {0};
    set_signals(SIG_DFL);
    trm_fs_path(words, "%s/words", self->dir);
    if (!freopen(words, "we", stderr) || dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
        _exit(TRM_EXIT_LAUNCH);
    trm_trial trial = {.spec = &self->options.spec,
                       .dir = self->other,
                       .plain = asked->plain,
                       .board = &here,
                       .partitions = asked->partitions,
                       .saving = {.state_dir = asked->keeps_states ? self->dir : NULL,
                                  .progress = asked->stops_at,
                                  .whole = asked->whole}};
    trm_fs_remove_tree(trm_fs_posix(), self->other, NULL);
    trm_status status = trm_trial_run(&trial, &err);
    if (status != TRM_OK)
        trm_error("%s", err.text);
    fflush(stdout);
    _exit((int)trm_exit_code_of(status));
}

static _Noreturn void keep(test *self, int fd)
{
    request asked;
    set_signals(SIG_IGN);
    while (recv(fd, &asked, sizeof asked, MSG_WAITALL) == (ssize_t)sizeof asked) {
        pid_t child = fork();
        if (child == 0)
            run_again(self, &asked);
        int how = child > 0 ? trm_child_reap(child) : -1;
        if (send(fd, &how, sizeof how, MSG_NOSIGNAL) < 0)
            break;
    }
    trm_fs_remove_tree(trm_fs_posix(), self->dir, NULL);
    _exit(0);
}

static trm_status start_keeper(test *self, trm_err *err)
{
    int fds[2];
    if (mkdir(self->dir, 0700))
        return trm_err_errno(err, TRM_EIO, errno, "the directory '%s' cannot be created (TMPDIR)", self->dir);
    if (!enter_scratch(self->dir)) {
        int error = errno;
        trm_fs_remove_tree(trm_fs_posix(), self->dir, NULL);
        return trm_err_errno(err, TRM_EIO, error, "cannot create a directory in '%s' (TMPDIR)", self->dir);
    }
    /* The watcher knows scratch by the prefix and six further letters. */
    trm_fs_path(self->strict, "%s/" TRM_SCRATCH_PREFIX "strict", self->dir);
    trm_fs_path(self->other, "%s/" TRM_SCRATCH_PREFIX "second", self->dir);
    fflush(NULL);
    self->keeper = socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) ? -1 : fork();
    if (self->keeper < 0) {
        int error = errno;
        trm_fs_remove_tree(trm_fs_posix(), self->dir, NULL);
        return trm_err_errno(err, TRM_ELAUNCH, error, "cannot start a second process");
    }
    if (self->keeper == 0) {
        close(fds[0]);
        keep(self, fds[1]);
    }
    close(fds[1]);
    self->keeper_fd = fds[0];
    return TRM_OK;
}

static void end_keeper(const test *self)
{
    close(self->keeper_fd);
    trm_child_reap(self->keeper);
}

static trm_status keep_pipe(int fd, const char *path, trm_err *err)
{
    char piece[65536];
    ssize_t got = 0;
    FILE *kept = fopen(path, "we");
    while (kept && (got = read(fd, piece, sizeof piece)) > 0)
        fwrite(piece, 1, (size_t)got, kept);
    bool whole = kept && got == 0 && !ferror(kept);
    if (kept && fclose(kept))
        whole = false;
    return whole ? TRM_OK
                 : trm_err_set(err, TRM_EINPUT, "cannot read standard input or save it in '%s'", path);
}

static trm_status keep_pipes(const trm_spec *spec, trm_err *err)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    trm_status status = TRM_OK;
    for (unsigned i = 0; spec->stdin_path && i <= spec->more_pipes && status == TRM_OK; i++) {
        trm_spec_pipe_path(spec, i, path, sizeof path);
        status = keep_pipe(spec->pipes[i], path, err);
    }
    return status;
}

/* ---- The strict run -------------------------------------------------------------------------------- */

static void say_place(const char *what, const char *more)
{
    char line[sizeof board.place + 300];
    int len = snprintf(line, sizeof line, "trireme: error: the kernel %s%s in %s task %u", what, more,
                       trm_stage_kind_name(board.kind), board.number);
    bool by_rows = board.place_unit == TRM_PLACE_ROW;
    if (board.place[0])
        len += snprintf(line + len, sizeof line - (size_t)len, ", at %s %llu of %s", by_rows ? "row" : "byte",
                        (unsigned long long)board.place_offset + by_rows, board.place);
    line[len] = '\n';
    if (write(STDERR_FILENO, line, (size_t)len + 1) < 0)
        return;
}

/* Reports where the kernel crashed; the process then dies of the same signal. */
static void on_fault(int number, siginfo_t *info, void *context)
{
    char room[TRM_SIGNAL_NAME_BYTES];
    if (board.began_ns && number == SIGSEGV && trm_stack_overflow_bytes(context))
        say_place("died of SIGSEGV, ", "a stack overflow (" TRM_STACK_REMEDY ")");
    else if (board.began_ns)
        say_place("died of ", trm_signal_name(number, room));
}

static void on_exit_of_kernel(void)
{
    if (!board.began_ns || trm_task_process_is_exiting())
        return;
    say_place("called exit instead of returning", "");
    _exit(TRM_EXIT_FAILED);
}

/* Keeps a sanitizer's signal handlers, which give more detail. */
static void watch_faults(void)
{
    static const int numbers[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT};
    static char stack[FAULT_STACK_BYTES];
    sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = sizeof stack}, NULL);
    struct sigaction action = {.sa_sigaction = on_fault,
                               .sa_flags = (int)SA_RESETHAND | SA_SIGINFO | SA_ONSTACK},
                     before;
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        if (sigaction(numbers[i], NULL, &before) == 0 && before.sa_handler == SIG_DFL)
            sigaction(numbers[i], &action, NULL);
    atexit(on_exit_of_kernel);
    trm_stack_limit_note();
}

static trm_status print_file(const char *dir, const char *name, FILE *to, trm_err *err)
{
    char path[PATH_MAX];
    uint8_t *bytes;
    size_t len;
    trm_fs_path(path, "%s/%s", dir, name);
    trm_status status = trm_fs_read_whole(trm_fs_posix(), path, SIZE_MAX / 2, &bytes, &len, err);
    if (status != TRM_OK)
        return status;
    fwrite(bytes, 1, len, to);
    free(bytes);
    return TRM_OK;
}

/* Sends both the kernel's stdout and its stderr to standard error. */
static trm_status run_strictly(test *self, trm_err *err)
{
    int out = dup(STDOUT_FILENO);
    if (out < 0 || dup2(STDERR_FILENO, STDOUT_FILENO) < 0)
        return trm_err_errno(err, TRM_EIO, errno, "standard output and error must be open");
    watch_faults();
    self->trial = (trm_trial){.spec = &self->options.spec, .dir = self->strict, .board = &board};
    int watch = trm_shared_writes_watch();
    trm_status status = trm_trial_run(&self->trial, err);
    trm_shared_writes_advise(watch);
    fflush(stdout);
    dup2(out, STDOUT_FILENO);
    close(out);
    if (status == TRM_OK)
        status = print_file(self->strict, "result", stdout, err);
    fflush(stdout);
    if (status == TRM_OK && !self->options.spec.quiet)
        status = print_file(self->strict, "totals", stderr, err);
    if (status == TRM_OK && !self->options.spec.quiet)
        status = print_file(self->strict, "files", stderr, err);
    return status;
}

/* ---- The comparison ------------------------------------------------------------------------------------ */

static const char *boxes_advice(const test *self)
{
    if (!self->trial.has_boxes)
        return "";
    return "; that run also cut the arrays into other boxes: if the kernel needs whole rows, set .whole";
}

/* Returns the run's wait status, or -1. Shows its messages unless that is 0. */
static int run_in_keeper(const test *self, request asked)
{
    int how = -1;
    if (write(self->keeper_fd, &asked, sizeof asked) < 0 ||
        TEMP_FAILURE_RETRY(read(self->keeper_fd, &how, sizeof how)) < 0)
        how = -1;
    if (how != 0)
        print_file(self->dir, "words", stderr, NULL);
    return how;
}

typedef struct comparison {
    bool only_totals, in_any_order;
    const char *name; /* of the file that differs */
    trm_result_difference found;
} comparison;

/* Compares the keeper's last run with the strict one. */
static trm_status compare(const test *self, comparison *it, trm_err *err)
{
    static const char *const names[] = {"result", "totals"};
    trm_status status = TRM_OK;
    for (size_t i = it->only_totals; i < 2 && status == TRM_OK && !it->found.differs; i++) {
        it->name = names[i];
        status = trm_results_compare(&it->found, (const char *[]){self->strict, self->other}, it->name,
                                     it->in_any_order, err);
    }
    return status;
}

/* Each interruption ends the process, so that what the state lacks is really lost. */
static trm_status check_interruptions(const test *self, trm_err *err)
{
    const uint64_t whole = self->trial.saving.reached, stops[] = {1, 2, whole / 2 + 1, whole, 0};
    char states[PATH_MAX];
    comparison it = {0};
    for (size_t i = 0; i < sizeof stops / sizeof stops[0]; i++)
        if (run_in_keeper(self, (request){.keeps_states = true, .stops_at = stops[i], .whole = whole}) != 0)
            return trm_err_set(
                err, TRM_EKERNEL,
                "the kernel fails when a task saves itself and goes on in a new process: it "
                "must use its state, which must hold no pointers, and keep the files that it goes on from");
    if (access(trm_fs_path(states, "%s/" TRM_TASK_STATES_NAME, self->dir), F_OK) != 0)
        return trm_err_set(err, TRM_EKERNEL,
                           "the kernel never saves: call trm_save when trm_save_due returns true");
    trm_status status = compare(self, &it, err);
    if (!it.found.differs)
        return status;
    return trm_err_set(
        err, TRM_EKERNEL,
        "the %s changes from '%s' to '%s' when a task goes on from its saved state: give trm_save all that "
        "the rest depends on, including random generators and static variables",
        it.name, it.found.line[0], it.found.line[1]);
}

/* Call it after the plain run. */
static trm_status check_files_and_saving(const test *self, trm_err *err)
{
    trm_writer steady = {0};
    trm_status status = TRM_OK;
    trm_steady_files_find(&steady, (const char *[]){self->strict, self->other});
    if (self->trial.saving.reached)
        status = check_interruptions(self, err);
    if (self->trial.saving.reached && status == TRM_OK)
        trm_steady_files_check(&steady, self->other);
    trm_writer_close(&steady);
    return status;
}

/* Only a warning, because a program may be meant for one partition. */
static trm_status check_partitions(const test *self, trm_err *err)
{
    static const char advice[] = "a data set is read partition by partition, so go by its keys, or for "
                                 "trm_side_matrix make its writer .dense";
    comparison it = {.only_totals = self->trial.is_binary, .in_any_order = true};
    if (run_in_keeper(self, (request){.partitions = TRM_TRIAL_PARTITIONS}) != 0) {
        trm_warn("the kernel fails with %u partitions: %s", TRM_TRIAL_PARTITIONS, advice);
        return TRM_OK;
    }
    trm_status status = compare(self, &it, err);
    if (it.found.differs)
        trm_warn("the %s depends on the partitions: '%s' with one, but '%s' with %u; %s", it.name,
                 it.found.line[0], it.found.line[1], TRM_TRIAL_PARTITIONS, advice);
    return status;
}

static trm_status compare_plainly(const test *self, trm_err *err)
{
    comparison it = {.only_totals = self->trial.has_doubles};
    trm_status status = compare(self, &it, err);
    if (!it.found.differs)
        return status;
    return trm_err_set(err, TRM_EKERNEL,
                       "the %s depends on how the input is divided: '%s' with %u map tasks and "
                       "combining, but '%s' with %s and no combining%s%s",
                       it.name, it.found.line[0], self->trial.tasks, it.found.line[1],
                       self->trial.keeps_tasks ? "those tasks in reverse order" : "one map task",
                       self->trial.has_driver ? " (or on a global that the driver has changed: tasks "
                                                "see only its changes to TRM_PARAM parameters)"
                                              : "",
                       boxes_advice(self));
}

static trm_status check_plainly(const test *self, trm_err *err)
{
    char room[TRM_SIGNAL_NAME_BYTES];
    int how = run_in_keeper(self, (request){.plain = true});
    if (how == 0)
        return compare_plainly(self, err);
    return trm_err_set(
        err, TRM_EKERNEL, "the kernel fails when each input is one map task and nothing is combined%s%s%s",
        how > 0 && WIFSIGNALED(how) ? ": it dies of " : "",
        how > 0 && WIFSIGNALED(how) ? trm_signal_name(WTERMSIG(how), room) : "", boxes_advice(self));
}

int trm_test_command(int argc, char **argv)
{
    static test self; /* static, so a sanitizer does not report its contents as leaks */
    trm_err err = {0};
    trm_status status = read_options(&self, argc, argv, &err);
    if (status == TRM_OK && self.options.help) {
        trm_help_print("test", false);
        trm_options_close(&self.options);
        return TRM_EXIT_DONE;
    }
    if (status == TRM_OK) {
        begin_with_sanitizer(self.options.spec.kernel_path, argv - 1);
        trm_borrowed_options_warn(TRM_IN_TEST, (const char *const *)argv + 1, argc - 1);
        enter_environment();
        status = start_keeper(&self, &err);
    }
    if (status == TRM_OK) {
        status = keep_pipes(&self.options.spec, &err);
        if (status == TRM_OK)
            status = run_strictly(&self, &err);
        if (status == TRM_OK)
            status = check_plainly(&self, &err);
        if (status == TRM_OK)
            status = check_files_and_saving(&self, &err);
        if (status == TRM_OK && self.trial.sees_partitions)
            status = check_partitions(&self, &err);
        end_keeper(&self);
    }
    if (status != TRM_OK)
        trm_error("%s", err.text);
    if (status == TRM_EUSAGE)
        trm_help_hint("test");
    trm_options_close(&self.options);
    return (int)trm_exit_code_of(status);
}
