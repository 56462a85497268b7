/* program: runs a child program with pipes to its standard input, output and error. For each.c and
 * stream.c.
 *
 * Usage: begin the program; wait, then read or write the ready pipes, until both outputs are closed; end
 * it. Its background processes may write for one more second, as tee in `exec > >(tee log)` does. All its
 * descendants are in this process's group, which the supervisor kills as a whole.
 */
#ifndef EXAMPLES_PROGRAM_H
#define EXAMPLES_PROGRAM_H

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define PROGRAM_LOOK_MS 50 /* poll for its exit: its children may keep the pipes open */
#define PROGRAM_REST_NS 1000000000
#define PROGRAM_TRIES 10

typedef struct program {
    pid_t pid;        /* 0: not running */
    int fd[3];        /* our ends of its pipes; -1: closed */
    bool ended, last; /* `status` is valid; draining the pipes a last time */
    int left[3];      /* with `last`: bytes still to read from each pipe */
    int status;       /* from waitpid */
    int64_t given_up; /* deadline for output of background processes, in ns */
} program;

static inline int64_t program_now_ns(void)
{
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return (int64_t)time.tv_sec * 1000000000 + time.tv_nsec;
}

/* Whether to retry a failed file operation, as busy file servers require. Sleeps before it returns true. */
static inline bool program_try_again(unsigned *tries)
{
    bool passes = errno == EINTR || errno == EIO || errno == ESTALE || errno == ETIMEDOUT ||
                  (errno == ENOSPC && *tries < 2); /* a full disk tends to stay full */
    if (!passes || ++*tries == PROGRAM_TRIES)
        return false;
    usleep(1000u << *tries);
    return true;
}

static inline void program_close(int *fd)
{
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
}

/* Starts the program. Without `reads` it inherits standard input. Returns 0 or an errno. */
static inline int program_begin(program *self, char *const *words, bool reads)
{
    int theirs[3] = {-1, -1, -1};
    volatile int error = 0; /* shared with the vfork child */
    static bool adopts;     /* orphans, so that none that has ended is left in the group */
    adopts = adopts || prctl(PR_SET_CHILD_SUBREAPER, 1) == 0;
    *self = (program){.fd = {-1, -1, -1}};
    for (int i = reads ? 0 : 1; i < 3 && !error; i++) {
        int ends[2];
        if (pipe2(ends, O_CLOEXEC)) {
            error = errno;
        } else {
            self->fd[i] = ends[i == 0];
            theirs[i] = ends[i != 0];
        }
    }
    if (!error && (self->pid = vfork()) == 0) { /* fork is costly in a large process; posix_spawn is slower */
        for (int i = 0; i < 3; i++)
            if (theirs[i] >= 0)
                dup2(theirs[i], i);
        signal(SIGPIPE, SIG_DFL);
        execvp(words[0], words);
        error = errno;
        _exit(127);
    }
    if (self->pid < 0)
        error = errno;
    else if (error && self->pid)
        waitpid(self->pid, NULL, 0);
    for (int i = 0; i < 3; i++) {
        program_close(&theirs[i]);
        if (error)
            program_close(&self->fd[i]);
    }
    if (error)
        self->pid = 0;
    return error;
}

/* Waits, with a timeout, until the program has output or, if `gives`, accepts input. Sets ready[0] if it
 * accepts input, and ready[1] and ready[2] if program_take can read that output. */
static inline void program_wait(program *self, bool gives, bool ready[3])
{
    struct pollfd fds[] = {{.fd = gives ? self->fd[0] : -1, .events = POLLOUT},
                           {.fd = self->fd[1], .events = POLLIN},
                           {.fd = self->fd[2], .events = POLLIN}};
    if (!self->last && self->ended && program_now_ns() >= self->given_up) {
        self->last = true;
        for (int i = 1; i < 3; i++)
            ioctl(self->fd[i], FIONREAD, &self->left[i]);
    }
    int count = poll(fds, 3, self->last ? 0 : PROGRAM_LOOK_MS);
    if (!self->ended && waitpid(self->pid, &self->status, WNOHANG) == self->pid) {
        self->ended = true; /* all its own output is in the pipes by now */
        self->given_up = program_now_ns() + PROGRAM_REST_NS;
    }
    for (int i = 0; i < 3; i++) {
        ready[i] = self->last ? self->fd[i] >= 0 && self->left[i] > 0 : count > 0 && fds[i].revents;
        if (self->last && !ready[i])
            program_close(&self->fd[i]);
    }
}

/* Reads from output 1 or 2 and returns the byte count. Closes the pipe at EOF or on error. */
static inline size_t program_take(program *self, int output, char *into, size_t room)
{
    ssize_t got = read(self->fd[output], into, room);
    if (self->last && got > 0)
        self->left[output] -= (int)got;
    if (got == 0 || (got < 0 && errno != EINTR))
        program_close(&self->fd[output]);
    return got > 0 ? (size_t)got : 0;
}

/* Signals the program and its descendants; returns false if none is left. This process leaves their process
 * group meanwhile. A program may have created its own group, as timeout(1) does. */
static inline bool program_signal(const program *self, int number)
{
    bool left = setpgid(0, getppid()) == 0, any = left && kill(-getpid(), number) == 0;
    if (left)
        setpgid(0, 0);
    if (self->pid > 0 && !self->ended)
        any |= kill(left ? -self->pid : self->pid, number) == 0;
    return any;
}

/* Waits for the program to exit and returns its waitpid status. */
static inline int program_end(program *self)
{
    for (int i = 0; i < 3; i++)
        program_close(&self->fd[i]);
    while (!self->ended && waitpid(self->pid, &self->status, 0) < 0 && errno == EINTR)
        continue;
    self->pid = 0;
    return self->status;
}
#define PROGRAM_REST_KILLED                                                                                  \
    "the command ended, but left processes running, which were killed: end it with `wait` (/bin/sh reads "   \
    "&> as & and >)"

/* After program_end: gives the processes that the program has left a second, or until `until_ns` if that is
 * not 0, and kills them. Returns whether there were any to kill. */
static inline bool program_kill_rest(const program *self, int64_t until_ns)
{
    until_ns = until_ns ? until_ns : self->given_up ? self->given_up : program_now_ns() + PROGRAM_REST_NS;
    for (bool killed = false;; poll(NULL, 0, 2)) {
        pid_t child;
        while ((child = waitpid(-1, NULL, WNOHANG)) > 0)
            continue;
        bool late = program_now_ns() >= until_ns;
        if (child < 0 || !program_signal(self, late ? SIGKILL : 0) ||
            program_now_ns() >= until_ns + 5ll * PROGRAM_REST_NS)
            return killed;
        killed = late;
    }
}

#endif
