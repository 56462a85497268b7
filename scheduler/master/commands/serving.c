#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/master/commands/serving.h"

#include "jobs/model/exit_code.h"
#include "runtime/base/diag.h"
#include "runtime/os/fs_retrying.h"
#include "scheduler/master/tasks/time_limit.h"

#include <stdlib.h>

#define IDLE_PULSES_MAX 25u /* a rank that is idle for so long has lost its orders */

static trm_dealer_rank_state state_of(void *context, uint32_t number)
{
    const trm_serving *self = context;
    const trm_rank *rank = trm_ranks_at(self->ranks, number);
    if (!trm_rank_works(rank))
        return TRM_DEALER_RANK_OUT;
    return trm_rank_takes_orders(rank, self->turn->now_ns) ? TRM_DEALER_RANK_READY : TRM_DEALER_RANK_WORKS;
}

static const char *host_of(void *context, uint32_t rank)
{
    return trm_ranks_host(((const trm_serving *)context)->ranks, rank);
}

/* A rank that comes back says again what it holds. */
static bool send(void *context, uint32_t rank, trm_wire_type type, const trm_writer *body)
{
    const trm_serving *self = context;
    if (!trm_rank_serves(trm_ranks_at(self->ranks, rank)))
        return true;
    trm_put_bytes(trm_ranks_frame(self->ranks, type), body->data, body->len);
    return trm_ranks_send(self->ranks, rank) == TRM_OK;
}

static bool exclude(void *context, uint32_t rank, const char *why)
{
    const trm_serving *self = context;
    bool was_in_use = !trm_ranks_at(self->ranks, rank)->excluded;
    trm_ranks_exclude(self->ranks, rank, "it cannot use the queue's files");
    bool is_excluded = trm_ranks_at(self->ranks, rank)->excluded;
    if (was_in_use && is_excluded)
        trm_warn("rank %u: %s", rank, why);
    return is_excluded;
}

static bool has_ended(void *context, uint32_t rank)
{
    const trm_serving *self = context;
    return trm_ranks_is_dead(self->ranks, rank) || trm_ranks_at(self->ranks, rank)->state == TRM_RANK_GONE;
}

trm_status trm_serving_init(trm_serving *self, const trm_turn *turn, trm_ranks *ranks, trm_events *events,
                            trm_job_warnings *warnings, trm_err *err)
{
    static const trm_dealer_ops ops = {state_of, host_of, send, exclude, has_ended};
    const trm_master_config *config = turn->config;
    const trm_spec *spec = config->spec;
    *self = (trm_serving){.turn = turn, .ranks = ranks, .events = events, .warnings = warnings};
    if (!spec->queue.dir)
        return TRM_OK;
    self->idle_pulses = calloc(config->ranks, sizeof *self->idle_pulses);
    self->dealer = trm_dealer_create(&(trm_dealer_config){
        .ops = &ops,
        .context = self,
        .fs = config->fs == trm_fs_posix() ? trm_fs_retrying() : config->fs,
        .path = spec->queue.dir,
        .background = config->background,
        .by = {spec->queue.allocation, turn->epoch, turn->term},
        .ranks = config->ranks,
        .gpu_shares = spec->gpu_shares,
        .farm = spec->queue.farm,
        .idle_ms = spec->queue.idle_ms,
        .deadline_ns = trm_time_limit_ns(spec),
        .starts_all = spec->is_restartable || (spec->transient && spec->queue.writes_output),
        .io_timeout_ms = trm_spec_io_timeout_ms(spec),
        .attempts_max = spec->attempts_max});
    return self->dealer && self->idle_pulses ? TRM_OK : trm_queue_no_memory(err);
}

void trm_serving_close(trm_serving *self)
{
    trm_dealer_destroy(self->dealer);
    free(self->idle_pulses);
}

void trm_serving_report(trm_serving *self, uint32_t from, const trm_report *report)
{
    self->idle_pulses[from] = 0;
    bool counts =
        report->status == TRM_OK && report->result_len && trm_dealer_awaits(self->dealer, from, report);
    if (counts && self->turn->config->spec->queue.writes_output)
        trm_events_command(self->events, from, report);
    trm_dealer_report(self->dealer, from, report, self->turn->now_ns);
    if (counts && report->warnings_len)
        trm_job_warnings_take(self->warnings, report->warnings, report->warnings_len);
}

void trm_serving_pulse(trm_serving *self, uint32_t from, const trm_pulse *pulse, const trm_blocked *blocked)
{
    const trm_turn *turn = self->turn;
    uint64_t exchange_ns = trm_dealer_status_of(self->dealer)->exchange_ns;
    bool is_overdue = exchange_ns &&
                      turn->now_ns > exchange_ns + trm_spec_io_timeout_ms(turn->config->spec) * TRM_NS_PER_MS;
    trm_dealer_heard(self->dealer, from, turn->now_ns);
    if (pulse->blocked && !blocked->may_return) /* killing the hung one would hide its call */
        trm_dealer_cancel_all_but(self->dealer, from, blocked->task);
    if (pulse->blocked && from == turn->own_rank && is_overdue)
        trm_turn_end(turn, TRM_ENDING_UNABLE, TRM_EIO, "%s" TRM_IO_TIMEOUT_HINT, blocked->text);
    bool lacks_orders = !pulse->running && !pulse->queued && trm_dealer_has_dealt(self->dealer, from);
    self->idle_pulses[from] = lacks_orders ? self->idle_pulses[from] + 1 : 0;
    if (self->idle_pulses[from] < IDLE_PULSES_MAX)
        return;
    trm_dealer_rank_lost(self->dealer, from, false);
    trm_ranks_set_up(self->ranks, from);
}

/* A batch script would requeue a launch for ever if the next could get no further. */
static void stop_for_time(const trm_turn *turn, const trm_dealer_status *status)
{
    const trm_spec *spec = turn->config->spec;
    const char *goes_on =
        spec->transient && spec->queue.writes_output ? "" : "; run the same command to resume the job";
    bool has_advanced = status->results || (spec->is_restartable && status->dealt);
    bool is_in_vain = spec->has_full_time && !turn->follows && !has_advanced;
    if (is_in_vain && status->dealt)
        trm_turn_end(
            turn, TRM_ENDING_FAIL, TRM_EFAILED,
            "no task finished before the time limit, and a command is still running: give the job more time, "
            "or start it again with smaller tasks (shorter commands); if they keep restart files, add "
            "--restartable");
    else if (is_in_vain && !spec->queue.farm && turn->now_ns >= trm_time_limit_ns(spec))
        trm_turn_end(
            turn, TRM_ENDING_FAIL, TRM_EFAILED,
            "no command could start here before the time limit: `trireme explain` says what they wait for");
    else if (turn->now_ns >= trm_time_limit_ns(spec))
        trm_turn_end(turn, TRM_ENDING_INTERRUPT, TRM_OK, "stopped shortly before the time limit%s", goes_on);
    else if (is_in_vain && !spec->queue.farm)
        trm_turn_end(turn, TRM_ENDING_FAIL, TRM_EFAILED,
                     "the remaining commands take longer than the time limit: give the job more time");
    else
        trm_turn_end(turn, TRM_ENDING_INTERRUPT, TRM_OK,
                     "stopped before the time limit: another command would be cut off%s", goes_on);
}

bool trm_serving_step(trm_serving *self, uint64_t *wake_ns)
{
    const trm_turn *turn = self->turn;
    const trm_dealer_status *status = trm_dealer_status_of(self->dealer);
    if (trm_ranks_await_resync(self->ranks, wake_ns))
        return false;
    bool any = trm_dealer_step(self->dealer, turn->now_ns, turn->wall_ms, trm_ranks_sums(self->ranks)->hosts,
                               wake_ns);
    bool is_refused = trm_exit_code_of(status->why) == TRM_EXIT_REFUSED;
    switch (status->state) {
    case TRM_DEALING_GOES_ON:
    case TRM_DEALING_DONE:
        break;
    case TRM_DEALING_LATE:
        stop_for_time(turn, status);
        break;
    case TRM_DEALING_FAULT:
        trm_turn_end(turn, TRM_ENDING_FAIL,
                     turn->config->spec->queue.farm && !is_refused ? TRM_EFAILED : status->why, "%s",
                     status->err.text);
        break;
    case TRM_DEALING_UNABLE:
        trm_turn_end(turn, is_refused ? TRM_ENDING_FAIL : TRM_ENDING_UNABLE, status->why, "%s",
                     status->err.text);
        break;
    case TRM_DEALING_DEPOSED:
        trm_turn_end(turn, TRM_ENDING_DEPOSED, status->why, "%s", status->err.text);
        break;
    }
    return any;
}

/* The commands that a farm has not submitted have succeeded before. */
void trm_serving_progress(const trm_serving *self, trm_progress *out)
{
    const trm_queue_summary *farm = &trm_dealer_status_of(self->dealer)->farm;
    out->commands = self->turn->config->spec->farm_commands;
    if (!farm->id || out->commands < farm->commands)
        return;
    out->commands_done = out->commands - farm->commands + farm->succeeded + farm->failed;
    out->commands_failed = farm->failed;
    out->commands_running = trm_dealer_status_of(self->dealer)->dealt;
    /* Those who read a farm's status take its map tasks for its work. */
    out->of[TRM_STAGE_MAP] = (trm_stage_progress){.total = (uint32_t)out->commands,
                                                  .done = (uint32_t)out->commands_done,
                                                  .running = (uint32_t)out->commands_running};
    if (trm_serving_goes_on(self) && out->commands && out->working_count)
        out->working[0].is = out->of[TRM_STAGE_MAP];
}
