#include "config.h" /* system extensions, before any header of the system */

#include "jobs/commands/child_program.h"

#include "jobs/commands/shell_tokens.h"
#include "runtime/base/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#define PROGRAM_REST_NS 1000000000
#define PROGRAM_GROUPS_MAX 64u /* other process groups that get SIGTERM */
#define PROGRAM_SAVING_S 2u    /* for a terminated caller to save the output */

int64_t trm_program_now_ns(void)
{
    return (int64_t)trm_clock_now_ns();
}

void trm_program_close(int *fd)
{
    if (*fd >= 0)
        close(*fd);
    *fd = -1;
}

bool trm_program_signal(const program *self, int number)
{
    bool left = setpgid(0, getppid()) == 0, any = left && kill(-getpid(), number) == 0;
    if (left)
        setpgid(0, 0);
    if (self->pid > 0 && !self->ended)
        any |= kill(left ? -self->pid : self->pid, number) == 0;
    return any;
}

void trm_program_terminate(program *self)
{
    trm_mpiruns_find(&self->mpiruns);
    if (!self->mpiruns.count) {
        trm_program_signal(self, SIGTERM);
        return;
    }
    trm_mpiruns_signal_group(&self->mpiruns, SIGTERM);
    if (self->pid > 0 && !self->ended)
        kill(-self->pid, SIGTERM);
}

typedef struct program_groups {
    pid_t id[PROGRAM_GROUPS_MAX];
    unsigned count;
} program_groups;

/* Sends SIGTERM to each group that a child of this process leads and that is not in `told`, and adds it. */
static void program_tell_groups(program_groups *told)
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
static bool program_reap(program *self)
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

static void program_drain(program *self, int wait_ms)
{
    char discarded[4096];
    program_last_output *kept = self->last_output;
    struct pollfd fds[] = {{.fd = self->fd[1], .events = POLLIN}, {.fd = self->fd[2], .events = POLLIN}};
    poll(fds, 2, wait_ms);
    for (int i = 0; i < 2; i++) {
        if (!fds[i].revents)
            continue;
        if (kept && kept->len[i] < PROGRAM_LAST_BYTES)
            kept->len[i] += trm_program_take(self, 1 + i, kept->bytes[i] + kept->len[i],
                                             PROGRAM_LAST_BYTES - kept->len[i]);
        else
            trm_program_take(self, 1 + i, discarded, sizeof discarded);
    }
}

void trm_program_stop(program *self, bool have_it)
{
    program_groups told = {.id = {self->pid}, .count = 1};
    int64_t until_ns = trm_program_now_ns() + PROGRAM_GRACE_NS;
    if (have_it) {
        trm_mpiruns_find(&self->mpiruns);
        trm_mpiruns_suspend(&self->mpiruns);
    } else {
        trm_program_terminate(self);
        trm_mpiruns_signal_ranks(&self->mpiruns, SIGTERM);
    }
    while (program_reap(self) && trm_program_now_ns() < until_ns) {
        if (!have_it)
            program_tell_groups(&told);
        trm_mpiruns_release(&self->mpiruns);
        program_drain(self, 10);
    }
    trm_mpiruns_end(&self->mpiruns);
    trm_program_signal(self, SIGKILL);
    program_drain(self, 0);
    trm_program_close(&self->fd[1]);
    trm_program_close(&self->fd[2]);
}

static program *volatile program_current; /* between trm_program_begin and trm_program_end */
static pid_t program_parent;              /* this process; its vfork child has the same handler */

static void program_end_parent(void)
{
    signal(SIGTERM, SIG_DFL);
    kill(getpid(), SIGTERM);
}

/* Ends this process, so a stopped program never has a result. The supervisor signals only this process; a
 * batch system signals all, and a second SIGTERM would end the programs that clean up. */
static void program_on_term(int number, siginfo_t *info, void *context)
{
    (void)number;
    (void)context;
    int error = errno;
    program *running = getpid() == program_parent ? program_current : NULL;
    if (running && !running->is_terminated) {
        trm_program_stop(running, info->si_pid != getppid());
        running->is_terminated = true;
        signal(SIGALRM, SIG_DFL);
        alarm(PROGRAM_SAVING_S);
    }
    if (!running || !running->last_output)
        program_end_parent();
    errno = error;
}

static void program_prepare_parent(void)
{
    program_parent = getpid();
    prctl(PR_SET_CHILD_SUBREAPER, 1); /* adopts orphans, so that none that has ended is left in the group */
    sigaction(SIGTERM, &(struct sigaction){.sa_sigaction = program_on_term, .sa_flags = SA_SIGINFO}, NULL);
}

static const program_limit *program_limits;
static unsigned program_limits_count;

void trm_program_set_limits(const program_limit *limits, unsigned count)
{
    program_limits = limits;
    program_limits_count = count;
}

int trm_program_begin(program *self, char *const *words, bool reads)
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
    /* fork is costly in a large process; posix_spawn is slower. */
    /* NOLINTNEXTLINE(*-unsafe-functions,cert-msc*) */
    if (!error && (self->pid = vfork()) == 0) {
        for (int i = 0; i < 3; i++)
            if (theirs[i] >= 0)
                dup2(theirs[i], i);
        signal(SIGPIPE, SIG_DFL);
        for (unsigned i = 0; i < program_limits_count; i++)
            setrlimit(program_limits[i].resource, &program_limits[i].value);
        execvp(words[0], words);
        error = errno;
        _exit(127);
    }
    if (self->pid < 0)
        error = errno;
    else if (error && self->pid)
        waitpid(self->pid, NULL, 0);
    for (int i = 0; i < 3; i++) {
        trm_program_close(&theirs[i]);
        if (error)
            trm_program_close(&self->fd[i]);
    }
    if (error) {
        self->pid = 0;
        program_current = NULL;
    }
    return error;
}

void trm_program_look(program *self)
{
    struct rusage used;
    int status;
    if (self->ended || wait4(self->pid, &status, WNOHANG | WUNTRACED | WCONTINUED, &used) != self->pid)
        return;
    self->is_suspended = WIFSTOPPED(status) && (WSTOPSIG(status) == SIGSTOP || WSTOPSIG(status) == SIGTSTP);
    if (WIFSTOPPED(status) || WIFCONTINUED(status))
        return;
    self->ended = true; /* all its own output is in the pipes by now */
    self->status = status;
    self->largest_kib = used.ru_maxrss;
    self->given_up = trm_program_now_ns() + PROGRAM_REST_NS;
}

void trm_program_wait(program *self, bool gives, bool ready[3])
{
    struct pollfd fds[] = {{.fd = gives ? self->fd[0] : -1, .events = POLLOUT},
                           {.fd = self->fd[1], .events = POLLIN},
                           {.fd = self->fd[2], .events = POLLIN}};
    if (!self->last && self->ended && trm_program_now_ns() >= self->given_up) {
        self->last = true;
        self->held = self->fd[1] >= 0;
        for (int i = 1; i < 3; i++)
            ioctl(self->fd[i], FIONREAD, &self->left[i]);
    }
    int count = poll(fds, 3, self->last ? 0 : PROGRAM_LOOK_MS);
    trm_program_look(self);
    for (int i = 0; i < 3; i++) {
        ready[i] = self->last ? self->fd[i] >= 0 && self->left[i] > 0 : count > 0 && fds[i].revents;
        if (self->last && !ready[i])
            trm_program_close(&self->fd[i]);
    }
}

size_t trm_program_take(program *self, int output, char *into, size_t room)
{
    ssize_t got = read(self->fd[output], into, room);
    self->wrote |= output == 1 && got > 0;
    if (self->last && got > 0)
        self->left[output] -= (int)got;
    if (got == 0 || (got < 0 && errno != EINTR))
        trm_program_close(&self->fd[output]);
    return got > 0 ? (size_t)got : 0;
}

int trm_program_end(program *self)
{
    for (int i = 0; i < 3; i++)
        trm_program_close(&self->fd[i]);
    while (!self->ended && waitpid(self->pid, &self->status, 0) < 0 && errno == EINTR)
        continue;
    self->pid = 0;
    program_current = NULL;
    if (self->is_terminated)
        program_end_parent();
    return self->status;
}

const char *trm_program_memory_note(const char *before)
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
static bool program_shell_joins_outputs(const char *shell)
{
    char *path = realpath(shell, NULL);
    bool joins = strstr(shell, "bash") || strstr(shell, "zsh") || (path && strstr(path, "bash"));
    free(path);
    return joins;
}

/* Whether the rest of a script has no further command: it only closes what is open, or goes on with a
 * redirection. */
static bool program_nothing_follows(trm_tokenizer rest)
{
    for (trm_token token; trm_tokenizer_next(&rest, &token);) {
        bool closes = token.kind == TRM_TOKEN_END || token.kind == TRM_TOKEN_CLOSE ||
                      trm_token_is(&token, "}") || trm_token_is(&token, "fi") ||
                      trm_token_is(&token, "done") || trm_token_is(&token, "esac");
        if (!closes)
            return *token.at == '<' || *token.at == '>';
    }
    return true;
}

/* Whether the last process that `script` starts in the background is its work, as in `a &`, `a > >(b)` and
 * sh's `a &>log`, rather than a helper, as in `server & a`. */
static bool program_works_in_background(const char *shell, const char *script)
{
    bool works = false;
    trm_tokenizer tokens = {.at = script, .extended = program_shell_joins_outputs(shell)};
    for (trm_token token; trm_tokenizer_next(&tokens, &token);) {
        if (token.kind == TRM_TOKEN_BACKGROUND)
            works = program_nothing_follows(tokens);
        else if (trm_token_is(&token, ">("))
            works = true;
    }
    return works;
}

bool trm_program_lost_work(const program *self, const char *shell, const char *script)
{
    return (self->held && !self->wrote) || (script && program_works_in_background(shell, script));
}

bool trm_program_kill_rest(const program *self, int64_t until_ns)
{
    until_ns = until_ns ? until_ns : self->given_up ? self->given_up : trm_program_now_ns() + PROGRAM_REST_NS;
    for (bool killed = false;; poll(NULL, 0, 2)) {
        pid_t child;
        while ((child = waitpid(-1, NULL, WNOHANG)) > 0)
            continue;
        bool late = trm_program_now_ns() >= until_ns;
        if (child < 0 || !trm_program_signal(self, late ? SIGKILL : 0) ||
            trm_program_now_ns() >= until_ns + 5LL * PROGRAM_REST_NS)
            return killed;
        killed = late;
    }
}
