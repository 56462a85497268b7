#include "config.h" /* system extensions, before any header of the system */

#include "each_child.h"
#include "program.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PIECE_BYTES (64u << 10)
#define STOP_SPREADS_NS 500000000l
#define SHELL_WORDS 4u
#define OPTION_WORDS 2u

typedef struct child {
    program running;
    const char *tag;
    const char *shell, *script; /* the program, and its argument after -c; NULL: it has none */
    each_runner *runner;
    each_saved *saved;
    bool mid_line[2];
    int64_t signal_ns; /* when the next signal is due; 0: never */
    int sent;          /* the last one; 0: none */
} child;

/* Returns 0 or an errno. A shell gets what cannot be executed: it has built-ins, and reports missing
 * programs. */
static int start(child *self, const trm_farm_command *command)
{
    const char **words = calloc(SHELL_WORDS + OPTION_WORDS + command->words_count + 1, sizeof *words),
               *at = command->words;
    if (!words)
        return ENOMEM;
    memcpy(words, (const char *[]){TRM_FARM_SHELL, "-c", "\"$@\"", "sh"}, SHELL_WORDS * sizeof *words);
    size_t count = SHELL_WORDS;
    for (size_t i = 0; i < command->words_count; i++, at += strlen(at) + 1) {
        bool stands_in = i == 0 && self->runner->bash && strcmp(at, TRM_FARM_SHELL) == 0;
        words[count++] = stands_in ? TRM_FARM_BASH : at;
        if (stands_in && self->runner->xpg_echo) {
            words[count++] = "-O";
            words[count++] = "xpg_echo";
        }
    }
    self->shell = words[SHELL_WORDS];
    for (size_t i = 1; SHELL_WORDS + i < count && !self->script; i++)
        if (strcmp(words[SHELL_WORDS + i], "-c") == 0)
            self->script = words[SHELL_WORDS + i + 1];
    int error =
        command->words_count ? program_begin(&self->running, (char **)(words + SHELL_WORDS), false) : ENOENT;
    if (error)
        error = program_begin(&self->running, (char **)words, false);
    free(words);
    return error;
}

static bool save_bytes(each_saved *self, unsigned stream, const char *bytes, size_t len)
{
    if (len && self->fd[stream] < 0)
        self->fd[stream] =
            trm_farm_open_of(self->dir, self->by, stream ? "err" : "out", O_WRONLY | O_CREAT | O_TRUNC);
    self->len[stream] += len;
    return !len || (self->fd[stream] >= 0 && trm_farm_write(self->fd[stream], bytes, len));
}

static bool save(child *self, unsigned stream, const char *bytes, size_t len)
{
    if (!self->tag[0] || !len)
        return save_bytes(self->saved, stream, bytes, len);
    char *tagged = NULL;
    size_t tagged_len = 0;
    FILE *out = open_memstream(&tagged, &tagged_len);
    if (!out)
        return false;
    for (size_t at = 0; at < len; at++) {
        if (!self->mid_line[stream])
            fputs(self->tag, out);
        fputc_unlocked(bytes[at], out);
        self->mid_line[stream] = bytes[at] != '\n';
    }
    bool good = fclose(out) == 0 && save_bytes(self->saved, stream, tagged, tagged_len);
    free(tagged);
    return good;
}

static bool say(child *self, const char *words)
{
    return save(self, 1, words, strlen(words));
}

static void keep_time(child *self)
{
    if (!self->signal_ns || program_now_ns() < self->signal_ns || (self->running.ended && !self->sent))
        return;
    self->sent = self->sent ? SIGKILL : SIGTERM;
    self->signal_ns = self->sent == SIGTERM ? program_now_ns() + PROGRAM_GRACE_NS : 0;
    program_signal(&self->running, self->sent);
}

/* Output goes through pipes: a command that opens /dev/stdout would truncate a file. */
static each_ending attend(child *self, bool (*must_stop)(void))
{
    static char piece[PIECE_BYTES];
    program *running = &self->running;
    bool watches = self->signal_ns || must_stop; /* also a command that has closed its output */
    while (running->fd[1] >= 0 || running->fd[2] >= 0 || (watches && !running->ended)) {
        bool ready[3];
        program_wait(running, false, ready);
        for (int i = 1; i < 3; i++)
            if (ready[i] &&
                !save(self, (unsigned)i - 1, piece, program_take(running, i, piece, sizeof piece)))
                return EACH_UNSAVED;
        keep_time(self);
        if (must_stop && !running->ended && must_stop())
            return EACH_STOPPED;
    }
    return EACH_ENDED;
}

static double wall_seconds(void)
{
    struct timespec time;
    clock_gettime(CLOCK_REALTIME, &time);
    return (double)time.tv_sec + (double)time.tv_nsec * 1e-9;
}

/* A batch system signals the processes of a job one after the other, so this one may be next. A command that
 * was stopped with its job has not failed. A shell reports its child's signal as a status. */
static bool was_stopped(int status)
{
    int signal = WIFSIGNALED(status) ? WTERMSIG(status) : WEXITSTATUS(status) - 128;
    return signal == SIGTERM || signal == SIGUSR2;
}

static each_ending finish(child *self, each_ending ending, trm_farm_result *result)
{
    int error = errno;
    if (ending != EACH_ENDED)
        program_stop(&self->running, self->sent);
    int status = program_end(&self->running);
    if (ending == EACH_ENDED && !self->sent && was_stopped(status))
        nanosleep(&(struct timespec){.tv_nsec = STOP_SPREADS_NS}, NULL);
    result->status = WIFEXITED(status) ? WEXITSTATUS(status) : 0;
    result->signal = WIFSIGNALED(status) ? WTERMSIG(status) : self->sent; /* it may exit 0 after a timeout */
    bool left = program_kill_rest(&self->running, self->sent == SIGTERM ? self->signal_ns : 0);
    errno = error;
    if (ending != EACH_ENDED)
        return ending;
    bool cut_short = left && (self->sent || program_lost_work(&self->running, self->shell, self->script));
    if (cut_short && (self->sent || trm_farm_succeeded(result)))
        result->signal = SIGKILL;
    const char *note = "";
    if (self->sent)
        note = "trireme: the command ran out of time";
    else if (cut_short)
        note = "trireme: " PROGRAM_REST_KILLED;
    else if (!trm_farm_succeeded(result))
        note = program_memory_note("trireme: ");
    else if (left)
        note = "trireme: warning: " PROGRAM_HELPERS_KILLED;
    self->runner->killed_helpers |= left && trm_farm_succeeded(result);
    return !note[0] || (say(self, note) && say(self, "\n")) ? ending : EACH_UNSAVED;
}

each_ending each_child_run(trm_farm_command *command, each_saved *saved, each_runner *runner)
{
    int64_t began_ns = program_now_ns();
    child self = {.tag = command->tag,
                  .runner = runner,
                  .saved = saved,
                  .signal_ns = runner->limit_s > 0 ? began_ns + (int64_t)(runner->limit_s * 1e9) : 0};
    trm_farm_result *result = &command->result;
    *result = (trm_farm_result){
        .by = saved->by, .at = {saved->len[0], saved->len[1]}, .status = 127, .began = wall_seconds()};
    gethostname(result->host, sizeof result->host - 1);
    int error = start(&self, command);
    each_ending ending = EACH_ENDED;
    if (!error)
        ending = finish(&self, attend(&self, runner->must_stop), result);
    else if (!say(&self, "trireme: cannot start the command: ") || !say(&self, strerror(error)) ||
             !say(&self, "\n"))
        ending = EACH_UNSAVED;
    result->seconds = (double)(program_now_ns() - began_ns) * 1e-9;
    for (unsigned i = 0; i < 2; i++)
        result->len[i] = saved->len[i] - result->at[i];
    return ending;
}
