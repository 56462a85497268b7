/* See failure_notices.h. */
#include "scheduler/master/tasks/failure_notices.h"

#include "runtime/base/diag.h"
#include "runtime/os/child.h"

#include <stdio.h>
#include <string.h>

#define SAME_CAUSE_MS 120000u /* longer than a pause of probation */
#define WAIT_SAID_MS 1000u
#define FAILED_SAID_MAX 10u /* failed tasks logged per launch; the rest are counted */

static const trm_soft_task *task_of(const trm_failure_notices *self, uint32_t task)
{
    return trm_tasks_at(self->on->tasks, task);
}

/* Then a bad host or an outage is as likely a cause as the earlier tasks. */
static bool have_new_executors_failed_too(const trm_failure_notices *self, uint32_t task)
{
    const trm_turn *turn = self->on->turn;
    uint64_t window_ms =
        (uint32_t)(trm_turn_ms(turn) - task_of(self, task)->history.failed_ms) + SAME_CAUSE_MS;
    return self->fresh_failure_ns && turn->now_ns - self->fresh_failure_ns < window_ms * TRM_NS_PER_MS;
}

static void advise_on_process(trm_failure_notices *self, const trm_report *report)
{
    char what[TRM_CHILD_EXIT_TEXT_BYTES];
    if (report->failed_exit && !self->exit_said) {
        trm_child_describe_exit(what, report->failed_exit,
                                trm_spec_io_notice_ms(self->on->turn->config->spec));
        trm_warn(TRM_EXIT_ADVICE "; with --same-process, handlers do not run after each case", what);
        self->exit_said = true;
    }
    if (report->has_costly_process && !self->cost_said) {
        trm_info("starting and ending a process for each case takes longer than the cases: raise "
                 "--task-records, or give .same_process or --same-process");
        self->cost_said = true;
    }
}

void trm_failure_notices_succeeded(trm_failure_notices *self, const trm_report *report)
{
    char name[TRM_TASK_NAME_BYTES];
    advise_on_process(self, report);
    if (self->new_process_said || !task_of(self, report->task)->failed_after_others)
        return;
    if (report->counters.value[TRM_COUNTER_MAP_RECORDS_SKIPPED]) /* that explains its failure */
        return;
    if (have_new_executors_failed_too(self, report->task))
        return;
    self->new_process_said = true;
    trm_task_name(self->on->turn, report->task, name);
    trm_warn(
        "%s failed in an executor that had run other tasks, and has succeeded in a new one: if your code "
        "works only once in a process, give the job .new_process = true",
        name);
}

static void describe(const trm_failure_notices *self, const trm_failure *last, const char *why,
                     char out[TRM_TEXT_BYTES_MAX])
{
    char name[TRM_TASK_NAME_BYTES];
    unsigned failures = self->on->turn->job->task[last->task].failures;
    const char *host = trm_ranks_at(self->on->ranks, last->rank)->host_name;
    trm_task_name(self->on->turn, last->task, name);
    if (last->status == TRM_ETEXT && why[0]) { /* the input is refused, on any host */
        snprintf(out, TRM_TEXT_BYTES_MAX, "%s: %s", name, why);
        return;
    }
    snprintf(out, TRM_TEXT_BYTES_MAX, "%s failed %u time%s, the last time on rank %u (%s): %s", name,
             failures, failures == 1 ? "" : "s", last->rank, host ? host : "?",
             why[0] ? why : trm_status_name((trm_status)last->status));
}

/* Whether any task is running or can still run. */
static bool is_any_left(const trm_failure_notices *self)
{
    const trm_table_job *job = self->on->turn->job;
    for (uint32_t i = 0; i < job->stages.count; i++)
        if (trm_attempts_go_on(self->on->attempts, i) || trm_tasks_may_run(self->on->tasks, i))
            return true;
    return trm_tasks_are_expected(self->on->tasks);
}

static void fail_job(const trm_failure_notices *self)
{
    if (self->failed_tasks == 1)
        trm_turn_end(self->on->turn, TRM_ENDING_FAIL, self->failed_status, "%s", self->failed_text);
    else
        trm_turn_end(self->on->turn, TRM_ENDING_FAIL, self->failed_status,
                     "%u tasks have failed; the first of them: %s", self->failed_tasks, self->failed_text);
}

void trm_failure_notices_retry(trm_failure_notices *self, uint32_t from, uint32_t task, const char *text,
                               size_t len)
{
    char name[TRM_TASK_NAME_BYTES];
    if (self->failure_said)
        return;
    self->failure_said = true;
    const char *newline = len ? memchr(text, '\n', len) : NULL;
    trm_task_name(self->on->turn, task, name);
    trm_info("%s has failed on %s and will be run again: %.*s", name, trm_ranks_host(self->on->ranks, from),
             (int)(newline ? (size_t)(newline - text) : len), text);
}

void trm_failure_notices_final(trm_failure_notices *self, const trm_failure *last, const char *why)
{
    const trm_table_job *job = self->on->turn->job;
    char text[TRM_TEXT_BYTES_MAX];
    describe(self, last, why, text);
    if (!self->failed_tasks++) {
        bool bad_scratch = last->status == TRM_ECORRUPT &&
                           trm_stages_reads_runs(&job->stages, trm_stages_find(&job->stages, last->task));
        self->failed_status = bad_scratch ? TRM_EIO : (trm_status)last->status;
        memcpy(self->failed_text, text, sizeof text);
    }
    /* No launch can resume after an input has changed, or with the option that a refused text needs, so
     * running the other tasks would be pointless. */
    bool is_of_use = last->status != TRM_EINPUT && last->status != TRM_ETEXT && last->status != TRM_EUSAGE &&
                     last->status != TRM_EVERSION;
    uint32_t stage = trm_stages_find(&job->stages, last->task);
    if (!is_of_use || trm_policy_gives_up(self->on->policy, stage, self->failed_tasks)) {
        fail_job(self);
    } else if (is_any_left(self) && self->failed_tasks <= FAILED_SAID_MAX) {
        trm_warn("%s", text);
        if (self->failed_tasks == 1)
            trm_info("the job will fail, but runs its other tasks first; press Ctrl-C to stop it now");
    }
}

static void say_wait(trm_failure_notices *self, uint32_t task)
{
    char name[TRM_TASK_NAME_BYTES];
    if (task == TRM_TASK_NONE || self->wait_said || task_of(self, task)->history.has_stray)
        return;
    if (trm_turn_ms(self->on->turn) - task_of(self, task)->history.failed_ms < WAIT_SAID_MS)
        return;
    self->wait_said = true;
    trm_task_name(self->on->turn, task, name);
    trm_info("%s has failed, and no task has succeeded since: its next try waits up to %u s, in case the "
             "cause is an outage; `trireme logs` shows what it has printed",
             name, TRM_OUTAGE_MS / 1000);
}

void trm_failure_notices_say_wait(trm_failure_notices *self)
{
    const trm_table_job *job = self->on->turn->job;
    for (uint32_t i = trm_table_next_active(job, 0); i < job->stages.count;
         i = trm_table_next_active(job, i + 1))
        say_wait(self, trm_tasks_first_in(self->on->tasks, i, TRM_QUEUE_DEFERRED));
}

void trm_failure_notices_end_job(const trm_failure_notices *self)
{
    if (self->failed_tasks && !is_any_left(self))
        fail_job(self);
}
