#include "config.h" /* system extensions, before any header of the system */

#include "workers/worker/worker_commands.h"

#include "jobs/queue/queue_entry.h"
#include "jobs/queue/queue_recorder.h"
#include "runtime/base/array.h"
#include "runtime/base/clock.h"
#include "runtime/base/int_map.h"
#include "runtime/os/fs_retrying.h"
#include "workers/runs/pooled_fs.h"
#include "workers/worker/command_room.h"
#include "workers/worker/worker_self.h"

#include <assert.h>
#include <stdlib.h>

#define MS TRM_NS_PER_MS
#define WAIT_MS_MAX 300u /* of an order that has not started */
#define GATHER_MS 100u   /* for a report, while enough orders wait */
#define REFUSE_MS 1000u  /* for the orders that were under way to arrive */

static_assert(TRM_NEEDS_CORES_MAX == TRM_EXECUTORS_MAX, "a command may have all executors' places");

typedef struct waiting_order {
    trm_order order;
    uint64_t since_ns;
} waiting_order;

/* Reports, and the work item that syncs their output. */
typedef struct report_batch {
    trm_work work;
    trm_queue_dir dir;
    uint64_t allocation;
    trm_int_map files;
    trm_writer reports;
    uint32_t count;
    uint64_t since_ns;
    trm_status status;
    trm_err err;
} report_batch;

struct worker_commands {
    trm_worker *worker;
    TRM_VEC(waiting_order) waiting; /* from `first` on */
    size_t first;
    trm_order running[TRM_EXECUTORS_MAX]; /* by the executor of its first place */
    trm_command_room room;
    report_batch *gathering, *syncing;
    uint64_t now_ns, heard_ns;
    uint64_t stale_ns;    /* until then, a LEASE may be an old one */
    uint64_t refuse_ns;   /* until then, orders are given back at once … */
    uint32_t refuse_task; /* … unless this one is acknowledged before */
};

/* ---- Orders that wait ---- */

static size_t count_waiting(const worker_commands *self)
{
    return self->waiting.count - self->first;
}

static waiting_order *waiting_at(const worker_commands *self, size_t at)
{
    return self->waiting.at + self->first + at;
}

static void drop_first(worker_commands *self)
{
    self->first++;
    size_t left = count_waiting(self);
    if (left > self->first)
        return;
    self->waiting.count = left;
    memmove(self->waiting.at, waiting_at(self, 0), left * sizeof(waiting_order));
    self->first = 0;
}

/* Also refuses the orders that the leader sends before it hears of `task`, which would overtake these. */
static void give_all_back(worker_commands *self, uint32_t task)
{
    for (; count_waiting(self); drop_first(self))
        worker_refuse(self->worker, &waiting_at(self, 0)->order, TRM_AGAIN, "");
    if (self->now_ns >= self->refuse_ns || self->refuse_task)
        self->refuse_task = task;
    self->refuse_ns = self->now_ns + REFUSE_MS * MS;
}

void worker_commands_heard(worker_commands *self, uint64_t now_ns)
{
    self->now_ns = now_ns;
    uint64_t silence_ns = trm_stretched_ms(TRM_STALE_FRAME_MS, self->worker->transport->ranks) * MS;
    if (self->worker->attached && now_ns - self->heard_ns > silence_ns) {
        give_all_back(self, 0);
        self->stale_ns = self->refuse_ns;
    }
    self->heard_ns = now_ns;
}

void worker_commands_lease(worker_commands *self)
{
    uint64_t lease_ns = trm_stretched_ms(TRM_RANK_LEASE_MS, self->worker->transport->ranks) * MS;
    if (self->worker->pool && self->now_ns >= self->stale_ns)
        trm_pool_lease(self->worker->pool, self->now_ns + lease_ns);
}

void worker_commands_kill(worker_commands *self, const trm_order *order)
{
    for (unsigned i = 0; i < self->worker->executors; i++) {
        const trm_order *running = &self->running[i];
        bool is_named = running->task == order->task && running->attempt == order->attempt;
        if (running->has_command && (is_named || !order->task) && self->worker->pool) {
            trm_unacked_cancel(&self->worker->unacked, running);
            trm_pool_displace(self->worker->pool, i);
        }
    }
}

void worker_commands_order(worker_commands *self, const trm_order *order)
{
    if (self->now_ns < self->refuse_ns || !TRM_PUSH(&self->waiting, (waiting_order){*order, self->now_ns}))
        worker_refuse(self->worker, order, TRM_AGAIN, "");
}

bool worker_commands_unqueue(worker_commands *self, const trm_order *order)
{
    for (size_t count = count_waiting(self), at = count; at--;) {
        waiting_order *one = waiting_at(self, at);
        if (one->order.task != order->task || one->order.attempt != order->attempt)
            continue;
        memmove(one, one + 1, (count - at - 1) * sizeof *one);
        self->waiting.count--;
        return true;
    }
    return false;
}

void worker_commands_acknowledged(worker_commands *self, const trm_order *order)
{
    if (self->refuse_task && order->task == self->refuse_task)
        self->refuse_ns = 0;
}

/* ---- Starting ---- */

/* An executor that is being replaced takes no order, so each free place is tried. */
static bool start(worker_commands *self, trm_order order)
{
    self->room.capacity = self->worker->capacity;
    self->room.gpu_shares = trm_spec_gpu_shares(self->worker->spec);
    for (unsigned tried = 0, executor;
         trm_command_room_pick(&self->room, &order.command, &executor, &tried);) {
        if (trm_pool_submit(self->worker->pool, executor, &order, 1) != TRM_OK)
            continue;
        self->running[executor] = order;
        trm_command_room_take(&self->room, &order.command);
        return true;
    }
    return false;
}

/* ---- Reports ---- */

static void sync_files(trm_work *work)
{
    report_batch *self = (report_batch *)work;
    trm_int_pair file;
    for (size_t at = 0; self->status == TRM_OK && trm_int_map_next(&self->files, &at, &file);)
        self->status = trm_queue_output_sync(&self->dir, self->allocation, file.key, &self->err);
}

static void destroy_batch(trm_work *work)
{
    report_batch *self = (report_batch *)work;
    trm_int_map_close(&self->files);
    trm_writer_close(&self->reports);
    free(self);
}

static report_batch *create_batch(const worker_commands *self)
{
    const trm_worker *worker = self->worker;
    report_batch *batch = calloc(1, sizeof *batch);
    if (!batch)
        return NULL;
    batch->work = (trm_work){.run = sync_files, .destroy = destroy_batch};
    batch->dir.fs = worker->fs == trm_pooled_fs() ? trm_fs_retrying() : worker->fs;
    snprintf(batch->dir.path, sizeof batch->dir.path, "%s", worker->spec->queue.dir);
    batch->allocation = worker->spec->queue.allocation;
    batch->since_ns = self->now_ns;
    return batch;
}

/* Returns false if out of memory. */
static bool gather(worker_commands *self, const trm_report *report, const trm_queue_result *result)
{
    if (!self->gathering)
        self->gathering = create_batch(self);
    report_batch *batch = self->gathering;
    if (!batch || (result->output.file && !trm_int_map_put(&batch->files, result->output.file, 1)))
        return false;
    size_t before = batch->reports.len;
    trm_report_encode(report, &batch->reports);
    if (!trm_writer_ok(&batch->reports))
        batch->reports.len = before;
    batch->count += trm_writer_ok(&batch->reports);
    return trm_writer_ok(&batch->reports);
}

static void release(worker_commands *self, report_batch *batch)
{
    trm_report report;
    for (trm_reader in = trm_queue_bytes(&batch->reports); trm_reader_left(&in);) {
        trm_report_decode(&report, &in);
        if (batch->status == TRM_OK)
            worker_report(self->worker, &report);
        else
            worker_refuse(self->worker, &(trm_order){.task = report.task, .attempt = report.attempt},
                          batch->status, batch->err.text);
    }
    destroy_batch(&batch->work);
}

static void take_report(worker_commands *self, const trm_order *order, const trm_report *report)
{
    trm_queue_result result;
    trm_reader in = {0};
    if (report->result_len)
        trm_reader_init(&in, report->result, report->result_len);
    if (report->status != TRM_OK || !trm_queue_result_next(&result, &in)) {
        worker_report(self->worker, report);
        give_all_back(self, order->task);
        return;
    }
    if (!gather(self, report, &result))
        worker_refuse(self->worker, order, TRM_ENOMEM, "no memory for a command's result");
    if (trm_queue_halt_counts(order->command.halts_on, &result))
        give_all_back(self, order->task);
}

static trm_status cause_of_death(const worker_commands *self, const trm_order *order,
                                 const trm_pool_event *event)
{
    if (trm_unacked_is_cancelled(&self->worker->unacked, order))
        return TRM_EFENCED;
    if (event->running && event->is_inconclusive) /* it must run unwatched, which is no fault of its own */
        return TRM_EFENCED;
    return event->running && !event->cancelled ? event->status : TRM_AGAIN;
}

bool worker_commands_event(worker_commands *self, const trm_pool_event *event)
{
    trm_order *order = &self->running[event->executor];
    if (event->kind == TRM_POOL_READY || !order->has_command)
        return false;
    self->now_ns = self->worker->step_ns;
    trm_command_room_release(&self->room, &order->command);
    if (event->kind == TRM_POOL_REPORT)
        take_report(self, order, &event->report);
    else
        worker_refuse(self->worker, order, cause_of_death(self, order, event), event->err.text);
    order->has_command = false;
    return true;
}

/* ---- A step ---- */

static bool is_due(const worker_commands *self, uint64_t due_ns, uint64_t *wake_ns)
{
    if (self->now_ns < due_ns && due_ns < *wake_ns)
        *wake_ns = due_ns;
    return self->now_ns >= due_ns;
}

/* Reports bring new orders, so they go when most of those in advance are used up. */
static bool report_step(worker_commands *self, uint64_t *wake_ns)
{
    bool any = self->syncing && trm_work_is_done(&self->syncing->work);
    if (any) {
        release(self, self->syncing);
        self->syncing = NULL;
    }
    report_batch *batch = self->gathering;
    if (!batch || self->syncing)
        return any;
    if (2 * count_waiting(self) > batch->count && !is_due(self, batch->since_ns + GATHER_MS * MS, wake_ns))
        return any;
    self->gathering = NULL;
    if (!batch->files.count) {
        release(self, batch);
        return true;
    }
    self->syncing = batch;
    trm_background_submit(self->worker->background, &batch->work);
    return true;
}

bool worker_commands_step(worker_commands *self, uint64_t now_ns, uint64_t *wake_ns)
{
    self->now_ns = now_ns;
    while (count_waiting(self)) {
        const waiting_order *next = waiting_at(self, 0);
        if (is_due(self, next->since_ns + WAIT_MS_MAX * MS, wake_ns))
            give_all_back(self, next->order.task);
        else if (start(self, next->order))
            drop_first(self);
        else
            break;
    }
    return report_step(self, wake_ns);
}

uint32_t worker_commands_pending(const worker_commands *self)
{
    return (uint32_t)count_waiting(self) + (self->gathering != NULL) + (self->syncing != NULL);
}

worker_commands *worker_commands_create(trm_worker *worker)
{
    worker_commands *self = calloc(1, sizeof *self);
    if (self)
        self->worker = worker;
    return self;
}

void worker_commands_destroy(worker_commands *self)
{
    if (!self)
        return;
    if (self->syncing)
        trm_work_detach(&self->syncing->work);
    if (self->gathering)
        destroy_batch(&self->gathering->work);
    TRM_VEC_CLOSE(&self->waiting);
    free(self);
}
