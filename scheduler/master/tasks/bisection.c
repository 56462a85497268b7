/* See bisection.h. */
#include "scheduler/master/tasks/bisection.h"

#include "runtime/base/array.h"
#include "runtime/base/diag.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SEARCHES_MAX 4096u /* concurrent; further failures count without a search */

_Static_assert(TRM_BISECTION_TRIALS_MAX + TRM_TASK_RETURNS_MAX + TRM_SKIPPING_ATTEMPTS + 200 <
                   TRM_MASTER_ATTEMPTS,
               "a master has numbers for all attempts of a task that it may give out");

#define NO_RECORD UINT32_MAX /* the one before the first */

typedef enum search_stage {
    ALONE,
    NONE,
    PREFIX,
    HALVES,
    PAIR,
    CONFIRM,
    NEXT,
    PREVIOUS,
    AGAIN,
    FOUND
} search_stage;

typedef struct search {
    struct search *next;
    search_stage stage;
    uint32_t last;      /* the record at which the kernel fails */
    uint32_t low, high; /* HALVES: a trial from low fails, one from high succeeds */
    uint32_t found;     /* the suspected record, except in PREFIX and HALVES */
    bool is_at_limit;   /* PREFIX ran out of memory or descriptors */
    bool is_whole;      /* the task has only one record */
    bool needs_two;     /* failures in AGAIN, because it had no control of its own */
    bool has_next_died; /* in NEXT */
    bool is_successor;  /* `found` has failed in a CONFIRM that went beyond `last` */
    uint32_t rank;      /* rank of the attempt that failed */
    trm_report failure; /* that attempt's report; its text is in `text` */
    char alone[1024]; /* how `found` fails by itself: a program that reads ahead first fails at a later place
                       */
    char text[];
} search;

enum {                    /* flags in `trials` */
       SEARCHED = 0x8000, /* a search is under way */
       WAITED = 0x4000    /* the last verdict was deferred */
};

struct trm_bisection {
    const trm_turn *turn;
    trm_events *events;
    trm_proposals *proposals;
    trm_tasks *tasks;
    trm_attempts *attempts;
    trm_policy *policy;
    search *first;
    uint32_t count;
    uint16_t *trials; /* per task: trials since its attempts were renewed, and flags; NULL: no search yet */
    uint32_t trials_count;
    bool has_advised;
};

trm_status trm_bisection_create(trm_bisection **out, const trm_turn *turn, trm_events *events,
                                trm_proposals *proposals, trm_tasks *tasks, trm_attempts *attempts,
                                trm_policy *policy, trm_err *err)
{
    trm_bisection *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory to look for bad records");
    *self = (trm_bisection){.turn = turn,
                            .events = events,
                            .proposals = proposals,
                            .tasks = tasks,
                            .attempts = attempts,
                            .policy = policy};
    *out = self;
    return TRM_OK;
}

void trm_bisection_destroy(trm_bisection *self)
{
    while (self && self->first) {
        search *next = self->first->next;
        free(self->first);
        self->first = next;
    }
    if (self)
        free(self->trials);
    free(self);
}

bool trm_bisection_has(const trm_bisection *self, uint32_t task)
{
    return task < self->trials_count && self->trials[task] & SEARCHED;
}

static search *search_of(const trm_bisection *self, uint32_t task)
{
    search *at = trm_bisection_has(self, task) ? self->first : NULL;
    while (at && at->failure.task != task)
        at = at->next;
    return at;
}

bool trm_bisection_is_probing(const trm_bisection *self, uint32_t task)
{
    const search *at = search_of(self, task);
    return at && (!at->is_whole || at->stage == NONE);
}

bool trm_bisection_is_exploring(const trm_bisection *self, uint32_t task)
{
    const search *at = search_of(self, task);
    return at && at->stage != AGAIN;
}

const trm_report *trm_bisection_failure(const trm_bisection *self, uint32_t task, uint32_t *from)
{
    const search *at = search_of(self, task);
    if (!at)
        return NULL;
    *from = at->rank;
    return &at->failure;
}

void trm_bisection_forget(trm_bisection *self, uint32_t task)
{
    search *gone = search_of(self, task), **at = &self->first;
    if (!gone)
        return;
    while (*at != gone)
        at = &(*at)->next;
    *at = gone->next;
    self->trials[task] &= (uint16_t)~SEARCHED;
    self->count--;
    free(gone);
}

void trm_bisection_drop(trm_bisection *self, uint32_t task)
{
    const search *at = search_of(self, task);
    if (at)
        trm_attempts_acknowledge(self->attempts, at->rank, task, at->failure.attempt);
    trm_bisection_forget(self, task);
}

/* ---- Starting a search -------------------------------------------------------------------------- */

bool trm_status_blames_kernel(uint32_t status)
{
    return status == TRM_EKERNEL || status == TRM_EREFUSED || status == TRM_ETIMEOUT ||
           status == TRM_ELIMIT || status == TRM_ERECORD;
}

static bool blames_a_record(const trm_bisection *self, const trm_report *report)
{
    return report->record && trm_status_blames_kernel(report->status) &&
           trm_stages_has(&self->turn->job->stages, report->task, TRM_STAGE_MAP);
}

static void queue_trial(trm_bisection *self, const search *of, trm_queue_kind queue)
{
    trm_tasks_rest(self->tasks, of->failure.task);
    trm_tasks_keep_from(self->tasks, of->failure.task, of->rank);
    trm_tasks_choose_queue(self->tasks, of->failure.task, queue);
    trm_tasks_queue(self->tasks, of->failure.task, true);
}

static bool has_one_record(const trm_bisection *self, uint32_t task)
{
    const trm_plan *plan = &self->turn->config->submission->plan;
    const trm_stages *stages = &self->turn->job->stages;
    if (!trm_stages_reads_files(stages, trm_stages_find(stages, task)))
        return false;
    const trm_plan_source *source =
        &plan->source[trm_plan_source_of_task(plan, trm_stages_planned(stages, task))];
    return source->form.form == TRM_FORM_NONE || source->task_records == 1;
}

/* Grows `trials`: the job may have gained tasks since the last search. */
static bool make_trials(trm_bisection *self)
{
    uint32_t tasks = trm_stages_tasks(&self->turn->job->stages);
    if (self->trials && self->trials_count == tasks)
        return true;
    if (!trm_array_grow((void **)&self->trials, self->trials_count, tasks, sizeof *self->trials))
        return false;
    self->trials_count = tasks;
    return true;
}

bool trm_bisection_begin(trm_bisection *self, uint32_t from, const trm_report *report)
{
    if (!self->turn->config->spec->skips_max || !blames_a_record(self, report) || self->count == SEARCHES_MAX)
        return false;
    if (!make_trials(self))
        return false;
    search *made = (self->trials[report->task] & ~WAITED) < TRM_BISECTION_TRIALS_MAX
                       ? malloc(sizeof *made + report->text_len)
                       : NULL;
    if (!made)
        return false; /* it counts as any other failure */
    uint32_t last = report->record - 1;
    *made = (search){.next = self->first, .last = last, .found = last, .rank = from, .failure = *report};
    if (report->text_len)
        memcpy(made->text, report->text, report->text_len);
    made->failure.text = made->text;
    made->failure.unreadable_len = made->failure.totals_len = 0;
    self->first = made;
    self->count++;
    self->trials[report->task] |= SEARCHED;
    made->is_whole = !last && trm_turn_runs_user_code(self->turn) && has_one_record(self, report->task);
    queue_trial(self, made, TRM_QUEUE_SUSPECT);
    return true;
}

/* ---- Orders --------------------------------------------------------------------------------------- */

static uint32_t middle(const search *at)
{
    return at->low + (at->high - at->low) / 2;
}

/* Inserts a record into the order's sorted skip list. */
static void leave_out(trm_order *order, uint32_t record)
{
    unsigned at = order->skips_count;
    assert(at < TRM_ORDER_SKIPS_MAX);
    for (; at > 0 && order->skip[at - 1] > record; at--)
        order->skip[at] = order->skip[at - 1];
    order->skip[at] = record;
    order->skips_count++;
}

static bool is_skipped(const trm_bisection *self, uint32_t task, uint32_t record)
{
    const trm_table_skip *skipped;
    for (uint32_t i = trm_table_skips(self->turn->job, task, &skipped); i-- > 0;)
        if (skipped[i].record == record)
            return true;
    return false;
}

/* Code that works only once in a process fails at its second record, whichever that is. So if CONFIRM would
 * map `last` alone, it goes on to the next record. */
static uint32_t end_of_confirm(const trm_bisection *self, const search *at)
{
    const trm_table_skip *skipped;
    uint32_t task = at->failure.task, before = at->last, next = at->last + 1;
    for (uint32_t i = trm_table_skips(self->turn->job, task, &skipped); i-- > 0;)
        before -= skipped[i].record < at->last;
    if (before > 1 || !self->turn->config->submission->metadata.has_user_code)
        return next;
    while (is_skipped(self, task, next))
        next++;
    return next + 1;
}

/* The nearest record on that side of the suspected one that is not skipped, or NO_RECORD. The next one need
 * not exist. */
static uint32_t neighbour(const trm_bisection *self, const search *at, search_stage side)
{
    uint32_t record = at->found;
    do
        record = side == NEXT ? record + 1 : record - 1;
    while (is_skipped(self, at->failure.task, record));
    return record;
}

static void set_trial(const trm_bisection *self, trm_order *order)
{
    const search *at = search_of(self, order->task);
    if (!at || !trm_bisection_is_probing(self, order->task))
        return;
    order->probe = true;
    order->end = at->stage == ALONE ? at->found + 1 : at->stage == NONE ? 0 : at->last + 1;
    order->only_ends = at->stage == PAIR;
    order->first = at->stage == HALVES ? middle(at) : 0;
    if (at->stage == ALONE || at->stage == PAIR || at->stage == AGAIN)
        order->first = at->found;
    if (at->stage == NEXT || at->stage == PREVIOUS) {
        order->first = neighbour(self, at, at->stage);
        order->end = order->first + 1;
    }
    if (at->stage == CONFIRM) {
        order->end = end_of_confirm(self, at);
        leave_out(order, at->found);
    }
}

void trm_bisection_put_order(const trm_bisection *self, trm_order order, trm_writer *frame)
{
    const trm_table_skip *skip;
    uint32_t count = trm_table_skips(self->turn->job, order.task, &skip);
    order.listed_skips = count < TRM_ORDER_SKIPS_MAX ? 0 : count; /* a trial may add one */
    for (uint32_t i = order.listed_skips; i < count; i++)
        leave_out(&order, skip[i].record);
    set_trial(self, &order);
    order.needs_new_executor =
        trm_bisection_has(self, order.task) || trm_tasks_at(self->tasks, order.task)->needs_new_executor;
    if (!order.probe && !order.skips_count && !order.listed_skips)
        trm_tasks_add_key(self->tasks, &order);
    trm_order_encode(&order, frame);
    for (uint32_t i = 0; i < order.listed_skips; i++)
        trm_put_varint(frame, skip[i].record - (i ? skip[i - 1].record : 0));
}

/* ---- Results of trials ----------------------------------------------------------------------------- */

typedef enum result { GOES_ON, IN_VAIN } result;

static result in_vain(const search *at, const char *why)
{
    trm_debug("task %u: %s; the failure counts as an attempt", at->failure.task, why);
    return IN_VAIN;
}

/* Includes records whose SKIP is not committed yet. */
static uint32_t skips_so_far(const trm_bisection *self)
{
    uint32_t count = self->turn->job->skips_count;
    for (const search *at = self->first; at; at = at->next)
        count += at->stage == FOUND;
    return count;
}

static const char *harm_of(const search *at)
{
    return at->failure.status == TRM_EREFUSED ? "is rejected by the job" : "kills the kernel";
}

static result found(trm_bisection *self, search *at)
{
    uint32_t task = at->failure.task, record = at->found, max = self->turn->config->spec->skips_max;
    if (skips_so_far(self) >= max) {
        trm_turn_end(
            self->turn, TRM_ENDING_FAIL, (trm_status)at->failure.status,
            "record %u of map task %u %s, and %u records (--skip-bad-records) are skipped already: %.*s",
            record, trm_stages_number(&self->turn->job->stages, task), harm_of(at), max,
            (int)at->failure.text_len, at->text);
        return GOES_ON;
    }
    /* The job would fail at its limit anyway, and keep the skips that a long outage has caused. */
    if (self->turn->job->skips_count + self->count > max && trm_policy_is_hopeless(self->policy)) {
        trm_turn_end(self->turn, TRM_ENDING_FAIL, (trm_status)at->failure.status,
                     "no task has succeeded for %u s, and more than %u records (--skip-bad-records) have "
                     "failed, so the cause is "
                     "hardly the input: %.*s",
                     TRM_OUTAGE_MS / 1000, max, (int)at->failure.text_len, at->text);
        return GOES_ON;
    }
    at->stage = FOUND;
    trm_tasks_decide(self->tasks, task, TRM_SOFT_FAILING, at->rank, at->failure.attempt);
    trm_skip skip = {.epoch = self->turn->epoch,
                     .task = task,
                     .record = record,
                     .fence = trm_tasks_at(self->tasks, task)->attempts};
    trm_skip_encode(&skip, trm_proposals_begin(self->proposals, TRM_COMMAND_SKIP));
    trm_proposals_end(self->proposals);
    return GOES_ON;
}

static result conclude(trm_bisection *self, search *at)
{
    if (!trm_policy_needs_lone_run(self->policy, at->failure.task))
        return found(self, at);
    at->stage = AGAIN;
    queue_trial(self, at, TRM_QUEUE_LONE);
    return GOES_ON;
}

/* Narrows the range if the trial failed at an earlier record than before. */
static void shorten(search *at, const trm_report *report)
{
    if (report->record && report->record - 1 < at->last && report->record - 1 >= at->low)
        at->last = report->record - 1;
    if (at->high > at->last + 1)
        at->high = at->last + 1;
}

static result try(trm_bisection *self, search *at, search_stage stage)
{
    at->stage = stage;
    queue_trial(self, at, TRM_QUEUE_SUSPECT);
    return GOES_ON;
}

/* The suspected record has died alone. */
static result try_without(trm_bisection *self, search *at)
{
    at->last = at->found;
    return try(self, at, trm_turn_runs_user_code(self->turn) && !at->is_whole ? NEXT : NONE);
}

/* Whether an outage may still explain the failures. The kernel's own refusal is believed unless many come
 * together, and so is the verdict of a loop's last round. */
static bool is_in_doubt(const trm_bisection *self, const search *at)
{
    const trm_stages *stages = &self->turn->job->stages;
    uint32_t stage = trm_stages_find(stages, at->failure.task);
    uint32_t earlier = stages->at[trm_tasks_stage(self->tasks, stage)->last_round].begin;
    if (!trm_turn_runs_user_code(self->turn))
        return false;
    if (is_skipped(self, earlier + at->failure.task - stages->at[stage].begin, at->found))
        return false;
    return at->failure.status != TRM_EREFUSED || trm_policy_has_burst(self->policy);
}

/* Of several bad records in a row, such as a header, only the first waits for a control. */
static result try_again(trm_bisection *self, search *at, bool has_control)
{
    uint32_t task = at->failure.task;
    if (!is_in_doubt(self, at))
        return conclude(self, at);
    if (has_control)
        self->trials[task] &= (uint16_t)~WAITED;
    if (has_control || (self->trials[task] & WAITED && is_skipped(self, task, at->found - 1)))
        return try(self, at, AGAIN);
    self->trials[task] |= WAITED;
    at->stage = AGAIN;
    at->needs_two = true;
    queue_trial(self, at, TRM_QUEUE_DEFERRED);
    return GOES_ON;
}

/* The count of a trial includes the records that it has passed over, unless they are skipped. */
static bool has_next(const trm_bisection *self, const search *at, const trm_report *report)
{
    const trm_table_skip *skipped;
    uint32_t earlier = at->found;
    for (uint32_t i = trm_table_skips(self->turn->job, at->failure.task, &skipped); i-- > 0;)
        earlier -= skipped[i].record < at->found;
    return report->counters.value[TRM_COUNTER_MAP_RECORDS_IN] > earlier + 1ull;
}

/* Whether a trial that has survived shows that there is no outage. A comment or a filtered record succeeds
 * without a licence too. So a control must emit something if records are costly, or if another has died. */
static bool is_control(const trm_bisection *self, const search *at, const trm_report *report)
{
    if (at->stage != NEXT && at->stage != PREVIOUS)
        return at->stage != NONE;
    if (at->stage == NEXT && !has_next(self, at, report))
        return false;
    uint32_t stage = trm_stages_find(&self->turn->job->stages, at->failure.task);
    bool must_emit = at->has_next_died || trm_turn_maps_by_records(self->turn, stage);
    return !must_emit || report->counters.value[TRM_COUNTER_MAP_RECORDS_OUT];
}

/* The first record may be a header that is passed through, so it cannot outweigh a next one that has died. */
static result try_previous(trm_bisection *self, search *at, bool has_next_died)
{
    uint32_t previous = neighbour(self, at, PREVIOUS);
    at->has_next_died = has_next_died;
    if (previous != NO_RECORD && (previous || !has_next_died))
        return try(self, at, PREVIOUS);
    return has_next_died ? try(self, at, NONE) : try_again(self, at, false);
}

static result halve(trm_bisection *self, search *at)
{
    if (at->high - at->low > 1)
        return try(self, at, HALVES);
    if (is_skipped(self, at->failure.task, at->low))
        return in_vain(at, "the kernel fails only sometimes on the same records");
    at->found = at->low;
    if (at->low == at->last) /* a trial of `last` alone has already failed */
        return try_without(self, at);
    return try(self, at, ALONE);
}

static result try_successor(trm_bisection *self, search *at, uint32_t record)
{
    at->is_successor = true;
    at->found = at->last = record;
    return try(self, at, ALONE);
}

static result works_once(trm_bisection *self, const search *at)
{
    if (!self->has_advised)
        trm_warn(
            "the kernel fails at the second record of a process, whichever that is, so none is skipped: if "
            "your code works only once in a process, give the job .task_records = 1");
    self->has_advised = true;
    return in_vain(at, "the kernel fails at any second record");
}

static result advance(trm_bisection *self, search *at, const trm_report *report)
{
    bool died = report->status != TRM_OK;
    switch (at->stage) {
    case ALONE:
        if (died && report->text_len)
            snprintf(at->alone, sizeof at->alone, "%.*s", (int)report->text_len, report->text);
        if (died)
            return try_without(self, at);
        if (at->is_successor)
            return works_once(self, at);
        if (at->high) /* bisection found this record */
            return try(self, at, at->is_at_limit ? PAIR : CONFIRM);
        return at->last ? try(self, at, PREFIX)
                        : in_vain(at, "the kernel succeeds on the record at which it failed");
    case NONE:
        return try_again(self, at, false);
    case NEXT:
        return !died && is_control(self, at, report) ? try_again(self, at, true)
                                                     : try_previous(self, at, died);
    case PREVIOUS:
        return died ? try(self, at, NONE) : try_again(self, at, is_control(self, at, report));
    case AGAIN:
        if (!died)
            return in_vain(at, "the kernel succeeds on the suspected record after all");
        if (!at->needs_two)
            return conclude(self, at);
        at->needs_two = false;
        queue_trial(self, at, trm_policy_is_hopeless(self->policy) ? TRM_QUEUE_SUSPECT : TRM_QUEUE_DEFERRED);
        return GOES_ON;
    case PREFIX:
        if (!died)
            return in_vain(at, "the kernel succeeds on all records up to the one at which it failed");
        at->is_at_limit = report->status == TRM_ELIMIT;
        at->low = 0;
        at->high = at->last;
        if (report->record && report->record - 1 < at->last)
            at->high = report->record; /* nothing is known about later records */
        shorten(at, report);
        return halve(self, at);
    case HALVES:
        *(died ? &at->low : &at->high) = middle(at);
        if (died)
            shorten(at, report);
        return halve(self, at);
    case PAIR:
        return died ? try(self, at, CONFIRM) : in_vain(at, "many records reach the limit together");
    case CONFIRM:
        if (died && report->record - 1 > at->last)
            return try_successor(self, at, report->record - 1);
        return died ? in_vain(at, "no single record causes the failure") : try_again(self, at, true);
    case FOUND:
        break; /* no trial runs in this state */
    }
    return GOES_ON;
}

/* Whether the report is from the attempt whose failure started the task's search. */
bool trm_bisection_knows(const trm_bisection *self, uint32_t from, const trm_report *report)
{
    const search *at = search_of(self, report->task);
    return at && at->rank == from && at->failure.attempt == report->attempt;
}

static void note_trial(trm_bisection *self, const search *at, const trm_running *trial,
                       const trm_report *report)
{
    if (report->status != TRM_OK) {
        trm_tasks_failed_on(self->tasks, trial->task, at->is_whole || at->needs_two ? trial->rank : at->rank);
        trm_policy_failed(self->policy, trial->rank, false);
    } else if (is_control(self, at, report)) {
        trm_policy_succeeded(self->policy, trial);
    }
}

bool trm_bisection_trial(trm_bisection *self, const trm_running *trial, const trm_report *report)
{
    search *at = search_of(self, report->task);
    result now = GOES_ON;
    note_trial(self, at, trial, report);
    if ((++self->trials[report->task] & ~(SEARCHED | WAITED)) > (int)TRM_BISECTION_TRIALS_MAX)
        now = in_vain(at, "there were too many trials");
    else if (report->status == TRM_OK || blames_a_record(self, report))
        now = advance(self, at, report);
    else if (trm_status_blames_kernel(report->status))
        now = in_vain(at, "the kernel also fails with no records");
    else
        queue_trial(self, at, TRM_QUEUE_SUSPECT); /* not the kernel's fault (disk, file): retry */
    return now == GOES_ON;
}

/* ---- SKIP is in the log ------------------------------------------------------------------------------ */

/* The length of the failure's first line: the message without the kernel's output. */
static int sentence_bytes(const search *at)
{
    const char *end = at->failure.text_len ? memchr(at->text, '\n', at->failure.text_len) : NULL;
    return end ? (int)(end - at->text) : (int)at->failure.text_len;
}

static void say_skip(const trm_bisection *self, const trm_skip *skip, const search *at)
{
    char where[64] = "";
    if (trm_warning_is_allowed(&self->turn->config->spec->warnings, "bad-records"))
        return;
    if (skip->record != at->last)
        snprintf(where, sizeof where, " later, at record %u", at->last);
    const char *text = at->text;
    int len = sentence_bytes(at);
    if (at->alone[0] && skip->record != at->failure.record - 1) {
        text = at->alone;
        len = (int)strcspn(text, "\n");
    }
    trm_warn("record %u of map task %u is skipped, because it %s%s: %.*s", skip->record,
             trm_stages_number(&self->turn->job->stages, skip->task), harm_of(at), where, len, text);
}

void trm_bisection_skipped(trm_bisection *self, const trm_skip *skip, bool accepted)
{
    const search *at = search_of(self, skip->task);
    if (!at || at->stage != FOUND || at->found != skip->record)
        return;
    if (accepted) {
        if (trm_table_renews_attempts(self->turn->job, skip->task))
            self->trials[skip->task] &= SEARCHED | WAITED;
        say_skip(self, skip, at);
        trm_events_skip(self->events, skip, at->text, at->failure.text_len);
    }
    /* A task without records cannot end a probation, so it need not wait for a pause. */
    trm_queue_kind queue = at->is_whole ? TRM_QUEUE_SUSPECT : TRM_QUEUE_ORDINARY;
    trm_bisection_drop(self, skip->task);
    if (trm_tasks_at(self->tasks, skip->task)->state != TRM_SOFT_FAILING)
        return;
    trm_tasks_rest(self->tasks, skip->task);
    trm_tasks_keep_from(self->tasks, skip->task, TRM_RANK_NONE);
    trm_tasks_choose_queue(self->tasks, skip->task, queue);
    if (self->turn->job->task[skip->task].state == TRM_TASK_PENDING)
        trm_tasks_queue(self->tasks, skip->task, true);
}
