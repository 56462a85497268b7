/* rank/control: when a rank without a log takes the job for lost, from what it has been told and who is dead;
 * and who takes which frame. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/exit_code.h"
#include "runtime/base/clock.h"
#include "tests/support/fs_mem.h"
#include "tests/support/transport_mem.h"
#include "rank/control.h"
#include "rank/drain.h"
#include "rank/leaderless.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define MS TRM_NS_PER_MS
#define RANKS 6u
#define OWN 5u /* it keeps no log */
#define STEP_MS 100u

static struct {
    trm_spec spec;
    trm_transport_net *net;
    trm_fs *fs;
    trm_platform platform;
    trm_control *control;
    uint64_t now_ns;
    uint64_t epoch;                         /* of the frames that it is sent */
    unsigned left, met, frames, masters;    /* calls */
    bool busy;                              /* its worker */
    bool worker_got[TRM_WIRE_TYPE_MAX + 1]; /* by type of frame */
} world;

static uint64_t entropy(void *context)
{
    return 7;
}

static void worker_receive(void *worker, uint32_t from, const trm_wire_header *header, trm_reader *body,
                           uint64_t now_ns)
{
    world.worker_got[header->type] = true;
    world.frames++;
}

static bool worker_step(void *worker, uint64_t now_ns, uint64_t *wake_ns)
{
    return world.busy;
}

static void worker_set_master(void *worker, uint32_t master, uint64_t epoch, uint64_t term)
{
    world.masters++;
}

static void worker_leave(void *worker, const trm_end *end)
{
    assert_true(end->keep_runs);
    assert_int_equal(++world.left, 1);
}

static bool worker_ended(void *worker, trm_end *end)
{
    return false;
}

static void meet(void *context, const trm_begin *begin)
{
    world.met++;
}

static void say(uint32_t from, trm_wire_type type, uint64_t term, const trm_writer *body)
{
    trm_transport *transport = trm_transport_net_rank(world.net, from);
    trm_writer frame = {0};
    trm_wire_begin(&frame, &(trm_wire_header){.type = (uint8_t)type, .epoch = world.epoch, .term = term});
    if (body)
        trm_put_bytes(&frame, body->data, body->len);
    trm_wire_seal(&frame);
    assert_int_equal(transport->ops->send(transport, OWN, frame.data, frame.len), TRM_OK);
    trm_writer_close(&frame);
}

static void say_leads(uint32_t from, uint64_t term, uint32_t voters, const uint32_t *voter)
{
    trm_writer body = {0};
    trm_leads leads = {.voters = voters};
    memcpy(leads.voter, voter, voters * sizeof *voter);
    trm_leads_encode(&leads, &body);
    say(from, TRM_WIRE_LEADS, term, &body);
    trm_writer_close(&body);
}

/* Time goes on; every STEP_MS `from` sends a frame of `term` (0: nobody does). */
static void wait_ms(uint64_t ms, uint32_t from, uint64_t term)
{
    for (uint64_t end_ns = world.now_ns + ms * MS; world.now_ns < end_ns; world.now_ns += STEP_MS * MS) {
        uint64_t wake_ns = UINT64_MAX;
        trm_transport_net_set_now(world.net, world.now_ns);
        if (term)
            say(from, TRM_WIRE_ACK, term, NULL);
        trm_control_turn(world.control, world.now_ns, 1, &wake_ns);
    }
}

/* Ranks 0, 1 and 2 vote, rank 0 leads. */
static void begin(void)
{
    static char state[] = "/state";
    static const trm_control_worker ops = {worker_receive, worker_step, worker_set_master, worker_leave,
                                           worker_ended};
    static trm_begin launch;
    trm_writer members = {0}, body = {0};
    trm_raft_members first = {0};
    trm_err err;
    memset(&world, 0, sizeof world);
    world.now_ns = TRM_NS_PER_S;
    world.spec.state_dir = state;
    world.epoch = 1;
    world.net = trm_transport_net_create(&(trm_transport_net_options){.ranks = RANKS});
    world.fs = trm_fs_mem_create(1);
    world.platform = (trm_platform){
        .fs = world.fs, .transport = trm_transport_net_rank(world.net, OWN), .entropy = entropy};
    trm_control_config config = {
        .spec = &world.spec, .platform = &world.platform, .worker_ops = &ops, .meet = meet};
    assert_int_equal(trm_control_create(&world.control, &config, &err), TRM_OK);
    for (uint32_t i = 0; i < 3; i++)
        assert_int_equal(trm_raft_members_set(&first, i, true), TRM_OK);
    trm_raft_members_encode(&first, &members);
    launch = (trm_begin){.voters_wanted = 3, .members_len = (uint32_t)members.len};
    memcpy(launch.members, members.data, members.len);
    trm_begin_encode(&launch, &body);
    say(0, TRM_WIRE_BEGIN, 0, &body);
    trm_writer_close(&members);
    trm_writer_close(&body);
    say_leads(0, 1, 3, (uint32_t[]){0, 1, 2});
    wait_ms(STEP_MS, 0, 0);
}

static void end(void)
{
    trm_control_destroy(world.control);
    trm_fs_mem_destroy(world.fs);
    trm_transport_net_destroy(world.net);
}

static void die(uint32_t rank)
{
    trm_control_rank_dead(world.control, rank, world.now_ns);
}

static uint32_t forgotten;

static void forget(trm_transport *self, uint32_t rank)
{
    forgotten |= 1u << rank;
}

static void the_transport_forgets_the_dead_but_not_the_doubted(void **state)
{
    begin();
    trm_transport *transport = trm_transport_net_rank(world.net, OWN);
    trm_transport_ops ops = *transport->ops;
    ops.forget = forget;
    transport->ops = &ops;
    die(1);
    trm_control_rank_doubted(world.control, 0, world.now_ns);
    assert_int_equal(forgotten, 1u << 1);
    end();
}

static void without_a_majority_it_leaves(void **state)
{
    begin();
    die(1);
    wait_ms(3 * TRM_LOST_MS, 0, 0);
    assert_false(world.left);
    die(2);
    wait_ms(TRM_LOST_MS - STEP_MS, 0, 0);
    assert_false(world.left);
    wait_ms(3 * STEP_MS, 0, 0);
    assert_true(world.left);
    end();
}

/* Others vote by now, though nobody has told this rank. */
static void any_frame_of_who_leads_keeps_it(void **state)
{
    begin();
    die(1);
    die(2);
    wait_ms(5 * TRM_LOST_MS, 0, 1);
    assert_false(world.left);
    wait_ms(TRM_LOST_MS + 3 * STEP_MS, 0, 0);
    assert_true(world.left);
    end();
}

static void frames_of_others_do_not_keep_it(void **state)
{
    begin();
    die(1);
    die(2);
    wait_ms(TRM_LOST_MS + 3 * STEP_MS, 3, 1);
    assert_true(world.left);
    end();
    begin();
    say_leads(0, 3, 3, (uint32_t[]){0, 1, 2});
    wait_ms(STEP_MS, 0, 0);
    die(1);
    die(2);
    wait_ms(TRM_LOST_MS + 3 * STEP_MS, 0, 2); /* an older term */
    assert_true(world.left);
    end();
    begin();
    die(1);
    die(2);
    world.epoch++;
    wait_ms(TRM_LOST_MS + 3 * STEP_MS, 0, 1);
    assert_true(world.left);
    end();
}

static void who_votes_is_heard(void **state)
{
    begin();
    die(1);
    say_leads(0, 1, 3, (uint32_t[]){0, 2, 3});
    wait_ms(STEP_MS, 0, 0);
    die(2);
    say_leads(0, 1, 3, (uint32_t[]){0, 3, 4});
    wait_ms(STEP_MS, 0, 0);
    wait_ms(5 * TRM_LOST_MS, 0, 0);
    assert_false(world.left); /* two of the first three are dead, all of the last three live */
    die(3);
    die(4);
    wait_ms(TRM_LOST_MS + 3 * STEP_MS, 0, 0);
    assert_true(world.left);
    end();
}

/* A rank that does not lead may be sent what is for the leader, and the worker of one that leads is on the
 * same rank: each type has one of them that takes it. */
static void the_worker_gets_what_is_for_workers_only(void **state)
{
    static const trm_wire_type for_workers[] = {
        TRM_WIRE_SETUP,    TRM_WIRE_ORDER, TRM_WIRE_OUTPUTS, TRM_WIRE_END,    TRM_WIRE_FETCH,  TRM_WIRE_BLOCK,
        TRM_WIRE_RECOVER,  TRM_WIRE_ACK,   TRM_WIRE_LEADS,   TRM_WIRE_CANCEL, TRM_WIRE_RECALL, TRM_WIRE_COPY,
        TRM_WIRE_TRANSFER, TRM_WIRE_KILL,  TRM_WIRE_LEASE,   TRM_WIRE_UPDATE, TRM_WIRE_RETIRE};
    begin();
    memset(world.worker_got, 0, sizeof world.worker_got);
    bool expected[TRM_WIRE_TYPE_MAX + 1] = {false};
    for (size_t i = 0; i < sizeof for_workers / sizeof for_workers[0]; i++)
        expected[for_workers[i]] = true;
    expected[TRM_WIRE_ROLL] = true; /* rank.c takes it on that way */
    for (unsigned type = TRM_WIRE_HELLO; type <= TRM_WIRE_TYPE_MAX; type++)
        say(1, (trm_wire_type)type, 1, NULL);
    wait_ms(STEP_MS, 0, 0);
    for (unsigned type = TRM_WIRE_HELLO; type <= TRM_WIRE_TYPE_MAX; type++)
        if (world.worker_got[type] != expected[type])
            fail_msg("type %u %s the worker", type, expected[type] ? "does not reach" : "reaches");
    end();
}

static void say_begin(uint32_t from, uint32_t neighbour, bool too_long)
{
    trm_writer body = {0};
    trm_begin_encode(&(trm_begin){.neighbours = 1, .neighbour = {{neighbour, 7}}}, &body);
    if (too_long)
        trm_put_u8(&body, 0);
    say(from, TRM_WIRE_BEGIN, 0, &body);
    trm_writer_close(&body);
}

static void nonsense_is_counted_and_not_obeyed(void **state)
{
    begin();
    trm_transport *other = trm_transport_net_rank(world.net, 1);
    other->ops->send(other, OWN, "noise", 5);
    say(1, TRM_WIRE_LEADS, 9, NULL);
    say_begin(0, 1, false); /* only a repetition */
    world.epoch = 0;
    say_begin(1, 1, false);
    say_begin(0, RANKS, false);
    say_begin(0, 1, true);
    wait_ms(STEP_MS, 0, 0);
    assert_int_equal(trm_control_dropped(world.control), 5);
    assert_true(world.met == 1 && world.masters == 1);
    say_begin(0, RANKS - 1, false);
    wait_ms(STEP_MS, 0, 0);
    assert_int_equal(world.met, 2);
    end();
}

static void a_turn_is_bounded_and_says_whether_it_worked(void **state)
{
    uint64_t wake_ns = UINT64_MAX;
    begin();
    world.frames = 0;
    for (unsigned i = 0; i <= TRM_LOOP_MESSAGES_MAX; i++)
        say(0, TRM_WIRE_ACK, 1, NULL);
    for (unsigned i = 0; i < 4; i++) {
        world.busy = i == 3;
        assert_int_equal(trm_control_turn(world.control, world.now_ns, 1, &wake_ns), i != 2);
        assert_int_equal(world.frames, TRM_LOOP_MESSAGES_MAX + (i > 0));
    }
    end();
}

/* What `rank` gets within a time: the rank in each GONE, 'd' for DRAINING. */
static const char *heard_by(uint32_t rank, uint64_t term, uint64_t ms)
{
    static char text[64];
    trm_transport *transport = trm_transport_net_rank(world.net, rank);
    const uint8_t *bytes;
    size_t len, count = 0;
    trm_wire_header header;
    trm_reader body;
    wait_ms(ms, 0, 0);
    transport->ops->poll(transport);
    while (count < sizeof text - 1 && transport->ops->receive(transport, &rank, &bytes, &len) == TRM_OK) {
        assert_true(trm_wire_open(bytes, len, &header, &body) == TRM_OK && header.epoch == 1 &&
                    header.term == term);
        text[count++] = header.type == TRM_WIRE_DRAINING ? 'd' : (char)('0' + trm_get_u32(&body));
    }
    text[count] = 0;
    return text;
}

static void each_leader_is_told_of_deaths_at_once_and_again(void **state)
{
    static const uint32_t doubted[] = {0, 2, OWN, RANKS, UINT32_MAX};
    begin();
    die(3);
    die(UINT32_MAX);
    assert_string_equal(heard_by(0, 1, TRM_MASTER_PULSE_MS + STEP_MS), "33");
    for (unsigned i = 0; i < 5; i++)
        trm_control_rank_doubted(world.control, doubted[i], world.now_ns);
    assert_string_equal(heard_by(0, 1, 9 * TRM_MASTER_PULSE_MS), "333"); /* doubts are left to the voters */
    die(2);
    assert_string_equal(heard_by(0, 1, STEP_MS), "2");
    for (uint64_t term = 2; term < 4; term++) { /* the same rank is elected twice */
        say_leads(1, term, 3, (uint32_t[]){0, 1, 2});
        assert_string_equal(heard_by(1, term, 2 * STEP_MS), "23");
        assert_int_equal(world.masters, term);
    }
    wait_ms(2 * TRM_LOST_MS, 0, 0);
    assert_false(world.left); /* a doubt is no death */
    end();
}

static void a_rank_that_leaves_does_not_speak_for_the_job(void **state)
{
    begin();
    assert_false(trm_control_knows_end(world.control, &(trm_end){.exit_code = TRM_EXIT_LAUNCH}));
    assert_true(
        trm_control_knows_end(world.control, &(trm_end){.exit_code = TRM_EXIT_LAUNCH, .received = true}));
    assert_true(trm_control_knows_end(world.control, &(trm_end){.exit_code = TRM_EXIT_INTERRUPTED}));
    for (unsigned ms = 0; ms < TRM_SIGNAL_WAIT_MS; ms += TRM_DRAINING_AGAIN_MS) {
        trm_control_interrupt(world.control, world.now_ns);
        assert_string_equal(heard_by(0, 1, TRM_DRAINING_AGAIN_MS), "d");
    }
    wait_ms(2 * STEP_MS, 0, 0);
    assert_true(world.left);
    assert_false(trm_control_knows_end(world.control, &(trm_end){.exit_code = TRM_EXIT_INTERRUPTED}));
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_transport_forgets_the_dead_but_not_the_doubted),
        cmocka_unit_test(without_a_majority_it_leaves),
        cmocka_unit_test(any_frame_of_who_leads_keeps_it),
        cmocka_unit_test(frames_of_others_do_not_keep_it),
        cmocka_unit_test(who_votes_is_heard),
        cmocka_unit_test(the_worker_gets_what_is_for_workers_only),
        cmocka_unit_test(nonsense_is_counted_and_not_obeyed),
        cmocka_unit_test(a_turn_is_bounded_and_says_whether_it_worked),
        cmocka_unit_test(each_leader_is_told_of_deaths_at_once_and_again),
        cmocka_unit_test(a_rank_that_leaves_does_not_speak_for_the_job),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
