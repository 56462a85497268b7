#include "config.h" /* system extensions, before any header of the system */

#include "cli/farm/farm_watch.h"

#include "jobs/farm/farm_files.h"
#include "runtime/base/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define LOOK_MS_MIN 50
#define WAIT_PER_LOOK 20u  /* waits so many times as long as a look took */
#define READER_LOOKS 20u   /* of LOOK_MS_MIN, for the reader after an interruption */
#define WAKE_SIGNAL SIGURG /* interrupts the thread's write */

typedef struct stream {
    const trm_farm_watch *of;
    int fd;
} stream;

static bool show_piece(const char *bytes, size_t len, void *context)
{
    const stream *to = context;
    while (len) {
        ssize_t wrote = write(to->fd, bytes, len);
        if (wrote < 0 && errno == EAGAIN)
            poll(&(struct pollfd){.fd = to->fd, .events = POLLOUT}, 1, -1);
        else if (wrote < 0 && errno != EINTR)
            return false;
        bytes += wrote > 0 ? wrote : 0;
        len -= wrote > 0 ? (size_t)wrote : 0;
        if (len && __atomic_load_n(&to->of->gives_up, __ATOMIC_RELAXED)) {
            errno = EINTR;
            return false;
        }
    }
    return true;
}

static void show_failure(trm_farm_watch *self)
{
    char words[640], line[sizeof words + 64];
    int fd = self->said_failure ? -1 : trm_farm_open(self->dir, self->pass, "error", O_RDONLY),
        to = STDERR_FILENO;
    ssize_t len = fd < 0 ? 0 : read(fd, words, sizeof words);
    if (fd >= 0)
        close(fd);
    if (len <= 0)
        return;
    self->said_failure = true;
    const char *erase = isatty(to) ? "\r\033[K" : ""; /* the progress line */
    show_piece(line,
               (size_t)snprintf(line, sizeof line, "%strireme: a command has failed: %.*s\n", erase, (int)len,
                                words),
               &(stream){self, to});
}

/* Stops at the first command without a result, unless this is the `last` look. */
static void show_output(trm_farm_watch *self, bool last)
{
    for (bool whole = true; whole && self->task < self->tasks && !self->error; self->task += whole) {
        trm_farm_task task;
        if (!trm_farm_task_load(&task, self->dir, self->pass, self->task)) {
            whole = false;
            self->error = last ? errno : 0;
        }
        while (whole && self->command < task.first + task.count && !self->error) {
            const trm_farm_command *one = &task.command[self->command - task.first];
            whole = one->done || last;
            for (int fd = STDOUT_FILENO; fd <= STDERR_FILENO && one->done && !self->error; fd++)
                if (!trm_farm_output_read(self->dir, &one->result, fd == STDERR_FILENO, show_piece,
                                          &(stream){self, fd}))
                    self->error = errno;
            self->command += whole;
        }
        trm_farm_task_close(&task);
    }
}

static void show_rest(trm_farm_watch *self)
{
    if (self->shows_output)
        show_output(self, true);
    show_failure(self);
}

static void *watch(void *context)
{
    trm_farm_watch *self = context;
    int wait_ms = LOOK_MS_MIN;
    while (poll(&(struct pollfd){.fd = self->wake[0], .events = POLLIN}, 1, wait_ms) <= 0) {
        uint64_t began_ns = trm_clock_cpu_ns();
        if (self->shows_output)
            show_output(self, false);
        show_failure(self);
        if (self->error) {
            sigqueue(getpid(), SIGTERM, (union sigval){0});
            break;
        }
        uint64_t ms = (trm_clock_cpu_ns() - began_ns) * WAIT_PER_LOOK / TRM_NS_PER_MS;
        wait_ms = ms < LOOK_MS_MIN ? LOOK_MS_MIN : ms < 1000 ? (int)ms : 1000;
    }
    show_rest(self);
    trm_farm_write(self->wake[0], "", 1);
    return NULL;
}

void trm_farm_watch_begin(trm_farm_watch *self)
{
    sigset_t all, before;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, self->wake))
        return;
    sigfillset(&all);
    sigdelset(&all, WAKE_SIGNAL);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    self->started = pthread_create(&self->thread, NULL, watch, self) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (!self->started) {
        close(self->wake[0]);
        close(self->wake[1]);
    }
}

static bool is_stop_pending(void)
{
    sigset_t pending;
    sigpending(&pending);
    return sigismember(&pending, SIGINT) || sigismember(&pending, SIGTERM) || sigismember(&pending, SIGHUP) ||
           sigismember(&pending, SIGUSR1) || sigismember(&pending, SIGUSR2);
}

static void on_wake(int number) {}

void trm_farm_watch_end(trm_farm_watch *self, bool interrupted)
{
    if (!self->started) {
        show_rest(self);
        return;
    }
    unsigned looks = 0;
    trm_farm_write(self->wake[1], "", 1);
    while (poll(&(struct pollfd){.fd = self->wake[1], .events = POLLIN}, 1, LOOK_MS_MIN) <= 0) {
        looks += interrupted || is_stop_pending();
        if (looks < READER_LOOKS)
            continue;
        __atomic_store_n(&self->gives_up, true, __ATOMIC_RELAXED);
        sigaction(WAKE_SIGNAL, &(struct sigaction){.sa_handler = on_wake}, NULL);
        pthread_kill(self->thread, WAKE_SIGNAL);
    }
    pthread_join(self->thread, NULL);
    close(self->wake[0]);
    close(self->wake[1]);
}
