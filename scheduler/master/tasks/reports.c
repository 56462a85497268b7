/* See reports.h. */
#include "scheduler/master/tasks/reports.h"

#include "runtime/base/diag.h"
#include "scheduler/master/tasks/failure_notices.h"
#include "scheduler/master/tasks/printed.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* A failure whose FAIL is proposed. */
typedef struct failure {
    struct failure *next;
    trm_failure fail;
    char text[]; /* the rank's error message */
} failure;

struct trm_reports {
    const trm_dispatch *on;
    trm_speculation *speculation;
    trm_replicas *replicas;
    trm_outputs *outputs;
    trm_publish *publish;
    trm_job_warnings *warnings;
    trm_printed printed;
    failure *failures, **last; /* in log order, so the first is decided first */
    trm_failure_notices notices;
    trm_err clash; /* the text of the report in hand, if check_kept has made it a failure */
};

trm_status trm_reports_create(trm_reports **out, const trm_dispatch *on, trm_speculation *speculation,
                              trm_replicas *replicas, trm_outputs *outputs, trm_publish *publish,
                              trm_job_warnings *warnings, trm_err *err)
{
    trm_reports *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for reports");
    *self = (trm_reports){.on = on,
                          .speculation = speculation,
                          .replicas = replicas,
                          .outputs = outputs,
                          .publish = publish,
                          .warnings = warnings,
                          .notices = {.on = on}};
    self->last = &self->failures;
    *out = self;
    return TRM_OK;
}

void trm_reports_destroy(trm_reports *self)
{
    if (self)
        trm_printed_close(&self->printed);
    while (self && self->failures) {
        failure *next = self->failures->next;
        free(self->failures);
        self->failures = next;
    }
    free(self);
}

static const trm_soft_task *task_of(const trm_reports *self, uint32_t task)
{
    return trm_tasks_at(self->on->tasks, task);
}

static void acknowledge(trm_reports *self, uint32_t from, const trm_report *report)
{
    trm_attempts_acknowledge(self->on->attempts, from, report->task, report->attempt);
}

/* Whether the table would still accept a reported attempt. */
static bool may_count(const trm_reports *self, uint32_t task, uint32_t attempt)
{
    uint32_t mine = trm_table_first_attempt(self->on->turn->table);
    const trm_table_task *known = &self->on->turn->job->task[task];
    return (attempt < mine || attempt - mine < TRM_MASTER_ATTEMPTS) && /* otherwise no master issued it */
           known->state == TRM_TASK_PENDING && attempt >= known->attempt;
}

/* ---- Prepared ---------------------------------------------------------------------------------- */

/* Proposes COMMIT; from here on, the log decides the outcome. */
static void prepared(trm_reports *self, uint32_t from, const trm_report *report)
{
    trm_failure_notices_succeeded(&self->notices, report);
    trm_events_prepared(self->on->events, from, report);
    trm_case_journal_ended(self->on->cases, from, report, false);
    trm_printed_keep(&self->printed, report);
    trm_job_warnings_take(self->warnings, report->warnings, report->warnings_len);
    trm_bisection_drop(self->on->bisection, report->task);
    trm_tasks_decide(self->on->tasks, report->task, TRM_SOFT_PREPARED, from, report->attempt);
    trm_commit commit = {.task = report->task,
                         .attempt = report->attempt,
                         .rank = from,
                         .counters = report->counters,
                         .totals = report->totals,
                         .totals_len = report->totals_len,
                         .asked = report->asked,
                         .asked_len = report->asked_len,
                         .partitions = report->partitions,
                         .values = report->values,
                         .values_len = report->values_len,
                         .kept = report->kept,
                         .kept_len = report->kept_len,
                         .read_attempts = report->read_attempts};
    memcpy(commit.output, report->output, sizeof commit.output);
    const trm_soft_stage *left =
        trm_tasks_stage(self->on->tasks, trm_stages_find(&self->on->turn->job->stages, report->task));
    trm_proposals_commit(self->on->proposals, &commit, !left->waiting && !left->running);
}

/* A driver has added stages. Every rank gets an UPDATE before any of their tasks is assigned. */
static void grow(trm_reports *self)
{
    trm_outputs_grow(self->outputs);
    if (trm_tasks_grow(self->on->tasks) && trm_attempts_grow(self->on->attempts) &&
        trm_replicas_grow(self->replicas))
        trm_ranks_update_all(self->on->ranks);
    else
        trm_turn_end(self->on->turn, TRM_ENDING_UNABLE, TRM_ENOMEM, "no memory for the driver's requests");
}

/* The table may have committed side tasks along with the last reduce of `stage`. */
static void unqueue_spared(trm_reports *self, uint32_t stage)
{
    const trm_table_job *job = self->on->turn->job;
    for (uint32_t i = stage + 1; i < job->stages.count; i++) {
        const trm_stage *at = &job->stages.at[i];
        for (uint32_t task = at->begin; trm_stage_gathers(at) && task < at->end; task++)
            if (job->task[task].state != TRM_TASK_PENDING && task_of(self, task)->state == TRM_SOFT_QUEUED)
                trm_tasks_take(self->on->tasks, task);
    }
}

static void end_for_contradiction(const trm_turn *turn, uint32_t task)
{
    const trm_stages *stages = &turn->job->stages;
    char job[TRM_JOB_LABEL_BYTES];
    trm_turn_end(
        turn, TRM_ENDING_FAIL, TRM_EKERNEL,
        "a %s task%s emitted other pairs when its lost output was computed again, but the driver or a "
        "side data set has already used the first version: if --memory or --executors have changed, "
        "resume with the earlier values; otherwise make the pairs and their order repeatable, as "
        "with trm_seed, and start again with a new output",
        trm_stages_kind_name(stages, task),
        trm_stages_job_label(stages, job, &turn->config->submission->metadata, task));
}

/* The table has refused a commit, and its task is still pending. */
static void refused(trm_reports *self, const trm_commit *commit)
{
    trm_table_verdict verdict = trm_table_judge(self->on->turn->job, commit);
    if (verdict == TRM_COMMIT_CONTRADICTS)
        end_for_contradiction(self->on->turn, commit->task);
    else if (verdict == TRM_COMMIT_STALE)
        trm_tasks_return(self->on->tasks, commit->task, false, "it had read an output that was replaced");
    else
        trm_tasks_queue(self->on->tasks, commit->task, true);
}

void trm_reports_committed(trm_reports *self, const trm_commit *commit, bool accepted)
{
    const trm_table_job *job = self->on->turn->job;
    uint32_t task = commit->task, stage = trm_stages_find(&job->stages, task);
    if (stage == job->stages.count)
        return;
    trm_attempts_acknowledge(self->on->attempts, commit->rank, task, commit->attempt);
    trm_printed_decided(&self->printed, self->on, commit, accepted);
    if (task_of(self, task)->state == TRM_SOFT_PREPARED)
        trm_tasks_rest(self->on->tasks, task);
    if (!accepted) {
        if (job->task[task].state == TRM_TASK_PENDING && task_of(self, task)->state == TRM_SOFT_IDLE)
            refused(self, commit);
        return;
    }
    trm_publish_check_kept(self->publish, task);
    if (job->stages.at[stage].kind == TRM_STAGE_SPLIT) {
        trm_ranks_set_up_all(self->on->ranks); /* ranks need a new SETUP before maps begin */
    } else if (trm_stage_leaves_parts(&job->stages.at[stage])) {
        trm_publish_add(self->publish, task);
    } else if (job->stages.at[stage].kind == TRM_STAGE_DRIVER) {
        grow(self);
    } else if (job->stages.at[stage].partitions) {
        trm_replicas_forget(self->replicas, task);
        trm_outputs_committed(self->outputs, task, commit->rank);
    }
    if (job->stages.at[stage].names && job->stage[stage].counted == job->stage[stage].tasks)
        unqueue_spared(self, stage);
    if (job->stage[stage].committed == job->stage[stage].tasks)
        trm_ranks_all_want(self->on->ranks); /* for the next stage */
}

/* ---- Failed --------------------------------------------------------------------------------------- */

/* Whether a failure counts against the task. It does not if an input run was lost (it is recomputed), or if
 * the rank had no capacity or executors and never started the task. */
static bool counts(const trm_reports *self, const trm_report *report)
{
    const trm_stages *stages = &self->on->turn->job->stages;
    if (report->status == TRM_EPEER || report->status == TRM_AGAIN || report->status == TRM_EFENCED)
        return false;
    return !(report->status == TRM_ELOST &&
             trm_stages_reads_runs(stages, trm_stages_find(stages, report->task)));
}

static void return_task(trm_reports *self, uint32_t from, const trm_report *report, bool recalled,
                        const char *why)
{
    trm_tasks_rest(self->on->tasks, report->task);
    trm_tasks_keep_from(self->on->tasks, report->task, from);
    trm_tasks_return(self->on->tasks, report->task, recalled, why);
    acknowledge(self, from, report);
}

/* A bad record is the likely cause, which its map will report or skip. */
static bool is_bad_sample(const trm_reports *self, uint32_t task, trm_status status)
{
    return trm_status_blames_kernel(status) &&
           trm_stages_has(&self->on->turn->job->stages, task, TRM_STAGE_SAMPLE);
}

static bool is_permanent(uint32_t status)
{
    return status == TRM_EREFUSED || status == TRM_ETEXT || status == TRM_EUSAGE || status == TRM_EVERSION;
}

/* What earlier tasks have left in an executor may explain a map's failure there. So its later attempts run in
 * new executors, as does any last one. If a record could be skipped, that failure is never the task's last.
 * Returns whether the task was returned. */
static bool spare_if_after_others(trm_reports *self, uint32_t from, const trm_report *report)
{
    const trm_turn *turn = self->on->turn;
    if (!trm_status_blames_kernel(report->status) ||
        !trm_stages_has(&turn->job->stages, report->task, TRM_STAGE_MAP))
        return false;
    uint32_t failures = turn->job->task[report->task].failures + 1u;
    bool is_next_last = failures + 1 == turn->config->spec->attempts_max;
    if (report->ran_after_others || is_next_last)
        trm_tasks_need_new_executor(self->on->tasks, report->task, report->ran_after_others);
    if (!report->ran_after_others || !turn->config->spec->skips_max)
        return false;
    if (failures < turn->config->spec->attempts_max && !is_permanent(report->status))
        return false;
    return_task(self, from, report, false, "it failed after other tasks");
    return true;
}

static trm_failure log_failure(trm_reports *self, uint32_t from, const trm_report *report)
{
    trm_failure fail = {.epoch = self->on->turn->epoch,
                        .task = report->task,
                        .attempt = report->attempt,
                        .rank = from,
                        .status = report->status};
    trm_failure_encode(&fail, trm_proposals_begin(self->on->proposals, TRM_COMMAND_FAIL));
    trm_proposals_end(self->on->proposals);
    return fail;
}

/* The next attempt replays the adopted result. Returns whether the task was returned. */
static bool spare_if_check(trm_reports *self, uint32_t from, const trm_report *report)
{
    trm_order order = {.task = report->task, .attempt = report->attempt};
    trm_tasks_add_key(self->on->tasks, &order);
    if (order.keyed.way != TRM_REUSE_CHECK)
        return false;
    trm_warn("the check could not run, so the adopted results stay unchecked: %.*s", (int)report->text_len,
             report->text);
    return_task(self, from, report, false, "it was only a check");
    return true;
}

static void propose_fail(trm_reports *self, uint32_t from, const trm_report *report)
{
    if (spare_if_check(self, from, report))
        return;
    if (spare_if_after_others(self, from, report) || !trm_turn_runs(self->on->turn))
        return;
    failure *made = malloc(sizeof *made + report->text_len + 1);
    if (!made) {
        return_task(self, from, report, false, "reason unknown (out of memory)");
        return;
    }
    made->fail = log_failure(self, from, report);
    memcpy(made->text, report->text, report->text_len);
    made->text[report->text_len] = '\0';
    made->next = NULL;
    *self->last = made;
    self->last = &made->next;
    trm_tasks_decide(self->on->tasks, report->task, TRM_SOFT_FAILING, from, report->attempt);
    trm_debug("task %u, attempt %u, failed on rank %u: %s", report->task, report->attempt, from, made->text);
}

static void returned(trm_reports *self, uint32_t from, const trm_report *report, bool recalled)
{
    char why[256];
    snprintf(why, sizeof why, "%.*s", (int)(report->text_len < 200 ? report->text_len : 200),
             report->text_len ? report->text : "it was refused");
    return_task(self, from, report, recalled, why);
    if (report->status == TRM_EPEER)
        trm_ranks_refused(self->on->ranks, from, why);
}

static failure *take_failure(trm_reports *self, const trm_failure *fail)
{
    for (failure **at = &self->failures; *at; at = &(*at)->next) {
        failure *found = *at;
        if (found->fail.task != fail->task || found->fail.attempt != fail->attempt)
            continue;
        *at = found->next;
        self->last = found->next ? self->last : at;
        return found;
    }
    return NULL;
}

void trm_reports_failed(trm_reports *self, const trm_failure *fail, bool accepted)
{
    failure *known_failure = take_failure(self, fail);
    const trm_table_job *job = self->on->turn->job;
    trm_attempts_acknowledge(self->on->attempts, fail->rank, fail->task, fail->attempt);
    if (!known_failure || !trm_turn_runs(self->on->turn) ||
        task_of(self, fail->task)->state != TRM_SOFT_FAILING) {
        free(known_failure);
        return;
    }
    const trm_table_task *known = &job->task[fail->task];
    trm_tasks_rest(self->on->tasks, fail->task);
    bool last = known->failures >= self->on->turn->config->spec->attempts_max || is_permanent(fail->status);
    if (accepted && last) {
        trm_failure_notices_final(&self->notices, &known_failure->fail, known_failure->text);
    } else if (known->state == TRM_TASK_PENDING) {
        trm_tasks_keep_from(self->on->tasks, fail->task, fail->rank);
        if (!is_bad_sample(self, fail->task, (trm_status)fail->status))
            trm_failure_notices_retry(&self->notices, fail->rank, fail->task, known_failure->text,
                                      strlen(known_failure->text));
        trm_policy_plan_retry(self->on->policy, fail->task);
        /* Retry after all other tasks, unless those must serve as controls, or the kernel may never work. */
        bool needs_controls = trm_policy_patience_ms(self->on->policy) > 0;
        bool has_worked = job->stage[trm_stages_find(&job->stages, fail->task)].committed;
        trm_tasks_queue(self->on->tasks, fail->task, needs_controls || !has_worked);
    }
    free(known_failure);
}

void trm_reports_say_printed(const trm_reports *self)
{
    trm_printed_summarise(&self->printed);
}

uint32_t trm_reports_failed_tasks(const trm_reports *self)
{
    return self->notices.failed_tasks;
}

/* Before failing the job, waits for finished tasks to be committed and published. */
void trm_reports_step(trm_reports *self)
{
    if (!trm_turn_runs(self->on->turn))
        return;
    trm_failure_notices_say_wait(&self->notices);
    if (trm_proposals_are_decided(self->on->proposals) && trm_publish_is_idle(self->publish))
        trm_failure_notices_end_job(&self->notices);
}

/* ---- REPORT ----------------------------------------------------------------------------------------- */

static bool has_pending_failure(const trm_reports *self, uint32_t task)
{
    const failure *at = self->failures;
    while (at && at->fail.task != task)
        at = at->next;
    return at;
}

/* Whether to accept the report of an untracked attempt. A returned attempt is ignored: its task is already
 * queued. */
static bool is_welcome(const trm_reports *self, const trm_report *report)
{
    trm_soft_state state = (trm_soft_state)task_of(self, report->task)->state;
    if (report->probe || !may_count(self, report->task, report->attempt))
        return false;
    if (trm_policy_is_spoilt(self->on->policy, report->task, report->attempt))
        return false;
    if (report->status == TRM_OK && state == TRM_SOFT_FAILING) /* a SKIP would fence it */
        return has_pending_failure(self, report->task);
    if (report->status == TRM_OK)
        return state == TRM_SOFT_QUEUED || state == TRM_SOFT_RUNNING;
    return state == TRM_SOFT_QUEUED && counts(self, report) &&
           !trm_bisection_has(self->on->bisection, report->task) &&
           report->attempt >= self->on->turn->job->task[report->task].failed_high;
}

/* Whether this repeats a report whose COMMIT or FAIL is still pending in the log. */
static bool is_being_decided(const trm_reports *self, uint32_t from, const trm_report *report)
{
    const trm_soft_task *task = task_of(self, report->task);
    return task->rank == from && task->attempt == report->attempt &&
           (task->state == TRM_SOFT_PREPARED || task->state == TRM_SOFT_FAILING) &&
           may_count(self, report->task, report->attempt);
}

/* Only the outcome of a trial run matters, and it takes effect at once. */
static void take_trial(trm_reports *self, const trm_running *trial, const trm_report *report)
{
    uint32_t from;
    trm_events_trial(self->on->events, trial->rank, report);
    acknowledge(self, trial->rank, report);
    if (trm_bisection_trial(self->on->bisection, trial, report))
        return;
    const trm_report *first = trm_bisection_failure(self->on->bisection, trial->task, &from);
    propose_fail(self, from, first);
    trm_bisection_forget(self->on->bisection, trial->task);
}

/* Treats a sample task's last failure as a success without keys: the real map will fail too, and that failure
 * counts. It is retried first, because a successful retry leaves the split points unaffected. */
static void leave_out_sample(const trm_reports *self, trm_report *report)
{
    const trm_turn *turn = self->on->turn;
    if (report->status == TRM_OK || !counts(self, report) ||
        !trm_stages_has(&turn->job->stages, report->task, TRM_STAGE_SAMPLE))
        return;
    bool is_last = turn->job->task[report->task].failures + 1u >= turn->config->spec->attempts_max;
    if (!is_last && report->status != TRM_EREFUSED)
        return;
    trm_debug("ignoring the keys of sample task %u: %.*s", report->task, (int)report->text_len, report->text);
    report->status = TRM_OK;
    report->text_len = report->record = 0;
}

/* Turns an invalid driver request into a failure of the attempt that made it. */
static void check_asked(const trm_reports *self, trm_report *report)
{
    static const char text[] = "the driver's request is invalid, which indicates memory corruption";
    const trm_table_job *job = self->on->turn->job;
    bool drives = trm_stages_has(&job->stages, report->task, TRM_STAGE_DRIVER);
    if (!report->asked_len || report->status != TRM_OK ||
        (drives && trm_table_check_asked(job, report->asked, report->asked_len) == TRM_OK))
        return;
    report->status = TRM_EKERNEL;
    report->asked_len = 0;
    report->text = text;
    report->text_len = sizeof text - 1;
}

static void check_kept(trm_reports *self, trm_report *report)
{
    if (report->status != TRM_OK || !report->kept_len || !may_count(self, report->task, report->attempt))
        return;
    if (trm_publish_claim_kept(self->publish, report, &self->clash) != TRM_EREFUSED)
        return;
    report->status = TRM_EREFUSED;
    report->text = self->clash.text;
    report->text_len = (uint32_t)strlen(self->clash.text);
}

static void count_failure(trm_reports *self, uint32_t from, const trm_report *report)
{
    const trm_dispatch *on = self->on;
    bool backs_off = task_of(self, report->task)->queue == TRM_QUEUE_ORDINARY;
    trm_events_failure(on->events, from, report, true);
    trm_tasks_failed_on(on->tasks, report->task, from);
    if (!trm_bisection_begin(on->bisection, from, report))
        propose_fail(self, from, report);
    else if (!trm_turn_runs_user_code(on->turn))
        backs_off = false;
    else if (!trm_bisection_is_probing(on->bisection, report->task))
        trm_failure_notices_retry(&self->notices, from, report->task, report->text, report->text_len);
    if (!is_bad_sample(self, report->task, (trm_status)report->status))
        trm_policy_failed(on->policy, from, backs_off);
}

/* A failure that does not count. Saved progress even shows that the place works. */
static void excuse(trm_reports *self, const trm_running *ended, const trm_report *report, bool is_last)
{
    const trm_dispatch *on = self->on;
    if (report->has_advanced)
        trm_policy_succeeded(on->policy, ended);
    else
        trm_tasks_failed_on(on->tasks, report->task, ended->rank);
    if (ended->speculative)
        trm_policy_wasted(on->policy, ended->rank, false);
    if (!is_last)
        return;
    trm_failure_notices_retry(&self->notices, ended->rank, report->task, report->text, report->text_len);
    trm_bisection_drop(on->bisection, report->task);
    trm_tasks_rest(on->tasks, report->task);
    if (!report->has_advanced)
        trm_policy_plan_retry(on->policy, report->task);
}

/* Returns false if another attempt of the task continues, which makes this report useless. */
static bool failed(trm_reports *self, const trm_running *ended, const trm_report *report)
{
    const trm_dispatch *on = self->on;
    bool is_last = trm_attempts_of_task(on->attempts, report->task) == TRM_RUNNING_NONE;
    bool is_new = report->attempt >= on->turn->job->task[report->task].failed_high;
    bool has_failed = counts(self, report) && is_new;
    trm_case_journal_ended(on->cases, ended->rank, report, has_failed);
    if (has_failed && !report->ran_after_others)
        self->notices.fresh_failure_ns = on->turn->now_ns;
    if (has_failed && trm_policy_blames_place(on->policy, ended, report))
        has_failed = false;
    if (has_failed && trm_policy_counts(on->policy, ended, report)) {
        assert(is_last);
        if (trm_bisection_has(on->bisection, report->task))
            take_trial(self, ended, report);
        else
            count_failure(self, ended->rank, report);
        return true;
    }
    trm_events_failure(on->events, ended->rank, report, false);
    if (has_failed)
        excuse(self, ended, report, is_last);
    if (is_last)
        returned(self, ended->rank, report, ended->recalled);
    return is_last;
}

/* The failure that has started a search counts, if no record was to blame. */
static void succeeded(trm_reports *self, uint32_t from, const trm_report *report)
{
    uint32_t failed_on;
    const trm_report *first = trm_bisection_failure(self->on->bisection, report->task, &failed_on);
    if (first) {
        log_failure(self, failed_on, first);
        trm_tasks_need_new_executor(self->on->tasks, report->task, first->ran_after_others);
    }
    trm_attempts_cancel_all(self->on->attempts, report->task);
    trm_ranks_task_done(self->on->ranks, from);
    trm_tasks_learn(self->on->tasks, report);
    prepared(self, from, report);
}

static bool take_untracked(trm_reports *self, uint32_t from, const trm_report *report)
{
    if (!is_welcome(self, report))
        return is_being_decided(self, from, report) || trm_bisection_knows(self->on->bisection, from, report);
    trm_running unknown = {.task = report->task,
                           .rank = from,
                           .stage = trm_stages_find(&self->on->turn->job->stages, report->task),
                           .ordered_ms = (uint32_t)(self->on->turn->run_ns / TRM_NS_PER_MS)};
    if (report->status != TRM_OK)
        return failed(self, &unknown, report);
    succeeded(self, from, report);
    return true;
}

static bool take(trm_reports *self, uint32_t from, trm_report *report)
{
    const trm_dispatch *on = self->on;
    if (report->task >= trm_stages_tasks(&on->turn->job->stages))
        return false;
    uint32_t number = trm_attempts_find(on->attempts, report->task, from, report->attempt);
    bool shows_work = report->status == TRM_OK && trm_counters_show_work(&report->counters);
    leave_out_sample(self, report);
    check_asked(self, report);
    check_kept(self, report);
    if (number == TRM_RUNNING_NONE)
        return take_untracked(self, from, report);
    if (report->probe != trm_bisection_is_probing(on->bisection, report->task))
        return false;
    if (report->status == TRM_OK)
        trm_speculation_succeeded(self->speculation, number);
    trm_running ended = *trm_attempts_at(on->attempts, number);
    trm_attempts_remove(on->attempts, number);
    if (report->would_write)
        trm_speculation_stopped(self->speculation, report->task);
    if (report->status != TRM_OK)
        return failed(self, &ended, report);
    if (report->probe) {
        trm_case_journal_ended(on->cases, from, report, false);
        take_trial(self, &ended, report);
        return true;
    }
    if (shows_work)
        trm_policy_succeeded(on->policy, &ended);
    succeeded(self, from, report);
    return true;
}

bool trm_reports_take(trm_reports *self, uint32_t from, trm_report *report)
{
    bool of_use = take(self, from, report);
    if (!of_use)
        acknowledge(self, from, report);
    return of_use;
}

/* ---- Held attempts (resync) ------------------------------------------------------------------------- */

/* A finished attempt needs no action: its report will arrive and be acknowledged. A useless one is ended,
 * because it may be hung and hold its executor forever: the loser of a race that the previous master did not
 * cancel, or a trial run, which is restarted. */
void trm_reports_recovered(trm_reports *self, uint32_t from, const trm_order *order)
{
    uint32_t task = order->task;
    if (task >= trm_stages_tasks(&self->on->turn->job->stages) ||
        trm_attempts_find(self->on->attempts, task, from, order->attempt) != TRM_RUNNING_NONE)
        return;
    if (order->probe || !may_count(self, task, order->attempt) ||
        trm_policy_is_spoilt(self->on->policy, task, order->attempt)) {
        trm_attempts_end(self->on->attempts, from, task, order->attempt);
        return;
    }
    trm_soft_state state = (trm_soft_state)task_of(self, task)->state;
    if (state != TRM_SOFT_QUEUED && state != TRM_SOFT_RUNNING)
        return;
    if (order->attempt + 1 == self->on->turn->job->task[task].failed_high)
        return;
    if (trm_bisection_knows(self->on->bisection, from,
                            &(trm_report){.task = task, .attempt = order->attempt}))
        return;
    if (trm_bisection_has(self->on->bisection, task)) { /* trials must run alone */
        trm_attempts_cancel_all(self->on->attempts, task);
        trm_bisection_drop(self->on->bisection, task);
    }
    if (trm_attempts_add(self->on->attempts, task, from, order->attempt))
        trm_tasks_found(self->on->tasks, task);
}
