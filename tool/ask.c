#include "config.h" /* system extensions, before any header of the system */

#include "tool/ask.h"

#include "runtime/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

static _Noreturn void be_asked(char *const argv[], int out_fd)
{
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    setpgid(0, 0);
    int null = open("/dev/null", O_RDWR);
    if (null >= 0 && dup2(null, STDIN_FILENO) >= 0 && dup2(out_fd, STDOUT_FILENO) >= 0 &&
        dup2(null, STDERR_FILENO) >= 0)
        execvp(argv[0], argv);
    _exit(127);
}

/* Returns false on a timeout. */
static bool read_answer(int fd, uint64_t wait_ms, char *out, size_t out_bytes)
{
    uint64_t now_ns = trm_clock_now_ns(), until_ns = now_ns + wait_ms * TRM_NS_PER_MS;
    size_t len = 0;
    for (; now_ns < until_ns; now_ns = trm_clock_now_ns()) {
        struct pollfd readable = {.fd = fd, .events = POLLIN};
        if (poll(&readable, 1, (int)((until_ns - now_ns) / TRM_NS_PER_MS + 1)) <= 0)
            continue;
        ssize_t got = read(fd, out + len, out_bytes - 1 - len);
        if (got < 0 && errno == EINTR)
            continue;
        if (got <= 0) /* also when `out` is full */
            return true;
        len += (size_t)got;
        out[len] = 0;
    }
    return false;
}

bool trm_ask(char *const argv[], uint64_t wait_ms, char *out, size_t out_bytes)
{
    int ends[2];
    out[0] = 0;
    if (pipe2(ends, O_CLOEXEC))
        return false;
    pid_t asked = fork();
    if (asked == 0)
        be_asked(argv, ends[1]);
    close(ends[1]);
    bool ended = asked > 0 && read_answer(ends[0], wait_ms, out, out_bytes);
    close(ends[0]);
    if (asked < 0)
        return false;
    kill(-asked, SIGKILL); /* the whole group: it may be a site's wrapper script */
    kill(asked, SIGKILL);
    /* A process blocked on a file server survives even SIGKILL, so do not wait for it after a timeout. */
    while (waitpid(asked, NULL, ended ? 0 : WNOHANG) < 0 && errno == EINTR)
        continue;
    return ended;
}
