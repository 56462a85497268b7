/* workers/worker: what it tells which master, and what it leaves behind. Without a pool it refuses every
 * order, and so has something to report; rank 2 is the worker, ranks 0 and 1 are its masters in turn, played
 * here. */
#include "config.h" /* system extensions, before any header of the system */

#include "workers/worker/worker.h"

#include "jobs/model/stages/placement.h"
#include "runtime/base/clock.h"
#include "tests/support/temp_tree.h"
#include "tests/support/fs_mem.h"
#include "tests/support/sim_tasks.h"
#include "tests/support/transport_mem.h"
#include "workers/executor/pool_self.h"
#include "workers/shuffle/fetch.h"
#include "workers/worker/worker_self.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include <poll.h>
#include <signal.h>
#include <unistd.h>

#define WORKER 2u
#define EPOCH 5u
#define PARTITIONS 4u
#define HEARD_MAX 8u

/* What has come to a master since it was asked last. */
typedef struct heard {
    unsigned hellos, claims, reports;
    unsigned lost, lost_frames;
    bool last;
    trm_order claimed[HEARD_MAX], reported[HEARD_MAX];
    uint32_t status; /* of the last report */
    uint64_t term;
} heard;

typedef struct world {
    trm_spec spec;
    trm_fs *fs;
    trm_transport_net *net;
    trm_worker *worker;
    uint64_t now_ns;
} world;

static void open_world(world *self)
{
    trm_err err;
    *self = (world){.now_ns = TRM_NS_PER_S};
    trm_transport_net_options options = {.ranks = 3, .seed = 1};
    self->fs = trm_fs_mem_create(1);
    self->net = trm_transport_net_create(&options);
    assert_int_equal(trm_worker_create(&self->worker, &self->spec, self->fs, NULL,
                                       trm_transport_net_rank(self->net, WORKER), NULL, TRM_ELAUNCH,
                                       "there is no crew", &err),
                     TRM_OK);
}

static void close_world(world *self)
{
    trm_worker_destroy(self->worker);
    trm_transport_net_destroy(self->net);
    trm_fs_mem_destroy(self->fs);
}

static void note_orders(trm_reader *body, trm_order *out, unsigned *count)
{
    while (trm_reader_left(body)) {
        assert_true(*count < HEARD_MAX);
        trm_order_decode(&out[(*count)++], body);
        assert_true(trm_reader_ok(body));
    }
}

static void note_reports(trm_reader *body, heard *out)
{
    while (trm_reader_left(body)) {
        trm_report report;
        trm_report_decode(&report, body);
        assert_true(trm_reader_ok(body) && out->reports < HEARD_MAX);
        out->status = report.status;
        out->reported[out->reports++] = (trm_order){.task = report.task, .attempt = report.attempt};
    }
}

static void note(const uint8_t *bytes, size_t len, heard *out)
{
    trm_wire_header header;
    trm_reader body;
    trm_resync resync;
    assert_int_equal(trm_wire_open(bytes, len, &header, &body), TRM_OK);
    if (header.type == TRM_WIRE_HELLO) {
        out->hellos++;
    } else if (header.type == TRM_WIRE_RESYNC) {
        assert_int_equal(out->reports, 0); /* reports come behind the claim */
        trm_resync_decode(&resync, &body);
        out->last = resync.last;
        note_orders(&body, out->claimed, &out->claims);
    } else if (header.type == TRM_WIRE_REPORT) {
        note_reports(&body, out);
    } else if (header.type == TRM_WIRE_LOST) {
        out->lost_frames++;
        for (trm_output_at at; trm_reader_left(&body); out->lost++)
            trm_output_at_decode(&at, &body);
        assert_true(trm_reader_done(&body));
    }
    if (header.type != TRM_WIRE_HELLO && header.type != TRM_WIRE_PULSE)
        out->term = header.term;
}

/* The worker takes what was sent to it and does what is due; then `master` listens. */
static heard step(world *self, uint32_t master)
{
    heard out = {0};
    const uint8_t *bytes;
    uint32_t from;
    size_t len;
    uint64_t wake_ns = UINT64_MAX;
    trm_transport *own = trm_transport_net_rank(self->net, WORKER),
                  *other = trm_transport_net_rank(self->net, master);
    self->now_ns += TRM_NS_PER_MS;
    trm_transport_net_set_now(self->net, self->now_ns);
    own->ops->poll(own);
    while (own->ops->receive(own, &from, &bytes, &len) == TRM_OK) {
        trm_wire_header header;
        trm_reader body;
        assert_int_equal(trm_wire_open(bytes, len, &header, &body), TRM_OK);
        trm_worker_receive(self->worker, from, &header, &body, self->now_ns);
    }
    trm_worker_step(self->worker, self->now_ns, &wake_ns);
    other->ops->poll(other);
    while (other->ops->receive(other, &from, &bytes, &len) == TRM_OK)
        note(bytes, len, &out);
    return out;
}

static trm_writer *begin(trm_writer *frame, trm_wire_type type, uint64_t term)
{
    trm_wire_header header = {.type = (uint8_t)type, .epoch = EPOCH, .term = term};
    trm_writer_init(frame);
    trm_wire_begin(frame, &header);
    return frame;
}

static void send(world *self, uint32_t master, trm_writer *frame)
{
    trm_transport *transport = trm_transport_net_rank(self->net, master);
    trm_wire_seal(frame);
    assert_int_equal(transport->ops->send(transport, WORKER, frame->data, frame->len), TRM_OK);
    trm_writer_close(frame);
}

static void say_setup(world *self, uint32_t master, uint64_t term)
{
    trm_writer frame;
    trm_setup setup = {
        .plan_crc = 1,
        .stages = {.count = 2,
                   .at =
                       (trm_stage[]){
                           {.kind = TRM_STAGE_MAP, .end = 100, .partitions = PARTITIONS},
                           {.kind = TRM_STAGE_REDUCE, .edges = 1, .begin = 100, .end = 100 + PARTITIONS}}},
        .ranks = 3,
        .hosts = 1};
    trm_setup_encode(&setup, begin(&frame, TRM_WIRE_SETUP, term));
    send(self, master, &frame);
}

static void say_order(world *self, uint32_t master, trm_wire_type type, uint64_t term, uint32_t task)
{
    trm_writer frame;
    trm_order order = {.task = task};
    trm_order_encode(&order, begin(&frame, type, term));
    send(self, master, &frame);
}

/* HELLO to rank 0, SETUP, an order for task 7, its report; nothing is settled. */
static void begin_with_rank_0(world *self)
{
    open_world(self);
    assert_int_equal(step(self, 0).hellos, 1);
    say_setup(self, 0, 1);
    heard at_first = step(self, 0);
    assert_true(at_first.last && at_first.claims == 0 && at_first.term == 1);
    say_order(self, 0, TRM_WIRE_ORDER, 1, 7);
    heard then = step(self, 0);
    assert_int_equal(then.reports, 1);
    assert_int_equal(then.reported[0].task, 7);
    assert_int_equal(then.status, TRM_EPEER);
}

static void a_report_is_told_to_the_next_master_until_it_is_settled(void **state)
{
    world it;
    begin_with_rank_0(&it);
    assert_int_equal(step(&it, 0).reports, 0); /* once a master */
    trm_worker_set_master(it.worker, 1, EPOCH, 2);
    heard first = step(&it, 1);
    assert_int_equal(first.hellos, 1);
    assert_int_equal(first.reports, 0); /* it has not been set up by that one */
    say_setup(&it, 1, 2);
    heard second = step(&it, 1);
    assert_true(second.last && second.term == 2);
    assert_int_equal(second.claims, 1);
    assert_int_equal(second.claimed[0].task, 7);
    assert_int_equal(second.reports, 1);
    assert_int_equal(second.reported[0].task, 7);
    say_order(&it, 1, TRM_WIRE_ACK, 2, 7);
    step(&it, 1);
    say_setup(&it, 1, 2);
    heard third = step(&it, 1);
    assert_true(third.last);
    assert_int_equal(third.claims, 0);
    assert_int_equal(third.reports, 0);
    close_world(&it);
}

static void a_master_that_is_over_is_not_obeyed(void **state)
{
    world it;
    begin_with_rank_0(&it);
    trm_worker_set_master(it.worker, 1, EPOCH, 2);
    say_order(&it, 0, TRM_WIRE_ACK, 1, 7);
    say_order(&it, 0, TRM_WIRE_ORDER, 1, 8);
    say_setup(&it, 0, 1);
    heard nothing = step(&it, 0);
    assert_int_equal(nothing.claims + nothing.reports + nothing.hellos, 0);
    say_order(&it, 1, TRM_WIRE_ORDER, 2, 9); /* before its SETUP: it cannot know what is held */
    step(&it, 1);
    say_setup(&it, 1, 2);
    heard resync = step(&it, 1);
    assert_int_equal(resync.claims, 1);
    assert_int_equal(resync.claimed[0].task, 7);
    close_world(&it);
}

static void an_older_term_is_not_gone_back_to(void **state)
{
    world it;
    begin_with_rank_0(&it);
    trm_worker_set_master(it.worker, 1, EPOCH, 4);
    trm_worker_set_master(it.worker, 0, EPOCH, 3);
    assert_int_equal(trm_worker_term(it.worker), 4);
    assert_int_equal(trm_worker_epoch(it.worker), EPOCH);
    assert_int_equal(step(&it, 1).hellos, 1);
    trm_worker_set_master(it.worker, 1, EPOCH, 4); /* known: no HELLO for that */
    assert_int_equal(step(&it, 1).hellos, 0);
    trm_worker_set_master(it.worker, 0, EPOCH, 5); /* the first one is elected again */
    assert_int_equal(step(&it, 0).hellos, 1);
    say_setup(&it, 0, 4); /* it is of the time before */
    assert_false(step(&it, 0).last);
    say_setup(&it, 0, 5);
    assert_true(step(&it, 0).last);
    close_world(&it);
}

/* HELLO is lost: it is said again, soon. */
static void a_master_that_does_not_answer_is_asked_again(void **state)
{
    world it;
    begin_with_rank_0(&it);
    trm_worker_set_master(it.worker, 1, EPOCH, 2);
    assert_int_equal(step(&it, 1).hellos, 1);
    assert_int_equal(step(&it, 1).hellos, 0);
    it.now_ns += 300 * TRM_NS_PER_MS;
    assert_int_equal(step(&it, 1).hellos, 1);
    close_world(&it);
}

/* An order that comes twice is one order, and one report. */
static void an_order_is_held_once(void **state)
{
    world it;
    begin_with_rank_0(&it);
    say_order(&it, 0, TRM_WIRE_ORDER, 1, 7);
    assert_int_equal(step(&it, 0).reports, 0);
    say_setup(&it, 0, 1);
    assert_int_equal(step(&it, 0).claims, 1);
    close_world(&it);
}

/* The rank that has them cannot read them. */
static void what_is_lost_together_is_said_in_one_frame(void **state)
{
    world it;
    trm_writer frame;
    begin_with_rank_0(&it);
    begin(&frame, TRM_WIRE_OUTPUTS, 1);
    for (uint32_t task = 0; task < TRM_FETCH_CREDITS; task++)
        trm_output_at_encode(&(trm_output_at){.task = task, .rank = 0}, &frame);
    send(&it, 0, &frame);
    assert_int_equal(step(&it, 0).lost, 0);
    for (uint32_t task = 0; task < TRM_FETCH_CREDITS; task++) {
        trm_block block = {.task = task, .status = TRM_ELOST};
        block.first = trm_partition_home_begin(WORKER, PARTITIONS, 3);
        block.last = PARTITIONS;
        trm_block_encode(&block, begin(&frame, TRM_WIRE_BLOCK, 1));
        send(&it, 0, &frame);
    }
    heard then = step(&it, 0);
    assert_int_equal(then.lost, TRM_FETCH_CREDITS);
    assert_int_equal(then.lost_frames, 1);
    assert_int_equal(step(&it, 0).lost_frames, 0);
    close_world(&it);
}

/* ---- With a pool -------------------------------------------------------------------------------- */

static trm_status open_job(const trm_executor_place *place, void **job, trm_metadata *metadata, trm_err *err)
{
    *metadata = sim_metadata("idle", 1);
    *job = metadata;
    return TRM_OK;
}

static trm_status set_up(void *job, trm_pool_setup_msg *setup, trm_err *err)
{
    return TRM_OK;
}

#define HANGS 7u /* a task that does not end */

static trm_status run(void *job, const trm_order *order, trm_report *report, trm_err *err)
{
    while (order->task == HANGS)
        pause();
    return TRM_OK;
}

/* A worker with a pool of one executor; scratch is in `tree`. */
static void open_with_pool(world *self, trm_pool **pool, const temp_tree *tree)
{
    static const trm_executor_ops ops = {.open = open_job, .setup = set_up, .run = run};
    trm_err err;
    *self = (world){.now_ns = TRM_NS_PER_S,
                    .fs = trm_fs_posix(),
                    .net = trm_transport_net_create(&(trm_transport_net_options){.ranks = 3, .seed = 1})};
    self->spec.scratch_dir = self->spec.state_dir = (char *)(uintptr_t)tree->path;
    self->spec.executors = 1;
    self->spec.memory_bytes = 64u << 20;
    assert_int_equal(trm_pool_start_with(pool, &self->spec, 0, &ops, &err), TRM_OK);
    assert_int_equal(trm_worker_create(&self->worker, &self->spec, self->fs, NULL,
                                       trm_transport_net_rank(self->net, WORKER), *pool, TRM_OK, "", &err),
                     TRM_OK);
}

/* Until the worker has something to do, or an executor may have done something. */
static void wait_a_little(const world *self)
{
    struct pollfd polled[4];
    int fds[4];
    unsigned count = trm_worker_fds(self->worker, fds, 4);
    for (unsigned at = 0; at < count; at++)
        polled[at] = (struct pollfd){.fd = fds[at], .events = POLLIN};
    poll(polled, count, 10);
}

static void wait_until_it_runs(world *it, const trm_pool *pool)
{
    trm_begun begun;
    for (unsigned i = 0; !trm_pool_begun(pool, 0, it->now_ns, &begun); i++) {
        wait_a_little(it);
        assert_true(i < 12000);
        step(it, 0);
    }
}

/* Steps until it has reported something more. */
static heard next_report(world *self)
{
    heard then = step(self, 0);
    for (unsigned i = 0; !then.reports; i++) {
        wait_a_little(self);
        assert_true(i < 12000);
        then = step(self, 0);
    }
    return then;
}

/* Its executor has begun the next order by then: that one has not failed, and is run again. */
static void an_order_that_ends_as_it_is_cancelled_costs_the_next_nothing(void **state)
{
    world it;
    trm_pool *pool;
    temp_tree tree;
    temp_tree_init(&tree);
    open_with_pool(&it, &pool, &tree);
    const trm_board *board = &pool->channels.channel[0].board;
    say_setup(&it, 0, 1);
    say_order(&it, 0, TRM_WIRE_ORDER, 1, 1); /* so short that the next two are given out together */
    assert_int_equal(next_report(&it).status, TRM_OK);
    say_order(&it, 0, TRM_WIRE_ORDER, 1, 2);
    say_order(&it, 0, TRM_WIRE_ORDER, 1, HANGS);
    assert_int_equal(step(&it, 0).reports, 0);
    while (__atomic_load_n(&board->task, __ATOMIC_ACQUIRE) != HANGS)
        poll(NULL, 0, 1); /* the worker does not learn yet that task 2 has ended */
    say_order(&it, 0, TRM_WIRE_CANCEL, 1, 2);
    heard then = next_report(&it);
    while (then.reported[then.reports - 1].task != HANGS)
        then = next_report(&it);
    assert_int_equal(then.status, TRM_AGAIN);
    trm_worker_destroy(it.worker);
    trm_transport_net_destroy(it.net);
    temp_tree_close(&tree);
}

/* The control loop polls more often while this time is short. */
static void idle_time_counts_from_the_last_news(void **state)
{
    world it;
    trm_pool *pool;
    temp_tree tree;
    trm_writer frame;
    temp_tree_init(&tree);
    open_with_pool(&it, &pool, &tree);
    say_setup(&it, 0, 1);
    say_order(&it, 0, TRM_WIRE_ORDER, 1, 1);
    next_report(&it);
    assert_int_equal(trm_worker_idle_ns(it.worker, it.now_ns), 0);
    send(&it, 0, begin(&frame, TRM_WIRE_LEADS, 1));
    step(&it, 0);
    assert_int_equal(trm_worker_idle_ns(it.worker, it.now_ns), TRM_NS_PER_MS);
    say_order(&it, 0, TRM_WIRE_ACK, 1, 1);
    step(&it, 0);
    assert_int_equal(trm_worker_idle_ns(it.worker, it.now_ns), 0);
    say_order(&it, 0, TRM_WIRE_ORDER, 1, HANGS);
    step(&it, 0);
    assert_int_equal(trm_worker_idle_ns(it.worker, it.now_ns), UINT64_MAX);
    trm_worker_destroy(it.worker);
    trm_transport_net_destroy(it.net);
    temp_tree_close(&tree);
}

/* The list of its inputs is written by then: it is given back as those that have waited longer. */
static void a_reduce_is_given_back_when_no_executor_is_left(void **state)
{
    world it;
    trm_pool *pool;
    temp_tree tree;
    trm_writer frame;
    temp_tree_init(&tree);
    open_with_pool(&it, &pool, &tree);
    say_setup(&it, 0, 1);
    say_order(&it, 0, TRM_WIRE_ORDER, 1, 1);
    assert_int_equal(next_report(&it).status, TRM_OK);
    begin(&frame, TRM_WIRE_OUTPUTS, 1);
    for (uint32_t task = 0; task < 100; task++)
        trm_output_at_encode(&(trm_output_at){.task = task, .empty = true}, &frame);
    send(&it, 0, &frame);
    say_order(&it, 0, TRM_WIRE_ORDER, 1, 100);
    while (!it.worker->lists_count)
        assert_int_equal(step(&it, 0).reports, 0);
    assert_int_equal(kill(pool->supervisor_pid, SIGKILL), 0);
    assert_int_equal(poll(&(struct pollfd){.fd = pool->supervisor_fd, .events = POLLRDHUP}, 1, 60000), 1);
    heard then = next_report(&it);
    assert_int_equal(then.reported[0].task, 100);
    assert_int_equal(then.status, TRM_EPEER);
    trm_worker_destroy(it.worker);
    trm_transport_net_destroy(it.net);
    temp_tree_close(&tree);
}

/* A worker with a pool, whose scratch directory has been marked, ends while a map runs. `runs`: its run
 * store, with `names`. */
static void end_with(const temp_tree *tree, bool keep_runs, const char *const *names, unsigned count,
                     char runs[TRM_STORE_PATH_BYTES])
{
    world it;
    trm_pool *pool;
    trm_err err;
    trm_writer frame;
    trm_end end = {.keep_runs = keep_runs};
    trm_store gone = {.epoch = 1, .path = "/nowhere"};
    open_with_pool(&it, &pool, tree);
    snprintf(runs, TRM_STORE_PATH_BYTES, "%s", trm_pool_run_store(pool));
    char path[TRM_STORE_PATH_BYTES + 64];
    snprintf(path, sizeof path, "%s/x0", runs);
    assert_int_equal(trm_fs_make_dir(it.fs, path, 0, &err), TRM_OK);
    for (unsigned i = 0; i < count; i++) {
        snprintf(path, sizeof path, "%s/%s", runs, names[i]);
        assert_int_equal(trm_fs_write_whole(it.fs, path, "", 0, 0, &err), TRM_OK);
    }
    say_setup(&it, 0, 1);
    trm_store_encode(&gone, begin(&frame, TRM_WIRE_RECOVER, 1)); /* what may be taken over is marked */
    send(&it, 0, &frame);
    step(&it, 0);
    trm_order_encode(&(trm_order){.task = 7, .attempt = 9}, begin(&frame, TRM_WIRE_ORDER, 1));
    send(&it, 0, &frame);
    wait_until_it_runs(&it, pool);
    trm_end_encode(&end, begin(&frame, TRM_WIRE_END, 1));
    send(&it, 0, &frame);
    for (unsigned i = 0; !trm_worker_ended(it.worker, &end); i++) {
        assert_true(i < 100);
        step(&it, 0);
    }
    trm_worker_destroy(it.worker);
    trm_transport_net_destroy(it.net);
}

/* A later launch looks for runs and for copies of those of others; what attempts have left, and executors
 * that were ended in a merge, is of no use to it. */
static void runs_and_copies_are_kept_for_a_later_launch(void **state)
{
    static const char *const names[] = {"m3.e5.a0.run",     "c4.e5.a1.run",        "r100.e5.a0.in",
                                        "m3.e5.a0.run.tmp", "x0/r100.a0.p1.merge", "m7.e5.a9.run"};
    enum { KEPT = 2, ALL = 6 };
    temp_tree tree;
    char runs[TRM_STORE_PATH_BYTES], path[TRM_STORE_PATH_BYTES + 64];
    temp_tree_init(&tree);
    end_with(&tree, true, names, ALL, runs);
    for (unsigned i = 0; i < ALL; i++) {
        snprintf(path, sizeof path, "%s/%s", runs, names[i]);
        assert_int_equal(access(path, F_OK), i < KEPT ? 0 : -1);
    }
    end_with(&tree, false, names, ALL, runs);
    assert_int_equal(access(runs, F_OK), -1);
    temp_tree_close(&tree);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_report_is_told_to_the_next_master_until_it_is_settled),
        cmocka_unit_test(a_master_that_is_over_is_not_obeyed),
        cmocka_unit_test(an_older_term_is_not_gone_back_to),
        cmocka_unit_test(a_master_that_does_not_answer_is_asked_again),
        cmocka_unit_test(an_order_is_held_once),
        cmocka_unit_test(what_is_lost_together_is_said_in_one_frame),
        cmocka_unit_test(an_order_that_ends_as_it_is_cancelled_costs_the_next_nothing),
        cmocka_unit_test(idle_time_counts_from_the_last_news),
        cmocka_unit_test(a_reduce_is_given_back_when_no_executor_is_left),
        cmocka_unit_test(runs_and_copies_are_kept_for_a_later_launch),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
