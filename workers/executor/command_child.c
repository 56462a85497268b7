#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/command_child.h"

#include "jobs/commands/child_program.h"
#include "runtime/base/clock.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define STOP_SPREADS_NS 500000000l
#define SHELL_WORDS 4u
#define OPTION_WORDS 2u

typedef struct child {
    program running;
    const char *shell, *script; /* the program, and its argument after -c; NULL: it has none */
    const trm_queue_settings *settings;
    trm_queue_recorder *recorder;
    trm_status saved;
    trm_err *err;
    int64_t signal_ns; /* when the next signal is due; 0: never */
    int sent;          /* the last one; 0: none */
} child;

/* Returns 0 or an errno. A shell gets what cannot be executed: it has built-ins, and reports missing
 * programs. */
static int start(child *self, const trm_queue_command *command)
{
    const char **words = calloc(SHELL_WORDS + OPTION_WORDS + command->words_count + 1, sizeof *words),
               *at = command->words;
    if (!words)
        return ENOMEM;
    memcpy(words, (const char *[]){TRM_QUEUE_SHELL, "-c", "\"$@\"", "sh"}, SHELL_WORDS * sizeof *words);
    size_t count = SHELL_WORDS;
    for (size_t i = 0; i < command->words_count; i++, at += strlen(at) + 1) {
        bool stands_in = i == 0 && self->settings->bash && strcmp(at, TRM_QUEUE_SHELL) == 0;
        words[count++] = stands_in ? TRM_QUEUE_BASH : at;
        if (stands_in && self->settings->xpg_echo) {
            words[count++] = "-O";
            words[count++] = "xpg_echo";
        }
    }
    self->shell = words[SHELL_WORDS];
    for (size_t i = 1; SHELL_WORDS + i < count && !self->script; i++)
        if (strcmp(words[SHELL_WORDS + i], "-c") == 0)
            self->script = words[SHELL_WORDS + i + 1];
    int error = command->words_count
                    ? trm_program_begin(&self->running, (char **)(words + SHELL_WORDS), false)
                    : ENOENT;
    if (error)
        error = trm_program_begin(&self->running, (char **)words, false);
    free(words);
    return error;
}

static void save(child *self, unsigned stream, const char *bytes, size_t len)
{
    if (self->saved == TRM_OK)
        self->saved = trm_queue_recorder_print(self->recorder, stream, bytes, len, self->err);
}

static void say(child *self, const char *words, const char *more)
{
    save(self, 1, words, strlen(words));
    save(self, 1, more, strlen(more));
    save(self, 1, "\n", 1);
}

static void keep_time(child *self)
{
    if (!self->signal_ns || trm_program_now_ns() < self->signal_ns || (self->running.ended && !self->sent))
        return;
    self->sent = self->sent ? SIGKILL : SIGTERM;
    self->signal_ns = self->sent == SIGTERM ? trm_program_now_ns() + PROGRAM_GRACE_NS : 0;
    trm_program_signal(&self->running, self->sent);
}

/* Output goes through pipes: a command that opens /dev/stdout would truncate a file. */
static void attend(child *self)
{
    static char piece[TRM_QUEUE_PIECE_BYTES];
    program *running = &self->running;
    while (self->saved == TRM_OK && (running->fd[1] >= 0 || running->fd[2] >= 0)) {
        bool ready[3];
        trm_program_wait(running, false, ready);
        for (int i = 1; i < 3; i++)
            if (ready[i])
                save(self, (unsigned)i - 1, piece, trm_program_take(running, i, piece, sizeof piece));
        keep_time(self);
    }
    /* One that has closed its output is most likely about to exit. */
    for (unsigned us = 20; self->saved == TRM_OK && self->signal_ns && !running->ended; keep_time(self)) {
        running->ended = waitpid(running->pid, &running->status, WNOHANG) == running->pid;
        if (!running->ended)
            usleep(us);
        us = us < PROGRAM_LOOK_MS * 500 ? 2 * us : us;
    }
}

/* A batch system signals the processes of a job one after the other, so this one may be next. A command that
 * was stopped with its job has not failed. A shell reports its child's signal as a status. */
static bool was_stopped(int status)
{
    int signal = WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status) - 128;
    return signal == SIGTERM || signal == SIGUSR2;
}

static void finish(child *self, trm_queue_result *result)
{
    if (self->saved != TRM_OK)
        trm_program_stop(&self->running, self->sent);
    int status = trm_program_end(&self->running);
    if (self->saved == TRM_OK && !self->sent && was_stopped(status))
        nanosleep(&(struct timespec){.tv_nsec = STOP_SPREADS_NS}, NULL);
    result->status = WIFEXITED(status) ? (uint8_t)WEXITSTATUS(status) : 0;
    result->signal =
        (uint8_t)(WIFSIGNALED(status) ? WTERMSIG(status) : self->sent); /* it may exit 0 after a timeout */
    bool left = trm_program_kill_rest(&self->running, self->sent == SIGTERM ? self->signal_ns : 0);
    bool cut_short = left && (self->sent || trm_program_lost_work(&self->running, self->shell, self->script));
    if (cut_short && (self->sent || trm_queue_succeeded(result)))
        result->signal = SIGKILL;
    const char *note = "";
    if (self->sent)
        note = "the command ran out of time";
    else if (cut_short)
        note = PROGRAM_REST_KILLED;
    else if (!trm_queue_succeeded(result))
        note = trm_program_memory_note("");
    else if (left)
        trm_queue_mark_killed_rest(result);
    if (note[0])
        say(self, "trireme: ", note);
}

trm_status trm_command_child_run(const trm_queue_command *command, const trm_queue_settings *settings,
                                 trm_queue_recorder *recorder, trm_queue_result *result, trm_err *err)
{
    int64_t began_ns = trm_program_now_ns();
    child self = {.settings = settings, .recorder = recorder, .err = err};
    if (settings->timeout_ms && settings->timeout_ms < INT64_MAX / 2 / TRM_NS_PER_MS)
        self.signal_ns = began_ns + (int64_t)(settings->timeout_ms * TRM_NS_PER_MS);
    result->began_ms = trm_clock_wall_ms();
    result->status = 127;
    result->signal = 0;
    bool is_there = !settings->directory[0] || chdir(settings->directory) == 0;
    int error = is_there ? start(&self, command) : errno;
    if (!is_there) {
        say(&self, "trireme: cannot enter the submitter's directory on this host: ", settings->directory);
    } else if (error) {
        say(&self, "trireme: cannot start the command: ", strerror(error));
    } else {
        attend(&self);
        finish(&self, result);
    }
    result->took_us = (uint64_t)(trm_program_now_ns() - began_ns) / 1000;
    return self.saved;
}
