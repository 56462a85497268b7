/* program: runs a child program with pipes to its standard input, output and error. For stream.c
 * and the commands of a queue.
 *
 * Usage: begin the program; wait, then read or write the ready pipes, until both outputs are closed; end
 * it. Its background processes may write for one more second, as tee in `exec > >(tee log)` does. All its
 * descendants are in this process's group, which the supervisor kills as a whole. If this process gets
 * SIGTERM while a program runs, it first gives the program time to clean up.
 */
#ifndef EXAMPLES_PROGRAM_H
#define EXAMPLES_PROGRAM_H

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define PROGRAM_LOOK_MS 50 /* poll for its exit: its children may keep the pipes open */
#define PROGRAM_REST_NS 1000000000
#define PROGRAM_TRIES 10
#define PROGRAM_GRACE_NS 5000000000ll /* from SIGTERM to SIGKILL */
#define PROGRAM_GROUPS_MAX 64u        /* other process groups that get SIGTERM */

typedef struct program {
    pid_t pid;        /* 0: not running */
    int fd[3];        /* our ends of its pipes; -1: closed */
    bool ended, last; /* `status` is valid; draining the pipes a last time */
    bool wrote, held; /* its standard output: had any bytes; was still open at `given_up` */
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

typedef struct program_groups {
    pid_t id[PROGRAM_GROUPS_MAX];
    unsigned count;
} program_groups;

/* Sends SIGTERM to each group that a child of this process leads and that is not in `told`, and adds it. */
static inline void program_tell_groups(program_groups *told)
{
    char text[1024];
    int fd = open("/proc/thread-self/children", O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return;
    ssize_t len = read(fd, text, sizeof text);
    close(fd);
    pid_t child = 0;
    for (ssize_t at = 0; at < len && told->count < PROGRAM_GROUPS_MAX; at++) {
        if (text[at] != ' ') {
            child = child * 10 + (text[at] - '0');
            continue;
        }
        bool is_new = child > 1;
        for (unsigned i = 0; i < told->count; i++)
            is_new &= told->id[i] != child;
        if (is_new && kill(-child, SIGTERM) == 0)
            told->id[told->count++] = child;
        child = 0;
    }
}

/* Reaps the children that have ended, and returns whether any is left. */
static inline bool program_reap(program *self)
{
    pid_t child;
    int status;
    while ((child = waitpid(-1, &status, WNOHANG)) > 0)
        if (child == self->pid) {
            self->ended = true;
            self->status = status;
        }
    return child == 0;
}

/* Sends SIGTERM to the program and its descendants, unless they `have_it`, and kills those that outlast the
 * grace period. Discards their output meanwhile, since a closed pipe would end them. Async-signal-safe. */
static inline void program_stop(program *self, bool have_it)
{
    char discarded[4096];
    program_groups told = {.id = {self->pid}, .count = 1};
    int64_t until_ns = program_now_ns() + PROGRAM_GRACE_NS;
    if (!have_it)
        program_signal(self, SIGTERM);
    while (program_reap(self) && program_now_ns() < until_ns) {
        struct pollfd fds[] = {{.fd = self->fd[1], .events = POLLIN}, {.fd = self->fd[2], .events = POLLIN}};
        if (!have_it)
            program_tell_groups(&told);
        poll(fds, 2, 10);
        for (int i = 0; i < 2; i++)
            if (fds[i].revents && read(fds[i].fd, discarded, sizeof discarded) <= 0)
                program_close(&self->fd[1 + i]);
    }
    program_signal(self, SIGKILL);
}

static program *volatile program_current; /* between program_begin and program_end */
static pid_t program_parent;              /* this process; its vfork child has the same handler */

/* Ends this process, so a stopped program never has a result. The supervisor signals only this process; a
 * batch system signals all, and a second SIGTERM would end the programs that clean up. */
static inline void program_on_term(int number, siginfo_t *info, void *context)
{
    (void)context;
    if (program_current && getpid() == program_parent)
        program_stop(program_current, info->si_pid != getppid());
    signal(number, SIG_DFL);
    kill(getpid(), number);
}

static inline void program_prepare_parent(void)
{
    program_parent = getpid();
    prctl(PR_SET_CHILD_SUBREAPER, 1); /* adopts orphans, so that none that has ended is left in the group */
    sigaction(SIGTERM, &(struct sigaction){.sa_sigaction = program_on_term, .sa_flags = SA_SIGINFO}, NULL);
}

/* Starts the program. Without `reads` it inherits standard input. Returns 0 or an errno. */
static inline int program_begin(program *self, char *const *words, bool reads)
{
    int theirs[3] = {-1, -1, -1};
    volatile int error = 0; /* shared with the vfork child */
    if (!program_parent)
        program_prepare_parent();
    *self = (program){.fd = {-1, -1, -1}};
    program_current = self;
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
    if (error) {
        self->pid = 0;
        program_current = NULL;
    }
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
        self->held = self->fd[1] >= 0;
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
    self->wrote |= output == 1 && got > 0;
    if (self->last && got > 0)
        self->left[output] -= (int)got;
    if (got == 0 || (got < 0 && errno != EINTR))
        program_close(&self->fd[output]);
    return got > 0 ? (size_t)got : 0;
}

/* Waits for the program to exit and returns its waitpid status. */
static inline int program_end(program *self)
{
    for (int i = 0; i < 3; i++)
        program_close(&self->fd[i]);
    while (!self->ended && waitpid(self->pid, &self->status, 0) < 0 && errno == EINTR)
        continue;
    self->pid = 0;
    program_current = NULL;
    return self->status;
}

/* For the message about a failed program: `before` and its memory limit, or "" if it has none. The text is
 * static. */
static inline const char *program_memory_note(const char *before)
{
    static char note[128];
    struct rlimit data;
    if (getrlimit(RLIMIT_DATA, &data) || data.rlim_cur == RLIM_INFINITY)
        return "";
    snprintf(note, sizeof note, "%sits memory limit was %llu MiB (--memory, ulimit -d)", before,
             (unsigned long long)data.rlim_cur >> 20);
    return note;
}

/* Whether `shell` reads &> as one redirection. */
static inline bool program_shell_joins_outputs(const char *shell)
{
    char *path = realpath(shell, NULL);
    bool joins = strstr(shell, "bash") || strstr(shell, "zsh") || (path && strstr(path, "bash"));
    free(path);
    return joins;
}

/* Whether the rest of a script begins with a redirection, or only closes what is open. */
static inline bool program_nothing_follows(const char *rest)
{
    for (size_t len;; rest += len) {
        rest += strspn(rest, " \t\n;)}");
        len = strcspn(rest, " \t\n;)}<>");
        if (!len)
            return true;
        if (*rest == '#')
            len = strcspn(rest, "\n");
        else if (!(len == 2 && !strncmp(rest, "fi", len)) &&
                 !(len == 4 && (!strncmp(rest, "done", len) || !strncmp(rest, "esac", len))))
            return false;
    }
}

/* Whether the last process that `script` starts in the background is its work, as in `a &`, `a > >(b)` and
 * sh's `a &>log`, rather than a helper, as in `server & a`. */
static inline bool program_works_in_background(const char *shell, const char *script)
{
    bool works = false, joins = program_shell_joins_outputs(shell);
    char quote = 0;
    for (const char *at = script; *at; at++) {
        if (*at == '\\' && at[1] && quote != '\'')
            at++;
        else if (*at == quote)
            quote = 0;
        else if (quote)
            continue;
        else if (*at == '\'' || *at == '"')
            quote = *at;
        else if (*at == '#' && (at == script || strchr(" \t\n", at[-1])))
            quote = '\n';
        else if (*at == '>' && at[1] == '(')
            works = true;
        else if (at[1] == '&' && strchr("&<>|", *at))
            at++;
        else if (*at == '&' && !(joins && at[1] == '>'))
            works = program_nothing_follows(at + 1);
    }
    return works;
}

/* Whether the processes that program_kill_rest has killed were the program's work: its output was still to
 * come, or its `script`, which may be NULL, says so. That is a failure (PROGRAM_REST_KILLED); killing a
 * helper deserves a warning (PROGRAM_HELPERS_KILLED). */
static inline bool program_lost_work(const program *self, const char *shell, const char *script)
{
    return (self->held && !self->wrote) || (script && program_works_in_background(shell, script));
}

#define PROGRAM_HELPERS_KILLED                                                                               \
    "the command ended, but left processes running, which were killed: if their work matters, end it with "  \
    "`wait`"
#define PROGRAM_REST_KILLED                                                                                  \
    "the command ended, but left processes running, which were killed: end it with `wait`, or `kill` "       \
    "those that only help (/bin/sh reads &> as & and >)"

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
