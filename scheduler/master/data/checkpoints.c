/* See checkpoints.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "scheduler/master/data/checkpoints.h"

#include "runtime/base/diag.h"
#include "runtime/os/same_disk.h"
#include "scheduler/master/data/bundler.h"
#include "scheduler/master/data/checkpoint_cost.h"
#include "scheduler/master/data/holds.h"
#include "scheduler/master/tasks/time_limit.h"
#include "scheduler/state/checkpoint_sweep.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define REFS_MAX 4096u /* runs per SAVED command */
#define LOOK_MS 1000u  /* interval between surveys */
#define ROOM_MS 1000u  /* after a removal, for the log and running tasks to find the space */

typedef enum phase { IDLE, COPYING, RECORDING, SWEEPING } phase;

/* The runs of the frontier that are not saved. */
typedef struct survey {
    uint32_t at_hand, out_of_reach;
    uint64_t weight; /* of those at hand */
} survey;

struct trm_checkpoints {
    const trm_dispatch *on;
    const trm_turn *turn;
    trm_outputs *outputs;
    trm_holds holds;
    trm_transfers transfers;
    trm_bundler bundler;
    trm_checkpoint_cost cost;
    uint64_t idle_ns, look_ns; /* when copying last began or ended; the next survey */
    uint64_t saved_ns;         /* when the last complete checkpoint began */
    trm_stage_set whole;       /* its stages; at first, all that the table has */
    phase phase;
    bool has_new_data_set, keeps_progress;
    bool has_warned, has_warned_of_loss; /* since that checkpoint */

    /* The checkpoint in progress. */
    trm_stage_set stages;
    trm_stage_set before; /* the stages that had saved runs when it began */
    survey unsaved;
    trm_output_ref *copied; /* room for unsaved.at_hand */
    uint32_t copied_count, proposed_count;
    bool has_unstored; /* some finished map is not in the job's store, so there can be one */
    bool has_gaps;     /* it lacks some runs */
    bool has_failed;   /* it is given up, for lack of space or memory */
    uint64_t begun_ns;
    uint64_t recorded; /* job->checkpoints once the table has all proposed ones */
    trm_work *sweep;

    /* A full disk. */
    bool is_over_quota;       /* the latest lack of space was a quota's */
    trm_same_disk *full_disk; /* the open question whether it is the checkpoint's */
    bool makes_room;
    uint64_t room_ns;

    /* The stop. */
    uint64_t stop_ns;
    bool is_last, is_declined, has_stopped;
};

static trm_stage_set no_stages; /* not const, which would add its zeros to the library */

trm_status trm_checkpoints_create(trm_checkpoints **out, const trm_dispatch *on, const trm_replicas *replicas,
                                  trm_outputs *outputs, trm_err *err)
{
    trm_checkpoints *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for checkpoints");
    self->on = on;
    self->turn = on->turn;
    self->outputs = outputs;
    trm_stage_set_copy(&self->whole, &on->turn->job->saved);
    self->transfers = (trm_transfers){.turn = on->turn, .ranks = on->ranks};
    self->bundler.turn = on->turn;
    self->idle_ns = self->saved_ns = on->turn->now_ns;
    self->recorded = on->turn->job->checkpoints;
    self->has_unstored = trm_table_has_checkpoint(on->turn->job);
    trm_holds_init(&self->holds, on->turn, on->proposals, on->ranks, replicas);
    *out = self;
    return TRM_OK;
}

void trm_checkpoints_destroy(trm_checkpoints *self)
{
    if (!self)
        return;
    trm_transfers_close(&self->transfers);
    trm_bundler_close(&self->bundler);
    trm_work_detach(self->sweep);
    if (self->full_disk)
        trm_work_detach(&self->full_disk->work);
    free(self->copied);
    free(self);
}

/* The tasks of a farm only copy results that its queue keeps, and a store has what a checkpoint would. */
static bool is_enabled(const trm_checkpoints *self)
{
    const trm_master_config *config = self->turn->config;
    if (config->spec->no_checkpoints || config->spec->queue.dir)
        return false;
    return self->has_unstored || !trm_metadata_stores_tasks(&config->submission->metadata);
}

static uint32_t hosts(const trm_checkpoints *self)
{
    return trm_ranks_sums(self->on->ranks)->hosts;
}

static void warn(trm_checkpoints *self, const char *what, const char *why)
{
    trm_warn("%s: %s; finished tasks run again if their scratch is lost", what, why);
    trm_events_why(self->on->events, "checkpoint_failed", why);
}

/* ---- Copying ------------------------------------------------------------------------------------------ */

static bool is_at_hand(const trm_checkpoints *self, uint32_t task)
{
    const trm_table_task *at = &self->turn->job->task[task];
    unsigned state = trm_tasks_at(self->on->tasks, task)->state;
    if (state == TRM_SOFT_FAILING || state == TRM_SOFT_PREPARED) /* it is lost, or moves */
        return false;
    if (!trm_table_is_live(at, self->turn->epoch))
        return false;
    return trm_rank_serves(trm_ranks_at(self->on->ranks, at->rank)) &&
           !trm_transfers_await(&self->transfers, at->rank);
}

static survey survey_stages(const trm_checkpoints *self)
{
    const trm_table_job *job = self->turn->job;
    survey found = {.weight = TRM_CHECKPOINT_FILE_BYTES};
    for (uint32_t i = job->stages.count; trm_stage_set_previous(&self->stages, &i);) {
        uint64_t weight = trm_tasks_stage(self->on->tasks, i)->out_bytes;
        weight += weight < TRM_BUNDLED_BYTES_MAX ? TRM_CHECKPOINT_SMALL_RUN_BYTES : TRM_CHECKPOINT_FILE_BYTES;
        for (uint32_t task = job->stages.at[i].begin; task < job->stages.at[i].end; task++) {
            if (!trm_table_is_unsaved(&job->task[task]))
                continue;
            bool at_hand = is_at_hand(self, task);
            found.at_hand += at_hand;
            found.out_of_reach += !at_hand;
            found.weight += at_hand * weight;
        }
    }
    return found;
}

/* Sets self->stages and self->unsaved. */
static void survey_frontier(trm_checkpoints *self)
{
    assert(self->phase == IDLE);
    trm_table_frontier(self->turn->job, &self->stages);
    self->unsaved = survey_stages(self);
}

static void miss(trm_checkpoints *self, const char *why)
{
    if (!self->has_warned)
        warn(self, "cannot save a checkpoint", why);
    self->has_warned = self->has_gaps = true;
}

static void fail(trm_checkpoints *self, const char *why)
{
    miss(self, why);
    if (!self->has_failed)
        trm_transfers_withdraw(&self->transfers);
    self->has_failed = true;
}

/* Only a full disk is known to concern all hosts. */
static void note_unwritten(trm_checkpoints *self, trm_status status, const char *why)
{
    if (status == TRM_ENOSPACE)
        fail(self, why);
    else
        miss(self, why);
}

/* After a stop, the next launch replaces the run. */
static void note_unreadable(trm_checkpoints *self, uint32_t from, const trm_transferred *answer)
{
    self->has_gaps = true;
    if (!trm_turn_runs(self->turn) || !trm_outputs_unreadable(self->outputs, from, &answer->of))
        return;
    if (!self->has_warned_of_loss)
        trm_warn("the output of finished tasks is lost or damaged in scratch on %s, so those without a "
                 "replica run again: %s",
                 trm_ranks_host(self->on->ranks, from), answer->why.text);
    self->has_warned_of_loss = true;
}

/* Requests the runs at hand, which self->unsaved must include. Returns false if out of memory. */
static bool request_all(trm_checkpoints *self)
{
    const trm_table_job *job = self->turn->job;
    trm_output_ref *room = realloc(self->copied, self->unsaved.at_hand * sizeof *room);
    if (!room)
        return false;
    self->copied = room;
    self->idle_ns = self->turn->now_ns;
    for (uint32_t i = job->stages.count; trm_stage_set_previous(&self->stages, &i);) {
        for (uint32_t task = job->stages.at[i].begin; task < job->stages.at[i].end; task++) {
            const trm_table_task *at = &job->task[task];
            if (trm_table_is_unsaved(at) && is_at_hand(self, task) &&
                !trm_transfers_add(&self->transfers, trm_transfers_of_task(&self->transfers, task), at->rank))
                return false;
        }
    }
    return true;
}

/* Call after survey_frontier. */
static void begin(trm_checkpoints *self)
{
    assert(self->phase == IDLE && self->unsaved.at_hand > 0 && !self->transfers.count);
    self->phase = COPYING;
    self->begun_ns = self->turn->now_ns;
    self->has_gaps = self->unsaved.out_of_reach > 0;
    self->has_failed = false;
    self->copied_count = self->proposed_count = 0;
    trm_stage_set_copy(&self->before, &self->turn->job->saved);
    trm_holds_save(&self->holds, &self->stages);
    if (!request_all(self))
        fail(self, "the leader is out of memory");
}

static void note_copied(trm_checkpoints *self, const trm_transfer *run)
{
    assert(self->phase == COPYING && self->copied_count < self->unsaved.at_hand);
    self->copied[self->copied_count++] =
        (trm_output_ref){.epoch = self->turn->epoch, .task = run->task, .attempt = run->attempt};
}

static void take_bundled(trm_checkpoints *self, trm_bundle_work *done)
{
    size_t count;
    const trm_transfer *run = trm_bundle_runs(done, &count);
    for (size_t i = 0; i < count && done->status == TRM_OK; i++)
        note_copied(self, &run[i]);
    if (done->status != TRM_OK)
        note_unwritten(self, done->status, done->err.text);
    trm_work_detach(&done->work);
}

bool trm_checkpoints_answered(trm_checkpoints *self, uint32_t from, const trm_transferred *answer)
{
    bool is_small = answer->status == TRM_OK && answer->run_len;
    trm_bundle_work *bundle = is_small ? trm_bundler_room(&self->bundler) : NULL;
    if (is_small && !bundle)
        return true;
    if (!trm_transfers_answered(&self->transfers, from, &answer->of))
        return false;
    if (is_small)
        trm_bundle_append_add(bundle, answer);
    else if (answer->status == TRM_OK)
        note_copied(self, &answer->of);
    else if (answer->status == TRM_ELOST || answer->status == TRM_ECORRUPT)
        note_unreadable(self, from, answer);
    else
        note_unwritten(self, answer->status, answer->why.text);
    return true;
}

/* A run that was lost after it was copied has a new attempt, so the table would refuse the copy. */
static bool has_lost_copies(const trm_checkpoints *self)
{
    for (uint32_t i = 0; i < self->copied_count; i++) {
        const trm_output_ref *ref = &self->copied[i];
        if (self->turn->job->task[ref->task].attempt != ref->attempt)
            return true;
        if (trm_tasks_at(self->on->tasks, ref->task)->state == TRM_SOFT_FAILING)
            return true;
    }
    return false;
}

/* ---- Recording and removing ---------------------------------------------------------------------------- */

static void propose_saved(trm_checkpoints *self)
{
    for (uint32_t first = self->proposed_count; first < self->copied_count; first += REFS_MAX) {
        trm_writer *out = trm_proposals_begin(self->on->proposals, TRM_COMMAND_SAVED);
        trm_put_varint(out, self->turn->epoch);
        for (uint32_t i = first, previous = 0; i < self->copied_count && i - first < REFS_MAX; i++)
            trm_output_ref_encode(&self->copied[i], &previous, out);
        trm_proposals_end(self->on->proposals);
    }
    self->proposed_count = self->copied_count;
}

static void propose_checkpoint(trm_checkpoints *self, const trm_stage_set *stages)
{
    trm_proposals_stages(self->on->proposals, TRM_COMMAND_CHECKPOINT, stages);
    self->recorded++;
}

static void sweep(trm_checkpoints *self, const trm_stage_set *kept)
{
    const trm_master_config *config = self->turn->config;
    assert(!self->sweep);
    self->phase = SWEEPING;
    self->sweep =
        trm_checkpoint_sweep_create(config->fs, config->spec->state_dir, kept, self->turn->job->stages.count);
    if (self->sweep)
        trm_background_submit(config->background, self->sweep);
}

/* Adds the copies to the last checkpoint. Each spares a task, but a loop needs a whole round. So that parts
 * do not pile up, a running loop drops the earlier ones that it has no use for. */
static void record_part(trm_checkpoints *self)
{
    const trm_table_job *job = self->turn->job;
    if (trm_table_has_driver(job) && !self->stop_ns) {
        trm_stage_set_unite(&self->stages, &self->whole);
        trm_stage_set_unite(&self->stages, &job->active);
    } else {
        trm_stage_set_unite(&self->stages, &job->saved);
    }
    propose_saved(self);
    propose_checkpoint(self, &self->stages);
    self->keeps_progress |= self->copied_count && !trm_table_has_driver(self->turn->job);
}

static void record_whole(trm_checkpoints *self)
{
    trm_table_add_origins(self->turn->job, &self->stages);
    propose_saved(self);
    propose_checkpoint(self, &self->stages);
    trm_stage_set_copy(&self->whole, &self->stages);
    trm_events_count(self->on->events, "checkpoint", self->copied_count);
    self->keeps_progress = true;
    self->saved_ns = self->begun_ns;
    self->has_warned = self->has_warned_of_loss = false;
}

/* The removal cannot wait for the log, which may need the space. */
static void discard(trm_checkpoints *self)
{
    self->cost.failures++;
    if (self->proposed_count)
        propose_checkpoint(self, &self->before);
    sweep(self, &self->before);
}

static void end_copying(trm_checkpoints *self)
{
    self->phase = RECORDING;
    self->has_gaps |= has_lost_copies(self);
    if (!self->has_failed && self->copied_count == self->unsaved.at_hand)
        trm_checkpoint_cost_learn(&self->cost, self->unsaved.weight, hosts(self),
                                  self->turn->now_ns - self->begun_ns);
    if (self->has_failed)
        discard(self);
    else if (!self->copied_count)
        sweep(self, &self->before);
    else if (self->has_gaps)
        record_part(self);
    else
        record_whole(self);
    trm_holds_save(&self->holds, NULL);
}

static void end_sweep(trm_checkpoints *self)
{
    trm_work_detach(self->sweep);
    self->sweep = NULL;
    self->phase = IDLE;
    self->idle_ns = self->turn->now_ns;
    if (self->makes_room || self->has_failed)
        self->room_ns = trm_turn_in(self->turn, ROOM_MS);
}

static bool pays(const trm_checkpoints *self, uint64_t cost_ns)
{
    const trm_turn *turn = self->turn;
    return trm_checkpoint_pays(&self->cost, cost_ns, turn->now_ns - self->idle_ns,
                               turn->now_ns - turn->begun_ns);
}

static bool may_extend(const trm_checkpoints *self, uint64_t weight)
{
    if (self->stop_ns)
        return self->idle_ns < self->stop_ns;
    return pays(self, trm_checkpoint_cost_ns(&self->cost, weight, hosts(self)));
}

/* Asks the ranks that have answered for the runs that they have made since. */
static void extend(trm_checkpoints *self)
{
    survey more = survey_stages(self);
    if (!more.at_hand || !may_extend(self, more.weight))
        return;
    self->unsaved.at_hand += more.at_hand;
    self->unsaved.weight += more.weight;
    if (!request_all(self))
        fail(self, "the leader is out of memory");
}

/* A copy has no timeout, so one rank must not hold back the runs of the others. */
static void pass_slow_ranks(trm_checkpoints *self)
{
    if (self->has_failed || self->is_last || self->turn->now_ns < self->look_ns)
        return;
    self->look_ns = trm_turn_in(self->turn, LOOK_MS);
    if (self->proposed_count < self->copied_count)
        propose_saved(self);
    else if (trm_bundler_is_idle(&self->bundler) && may_extend(self, 0))
        extend(self);
}

static void advance(trm_checkpoints *self, uint64_t *wake_ns)
{
    for (uint32_t task; trm_transfers_step(&self->transfers, &task, wake_ns);)
        self->has_gaps = true;
    for (trm_bundle_work *done; (done = trm_bundler_step(&self->bundler, self->transfers.count, wake_ns));)
        take_bundled(self, done);
    if (self->phase == COPYING && !self->transfers.count && trm_bundler_is_idle(&self->bundler))
        end_copying(self);
    if (self->phase == COPYING)
        pass_slow_ranks(self);
    if (self->phase == RECORDING && self->turn->job->checkpoints >= self->recorded)
        sweep(self, &self->turn->job->saved);
    if (self->phase == SWEEPING && (!self->sweep || trm_work_is_done(self->sweep)))
        end_sweep(self);
}

/* ---- A full disk --------------------------------------------------------------------------------------- */

static bool has_files(const trm_checkpoints *self)
{
    const trm_table_job *job = self->turn->job;
    return job->checkpoints >= self->recorded && trm_table_has_checkpoint(job);
}

static bool is_freeing(const trm_checkpoints *self)
{
    return self->phase != IDLE || self->turn->now_ns < self->room_ns;
}

void trm_checkpoints_note_full(trm_checkpoints *self, bool is_over_quota)
{
    self->is_over_quota = is_over_quota;
}

static bool is_log_full(trm_checkpoints *self)
{
    trm_replog_state log;
    if (!trm_proposals_lack_space(self->on->proposals))
        return false;
    trm_replog_state_get(self->turn->config->replica->log, &log);
    if (log.health == TRM_ENOSPACE)
        trm_checkpoints_note_full(self, log.error_number == EDQUOT);
    return true;
}

/* A task that writes a part also fetches and merges in scratch. Only its message tells which disk was full.
 */
static bool has_filled_scratch(const trm_checkpoints *self, uint32_t from, const trm_report *report)
{
    const trm_stages *stages = &self->turn->job->stages;
    const char *store = trm_ranks_at(self->on->ranks, from)->run_store;
    if (stages->at[trm_stages_find(stages, report->task)].partitions)
        return true;
    return store && report->text_len && memmem(report->text, report->text_len, store, strlen(store));
}

void trm_checkpoints_task_ended(trm_checkpoints *self, uint32_t from, const trm_report *report)
{
    const trm_master_config *config = self->turn->config;
    self->has_unstored |= report->is_unstored;
    if (report->status != TRM_ENOSPACE || self->full_disk)
        return;
    if (!is_freeing(self) && !has_files(self))
        return;
    bool writes_scratch = has_filled_scratch(self, from, report);
    uint32_t own_host = trm_ranks_at(self->on->ranks, self->turn->own_rank)->host;
    if (writes_scratch && trm_ranks_at(self->on->ranks, from)->host != own_host)
        return; /* the same path may be another disk there */
    self->full_disk = trm_same_disk_create(
        config->spec->state_dir, writes_scratch ? config->spec->scratch_dir : config->spec->output_dir);
    if (self->full_disk)
        trm_background_submit(config->background, &self->full_disk->work);
}

/* Whether a task has failed for lack of space on the checkpoint's own disk. */
static bool take_full_disk(trm_checkpoints *self)
{
    if (!self->full_disk || !trm_work_is_done(&self->full_disk->work))
        return false;
    bool is_same = self->full_disk->is_same;
    trm_work_detach(&self->full_disk->work);
    self->full_disk = NULL;
    return is_same;
}

/* The checkpoint in progress goes first. The removal cannot wait for the log, which may need the space. */
static void make_room(trm_checkpoints *self)
{
    static const char why[] = "the job needs the disk space (free some, or choose another --state)";
    bool has_last = self->phase == RECORDING || (!is_freeing(self) && has_files(self));
    bool keeps_last = self->is_over_quota && !self->turn->config->spec->no_checkpoints;
    if (self->phase == COPYING) {
        fail(self, why);
    } else if (has_last && !keeps_last) {
        warn(self, "removing the checkpoint", why);
        propose_checkpoint(self, &no_stages);
        sweep(self, &no_stages);
        self->keeps_progress = false;
        self->cost.failures++;
    }
    self->makes_room = true;
}

bool trm_checkpoints_are_making_room(const trm_checkpoints *self)
{
    return self->makes_room || self->full_disk;
}

/* ---- A running job ------------------------------------------------------------------------------------- */

void trm_checkpoints_committed(trm_checkpoints *self, uint32_t task)
{
    const trm_table_job *job = self->turn->job;
    uint32_t stage = trm_stages_find(&job->stages, task);
    self->has_new_data_set |=
        job->stages.at[stage].names && job->stage[stage].committed == job->stage[stage].tasks;
}

static bool is_urgent(const trm_checkpoints *self, uint64_t cost_ns)
{
    const trm_turn *turn = self->turn;
    uint64_t limit_ns = trm_time_limit_ns(turn->config->spec);
    if (limit_ns <= turn->now_ns || !trm_spec_can_resume(turn->config->spec))
        return false;
    if (self->cost.failures && !pays(self, 0))
        return false;
    uint64_t worked_ms = turn->wall_ms > turn->table->epoch_ms ? turn->wall_ms - turn->table->epoch_ms : 0;
    trm_checkpoint_deadline deadline = {.worked_ns = worked_ms * TRM_NS_PER_MS,
                                        .left_ns = limit_ns - turn->now_ns,
                                        .stop_ns = TRM_SAVE_STOP_MS * TRM_NS_PER_MS,
                                        .needs_all = trm_table_has_driver(turn->job)};
    return trm_checkpoint_is_urgent(&self->cost, cost_ns, &deadline);
}

/* A survey visits every run, so it is left out where no cost could change the answer. A loop has the least to
 * save when a data set is complete. */
static bool is_due(trm_checkpoints *self)
{
    if (self->turn->job->checkpoints < self->recorded) /* the table still lists copies that are removed */
        return false;
    if (self->turn->now_ns < self->look_ns && !self->has_new_data_set)
        return false;
    if (!pays(self, 0) && !(self->turn->now_ns >= self->look_ns && is_urgent(self, UINT64_MAX)))
        return false;
    self->look_ns = trm_turn_in(self->turn, LOOK_MS);
    survey_frontier(self);
    if (!self->unsaved.at_hand)
        return false;
    uint64_t cost_ns = trm_checkpoint_cost_ns(&self->cost, self->unsaved.weight, hosts(self));
    return pays(self, cost_ns) || is_urgent(self, cost_ns);
}

bool trm_checkpoints_step(trm_checkpoints *self, uint64_t *wake_ns)
{
    phase before = self->phase;
    if (self->has_new_data_set)
        trm_holds_advance(&self->holds);
    if (take_full_disk(self) || is_log_full(self))
        make_room(self);
    else if (!is_freeing(self) && is_enabled(self) && is_due(self))
        begin(self);
    self->has_new_data_set = false;
    advance(self, wake_ns);
    self->makes_room &= is_freeing(self);
    return self->phase != before;
}

/* ---- The stop ------------------------------------------------------------------------------------------ */

/* A launch that stops well before its limit may use the rest. */
static uint64_t saving_ends_ns(const trm_checkpoints *self, bool is_out_of_time)
{
    uint64_t from_ns = self->stop_ns, limit_ns = trm_time_limit_ns(self->turn->config->spec);
    if (is_out_of_time && limit_ns > from_ns)
        from_ns = limit_ns;
    return from_ns + TRM_SAVE_STOP_MS * TRM_NS_PER_MS;
}

/* A launch that runs out of time must save at any cost, or the next one would get no further. */
static void begin_last(trm_checkpoints *self, bool is_out_of_time)
{
    self->is_last = true;
    self->has_warned = self->has_failed = false;
    survey_frontier(self);
    self->has_gaps = self->unsaved.out_of_reach > 0;
    uint64_t cost_ns = trm_checkpoint_cost_ns(&self->cost, self->unsaved.weight, hosts(self));
    self->is_declined =
        !is_out_of_time && !trm_checkpoint_pays_at_stop(cost_ns, self->turn->now_ns - self->saved_ns);
    if (self->unsaved.at_hand && !self->is_declined)
        begin(self);
}

static void cut_short(trm_checkpoints *self)
{
    char why[128];
    snprintf(why, sizeof why, "there was time for %u of its %u runs", self->copied_count,
             self->unsaved.at_hand);
    warn(self, "the last checkpoint is incomplete", why);
    record_part(self);
}

static void end_stop(trm_checkpoints *self)
{
    if (self->has_failed || self->is_declined)
        return;
    if (self->phase == COPYING)
        cut_short(self);
    else if (self->is_last && self->has_warned)
        return;
    else if (self->has_gaps || trm_table_add_origins(self->turn->job, &self->stages))
        warn(self, "the last checkpoint is incomplete", "some of its data is lost or out of reach");
    else if (self->is_last && self->keeps_progress)
        trm_info("saved a checkpoint in %s: the next launch does not need this one's scratch",
                 self->turn->config->spec->state_dir);
}

bool trm_checkpoints_stop(trm_checkpoints *self, bool is_out_of_time, uint64_t *wake_ns)
{
    if (!self->stop_ns) {
        self->stop_ns = self->turn->now_ns;
        self->has_stopped = !is_enabled(self) || !trm_spec_can_resume(self->turn->config->spec);
    }
    if (self->has_stopped)
        return false;
    advance(self, wake_ns);
    if (self->phase == IDLE && !self->is_last && trm_proposals_are_decided(self->on->proposals)) {
        begin_last(self, is_out_of_time);
        advance(self, wake_ns);
    }
    uint64_t end_ns = saving_ends_ns(self, is_out_of_time);
    self->has_stopped = self->turn->now_ns >= end_ns || (self->is_last && self->phase == IDLE);
    if (self->has_stopped)
        end_stop(self);
    else
        trm_wake_at(wake_ns, end_ns);
    return !self->has_stopped;
}

bool trm_checkpoints_keep_progress(const trm_checkpoints *self)
{
    return self->keeps_progress;
}
