/* A real worker whose master, peers, pool and clock the test plays by hand. What the worker does is logged as
 * text, by type of frame; attempts are written TASK.ATTEMPT. Its allocations and file calls can fail, and
 * none may be left at the end. Included by one file per program, after config.h; link with
 * $(hand_worker_ldflags).
 *
 *     maps 0 to 2 ══▶ reduces 100 to 123, of which 104 and 105 prefer this rank; nobody reads maps 3 to 99 */
#ifndef TRM_TESTS_SUPPORT_HAND_WORKER_H
#define TRM_TESTS_SUPPORT_HAND_WORKER_H

#include "workers/worker/worker_self.h"

#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "tests/support/temp_tree.h"
#include "tests/support/sim_tasks.h"

#include <dirent.h>
#include <setjmp.h>
#include <stddef.h>

#include <cmocka.h>

#define EPOCH 5u
#define PARTITIONS 24u
#define EXECUTORS 2u
#define EVENTS_MAX 512u
#define FETCHES_MAX 1024u
#define COUNT(array) (sizeof(array) / sizeof *(array))
enum { FAR = 1, OWN, NEAR, OTHER_FAR, RANKS = 12, EMPTY = 99 };
enum { SUBMITTED = TRM_WIRE_TYPE_MAX + 1, POOL, ABANDONED, LOGS }; /* logs beside those of frames */

struct trm_pool {
    trm_order queue[EXECUTORS][TRM_POOL_QUEUE_MAX], lost[TRM_POOL_QUEUE_MAX];
    unsigned queued[EXECUTORS], events_at, events_end, stops;
    trm_pool_event events[EVENTS_MAX];
    bool ready[EXECUTORS], set_up, is_gone;
    trm_status setup_status;
    trm_blocked blocked; /* without text: no call hangs */
};

typedef struct request {
    uint32_t to;
    trm_fetch fetch;
} request;

static struct {
    temp_tree tree;
    char store[600];
    trm_spec spec;
    trm_metadata metadata;
    trm_setup setup;
    trm_peer peers[RANKS];
    trm_fs_ops ops;
    trm_fs fs;
    trm_transport transport;
    trm_background *background;
    trm_pool pool;
    trm_worker *worker;
    uint32_t master;
    uint64_t term, now_ns, wake_ns;
    trm_writer frame;

    /* Faults. */
    bool disk_hangs, disk_is_tight, disk_is_full, master_is_silent;
    int room[RANKS]; /* frames that the transport still takes; -1: any number */
    unsigned refused_type;
    unsigned allocation_fails, file_call_fails; /* the n-th from now on; 0: none */
    bool inside;                                /* the worker's code is running */
    long allocations, open_files;

    /* What the worker did. */
    char log[LOGS][1024], text[TRM_TEXT_BYTES_MAX + 1]; /* `text`: of the last report or HELLO's bindings */
    unsigned items[LOGS], frames[LOGS];
    trm_hello hello;
    trm_report report;
    trm_pulse pulse;
    trm_blocked blocked;
    trm_block block;
    trm_copied copied;
    request fetches[FETCHES_MAX]; /* not answered yet */
    unsigned fetches_count;
} w;

__attribute__((format(printf, 2, 3))) static inline void note(unsigned log, const char *format, ...)
{
    size_t len = strlen(w.log[log]);
    va_list args;
    w.items[log]++;
    if (len > sizeof w.log[log] / 2)
        return;
    if (len)
        w.log[log][len++] = ' ';
    va_start(args, format);
    vsnprintf(w.log[log] + len, sizeof w.log[log] - len, format, args);
    va_end(args);
}

/* Clears a log, and returns how many items it had. */
static inline unsigned taken(unsigned log)
{
    unsigned items = w.items[log];
    w.items[log] = w.frames[log] = 0;
    w.log[log][0] = 0;
    return items;
}

#define expect(which, text) (assert_string_equal(w.log[which], text), (void)taken(which))

/* ---- Memory and files ---------------------------------------------------------------------------- */

#define WRAP(type, name, ...)                                                                                \
    type __real_##name(__VA_ARGS__), __wrap_##name(__VA_ARGS__);                                             \
    type __wrap_##name(__VA_ARGS__)

static inline bool strikes(unsigned *countdown)
{
    return w.inside && *countdown && !--*countdown;
}

static inline bool allocates(bool is_new)
{
    if (strikes(&w.allocation_fails))
        return false;
    w.allocations += is_new;
    return true;
}

WRAP(void, free, void *old)
{
    w.allocations -= old != NULL;
    __real_free(old);
}

typedef void *memory;

WRAP(memory, malloc, size_t bytes)
{
    return allocates(true) ? __real_malloc(bytes) : NULL;
}

WRAP(memory, calloc, size_t count, size_t bytes)
{
    return allocates(true) ? __real_calloc(count, bytes) : NULL;
}

WRAP(memory, realloc, void *old, size_t bytes)
{
    return allocates(!old) ? __real_realloc(old, bytes) : NULL;
}

WRAP(memory, strdup, const char *text)
{
    return allocates(true) ? __real_strdup(text) : NULL;
}

WRAP(bool, trm_scratch_is_tight, const char *path)
{
    assert_string_equal(path, w.store);
    return w.disk_is_tight;
}

WRAP(void, trm_scratch_abandon, const char *runs)
{
    note(ABANDONED, "%s", strrchr(runs, '/') + 1);
}

#define FILE_CALL(call, ...)                                                                                 \
    (strikes(&w.file_call_fails) ? trm_err_set(err, TRM_EIO, "bad disk")                                     \
                                 : trm_fs_posix()->ops->call(__VA_ARGS__, err))

static inline trm_status disk_open(trm_fs *fs, const char *path, int flags, trm_file **out, trm_err *err)
{
    trm_status status = FILE_CALL(open, fs, path, flags, out);
    w.open_files += status == TRM_OK;
    return status;
}

static inline void disk_close(trm_file *file)
{
    w.open_files -= file != NULL;
    trm_fs_posix()->ops->close(file);
}

static inline trm_status disk_read(trm_file *file, uint64_t at, void *out, size_t len, size_t *got,
                                   trm_err *err)
{
    return FILE_CALL(read_at, file, at, out, len, got);
}

static inline trm_status disk_write(trm_file *file, uint64_t at, const void *bytes, size_t len, trm_err *err)
{
    return w.disk_is_full ? trm_err_set(err, TRM_ENOSPACE, "full disk")
                          : FILE_CALL(write_at, file, at, bytes, len);
}

static inline trm_status disk_size(trm_file *file, uint64_t *out, trm_err *err)
{
    return FILE_CALL(size, file, out);
}

static inline trm_status disk_rename(trm_fs *fs, const char *from, const char *to, trm_err *err)
{
    return FILE_CALL(rename, fs, from, to);
}

static inline trm_status disk_link(trm_fs *fs, const char *from, const char *to, trm_err *err)
{
    return FILE_CALL(link, fs, from, to);
}

static inline uint64_t no_delay(void *context)
{
    return 0;
}

/* The sorted names in a directory of the tree. */
static inline const char *files_in(const char *dir)
{
    static char text[8192];
    struct dirent **names;
    int count = scandir(temp_tree_name(&w.tree, "%s", dir), &names, NULL, alphasort);
    assert_in_range(count, 2, 200);
    text[0] = 0;
    for (int i = 0; i < count; i++) {
        if (names[i]->d_name[0] != '.')
            strcat(strcat(text, text[0] ? " " : ""), names[i]->d_name);
        __real_free(names[i]);
    }
    __real_free(names);
    return text;
}

#define expect_files(text) assert_string_equal(files_in("own"), text)

/* ---- The pool: linked in place of the real one ---------------------------------------------------- */

unsigned trm_pool_executors(const trm_pool *self)
{
    return EXECUTORS;
}

uint64_t trm_pool_executor_memory_bytes(const trm_pool *self)
{
    return 4711;
}

const char *trm_pool_bindings(const trm_pool *self)
{
    return "two cores";
}

struct trm_shared_lists *trm_pool_lists(const trm_pool *self)
{
    return NULL; /* so every list is a file */
}

const char *trm_pool_run_store(const trm_pool *self)
{
    return w.store;
}

struct trm_run_pool *trm_pool_runs(const trm_pool *self)
{
    return NULL;
}

void trm_pool_wake(trm_pool *self, unsigned count) {}

void trm_pool_keep_scratch(trm_pool *self, bool keep)
{
    note(POOL, keep ? "keep" : "release");
}

void trm_pool_update(trm_pool *self)
{
    note(POOL, "update");
}

trm_status trm_pool_setup(trm_pool *self, const trm_setup *setup, uint64_t epoch)
{
    assert_int_equal(epoch, EPOCH);
    note(POOL, "setup");
    self->set_up = self->setup_status == TRM_OK;
    return self->setup_status;
}

trm_status trm_pool_submit(trm_pool *self, uint32_t executor, const trm_order *orders, unsigned count)
{
    assert_in_range(self->queued[executor] + count, 1, TRM_POOL_QUEUE_MAX);
    if (!self->ready[executor] || !self->set_up)
        return TRM_AGAIN;
    for (unsigned i = 0; i < count; i++) {
        self->queue[executor][self->queued[executor]++] = orders[i];
        note(SUBMITTED, "%u.%u", orders[i].task, orders[i].attempt);
    }
    return TRM_OK;
}

unsigned trm_pool_queued(const trm_pool *self, uint32_t executor)
{
    return self->queued[executor];
}

void trm_pool_displace(trm_pool *self, unsigned executor)
{
    abort(); /* there is no queue here */
}

void trm_pool_lease(trm_pool *self, uint64_t until_ns)
{
    abort();
}

bool trm_pool_cancel(trm_pool *self, const trm_order *order)
{
    note(POOL, "cancel %u.%u", order->task, order->attempt);
    return true;
}

bool trm_pool_retire(trm_pool *self, trm_err *trouble)
{
    return true;
}

trm_status trm_pool_next(trm_pool *self, trm_pool_event *out)
{
    if (self->events_at == self->events_end)
        return self->is_gone ? TRM_EPEER : TRM_AGAIN;
    *out = self->events[self->events_at++ % EVENTS_MAX];
    trm_order *queue = self->queue[out->executor];
    unsigned *queued = &self->queued[out->executor];
    if (out->kind == TRM_POOL_REPORT) {
        assert_true(*queued);
        out->report.task = queue->task;
        out->report.attempt = queue->attempt;
        memmove(queue, queue + 1, --*queued * sizeof *queue);
        return TRM_OK;
    }
    self->ready[out->executor] = out->status == TRM_OK;
    out->metadata = out->status == TRM_OK ? &w.metadata : NULL;
    out->last_words = out->last_words ? out->last_words : "";
    out->lost = memcpy(self->lost, queue, sizeof self->lost);
    out->lost_count = *queued;
    *queued = 0;
    return TRM_OK;
}

unsigned trm_pool_fds(const trm_pool *self, int *out, unsigned max)
{
    *out = 77;
    return 1;
}

void trm_pool_progress(const trm_pool *self, uint64_t *bytes_in, uint64_t *records_in, uint32_t *running)
{
    *bytes_in = 900;
    *records_in = 30;
    *running = !!self->queued[0] + !!self->queued[1];
}

struct trm_channel *trm_pool_channel(const trm_pool *self, uint32_t executor)
{
    return NULL;
}

void trm_pool_set_link(trm_pool *self, uint64_t bytes_s)
{
    assert_true(bytes_s > 0);
}

bool trm_pool_begun(const trm_pool *self, uint32_t executor, uint64_t now_ns, trm_begun *out)
{
    *out = (trm_begun){.task = self->queue[executor]->task, .attempt = self->queue[executor]->attempt};
    return self->queued[executor];
}

bool trm_pool_blocked(const trm_pool *self, const trm_file_observer *observer, trm_blocked *out)
{
    if (self->blocked.text[0])
        *out = self->blocked;
    return self->blocked.text[0];
}

void trm_pool_stop(trm_pool *self, uint64_t grace_ms)
{
    if (!self)
        return;
    self->stops++;
    note(POOL, "stop");
}

/* ---- Frames from the worker ------------------------------------------------------------------------ */

static inline const char *name_of(uint32_t status)
{
    return trm_status_name((trm_status)status) + strlen("TRM_");
}

static inline void hear_item(unsigned type, uint32_t to, trm_reader *in)
{
    trm_order order;
    trm_output_at at;
    trm_begun begun;
    trm_fetch fetch;
    switch (type) {
    case TRM_WIRE_HELLO:
        trm_hello_decode(&w.hello, in);
        snprintf(w.text, sizeof w.text, "%.*s", (int)w.hello.bindings_len, w.hello.bindings);
        note(type, "%s", name_of(w.hello.status));
        break;
    case TRM_WIRE_RESYNC:
        trm_order_decode(&order, in);
        note(type, "%u.%u", order.task, order.attempt);
        break;
    case TRM_WIRE_REPORT:
        trm_report_decode(&w.report, in);
        snprintf(w.text, sizeof w.text, "%.*s", (int)w.report.text_len, w.report.text);
        note(type, "%u.%u:%s", w.report.task, w.report.attempt, name_of(w.report.status));
        break;
    case TRM_WIRE_PULSE:
        trm_begun_decode(&begun, in);
        note(type, "%u.%u", begun.task, begun.attempt);
        break;
    case TRM_WIRE_COPIED:
        trm_copied_decode(&w.copied, in);
        note(type, "%u.%u:%s", w.copied.task, w.copied.attempt, name_of(w.copied.status));
        break;
    case TRM_WIRE_FETCH:
        trm_fetch_decode(&fetch, in);
        assert_true(w.fetches_count < FETCHES_MAX);
        w.fetches[w.fetches_count++] = (request){to, fetch};
        note(type, "%u.%u[%u,%u)@%u", fetch.task, fetch.attempt, fetch.first, fetch.last, to);
        break;
    case TRM_WIRE_BLOCK:
        trm_block_decode(&w.block, in);
        note(type, "%u.%u:%s@%u", w.block.task, w.block.attempt, name_of(w.block.status), to);
        break;
    default: /* LOST, RECOVERED */
        trm_output_at_decode(&at, in);
        note(type, "%u.%u@%u", at.task, at.attempt, at.rank);
    }
    assert_true(trm_reader_ok(in));
}

static inline trm_status hear(trm_transport *self, uint32_t to, const void *bytes, size_t len)
{
    trm_wire_header header;
    trm_reader in;
    trm_resync resync = {0};
    trm_recovered recovered = {0};
    assert_true(len <= TRM_MESSAGE_BYTES_MAX && to < RANKS);
    assert_int_equal(trm_wire_open(bytes, len, &header, &in), TRM_OK);
    if (!w.room[to] || header.type == w.refused_type)
        return TRM_AGAIN;
    w.room[to] -= w.room[to] > 0;
    w.frames[header.type]++;
    assert_true(to == w.master || header.type == TRM_WIRE_FETCH || header.type == TRM_WIRE_BLOCK);
    assert_true(!header.epoch || (header.epoch == EPOCH && header.term == w.term));
    if (header.type == TRM_WIRE_RESYNC)
        trm_resync_decode(&resync, &in);
    else if (header.type == TRM_WIRE_RECOVERED)
        trm_recovered_decode(&recovered, &in);
    else if (header.type == TRM_WIRE_PULSE)
        trm_pulse_decode(&w.pulse, &in);
    if (header.type == TRM_WIRE_PULSE && w.pulse.blocked)
        trm_blocked_decode(&w.blocked, &in);
    while (trm_reader_left(&in))
        hear_item(header.type, to, &in);
    if (resync.last || recovered.last || header.type == TRM_WIRE_BYE)
        note(header.type, "end");
    return TRM_OK;
}

static inline size_t pending_bytes(trm_transport *self, uint32_t to)
{
    return w.room[to] ? 0 : 4u << 20;
}

/* ---- Playing ---------------------------------------------------------------------------------------- */

static inline bool step(void)
{
    w.wake_ns = UINT64_MAX;
    w.inside = true;
    trm_blocking_forbid(true);
    bool any = trm_worker_step(w.worker, w.now_ns, &w.wake_ns);
    trm_blocking_forbid(false);
    any |= !w.disk_hangs && trm_background_turn(w.background, w.now_ns, &w.wake_ns);
    w.inside = false;
    return any;
}

/* Steps until the control loop would sleep. No time passes, so no retry can hide a fault. */
static inline void settle(void)
{
    for (unsigned steps = 0, idle = 0; idle < 2; steps++) {
        assert_true(steps < 10000);
        idle = step() ? 0 : idle + 1;
    }
}

/* Delivers the body in w.frame. */
static inline void deliver(uint32_t from, trm_wire_type type, uint64_t epoch, uint64_t term)
{
    trm_reader body;
    trm_reader_init(&body, w.frame.len ? w.frame.data : (const uint8_t *)"", w.frame.len);
    w.inside = true;
    trm_worker_receive(w.worker, from,
                       &(trm_wire_header){.type = (uint8_t)type, .epoch = epoch, .term = term}, &body,
                       w.now_ns);
    w.inside = false;
    trm_writer_reset(&w.frame);
}

static inline void say(trm_wire_type type)
{
    deliver(w.master, type, EPOCH, w.term);
    settle();
}

static inline void pass_ms(unsigned ms)
{
    for (unsigned part; ms; ms -= part) {
        part = ms < PAUSE_MS ? ms : PAUSE_MS;
        w.now_ns += part * TRM_NS_PER_MS;
        deliver(w.master_is_silent ? NEAR : w.master, TRM_WIRE_LEADS, EPOCH, w.term);
        settle();
    }
}

static inline void put_attempts(const char *list)
{
    trm_order order = {0};
    for (int len; sscanf(list, "%u.%u%n", &order.task, &order.attempt, &len) == 2; list += len)
        trm_order_encode(&order, &w.frame);
}

static inline void tell(trm_wire_type type, const char *attempts)
{
    put_attempts(attempts);
    say(type);
}

/* Attempts 0 to count - 1 of a task. */
static inline void tell_many(trm_wire_type type, uint32_t task, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        trm_order_encode(&(trm_order){.task = task, .attempt = i}, &w.frame);
    say(type);
}

static inline void say_setup(void)
{
    w.setup.drops_runs = true;
    trm_stage_set_clear(&w.setup.kept);
    for (uint32_t i = 0; i < w.setup.stages.count; i++)
        if (!w.setup.stages.at[i].is_gone)
            trm_stage_set_add(&w.setup.kept, i);
    trm_setup_encode(&w.setup, &w.frame);
    say(TRM_WIRE_SETUP);
}

static inline void say_output(uint32_t task, uint32_t attempt, uint32_t rank)
{
    trm_output_at_encode(&(trm_output_at){task, attempt, rank == EMPTY ? FAR : rank, rank == EMPTY},
                         &w.frame);
    say(TRM_WIRE_OUTPUTS);
}

/* Completes the reduces' input: 0.7 is on `rank`, the other maps emitted nothing. */
static inline void say_outputs(uint32_t rank)
{
    for (uint32_t task = 0; task < 3; task++)
        say_output(task, 7, task ? EMPTY : rank);
}

static inline void say_recover(const char *dir, uint64_t epoch)
{
    trm_store store = {.epoch = epoch};
    strcpy(store.path, temp_tree_name(&w.tree, "%s", dir));
    trm_store_encode(&store, &w.frame);
    say(TRM_WIRE_RECOVER);
}

static inline void elect(uint32_t master)
{
    w.master = master;
    trm_worker_set_master(w.worker, master, EPOCH, ++w.term);
    settle();
}

static inline void happen(trm_pool_event event)
{
    assert_true(w.pool.events_end - w.pool.events_at < EVENTS_MAX);
    w.pool.events[w.pool.events_end++ % EVENTS_MAX] = event;
    settle();
}

#define ready(...) happen((trm_pool_event){.kind = TRM_POOL_READY, .executor = __VA_ARGS__})
#define die(...) happen((trm_pool_event){.kind = TRM_POOL_DIED, .executor = __VA_ARGS__})
/* Reports the executor's first order; the arguments are the status and further fields of the report. */
#define finish(which, ...)                                                                                   \
    happen((trm_pool_event){.kind = TRM_POOL_REPORT, .executor = which, .report = {.status = __VA_ARGS__}})

/* Answers the oldest FETCH from a slice of `total` bytes, with at most `most` of them. */
static inline void answer(trm_status status, const void *slice, uint64_t total, uint32_t most)
{
    assert_true(w.fetches_count);
    request asked = w.fetches[0];
    const trm_fetch *of = &asked.fetch;
    memmove(w.fetches, w.fetches + 1, --w.fetches_count * sizeof asked);
    assert_true(status != TRM_OK || of->offset < total);
    most = most < of->bytes ? most : of->bytes;
    most = most < total - of->offset ? most : (uint32_t)(total - of->offset);
    trm_block_encode(&(trm_block){of->task, of->attempt, of->first, of->last, status, 0, of->offset, total,
                                  (const uint8_t *)slice + of->offset, most, 0, 0, 0, 0, 0},
                     &w.frame);
    deliver(asked.to, TRM_WIRE_BLOCK, EPOCH, 0); /* peers need not know the same term */
    settle();
}

static inline void answer_all(void)
{
    while (w.fetches_count)
        answer(TRM_OK, "a slice", 7, 7);
}

static inline void prepare(void)
{
    static const trm_transport_ops transport = {.send = hear, .pending_bytes = pending_bytes};
    memset(&w, 0, sizeof w);
    memset(w.room, -1, sizeof w.room);
    trm_diag_configure(TRM_DIAG_ERROR, -1);
    temp_tree_init(&w.tree);
    strcpy(w.store, temp_tree_dir(&w.tree, "own"));
    w.spec.output_dir = w.tree.path;
    w.metadata = sim_metadata("by_hand", 2);
    w.term = 3;
    w.now_ns = 1000 * TRM_NS_PER_S;
    w.transport = (trm_transport){&transport, OWN, RANKS};
    w.ops = *trm_fs_posix()->ops;
    w.ops.open = disk_open;
    w.ops.close = disk_close;
    w.ops.read_at = disk_read;
    w.ops.write_at = disk_write;
    w.ops.size = disk_size;
    w.ops.rename = disk_rename;
    w.ops.link = disk_link;
    w.fs.ops = &w.ops;
    for (uint32_t i = 0; i < RANKS; i++)
        w.peers[i].rank = i;
    strcpy(w.peers[OWN].run_store, w.store);
    strcpy(w.peers[NEAR].run_store, "/near");
    w.setup = (trm_setup){
        .plan_crc = 1, .ranks = RANKS, .hosts = 2, .peers_count = RANKS, .peers = w.peers, .stages.count = 3};
    static trm_stage stage[8];
    w.setup.stages.at = stage;
    stage[0] = (trm_stage){.kind = TRM_STAGE_MAP, .end = 3, .partitions = PARTITIONS};
    stage[1] = (trm_stage){.kind = TRM_STAGE_MAP, .begin = 3, .end = 100, .partitions = 2 * PARTITIONS};
    stage[2] = (trm_stage){.kind = TRM_STAGE_REDUCE, .edges = 1, .begin = 100, .end = 100 + PARTITIONS};
    assert_int_equal(trm_background_create_stepped(&w.background, no_delay, NULL, NULL), TRM_OK);
}

static inline trm_status create(void)
{
    w.inside = true;
    trm_status status =
        trm_worker_create(&w.worker, &w.spec, &w.fs, w.background, &w.transport, &w.pool, TRM_OK, "", NULL);
    w.inside = false;
    return status;
}

/* Fixture: a worker that has heard from nobody. */
static inline int created(void **state)
{
    prepare();
    return create();
}

static inline void join(void)
{
    ready(0);
    ready(1);
    say_setup();
    expect(TRM_WIRE_HELLO, "OK");
    expect(TRM_WIRE_RESYNC, "end");
    expect(POOL, "setup");
}

/* Fixture: a worker that waits for orders. */
static inline int joined(void **state)
{
    assert_int_equal(created(state), TRM_OK);
    join();
    return 0;
}

static inline int destroyed(void **state)
{
    trm_worker_destroy(w.worker);
    trm_writer_close(&w.frame);
    assert_int_equal(w.pool.stops, 1);
    assert_int_equal(w.open_files, 0);
    assert_int_equal(w.allocations, 0);
    temp_tree_close(&w.tree);
    return 0;
}

#define TEST(fixture, name) cmocka_unit_test_setup_teardown(name, fixture, destroyed)

#endif
