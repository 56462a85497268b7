/* Prepares a newly forked child of the supervisor to run user code. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/executor.h"

#include "runtime/base/diag.h"
#include "runtime/host/environment.h"
#include "runtime/os/stack_limit.h"
#include "workers/executor/memory_cap.h"
#include "workers/task/shortage.h"
#include "workers/task/task_process.h"
#include "workers/executor/slots.h"
#include "runtime/host/machine.h"
#include "runtime/os/descriptors.h"
#include "workers/task/rounds/dropped_text.h"

#include <dlfcn.h>
#include <errno.h>
#include <execinfo.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <unistd.h>

#define SIGNAL_STACK_BYTES 65536u /* unwinding needs stack space */
#define BACKTRACE_MAX 32
#define STATM_FIELDS 6u
#define OOM_SCORE "500" /* the OOM killer should pick an executor, not a rank */

/* ---- Descriptors and signals --------------------------------------------------- */

/* Sets up the descriptors: 0 /dev/null, 1 and 2 the kernels' output, 3 orders, 4 wake-ups, 5 the loader.
 * First duplicates them above that range, so they do not overwrite each other. */
static void keep_own_descriptors(trm_executor_args *args)
{
    int null_fd = open("/dev/null", O_RDONLY);
    int own[] = {null_fd, args->output_fd, args->output_fd, args->order_fd, args->wake_fd, args->loader_fd};
    int count = TRM_EXECUTOR_LOADER_FD + (args->role != TRM_EXECUTOR_PLAIN);
    for (int i = 0; i < count; i++) {
        own[i] = fcntl(own[i], F_DUPFD, count); /* no higher: the limit of descriptors may be low */
        if (own[i] < 0)
            _exit(127);
    }
    for (int i = 0; i < count; i++)
        if (dup2(own[i], i) < 0)
            _exit(127);
    static const int kept[] = {0, 1, 2, 3, 4, 5};
    trm_descriptors_keep_only(kept, (unsigned)count);
    /* A program that a kernel starts gets the three standard ones only. */
    for (int fd = TRM_EXECUTOR_ORDER_FD; fd < count; fd++)
        fcntl(fd, F_SETFD, FD_CLOEXEC);
    args->output_fd = STDERR_FILENO;
    args->order_fd = TRM_EXECUTOR_ORDER_FD;
    args->wake_fd = TRM_EXECUTOR_WAKE_FD;
}

static void reset_signals(void)
{
    struct sigaction action = {.sa_handler = SIG_DFL};
    for (int number = 1; number < NSIG; number++)
        sigaction(number, &action, NULL); /* fails for SIGKILL, SIGSTOP and libc's own */
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, NULL);
}

/* ---- Limits --------------------------------------------------------------------- */

/* Reads /proc/self/statm, in pages: field 2 is resident memory, 3 its file-backed or shared part, 6 data and
 * stack. Called from signal handlers. */
static void note_memory(trm_fault *out)
{
    char text[256];
    int fd = open("/proc/self/statm", O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    ssize_t len = read(fd, text, sizeof text - 1);
    close(fd);
    uint64_t pages[STATM_FIELDS] = {0};
    unsigned field = 0;
    for (ssize_t i = 0; i < len && field < STATM_FIELDS; i++) {
        if (text[i] == ' ')
            field++;
        else if (text[i] >= '0' && text[i] <= '9')
            pages[field] = pages[field] * 10 + (uint64_t)(text[i] - '0');
    }
    uint64_t page_bytes = (uint64_t)getpagesize();
    out->data_bytes = pages[5] * page_bytes;
    out->used_bytes = pages[1] > pages[2] ? (pages[1] - pages[2]) * page_bytes : 0;
}

uint64_t trm_executor_data_limit_bytes(uint64_t memory_bytes)
{
#ifdef TRM_SANITIZED
    (void)memory_bytes;
    return 0;
#else
    return memory_bytes + TRM_EXECUTOR_SLACK_BYTES;
#endif
}

static void set_limits(const trm_executor_args *args)
{
    struct rlimit core = {0, 0};
    if (trm_spec_serves(args->place.spec)) /* a submitter may ask for core files */
        getrlimit(RLIMIT_CORE, &core);
    core.rlim_cur = 0;
    setrlimit(RLIMIT_CORE, &core);
    trm_machine_raise_files(); /* a merge has many runs open */
    if (!args->is_watched && args->role == TRM_EXECUTOR_PLAIN && trm_spec_limits_memory(args->place.spec))
        trm_memory_cap_set(trm_executor_data_limit_bytes(args->place.memory_bytes));
    int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
    if (fd >= 0) {
        if (write(fd, OOM_SCORE, strlen(OOM_SCORE)) < 0)
            trm_debug("oom_score_adj: %s", strerror(errno)); /* nothing depends on it */
        close(fd);
    }
}

void trm_executor_settle(trm_executor_args *args)
{
    /* The parent may have died between the fork and the prctl. */
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != args->parent)
        _exit(0);
    char name[16];
    snprintf(name, sizeof name, "trireme-x%u", args->place.executor);
    prctl(PR_SET_NAME, name);
    /* Keeps lines printed before a crash. A stream that has been used changes mode only with a new buffer. */
    static char line[BUFSIZ];
    setvbuf(stdout, line, _IOLBF, sizeof line);
    if (args->role != TRM_EXECUTOR_LOADER)
        trm_channels_keep_only(&args->channels, args->place.executor);
}

void trm_executor_prepare(trm_executor_args *args)
{
    trm_executor_settle(args);
    setpgid(0, 0); /* so the kernel's children are killed with the executor */
    reset_signals();

    trm_err err;
    trm_status bound = trm_topology_bind(args->topology, args->grain, args->place.executor, &err);
    keep_own_descriptors(args);
    if (bound)
        trm_warn("%s; it runs unbound", err.text);
    /* While a topology exists, hwloc loads no further plugins, such as those that find a kernel's GPUs. */
    if (!args->place.spec->queue.dir) {
        trm_topology_destroy((trm_topology *)(uintptr_t)args->topology);
        args->topology = NULL;
    }
    set_limits(args);
    if (args->slots)
        trm_slots_choose_environment(args->slots, args->place.executor);
    trm_environment_enter();
    if (args->slots && !trm_spec_serves(args->place.spec)) /* else each command gets its own */
        trm_slots_enter(args->slots, args->place.executor);
    if (args->place.run_store)
        setenv("TRIREME_SCRATCH", args->place.run_store, 1);
}

/* ---- Kernel crashes and exits ------------------------------------------------------ */

static trm_fault *noted; /* in the channel */
static pid_t noting_pid; /* a child that a kernel forks is not this executor */

static bool is_noted(void)
{
    return noted && (getpid() == noting_pid || trm_task_process_is_running());
}

static void note(int number, uint64_t address, int error)
{
    if (!is_noted())
        return;
    note_memory(noted);
    noted->refused = error == ENOMEM;
    noted->shortage = trm_shortage_measure(error);
    noted->address = address;
    __atomic_store_n(&noted->signal, (uint32_t)number, __ATOMIC_RELEASE);
}

/* Whether the frame belongs to this library. */
static bool is_own(void *frame)
{
    Dl_info self, other;
    return dladdr((void *)(uintptr_t)is_own, &self) && dladdr(frame, &other) &&
           self.dli_fbase == other.dli_fbase;
}

/* Prints the kernel's frames and the innermost frame, omitting this library and the program's start-up code.
 * Prints all frames if none is identifiably the kernel's, as when it is linked into one file with this
 * library. */
static void print_stack(void *const *frames, int count)
{
    int end = count, others = 0;
    while (end > 0 && !is_own(frames[end - 1]))
        end--;
    for (int i = 0; i < end; i++)
        others += !is_own(frames[i]);
    if (!others) {
        backtrace_symbols_fd(frames, count, STDERR_FILENO);
        return;
    }
    for (int i = 0; i < end; i++)
        if (i == 0 || !is_own(frames[i]))
            backtrace_symbols_fd(frames + i, 1, STDERR_FILENO);
}

/* Prints the stack, then re-raises the signal, which stays blocked until the handler returns. */
static void on_fault(int number, siginfo_t *info, void *context)
{
    int error = errno;
    if (number == SIGSEGV)
        trm_dropped_text_check(info->si_addr);
    if (is_noted() && number == SIGSEGV)
        noted->stack_bytes = trm_stack_overflow_bytes(context);
    note(number, (uint64_t)(uintptr_t)info->si_addr, error);
    static const char title[] = "stack, innermost first: `addr2line -f -e FILE OFFSET` names a line\n";
    void *frames[BACKTRACE_MAX];
    int count = backtrace(frames, BACKTRACE_MAX), at = 0;
    while (at < count && frames[at++] != __builtin_return_address(0))
        continue; /* skip sanitizer frames, this handler and the signal frame */
    if (at < count && write(STDERR_FILENO, title, sizeof title - 1) > 0)
        print_stack(frames + at, count - at);
    signal(number, SIG_DFL);
    raise(number);
}

static void on_exit_called(void)
{
    if (!is_noted())
        return;
    int error = errno;
    note(0, 0, error);
    noted->called_exit = 1;
}

void trm_executor_watch_faults(trm_fault *fault)
{
    bool is_installed = noting_pid; /* then the handlers that `load` has set must stay */
    noted = fault;
    noting_pid = getpid();
    if (is_installed)
        return;
    atexit(on_exit_called);
    trm_stack_limit_note();
    static char stack[SIGNAL_STACK_BYTES];
    stack_t alternative = {.ss_sp = stack, .ss_size = sizeof stack};
    void *frame;
    backtrace(&frame, 1); /* loads the unwinder now: it allocates */
    sigaltstack(&alternative, NULL);
    static const int numbers[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT};
    struct sigaction action = {.sa_sigaction = on_fault, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    sigemptyset(&action.sa_mask);
    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++)
        sigaction(numbers[i], &action, NULL);
    trm_dropped_text_allow(on_fault);
}
