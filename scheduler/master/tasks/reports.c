/* See reports.h. */
#include "scheduler/master/tasks/reports.h"

#include "runtime/base/diag.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FAILED_FREE 3u      /* failed tasks may outnumber finished ones by this */
#define FAILED_SAID_MAX 10u /* failed tasks logged per launch; the rest are counted */
#define BLAME_MS 100u       /* pause after a search finds no healthy rank */

/* Text printed by an attempt whose COMMIT is proposed. */
typedef struct printed {
    struct printed *next;
    uint32_t task, attempt;
    size_t len;
    char text[];
} printed;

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
    printed *printed, **printed_last;     /* in the order of the log */
    failure *failures, **last;            /* in log order, so the first is decided first */
    uint64_t blame_ns;                    /* earliest next search for a healthy rank */
    bool failure_said;                    /* the first failed attempt has been logged */
    bool new_process_said;                /* the advice of advise_new_process has been given */
    uint32_t failed_tasks;                /* permanently; the job fails after the others finish */
    trm_status failed_status;             /* status of the first failed task */
    char failed_text[TRM_TEXT_BYTES_MAX]; /* message of the first failed task */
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
                          .warnings = warnings};
    self->last = &self->failures;
    self->printed_last = &self->printed;
    *out = self;
    return TRM_OK;
}

void trm_reports_destroy(trm_reports *self)
{
    while (self && self->printed) {
        printed *next = self->printed->next;
        free(self->printed);
        self->printed = next;
    }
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

/* Logs the driver's output line by line. */
static void show(const char *text, size_t len)
{
    for (const char *end; len; len -= (size_t)(end - text), text = end) {
        const char *newline = memchr(text, '\n', len);
        trm_info("%.*s", (int)(newline ? newline - text : (ptrdiff_t)len), text);
        end = newline ? newline + 1 : text + len;
    }
}

/* Keeps an attempt's printed text until the log decides which attempt counts. Drops the text if out of
 * memory. */
static void keep_printed(trm_reports *self, const trm_report *report)
{
    printed *made = report->text_len ? malloc(sizeof *made + report->text_len) : NULL;
    if (!made)
        return;
    *made = (printed){.task = report->task, .attempt = report->attempt, .len = report->text_len};
    memcpy(made->text, report->text, report->text_len);
    *self->printed_last = made;
    self->printed_last = &made->next;
}

static void note_printed(trm_reports *self, const trm_commit *commit, bool accepted)
{
    printed **at = &self->printed, *found;
    while (*at && ((*at)->task != commit->task || (*at)->attempt != commit->attempt))
        at = &(*at)->next;
    found = *at;
    if (!found)
        return;
    if (accepted)
        trm_events_printed(self->on->events, commit->rank, found->task, found->attempt, found->text,
                           found->len);
    if (accepted && trm_stages_has(&self->on->turn->job->stages, found->task, TRM_STAGE_DRIVER))
        show(found->text, found->len);
    *at = found->next;
    self->printed_last = found->next ? self->printed_last : at;
    free(found);
}

static void advise_new_process(trm_reports *self, const trm_report *report)
{
    char name[TRM_TASK_NAME_BYTES];
    if (self->new_process_said || !task_of(self, report->task)->failed_after_others)
        return;
    if (report->counters.value[TRM_COUNTER_MAP_RECORDS_SKIPPED]) /* that explains its failure */
        return;
    self->new_process_said = true;
    trm_task_name(self->on->turn, report->task, name);
    trm_warn(
        "%s failed in an executor that had run other tasks, and has succeeded in a new one: if your code "
        "works only once in a process, give the job .new_process = true",
        name);
}

/* Proposes COMMIT; from here on, the log decides the outcome. */
static void prepared(trm_reports *self, uint32_t from, const trm_report *report)
{
    advise_new_process(self, report);
    trm_events_prepared(self->on->events, from, report);
    keep_printed(self, report);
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
                         .kept_len = report->kept_len};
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
        trm_speculation_grow(self->speculation) && trm_replicas_grow(self->replicas))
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

void trm_reports_committed(trm_reports *self, const trm_commit *commit, bool accepted)
{
    const trm_table_job *job = self->on->turn->job;
    uint32_t task = commit->task, stage = trm_stages_find(&job->stages, task);
    if (stage == job->stages.count)
        return;
    trm_attempts_acknowledge(self->on->attempts, commit->rank, task, commit->attempt);
    note_printed(self, commit, accepted);
    if (task_of(self, task)->state == TRM_SOFT_PREPARED)
        trm_tasks_rest(self->on->tasks, task);
    if (!accepted) {
        if (job->task[task].state == TRM_TASK_PENDING && task_of(self, task)->state == TRM_SOFT_IDLE)
            trm_tasks_queue(self->on->tasks, task, true);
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

/* Whether the rank's last task succeeded, or it has been running one since before the failures began
 * (`since_ms`). */
static bool does_well(const trm_reports *self, uint32_t number, uint32_t since_ms)
{
    const trm_rank *rank = trm_ranks_at(self->on->ranks, number);
    uint32_t first = trm_attempts_of_rank(self->on->attempts, number);
    if (!trm_rank_works(rank) || rank->failures)
        return false;
    if (rank->has_done || first == TRM_RUNNING_NONE)
        return rank->has_done;
    const trm_running *oldest = trm_attempts_at(self->on->attempts, first);
    return oldest->begun && (int32_t)(since_ms - oldest->since_ms) > 0;
}

/* Excludes a rank on which tasks keep failing, provided another rank is healthy. Otherwise the tasks are at
 * fault and many more failures will follow, so the search is rate-limited. */
static void blame_rank(trm_reports *self, uint32_t from, uint32_t task)
{
    bool better = false;
    if (trm_ranks_task_failed(self->on->ranks, from, task) < TRM_RANK_FAILURES_MAX ||
        self->on->turn->now_ns < self->blame_ns)
        return;
    uint32_t since_ms = trm_ranks_at(self->on->ranks, from)->failing_ms;
    for (uint32_t i = 0; i < self->on->turn->config->ranks && !better; i++)
        better = i != from && does_well(self, i, since_ms);
    if (!better)
        self->blame_ns = trm_turn_in(self->on->turn, BLAME_MS);
    else
        trm_ranks_exclude(self->on->ranks, from, "tasks keep failing there but not on other ranks");
}

/* If a task also fails somewhere else, the task is at fault, not the ranks. */
static void see_who_is_to_blame(trm_reports *self, const trm_failure *fail, unsigned failures)
{
    uint32_t before = task_of(self, fail->task)->failed_on;
    if (failures > 1 && trm_ranks_are_apart(self->on->ranks, before, fail->rank)) {
        trm_ranks_forgive(self->on->ranks, before);
        trm_ranks_forgive(self->on->ranks, fail->rank);
    }
    trm_tasks_failed_on(self->on->tasks, fail->task, fail->rank);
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
    return status == TRM_EREFUSED || status == TRM_ETEXT;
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

static void propose_fail(trm_reports *self, uint32_t from, const trm_report *report)
{
    if (spare_if_after_others(self, from, report))
        return;
    if (!is_bad_sample(self, report->task, report->status))
        blame_rank(self, from, report->task);
    if (!trm_turn_runs(self->on->turn))
        return;
    failure *made = malloc(sizeof *made + report->text_len + 1);
    if (!made) {
        return_task(self, from, report, false, "reason unknown (out of memory)");
        return;
    }
    made->fail = (trm_failure){.epoch = self->on->turn->epoch,
                               .task = report->task,
                               .attempt = report->attempt,
                               .rank = from,
                               .status = report->status};
    memcpy(made->text, report->text, report->text_len);
    made->text[report->text_len] = '\0';
    made->next = NULL;
    *self->last = made;
    self->last = &made->next;
    trm_tasks_decide(self->on->tasks, report->task, TRM_SOFT_FAILING, from, report->attempt);
    trm_failure_encode(&made->fail, trm_proposals_begin(self->on->proposals, TRM_COMMAND_FAIL));
    trm_proposals_end(self->on->proposals);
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

/* ---- Permanent failures ------------------------------------------------------------------------------ */

static void describe(const trm_reports *self, const failure *last, unsigned failures,
                     char out[TRM_TEXT_BYTES_MAX])
{
    char name[TRM_TASK_NAME_BYTES];
    const char *host = trm_ranks_at(self->on->ranks, last->fail.rank)->host_name;
    trm_task_name(self->on->turn, last->fail.task, name);
    snprintf(out, TRM_TEXT_BYTES_MAX, "%s failed %u time%s, the last time on rank %u (%s): %s", name,
             failures, failures == 1 ? "" : "s", last->fail.rank, host ? host : "?",
             last->text[0] ? last->text : trm_status_name((trm_status)last->fail.status));
}

/* Whether any task is running or can still run. */
static bool is_any_left(const trm_reports *self)
{
    const trm_table_job *job = self->on->turn->job;
    for (uint32_t i = 0; i < job->stages.count; i++)
        if (trm_attempts_go_on(self->on->attempts, i) || trm_tasks_may_run(self->on->tasks, i))
            return true;
    return false;
}

static void fail_job(const trm_reports *self)
{
    if (self->failed_tasks == 1)
        trm_turn_end(self->on->turn, TRM_ENDING_FAIL, self->failed_status, "%s", self->failed_text);
    else
        trm_turn_end(self->on->turn, TRM_ENDING_FAIL, self->failed_status,
                     "%u tasks have failed; the first of them: %s", self->failed_tasks, self->failed_text);
}

/* Logs the first failure at once, so that the user need not wait for the last attempt, which may be hours
 * away. */
static void say_first_failure(trm_reports *self, const failure *first)
{
    char name[TRM_TASK_NAME_BYTES];
    if (self->failure_said || is_bad_sample(self, first->fail.task, (trm_status)first->fail.status))
        return;
    self->failure_said = true;
    trm_task_name(self->on->turn, first->fail.task, name);
    trm_info("%s has failed on %s and will be run again: %.*s", name,
             trm_ranks_host(self->on->ranks, first->fail.rank), (int)strcspn(first->text, "\n"), first->text);
}

static void failed_for_good(trm_reports *self, const failure *last, unsigned failures)
{
    const trm_table_job *job = self->on->turn->job;
    char text[TRM_TEXT_BYTES_MAX];
    describe(self, last, failures, text);
    if (!self->failed_tasks++) {
        bool bad_scratch =
            last->fail.status == TRM_ECORRUPT &&
            trm_stages_reads_runs(&job->stages, trm_stages_find(&job->stages, last->fail.task));
        self->failed_status = bad_scratch ? TRM_EIO : (trm_status)last->fail.status;
        memcpy(self->failed_text, text, sizeof text);
    }
    /* No launch can resume after an input has changed, or with the option that a refused text needs, so
     * running the other tasks would be pointless. */
    bool is_of_use = last->fail.status != TRM_EINPUT && last->fail.status != TRM_ETEXT;
    uint32_t done = job->stage[trm_stages_find(&job->stages, last->fail.task)].committed;
    if (!is_of_use || self->failed_tasks > done + FAILED_FREE) {
        fail_job(self);
    } else if (is_any_left(self) && self->failed_tasks <= FAILED_SAID_MAX) {
        trm_warn("%s", text);
        if (self->failed_tasks == 1)
            trm_info("the job will fail, but runs its other tasks first; press Ctrl-C to stop it now");
    }
}

void trm_reports_failed(trm_reports *self, const trm_failure *fail, bool accepted)
{
    failure *known_failure = take_failure(self, fail);
    const trm_table_job *job = self->on->turn->job;
    trm_attempts_acknowledge(self->on->attempts, fail->rank, fail->task, fail->attempt);
    if (!known_failure || !trm_turn_runs(self->on->turn)) {
        free(known_failure);
        return;
    }
    const trm_table_task *known = &job->task[fail->task];
    trm_tasks_rest(self->on->tasks, fail->task);
    if (accepted)
        see_who_is_to_blame(self, fail, known->failures);
    bool last = known->failures >= self->on->turn->config->spec->attempts_max || is_permanent(fail->status);
    if (accepted && last) {
        failed_for_good(self, known_failure, known->failures);
    } else if (known->state == TRM_TASK_PENDING) {
        trm_tasks_keep_from(self->on->tasks, fail->task, fail->rank);
        say_first_failure(self, known_failure);
        /* Retry after all other tasks, or at once if the stage has no committed task yet, since the kernel
         * may never work. */
        trm_tasks_queue(self->on->tasks, fail->task,
                        !job->stage[trm_stages_find(&job->stages, fail->task)].committed);
    }
    free(known_failure);
}

uint32_t trm_reports_failed_tasks(const trm_reports *self)
{
    return self->failed_tasks;
}

/* Before failing the job, waits for finished tasks to be committed and published. */
void trm_reports_step(trm_reports *self)
{
    if (self->failed_tasks && trm_turn_runs(self->on->turn) && !is_any_left(self) &&
        trm_proposals_are_decided(self->on->proposals) && trm_publish_is_idle(self->publish))
        fail_job(self);
}

/* ---- REPORT ----------------------------------------------------------------------------------------- */

/* Whether to accept the report of an untracked attempt for a queued task. A returned attempt is ignored: its
 * task is already queued. */
static bool is_welcome(const trm_reports *self, const trm_report *report)
{
    return task_of(self, report->task)->state == TRM_SOFT_QUEUED &&
           may_count(self, report->task, report->attempt) &&
           (report->status == TRM_OK ||
            (counts(self, report) && report->attempt >= self->on->turn->job->task[report->task].failed_high));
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
static bool take_trial(trm_reports *self, uint32_t from, const trm_report *report, uint32_t number)
{
    if (number == TRM_RUNNING_NONE || !trm_bisection_has(self->on->bisection, report->task))
        return false;
    bool recalled = trm_attempts_at(self->on->attempts, number)->recalled;
    trm_attempts_remove(self->on->attempts, number);
    if (report->status != TRM_OK && !counts(self, report)) {
        returned(self, from, report, recalled);
        return true;
    }
    uint32_t failed_from;
    trm_events_trial(self->on->events, from, report);
    acknowledge(self, from, report);
    const trm_report *in_vain = trm_bisection_trial(self->on->bisection, report, &failed_from);
    if (in_vain) {
        propose_fail(self, failed_from, in_vain);
        trm_bisection_forget(self->on->bisection, in_vain->task);
    }
    return true;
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
    report->text_len = 0;
}

/* Ends a tracked attempt. Returns false if another attempt of the task continues, which makes this report
 * useless. */
static bool end_attempt(trm_reports *self, uint32_t from, const trm_report *report, uint32_t number,
                        bool *recalled)
{
    *recalled = trm_attempts_at(self->on->attempts, number)->recalled;
    trm_speculation_ended(self->speculation, number, (trm_status)report->status);
    trm_attempts_remove(self->on->attempts, number);
    if (trm_attempts_of_task(self->on->attempts, report->task) == TRM_RUNNING_NONE)
        return true;
    trm_events_failure(self->on->events, from, report, false);
    return false;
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

static void failed(trm_reports *self, uint32_t from, const trm_report *report, bool recalled)
{
    bool is_attempt = counts(self, report);
    trm_events_failure(self->on->events, from, report, is_attempt);
    if (!is_attempt)
        returned(self, from, report, recalled);
    else if (!trm_bisection_begin(self->on->bisection, from, report))
        propose_fail(self, from, report);
}

static bool take(trm_reports *self, uint32_t from, trm_report *report)
{
    uint32_t task = report->task, number;
    bool recalled = false;
    if (task >= trm_stages_tasks(&self->on->turn->job->stages))
        return false;
    number = trm_attempts_find(self->on->attempts, task, from, report->attempt);
    if (report->probe)
        return take_trial(self, from, report, number);
    if (trm_bisection_has(self->on->bisection, task) &&
        (report->status != TRM_OK || task_of(self, task)->state == TRM_SOFT_RUNNING))
        return trm_bisection_knows(self->on->bisection, from, report);
    leave_out_sample(self, report);
    check_asked(self, report);
    if (number != TRM_RUNNING_NONE) {
        if (counts(self, report))
            trm_suspicion_note(self->on->suspicion, from, report->status != TRM_OK);
        if (!end_attempt(self, from, report, number, &recalled))
            return false;
    } else if (!is_welcome(self, report)) {
        return is_being_decided(self, from, report);
    }
    if (report->status != TRM_OK) {
        failed(self, from, report, recalled);
        return true;
    }
    trm_ranks_task_done(self->on->ranks, from);
    trm_tasks_learn(self->on->tasks, report);
    prepared(self, from, report);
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
    if (order->probe || !may_count(self, task, order->attempt)) {
        trm_attempts_end(self->on->attempts, from, task, order->attempt);
        return;
    }
    if (trm_bisection_has(self->on->bisection, task) ||
        order->attempt < self->on->turn->job->task[task].failed_high)
        return;
    trm_soft_state state = (trm_soft_state)task_of(self, task)->state;
    bool waits = state == TRM_SOFT_QUEUED;
    if ((waits || state == TRM_SOFT_RUNNING) &&
        trm_attempts_add(self->on->attempts, task, from, order->attempt) && waits)
        trm_tasks_found(self->on->tasks, task);
}
