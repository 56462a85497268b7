/* A master that is driven by hand: a test says what ranks say, and sees what they are ordered. One world a
 * program; included by the tests of what the master decides, after config.h. */
#ifndef TRM_TESTS_SUPPORT_HAND_MASTER_H
#define TRM_TESTS_SUPPORT_HAND_MASTER_H

#include "jobs/model/names.h"
#include "runtime/base/clock.h"
#include "scheduler/master/master.h"
#include "tests/support/fs_mem.h"
#include "tests/support/one_job.h"
#include "tests/support/replog_mem.h"
#include "tests/support/sim_tasks.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#define MS TRM_NS_PER_MS
#define RANKS 2u
#define STORES_MAX 512u
#ifndef RANKS_MAX /* a test may have more */
#define RANKS_MAX 512u
#endif
#ifndef ORDERS_MAX /* a test may have more */
#define ORDERS_MAX 256u
#endif
#ifndef IN_MASTER /* a test may want to know when the master's code runs */
#define IN_MASTER(runs)
#endif
#define PAUSE_MS 200u /* longer than a rank that has refused an order is left alone */
#define SET_UP_MS 100u
#define BEGIN_S 3600u /* on a machine that has just been started a time that was never set looks recent */
#define KILLER 7u     /* the record at which kernels die */

typedef struct given {
    uint32_t to;
    bool cancelled, recalled, done; /* … since */
    bool forgotten;                 /* its rank need not keep what became of it */
    bool as_probe;                  /* as it was asked back */
    uint64_t began_ns;              /* 0: it has not begun, as far as was said */
    uint64_t run_bytes;             /* what it reads, as its pulses say */
    trm_order order;
    trm_stage_kind kind; /* of its task … */
    uint32_t number;     /* … and its number among those */
    uint64_t listed;     /* skips, as bits */
    bool shows_life, has_own_files;
} given;

typedef struct asked { /* COPY */
    uint32_t to;
    trm_copy at;
} asked;

typedef struct adopting { /* RECOVER */
    uint32_t to;
    trm_store store;
} adopting;

typedef struct world {
    uint32_t ranks, hosts;
    bool one_path;  /* all run stores are called the same, each on its host */
    bool storeless; /* the last rank does not say where its runs are */
    trm_spec spec;
    trm_metadata metadata;
    trm_submission submission;
    trm_fs *fs;
    trm_background *background; /* NULL: the master waits for files */
    trm_log_disk *disk;
    trm_replog *log;
    uint32_t blocked_task; /* named by pulses that say `blocked` */
    bool may_return;       /* … and what they say of their call */
    bool has_saved;        /* what pulses say of each attempt that runs */
    trm_replica replica;
    trm_master *master;
    uint64_t now_ns, term;
    given given[ORDERS_MAX]; /* all that was ordered, in order */
    unsigned count;
    unsigned runs[RANKS_MAX]; /* how many of what it was ordered the rank says to run, the oldest ones */
    asked asked[ORDERS_MAX];  /* all that was to be copied, in order */
    unsigned asked_count;
    adopting adopting[STORES_MAX]; /* stores that were to be taken over, in order */
    unsigned adopting_count;
    trm_output_at outputs[ORDERS_MAX]; /* as told last, by task */
    bool dead[RANKS_MAX], set_up[RANKS_MAX];
    unsigned setups, setups_max; /* SETUPs of this step; of any */
    uint32_t full_below;         /* ranks whose queues take no SETUP */
    bool failed;                 /* END says so … */
    bool keeps_runs;             /* … and that runs are to be kept */
    uint32_t full;               /* 1 + a rank whose queue takes nothing; 0: none */
    unsigned told;               /* outputs in OUTPUTS to all ranks */
    trm_end end;                 /* as said last; its exit code is UINT32_MAX before */
    /* sees each frame first, and may refuse it; NULL: none does */
    bool (*takes)(uint32_t to, uint8_t type, trm_reader body);
    bool (*is_voter)(void *context, uint32_t rank);
    uint32_t leader;
    bool may_be_followed;
    unsigned latest[ORDERS_MAX], earlier[ORDERS_MAX]; /* chain `given` by task: 1 + an index, or 0 */
} world;

/* ---- Messages ---------------------------------------------------------------------------------- */

static inline void take_order(world *self, uint32_t to, uint8_t type, const trm_order *order)
{
    if (!self->count) /* a test has cleared the list */
        memset(self->latest, 0, sizeof self->latest);
    unsigned *latest = &self->latest[order->task % ORDERS_MAX];
    if (type == TRM_WIRE_ORDER) {
        assert_true(self->count < ORDERS_MAX);
        const trm_stages *stages = &self->replica.table.jobs[0]->stages;
        self->earlier[self->count] = *latest;
        *latest = self->count + 1;
        self->given[self->count++] =
            (given){.to = to,
                    .order = *order,
                    .kind = (trm_stage_kind)stages->at[trm_stages_find(stages, order->task)].kind,
                    .number = trm_stages_number(stages, order->task)};
        return;
    }
    for (unsigned i = *latest; i; i = self->earlier[i - 1]) {
        given *at = &self->given[i - 1];
        if (at->to != to || at->order.task != order->task || at->order.attempt != order->attempt)
            continue;
        if (type == TRM_WIRE_ACK) {
            at->forgotten = true;
            continue;
        }
        assert_false(at->recalled && type == TRM_WIRE_RECALL); /* once is enough */
        at->as_probe = order->probe;
        *(type == TRM_WIRE_RECALL ? &at->recalled : &at->cancelled) = true;
    }
}

static inline trm_status outbox_send(void *context, uint32_t to, const void *frame, size_t len)
{
    trm_wire_header header;
    trm_reader body;
    world *self = context;
    assert_int_equal(trm_wire_open(frame, len, &header, &body), TRM_OK);
    self->term = header.term;
    if (self->full == to + 1 || (self->takes && !self->takes(to, header.type, body)))
        return TRM_AGAIN;
    bool orders = header.type == TRM_WIRE_ORDER || header.type == TRM_WIRE_CANCEL ||
                  header.type == TRM_WIRE_RECALL || header.type == TRM_WIRE_ACK;
    while (orders && trm_reader_left(&body)) {
        trm_order order;
        trm_order_decode(&order, &body);
        assert_true(trm_reader_ok(&body));
        take_order(self, to, header.type, &order);
        for (uint64_t i = 0, record = 0; i < order.listed_skips; i++) {
            record += trm_get_varint(&body);
            self->given[self->count - 1].listed |= 1ull << record;
        }
    }
    self->setups += header.type == TRM_WIRE_SETUP;
    if (header.type == TRM_WIRE_SETUP && to < self->full_below)
        return TRM_AGAIN;
    self->set_up[to] |= header.type == TRM_WIRE_SETUP;
    while (header.type == TRM_WIRE_OUTPUTS && trm_reader_left(&body)) {
        trm_output_at at;
        trm_output_at_decode(&at, &body);
        assert_true(trm_reader_ok(&body) && at.task < ORDERS_MAX);
        self->outputs[at.task] = at;
        self->told++;
    }
    if (header.type == TRM_WIRE_END) {
        trm_end_decode(&self->end, &body);
        assert_true(trm_reader_done(&body));
        self->failed |= self->end.exit_code == 1;
        self->keeps_runs = self->end.keep_runs;
    }
    while (header.type == TRM_WIRE_RECOVER && trm_reader_left(&body)) {
        assert_true(self->adopting_count < STORES_MAX);
        adopting *added = &self->adopting[self->adopting_count++];
        added->to = to;
        trm_store_decode(&added->store, &body);
        assert_true(trm_reader_ok(&body));
    }
    while (header.type == TRM_WIRE_COPY && trm_reader_left(&body)) {
        asked *added = &self->asked[self->asked_count++];
        assert_true(self->asked_count < ORDERS_MAX);
        added->to = to;
        trm_copy_decode(&added->at, &body);
        assert_true(trm_reader_ok(&body));
    }
    return TRM_OK;
}

static inline void hear(world *self, uint32_t from, trm_wire_type type, const trm_writer *encoded)
{
    trm_wire_header header = {
        .type = (uint8_t)type, .epoch = trm_master_epoch(self->master), .term = self->term};
    trm_reader body;
    trm_reader_init(&body, encoded->data, encoded->len);
    IN_MASTER(true);
    trm_master_receive(self->master, from, &header, &body, self->now_ns);
    IN_MASTER(false);
}

static inline void say_hello(world *self, uint32_t from, uint32_t executors)
{
    static trm_hello hello;
    trm_writer body = {0};
    hello = (trm_hello){.pid = 100 + from, .executors = executors, .metadata = self->metadata};
    snprintf(hello.host, sizeof hello.host, "host%u", from % self->hosts);
    if (!self->storeless || from + 1 < self->ranks)
        snprintf(hello.run_store, sizeof hello.run_store, "/scratch/%u", self->one_path ? 0 : from);
    trm_hello_encode(&hello, &body);
    hear(self, from, TRM_WIRE_HELLO, &body);
    trm_writer_close(&body);
}

/* It holds that attempt alone; NULL: nothing. */
static inline void say_holds(world *self, uint32_t from, const trm_order *held)
{
    trm_writer body = {0};
    trm_resync_encode(&(trm_resync){.last = true}, &body);
    if (held)
        trm_order_encode(held, &body);
    hear(self, from, TRM_WIRE_RESYNC, &body);
    trm_writer_close(&body);
}

static inline void say_pulse_of(world *self, uint32_t from, const trm_pulse *pulse)
{
    trm_writer body = {0};
    trm_pulse_encode(pulse, &body);
    if (pulse->blocked)
        trm_blocked_encode(&(trm_blocked){self->blocked_task, self->may_return, "a call hangs"}, &body);
    for (unsigned i = 0, runs = 0; i < self->count && runs < self->runs[from]; i++) {
        given *at = &self->given[i];
        if (at->to != from || at->done || at->cancelled)
            continue;
        if (!at->began_ns)
            at->began_ns = self->now_ns;
        trm_begun begun = {.task = at->order.task,
                           .attempt = at->order.attempt,
                           .ms = (uint32_t)((self->now_ns - at->began_ns) / MS),
                           .run_bytes = at->run_bytes,
                           .has_saved = self->has_saved};
        begun.idle_ms = at->shows_life ? 0 : begun.ms;
        begun.has_own_files = at->has_own_files;
        trm_begun_encode(&begun, &body);
        runs++;
    }
    hear(self, from, TRM_WIRE_PULSE, &body);
    trm_writer_close(&body);
}

static inline void say_pulse(world *self, uint32_t from)
{
    say_pulse_of(self, from, &(trm_pulse){.running = 1});
}

static inline void say_report(world *self, given *of, trm_status status, uint64_t took_ms)
{
    bool dies = (status == TRM_EKERNEL || status == TRM_EREFUSED) && of->kind == TRM_STAGE_MAP;
    trm_writer body = {0};
    uint64_t now_ms = self->now_ns / MS;
    trm_report report = {.task = of->order.task,
                         .attempt = of->order.attempt,
                         .status = status,
                         .probe = of->as_probe,
                         .record = dies ? KILLER + 1 : 0,
                         .started_ms = now_ms - took_ms,
                         .ended_ms = now_ms};
    if (status == TRM_OK && !self->metadata.map_only && !of->as_probe) {
        report.output[0].bytes = 100;
        report.output[0].records = 1;
        report.output[0].crc = of->kind == TRM_STAGE_SPLIT;
    }
    of->done = true;
    trm_report_encode(&report, &body);
    hear(self, of->to, TRM_WIRE_REPORT, &body);
    trm_writer_close(&body);
}

static inline void say_copied(world *self, const asked *of, uint64_t epoch, trm_status status)
{
    trm_writer body = {0};
    trm_copied copied = {.task = of->at.task,
                         .attempt = of->at.attempt,
                         .epoch = epoch,
                         .status = status,
                         .bytes = status == TRM_OK ? 100 : 0};
    trm_copied_encode(&copied, &body);
    hear(self, of->to, TRM_WIRE_COPIED, &body);
    trm_writer_close(&body);
}

/* As it was told where it is; then the master decides. */
static inline void say_lost(world *self, uint32_t from, const trm_output_at *at)
{
    trm_writer body = {0};
    trm_output_at_encode(at, &body);
    hear(self, from, TRM_WIRE_LOST, &body);
    trm_writer_close(&body);
}

static inline void say_resync(world *self, uint32_t from)
{
    say_holds(self, from, NULL);
}

/* It has taken the store over, and found `count` runs in it. */
static inline void say_recovered(world *self, const adopting *of, const trm_output_at *found, unsigned count)
{
    trm_writer body = {0};
    trm_recovered_encode(&(trm_recovered){.store = of->store, .last = true}, &body);
    for (unsigned i = 0; i < count; i++)
        trm_output_at_encode(&found[i], &body);
    hear(self, of->to, TRM_WIRE_RECOVERED, &body);
    trm_writer_close(&body);
}

/* Time goes on, and everybody says that it lives. */
static inline void wait_ms(world *self, uint64_t ms)
{
    uint64_t end_ns = self->now_ns + ms * MS;
    for (; self->now_ns < end_ns; self->now_ns += 10 * MS) {
        uint64_t wake_ns = UINT64_MAX;
        if (self->now_ns / MS % TRM_PULSE_MS == 0)
            for (uint32_t i = 0; i < self->ranks; i++)
                if (!self->dead[i])
                    say_pulse(self, i);
        for (bool any = true; any;) {
            self->setups = 0;
            any = trm_background_turn(self->background, self->now_ns, &wake_ns);
            any |= trm_master_step(self->master, self->now_ns, self->now_ns / MS, &wake_ns);
            self->setups_max = self->setups > self->setups_max ? self->setups : self->setups_max;
        }
    }
}

/* SETUP has been said, and is answered. */
static inline void resync_all(world *self)
{
    for (uint32_t i = 0; i < self->ranks; i++)
        if (!self->dead[i])
            say_resync(self, i);
    wait_ms(self, SET_UP_MS);
}

/* ---- What was ordered --------------------------------------------------------------------------- */

/* The last order of the task; NULL: it was never ordered. */
static inline given *order_of(world *self, trm_stage_kind kind, uint32_t number)
{
    for (unsigned i = self->count; i-- > 0;)
        if (self->given[i].kind == kind && self->given[i].number == number)
            return &self->given[i];
    return NULL;
}

static inline unsigned orders_of(const world *self, trm_stage_kind kind)
{
    unsigned count = 0;
    for (unsigned i = 0; i < self->count; i++)
        count += self->given[i].kind == kind;
    return count;
}

/* ---- Begin and end -------------------------------------------------------------------------------- */

typedef struct shape {
    uint32_t tasks, partitions;
    bool sorted, one_path, storeless;
    uint32_t ranks, hosts, replicas;
    uint32_t outputs; /* 0: one */
    bool replaces;    /* an old result, which stands until all parts are committed */
    bool two_jobs;    /* the second maps a data set that the first one writes */
} shape;

/* The table of `epoch` goes on; 0: another launch begins. */
static inline void make_master(world *self, uint64_t epoch)
{
    trm_err err = {0};
    self->log = trm_replog_mem_follow(self->disk, 1, MS, MS, 0);
    trm_replog_mem_lead(self->log, self->leader);
    trm_replica_init(&self->replica, self->log);
    trm_master_config config = {.spec = &self->spec,
                                .submission = &self->submission,
                                .fs = self->fs,
                                .background = self->background,
                                .replica = &self->replica,
                                .is_voter = self->is_voter,
                                .may_be_followed = self->may_be_followed,
                                .outbox = {outbox_send, self},
                                .ranks = self->ranks,
                                .epoch = epoch,
                                .seed = 1,
                                .wall_ms = self->now_ns / MS};
    assert_int_equal(trm_master_create(&self->master, &config, &err), TRM_OK);
}

static inline void unmake_master(world *self)
{
    trm_master_destroy(self->master);
    trm_replica_close(&self->replica);
    trm_replog_close(self->log);
}

/* The master dies, and another one follows in the same launch. */
static inline void follow(world *self)
{
    uint64_t epoch = trm_master_epoch(self->master);
    unmake_master(self);
    make_master(self, epoch);
}

static inline world *begin(const shape *of)
{
    static char out[] = "/out", state[] = "/out/.trireme";
    static world whole;
    world *self = &whole;
    trm_err err = {0};
    uint32_t crc;
    memset(self, 0, sizeof *self); /* a compound literal would overflow the stack without optimisation */
    self->now_ns = BEGIN_S * TRM_NS_PER_S;
    self->ranks = of->ranks;
    self->hosts = of->hosts;
    self->one_path = of->one_path;
    self->storeless = of->storeless;
    self->end.exit_code = UINT32_MAX;
    self->spec = (trm_spec){.output_dir = out,
                            .state_dir = state,
                            .scratch_dir = state,
                            .attempts_max = TRM_ATTEMPTS_DEFAULT,
                            .tasks = of->tasks,
                            .partitions = of->partitions,
                            .replicas = of->replicas,
                            .no_checkpoints = true /* these ranks would not answer */};
    self->metadata = sim_metadata("hand", of->outputs ? of->outputs : 1);
    self->metadata.sorted = of->sorted;
    self->metadata.map_only = !of->partitions;
    one_job(&self->metadata);
    if (of->two_jobs) {
        trm_metadata_job *first = &self->metadata.job[0], *second = first + 1;
        *second = *first;
        second->files = 1;
        second->data[0] = first->data_sets = 1;
        first->outputs_count = first->totals_count = 0;
        self->metadata.jobs_count = 2;
    }
    self->fs = trm_fs_mem_create(1);
    self->disk = trm_log_disk_create();
    assert_int_equal(trm_submission_init(&self->submission, &self->spec, &self->metadata,
                                         &(trm_capacity){1, 4, 64u << 20, NULL}, &err),
                     TRM_OK);
    self->submission.replaces = of->replaces;
    assert_int_equal(trm_fs_make_dirs(self->fs, "/out/.trireme/" TRM_ATTEMPTS_NAME, 0, &err), TRM_OK);
    assert_int_equal(trm_fs_make_dirs(self->fs, "/out/.trireme/" TRM_STDERR_NAME, 0, &err), TRM_OK);
    assert_int_equal(trm_plan_save(&self->submission.plan, self->fs, state, &crc, &err), TRM_OK);
    make_master(self, 0);
    return self;
}

static inline void end(world *self)
{
    unmake_master(self);
    trm_background_destroy(self->background, 0);
    trm_log_disk_destroy(self->disk);
    trm_submission_close(&self->submission);
    trm_fs_mem_destroy(self->fs);
}

static inline world *begin_shaped(const shape *of, const uint32_t executors[])
{
    world *self = begin(of);
    wait_ms(self, SET_UP_MS);
    for (uint32_t i = 0; i < self->ranks; i++)
        say_hello(self, i, executors[i]);
    wait_ms(self, SET_UP_MS);
    resync_all(self);
    return self;
}

static inline world *begin_with_ranks(uint32_t tasks, uint32_t partitions, bool sorted,
                                      const uint32_t executors[RANKS])
{
    return begin_shaped(&(shape){.tasks = tasks,
                                 .partitions = partitions,
                                 .sorted = sorted,
                                 .ranks = RANKS,
                                 .hosts = RANKS,
                                 .replicas = 1},
                        executors);
}

/* The ranks of the next launch find what those of the last one have left. */
static inline void launch_again(world *self, uint32_t executors)
{
    static trm_output_at left[ORDERS_MAX];
    unsigned count = 0;
    for (unsigned i = 0; i < self->count; i++)
        if (self->given[i].done)
            left[count++] =
                (trm_output_at){.task = self->given[i].order.task, .attempt = self->given[i].order.attempt};
    unmake_master(self);
    self->count = self->adopting_count = 0;
    self->failed = false;
    make_master(self, 0);
    wait_ms(self, SET_UP_MS);
    for (uint32_t i = 0; i < self->ranks; i++)
        say_hello(self, i, executors);
    wait_ms(self, SET_UP_MS);
    resync_all(self);
    for (unsigned i = 0; i < self->adopting_count; i++)
        say_recovered(self, &self->adopting[i], left, count);
    wait_ms(self, PAUSE_MS);
}

#endif
