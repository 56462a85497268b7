/* rank/node: ranks with a log each, on disks of their own. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/table/command.h"
#include "runtime/base/clock.h"
#include "runtime/replog/replog_raft.h"
#include "tests/support/fs_mem.h"
#include "tests/support/transport_mem.h"
#include "tests/support/temp_tree.h"
#include "rank/node.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#define MS TRM_NS_PER_MS
#define RANKS 7u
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
    unsigned frozen, dead; /* a bit for each rank; dead: as the leader is told */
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
    trm_err err = {0};
    memset(&world, 0, sizeof world);
    world.now_ns = TRM_NS_PER_S;
    world.dead = ~0u << (VOTERS + 1); /* most tests need only one learner */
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

/* Also those whose log has failed. */
static bool lives(void *context, uint32_t rank)
{
    return !(world.dead >> rank & 1);
}

static void turn(uint32_t rank)
{
    trm_transport *transport = world.platform[rank].transport;
    const uint8_t *bytes;
    uint32_t from;
    size_t len;
    uint64_t wake_ns = UINT64_MAX;
    if (world.frozen >> rank & 1)
        return;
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
        if (!(world.frozen >> i & 1) && state.leads &&
            trm_replog_propose(trm_node_replica(world.node[i])->log, command.data, command.len, &index,
                               &err) == TRM_OK)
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
    assert_false(now.elected || now.leads || now.leader == first);
    assert_null(trm_node_replica(world.node[first]));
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

/* Which of the ranks go is one bit each; only the first ones vote. */
static void the_log_may_lose_less_than_half_of_its_voters(void **state)
{
    begin(false);
    uint32_t leader = wait_for_leader(RANKS, LIMIT_MS);
    assert_int_not_equal(leader, RANKS);
    for (unsigned which = 0; which < 1u << RANKS; which++) {
        uint8_t going[RANKS];
        unsigned voters = 0;
        wait_for_leader(leader, 2); /* a learner joins meanwhile */
        for (uint32_t i = 0; i < RANKS; i++) {
            going[i] = which >> i & 1;
            voters += i < VOTERS && going[i];
        }
        assert_int_equal(trm_node_may_lose(world.node[leader], going), 2 * voters < VOTERS);
        assert_int_equal(trm_node_is_lost(world.node[leader], going), 2 * voters > VOTERS);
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

/* 'v' for a voter, 'l' for a learner, by rank. */
static const char *roles_of(const trm_raft_members *members, size_t ranks)
{
    static char text[16];
    for (uint32_t i = 0; i < ranks; i++) {
        const trm_raft_member *member = trm_raft_members_find(members, i);
        text[i] = !member ? '-' : member->voter ? 'v' : 'l';
    }
    text[ranks] = 0;
    return text;
}

static void voters_are_odd_and_spread_over_hosts(void **state)
{
    static const struct {
        const char *hosts; /* '-': it must not be a member */
        uint32_t most, wanted;
        const char *roles;
    } cases[] = {{"-", 0, 0, "-"},
                 {"aa", 0, 1, "v-"},
                 {"aaaa", 0, 3, "vvvl"},
                 {"aaaaaaaa", 0, 5, "vvvvvll-"},
                 {"aaaaaa", 4, 3, "vvvll-"},
                 {"aaa", 1, 1, "v--"},
                 {"-a-aa", 0, 3, "-v-vv"},
                 {"aaabbbcc", 3, 3, "vl-vl-v-"},
                 {"aaaaabbb", 7, 7, "vvvvlvvv"}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint32_t host[8], ranks = 0;
        trm_raft_members members;
        for (const char *at = cases[i].hosts; *at; at++)
            host[ranks++] = *at == '-' ? UINT32_MAX : (uint32_t)*at;
        assert_int_equal(trm_node_choose(host, ranks, cases[i].most, &members), cases[i].wanted);
        assert_string_equal(roles_of(&members, ranks), cases[i].roles);
    }
}

/* Without commands, which is cheaper. */
static void idle_ms(uint64_t ms)
{
    for (uint64_t end_ns = world.now_ns + ms * MS; world.now_ns < end_ns; world.now_ns += 5 * MS) {
        trm_transport_net_set_now(world.net, world.now_ns);
        for (uint32_t i = 0; i < RANKS; i++)
            turn(i);
    }
}

static const char *roles_after(unsigned tends)
{
    idle_ms(tends * TRM_TEND_MS);
    return roles_of(trm_raft_members_now(trm_replog_raft_core(trm_node_replica(world.node[0])->log)), RANKS);
}

static void two_live_learners_are_kept(void **state)
{
    begin(false);
    world.dead = 1 << 3;
    assert_string_equal(roles_after(6), "vvv-ll-");
    assert_int_equal(world.fs[4]->ops->check_owner(world.fs[4], "/state/log/e1.r4/owner", NULL), TRM_OK);
    world.dead |= 1 << 5;
    assert_string_equal(roles_after(4), "vvv-l-l");
    world.dead |= 1 << 1 | 1 << 6;
    assert_string_equal(roles_after(4), "v-v-v--");
    world.dead |= 1 << 4;
    assert_string_equal(roles_after(4), "v-v----");
    assert_false(trm_node_may_lose(world.node[0], (uint8_t[RANKS]){1})); /* half is no majority */
    assert_true(trm_node_is_lost(world.node[0], (uint8_t[RANKS]){1}));
    assert_false(trm_node_can_be_followed(world.node[0]));
    trm_node_leave(world.node[2], "a test"); /* it remembers the last voters, until it is told others */
    assert_true(trm_node_is_lost(world.node[2], (uint8_t[RANKS]){1}));
    trm_node_hear_leader(world.node[2], 4, 1, 9, &(trm_leads){1, {4}, false});
    assert_false(trm_node_is_lost(world.node[2], (uint8_t[RANKS]){1}));
    end();
}

static void only_unbroken_silence_excludes_a_log_and_only_for_a_term(void **state)
{
    begin(false);
    for (unsigned i = 0; i < 2; i++) {
        world.frozen = 0;
        roles_after(5);
        world.frozen = 1 << 3;
        assert_string_equal(roles_after(TRM_MUTE_TENDS - 5), "vvvl---");
    }
    assert_string_equal(roles_after(10), "vvv----");
    world.frozen = 0;
    assert_string_equal(roles_after(5), "vvv----");
    world.dead |= 1 << 3;
    assert_true(trm_node_hand_over(world.node[0], (uint8_t[RANKS]){1, 1}, world.now_ns));
    assert_int_equal(wait_for_leader(0, ELECTION_MS), 2);
    assert_true(trm_node_hand_over(world.node[2], (uint8_t[RANKS]){0, 1, 1}, world.now_ns));
    assert_int_equal(wait_for_leader(2, ELECTION_MS), 0);
    world.dead ^= 1 << 3;
    assert_string_equal(roles_after(5), "vvvl---");
    end();
}

static void the_successor_is_the_voter_with_the_longest_log(void **state)
{
    for (uint32_t behind = 1; behind < 3; behind++) {
        begin(false);
        roles_after(5);
        assert_false(trm_node_hand_over(world.node[0], (uint8_t[RANKS]){1, 1, 1}, world.now_ns));
        world.frozen = 1 << behind;
        wait_for_leader(0, ELECTION_MS / 4);
        assert_true(trm_node_hand_over(world.node[0], (uint8_t[RANKS]){1}, world.now_ns));
        assert_int_equal(wait_for_leader(0, ELECTION_MS / 2), 3 - behind);
        end();
    }
}

/* Its master must end the job with the reason. */
static void a_leader_that_nobody_can_follow_stays_with_a_failed_log(void **state)
{
    begin(false);
    world.frozen = 1 << 2;
    assert_int_equal(wait_for_leader(RANKS, LIMIT_MS), 0);
    assert_false(trm_node_can_be_followed(world.node[0])); /* it has never answered */
    world.frozen = 0;
    roles_after(5);
    assert_true(trm_node_can_be_followed(world.node[0]));
    world.frozen = 1 << 2;
    roles_after(5);
    assert_true(trm_node_make_way(world.node[0]) && trm_node_is_voter(world.node[0], 0));
    lose_log(0);
    wait_for_leader(0, ELECTION_MS / 4);
    assert_non_null(trm_node_replica(world.node[0]));
    end();
}

static void only_the_newest_leader_of_this_launch_is_believed(void **state)
{
    trm_node_state now;
    begin(false);
    roles_after(2);
    assert_int_equal(trm_node_begin(world.node[6], 2, &(trm_begin){0}, world.now_ns, NULL), TRM_OK);
    for (uint32_t rank = 2; rank < RANKS; rank += 4) { /* with a log, and without */
        trm_node_hear_leader(world.node[rank], 1, 1, 5, &(trm_leads){0});
        trm_node_hear_leader(world.node[rank], 3, 1, 4, &(trm_leads){1, {3}, false});
        trm_node_hear_leader(world.node[rank], 4, 2, 9, &(trm_leads){1, {4}, false});
        for (unsigned left = 0; left < 2; left++) {
            trm_node_state_get(world.node[rank], &now);
            assert_true(now.epoch == 1 && now.leader == 1 && now.term == 5 && !now.leaderless);
            assert_true(trm_node_is_lost(world.node[rank], (uint8_t[RANKS]){1, 1}));
            trm_node_leave(world.node[rank], "a test");
        }
    }
    trm_node_leave(world.node[1], "a test");
    trm_node_state_get(world.node[1], &now);
    assert_true(now.leader == 0 && now.term >= 1);
    end();
}

static void a_log_that_could_not_be_opened_is_not_tried_again(void **state)
{
    begin_with(false, true);
    trm_fs_mem_fail(world.fs[1], ~0u, 1, 1, TRM_EIO); /* the first call only looks for the mount */
    roles_after(5);
    assert_int_equal(trm_fs_mem_used(world.fs[1]), 0); /* an empty one would have forgotten its vote */
    end();
}

/* The loop would spin on a descriptor that nothing drains. */
static void a_log_that_was_left_wakes_nobody(void **state)
{
    begin(false);
    temp_tree tree;
    temp_tree_init(&tree);
    temp_tree_dir(&tree, "log");
    world.spec.state_dir = tree.path; /* a thread writes the learner's log, which needs real files */
    world.platform[3].fs = trm_fs_posix();
    world.platform[3].disk_ns = NULL;
    assert_int_equal(trm_node_fd(world.node[3]), -1);
    roles_after(3);
    assert_true(trm_node_fd(world.node[3]) >= 0);
    trm_node_leave(world.node[3], "a test");
    assert_int_equal(trm_node_fd(world.node[3]), -1);
    end();
    temp_tree_close(&tree);
}

static uint64_t ms_until_full(void)
{
    uint64_t ms = 0;
    trm_fs_mem_set_capacity(world.fs[0], trm_fs_mem_used(world.fs[0]));
    for (; !is_full(0) && ms < LIMIT_MS; ms++)
        assert_int_equal(wait_for_leader(0, 1), RANKS);
    return ms;
}

static void each_full_disk_gets_its_time_to_clear(void **state)
{
    begin(false);
    for (unsigned i = 0; i < 2; i++) {
        trm_fs_mem_set_capacity(world.fs[0], UINT64_MAX);
        assert_int_equal(wait_for_leader(RANKS, LIMIT_MS), 0);
        assert_true(ms_until_full() < LIMIT_MS);
        assert_int_equal(wait_for_leader(0, TRM_RELIEVE_MS / 2), RANKS);
    }
    world.frozen = 1 << 1; /* its log is as long as that of rank 2 */
    idle_ms(TRM_RELIEVE_MS / 2 + ELECTION_MS / 2);
    trm_raft_state second;
    trm_raft_state_get(trm_replog_raft_core(trm_node_replica(world.node[2])->log), &second);
    assert_int_not_equal(second.role, TRM_RAFT_FOLLOWER);
    end();
}

/* It was only suspended, or cut off. */
static void a_rank_that_comes_back_can_vote_again(void **state)
{
    begin(false);
    world.dead |= 1 << 1 | 1 << 3;
    assert_string_equal(roles_after(5), "v-v----");
    world.dead = 0;
    assert_string_equal(roles_after(8), "vvvll--");
    end();
}

static void a_rank_whose_table_is_broken_gives_up_its_log(void **state)
{
    begin(false);
    roles_after(2);
    trm_node_replica(world.node[0])->health = TRM_ENOMEM;
    assert_int_not_equal(wait_for_leader(0, 10 * ELECTION_MS), RANKS);
    assert_null(trm_node_replica(world.node[0]));
    end();
}

static void a_learner_is_no_successor(void **state)
{
    begin(false);
    roles_after(5);
    world.frozen = 1 << 2; /* the learner's log becomes the longer one */
    wait_for_leader(0, ELECTION_MS / 4);
    assert_true(trm_node_hand_over(world.node[0], (uint8_t[RANKS]){1, 1}, world.now_ns));
    end();
}

static void a_rank_opens_no_log_before_it_knows_the_launch(void **state)
{
    trm_node_state now;
    begin(false);
    trm_node_destroy(world.node[1]);
    assert_int_equal(trm_node_create(&world.node[1], &world.spec, &world.platform[1], NULL), TRM_OK);
    assert_int_not_equal(trm_node_begin(world.node[1], 1, &(trm_begin){0}, world.now_ns, NULL), TRM_OK);
    trm_node_hear_leader(world.node[1], 0, 0, 0, &(trm_leads){0}); /* the coordinator's heartbeat */
    roles_after(2);
    trm_node_state_get(world.node[1], &now);
    assert_true(!now.begun && now.leader == TRM_REPLOG_NOBODY && !trm_node_replica(world.node[1]));
    end();
}

static void a_rank_that_has_left_the_log_is_silent(void **state)
{
    trm_transport_net_counts before, after;
    begin(false);
    roles_after(2);
    trm_node_leave(world.node[0], "a test");
    world.frozen = ~1u;
    trm_transport_net_counts_get(world.net, &before);
    idle_ms(3 * ELECTION_MS);
    trm_transport_net_counts_get(world.net, &after);
    assert_int_equal(after.sent, before.sent);
    end();
}

static trm_raft *core_of(uint32_t rank)
{
    return trm_replog_raft_core(trm_node_replica(world.node[rank])->log);
}

static void a_vote_request_of_any_rank_waits_for_the_log(void **state)
{
    begin_with(false, true);
    world.frozen = ~(1u << 1);
    idle_ms(2 * OPEN_MS);
    assert_int_equal(trm_raft_campaign(core_of(1), world.now_ns, NULL), TRM_OK);
    idle_ms(10);
    world.frozen = 1 << 0; /* rank 2 only now begins to open its log */
    assert_int_equal(wait_for_leader(RANKS, 2 * OPEN_MS), 1);
    end();
}

/* A voter without room still answers, but its log ends where the leader's does. The learner has room. */
static void a_full_leader_yields_only_to_a_voter_with_room(void **state)
{
    for (uint32_t roomy = 0; roomy < VOTERS; roomy++) { /* 0: none */
        begin(false);
        roles_after(5);
        for (uint32_t i = 1; i < VOTERS; i++)
            if (i != roomy)
                trm_fs_mem_set_capacity(world.fs[i], trm_fs_mem_used(world.fs[i]));
        assert_true(ms_until_full() < LIMIT_MS);
        idle_ms(TRM_RELIEVE_MS + ELECTION_MS / 2);
        for (uint32_t i = 1; i < VOTERS; i++) {
            trm_raft_state voter;
            trm_raft_state_get(core_of(i), &voter);
            assert_int_equal(voter.role != TRM_RAFT_FOLLOWER, i == roomy);
        }
        trm_raft_state leader;
        trm_raft_state_get(core_of(0), &leader);
        assert_true(roomy || leader.transfer_to == TRM_RAFT_NONE);
        end();
    }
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
        cmocka_unit_test(voters_are_odd_and_spread_over_hosts),
        cmocka_unit_test(two_live_learners_are_kept),
        cmocka_unit_test(only_unbroken_silence_excludes_a_log_and_only_for_a_term),
        cmocka_unit_test(the_successor_is_the_voter_with_the_longest_log),
        cmocka_unit_test(a_leader_that_nobody_can_follow_stays_with_a_failed_log),
        cmocka_unit_test(only_the_newest_leader_of_this_launch_is_believed),
        cmocka_unit_test(a_log_that_could_not_be_opened_is_not_tried_again),
        cmocka_unit_test(a_log_that_was_left_wakes_nobody),
        cmocka_unit_test(each_full_disk_gets_its_time_to_clear),
        cmocka_unit_test(a_rank_that_comes_back_can_vote_again),
        cmocka_unit_test(a_rank_whose_table_is_broken_gives_up_its_log),
        cmocka_unit_test(a_learner_is_no_successor),
        cmocka_unit_test(a_rank_opens_no_log_before_it_knows_the_launch),
        cmocka_unit_test(a_rank_that_has_left_the_log_is_silent),
        cmocka_unit_test(a_vote_request_of_any_rank_waits_for_the_log),
        cmocka_unit_test(a_full_leader_yields_only_to_a_voter_with_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
