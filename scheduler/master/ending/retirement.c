/* See retirement.h. */
#include "scheduler/master/ending/retirement.h"

#include "runtime/base/diag.h"
#include "scheduler/master/tasks/time_limit.h"

#define SLACK_MS 5000u /* beyond the time after which an executor ends its handlers itself */

static bool is_awaited(const trm_retirement *self, const trm_ranks *ranks, uint32_t number)
{
    const trm_rank *rank = trm_ranks_at(ranks, number);
    if (rank->state != TRM_RANK_READY || rank->excluded == TRM_RANK_MUTE)
        return false;
    return !trm_int_map_get(&self->answered, number + 1ull);
}

static void ask(trm_retirement *self, const trm_turn *turn, trm_ranks *ranks)
{
    trm_ranks_frame(ranks, TRM_WIRE_RETIRE);
    for (uint32_t i = self->first; i < turn->config->ranks; i++)
        if (is_awaited(self, ranks, i))
            trm_ranks_send(ranks, i);
    self->again_ns = trm_turn_in(turn, trm_stretched_ms(TRM_PULSE_MS, turn->config->ranks));
}

static void advise(trm_retirement *self, const char *trouble)
{
    if (!self->has_advised)
        trm_warn(TRM_EXIT_ADVICE, trouble);
    self->has_advised = true;
}

/* Near the time limit, handlers get half of the time that is left, so that the result is still published. */
static uint64_t end_of_wait(const trm_turn *turn)
{
    const trm_spec *spec = turn->config->spec;
    uint64_t wait_ms = trm_spec_io_notice_ms(spec) + SLACK_MS;
    if (spec->deadline_ns) {
        uint64_t left_ms = trm_time_limit_left_ns(turn) / TRM_NS_PER_MS;
        if (left_ms / 2 < wait_ms)
            wait_ms = left_ms / 2;
    }
    return trm_turn_in(turn, wait_ms);
}

bool trm_retirement_step(trm_retirement *self, const trm_turn *turn, trm_ranks *ranks, uint64_t *wake_ns)
{
    if (!turn->config->submission->metadata.has_user_code)
        return false;
    trm_table_stage output = trm_table_output(turn->job);
    if (output.committed < output.tasks || trm_ranks_await_resync(ranks, wake_ns))
        return true;
    if (!self->until_ns)
        self->until_ns = end_of_wait(turn);
    while (self->first < turn->config->ranks && !is_awaited(self, ranks, self->first))
        self->first++;
    if (self->first == turn->config->ranks)
        return false;
    if (turn->now_ns >= self->until_ns) {
        advise(self, "the exit handlers of an executor did not end in time");
        return false;
    }
    if (turn->now_ns >= self->again_ns)
        ask(self, turn, ranks);
    trm_wake_at(wake_ns, self->again_ns);
    return true;
}

bool trm_retirement_answered(trm_retirement *self, uint32_t from, trm_reader *body)
{
    char trouble[TRM_ERR_TEXT_BYTES];
    trm_get_string(body, trouble, sizeof trouble);
    if (!trm_reader_done(body))
        return false;
    trm_int_map_put(&self->answered, from + 1ull, 1); /* without memory, the rank is asked again */
    if (trouble[0])
        advise(self, trouble);
    return true;
}

void trm_retirement_close(trm_retirement *self)
{
    trm_int_map_close(&self->answered);
}
