/* Sequences each turn and routes events between the master's modules; only this file and master_end.c know
 * them all. A module never calls a higher one. It records an event for this file to pass on, or a verdict
 * (turn.h).
 *
 *     turn ◀─ events ◀─ ranks ◀─ tasks ◀─ attempts ◀─ policy ◀─ bisection ◀─ dispatch ◀─ speculation
 *       ▲       ▲         ▲        ▲                                                          ▲
 *       └─ proposals ◀─ publish    └─ replicas ◀─ outputs ◀─────────────────────────────── reports */
#include "scheduler/master/master_self.h"

#include "jobs/model/exit_code.h"
#include "runtime/base/diag.h"
#include "scheduler/master/status/overview.h"
#include "scheduler/master/data/reclaim.h"
#include "scheduler/master/tasks/time_limit.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PAUSED_MS 1000u /* after a longer loop stall, silence proves nothing */

/* ---- Life cycle ------------------------------------------------------------------------------- */

static trm_status check_log(const trm_master *self, trm_err *err)
{
    const trm_table *table = self->turn.table;
    if (table->epoch > self->turn.epoch)
        return trm_err_set(err, TRM_EFENCED, "a later launch owns the job");
    if (table->jobs_count == 0)
        return TRM_OK;
    const trm_identity *saved = &table->jobs[0]->identity, *now = &self->config.submission->identity;
    if (!trm_identity_same_job(saved, now, err)) {
        trm_err_wrap(err, "the log belongs to another job");
        return TRM_EOUTPUT;
    }
    if (saved->plan_crc != now->plan_crc || saved->tasks != now->tasks ||
        saved->partitions != now->partitions)
        return trm_err_set(err, TRM_ECORRUPT, "the log and the plan in %s belong to different jobs",
                           self->config.spec->state_dir);
    return TRM_OK;
}

/* With several voters, the log may still yield commands that were proposed before this rank became leader.
 * EPOCH and MASTER follow them, so they are all applied before the job begins. */
static void propose_launch(trm_master *self)
{
    trm_epoch epoch = {.epoch = self->turn.epoch, .ranks = self->config.ranks, .wall_ms = self->turn.wall_ms};
    trm_mastership master = {.epoch = self->turn.epoch, .term = self->turn.term};
    if (self->turn.epoch != self->turn.table->epoch) { /* else another rank of this launch has led before */
        trm_epoch_encode(&epoch, trm_proposals_begin(self->proposals, TRM_COMMAND_EPOCH));
        trm_proposals_end(self->proposals);
    }
    trm_mastership_encode(&master, trm_proposals_begin(self->proposals, TRM_COMMAND_MASTER));
    trm_proposals_end(self->proposals);
}

/* ---- Callbacks for committed commands -------------------------------------------------------------- */

static void on_committed(void *context, uint32_t job, const trm_commit *commit, bool accepted)
{
    trm_master *self = context;
    if (self->reports)
        trm_reports_committed(self->reports, commit, accepted);
    if (self->stalls && accepted)
        trm_checkpoints_committed(self->checkpoints, commit->task);
}

static void on_failed(void *context, uint32_t job, const trm_failure *fail, bool accepted)
{
    trm_master *self = context;
    if (self->reports)
        trm_reports_failed(self->reports, fail, accepted);
    if (self->stalls && accepted)
        self->may_have_bad_record |= trm_overview_blames_record(&self->turn, fail);
}

static void on_lost(void *context, uint32_t job, const trm_output_ref *ref, bool accepted)
{
    trm_master *self = context;
    if (self->stalls)
        trm_outputs_lost(self->outputs, ref);
    self->may_reclaim = true;
}

static void on_adopted(void *context, uint32_t job, uint32_t rank, const trm_output_ref *ref, bool accepted)
{
    trm_master *self = context;
    if (self->stalls)
        trm_outputs_adopted(self->outputs, rank, ref, accepted);
}

static void on_withdrawn(void *context, uint32_t task, uint32_t cause)
{
    trm_master *self = context;
    if (self->stalls)
        trm_outputs_withdrawn(self->outputs, task, cause);
}

static void on_skipped(void *context, uint32_t job, const trm_skip *skip, bool accepted)
{
    trm_master *self = context;
    if (self->bisection && skip->task < trm_stages_tasks(&self->turn.job->stages))
        trm_bisection_skipped(self->bisection, skip, accepted);
}

static void on_restoring(void *context)
{
    trm_master *self = context;
    self->turn.job = NULL;
    self->replica->watch = NULL;
    trm_turn_end(&self->turn, TRM_ENDING_DEPOSED, TRM_EFENCED,
                 "the state of the job was replaced by that of another rank");
}

/* ---- Creation ---------------------------------------------------------------------------------------- */

static trm_status make_base(trm_master *self, trm_err *err)
{
    trm_replog_state log;
    trm_status status = trm_replica_catch_up(self->replica, err);
    if (status != TRM_OK)
        return status;
    trm_replog_state_get(self->replica->log, &log);
    self->turn.term = log.term;
    self->turn.own_rank = log.leader_rank;
    self->turn.epoch = self->config.epoch ? self->config.epoch : self->turn.table->epoch + 1;
    status = check_log(self, err);
    if (status == TRM_OK)
        status = trm_events_create(&self->events, &self->turn, err);
    if (status == TRM_OK)
        status = trm_proposals_create(&self->proposals, &self->turn, self->replica, err);
    if (status == TRM_OK)
        status = trm_ranks_create(&self->ranks, &self->turn, self->events, err);
    if (status == TRM_OK)
        status =
            trm_outputs_create(&self->outputs, &self->turn, self->events, self->proposals, self->ranks, err);
    if (status == TRM_OK)
        status =
            trm_serving_init(&self->serving, &self->turn, self->ranks, self->events, &self->warnings, err);
    return status;
}

trm_status trm_master_create(trm_master **out, const trm_master_config *config, trm_err *err)
{
    assert(config->ranks > 0 && config->ranks <= TRM_RANKS_MAX);
    trm_master *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the master");
    self->config = *config;
    self->replica = config->replica;
    self->turn = (trm_turn){.config = &self->config,
                            .table = &self->replica->table,
                            .wall_ms = config->wall_ms,
                            .verdict = &self->verdict};
    self->watch = (trm_table_watch){.committed = on_committed,
                                    .failed = on_failed,
                                    .lost = on_lost,
                                    .adopted = on_adopted,
                                    .skipped = on_skipped,
                                    .withdrawn = on_withdrawn,
                                    .context = self};
    trm_status status = make_base(self, err);
    if (status != TRM_OK) {
        trm_master_destroy(self);
        return status;
    }
    self->replica->restoring = on_restoring;
    self->replica->context = self;
    propose_launch(self);
    *out = self;
    return TRM_OK;
}

void trm_master_destroy(trm_master *self)
{
    if (!self)
        return;
    if (self->replica->context == self) {
        self->replica->watch = NULL;
        self->replica->restoring = NULL;
        self->replica->context = NULL;
    }
    trm_bye_close(&self->bye);
    trm_retirement_close(&self->retirement);
    trm_state_sweeper_close(&self->state_sweeper);
    trm_state_sweeper_close(&self->array_sweeper);
    trm_state_sweeper_close(&self->state_count);
    trm_status_file_close(&self->status);
    trm_serving_close(&self->serving);
    trm_stalls_destroy(self->stalls);
    trm_reuse_dispatch_destroy(self->reuse);
    trm_case_journal_close(&self->cases);
    trm_checkpoints_destroy(self->checkpoints);
    trm_reports_destroy(self->reports);
    trm_publish_destroy(self->publish);
    trm_speculation_destroy(self->speculation);
    free(self->dispatch);
    trm_policy_destroy(self->policy);
    trm_bisection_destroy(self->bisection);
    trm_outputs_destroy(self->outputs);
    trm_replicas_destroy(self->replicas);
    trm_attempts_destroy(self->attempts);
    trm_tasks_destroy(self->tasks);
    trm_ranks_destroy(self->ranks);
    trm_proposals_destroy(self->proposals);
    trm_events_destroy(self->events);
    free(self);
}

/* ---- Rank events and requests to end ---------------------------------------------------------------- */

static void settle(trm_master *self)
{
    uint32_t rank;
    unsigned news;
    const char *why;
    while (trm_ranks_news(self->ranks, &rank, &news, &why)) {
        if (news & TRM_RANK_BACK)
            trm_locations_tell_again(trm_outputs_locations(self->outputs), rank);
        if (!self->stalls)
            continue;
        self->may_reclaim |= (news & TRM_RANK_BACK) != 0;
        if (news & TRM_RANK_BACK)
            trm_stalls_over(self->stalls, rank);
        if (news & TRM_RANK_EXCLUDED)
            trm_tasks_leave_rank(self->tasks, rank);
        if (news & TRM_RANK_STOPPED)
            trm_dispatch_take_back(self->dispatch, rank, why);
        if (news & TRM_RANK_STOPPED && self->serving.dealer)
            trm_dealer_rank_lost(self->serving.dealer, rank, news & TRM_RANK_LEFT);
        if (news & TRM_RANK_LEFT) {
            trm_outputs_rank_left(self->outputs, rank);
            trm_replicas_rank_left(self->replicas, rank);
        }
    }
    trm_master_obey_verdict(self);
}

/* ---- Starting the job ------------------------------------------------------------------------------- */

static trm_status make_dispatch(trm_master *self, trm_err *err)
{
    self->dispatch =
        calloc(1, sizeof *self->dispatch + self->turn.config->ranks * sizeof *self->dispatch->shares);
    if (!self->dispatch)
        return trm_err_set(err, TRM_ENOMEM, "no memory to assign tasks");
    self->dispatch->turn = &self->turn;
    self->dispatch->events = self->events;
    self->dispatch->proposals = self->proposals;
    self->dispatch->ranks = self->ranks;
    self->dispatch->tasks = self->tasks;
    self->dispatch->attempts = self->attempts;
    self->dispatch->bisection = self->bisection;
    self->dispatch->policy = self->policy;
    self->cases = (trm_case_journal){.turn = &self->turn, .tasks = self->tasks, .ranks = self->ranks};
    self->dispatch->cases = &self->cases;
    return TRM_OK;
}

static void on_attempt(void *context, uint32_t task, uint32_t rank)
{
    trm_master *self = context;
    trm_locations_add_reader(trm_outputs_locations(self->outputs), task, rank);
    if (self->reuse)
        trm_case_journal_began(&self->cases, task, rank);
}

static trm_status make_job(trm_master *self, trm_err *err)
{
    const trm_turn *turn = &self->turn;
    trm_status status = trm_tasks_create(&self->tasks, turn, self->ranks, err);
    if (status == TRM_OK)
        status = trm_attempts_create(&self->attempts, turn, self->ranks, self->events, err);
    if (status == TRM_OK)
        trm_attempts_watch(self->attempts, on_attempt, self);
    if (status == TRM_OK)
        status = trm_replicas_create(&self->replicas, turn, self->events, self->ranks, self->tasks, err);
    if (status == TRM_OK)
        status = trm_policy_create(&self->policy, turn, self->ranks, self->tasks, self->attempts, err);
    if (status == TRM_OK)
        status = trm_bisection_create(&self->bisection, turn, self->events, self->proposals, self->tasks,
                                      self->attempts, self->policy, err);
    if (status == TRM_OK)
        status = make_dispatch(self, err);
    if (status == TRM_OK)
        status = trm_speculation_create(&self->speculation, self->dispatch, err);
    if (status == TRM_OK)
        status = trm_reports_create(&self->reports, self->dispatch, self->speculation, self->replicas,
                                    self->outputs, self->publish, &self->warnings, err);
    if (status == TRM_OK)
        status =
            trm_checkpoints_create(&self->checkpoints, self->dispatch, self->replicas, self->outputs, err);
    if (status == TRM_OK && trm_metadata_stores_tasks(&self->config.submission->metadata))
        status = trm_reuse_dispatch_create(&self->reuse, self->dispatch, &self->warnings, err);
    if (status == TRM_OK)
        status = trm_stalls_create(&self->stalls, self->dispatch, self->outputs, err);
    return status == TRM_OK ? trm_outputs_begin(self->outputs, self->tasks, self->replicas, err) : status;
}

static trm_status begin_job(trm_master *self, trm_err *err)
{
    self->turn.job = self->turn.table->jobs[0];
    trm_status status = check_log(self, err);
    if (status == TRM_OK && !trm_ranks_begin(self->ranks))
        status = trm_err_set(err, TRM_ENOMEM, "no memory for a master of %u ranks", self->config.ranks);
    if (status == TRM_OK)
        status = trm_publish_create(&self->publish, &self->turn, self->proposals, err);
    return status == TRM_OK && self->turn.job->state == TRM_JOB_RUNNING ? make_job(self, err) : status;
}

static void submit(trm_master *self)
{
    if (self->submitted)
        return;
    trm_writer *out = trm_proposals_begin(self->proposals, TRM_COMMAND_SUBMIT);
    trm_identity_encode(&self->config.submission->identity, out);
    trm_stages_encode(&self->config.submission->stages, out);
    trm_proposals_end(self->proposals);
    self->submitted = true;
}

static void begin_to_run(trm_master *self)
{
    const trm_table_job *job = self->turn.job;
    self->turn.life = TRM_LIFE_RUN;
    self->turn.run_ns = self->turn.now_ns;
    self->replica->watch = &self->watch;
    self->progress = trm_time_limit_progress(&self->turn);
    trm_events_launch(self->events);
    if (self->turn.follows)
        trm_info("rank %u on %s was elected leader (Raft term %llu), and takes over the job",
                 self->turn.own_rank, trm_ranks_host(self->ranks, self->turn.own_rank),
                 (unsigned long long)self->turn.term);
    self->warnings =
        (trm_job_warnings){.turn = &self->turn, .events = self->events, .proposals = self->proposals};
    self->turn.warnings = &self->warnings.all;
    trm_job_warnings_begin(&self->warnings);
    trm_ranks_note_ready(self->ranks);
    trm_ranks_all_want(self->ranks);
    if (job->state == TRM_JOB_RUNNING)
        return;
    /* An earlier launch finished the job, or the previous master ended it. */
    if (job->state == TRM_JOB_DONE)
        trm_publish_restore(self->publish);
    trm_master_finish(self, (trm_job_state)job->state, job->exit_code, job->text ? job->text : "");
}

static bool begin_step(trm_master *self)
{
    const trm_table *table = self->turn.table;
    trm_err err = {0};
    if (table->epoch > self->turn.epoch)
        trm_master_give_up(self, TRM_EFENCED, "a later launch owns the job");
    bool is_master = table->epoch == self->turn.epoch && table->master_term == self->turn.term;
    if (!is_master && table->masters == TRM_TABLE_MASTERS_MAX)
        trm_master_give_up(self, TRM_EOUTPUT,
                           "too many leader changes: remove the output directory and start again");
    if (!is_master || self->turn.life != TRM_LIFE_BEGIN)
        return false; /* the log has not confirmed this master yet */
    if (!table->jobs_count) {
        submit(self);
        return false;
    }
    self->turn.follows = table->epoch_masters > 1;
    if (self->turn.follows)
        trm_journal_follow(trm_events_journal(self->events), self->turn.term, self->turn.now_ns);
    trm_status status = begin_job(self, &err);
    if (status == TRM_OK)
        begin_to_run(self);
    else
        trm_turn_end(&self->turn, TRM_ENDING_UNABLE, status, "%s", err.text);
    return true;
}

/* ---- Incoming frames ---------------------------------------------------------------------------- */

/* TRM_OK if both describe the same job; TRM_EJOB, TRM_ENOMEM. */
static trm_status compare_jobs(const trm_metadata *a, const trm_metadata *b)
{
    trm_writer first = {0}, second = {0};
    trm_metadata like_b = *a;
    memcpy(like_b.shadowed_names, b->shadowed_names,
           sizeof b->shadowed_names); /* they depend on the host's libraries */
    trm_metadata_encode(&like_b, &first);
    trm_metadata_encode(b, &second);
    trm_status status = trm_writer_ok(&first) && trm_writer_ok(&second) ? TRM_OK : TRM_ENOMEM;
    if (status == TRM_OK && (first.len != second.len || memcmp(first.data, second.data, first.len) != 0))
        status = TRM_EJOB;
    trm_writer_close(&first);
    trm_writer_close(&second);
    return status;
}

static void welcome(trm_master *self, uint32_t from, const trm_hello *hello)
{
    trm_status_file_bindings(&self->status, hello);
    if (self->serving.dealer)
        trm_dealer_hello(self->serving.dealer, from, hello->capacity);
    if (trm_table_member(self->turn.table, self->turn.epoch, from))
        return;
    trm_member member = {.epoch = self->turn.epoch, .rank = from, .pid = hello->pid};
    memcpy(member.host, hello->host, sizeof member.host);
    memcpy(member.run_store, hello->run_store, sizeof member.run_store);
    trm_member_encode(&member, trm_proposals_begin(self->proposals, TRM_COMMAND_MEMBER));
    trm_proposals_end(self->proposals);
}

static void take_hello(trm_master *self, uint32_t from, const trm_hello *hello)
{
    if (hello->status != TRM_OK) {
        trm_ranks_unfit(self->ranks, from, hello->host, (trm_status)hello->status, hello->text);
        return;
    }
    trm_status status = compare_jobs(&hello->metadata, &self->config.submission->metadata);
    if (status == TRM_EJOB)
        trm_ranks_unfit(self->ranks, from, hello->host, status,
                        "it loaded a different kernel from the one that the job began with");
    else if (status == TRM_OK && trm_ranks_hello(self->ranks, from, hello))
        welcome(self, from, hello);
    else if (status == TRM_OK) /* it ignores OUTPUTS while it lacks a SETUP */
        trm_locations_tell_again(trm_outputs_locations(self->outputs), from);
}

/* If memory runs out, the frame is ignored and the rank resends it. */
static bool on_hello(trm_master *self, uint32_t from, trm_reader *body)
{
    trm_hello *hello = malloc(sizeof *hello);
    if (hello)
        trm_hello_decode(hello, body);
    bool whole = hello && trm_reader_done(body);
    if (whole)
        take_hello(self, from, hello);
    free(hello);
    return whole;
}

static bool on_pulse(trm_master *self, uint32_t from, trm_reader *body)
{
    trm_pulse pulse;
    trm_blocked blocked;
    trm_begun begun;
    trm_pulse_decode(&pulse, body);
    if (pulse.blocked)
        trm_blocked_decode(&blocked, body);
    trm_reader check = *body;
    while (trm_reader_left(&check) && trm_reader_ok(&check))
        trm_begun_decode(&begun, &check);
    if (!trm_reader_ok(&check))
        return false;
    bool runs = trm_turn_runs(&self->turn) && trm_ranks_at(self->ranks, from)->state == TRM_RANK_READY;
    while (self->stalls && trm_reader_left(body)) {
        trm_begun_decode(&begun, body);
        if (runs)
            trm_attempts_begun(self->attempts, from, &begun);
        if (runs && begun.has_own_files)
            trm_proposals_own_files(self->proposals);
        if (begun.has_saved)
            trm_tasks_note_saved(self->tasks, begun.task);
    }
    if (runs && pulse.fetched_bytes != trm_ranks_at(self->ranks, from)->pulse.fetched_bytes)
        trm_attempts_fetching(self->attempts, from);
    if (runs && trm_serving_goes_on(&self->serving))
        trm_serving_pulse(&self->serving, from, &pulse, &blocked);
    if (runs)
        trm_stalls_pulse(self->stalls, from, &pulse, &blocked);
    trm_ranks_pulse(self->ranks, from, &pulse);
    if (pulse.blocked)
        trm_stalls_of_log(&self->turn, self->ranks, self->proposals, from, &blocked);
    return true;
}

/* Validates the whole frame before applying any of it. */
static bool on_resync(trm_master *self, uint32_t from, trm_reader *body)
{
    trm_resync resync;
    trm_order order;
    trm_resync_decode(&resync, body);
    trm_reader check = *body;
    while (trm_reader_left(&check) && trm_reader_ok(&check))
        trm_order_decode(&order, &check);
    if (!trm_reader_ok(&check) || trm_ranks_at(self->ranks, from)->state != TRM_RANK_READY)
        return false;
    while (trm_reader_left(body)) {
        trm_order_decode(&order, body);
        if (trm_serving_owns(&self->serving, order.task))
            trm_dealer_resync(self->serving.dealer, from, &order);
        else
            trm_reports_recovered(self->reports, from, &order);
    }
    if (resync.last && self->serving.dealer)
        trm_dealer_resync(self->serving.dealer, from, NULL);
    if (resync.last)
        trm_ranks_resynced(self->ranks, from);
    return true;
}

static bool on_reports(trm_master *self, uint32_t from, trm_reader *body)
{
    bool of_use = true;
    trm_stalls_over(self->stalls, from);
    trm_ranks_want(self->ranks, from);
    while (trm_reader_left(body) && trm_turn_runs(&self->turn)) {
        trm_report report;
        trm_report_decode(&report, body);
        if (!trm_reader_ok(body))
            return false;
        if (report.status == TRM_ENOSPACE && self->checkpoints)
            trm_checkpoints_note_full(self->checkpoints, report.is_over_quota);
        if (trm_serving_owns(&self->serving, report.task))
            trm_serving_report(&self->serving, from, &report);
        else if (trm_reports_take(self->reports, from, &report))
            trm_checkpoints_task_ended(self->checkpoints, from, &report);
        else
            of_use = false;
    }
    return of_use;
}

static bool on_lost_runs(trm_master *self, uint32_t from, trm_reader *body)
{
    while (trm_reader_left(body) && trm_turn_runs(&self->turn)) {
        trm_output_at at;
        trm_output_at_decode(&at, body);
        if (!trm_reader_ok(body))
            return false;
        trm_outputs_complaint(self->outputs, from, &at);
    }
    return true;
}

static bool on_recovered(trm_master *self, uint32_t from, trm_reader *body)
{
    trm_recovered held;
    trm_recovered_decode(&held, body);
    trm_left_store *store = trm_reader_ok(body) ? trm_outputs_store(self->outputs, from, &held.store) : NULL;
    while (store && trm_reader_left(body)) {
        trm_output_at at;
        trm_output_at_decode(&at, body);
        if (!trm_reader_ok(body))
            break;
        trm_outputs_found(self->outputs, store, from, &at);
    }
    if (store && held.last)
        trm_outputs_store_done(self->outputs, store);
    return store && trm_reader_ok(body);
}

static bool on_copied(trm_master *self, uint32_t from, trm_reader *body)
{
    while (trm_reader_left(body)) {
        trm_copied copied;
        trm_copied_decode(&copied, body);
        if (!trm_reader_ok(body))
            return false;
        trm_replicas_copied(self->replicas, from, &copied);
    }
    return true;
}

static bool on_transferred(trm_master *self, uint32_t from, trm_reader *body)
{
    trm_transferred answer;
    trm_transferred_decode(&answer, body);
    if (!trm_reader_done(body) || !self->stalls)
        return false;
    if (!answer.of.restores)
        return trm_checkpoints_answered(self->checkpoints, from, &answer);
    return !trm_turn_runs(&self->turn) || trm_outputs_restored(self->outputs, from, &answer);
}

/* The sender reports another rank's death. The master has not seen it, so it only suspects that rank. */
static bool on_gone(trm_master *self, uint32_t from, trm_reader *body)
{
    uint32_t rank = trm_get_u32(body);
    if (!trm_reader_done(body) || rank >= self->config.ranks || rank == from)
        return false;
    trm_ranks_suspect(self->ranks, rank);
    return true;
}

/* Dispatches a frame; returns false if it was rejected. Ignores frames about tasks unless the job is
 * running. */
static bool obey(trm_master *self, uint32_t from, uint8_t type, trm_reader *body)
{
    switch (type) {
    case TRM_WIRE_HELLO:
        return on_hello(self, from, body);
    case TRM_WIRE_PULSE:
        return on_pulse(self, from, body);
    case TRM_WIRE_GONE:
        return on_gone(self, from, body);
    case TRM_WIRE_TRANSFERRED:
        return on_transferred(self, from, body);
    case TRM_WIRE_RETIRED:
        return trm_retirement_answered(&self->retirement, from, body);
    case TRM_WIRE_BYE:
        trm_ranks_bye(self->ranks, from);
        return true;
    case TRM_WIRE_RESYNC:
        return !trm_turn_runs(&self->turn) || on_resync(self, from, body);
    case TRM_WIRE_REPORT:
        return !trm_turn_runs(&self->turn) || on_reports(self, from, body);
    case TRM_WIRE_LOST:
        return !trm_turn_runs(&self->turn) || on_lost_runs(self, from, body);
    case TRM_WIRE_RECOVERED:
        return !trm_turn_runs(&self->turn) || on_recovered(self, from, body);
    case TRM_WIRE_COPIED:
        return !trm_turn_runs(&self->turn) || on_copied(self, from, body);
    default:
        return false;
    }
}

/* Whether the frame has this master's epoch and term. HELLO needs only this epoch, or none. */
static bool is_of_here(const trm_master *self, const trm_wire_header *header)
{
    if (header->type == TRM_WIRE_HELLO)
        return header->epoch == 0 || header->epoch == self->turn.epoch;
    return header->epoch == self->turn.epoch && header->term == self->turn.term;
}

static void take_time(trm_master *self, uint64_t now_ns)
{
    self->turn.now_ns = now_ns > self->turn.now_ns ? now_ns : self->turn.now_ns;
}

void trm_master_receive(trm_master *self, uint32_t from, const trm_wire_header *header, trm_reader *body,
                        uint64_t now_ns)
{
    take_time(self, now_ns);
    bool early = header->type == TRM_WIRE_PULSE && header->epoch == 0; /* before SETUP */
    if (from >= self->config.ranks || trm_master_has_stepped_down(self) ||
        self->turn.life == TRM_LIFE_ENDED || (!early && !is_of_here(self, header)) ||
        (trm_ranks_is_dead(self->ranks, from) && header->type != TRM_WIRE_REPORT)) {
        self->dropped++;
        return;
    }
    if (header->type != TRM_WIRE_BYE)
        trm_ranks_heard(self->ranks, from);
    if (!early)
        self->dropped += !obey(self, from, header->type, body);
    settle(self);
}

void trm_master_rank_dead(trm_master *self, uint32_t rank)
{
    assert(rank < self->config.ranks);
    if (self->deposed)
        return;
    trm_ranks_dead(self->ranks, rank);
    settle(self);
}

/* ---- A step --------------------------------------------------------------------------------------- */

/* If the loop itself has stalled (suspended laptop, debugger, SIGSTOP), resets the timers so that no rank
 * counts as silent. */
static void forgive_silence(trm_master *self)
{
    if (self->step_ns && self->turn.now_ns - self->step_ns <= PAUSED_MS * TRM_NS_PER_MS)
        return;
    trm_ranks_forgive_silence(self->ranks);
    if (self->attempts)
        trm_attempts_forgive(self->attempts);
}

/* A helper has nothing to record at its end. */
static bool reuse_step(trm_master *self, uint64_t *wake_ns)
{
    bool any = trm_reuse_dispatch_step(self->reuse, wake_ns);
    if (!trm_reuse_dispatch_has_helped(self->reuse))
        return any;
    trm_master_set_end(self, TRM_EXIT_DONE, false, "");
    self->turn.life = TRM_LIFE_END;
    return true;
}

/* Steps the modules of a running job, from locating runs to assigning tasks. */
static bool run_step(trm_master *self, uint64_t *wake_ns)
{
    trm_time_limit_step(&self->turn, self->ranks, self->tasks, self->attempts, &self->late, wake_ns);
    self->is_in_vain = self->verdict.ending == TRM_ENDING_FAIL;
    if (!trm_turn_runs(&self->turn))
        return true;
    if (self->may_reclaim)
        trm_reclaim_runs(self->dispatch);
    self->may_reclaim = false;
    bool any = trm_outputs_step(self->outputs, wake_ns);
    bool settled = trm_outputs_are_settled(self->outputs) && !trm_ranks_await_resync(self->ranks, wake_ns);
    any |= trm_replicas_step(self->replicas, settled, wake_ns);
    any |= trm_checkpoints_step(self->checkpoints, wake_ns);
    if (trm_tasks_keep_progress(self->tasks))
        trm_state_sweeper_step(&self->state_sweeper, &self->turn);
    trm_state_count_step(&self->state_count, &self->turn);
    trm_array_sweeper_step(&self->array_sweeper, &self->turn, self->attempts);
    trm_policy_step(self->policy, wake_ns);
    if (self->reuse && trm_turn_runs(&self->turn))
        any |= reuse_step(self, wake_ns);
    if (trm_reuse_dispatch_is_looking(self->reuse) || self->turn.life != TRM_LIFE_RUN)
        return any;
    if (!trm_checkpoints_are_making_room(self->checkpoints))
        any |= trm_dispatch_step(self->dispatch, wake_ns);
    trm_speculation_step(self->speculation, wake_ns);
    if (trm_turn_runs(&self->turn))
        trm_past_rounds_step(&self->past_rounds, self->dispatch, self->replicas);
    trm_idle_advice_step(&self->idle_advice, self->dispatch);
    any |= trm_attempts_step(self->attempts, wake_ns);
    return any;
}

/* A launch that only serves has nothing to record at its end. */
static bool serve_step(trm_master *self, uint64_t *wake_ns)
{
    bool any = trm_serving_step(&self->serving, wake_ns);
    if (trm_serving_goes_on(&self->serving) || self->config.spec->queue.writes_output)
        return any;
    trm_master_set_end(self, TRM_EXIT_DONE, false, "");
    self->turn.life = TRM_LIFE_END;
    return true;
}

static void publish_step(trm_master *self, bool *any, uint64_t *wake_ns)
{
    if (trm_turn_runs(&self->turn))
        trm_job_warnings_step(&self->warnings);
    if (trm_turn_runs(&self->turn))
        self->turn.awaits_exits = trm_retirement_step(&self->retirement, &self->turn, self->ranks, wake_ns);
    *any |= trm_publish_step(self->publish, wake_ns);
    if (trm_publish_is_done(self->publish) && trm_turn_runs(&self->turn))
        trm_master_finish(self, TRM_JOB_DONE, 0, "");
    else if (self->reports)
        trm_reports_step(self->reports);
}

static trm_status_of status_of(trm_master *self, const trm_progress *progress)
{
    return (trm_status_of){.turn = &self->turn,
                           .events = self->events,
                           .ranks = self->ranks,
                           .attempts = self->attempts,
                           .dealer = self->serving.dealer,
                           .progress = progress,
                           .replicas_missing = self->replicas ? trm_replicas_missing(self->replicas) : 0,
                           .failed_tasks = self->reports ? trm_reports_failed_tasks(self->reports) : 0,
                           .end = self->turn.life >= TRM_LIFE_END ? &self->end : NULL};
}

/* Writes the final status before notifying any rank, so that if this master dies, another one can announce
 * the end. */
static bool end_step(trm_master *self, uint64_t *wake_ns)
{
    bool any = false, over = false;
    trm_master_flush_step(self, wake_ns);
    if (self->turn.life != TRM_LIFE_END)
        return false;
    if (!self->bye_begun) {
        trm_progress progress;
        trm_ranks_lose_silent(self->ranks);
        trm_master_progress(self, &progress);
        trm_status_of of = status_of(self, &progress);
        trm_status_file_write_end(&self->status, &of);
        if (self->reports)
            trm_reports_say_printed(self->reports);
        trm_bye_begin(&self->bye, &self->turn, self->ranks);
        self->bye_begun = any = true;
    }
    bool has_notes = trm_case_journal_flush(&self->cases, wake_ns);
    if (trm_status_file_end_is_written(&self->status, &self->turn, self->events, wake_ns) && has_notes)
        any |= trm_bye_step(&self->bye, &self->turn, self->ranks, &self->end, &over, wake_ns);
    if (over)
        self->turn.life = TRM_LIFE_ENDED;
    return any;
}

static void record_step(trm_master *self, uint64_t *wake_ns)
{
    trm_progress progress;
    if (self->turn.job && self->turn.life < TRM_LIFE_END) {
        trm_events_phase(self->events, trm_master_phase(self));
        if (trm_status_file_is_due(&self->status, &self->turn, self->events, wake_ns)) {
            trm_master_progress(self, &progress);
            trm_status_of of = status_of(self, &progress);
            trm_status_file_write(&self->status, &of);
        }
    }
    trm_case_journal_step(&self->cases, wake_ns);
    trm_journal_step(trm_events_journal(self->events), self->turn.now_ns, wake_ns);
}

bool trm_master_step(trm_master *self, uint64_t now_ns, uint64_t wall_ms, uint64_t *wake_ns)
{
    take_time(self, now_ns);
    self->turn.wall_ms = wall_ms;
    if (!self->turn.begun_ns)
        self->turn.begun_ns = self->turn.now_ns;
    forgive_silence(self);
    self->step_ns = self->turn.now_ns;
    if (self->turn.life == TRM_LIFE_ENDED || self->deposed)
        return false;
    bool any = trm_proposals_step(self->proposals, wake_ns);
    settle(self);
    if (self->turn.life == TRM_LIFE_BEGIN && !trm_master_has_stepped_down(self))
        any |= begin_step(self);
    settle(self);
    if (trm_master_has_stepped_down(self))
        return any;
    if (trm_turn_runs(&self->turn))
        trm_kept_stages_step(&self->kept_stages, &self->turn, self->ranks);
    any |= trm_ranks_step(self->ranks, wake_ns);
    settle(self);
    if (trm_turn_runs(&self->turn) && self->serving.dealer)
        any |= serve_step(self, wake_ns);
    if (trm_turn_runs(&self->turn) && !trm_serving_goes_on(&self->serving))
        any |= run_step(self, wake_ns);
    settle(self);
    if (self->turn.life == TRM_LIFE_FLUSH && self->turn.interrupted && !trm_master_has_stepped_down(self))
        trm_master_stop_step(self, wake_ns);
    if (self->turn.life == TRM_LIFE_FLUSH && self->owes_finish && !trm_master_has_stepped_down(self))
        trm_master_fail_step(self, wake_ns);
    if (self->publish && self->turn.life < TRM_LIFE_END)
        publish_step(self, &any, wake_ns);
    any |= trm_proposals_flush(self->proposals, wake_ns);
    settle(self);
    if (trm_master_has_stepped_down(self))
        return any;
    any |= end_step(self, wake_ns);
    record_step(self, wake_ns);
    return any;
}

/* ---- Queries ---------------------------------------------------------------------------------------- */

bool trm_master_rank_lives(const trm_master *self, uint32_t rank)
{
    const trm_rank *at = rank < self->config.ranks ? trm_ranks_at(self->ranks, rank) : NULL;
    return at && at->state != TRM_RANK_LOST && at->state != TRM_RANK_GONE && at->state != TRM_RANK_LENDING;
}

bool trm_master_is_over(const trm_master *self)
{
    return self->turn.life >= TRM_LIFE_END;
}

const trm_table *trm_master_table(const trm_master *self)
{
    return self->turn.table;
}

uint64_t trm_master_epoch(const trm_master *self)
{
    return self->turn.epoch;
}

void trm_master_counters(const trm_master *self, trm_counters *out)
{
    *out = self->turn.job ? self->turn.job->counters : (trm_counters){0};
}

const trm_exact_total *trm_master_totals(const trm_master *self)
{
    return self->turn.job ? self->turn.job->totals : NULL;
}

const char *trm_master_phase(const trm_master *self)
{
    bool is_looking = trm_reuse_dispatch_is_looking(self->reuse) && trm_turn_runs(&self->turn);
    return is_looking || trm_serving_is_starting(&self->serving) ? "starting"
                                                                 : trm_overview_phase(&self->turn);
}

void trm_master_progress(const trm_master *self, trm_progress *out)
{
    const trm_turn *turn = &self->turn;
    uint64_t since_ms =
        turn->table->epoch_ms; /* the launch may have begun under another master, on another host */
    *out = (trm_progress){.phase = trm_master_phase(self),
                          .ranks = self->config.ranks,
                          .ranks_alive = trm_ranks_alive(self->ranks),
                          .epoch = turn->epoch,
                          .term = turn->term,
                          .launch_ms = turn->wall_ms > since_ms ? turn->wall_ms - since_ms : 0,
                          .failovers = turn->table->failovers,
                          .dropped = self->dropped,
                          .may_have_bad_record = self->may_have_bad_record,
                          .bytes_total = self->config.submission->plan.bytes};
    if (turn->job)
        trm_overview_add_job(turn, self->ranks, self->tasks, self->stalls ? self->attempts : NULL, out);
    if (self->serving.dealer)
        trm_serving_progress(&self->serving, out);
    out->is_stored = trm_metadata_stores_tasks(&self->config.submission->metadata);
    if (!self->stalls)
        return;
    if (self->reuse)
        trm_reuse_dispatch_progress(self->reuse, out);
    out->outputs_copied = trm_replicas_sums(self->replicas)->made;
    out->outputs_copied_bytes = trm_replicas_sums(self->replicas)->bytes;
    out->copies_used = trm_outputs_replicas_used(self->outputs);
    out->speculated = trm_speculation_made(self->speculation);
    out->speculated_won = trm_speculation_won(self->speculation);
}
