#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/command_child.h"

#include "jobs/commands/child_program.h"
#include "runtime/base/clock.h"
#include "runtime/host/machine.h"
#include "workers/executor/command_processes.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define STOP_SPREADS_NS 500000000l
#define SHELL_WORDS 5u
#define OPTION_WORDS 3u
#define MS ((int64_t)TRM_NS_PER_MS)
#define TURN_NS_MAX (500 * MS) /* a longer turn of the loop was a suspension, or a wait for the disk */
#define WRITE_NS (250 * MS)
#define SEND_NS (4000 * MS)
#define ANNOUNCE_NS (1000 * MS)
#define ANNOUNCE_NS_MAX (300000 * MS)
#define SAMPLE_NS (1000 * MS)
#define SAMPLE_COST_SHARES 200 /* sampling takes at most one of them */
#define STRAYS_LOOK_MS 20

typedef struct child {
    program running;
    const char *shell, *script; /* the program, and its argument after -c; NULL: it has none */
    const trm_queue_settings *settings;
    trm_queue_recorder *recorder;
    trm_status saved;
    trm_err *err;
    trm_queue_result *result;
    trm_command_processes processes;
    int64_t began_ns, now_ns;
    int64_t write_ns, send_ns, sample_ns, announce_ns; /* when each is due */
    int64_t signal_ns;                                 /* when the next signal is due; 0: never */
    int sent;                                          /* the last one; 0: none */
} child;

/* The words name the default shell as earlier releases did, because they identify a saved result. */
static bool has_default_shell(const child *self, const trm_queue_command *command)
{
    if (!self->settings->bash || !command->words_count)
        return false;
    return strcmp(command->words, TRM_QUEUE_SHELL) == 0 || strcmp(command->words, TRM_BASH) == 0;
}

/* Returns 0 or an errno. A shell gets what cannot be executed: it has built-ins, and reports missing
 * programs. */
static int start(child *self, const trm_queue_command *command)
{
    const char **words = calloc(SHELL_WORDS + OPTION_WORDS + command->words_count + 1, sizeof *words),
               *at = command->words;
    if (!words)
        return ENOMEM;
    bool is_default = has_default_shell(self, command);
    memcpy(words, (const char *[]){TRM_BASH, TRM_BASH_OPTION, "-c", "\"$@\"", "sh"},
           SHELL_WORDS * sizeof *words);
    size_t count = SHELL_WORDS, script = 0;
    for (size_t i = 0; i < command->words_count; i++, at += strlen(at) + 1) {
        if (i > 1 && !script && strcmp(words[count - 1], "-c") == 0)
            script = count;
        words[count++] = at;
        if (i || !is_default)
            continue;
        words[count - 1] = TRM_BASH;
        words[count++] = TRM_BASH_OPTION;
        words[count++] = self->settings->xpg_echo ? "-O" : "+O";
        words[count++] = "xpg_echo";
    }
    self->shell = words[SHELL_WORDS];
    self->script = script ? words[script] : NULL;
    char *guarded = is_default && script ? trm_pipelines_guard(self->script) : NULL;
    if (guarded)
        words[script] = guarded;
    int error = is_default && script && !guarded ? ENOMEM : ENOENT;
    if (command->words_count && error != ENOMEM)
        error = trm_program_begin(&self->running, (char **)(words + SHELL_WORDS), false);
    if (error && error != ENOMEM)
        error = trm_program_begin(&self->running, (char **)words, false);
    free(guarded);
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

/* ---- While it runs ---- */

static void keep_time(child *self)
{
    int64_t turn_ns = trm_program_now_ns() - self->now_ns;
    self->now_ns += turn_ns;
    if (!self->signal_ns)
        return;
    if (self->running.is_suspended)
        self->signal_ns += turn_ns;
    else if (turn_ns > TURN_NS_MAX)
        self->signal_ns += turn_ns - PROGRAM_LOOK_MS * MS;
    if (self->now_ns < self->signal_ns || (self->running.ended && !self->sent))
        return;
    self->sent = self->sent ? SIGKILL : SIGTERM;
    self->signal_ns = self->sent == SIGTERM ? self->now_ns + PROGRAM_GRACE_NS : 0;
    if (self->sent == SIGTERM) {
        trm_program_terminate(&self->running);
    } else {
        trm_mpiruns_end(&self->running.mpiruns);
        trm_program_signal(&self->running, SIGKILL);
    }
    trm_command_processes_signal(&self->processes, self->sent, self->running.pid);
}

static void note_usage(child *self)
{
    self->result->took_us = (uint64_t)(trm_program_now_ns() - self->began_ns) / 1000;
    self->result->cpu_ms = self->processes.cpu_ms;
    self->result->peak_kib = self->processes.peak_kib;
}

/* The cost is CPU time, which a suspension does not inflate. */
static void sample(child *self)
{
    uint64_t before_ns = trm_clock_cpu_ns();
    trm_command_processes_sample(&self->processes);
    int64_t age_ns = self->now_ns - self->began_ns;
    self->sample_ns = self->now_ns + (age_ns < SAMPLE_NS ? age_ns : SAMPLE_NS) +
                      (int64_t)(trm_clock_cpu_ns() - before_ns) * SAMPLE_COST_SHARES;
}

static void share_output(child *self, bool to_all_hosts)
{
    if (self->saved == TRM_OK)
        self->saved = trm_queue_recorder_share(self->recorder, to_all_hosts, self->err);
    self->write_ns = self->now_ns + WRITE_NS;
    if (to_all_hosts)
        self->send_ns = self->now_ns + SEND_NS;
}

static void announce(child *self)
{
    int64_t pause_ns = SEND_NS;
    note_usage(self);
    if (trm_queue_recorder_announce(self->recorder, self->result))
        pause_ns += (self->now_ns - self->began_ns) / 4;
    self->announce_ns = self->now_ns + (pause_ns < ANNOUNCE_NS_MAX ? pause_ns : ANNOUNCE_NS_MAX);
}

static void run_timers(child *self)
{
    keep_time(self);
    if (self->now_ns >= self->sample_ns)
        sample(self);
    if (self->now_ns >= self->write_ns || self->now_ns >= self->send_ns)
        share_output(self, self->now_ns >= self->send_ns);
    if (self->now_ns >= self->announce_ns && !self->running.ended)
        announce(self);
}

static bool may_go_on(const child *self)
{
    return self->saved == TRM_OK && !self->recorder->has_overflowed && !self->running.is_terminated;
}

/* One that has closed its output is most likely about to exit, so old kernels are polled often at first. */
static void await_exit(child *self)
{
    struct pollfd process = {.fd = trm_machine_pidfd((uint64_t)self->running.pid), .events = POLLIN};
    for (unsigned us = 20; may_go_on(self) && !self->running.ended; run_timers(self)) {
        if (process.fd >= 0)
            poll(&process, 1, PROGRAM_LOOK_MS);
        else
            usleep(us);
        if (us < PROGRAM_LOOK_MS * 500)
            us *= 2;
        trm_program_look(&self->running);
    }
    trm_program_close(&process.fd);
}

/* Output goes through pipes: a command that opens /dev/stdout would truncate a file. */
static void attend(child *self)
{
    static char piece[TRM_QUEUE_PIECE_BYTES];
    static program_last_output last_output;
    program *running = &self->running;
    last_output.len[0] = last_output.len[1] = 0;
    running->last_output = &last_output;
    while (may_go_on(self) && (running->fd[1] >= 0 || running->fd[2] >= 0)) {
        bool ready[3];
        trm_program_wait(running, false, ready);
        for (int i = 1; i < 3; i++)
            if (ready[i])
                save(self, (unsigned)i - 1, piece, trm_program_take(running, i, piece, sizeof piece));
        run_timers(self);
    }
    if (!running->ended)
        await_exit(self);
}

/* ---- Its end ---- */

static void record_interruption(child *self)
{
    const program_last_output *last = self->running.last_output;
    for (unsigned i = 0; i < 2; i++)
        save(self, i, last->bytes[i], last->len[i]);
    share_output(self, true);
    trm_command_processes_end(&self->processes, (uint64_t)self->running.largest_kib);
    announce(self);
}

/* Processes in other groups get the rest of the grace period, and must not overlap the next try. */
static void end_strays(child *self)
{
    int64_t kill_ns = self->sent == SIGTERM ? self->signal_ns : trm_program_now_ns();
    for (int number = 0; trm_command_processes_signal(&self->processes, number, 0);) {
        poll(NULL, 0, STRAYS_LOOK_MS);
        if (trm_program_now_ns() >= kill_ns + PROGRAM_GRACE_NS)
            return;
        if (trm_program_now_ns() >= kill_ns)
            number = SIGKILL;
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
    bool is_given_up = !may_go_on(self);
    if (is_given_up && !self->running.is_terminated)
        trm_program_stop(&self->running, self->sent);
    if (!is_given_up && !self->sent && was_stopped(self->running.status))
        nanosleep(&(struct timespec){.tv_nsec = STOP_SPREADS_NS}, NULL);
    if (self->running.is_terminated)
        record_interruption(self);
    else if (is_given_up || self->sent)
        end_strays(self);
    trm_mpiruns_end(&self->running.mpiruns);
    int status = trm_program_end(&self->running);
    result->status = WIFEXITED(status) ? (uint8_t)WEXITSTATUS(status) : 0;
    result->signal =
        (uint8_t)(WIFSIGNALED(status) ? WTERMSIG(status) : self->sent); /* it may exit 0 after a timeout */
    result->has_timed_out = self->sent != 0;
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
    child self = {.settings = settings,
                  .recorder = recorder,
                  .err = err,
                  .result = result,
                  .began_ns = began_ns,
                  .now_ns = began_ns,
                  .sample_ns = began_ns + WRITE_NS};
    self.write_ns = self.announce_ns = began_ns + ANNOUNCE_NS;
    self.send_ns = began_ns + SEND_NS;
    bool is_retry = result->began_ms != 0;
    if (settings->timeout_ms && settings->timeout_ms < INT64_MAX / 2 / TRM_NS_PER_MS)
        self.signal_ns = began_ns + (int64_t)(settings->timeout_ms * TRM_NS_PER_MS);
    result->began_ms = trm_clock_wall_ms();
    result->status = 127;
    result->signal = 0;
    result->has_timed_out = false;
    trm_command_processes_begin(&self.processes);
    if (is_retry)
        announce(&self);
    bool is_there = !settings->directory[0] || chdir(settings->directory) == 0;
    int error = is_there ? start(&self, command) : errno;
    if (!is_there) {
        say(&self, "trireme: cannot enter the submitter's directory on this host: ", settings->directory);
        say(&self, "trireme: the host is ", result->host);
    } else if (error) {
        say(&self, "trireme: cannot start the command: ", strerror(error));
    } else {
        attend(&self);
        finish(&self, result);
    }
    trm_command_processes_end(&self.processes, (uint64_t)self.running.largest_kib);
    note_usage(&self);
    return self.saved;
}
