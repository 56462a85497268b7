#include "config.h" /* system extensions, before any header of the system */

#include "runtime/os/child.h"

#include "runtime/base/clock.h"
#include "runtime/base/signals.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#define SLICE_MS 100u   /* the most that one suspension costs of a time limit */
#define EXIT_POLL_MS 1u /* between the hang-up of the pipe and the exit */

/* Returns in both processes; self->pid is 0 in the child. `child_end`: 0 if the child reads, 1 if it writes.
 */
static bool fork_with_pipe(trm_child *self, int child_end)
{
    int ends[2];
    if (pipe2(ends, O_CLOEXEC))
        return false;
    fflush(NULL);
    pid_t pid = fork();
    int error = errno, own = pid == 0 ? child_end : 1 - child_end;
    close(ends[1 - own]);
    if (pid < 0)
        close(ends[own]);
    else
        *self = (trm_child){.pid = pid, .fd = ends[own]};
    errno = error;
    return pid >= 0;
}

bool trm_child_start(trm_child *self, trm_child_main *call, const void *context)
{
    pid_t parent = getpid();
    if (!fork_with_pipe(self, 1))
        return false;
    if (self->pid)
        return true;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    _exit(getppid() == parent ? call(self->fd, context) : 1);
}

bool trm_child_isolate(void)
{
    setpgid(0, 0);
    int null = open("/dev/null", O_RDWR);
    return null >= 0 && dup2(null, STDIN_FILENO) >= 0 && dup2(null, STDOUT_FILENO) >= 0 &&
           dup2(null, STDERR_FILENO) >= 0;
}

/* Returns whether `fd` has become ready within one slice, and charges the time to *left_ms. */
static bool poll_slice(int fd, short events, uint64_t slice_ms, uint64_t *left_ms)
{
    uint64_t ms = *left_ms < slice_ms ? *left_ms : slice_ms, begin_ms = trm_clock_now_ns() / TRM_NS_PER_MS;
    int ready = poll(&(struct pollfd){.fd = fd, .events = events}, 1, (int)ms);
    uint64_t took_ms = trm_clock_now_ns() / TRM_NS_PER_MS - begin_ms;
    *left_ms -= ready != 0 && took_ms < ms ? took_ms : ms;
    return ready > 0;
}

/* A child that cannot be waited for, because SIGCHLD is ignored, has exited too. */
static bool has_exited(const trm_child *self)
{
    siginfo_t info = {0};
    return waitid(P_PID, (id_t)self->pid, &info, WEXITED | WNOHANG | WNOWAIT) != 0 || info.si_pid != 0;
}

ssize_t trm_child_read(const trm_child *self, void *out, size_t len, uint64_t *left_ms)
{
    while (*left_ms) {
        if (!poll_slice(self->fd, POLLIN, SLICE_MS, left_ms))
            continue;
        ssize_t got = read(self->fd, out, len);
        if (got >= 0 || errno != EINTR)
            return got < 0 ? 0 : got;
    }
    return -1;
}

bool trm_child_wait(const trm_child *self, uint64_t timeout_ms)
{
    int fd = self->fd;
    while (!has_exited(self)) {
        if (!timeout_ms)
            return false;
        if (poll_slice(fd, 0, fd < 0 ? EXIT_POLL_MS : SLICE_MS, &timeout_ms))
            fd = -1;
    }
    return true;
}

int trm_child_end(trm_child *self, uint64_t timeout_ms)
{
    bool exited = trm_child_wait(self, timeout_ms);
    kill(-self->pid, SIGKILL);
    if (!exited)
        kill(self->pid, SIGKILL);
    int status = trm_child_wait(self, TRM_CHILD_KILL_MS) ? trm_child_reap(self->pid) : -1;
    close(self->fd);
    *self = (trm_child){.fd = -1};
    return exited ? status : -1;
}

bool trm_child_start_follower(trm_child *self, trm_child_main *call, const void *context)
{
    static const int ignored[] = {TRM_SIGNALS_OF_STOP, SIGPIPE};
    if (!fork_with_pipe(self, 0))
        return false;
    if (self->pid)
        return true;
    setsid();
    for (size_t i = 0; i < sizeof ignored / sizeof ignored[0]; i++)
        signal(ignored[i], SIG_IGN);
    _exit(call(self->fd, context));
}

void trm_child_await_parent(int fd, short events)
{
    while (poll(&(struct pollfd){.fd = fd, .events = events}, 1, -1) < 1)
        continue;
}

int trm_child_reap(pid_t pid)
{
    int status = -1;
    while (waitpid(pid, &status, 0) < 0 && errno == EINTR)
        continue;
    return status;
}

[[noreturn]] void trm_child_end_like(int how)
{
    if (WIFSIGNALED(how)) {
        signal(WTERMSIG(how), SIG_DFL);
        raise(WTERMSIG(how));
    }
    _exit(WEXITSTATUS(how));
}

[[noreturn]] void trm_child_exit_within(uint64_t timeout_ms)
{
    const struct itimerval once = {.it_value = {.tv_sec = (time_t)(timeout_ms / 1000),
                                                .tv_usec = (suseconds_t)(timeout_ms % 1000 * 1000)}};
    sigset_t alarm_only;
    sigemptyset(&alarm_only);
    sigaddset(&alarm_only, SIGALRM);
    signal(SIGALRM, SIG_IGN); /* discards an alarm of the user's that is pending */
    setitimer(ITIMER_REAL, &once, NULL);
    signal(SIGALRM, SIG_DFL);
    sigprocmask(SIG_UNBLOCK, &alarm_only, NULL);
    exit(EXIT_SUCCESS);
}

void trm_child_describe_exit(char out[TRM_CHILD_EXIT_TEXT_BYTES], int how, uint64_t timeout_ms)
{
    char room[TRM_SIGNAL_NAME_BYTES];
    if (WIFEXITED(how))
        snprintf(out, TRM_CHILD_EXIT_TEXT_BYTES, "an exit handler ended with status %d", WEXITSTATUS(how));
    else if (WTERMSIG(how) == SIGALRM)
        snprintf(out, TRM_CHILD_EXIT_TEXT_BYTES, "an exit handler did not end within %g s (--io-timeout)",
                 (double)timeout_ms / 1000);
    else
        snprintf(out, TRM_CHILD_EXIT_TEXT_BYTES, "an exit handler died of %s",
                 trm_signal_name(WTERMSIG(how), room));
}
