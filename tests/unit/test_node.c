/* tool/node: ranks with a log each, on disks of their own. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/command.h"
#include "runtime/clock.h"
#include "runtime/replog.h"
#include "tests/support/fs_mem.h"
#include "tests/support/transport_mem.h"
#include "tool/node.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define MS TRM_NS_PER_MS
#define RANKS 4u
#define VOTERS 3u /* the first ranks */
#define ELECTION_MS 100u
#define LIMIT_MS 60000u

static struct {
    trm_spec spec;
    trm_transport_net *net;
    trm_fs *fs[RANKS];
    trm_platform platform[RANKS];
    trm_node *node[RANKS];
    uint64_t now_ns, seed;
} world;

static uint64_t entropy(void *context)
{
    return ++world.seed * 0x9e3779b97f4a7c15u;
}

static uint64_t disk_ns(void *context)
{
    return MS / 2;
}

#define OPEN_MS 30u /* of a log, on all ranks but the first, where it takes no time */

static uint64_t open_ns(void *context)
{
    return context ? OPEN_MS * MS : 0;
}

/* Without `pools` files take no time. */
static void begin_with(bool one_disk, bool pools)
{
    static char state[] = "/state";
    trm_writer members = {0};
    trm_raft_members first = {0};
    trm_begin launch = {.voters_wanted = VOTERS};
    trm_err err = {""};
    memset(&world, 0, sizeof world);
    world.now_ns = TRM_NS_PER_S;
    world.spec = (trm_spec){.state_dir = state, .election_timeout_ms = ELECTION_MS};
    world.net = trm_transport_net_create(&(trm_transport_net_options){.ranks = RANKS});
    for (uint32_t i = 0; i < VOTERS; i++)
        assert_int_equal(trm_raft_members_set(&first, i, true), TRM_OK);
    trm_raft_members_encode(&first, &members);
    launch.members_len = (uint32_t)members.len;
    memcpy(launch.members, members.data, members.len);
    trm_writer_close(&members);
    for (uint32_t i = 0; i < RANKS; i++) {
        world.fs[i] = one_disk && i ? world.fs[0] : trm_fs_mem_create(i);
        assert_int_equal(trm_fs_make_dirs(world.fs[i], "/state/log", 0, &err), TRM_OK);
        world.platform[i] = (trm_platform){.fs = world.fs[i],
                                           .transport = trm_transport_net_rank(world.net, i),
                                           .entropy = entropy,
                                           .disk_ns = disk_ns,
                                           .segment_bytes = 16u * 1024u};
        if (pools)
            assert_int_equal(trm_background_create_stepped(&world.platform[i].background, open_ns,
                                                           i ? &world : NULL, &err),
                             TRM_OK);
        assert_int_equal(trm_node_create(&world.node[i], &world.spec, &world.platform[i], &err), TRM_OK);
        if (trm_node_begin(world.node[i], 1, &launch, world.now_ns, &err) != TRM_OK)
            fail_msg("%s", err.text);
    }
}

static void begin(bool one_disk)
{
    begin_with(one_disk, false);
}

static void end(void)
{
    for (uint32_t i = 0; i < RANKS; i++) {
        trm_node_destroy(world.node[i]);
        trm_background_destroy(world.platform[i].background, 0);
    }
    for (uint32_t i = 0; i < RANKS; i++)
        if (i == 0 || world.fs[i] != world.fs[0])
            trm_fs_mem_destroy(world.fs[i]);
    trm_transport_net_destroy(world.net);
}

/* All do, also those whose log has failed. */
static bool lives(void *context, uint32_t rank)
{
    return true;
}

static void turn(uint32_t rank)
{
    trm_transport *transport = world.platform[rank].transport;
    const uint8_t *bytes;
    uint32_t from;
    size_t len;
    uint64_t wake_ns = UINT64_MAX;
    if (world.platform[rank].background)
        trm_background_turn(world.platform[rank].background, world.now_ns, &wake_ns);
    transport->ops->poll(transport);
    while (transport->ops->receive(transport, &from, &bytes, &len) == TRM_OK)
        trm_node_receive(world.node[rank], from, bytes, len, world.now_ns);
    trm_node_step(world.node[rank], world.now_ns, &wake_ns);
    trm_node_state state;
    trm_node_state_get(world.node[rank], &state);
    if (!state.elected)
        return;
    trm_node_tend(world.node[rank], lives, NULL, world.now_ns, &wake_ns);
    trm_node_relieve(world.node[rank], world.now_ns, &wake_ns);
}

/* A rank that takes a command; RANKS: there is none. */
static uint32_t propose(void)
{
    trm_writer command = {0};
    uint32_t taken = RANKS;
    uint64_t index;
    trm_err err;
    trm_command_begin(&command, TRM_COMMAND_PUBLISHED, 0); /* of no job: it is refused by the table */
    trm_put_varint(&command, 1);
    for (uint32_t i = 0; i < RANKS && taken == RANKS; i++) {
        trm_node_state state;
        trm_node_state_get(world.node[i], &state);
        if (state.leads && trm_replog_propose(trm_node_replica(world.node[i])->log, command.data, command.len,
                                              &index, &err) == TRM_OK)
            taken = i;
    }
    trm_writer_close(&command);
    return taken;
}

/* Time goes on, a millisecond a command, until another rank than `but` takes one. */
static uint32_t wait_for_leader(uint32_t but, uint64_t limit_ms)
{
    for (uint64_t end_ns = world.now_ns + limit_ms * MS; world.now_ns < end_ns; world.now_ns += MS) {
        trm_transport_net_set_now(world.net, world.now_ns);
        for (uint32_t i = 0; i < RANKS; i++)
            turn(i);
        uint32_t rank = propose();
        if (rank != but && rank != RANKS)
            return rank;
    }
    return RANKS;
}

static bool is_full(uint32_t rank)
{
    trm_replog_state log;
    trm_replog_state_get(trm_node_replica(world.node[rank])->log, &log);
    return log.health == TRM_ENOSPACE;
}

/* The first rank asks for votes once, and may be the first whose log is open. */
static void the_first_rank_leads_without_a_timeout(void **state)
{
    begin_with(false, true);
    assert_int_equal(wait_for_leader(RANKS, ELECTION_MS - 10), 0);
    end();
}

static void a_leader_without_room_hands_over(void **state)
{
    begin(false);
    uint32_t first = wait_for_leader(RANKS, LIMIT_MS);
    assert_int_not_equal(first, RANKS);
    trm_fs_mem_set_capacity(world.fs[first], trm_fs_mem_used(world.fs[first]));
    uint32_t next = wait_for_leader(first, LIMIT_MS);
    if (next == RANKS)
        fail_msg("rank %u goes on leading%s", first, is_full(first) ? ", full" : "");
    assert_true(is_full(first));
    assert_int_equal(wait_for_leader(next, 5 * TRM_RELIEVE_MS), RANKS); /* … and it goes on */
    assert_false(is_full(next));
    end();
}

/* It is no use to disturb the others, who have no room either; and it leads when there is room again. */
static void a_leader_waits_when_nobody_has_room(void **state)
{
    begin(true);
    uint32_t first = wait_for_leader(RANKS, LIMIT_MS);
    trm_fs_mem_set_capacity(world.fs[0], 0);
    uint32_t last = first, changes = 0;
    for (unsigned i = 0; i < 10; i++) {
        uint32_t rank = wait_for_leader(last, TRM_RELIEVE_MS);
        changes += rank != RANKS;
        last = rank != RANKS ? rank : last;
    }
    assert_true(is_full(last) &&
                changes < VOTERS); /* what was set aside for their logs before may be used up */
    assert_int_equal(wait_for_leader(last, 5 * TRM_RELIEVE_MS), RANKS);
    trm_fs_mem_set_capacity(world.fs[0], UINT64_MAX);
    assert_int_not_equal(wait_for_leader(RANKS, LIMIT_MS), RANKS);
    end();
}

/* The disk of its log fails for good. */
static void lose_log(uint32_t rank)
{
    trm_fs_mem_fail(world.fs[rank], ~0u, 0, UINT64_MAX, TRM_EIO);
}

static void a_leader_whose_log_has_failed_is_followed(void **state)
{
    trm_node_state was, now;
    begin(false);
    uint32_t first = wait_for_leader(RANKS, LIMIT_MS);
    trm_node_state_get(world.node[first], &was);
    lose_log(first);
    assert_int_not_equal(wait_for_leader(first, 20 * ELECTION_MS), RANKS);
    trm_node_state_get(world.node[first], &now);
    assert_false(now.elected || now.leads);
    assert_true(now.term >= was.term); /* nobody is told of an older leader */
    end();
}

/* Its rank lives, and so is not known to be dead: the log is safe from the next failure only if another rank
 * takes its place. */
static void a_voter_whose_log_has_failed_is_replaced(void **state)
{
    begin(false);
    uint32_t leader = wait_for_leader(RANKS, LIMIT_MS), other = (leader + 1) % VOTERS;
    lose_log(other);
    wait_for_leader(leader, 2 * TRM_MUTE_TENDS * TRM_TEND_MS);
    assert_false(trm_node_is_voter(world.node[leader], other));
    assert_true(trm_node_is_voter(world.node[leader], VOTERS));
    assert_int_equal(trm_node_voters(world.node[leader]), VOTERS);
    lose_log((leader + 2) % VOTERS);
    assert_int_not_equal(propose(), RANKS);
    wait_for_leader(leader, 2 * TRM_MUTE_TENDS * TRM_TEND_MS);
    trm_node_state now;
    trm_node_state_get(world.node[leader], &now);
    assert_true(now.leads);
    end();
}

/* Its log is in order, and something else is not. Of two voters that are left neither is a majority. */
static void a_leader_makes_way_though_a_voter_is_dead(void **state)
{
    begin(false);
    uint32_t leader = wait_for_leader(RANKS, LIMIT_MS), next = RANKS;
    lose_log((leader + 1) % VOTERS);
    wait_for_leader(leader, ELECTION_MS);
    for (unsigned i = 0; i < 2 * TRM_MUTE_TENDS && next == RANKS; i++) {
        assert_true(trm_node_make_way(world.node[leader]));
        next = wait_for_leader(leader, TRM_TEND_MS);
    }
    assert_int_not_equal(next, RANKS);
    assert_false(trm_node_is_voter(world.node[next], leader));
    end();
}

/* Which of the ranks go is one bit each; the last one has no vote. */
static void the_log_may_lose_less_than_half_of_its_voters(void **state)
{
    begin(false);
    uint32_t leader = wait_for_leader(RANKS, LIMIT_MS);
    assert_int_not_equal(leader, RANKS);
    for (unsigned which = 0; which < 1u << RANKS; which++) {
        uint8_t going[RANKS];
        unsigned voters = 0;
        for (uint32_t i = 0; i < RANKS; i++) {
            going[i] = which >> i & 1;
            voters += i < VOTERS && going[i];
        }
        assert_int_equal(trm_node_may_lose(world.node[leader], going), 2 * voters < VOTERS);
    }
    end();
}

/* Else nobody would ever leave a launch in which no log can be opened. */
static void a_rank_that_cannot_open_its_log_misses_a_leader(void **state)
{
    trm_node_state node;
    begin_with(false, true);
    trm_fs_mem_fail_often(world.fs[1], ~0u, 1000, TRM_EIO);
    for (unsigned ms = 0; ms < 2 * OPEN_MS; ms++, world.now_ns += MS)
        turn(1);
    assert_null(trm_node_replica(world.node[1]));
    trm_node_state_get(world.node[1], &node);
    assert_true(node.leaderless);
    trm_node_hear_leader(world.node[1], 0, 1, 1, &(trm_leads){0});
    trm_node_state_get(world.node[1], &node);
    assert_false(node.leaderless);
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_rank_leads_without_a_timeout),
        cmocka_unit_test(a_rank_that_cannot_open_its_log_misses_a_leader),
        cmocka_unit_test(a_leader_without_room_hands_over),
        cmocka_unit_test(a_leader_waits_when_nobody_has_room),
        cmocka_unit_test(a_leader_whose_log_has_failed_is_followed),
        cmocka_unit_test(a_voter_whose_log_has_failed_is_replaced),
        cmocka_unit_test(a_leader_makes_way_though_a_voter_is_dead),
        cmocka_unit_test(the_log_may_lose_less_than_half_of_its_voters),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
