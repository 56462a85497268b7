/* The worker's life cycle and message handling. See worker.h; orders are in worker_orders.c, data transfer
 * in shuffle.c, fetch.c, fetch_serve.c, recover.c and copies.c.
 *
 *     HELLO (an executor is up, or none will be) ─▶ SETUP ─▶ ORDER, OUTPUTS, RECOVER … ─▶ END
 *       ─▶ the pool is stopped ─▶ BYE
 *     another master ─▶ HELLO ─▶ SETUP ─▶ RESYNC, reports again ─▶ ORDER … as before
 */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/worker/worker_self.h"

#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/host/machine.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define MS TRM_NS_PER_MS
#define SHUFFLE_LINGER_MS 5u

_Static_assert(TRM_PULSE_MS_MAX < TRM_FILE_CALL_PAUSE_MS, "only a heartbeat looks for hung file calls");

static uint64_t stretched_ns(const trm_worker *self, uint32_t ms)
{
    return trm_stretched_ms(ms, self->sender.transport->ranks) * MS;
}

void trm_worker_host(char *out)
{
    const char *named = getenv("TRIREME_HOST");
    char host[TRM_HOST_NAME_BYTES] = "";
    if (gethostname(host, sizeof host - 1) != 0 || !host[0])
        strcpy(host, "?");
    snprintf(out, TRM_HOST_NAME_BYTES, "%s", named && named[0] ? named : host);
}

/* ---- Creation and destruction -------------------------------------------------------------- */

static void take_pool(trm_worker *self, trm_status why_not_status, const char *why_not)
{
    self->pool_status = TRM_AGAIN;
    if (self->pool) {
        self->executors = trm_pool_executors(self->pool);
        snprintf(self->run_store, sizeof self->run_store, "%s", trm_pool_run_store(self->pool));
        return;
    }
    self->pool_status = why_not_status;
    snprintf(self->pool_text, sizeof self->pool_text, "%s", why_not);
    self->hello_due = true;
}

trm_status trm_worker_create(trm_worker **out, const trm_spec *spec, trm_fs *fs, trm_background *background,
                             trm_transport *transport, trm_pool *pool, trm_status why_not_status,
                             const char *why_not, trm_err *err)
{
    assert(pool || (why_not_status != TRM_OK && why_not_status != TRM_AGAIN));
    trm_worker *self = calloc(1, sizeof *self);
    if (!self) {
        trm_pool_stop(pool, STOP_GRACE_MS);
        trm_background_destroy(background, 0);
        return trm_err_set(err, TRM_ENOMEM, "no memory for the worker");
    }
    self->spec = spec;
    self->fs = fs;
    self->background = background;
    self->transport = transport;
    self->pool = pool;
    self->sender = (trm_sender){.transport = transport};
    self->observer.timeout_ms = trm_spec_io_timeout_ms(spec);
    trm_unacked_init(&self->unacked);
    trm_worker_host(self->host);
    take_pool(self, why_not_status, why_not);
    trm_status status =
        trm_fetch_server_create(&self->server, fs, background, &self->sender, self->run_store, err);
    if (status == TRM_OK && spec->compress == TRM_COMPRESS_AUTO)
        trm_fetch_server_allow_compression(self->server, trm_clock_now_ns);
    if (status == TRM_OK && !worker_end_create(self))
        status = trm_err_set(err, TRM_ENOMEM, "no memory for the worker");
    if (status == TRM_OK && spec->queue.dir && !(self->commands = worker_commands_create(self)))
        status = trm_err_set(err, TRM_ENOMEM, "no memory for the worker");
    if (status == TRM_OK)
        status = trm_copies_create(&self->copies, fs, background, &self->sender, self->run_store, err);
    if (status == TRM_OK)
        status = trm_adopter_create(&self->adopter, fs, background, &self->sender, self->run_store,
                                    self->copies, err);
    if (status != TRM_OK) {
        trm_worker_destroy(self);
        return status;
    }
    *out = self;
    return TRM_OK;
}

void trm_worker_destroy(trm_worker *self)
{
    if (!self)
        return;
    worker_end_destroy(self);
    order_queue_close(&self->ready);
    order_queue_close(&self->reduces);
    order_queue_close(&self->repeats);
    TRM_VEC_CLOSE(&self->losers);
    trm_unacked_close(&self->unacked);
    trm_writer_close(&self->report);
    trm_int_map_close(&self->skips);
    trm_sender_close(&self->sender);
    trm_setup_close(&self->setup);
    free(self);
}

void trm_worker_set_master(trm_worker *self, uint32_t master, uint64_t epoch, uint64_t term)
{
    bool older = epoch < self->sender.epoch || (epoch == self->sender.epoch && term < self->sender.term);
    bool known = master == self->master && epoch == self->sender.epoch && term == self->sender.term;
    if (older || known || self->ending)
        return;
    self->master = master;
    self->sender.epoch = epoch;
    self->sender.term = term;
    self->attached = self->resync_due = false;
    self->hello_due = self->pool_status != TRM_AGAIN;
    self->heard_ns = self->step_ns;
}

void trm_worker_set_lenders(trm_worker *self, const trm_lenders *lenders)
{
    self->lenders = *lenders;
}

bool trm_worker_is_unfit(const trm_worker *self)
{
    return self->pool_status != TRM_OK && self->pool_status != TRM_AGAIN;
}

uint64_t trm_worker_term(const trm_worker *self)
{
    return self->sender.term;
}

uint64_t trm_worker_epoch(const trm_worker *self)
{
    return self->sender.epoch;
}

/* ---- Frames in --------------------------------------------------------------------------------- */

static void remove_run(void *context, const char *path)
{
    worker_remove(context, path);
}

/* Removes the runs and replicas of stages that have become obsolete since the last SETUP. */
static void forget_gone(trm_worker *self)
{
    trm_stages *stages = &self->setup.stages;
    const trm_stage_set *kept = &self->setup.kept;
    if (!self->setup.drops_runs)
        return;
    trm_copies_stages(self->copies, stages, &self->kept); /* a copy may outlast its stage */
    for (uint32_t i = self->marked; trm_stage_set_previous(&self->kept, &i);) {
        if (trm_stage_set_has(kept, i) || !stages->at[i].partitions || !self->shuffle)
            continue;
        trm_shuffle_forget(self->shuffle, i, remove_run, self);
        trm_copies_forget(self->copies, &stages->at[i], remove_run, self);
    }
    for (; self->marked < stages->count; self->marked++)
        stages->at[self->marked].is_gone = !trm_stage_set_has(kept, self->marked);
    trm_stage_set_copy(&self->kept, kept);
}

/* Returns whether the frame completes self->setup. */
static bool take_setup(trm_worker *self, trm_reader *body, uint64_t now_ns)
{
    uint32_t split_points_crc = self->setup.split_points_crc;
    trm_status status = trm_setup_decode(&self->setup, body);
    if (status != TRM_OK) {
        self->hello_due |= status == TRM_AGAIN && self->attached;
        self->attached &= status == TRM_ECORRUPT; /* else HELLO requests it again, from the start */
        self->dropped++;
        return false;
    }
    self->pool_setup_due |= !self->set_up || self->setup.split_points_crc != split_points_crc ||
                            self->setup.stages.at[0].kind == TRM_STAGE_DRIVER || self->setup.received.values;
    if (!self->setup.received.is_whole)
        self->hello_ns = now_ns + HELLO_AGAIN_MS * MS; /* a HELLO would restart the frames */
    return self->setup.received.is_whole;
}

static void on_setup(trm_worker *self, const trm_wire_header *header, trm_reader *body, uint64_t now_ns)
{
    trm_err err = {0};
    if (!take_setup(self, body, now_ns))
        return;
    self->sender.epoch = header->epoch;
    self->sender.term = header->term;
    self->attached = false;
    self->updates = 0;
    forget_gone(self);
    trm_status status = self->shuffle
                            ? trm_shuffle_set_up(self->shuffle, &self->setup)
                            : trm_shuffle_create(&self->shuffle, self->fs, self->background, &self->sender,
                                                 self->run_store, &self->setup, &err);
    if (status == TRM_OK && self->pool) /* executors have seven eighths; packs get a quarter of the rest */
        trm_shuffle_allow_packing(self->shuffle, self->executors,
                                  self->executors * trm_pool_executor_memory_bytes(self->pool) / 28);
    if (status == TRM_OK && self->pool) {
        trm_shuffle_use_pool(self->shuffle, trm_pool_runs(self->pool));
        trm_fetch_server_use_pool(self->server, trm_pool_runs(self->pool));
    }
    if (status == TRM_OK && self->pool && self->pool_setup_due)
        status = trm_pool_setup(self->pool, &self->setup, header->epoch);
    if (status == TRM_OK) {
        self->pool_setup_due = false;
        self->set_up = self->attached = true;
        self->resync_due = true;
        self->resync_at = 0;
        trm_unacked_send_again(&self->unacked);
        trm_copies_tell_again(self->copies);
    } else { /* the next HELLO brings a new SETUP; memory may be free then */
        self->dropped++;
        if (!self->set_up_failed)
            trm_warn("this rank cannot be set up for the job: %s",
                     err.text[0] ? err.text : trm_status_name(status));
        self->set_up_failed = true;
    }
    free(self->setup.peers); /* a kilobyte per rank */
    self->setup.peers = NULL;
    self->setup.peers_count = 0;
}

static void ask_for_setup(trm_worker *self)
{
    self->attached = false;
    self->hello_due = true;
    self->dropped++;
}

static void on_update(trm_worker *self, trm_reader *body)
{
    trm_status status = trm_setup_decode_tail(&self->setup, body);
    if (status == TRM_OK && self->setup.received.is_whole) {
        forget_gone(self);
        status = trm_shuffle_set_up(self->shuffle, &self->setup);
    }
    if (self->pool)
        trm_pool_update(self->pool);
    self->updates++;
    if (status != TRM_OK)
        ask_for_setup(self);
}

/* Applies a list entirely or not at all: `one` first decodes every item with `obey` false. */
static void on_list(trm_worker *self, trm_reader *body,
                    void (*one)(trm_worker *self, trm_reader *in, bool obey))
{
    trm_reader check = *body;
    while (trm_reader_left(&check) && trm_reader_ok(&check))
        one(self, &check, false);
    if (!trm_reader_ok(&check)) {
        self->dropped++;
        return;
    }
    while (trm_reader_left(body))
        one(self, body, true);
}

static void on_order(trm_worker *self, trm_reader *in, bool obey)
{
    trm_order order;
    trm_order_decode(&order, in);
    for (uint32_t i = 0, record = 0; i < order.listed_skips && trm_reader_ok(in); i++) {
        record += (uint32_t)trm_get_varint_max(in, UINT32_MAX - record);
        if (obey && self->pool)
            trm_shared_lists_add_skip(trm_pool_lists(self->pool), &self->skips, order.task, record);
    }
    if (obey)
        worker_order(self, &order);
}

static void on_ack(trm_worker *self, trm_reader *in, bool obey)
{
    trm_order order;
    trm_order_decode(&order, in);
    if (obey && self->commands)
        worker_commands_acknowledged(self->commands, &order);
    if (obey && !trm_unacked_remove(&self->unacked, &order))
        self->dropped++;
}

static void on_cancel(trm_worker *self, trm_reader *in, bool obey)
{
    trm_order order;
    trm_order_decode(&order, in);
    if (obey)
        worker_cancel(self, &order);
}

static void on_kill(trm_worker *self, trm_reader *in, bool obey)
{
    trm_order order;
    trm_order_decode(&order, in);
    if (!obey || !self->commands)
        return;
    worker_commands_kill(self->commands, &order);
    if (order.task)
        worker_cancel(self, &order);
}

static void on_recall(trm_worker *self, trm_reader *in, bool obey)
{
    trm_order order;
    trm_order_decode(&order, in);
    if (obey)
        worker_recall(self, &order);
}

/* Applies the list entirely or not at all. */
static void on_outputs(trm_worker *self, trm_reader *body)
{
    trm_output_at at;
    trm_reader check = *body;
    for (trm_partition_set latest = {0}; trm_reader_left(&check);)
        trm_location_decode(&at, &latest, &check);
    if (!trm_reader_ok(&check)) {
        self->dropped++;
        return;
    }
    for (trm_partition_set latest = {0}; trm_reader_left(body);) {
        trm_location_decode(&at, &latest, body);
        trm_shuffle_output(self->shuffle, &at, latest);
        trm_stage_set_add(&self->kept, trm_stages_find(&self->setup.stages, at.task));
    }
}

static void on_store(trm_worker *self, trm_reader *in, bool obey)
{
    trm_store store;
    trm_store_decode(&store, in);
    if (!obey)
        return;
    if (!self->pool || !trm_adopter_add(self->adopter, &store))
        self->dropped++;
    else
        worker_keep_scratch(self);
}

static void on_copy(trm_worker *self, trm_reader *in, bool obey)
{
    trm_copy what;
    trm_copy_decode(&what, in);
    if (!obey)
        return;
    uint32_t stage = trm_stages_find(&self->setup.stages, what.task);
    if (!self->pool || stage == self->setup.stages.count ||
        !trm_copies_add(self->copies, &what, self->setup.stages.at[stage].partitions))
        self->dropped++;
    else
        worker_keep_scratch(self);
}

static void on_transfer(trm_worker *self, trm_reader *in, bool obey)
{
    trm_transfer what;
    trm_transfer_decode(&what, in);
    if (!obey || !self->pool)
        return;
    trm_run_places places = {.fs = self->fs,
                             .state_dir = self->spec->state_dir,
                             .run_store = self->run_store,
                             .epoch = self->sender.epoch,
                             .rank = self->transport->rank};
    trm_transfer_queue_add(&self->transfers, &places, &what);
    worker_keep_scratch(self);
}

static void on_end(trm_worker *self, trm_reader *body)
{
    trm_end end;
    trm_end_decode(&end, body);
    if (!trm_reader_done(body))
        self->dropped++;
    else
        trm_worker_leave(self, &end);
}

static void on_fetch(trm_worker *self, uint32_t from, trm_reader *body, uint64_t now_ns)
{
    trm_fetch fetch;
    self->shuffles_until_ns = now_ns + SHUFFLE_LINGER_MS * MS;
    trm_fetch_decode(&fetch, body);
    if (!trm_reader_done(body) || !trm_fetch_server_request(self->server, from, &fetch, now_ns))
        self->dropped++;
}

static void on_block(trm_worker *self, uint32_t from, trm_reader *body, uint64_t now_ns)
{
    trm_block block;
    self->shuffles_until_ns = now_ns + SHUFFLE_LINGER_MS * MS;
    trm_block_decode(&block, body);
    if (!trm_reader_done(body) || (!trm_shuffle_block(self->shuffle, from, &block, now_ns) &&
                                   !trm_copies_block(self->copies, from, &block, now_ns)))
        self->dropped++;
}

/* Whether to accept a frame. A peer's frames must be of this epoch. The master's SETUP and END must not be of
 * an older term, and may be of any epoch while none is known. All other frames must come from the master that
 * set this rank up. */
static bool is_obeyed(const trm_worker *self, uint32_t from, const trm_wire_header *header)
{
    if (header->type == TRM_WIRE_FETCH || header->type == TRM_WIRE_BLOCK)
        return self->set_up && header->epoch == self->sender.epoch;
    bool begins = header->type == TRM_WIRE_SETUP || header->type == TRM_WIRE_END;
    /* A new master sends no SETUP to a rank without executors, but saves its runs. */
    bool transfers = header->type == TRM_WIRE_TRANSFER && self->set_up;
    if (from != self->master || !(self->attached || begins || transfers))
        return false;
    if (self->sender.epoch && header->epoch != self->sender.epoch)
        return false;
    return begins ? header->term >= self->sender.term : header->term == self->sender.term;
}

void trm_worker_receive(trm_worker *self, uint32_t from, const trm_wire_header *header, trm_reader *body,
                        uint64_t now_ns)
{
    if (from == self->master)
        self->heard_ns = now_ns;
    if (from == self->master && self->commands)
        worker_commands_heard(self->commands, now_ns);
    if (header->type == TRM_WIRE_LEADS)
        return; /* only a heartbeat here; the loop tracks the leader */
    if (self->ending || !is_obeyed(self, from, header)) {
        self->dropped += !self->ending;
        return;
    }
    self->news_ns = now_ns;
    switch (header->type) {
    case TRM_WIRE_SETUP:
        on_setup(self, header, body, now_ns);
        break;
    case TRM_WIRE_UPDATE:
        on_update(self, body);
        break;
    case TRM_WIRE_ORDER:
        if (header->updates == self->updates)
            on_list(self, body, on_order);
        else
            ask_for_setup(self);
        break;
    case TRM_WIRE_CANCEL:
        on_list(self, body, on_cancel);
        break;
    case TRM_WIRE_KILL:
        on_list(self, body, on_kill);
        break;
    case TRM_WIRE_LEASE:
        if (self->commands)
            worker_commands_lease(self->commands);
        break;
    case TRM_WIRE_RECALL:
        on_list(self, body, on_recall);
        break;
    case TRM_WIRE_ACK:
        on_list(self, body, on_ack);
        break;
    case TRM_WIRE_OUTPUTS:
        on_outputs(self, body);
        break;
    case TRM_WIRE_RECOVER:
        on_list(self, body, on_store);
        break;
    case TRM_WIRE_COPY:
        on_list(self, body, on_copy);
        break;
    case TRM_WIRE_TRANSFER:
        on_list(self, body, on_transfer);
        break;
    case TRM_WIRE_RETIRE:
        self->exits.is_asked = true;
        break;
    case TRM_WIRE_END:
        on_end(self, body);
        break;
    case TRM_WIRE_FETCH:
        on_fetch(self, from, body, now_ns);
        break;
    case TRM_WIRE_BLOCK:
        on_block(self, from, body, now_ns);
        break;
    default:
        self->dropped++;
        break;
    }
}

/* ---- Frames out ------------------------------------------------------------------------------------ */

static bool say_hello(trm_worker *self, uint64_t now_ns)
{
    trm_hello *hello = calloc(1, sizeof *hello);
    if (!hello)
        return false;
    *hello = (trm_hello){.status = (uint32_t)self->pool_status,
                         .pid = (uint64_t)getpid(),
                         .executors = self->executors,
                         .capacity = self->capacity,
                         .lenders = self->lenders,
                         .metadata = self->metadata};
    trm_machine_identity(&hello->boot, &hello->processes);
    memcpy(hello->text, self->pool_text, sizeof hello->text);
    memcpy(hello->host, self->host, sizeof hello->host);
    memcpy(hello->run_store, self->run_store, sizeof hello->run_store);
    if (self->pool) {
        const char *bindings = trm_pool_bindings(self->pool);
        size_t len = bindings ? strlen(bindings) : 0;
        hello->executor_memory_bytes = trm_pool_executor_memory_bytes(self->pool);
        hello->bindings = (char *)(uintptr_t)bindings;
        hello->bindings_len = (uint32_t)(len < TRM_BINDINGS_BYTES_MAX ? len : TRM_BINDINGS_BYTES_MAX);
    }
    trm_hello_encode(hello, trm_sender_begin(&self->sender, TRM_WIRE_HELLO));
    free(hello);
    if (trm_sender_send(&self->sender, self->master) != TRM_OK)
        return false;
    self->hello_due = false;
    self->hello_sent = true;
    self->hello_ns = now_ns + (self->set_up ? stretched_ns(self, HELLO_FOLLOW_MS) : HELLO_AGAIN_MS * MS);
    return true;
}

static bool find_call(const trm_worker *self, const trm_file_observer *observer, trm_blocked *out)
{
    out->task = UINT32_MAX;
    return (self->pool && trm_pool_blocked(self->pool, observer, out)) ||
           trm_file_observer_find(observer, trm_file_calls_recorded(), 0, out->text);
}

static bool is_blocked(trm_worker *self, uint64_t now_ns, trm_blocked *out)
{
    trm_file_observer_tick(&self->observer, now_ns);
    trm_file_observer early = self->observer;
    early.timeout_ms = trm_spec_io_notice_ms(self->spec);
    out->may_return = !find_call(self, &self->observer, out);
    if (!out->may_return)
        return true;
    bool waits = find_call(self, &early, out);
    if (waits && !self->waits_for_file && !self->attached) /* there is no master to say it */
        trm_warn(TRM_FILE_CALL_WAITING, out->text, (double)self->observer.timeout_ms / 1e3);
    self->waits_for_file = waits;
    return waits;
}

static uint64_t fetched_bytes(const trm_worker *self)
{
    return trm_shuffle_fetched_bytes(self->shuffle) + trm_copies_bytes(self->copies);
}

static void say_pulse(trm_worker *self, uint64_t now_ns)
{
    trm_blocked blocked;
    trm_pulse pulse = {.queued = self->ready.count + self->reduces.count + self->repeats.count +
                                 self->lists_count + self->unsynced_count,
                       .dropped = self->dropped,
                       .blocked = is_blocked(self, now_ns, &blocked)};
    if (self->pool) {
        trm_pool_progress(self->pool, &pulse.bytes_in, &pulse.records_in, &pulse.running);
        uint32_t given = 0;
        for (uint32_t i = 0; i < self->executors; i++)
            given += trm_pool_queued(self->pool, i);
        pulse.queued += given > pulse.running ? given - pulse.running : 0;
    }
    if (self->commands)
        pulse.queued += worker_commands_pending(self->commands);
    if (self->mark && !trm_work_is_done(self->mark))
        pulse.queued++; /* a report waits for it; the master must not take the rank for idle */
    if (self->shuffle) {
        pulse.fetched_bytes = self->pulsed_bytes = fetched_bytes(self);
        const trm_link *link = trm_shuffle_link(self->shuffle);
        pulse.link_full_ms = link->full_ns / MS;
        pulse.link_bytes_s = link->bytes_s;
        if (self->pool && link->bytes_s)
            trm_pool_set_link(self->pool, link->bytes_s);
    }
    trm_writer *frame = trm_sender_begin(&self->sender, TRM_WIRE_PULSE);
    trm_pulse_encode(&pulse, frame);
    if (pulse.blocked)
        trm_blocked_encode(&blocked, frame);
    trm_begun begun;
    for (uint32_t i = 0; self->pool && i < self->executors; i++)
        if (trm_pool_begun(self->pool, i, now_ns, &begun))
            trm_begun_encode(&begun, frame);
    trm_sender_send(&self->sender, self->master); /* losing one to a full queue is harmless */
    self->pulse_ns = now_ns + stretched_ns(self, TRM_PULSE_MS);
    if (!self->ending)
        worker_saves_tick(self, now_ns);
}

static bool say_lost(trm_worker *self)
{
    trm_output_at lost;
    if (!self->shuffle || !self->attached ||
        self->transport->ops->pending_bytes(self->transport, self->master) > TRM_MESSAGE_BYTES_MAX)
        return false;
    uint32_t count = 0;
    trm_writer *frame = trm_sender_begin(&self->sender, TRM_WIRE_LOST);
    for (; count < LOST_FRAME_MAX && trm_shuffle_lost(self->shuffle, &lost); count++)
        trm_output_at_encode(&lost, frame);
    if (count)
        trm_sender_send(&self->sender, self->master); /* if the queue is full, LOST is repeated later */
    return count;
}

/* ---- Shutdown ---------------------------------------------------------------------------------------- */

void trm_worker_leave(trm_worker *self, const trm_end *end)
{
    if (self->ending)
        return;
    self->ending = true;
    self->end = *end;
}

bool trm_worker_ended(const trm_worker *self, trm_end *end)
{
    bool ended = self->end_stage == WORKER_HAS_ENDED;
    if (ended)
        *end = self->end;
    return ended;
}

/* Leaves the job if the leader stays silent, so that another launch can resume it. */
static void watch_master(trm_worker *self, uint64_t now_ns, uint64_t *wake_ns)
{
    if (self->heard_ns == 0 || self->step_ns == 0 || now_ns - self->step_ns > PAUSE_MS * MS)
        self->heard_ns = now_ns;
    uint64_t silent_ms = self->set_up ? MASTER_SILENT_MS : MASTER_BEGIN_MS;
    uint64_t due_ns = self->heard_ns + silent_ms * MS;
    if (now_ns < due_ns) {
        *wake_ns = due_ns < *wake_ns ? due_ns : *wake_ns;
        return;
    }
    trm_end end = {.exit_code = 5, .keep_runs = true};
    snprintf(end.text, sizeof end.text, "the leader, rank %u, has been silent for %u s", self->master,
             (unsigned)(silent_ms / 1000));
    trm_warn("%s", end.text);
    trm_worker_leave(self, &end);
}

/* ---- A step -------------------------------------------------------------------------------------------- */

static bool data_step(trm_worker *self, uint64_t now_ns, uint64_t *wake_ns)
{
    bool any = trm_shuffle_step(self->shuffle, now_ns, wake_ns);
    any |= trm_fetch_server_step(self->server, now_ns);
    any |= trm_adopter_step(self->adopter, self->master);
    any |= trm_copies_step(self->copies, now_ns, wake_ns);
    bool replaced = trm_copies_replaced(self->copies);
    any |=
        trm_transfer_queue_step(&self->transfers, self->background, &self->sender, self->master, &replaced);
    if (replaced)
        trm_fetch_server_reset(self->server);
    any |= (self->reduces.count || self->lists_count) && worker_reduces_step(self);
    return any;
}

static bool talk_step(trm_worker *self, uint64_t now_ns, uint64_t *wake_ns)
{
    bool hello = self->hello_due || (self->hello_sent && !self->attached && now_ns >= self->hello_ns);
    bool any = hello && say_hello(self, now_ns);
    bool told = self->attached && trm_copies_tell(self->copies, self->master);
    any |= self->resync_due && told && worker_resync_send(self);
    any |= self->unacked.due_bytes && worker_reports_send(self);
    any |= say_lost(self);
    /* A reduce is about to start, and the job may end before the next pulse is due. */
    bool fetched = self->lists_count && fetched_bytes(self) != self->pulsed_bytes;
    if (self->hello_sent && (now_ns >= self->pulse_ns || fetched))
        say_pulse(self, now_ns);
    *wake_ns = self->hello_sent && self->pulse_ns < *wake_ns ? self->pulse_ns : *wake_ns;
    *wake_ns = self->hello_sent && !self->attached && self->hello_ns < *wake_ns ? self->hello_ns : *wake_ns;
    return any;
}

bool trm_worker_step(trm_worker *self, uint64_t now_ns, uint64_t *wake_ns)
{
    if (self->background)
        trm_background_woken(self->background);
    /* The master waits for the BYE only of ranks that it hears from. */
    if (self->ending && self->end_stage < WORKER_SAYS_BYE && self->hello_sent && now_ns >= self->pulse_ns)
        say_pulse(self, now_ns);
    if (self->ending)
        return worker_end_step(self, now_ns, wake_ns);
    watch_master(self, now_ns, wake_ns);
    self->step_ns = now_ns;
    worker_removals_step(self);
    worker_memory_step(self, now_ns);
    worker_losers_step(self);
    if (now_ns >= self->printed.due_ns)
        worker_printed_write(self, now_ns);
    bool any = worker_pool_step(self);
    if (any)
        self->news_ns = now_ns;
    if (self->set_up)
        any |= data_step(self, now_ns, wake_ns);
    any |= worker_feed(self);
    any |= self->commands && worker_commands_step(self->commands, now_ns, wake_ns);
    any |= worker_parts_step(self);
    any |= worker_exits_step(self);
    any |= talk_step(self, now_ns, wake_ns);
    return any;
}

uint64_t trm_worker_idle_ns(const trm_worker *self, uint64_t now_ns)
{
    for (uint32_t i = 0; self->pool && i < self->executors; i++)
        if (!trm_pool_queued(self->pool, i))
            return now_ns - self->news_ns;
    return UINT64_MAX;
}

bool trm_worker_shuffles(const trm_worker *self)
{
    return self->step_ns < self->shuffles_until_ns;
}

bool trm_worker_only_computes(const trm_worker *self)
{
    if (!self->pool || !self->metadata.has_driver || trm_worker_shuffles(self))
        return false;
    return trm_worker_idle_ns(self, self->step_ns) == UINT64_MAX;
}

unsigned trm_worker_fds(const trm_worker *self, int *out, unsigned max)
{
    unsigned count = self->pool ? trm_pool_fds(self->pool, out, max) : 0;
    if (count < max && trm_background_fd(self->background) >= 0)
        out[count++] = trm_background_fd(self->background);
    return count;
}
