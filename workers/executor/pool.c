/* The rank's side of its pool: orders out, events in. See pool.h; pool_start.c makes it. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/executor/pool_self.h"

#include "runtime/os/background.h"
#include "runtime/base/clock.h"
#include "workers/executor/activity_watch.h"
#include "workers/task/shortage.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define UNREADY_DEATHS_MAX 3u /* this many deaths before READY mean an unloadable kernel */
#define STOP_WAIT_MS 6000u    /* for the supervisor to exit, after the grace period */

const trm_topology *trm_pool_topology(const trm_pool *self)
{
    return self->topology;
}

unsigned trm_pool_executors(const trm_pool *self)
{
    return self->executors;
}
uint64_t trm_pool_executor_memory_bytes(const trm_pool *self)
{
    return self->executor_memory_bytes;
}
const char *trm_pool_bindings(const trm_pool *self)
{
    return self->bindings;
}
const char *trm_pool_scratch(const trm_pool *self)
{
    return self->scratch.path;
}
struct trm_shared_lists *trm_pool_lists(const trm_pool *self)
{
    return self->channels.lists;
}

struct trm_run_pool *trm_pool_runs(const trm_pool *self)
{
    return self->runs;
}

const char *trm_pool_run_store(const trm_pool *self)
{
    return self->scratch.runs;
}

void trm_pool_keep_scratch(trm_pool *self, bool keep)
{
    if (keep)
        trm_scratch_keep(&self->scratch, self->output_dir, NULL);
    else
        trm_scratch_keep_not(&self->scratch, NULL);
    __atomic_store_n(self->channels.keep_scratch, keep, __ATOMIC_RELEASE);
}

/* Writes the first character last: a partly written path could name another file. */
void trm_pool_leaves(trm_pool *self, const char *path)
{
    size_t len = strlen(path);
    if (len == 0 || len >= TRM_LEFT_BEHIND_BYTES)
        return;
    memcpy(self->channels.left_behind + 1, path + 1, len);
    __atomic_store_n(self->channels.left_behind, path[0], __ATOMIC_RELEASE);
}

/* ---- To the supervisor ------------------------------------------------------------------ */

/* At most one command per executor is in flight, so the socket always has room. */
static void command(trm_pool *self, trm_pool_kind kind, unsigned executor, uint64_t number, const char *text)
{
    trm_pool_command message = {.kind = kind, .executor = executor, .number = number};
    if (text)
        snprintf(message.text, sizeof message.text, "%s", text);
    trm_writer_reset(&self->out);
    trm_pool_command_encode(&message, &self->out);
    if (trm_writer_ok(&self->out) && self->supervisor_fd >= 0 &&
        send(self->supervisor_fd, self->out.data, self->out.len, MSG_NOSIGNAL) < 0)
        self->supervisor_gone = true;
}

/* ---- To the executors ------------------------------------------------------------------- */

/* An executor that is far behind may need several calls, because its socket fills up. */
static trm_status send_setup(trm_pool *self, unsigned executor)
{
    trm_pool_member *member = &self->member[executor];
    trm_pool_setup_msg message = self->setup;
    message.stages = self->program->stages;
    message.calls = self->program->calls;
    do {
        trm_update_mark sent = member->sent;
        trm_writer_reset(&self->out);
        trm_pool_setup_encode(&message, &sent, &self->out);
        if (!trm_writer_ok(&self->out))
            return TRM_ENOMEM;
        if (send(member->fd, self->out.data, self->out.len, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
            return TRM_AGAIN;
        member->sent = sent;
    } while (!member->sent.is_whole);
    return TRM_OK;
}

/* Lists the seats of the ranks whose runs can be opened in place, as ranges. */
static void find_near(trm_pool_setup_msg *out, const trm_setup *setup)
{
    for (uint32_t i = 0; i < setup->peers_count; i++) {
        if (!setup->peers[i].run_store[0])
            continue;
        if (!out->near_count)
            memcpy(out->host_store, setup->peers[i].run_store, sizeof out->host_store);
        uint32_t seat = setup->peers[i].rank + setup->peers[i].seat_shift,
                 end = seat + 1 + setup->peers[i].lenders;
        trm_pool_ranks *last = out->near_count ? &out->near[out->near_count - 1] : NULL;
        if (last && seat < last->end) /* a lender that has woken */
            continue;
        if (last && last->end == seat)
            last->end = end;
        else if (out->near_count < TRM_POOL_NEAR_MAX)
            out->near[out->near_count++] = (trm_pool_ranks){seat, end};
    }
}

trm_status trm_pool_setup(trm_pool *self, const trm_setup *setup, uint64_t epoch)
{
    self->setup = (trm_pool_setup_msg){.plan_crc = setup->plan_crc,
                                       .rules = setup->rules,
                                       .split_points_crc = setup->split_points_crc,
                                       .epoch = epoch,
                                       .mark = setup->mark,
                                       .hosts = setup->hosts,
                                       .ranks = setup->ranks};
    find_near(&self->setup, setup);
    self->program = setup;
    trm_pool_update(self);
    return TRM_OK;
}

void trm_pool_update(trm_pool *self)
{
    for (unsigned i = 0; i < self->executors; i++)
        self->member[i].set_up = false;
}

trm_status trm_pool_submit(trm_pool *self, uint32_t executor, const trm_order *orders, unsigned count)
{
    assert(executor < self->executors && count <= TRM_POOL_QUEUE_MAX);
    trm_pool_member *member = &self->member[executor];
    if (!self->program || !member->ready || member->condemned || member->queued + count > TRM_POOL_QUEUE_MAX)
        return TRM_AGAIN;
    if (member->retired)
        return TRM_AGAIN;
    /* A command has its executor to itself, and none that is about to be killed. */
    if (count && orders->has_command && (member->queued || member->cancelled))
        return TRM_AGAIN;
    if (member->queued && member->queue[member->first].has_command)
        return TRM_AGAIN;
    if (!member->set_up) {
        trm_status status = send_setup(self, executor);
        if (status)
            return status;
        member->set_up = true;
    }
    if (count == 0)
        return TRM_OK;
    trm_writer_reset(&self->out);
    trm_pool_orders_encode(member->generation, orders, count, &self->out);
    if (!trm_writer_ok(&self->out))
        return TRM_ENOMEM;
    if (send(member->fd, self->out.data, self->out.len, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
        return TRM_AGAIN; /* socket full, or supervisor gone (trm_pool_next reports that) */
    for (unsigned i = 0; i < count; i++)
        member->queue[(member->first + member->queued + i) % TRM_POOL_QUEUE_MAX] = orders[i];
    member->queued += count;
    return TRM_OK;
}

unsigned trm_pool_queued(const trm_pool *self, uint32_t executor)
{
    assert(executor < self->executors);
    return self->member[executor].queued;
}

bool trm_pool_cancel(trm_pool *self, const trm_order *order)
{
    for (unsigned i = 0; i < self->executors; i++) {
        trm_pool_member *member = &self->member[i];
        const trm_order *first = &member->queue[member->first];
        if (!member->queued || first->task != order->task || first->attempt != order->attempt)
            continue;
        if (!member->cancelled && !member->condemned && !member->has_died)
            command(self, TRM_POOL_KIND_KILL, i, member->generation, "its attempt is no longer needed");
        member->cancelled = true;
        return true;
    }
    return false;
}

void trm_pool_displace(trm_pool *self, unsigned executor)
{
    trm_pool_member *member = &self->member[executor];
    if (member->has_died)
        return;
    command(self, TRM_POOL_KIND_DISPLACE, executor, member->generation, "its attempt was replaced");
    member->cancelled = true;
}

void trm_pool_wake(trm_pool *self, unsigned count)
{
    for (; self->awake < count && self->awake < self->executors; self->awake++)
        command(self, TRM_POOL_KIND_RESPAWN, self->awake, self->member[self->awake].generation, NULL);
}

void trm_pool_lease(trm_pool *self, uint64_t until_ns)
{
    command(self, TRM_POOL_KIND_LEASE, 0, until_ns, NULL);
}

void trm_pool_progress(const trm_pool *self, uint64_t *bytes_in, uint64_t *records_in, uint32_t *running)
{
    *bytes_in = *records_in = 0;
    *running = 0;
    for (unsigned i = 0; i < self->executors; i++) {
        const trm_board *board = &self->channels.channel[i].board;
        if (!self->member[i].queued || !__atomic_load_n(&board->began_ns, __ATOMIC_RELAXED))
            continue;
        *bytes_in += trm_board_bytes_done(board);
        *records_in += __atomic_load_n(&board->records_in, __ATOMIC_RELAXED);
        (*running)++;
    }
}

/* ---- From the executors ------------------------------------------------------------------- */

/* Kills an executor whose ring holds invalid data: user code has overwritten its memory. Everything else from
 * it is ignored. */
static void condemn(trm_pool *self, unsigned executor)
{
    trm_pool_member *member = &self->member[executor];
    member->condemned = true;
    self->dropped++;
    command(self, TRM_POOL_KIND_KILL, executor, member->generation,
            "it sent invalid messages, so its kernel must have corrupted memory");
}

static bool is_order(const trm_order *order, const trm_report *report)
{
    return order->task == report->task && order->attempt == report->attempt && order->probe == report->probe;
}

/* Returns the number of bytes before the first `end`, or `len` if there is none. */
static size_t bytes_before(const char *text, size_t len, char end)
{
    const char *at = len ? memchr(text, end, len) : NULL;
    return at ? (size_t)(at - text) : len;
}

/* A report must match the first order in the executor's queue. */
static bool take_report(trm_pool *self, unsigned executor, trm_reader *in, trm_pool_event *out)
{
    trm_pool_member *member = &self->member[executor];
    uint64_t generation;
    trm_pool_report_decode(&generation, &out->report, in);
    if (!trm_reader_done(in) || generation != member->generation || !member->queued ||
        !is_order(&member->queue[member->first], &out->report))
        return false;
    member->reported = member->queue[member->first];
    member->first = (member->first + 1) % TRM_POOL_QUEUE_MAX;
    member->queued--;
    member->finished++;
    out->kind = TRM_POOL_REPORT;
    out->status = (trm_status)out->report.status;
    member->set_up &= out->status == TRM_OK; /* if it could not read the plan, it tries again */
    if (out->status == TRM_ENOMEM)           /* it may have missed an update */
        member->sent = (trm_update_mark){0};
    if (out->status) /* the first line is the error; printed output follows */
        snprintf(out->err.text, sizeof out->err.text, "%.*s",
                 (int)bytes_before(out->report.text, out->report.text_len, '\n'), out->report.text);
    out->report.executor = executor;
    return true;
}

static bool take_ready(trm_pool *self, unsigned executor, trm_reader *in, trm_pool_event *out)
{
    trm_pool_member *member = &self->member[executor];
    trm_pool_ready ready;
    trm_pool_ready_decode(&ready, in);
    if (!trm_reader_done(in) || ready.generation != member->generation || member->ready || member->failed)
        return false;
    out->kind = TRM_POOL_READY;
    out->status = ready.status;
    out->err = ready.err;
    member->failed = ready.status != TRM_OK;
    member->ready = !member->failed && !ready.awaits_model;
    if (!member->failed) {
        self->metadata = ready.metadata;
        out->metadata = &self->metadata;
        out->capacity = self->capacity;
    }
    return true;
}

static bool next_record(trm_pool *self, unsigned executor, trm_pool_event *out)
{
    trm_pool_member *member = &self->member[executor];
    size_t len;
    if (member->condemned || member->gone)
        return false;
    trm_status status = trm_channel_take(&self->channels.channel[executor], self->record, &len);
    if (status == TRM_AGAIN)
        return false;
    memset(out, 0, sizeof *out);
    out->executor = executor;
    out->last_words = "";
    trm_reader in;
    trm_reader_init(&in, self->record, status ? 0 : len);
    uint8_t kind = trm_get_u8(&in);
    if ((kind == TRM_POOL_KIND_REPORT && take_report(self, executor, &in, out)) ||
        (kind == TRM_POOL_KIND_READY && take_ready(self, executor, &in, out)))
        return true;
    condemn(self, executor);
    return false;
}

/* ---- From the supervisor -------------------------------------------------------------------- */

static bool is_on_board(const trm_board *board, const trm_order *order)
{
    return board->task == order->task && board->attempt == order->attempt;
}

/* Returns the queue index of the running order, or `queued` if there is none. The board shows the first
 * order, a later one if earlier reports were overwritten, or the one last reported. If it shows none of
 * these, it was overwritten too. The first order is then blamed, so that a kernel cannot crash forever
 * without using up attempts. */
static unsigned find_running(const trm_pool *self, unsigned executor)
{
    const trm_pool_member *member = &self->member[executor];
    const trm_board *board = &self->channels.channel[executor].board;
    for (unsigned i = 0; i < member->queued && board->began_ns; i++)
        if (is_on_board(board, &member->queue[(member->first + i) % TRM_POOL_QUEUE_MAX]))
            return i;
    bool idle = !board->began_ns || board->task == TRM_IDLE ||
                (member->finished && is_on_board(board, &member->reported));
    return idle && !member->condemned ? member->queued : 0;
}

bool trm_pool_begun(const trm_pool *self, uint32_t executor, uint64_t now_ns, trm_begun *out)
{
    const trm_pool_member *member = &self->member[executor];
    uint64_t began_ns = __atomic_load_n(&self->channels.channel[executor].board.began_ns, __ATOMIC_ACQUIRE);
    unsigned running = began_ns ? find_running(self, executor) : member->queued;
    if (running >= member->queued)
        return false;
    const trm_order *order = &member->queue[(member->first + running) % TRM_POOL_QUEUE_MAX];
    uint64_t ms = now_ns > began_ns ? (now_ns - began_ns) / TRM_NS_PER_MS : 0;
    *out = (trm_begun){
        .task = order->task,
        .attempt = order->attempt,
        .ms = ms < UINT32_MAX ? (uint32_t)ms : UINT32_MAX,
        .executor = executor,
        .has_saved = __atomic_load_n(&self->channels.channel[executor].board.has_saved, __ATOMIC_RELAXED),
        .run_bytes = __atomic_load_n(&self->channels.channel[executor].board.run_bytes, __ATOMIC_RELAXED)};
    const trm_channel *channel = &self->channels.channel[executor];
    out->idle_ms = trm_activity_idle_ms(&channel->activity, began_ns);
    if (!order->is_second) /* which is stopped before it writes */
        out->has_own_files = __atomic_load_n(&channel->board.runs_alone, __ATOMIC_RELAXED) != 0;
    return true;
}

trm_channel *trm_pool_channel(const trm_pool *self, uint32_t executor)
{
    return &self->channels.channel[executor];
}

void trm_pool_set_link(trm_pool *self, uint64_t bytes_s)
{
    for (unsigned i = 0; i < self->executors; i++)
        __atomic_store_n(&self->channels.channel[i].board.link_bytes_s, bytes_s / self->executors + 1,
                         __ATOMIC_RELAXED);
}

static bool hangs_in_attempt(const trm_channel *channel, const trm_file_observer *observer, trm_blocked *out)
{
    uint64_t began_ns = __atomic_load_n(&channel->board.began_ns, __ATOMIC_ACQUIRE);
    if (!began_ns || !trm_file_observer_find(observer, &channel->calls, began_ns, out->text))
        return false;
    out->task = (uint32_t)__atomic_load_n(&channel->board.task, __ATOMIC_RELAXED);
    return true;
}

/* Names the next task, which the master then spares: cancelling it would kill the executor and hide the
 * call. */
static bool hangs_in_setup(const trm_channel *channel, const trm_pool_member *member,
                           const trm_file_observer *observer, trm_blocked *out)
{
    uint64_t setup_ns = __atomic_load_n(&channel->board.setup_ns, __ATOMIC_ACQUIRE);
    if (!setup_ns || !trm_file_observer_find(observer, &channel->calls, setup_ns, out->text))
        return false;
    out->task = member->queued ? member->queue[member->first].task : UINT32_MAX;
    return true;
}

bool trm_pool_blocked(const trm_pool *self, const trm_file_observer *observer, trm_blocked *out)
{
    for (unsigned i = 0; i < self->executors; i++) {
        const trm_channel *channel = &self->channels.channel[i];
        const trm_pool_member *member = &self->member[i];
        if (member->gone)
            continue;
        if (hangs_in_attempt(channel, observer, out) || hangs_in_setup(channel, member, observer, out))
            return true;
    }
    return false;
}

/* Lists the executor's outstanding orders, the running one first. */
static void list_lost(trm_pool *self, unsigned executor, trm_pool_event *out)
{
    const trm_pool_member *member = &self->member[executor];
    unsigned running = find_running(self, executor);
    for (unsigned i = 0; i < member->queued; i++) {
        unsigned place = i == running ? 0 : i < running && running < member->queued ? i + 1 : i;
        self->lost[place] = member->queue[(member->first + i) % TRM_POOL_QUEUE_MAX];
    }
    out->running = running < member->queued;
    uint64_t record = self->channels.channel[executor].board.record;
    /* user code may have overwritten it */
    out->record = out->running && record < UINT32_MAX ? (uint32_t)record : 0;
    out->lost = self->lost;
    out->lost_count = member->queued;
}

/* Only a capped order has had the chance to react to the limit. And leaks add up, so a death near a limit
 * proves nothing if the executor has run other orders. A repeat is a new executor's first order. */
static void judge_death_at_limit(const trm_pool *self, trm_order *order, trm_pool_event *death)
{
    const trm_channel *channel = &self->channels.channel[death->executor];
    bool was_killed = channel->board.over_memory;
    trm_shortage shortage = (trm_shortage)channel->fault.shortage;
    if (was_killed && !order->is_capped)
        death->is_inconclusive = order->is_capped = true;
    else if (was_killed || death->status == TRM_ELIMIT || shortage != TRM_SHORTAGE_NONE)
        death->is_inconclusive = self->member[death->executor].finished > 0;
    if (order->probe)
        death->status = trm_shortage_trial_status(shortage, death->status);
}

/* A thread that blocks SIGSEGV dies of it without a trace of the address. */
static bool blame_cache(trm_pool *self, unsigned executor, trm_order *order)
{
    const trm_channel *channel = &self->channels.channel[executor];
    bool is_unexplained = !channel->fault.signal && channel->board.fatal_signal == SIGSEGV;
    uint32_t risks = channel->board.over_memory ? TRM_RISK_MEMORY : 0;
    if (channel->board.has_read_dropped_text || is_unexplained)
        risks |= TRM_RISK_TEXT;
    risks &= channel->board.risks_taken & ~(uint32_t)order->cache_risks;
    order->cache_risks |= (uint8_t)risks;
    self->risks_forbidden |= risks;
    return risks != 0;
}

/* Reports the executor's death. Call it only after draining its ring. */
static void tell_death(trm_pool *self, unsigned executor, trm_pool_event *out)
{
    trm_pool_member *member = &self->member[executor];
    memset(out, 0, sizeof *out);
    out->kind = TRM_POOL_DIED;
    out->executor = executor;
    out->status = member->died.status;
    out->err = member->died.err;
    memcpy(self->last_words, member->died.words, sizeof self->last_words);
    out->last_words = self->last_words;
    list_lost(self, executor, out);
    const trm_board *board = &self->channels.channel[executor].board;
    out->ran_after_others = board->was_used;
    out->has_advanced = board->has_advanced == 1; /* user code may have overwritten it */
    out->would_write = board->watch_stop == TRM_WATCH_SECOND_WRITES;
    if (out->running && board->has_failed_at_empty_row && !self->lost[0].skips_empty_rows)
        out->is_inconclusive = self->lost[0].skips_empty_rows = true;
    else if (out->running && blame_cache(self, executor, &self->lost[0]))
        out->is_inconclusive = true;
    else if (out->running && (trm_board_is_exiting(board) || board->watch_stop == TRM_WATCH_IMPOSSIBLE))
        out->is_inconclusive = true;
    else if (out->running)
        judge_death_at_limit(self, &self->lost[0], out);
    out->cancelled = member->cancelled;

    bool unready = !member->ready && !member->failed;
    member->has_died = member->ready = member->condemned = member->set_up = member->cancelled = false;
    member->sent = (trm_update_mark){0};
    member->queued = member->finished = 0;
    member->unready_deaths = unready ? member->unready_deaths + 1 : 0;
    if (self->supervisor_gone || member->retired) {
        member->gone = true;
    } else if (member->failed || member->unready_deaths >= UNREADY_DEATHS_MAX) {
        member->failed = member->gone = true;
        if (unready) { /* it will never be ready: report a failed READY */
            out->kind = TRM_POOL_READY;
            out->status = out->status == TRM_ELAUNCH ? TRM_ELAUNCH : TRM_EJOB;
        }
    } else {
        member->generation++;
        trm_channel_reset(&self->channels.channel[executor], member->generation);
        command(self, TRM_POOL_KIND_RESPAWN, executor, member->generation, NULL);
    }
    for (unsigned i = 0; self->risks_forbidden && i < self->executors; i++)
        __atomic_store_n(&self->channels.channel[i].board.risks_forbidden, self->risks_forbidden,
                         __ATOMIC_RELAXED);
}

/* The supervisor has ended: its executors die with it. */
static void lose_supervisor(trm_pool *self)
{
    self->supervisor_gone = true;
    self->told_gone = true;
    for (unsigned i = 0; i < self->executors; i++) {
        trm_pool_member *member = &self->member[i];
        if (member->has_died || member->gone)
            continue;
        member->has_died = true;
        memset(&member->died, 0, sizeof member->died);
        member->died.status = trm_err_set(&member->died.err, TRM_EPEER,
                                          "the supervisor of this rank's executors (process %d) is gone, and "
                                          "executor %u with it",
                                          (int)self->supervisor_pid, i);
    }
}

static void note_exit_trouble(trm_pool *self, const trm_pool_died *death)
{
    if (death->status == TRM_OK || self->exit_trouble.text[0] || self->member[death->executor].cancelled)
        return;
    if (trm_board_is_exiting(&self->channels.channel[death->executor].board))
        self->exit_trouble = death->err;
}

/* Takes one message of the supervisor. Returns whether there may be another. */
static bool read_supervisor(trm_pool *self)
{
    ssize_t len = recv(self->supervisor_fd, self->record, TRM_RING_RECORD_BYTES_MAX, MSG_DONTWAIT);
    if (len < 0 && errno == EINTR)
        return true;
    if (len < 0 && errno == EAGAIN && !self->supervisor_gone)
        return false;
    if (len <= 0) {
        lose_supervisor(self);
        return false;
    }
    trm_reader in;
    trm_reader_init(&in, self->record, (size_t)len);
    bool died = trm_get_u8(&in) == TRM_POOL_KIND_DIED;
    trm_pool_died *message = &self->died;
    trm_pool_died_decode(message, &in);
    if (!died || !trm_reader_done(&in) || message->executor >= self->executors ||
        message->generation != self->member[message->executor].generation) {
        self->dropped++;
        return true;
    }
    note_exit_trouble(self, message);
    self->member[message->executor].died = *message;
    self->member[message->executor].has_died = true;
    return true;
}

/* ---- Events --------------------------------------------------------------------------------- */

/* Polls the executors round-robin, so that none starves. */
static bool next_of_all(trm_pool *self, trm_pool_event *out)
{
    for (unsigned i = 0; i < self->executors; i++) {
        unsigned executor = (self->turn + i) % self->executors;
        bool found = next_record(self, executor, out);
        if (!found && self->member[executor].has_died) {
            tell_death(self, executor, out);
            found = true;
        }
        if (found) {
            self->turn = executor; /* stay on this ring while it is in the cache */
            self->streak = self->streak + 1;
            if (self->streak >= TRM_POOL_QUEUE_MAX) {
                self->turn = executor + 1;
                self->streak = 0;
            }
            return true;
        }
        self->streak = 0;
    }
    return false;
}

trm_status trm_pool_next(trm_pool *self, trm_pool_event *out)
{
    if (next_of_all(self, out))
        return TRM_OK;
    /* Clear the eventfd before rechecking the rings, so that no wake-up is lost. */
    uint64_t wakes;
    bool woken = read(self->wake_fd, &wakes, sizeof wakes) > 0;
    while (!self->told_gone && read_supervisor(self))
        continue;
    if ((woken || self->told_gone) && next_of_all(self, out))
        return TRM_OK;
    for (unsigned i = 0; i < self->executors; i++)
        if (self->member[i].has_died && next_of_all(self, out))
            return TRM_OK;
    return self->told_gone ? TRM_EPEER : TRM_AGAIN;
}

unsigned trm_pool_fds(const trm_pool *self, int *out, unsigned max)
{
    int fds[] = {self->wake_fd, self->told_gone ? -1 : self->supervisor_fd};
    unsigned count = 0;
    for (unsigned i = 0; i < 2; i++)
        if (fds[i] >= 0 && count < max)
            out[count++] = fds[i];
    return count;
}

/* ---- Shutdown --------------------------------------------------------------------------------- */

/* Returns whether to wait for the executor. */
static bool retire(trm_pool *self, unsigned executor)
{
    static const uint8_t kind = TRM_POOL_KIND_RETIRE;
    trm_pool_member *member = &self->member[executor];
    const trm_board *board = &self->channels.channel[executor].board;
    if (!member->ready || member->has_died || !__atomic_load_n(&board->is_used, __ATOMIC_RELAXED))
        return false;
    bool is_dead = !__atomic_load_n(&self->channels.channel[executor].pid, __ATOMIC_RELAXED);
    if (is_dead && !trm_board_is_exiting(board)) /* the supervisor holds that back during a stop */
        return false;
    if (!member->retired)
        member->retired = send(member->fd, &kind, sizeof kind, MSG_DONTWAIT | MSG_NOSIGNAL) > 0;
    return trm_board_is_exiting(board) || !__atomic_load_n(&board->began_ns, __ATOMIC_RELAXED);
}

bool trm_pool_retire(trm_pool *self, trm_err *trouble)
{
    bool waits = false;
    while (!self->told_gone && read_supervisor(self))
        continue;
    for (unsigned i = 0; i < self->executors; i++)
        waits |= retire(self, i);
    if (self->exit_trouble.text[0])
        *trouble = self->exit_trouble;
    return !waits;
}

/* Discards the supervisor's messages until it exits; returns false on timeout. Sets *cleans once it has no
 * executors left and is removing scratch. */
static bool wait_for_supervisor(trm_pool *self, uint64_t wait_ms, bool *cleans)
{
    uint64_t end_ns = trm_clock_now_ns() + wait_ms * TRM_NS_PER_MS;
    *cleans = false;
    for (;;) {
        pid_t got = waitpid(self->supervisor_pid, NULL, WNOHANG);
        if (got == self->supervisor_pid || (got < 0 && errno == ECHILD))
            return true;
        uint64_t now_ns = trm_clock_now_ns();
        if (now_ns >= end_ns)
            return false;
        struct pollfd socket = {.fd = *cleans ? -1 : self->supervisor_fd, .events = POLLIN};
        poll(&socket, 1, *cleans ? 1 : 20);
        ssize_t len = recv(self->supervisor_fd, self->record, TRM_RING_RECORD_BYTES_MAX, MSG_DONTWAIT);
        *cleans |= len == 0 || (len < 0 && errno == ECONNRESET);
    }
}

/* Removing many files can take long on a slow file system. The supervisor then outlives this process and
 * finishes alone. */
void trm_pool_stop(trm_pool *self, uint64_t grace_ms)
{
    bool cleans = false;
    if (!self)
        return;
    trm_blocking("end the executors of", self->scratch.path);
    if (self->supervisor_pid > 0) {
        command(self, TRM_POOL_KIND_STOP, 0, grace_ms, NULL);
        if (wait_for_supervisor(self, grace_ms + STOP_WAIT_MS, &cleans)) {
            cleans = false;
        } else if (!cleans) {
            kill(self->supervisor_pid, SIGKILL);
            waitpid(self->supervisor_pid, NULL, 0);
        }
    }
    bool keeps = __atomic_load_n(self->channels.keep_scratch, __ATOMIC_RELAXED);
    if (self->scratch.path[0] && !keeps && !cleans) {
        trm_scratch_close(&self->scratch);        /* on NFS an open file keeps its directory */
        trm_scratch_remove(&self->scratch, NULL); /* when the supervisor could not */
        trm_scratch_sweep(&self->scratch);        /* scratch kept for jobs that have since finished */
    }
    trm_pool_free(self);
}
