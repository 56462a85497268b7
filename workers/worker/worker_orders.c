/* Passes orders to executors and their outcomes to the master.
 *
 *     ORDER ─▶ [reduce: reduces ─ inputs here ─▶ list is written ─▶] ready ─▶ an executor ─▶ REPORT
 *
 * An order stays in the list of unacknowledged attempts until the master acknowledges its report.
 *
 * Each executor's queue is short (AHEAD_US of work, estimated from earlier tasks). Other orders wait here
 * for the first idle executor. */
#include "workers/worker/worker_self.h"

#include "jobs/model/names.h"
#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/base/min_max.h"
#include "workers/runs/run_store.h"
#include "workers/worker/worker_repeats.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Whether the task's inputs are runs, which must first be available on this host. */
static bool reads_runs(const trm_worker *self, uint32_t task)
{
    uint32_t stage = trm_stages_find(&self->setup.stages, task);
    return stage < self->setup.stages.count && trm_stages_reads_runs(&self->setup.stages, stage);
}

static bool leaves_run(const trm_worker *self, uint32_t task)
{
    uint32_t stage = trm_stages_find(&self->setup.stages, task);
    return stage < self->setup.stages.count && self->setup.stages.at[stage].partitions;
}

/* ---- Reports ------------------------------------------------------------------------------- */

bool worker_resync_send(trm_worker *self)
{
    trm_order order;
    uint32_t at = self->resync_at;
    while (self->resync_due) {
        uint32_t end = at, count = 0;
        while (count < TRM_RESYNC_FRAME_MAX && trm_unacked_next(&self->unacked, &end, &order))
            count++;
        uint32_t none = end;
        trm_resync resync = {.last = !trm_unacked_next(&self->unacked, &none, &order)};
        trm_writer *frame = trm_sender_begin(&self->sender, TRM_WIRE_RESYNC);
        trm_resync_encode(&resync, frame);
        while (count-- > 0 && trm_unacked_next(&self->unacked, &at, &order)) {
            order.skips_count = 0; /* the master already knows the skips */
            trm_order_encode(&order, frame);
        }
        if (trm_sender_send(&self->sender, self->master) != TRM_OK)
            return false;
        self->resync_at = at;
        self->resync_due = !resync.last;
    }
    return true;
}

/* Packs as many reports into each frame as fit. Waits for RESYNC, so that the master knows which attempts
 * this rank holds, and for the keep mark, without which a committed run would be deleted when this rank
 * dies. */
bool worker_reports_send(trm_worker *self)
{
    const unacked_attempt *first;
    if (!self->attached || self->resync_due || (self->mark && !trm_work_is_done(self->mark)))
        return false;
    while ((first = trm_unacked_due(&self->unacked))) {
        trm_writer *frame = trm_sender_begin(&self->sender, TRM_WIRE_REPORT);
        uint32_t count = 0;
        for (const unacked_attempt *at = first; at; at = trm_unacked_after(&self->unacked, at)) {
            if (frame->len + at->len > TRM_MESSAGE_BYTES_MAX)
                break;
            trm_put_bytes(frame, at->bytes, at->len);
            count++;
        }
        if (trm_sender_send(&self->sender, self->master) != TRM_OK)
            return false;
        trm_unacked_sent(&self->unacked, count);
    }
    return true;
}

/* Whether the worker can accept more reports. Unsent reports, unacknowledged reports and paths to remove each
 * have a limit. */
static bool has_room(trm_worker *self)
{
    if (self->unacked.bytes >= KEPT_BYTES_MAX || self->useless.len >= USELESS_BYTES_MAX ||
        self->unsynced_count >= UNSYNCED_MAX)
        return false;
    return self->unacked.due_bytes < REPORTS_BYTES_MAX || worker_reports_send(self);
}

/* If memory runs out, the report is lost; the master notices and logs this once the rank has been idle for
 * long. */
void worker_report(trm_worker *self, const trm_report *report)
{
    trm_order order = {.task = report->task, .attempt = report->attempt};
    trm_writer_reset(&self->report);
    trm_report_encode(report, &self->report);
    if (trm_writer_ok(&self->report) &&
        trm_unacked_report(&self->unacked, &order, self->report.data, self->report.len))
        return;
    trm_error("no memory for the report of task %u", report->task);
}

/* `death` is that of the executor that was running the order, or NULL. */
static void report_end(trm_worker *self, const trm_order *order, trm_status status,
                       const trm_pool_event *death, const char *text, int error_number)
{
    size_t len = strlen(text);
    uint32_t record = death ? death->record : 0;
    trm_report report = {.task = order->task,
                         .attempt = order->attempt,
                         .status = (uint32_t)status,
                         .probe = order->probe,
                         .is_over_quota = error_number == EDQUOT,
                         .ran_after_others = death && death->ran_after_others,
                         .has_advanced = death && death->has_advanced,
                         .would_write = death && death->would_write,
                         .record =
                             trm_stages_has(&self->setup.stages, order->task, TRM_STAGE_MAP) ? record : 0,
                         .text = text,
                         .text_len = (uint32_t)(len < TRM_TEXT_BYTES_MAX ? len : TRM_TEXT_BYTES_MAX)};
    worker_report(self, &report);
}

void worker_refuse(trm_worker *self, const trm_order *order, trm_status status, const char *text)
{
    report_end(self, order, status, NULL, text, 0);
}

void worker_fail(trm_worker *self, const trm_order *order, trm_status status, const trm_err *why)
{
    report_end(self, order, status, NULL, why->text, why->number);
}

/* ---- Orders in ------------------------------------------------------------------------------ */

void worker_order(trm_worker *self, const trm_order *order)
{
    bool reduce = reads_runs(self, order->task);
    if (order->has_command ? !self->commands : order->task >= trm_stages_tasks(&self->setup.stages)) {
        self->dropped++;
        return;
    }
    if (trm_unacked_add(&self->unacked, order) != TRM_OK) { /* a duplicate, or no memory even to refuse it */
        self->dropped++;
        return;
    }
    if (!self->pool || self->executors_failed == self->executors) {
        worker_refuse(self, order, TRM_EPEER, "this rank has no executor left");
        return;
    }
    trm_status status = self->unacked.count > ORDERS_MAX ? TRM_AGAIN : TRM_OK;
    if (status == TRM_OK && order->has_command) {
        worker_commands_order(self->commands, order);
        return;
    }
    self->pinned_ns = self->step_ns;
    if (status == TRM_OK && reduce)
        status = trm_shuffle_want(self->shuffle, order->task);
    if (status == TRM_OK && !order_queue_put(reduce ? &self->reduces : &self->ready, order)) {
        status = TRM_ENOMEM;
        if (reduce)
            trm_shuffle_done(self->shuffle, order->task);
    }
    if (status != TRM_OK) /* not the task's fault: retry later or elsewhere */
        worker_refuse(self, order, TRM_EPEER, "this rank's task queue is full");
}

/* ---- Reduces --------------------------------------------------------------------------------- */

/* Called when a reduce has ended or will not run. Releases its input list and the data fetched only for
 * it. */
static void end_reduce(trm_worker *self, const trm_order *order)
{
    worker_list_remove(self, order);
    trm_shuffle_done(self->shuffle, order->task);
}

/* ---- Cancelled and recalled orders ------------------------------------------------------------ */

static void fail_unbegun(trm_worker *self, const trm_order *order, trm_status status, const trm_err *why)
{
    worker_fail(self, order, status, why);
    if (reads_runs(self, order->task))
        end_reduce(self, order);
}

static void end_unbegun(trm_worker *self, const trm_order *order, trm_status status, const char *text)
{
    trm_err why;
    trm_err_set(&why, status, "%s", text);
    fail_unbegun(self, order, status, &why);
}

static bool unqueue(trm_worker *self, const trm_order *order)
{
    if (self->commands && worker_commands_unqueue(self->commands, order))
        return true;
    if (order_queue_remove(&self->repeats, order)) {
        worker_remove_rest(self, order);
        return true;
    }
    return order_queue_remove(&self->ready, order) || order_queue_remove(&self->reduces, order);
}

/* Does not recall an order that an executor already has: it has started, or will within AHEAD_US of work. */
void worker_recall(trm_worker *self, const trm_order *order)
{
    if (unqueue(self, order))
        end_unbegun(self, order, TRM_AGAIN, "it was queued behind other tasks");
}

/* Cancels a running attempt by killing its executor, now or later: see on_died. An attempt that is queued in
 * an executor still runs, to no effect. */
void worker_cancel(trm_worker *self, const trm_order *order)
{
    if (!trm_unacked_cancel(&self->unacked, order))
        return; /* it has ended */
    if (unqueue(self, order))
        end_unbegun(self, order, TRM_EFENCED, "it was cancelled");
    else if (self->pool)
        worker_stop_loser(self, order);
}

static void remove_part(trm_worker *self, const trm_order *order, uint32_t output)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    if (trm_part_attempt_name(self->spec->output_dir, output,
                              trm_stages_part(&self->setup.stages, order->task), self->sender.epoch,
                              order->attempt, path, sizeof path) == TRM_OK)
        worker_remove(self, path);
}

void worker_remove_rest(trm_worker *self, const trm_order *order)
{
    char path[TRM_FS_PATH_BYTES_MAX];
    uint32_t stage = trm_stages_find(&self->setup.stages, order->task);
    if (stage == self->setup.stages.count) /* a command */
        return;
    if (trm_stage_leaves_parts(&self->setup.stages.at[stage])) {
        for (uint32_t i = 0; i < self->metadata.outputs_count; i++)
            remove_part(self, order, i);
    } else if (leaves_run(self, order->task) && trm_run_name(self->run_store, self->sender.epoch, order->task,
                                                             order->attempt, path, sizeof path) == TRM_OK) {
        worker_remove(self, path);
    }
}

/* Called when a reduce's input list is written or has failed. */
static void end_list(trm_worker *self, const trm_order *order, trm_status status, const trm_err *why)
{
    if (trm_unacked_is_cancelled(&self->unacked, order)) {
        end_unbegun(self, order, TRM_EFENCED, "it was cancelled");
    } else if (status != TRM_OK && status != TRM_AGAIN) {
        fail_unbegun(self, order, status, why);
    } else if (!order_queue_put(status == TRM_AGAIN ? &self->reduces : &self->ready, order)) {
        end_unbegun(self, order, TRM_ENOMEM, "no memory for another task");
    }
}

bool worker_reduces_step(trm_worker *self)
{
    bool any = worker_lists_step(self);
    trm_order order;
    trm_err err = {0};
    trm_status status;
    while (has_room(self) && worker_list_next(self, &order, &status, &err)) {
        end_list(self, &order, status, &err);
        any = true;
    }
    for (uint32_t i = self->reduces.count; i > 0 && has_room(self); i--) {
        order_queue_take(&self->reduces, &order);
        status = trm_shuffle_state(self->shuffle, order.task, &err);
        if (status == TRM_OK && worker_list_begin(self, &order)) {
            any = true;
        } else if (status == TRM_OK || status == TRM_AGAIN) {
            order_queue_put(&self->reduces, &order); /* cannot fail: reuses the slot just freed */
        } else {
            fail_unbegun(self, &order, status, &err);
            any = true;
        }
    }
    return any;
}

/* ---- Pool events ----------------------------------------------------------------------------- */

/* Handles a reduce that could not read some inputs. They are fetched or computed again, and the failure does
 * not count against the reduce. */
static void inputs_unreadable(trm_worker *self, trm_report *report, uint64_t now_ns)
{
    trm_reader in;
    trm_output_at at;
    trm_reader_init(&in, report->unreadable, report->unreadable_len);
    while (trm_reader_left(&in)) {
        trm_output_at_decode(&at, &in);
        if (!trm_reader_ok(&in))
            break;
        trm_shuffle_unreadable(self->shuffle, report->task, &at, (trm_status)report->status, now_ns);
    }
    report->status = TRM_ELOST;
    report->unreadable_len = 0;
}

static void learn_time(trm_worker *self, const trm_report *report)
{
    uint64_t ms = report->ended_ms > report->started_ms ? report->ended_ms - report->started_ms : 0;
    uint32_t us = ms == 0 ? TASK_US_MIN : ms < 1000000 ? (uint32_t)ms * 1000 : 1000000000u;
    self->running_us = self->running_us ? (uint32_t)((self->running_us * 7ull + us) / 8) : us;
}

static void on_report(trm_worker *self, trm_report *report)
{
    trm_order order = {.task = report->task, .attempt = report->attempt};
    if (reads_runs(self, report->task)) {
        if ((report->status == TRM_ELOST || report->status == TRM_ECORRUPT) && report->unreadable_len)
            inputs_unreadable(self, report, self->step_ns);
        end_reduce(self, &order);
    }
    if (report->status == TRM_OK) {
        if (leaves_run(self, report->task) && report->output[0].bytes)
            worker_keep_scratch(self);
        if (!report->probe)
            learn_time(self, report);
    }
    if (!worker_parts_hold(self, report))
        worker_report(self, report);
}

/* Called when a replacement may never come. */
static void return_repeats(trm_worker *self)
{
    trm_order order;
    while (order_queue_take(&self->repeats, &order)) {
        worker_remove_rest(self, &order);
        end_unbegun(self, &order, TRM_AGAIN, "an executor could not be replaced");
    }
}

static void no_executor_left(trm_worker *self, trm_status status, const char *why)
{
    self->executors_failed = self->executors;
    if (self->pool_status == TRM_AGAIN || self->pool_status == TRM_OK) {
        self->pool_status = status;
        snprintf(self->pool_text, sizeof self->pool_text, "%s", why);
        self->hello_due = true;
    }
}

/* All executors die with the supervisor, including those that the pool has reported in another way. */
static void lose_supervisor(trm_worker *self, const char *why)
{
    if (self->executors_failed == self->executors)
        return;
    trm_warn("%s", why);
    no_executor_left(self, TRM_ELAUNCH, why);
}

static void on_ready(trm_worker *self, const trm_pool_event *event)
{
    if (event->status == TRM_OK) {
        if (self->pool_status != TRM_AGAIN)
            return;
        self->pool_status = TRM_OK;
        self->metadata = *event->metadata;
        self->capacity = event->capacity;
        self->hello_due = true;
        if (self->metadata.has_user_code || self->metadata.has_driver)
            trm_pool_wake(self->pool, self->executors);
        return;
    }
    return_repeats(self);
    trm_pool_wake(self->pool, self->executors); /* each may fail, or not */
    if (++self->executors_failed >= self->executors)
        no_executor_left(self, event->status, event->err.text);
}

/* The running order has failed; those queued behind it never started and return to the ready queue. If the
 * executor was killed to cancel one order but had already started the next, that does not count as a
 * failure. */
static void on_died(trm_worker *self, const trm_pool_event *event)
{
    char text[TRM_TEXT_BYTES_MAX];
    for (unsigned i = event->lost_count; i-- > 0;) {
        const trm_order *order = &event->lost[i];
        bool ran = i == 0 && event->running;
        bool is_cancelled = trm_unacked_is_cancelled(&self->unacked, order);
        bool repeats = ran && event->is_inconclusive && !is_cancelled;
        if (repeats && worker_repeats_add(self, event))
            continue;
        if (ran)
            worker_remove_rest(self, order);
        if (is_cancelled) {
            report_end(self, order, TRM_EFENCED, ran ? event : NULL, "it was cancelled", 0);
            if (reads_runs(self, order->task))
                end_reduce(self, order);
            continue;
        }
        if (!ran && order_queue_put_first(&self->ready, order))
            continue;
        snprintf(text, sizeof text, "%s%s%s", event->err.text,
                 event->last_words[0] ? "\nit had printed:\n" : "", event->last_words);
        if (ran && event->cancelled)
            worker_refuse(self, order, TRM_AGAIN, "its executor was killed because of another task");
        else if (ran && !repeats)
            report_end(self, order, event->status, event, text, 0);
        else
            worker_refuse(self, order, TRM_EPEER, "no memory to keep it");
        if (reads_runs(self, order->task))
            end_reduce(self, order);
    }
    if (event->status == TRM_EPEER)
        lose_supervisor(self, event->err.text);
}

bool worker_pool_step(trm_worker *self)
{
    bool any = false;
    trm_pool_event event;
    for (unsigned i = 0; self->pool && i < EVENTS_STEP_MAX && has_room(self); i++) {
        trm_status status = trm_pool_next(self->pool, &event);
        if (status == TRM_EPEER)
            lose_supervisor(self, "the supervisor of this rank's executors is gone");
        if (status != TRM_OK)
            break;
        if (self->commands && worker_commands_event(self->commands, &event))
            continue; /* nothing follows that the loop would have to poll for */
        any = true;
        switch (event.kind) {
        case TRM_POOL_READY:
            on_ready(self, &event);
            break;
        case TRM_POOL_REPORT:
            on_report(self, &event.report);
            break;
        case TRM_POOL_DIED:
            on_died(self, &event);
            break;
        }
    }
    if (self->executors_failed == self->executors)
        return_repeats(self);
    trm_order order;
    while (self->executors_failed == self->executors && has_room(self) &&
           (order_queue_take(&self->ready, &order) || order_queue_take(&self->reduces, &order)))
        end_unbegun(self, &order, TRM_EPEER, "this rank has no executor left");
    return any;
}

/* ---- Executors -------------------------------------------------------------------------------- */

/* How many orders an executor may hold, including the running one. Queued orders cannot be taken back, so
 * none is queued until a task duration is known. None is ever queued if tasks may not run twice, because no
 * speculative attempt could rescue a stuck one, or if any record may be costly. */
static unsigned queue_target(const trm_worker *self)
{
    if (self->spec->never_twice || trm_metadata_cuts_by_records(&self->metadata))
        return 1;
    uint32_t us = self->running_us > TASK_US_MIN ? self->running_us : TASK_US_MIN;
    uint32_t target = self->running_us ? 1 + AHEAD_US / us : 1;
    return target < TRM_POOL_QUEUE_MAX ? target : TRM_POOL_QUEUE_MAX;
}

/* An order behind a cancelled attempt could not be recalled. */
static unsigned load_of(const trm_worker *self, uint32_t executor)
{
    return worker_has_loser(self, executor) ? TRM_POOL_QUEUE_MAX : trm_pool_queued(self->pool, executor);
}

/* Submits a batch to one executor. Returns false if the executor cannot take it. */
static bool feed_one(trm_worker *self, uint32_t executor, unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        order_queue_take(&self->ready, &self->held[i]);
    if (trm_pool_submit(self->pool, executor, self->held, count) == TRM_OK)
        return true;
    for (unsigned i = count; i-- > 0;)
        order_queue_put_first(&self->ready, &self->held[i]); /* cannot fail: reuses the slots just freed */
    return false;
}

/* Gives a loop's tasks to the same executors in every round, as far as these hold fewer than `most` orders.
 */
static bool feed_as_before(trm_worker *self, unsigned most)
{
    const trm_stages *stages = &self->setup.stages;
    bool any = false;
    trm_order order;
    for (uint32_t left = self->ready.count; left && order_queue_take(&self->ready, &order); left--) {
        uint32_t stage = trm_stages_find(stages, order.task);
        uint32_t executor = (order.task - stages->at[stage].begin) % self->executors;
        if (load_of(self, executor) < most && trm_pool_submit(self->pool, executor, &order, 1) == TRM_OK)
            any = true;
        else
            order_queue_put(&self->ready, &order); /* cannot fail: reuses the slot just freed */
    }
    return any;
}

/* Whether the orders that are left are to wait for their own executors, although others may be idle. */
static bool waits_for_caches(trm_worker *self)
{
    uint32_t pin_ms = TRM_PIN_MS_MAX;
    for (uint32_t i = 0; i < self->ready.count && pin_ms; i++)
        pin_ms = (uint32_t)trm_smaller(pin_ms, order_queue_at(&self->ready, i)->pin_ms);
    if (!pin_ms || self->executors == 1 || self->executors_failed)
        return false;
    bool has_idle_executor = trm_worker_idle_ns(self, self->step_ns) != UINT64_MAX;
    if (!has_idle_executor)
        self->pinned_ns = self->step_ns;
    return self->step_ns - self->pinned_ns < pin_ms * TRM_NS_PER_MS;
}

bool worker_feed(trm_worker *self)
{
    if (!self->pool || !self->set_up)
        return false;
    bool any = worker_repeats_feed(self);
    if (self->ready.count == 0)
        return any;
    unsigned target = queue_target(self), total = self->ready.count;
    for (uint32_t i = 0; i < self->executors; i++)
        total += trm_pool_queued(self->pool, i);
    trm_pool_wake(self->pool, total + self->executors_failed);
    /* feed idle executors before queueing more */
    unsigned fair = (total + self->executors - 1) / self->executors;
    unsigned most = target < fair ? target : fair;
    if (self->metadata.has_driver && self->executors > 1)
        any |= feed_as_before(self, most);
    if (waits_for_caches(self))
        return any;
    for (uint32_t i = 0; i < self->executors && self->ready.count; i++) {
        unsigned queued = load_of(self, i);
        if (queued >= most)
            continue;
        unsigned count = most - queued < self->ready.count ? most - queued : self->ready.count;
        any |= feed_one(self, i, count);
    }
    return any;
}
