#include "config.h" /* system extensions, before any header of the system */

#include "cli/run/crash.h"

#include "jobs/model/names.h"
#include "jobs/trireme.h"
#include "runtime/os/fs.h"
#include "runtime/base/signals.h"
#include "jobs/protocol/launched.h"
#include "runtime/mpi/mpi_version.h"

#include <execinfo.h>
#include <fcntl.h>
#include <gnu/libc-version.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/utsname.h>
#include <unistd.h>

#define SIGNAL_STACK_BYTES 65536u
#define FRAMES_MAX 64
#define WRITE_WAIT_S 10u /* bounds a hung write: others wait for this process to die */

static const char libraries[] = "zlib"
#if HAVE_LIBDEFLATE
                                ", libdeflate"
#endif
#if HAVE_LIBLZMA
                                ", liblzma"
#endif
#if HAVE_LIBBZ2
                                ", libbz2"
#endif
    ;

typedef struct text {
    char is[2 * TRM_FS_PATH_BYTES_MAX];
    size_t len;
} text;

/* Prepared in advance: a signal handler must neither format nor allocate. */
static text path, headline, facts;

static const int numbers[] = {TRM_SIGNALS_OF_CRASH};
static struct sigaction replaced[sizeof numbers / sizeof numbers[0]];
static size_t replaced_count;

/* ---- In the handler ---------------------------------------------------------------------------------- */

static void add(text *self, const char *more)
{
    size_t len = strnlen(more, sizeof self->is - 1 - self->len);
    memcpy(self->is + self->len, more, len);
    self->len += len;
}

static void add_number(text *self, unsigned number)
{
    if (number >= 10)
        add_number(self, number / 10);
    add(self, (char[]){(char)('0' + number % 10), 0});
}

static bool put(int fd, const char *words)
{
    return write(fd, words, strlen(words)) == (ssize_t)strlen(words);
}

static bool put_report(int fd)
{
    void *frames[FRAMES_MAX];
    if (!put(fd, headline.is) || !put(fd, facts.is) ||
        !put(fd, "\n\nBack-trace, innermost first (`addr2line -f -e FILE OFFSET` names a line):\n"))
        return false;
    backtrace_symbols_fd(frames, backtrace(frames, FRAMES_MAX), fd);
    return true;
}

/* In one write: other ranks share the stream. */
static void say(const char *begin, const text *rest)
{
    static text line;
    memset(&line, 0, sizeof line);
    add(&line, begin);
    add(&line, rest->is);
    add(&line, "\n");
    put(STDERR_FILENO, line.is);
}

static void allow_to_kill(int number)
{
    sigset_t one;
    sigemptyset(&one);
    sigaddset(&one, number);
    signal(number, SIG_DFL);
    pthread_sigmask(SIG_UNBLOCK, &one, NULL);
}

static void report(int number, const siginfo_t *info)
{
    char thread[17] = "";
    alarm(WRITE_WAIT_S);
    allow_to_kill(SIGALRM);
    prctl(PR_GET_NAME, thread);
    add_number(&path, (unsigned)getpid());
    add_number(&headline, (unsigned)number);
    add(&headline, " in thread ");
    add(&headline, thread);
    if (info->si_code <= SI_USER && info->si_pid != getpid()) {
        add(&headline, TRM_CRASH_SENT_BY);
        add_number(&headline, (unsigned)info->si_pid);
    }
    say("trireme: error: ", &headline); /* first: the file system may hang, and the unwinder may crash */
    int fd = open(path.is, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd >= 0 && put_report(fd) && close(fd) == 0)
        say("trireme: the crash report is in ", &path);
    else
        put_report(STDERR_FILENO);
}

/* All signals are blocked here, but an abort() in the unwinder still enters it a second time. */
static void on_crash(int number, siginfo_t *info, void *context)
{
    static long reporter;
    long thread = syscall(SYS_gettid), first = 0;
    if (__atomic_compare_exchange_n(&reporter, &first, thread, false, __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST))
        report(number, info);
    else if (first != thread)
        sleep(WRITE_WAIT_S); /* the other thread ends the process */
    signal(number, SIG_DFL);
    raise(number); /* delivered on return, so that a core file shows the fault */
}

/* ---- Set-up ------------------------------------------------------------------------------------------ */

#define FORMAT(to, ...) (snprintf((to).is, sizeof(to).is, __VA_ARGS__), (to).len = strlen((to).is))

static void prepare(const trm_spec *spec, int rank, int argc, char **argv)
{
    struct utsname system = {.sysname = ""};
    trm_mpi_version mpi;
    uname(&system);
    trm_mpi_version_of_library(&mpi);
    /* The state of a job with --single or `-o -` is temporary; no file can be made in /dev/null. */
    FORMAT(path, "%s/" TRM_CRASH_NAME "%s-", spec->result ? "/dev/null" : spec->state_dir, system.nodename);
    if (rank < 0)
        FORMAT(headline, "Trireme's launcher crashed on %s with signal ", system.nodename);
    else
        FORMAT(headline, "Trireme's rank %d of %u crashed on %s with signal ", rank, trm_launched_count(),
               system.nodename);
    FORMAT(facts,
           "\n\nversion    " PACKAGE_VERSION " (interface %u)\n"
           "MPI        %s\n"
           "compiler   " __VERSION__ "\n"
           "libraries  glibc %s, %s\n"
           "system     %s %s %s, %ld processors\n"
           "scratch    %s\n"
           "command   ",
           TRM_ABI, mpi.name, gnu_get_libc_version(), libraries, system.sysname, system.release,
           system.machine, sysconf(_SC_NPROCESSORS_ONLN), spec->scratch_dir);
    for (int i = 0; i < argc; i++) {
        add(&facts, " ");
        add(&facts, argv[i]);
    }
}

void trm_crash_watch(const trm_spec *spec, int rank, int argc, char **argv)
{
    static char stack[SIGNAL_STACK_BYTES];
    struct sigaction action = {.sa_sigaction = on_crash, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    void *frame;
#ifdef TRM_SANITIZED
    return;
#endif
    prepare(spec, rank, argc, argv);
    backtrace(&frame, 1); /* loads the unwinder now: it allocates */
    sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = sizeof stack}, NULL);
    sigfillset(&action.sa_mask);
    for (; replaced_count < sizeof numbers / sizeof numbers[0]; replaced_count++)
        sigaction(numbers[replaced_count], &action, &replaced[replaced_count]);
}

void trm_crash_unwatch(void)
{
    for (size_t i = 0; i < replaced_count; i++)
        sigaction(numbers[i], &replaced[i], NULL);
    replaced_count = 0;
}
