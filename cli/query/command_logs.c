#include "config.h" /* system extensions, before any header of the system */

#include "cli/query/command_logs.h"

#include "cli/query/command_choice.h"
#include "inspect/commands/attempt_text.h"
#include "jobs/queue/queue_output.h"
#include "runtime/base/diag.h"

#include <assert.h>
#include <poll.h>
#include <unistd.h>

#define POLL_MS 250u
#define SEARCH_MS_MAX 10000u /* a further pause, of 1 ms per journal that was searched in vain */

typedef struct printing {
    trm_command_choice choice;
    trm_queue_output output;
    char label[TRM_COMMAND_LABEL_BYTES];
    uint32_t wanted;
    bool follows, is_running, is_over;
    trm_queue_place shown; /* the attempt at hand, as it was first seen; zeros: none */
    uint64_t offset;       /* of its next piece */
} printing;

static trm_status print_piece(void *context, unsigned stream, const char *bytes, size_t len, trm_err *err)
{
    FILE *to = stream ? stderr : stdout;
    fwrite(bytes, 1, len, to);
    fflush(to);
    return TRM_OK;
}

static const trm_queue_result *find_attempt(const printing *self, const trm_command_state *state)
{
    for (size_t i = state->attempts; i; i--) {
        const trm_queue_result *attempt = &state->attempt[i - 1];
        uint32_t number = trm_attempt_number(attempt);
        if (number && (!self->wanted || number == self->wanted))
            return attempt;
    }
    return NULL;
}

/* Only a result or a failed try knows where its output ends. */
static bool has_exact_end(const trm_queue_result *attempt)
{
    return (!attempt->cause && !(attempt->flags & TRM_RESULT_LOST)) || attempt->cause == TRM_CAUSE_FAILED;
}

static trm_status print_news(printing *self, const trm_queue_result *attempt, trm_err *err)
{
    trm_queue_result rest = *attempt;
    uint64_t end = rest.output.offset + rest.output.bytes;
    if (!rest.output.bytes)
        return TRM_OK;
    if (rest.output.file != self->shown.file || rest.output.offset != self->shown.offset) {
        if (self->offset != self->shown.offset)
            trm_info("the output of attempt %u on %s follows", trm_attempt_number(attempt), attempt->host);
        self->shown = rest.output;
        self->offset = rest.output.offset;
    }
    rest.output.offset = self->offset;
    rest.output.bytes = end > self->offset ? end - self->offset : 0;
    if (has_exact_end(attempt)) {
        self->offset = end;
        return trm_queue_output_read(&self->output, &rest, "", print_piece, NULL, err);
    }
    if (attempt->cause == TRM_CAUSE_RUNNING) /* its host may still hold bytes, or drop them for a retry */
        rest.output.bytes = 0;
    trm_status status = trm_queue_output_follow(&self->output, &rest.output, print_piece, NULL, err);
    self->offset = rest.output.offset;
    return status;
}

static trm_status say_end(const printing *self, const trm_command_state *state,
                          const trm_queue_result *attempt, trm_err *err)
{
    char text[TRM_ATTEMPT_TEXT_BYTES];
    if (!attempt && self->wanted && !self->shown.file)
        return trm_err_set(
            err, TRM_EUSAGE,
            "command %s has no record of attempt %u: `trireme status -c %s` lists its attempts", self->label,
            self->wanted, self->label);
    if (!attempt && !self->shown.file)
        trm_info("command %s has no output: its state is %s", self->label, state->name);
    if (attempt && attempt->cause != TRM_CAUSE_RUNNING && !has_exact_end(attempt))
        trm_info("attempt %u did not finish: %s", trm_attempt_number(attempt),
                 trm_attempt_describe(attempt, text));
    return TRM_OK;
}

static bool is_past_wanted(const printing *self, const trm_command_state *state)
{
    if (!self->wanted || !state->attempts)
        return false;
    const trm_queue_result *last = &state->attempt[state->attempts - 1];
    if (last->cause == TRM_CAUSE_RUNNING)
        return trm_attempt_number(last) > self->wanted;
    return trm_attempt_number(last) >= self->wanted;
}

static trm_status look(printing *self, trm_err *err)
{
    trm_command_state state;
    trm_status status = trm_command_states_get(&self->choice.states, &state, self->choice.first, err);
    if (status != TRM_OK)
        return status;
    assert(state.attempt || !state.attempts);
    const trm_queue_result *attempt = find_attempt(self, &state);
    if (attempt)
        status = print_news(self, attempt, err);
    self->is_running = attempt && attempt->cause == TRM_CAUSE_RUNNING;
    self->is_over = !self->follows || state.has_ended || is_past_wanted(self, &state);
    if (status == TRM_OK && self->is_over)
        status = say_end(self, &state, attempt, err);
    return status;
}

/* Returns false if the reader has left. */
static bool pause_for_news(const printing *self)
{
    uint64_t ms = self->is_running ? 0 : self->choice.states.journals_searched;
    if (ms > SEARCH_MS_MAX)
        ms = SEARCH_MS_MAX;
    return !ferror(stdout) && poll(&(struct pollfd){.fd = STDOUT_FILENO}, 1, (int)(POLL_MS + ms)) <= 0;
}

static trm_status print(printing *self, trm_err *err)
{
    trm_command_choice *choice = &self->choice;
    trm_command_choice_label(choice, self->label, choice->first);
    if (choice->count != 1)
        return trm_err_set(err, TRM_EUSAGE, "the list has %u commands: name one, as in --command %s",
                           choice->count, self->label);
    trm_status status = trm_command_states_select(&choice->states, choice->first, 1, err);
    if (status == TRM_OK)
        status = look(self, err);
    while (status == TRM_OK && !self->is_over && pause_for_news(self)) {
        status = trm_queue_view_refresh(&choice->view, err);
        if (status == TRM_OK)
            status = trm_command_states_update(&choice->states, err);
        if (status == TRM_OK)
            status = look(self, err);
    }
    return status;
}

int trm_command_logs_show(const char *dir, const char *chosen, uint32_t attempt, bool follows)
{
    printing self = {.wanted = attempt, .follows = follows, .output.dir = &self.choice.view.queue.dir};
    trm_err err = {0};
    trm_status status = trm_command_choice_open(&self.choice, dir, chosen, &err);
    if (status == TRM_OK)
        status = print(&self, &err);
    trm_queue_output_close(&self.output);
    return trm_command_choice_close(&self.choice, status, &err);
}
