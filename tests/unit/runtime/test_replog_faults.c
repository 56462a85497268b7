/* runtime/replog/replog_raft without threads, in virtual time: whichever allocation or file operation fails,
 * all nodes apply the same commands. Also the rules for snapshots. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/replog/replog_raft.h"

#include "runtime/base/clock.h"
#include "runtime/base/diag.h"
#include "runtime/replog/replog_queue.h"
#include "tests/support/nth_call.h"
#include "tests/support/own_dir.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

enum { NODES = 3, SNAPSHOT_BYTES = 5000, INDEXES = 256 };

typedef struct node {
    trm_replog *log;
    uint64_t machine[2]; /* the last command's index, and a hash of all commands */
    size_t restored_bytes;
    bool cut, idle; /* idle: takes no items */
} node;

typedef struct message {
    uint32_t from, to;
    size_t len;
} message;

static node nodes[NODES];
static uint32_t victim;
static uint64_t now_ns, hash_at[INDEXES];
static uint8_t image[1200000], network[4 << 20];
static size_t network_len, bytes_sent;
static bool cut_after_chunk;
static trm_err err;

static void send_later(void *context, uint32_t to, const void *bytes, size_t len)
{
    message head = {(uint32_t)((node *)context - nodes), to, len};
    if (nodes[head.from].cut || nodes[to].cut)
        return;
    assert_true(network_len + sizeof head + len <= sizeof network);
    memcpy(network + network_len, &head, sizeof head);
    memcpy(network + network_len + sizeof head, bytes, len);
    network_len += sizeof head + len;
    bytes_sent += len;
    nodes[to].cut = cut_after_chunk && len > 10000;
}

/* Retries on a full disk must let time pass. */
static uint64_t disk_ns(void *context)
{
    return nth.full;
}

/* Only the victim's calls fail. */
static trm_replog *log_of(uint32_t rank)
{
    nth.paused = rank != victim;
    return nodes[rank].log;
}

static trm_replog_state state_of(uint32_t rank)
{
    trm_replog_state now;
    trm_replog_state_get(log_of(rank), &now);
    return now;
}

static trm_replog_raft_config config_of(uint32_t rank)
{
    static const char *const dirs[] = {"0", "1", "2"};
    static const uint64_t first[2] = {0, 77};
    static trm_raft_members members;
    for (uint32_t i = 0; i < NODES; i++)
        OK(trm_raft_members_set(&members, i, true));
    return (trm_replog_raft_config){.fs = nth_fs(),
                                    .dir = dirs[rank],
                                    .rank = rank,
                                    .group = 7,
                                    .log_id = 9,
                                    .seed = rank + 1,
                                    .first_members = &members,
                                    .image = first,
                                    .image_len = sizeof first,
                                    .snapshot_bytes = SNAPSHOT_BYTES,
                                    .keep_entries = 1,
                                    .segment_bytes = 16384,
                                    .disk_ns = disk_ns,
                                    .send = send_later,
                                    .context = &nodes[rank]};
}

static void restart(uint32_t rank)
{
    trm_replog_raft_config config = config_of(rank);
    trm_replog_close(log_of(rank));
    nodes[rank] = (node){.cut = nodes[rank].cut};
    trm_status status = trm_replog_raft_open(&nodes[rank].log, &config, now_ns, &err);
    if (status == TRM_OK)
        return;
    assert_int_equal(status, nth.failed);
    OK(trm_replog_raft_open(&nodes[rank].log, &config, now_ns, &err));
}

static bool take(uint32_t rank)
{
    trm_replog_item item;
    uint64_t *machine = nodes[rank].machine;
    if (trm_replog_next(log_of(rank), &item) != TRM_OK)
        return false;
    assert_in_range(item.index, machine[0] + 1, INDEXES - 1);
    assert_true(item.term > 0);
    if (item.kind == TRM_REPLOG_RESTORE) {
        memcpy(machine, item.bytes, 16);
        assert_true(!memcmp(item.bytes + 16, image + 16, item.len - 16));
        nodes[rank].restored_bytes = item.len;
    } else {
        machine[0] = item.index;
        machine[1] = machine[1] * 1000003 + item.len + item.term;
    }
    if (!hash_at[item.index])
        hash_at[item.index] = machine[1];
    assert_int_equal(machine[1], hash_at[item.index]);
    return true;
}

static trm_status snapshot(uint32_t rank, size_t len)
{
    memcpy(image, nodes[rank].machine, 16);
    return trm_replog_snapshot(log_of(rank), image, len, &err);
}

static void turns(unsigned count)
{
    for (; count; count--, now_ns += 10 * TRM_NS_PER_MS) {
        message head;
        for (size_t at = 0; at < network_len; at += sizeof head + head.len) {
            uint8_t *bytes = network + at + sizeof head;
            memcpy(&head, network + at, sizeof head);
            assert_false(trm_replog_raft_receive(log_of(head.to), head.from + 1, bytes, head.len, now_ns));
            trm_replog_raft_receive(log_of(head.to), head.from, bytes, head.len, now_ns);
            memset(bytes, 0xee, head.len); /* they were only lent */
        }
        network_len = 0;
        for (uint32_t i = 0; i < NODES; i++) {
            uint64_t wake_ns = UINT64_MAX;
            trm_replog_step(log_of(i), now_ns, &wake_ns);
            assert_true(wake_ns < now_ns + 10 * TRM_NS_PER_S);
            while (!nodes[i].idle && take(i))
                continue;
            trm_replog_state now = state_of(i);
            assert_true(now.leader == (now.leader_rank == i) && !now.why[0] == (now.health == TRM_OK));
            if (now.health == TRM_OK || now.health == TRM_ENOSPACE)
                continue;
            assert_int_equal(trm_replog_propose(log_of(i), "", 0, &wake_ns, &err), nth.failed);
            snapshot(i, 16); /* must not save a state that lacks commands */
            for (int more = 0; more < 3; more++)
                trm_replog_step(log_of(i), now_ns, &wake_ns);
            assert_int_equal(state_of(i).health, nth.failed);
            restart(i);
        }
    }
}

/* Proposes three commands at once, the second of `len` bytes, until all nodes that can have applied some. */
static void commit(size_t len)
{
    for (uint64_t waited = 0, index = UINT64_MAX, term = 0;; turns(1)) {
        bool all = true;
        assert_true(waited++ < 5000);
        for (uint32_t i = 0; i < NODES; i++) {
            if (state_of(i).leader && state_of(i).term > term) {
                term = state_of(i).term;
                for (size_t k = 0; k < 3; k++)
                    trm_replog_propose(log_of(i), image, k == 1 ? len : k, &index, &err);
            }
            all &= nodes[i].cut || (nodes[i].idle ? state_of(i).committed : nodes[i].machine[0]) >= index;
        }
        if (all)
            return;
    }
}

static int set_up(void **state)
{
    trm_diag_configure(TRM_DIAG_SILENT, -1);
    OK(own_dir_enter());
    memset(nodes, 0, sizeof nodes);
    memset(hash_at, 0, sizeof hash_at);
    network_len = 0;
    nth.held = 0;
    for (uint32_t i = 0; i < NODES; i++)
        restart(i);
    trm_raft_campaign(trm_replog_raft_core(log_of(0)), now_ns, &err);
    return 0;
}

static int tear_down(void **state)
{
    nth_stop();
    for (uint32_t i = 0; i < NODES; i++)
        trm_replog_close(log_of(i));
    nth.paused = false;
    assert_int_equal(nth.held, 0);
    return own_dir_leave();
}

/* Node 2 misses so much that it needs the leader's snapshot. */
static void fall_behind(size_t image_bytes)
{
    nodes[2].cut = true;
    commit(10);
    snapshot(0, image_bytes);
    turns(3);
    nodes[2].cut = false;
    commit(20);
}

static void any_call_of_a_leader_or_a_follower_may_fail(void **state)
{
    OK(tear_down(state));
    for (victim = 0; victim < NODES; victim += 2)
        for (nth_begin(); nth_next();) {
            set_up(state);
            commit(66000);
            fall_behind(100);
            long left = nth.left;
            nth_stop();
            commit(30);
            OK(snapshot(victim, 16)); /* no failure prevents later snapshots */
            nth.left = victim ? left : 0;
            restart(victim);
            nth_stop();
            commit(40);
            OK(tear_down(state));
        }
    set_up(state);
}

static void a_large_snapshot_replaces_the_items_that_wait(void **state)
{
    for (size_t i = 0; i < sizeof image; i++)
        image[i] = (uint8_t)(i % 251);
    for (size_t len = sizeof image; len > 200000; len /= 4) {
        nodes[2].idle = true;
        commit(SNAPSHOT_BYTES);
        fall_behind(len);
        assert_true(take(2));
        assert_int_equal(nodes[2].restored_bytes, len);
        nodes[2].idle = false;
        commit(1);
        assert_false(trm_replog_wants_snapshot(log_of(2)));
    }
    for (uint32_t i = 0; i < NODES; i++)
        restart(i);
    commit(1);
    assert_true(nodes[0].restored_bytes == 300000 && nodes[2].restored_bytes == 300000);
}

static void a_snapshot_needs_a_new_and_complete_state(void **state)
{
    turns(20);
    assert_int_equal(snapshot(1, 16), TRM_AGAIN);
    nodes[1].idle = true;
    commit(SNAPSHOT_BYTES);
    assert_false(trm_replog_wants_snapshot(log_of(1)));
    for (int i = 0; i < 3; i++) {
        assert_int_equal(snapshot(1, 16), TRM_AGAIN);
        assert_true(take(1));
    }
    OK(snapshot(1, 16));
    turns(3);
    assert_int_equal(snapshot(1, 16), TRM_AGAIN);

    nodes[2].cut = true;
    commit(1);
    OK(snapshot(0, 100));
    turns(3);
    nodes[2].cut = false;
    nodes[2].idle = true;
    turns(300);
    assert_int_equal(snapshot(2, 16), TRM_AGAIN); /* the leader's is installed, but not yet taken */
    assert_true(take(2) && nodes[2].restored_bytes == 100);
}

static void snapshots_cost_no_more_than_the_log_and_keep_it_short(void **state)
{
    size_t due = SNAPSHOT_BYTES;
    for (size_t round = 0; round < 8; round++) {
        commit(due - 500);
        assert_false(trm_replog_wants_snapshot(log_of(0)));
        commit(450); /* each command has an overhead, too */
        assert_true(trm_replog_wants_snapshot(log_of(0)));
        OK(snapshot(0, round % 2 ? 16 : 40000));
        due = round % 2 ? SNAPSHOT_BYTES : 40000;
    }
    turns(3);
    assert_in_range(names_in("0"), 3, 4); /* lock, snapshot, segment, spare */
}

static void a_log_is_made_once(void **state)
{
    trm_replog_raft_config config = config_of(0);
    config.dir = "made";
    nth.paused = false;
    for (nth_begin(); nth_next();) {
        OK(trm_fs_remove_tree(nth_fs(), "made", &err));
        trm_status status = trm_replog_raft_make(&config, &err), failed = nth_stop();
        assert_true(status == TRM_OK ? names_in("made") == 3 : status == failed);
    }
    assert_int_equal(trm_replog_raft_make(&config, &err), TRM_AGAIN);
}

static void the_queue_frees_what_was_taken(void **state)
{
    replog_queue queue = {0};
    replog_queued item;
    long before = nth.held;
    for (uint64_t i = 1; i < 300; i++) {
        size_t len = i % 2 ? 65400 + i : i;
        assert_true(replog_queue_push(&queue, &(replog_queued){i, 1, len}, image + i));
        assert_int_equal(replog_queue_peek(&queue), i);
        assert_true(!memcmp(replog_queue_pop(&queue, &item), image + i, len) && item.len == len);
        assert_true(replog_queue_peek(&queue) == 0 && nth.held - before < 200000);
    }
    replog_queue_close(&queue);
}

static void a_transfer_that_breaks_off_or_lacks_memory_starts_again(void **state)
{
    victim = 2;
    for (long n = 0; n < 8; n++) {
        nodes[2].cut = true;
        commit(1);
        OK(snapshot(0, 600000));
        turns(3);
        nodes[2].cut = false;
        cut_after_chunk = true;
        for (int i = 0; !nodes[2].cut; i++, turns(1))
            assert_true(i < 1000);
        cut_after_chunk = false;
        commit(1);
        OK(snapshot(0, 550000 + (size_t)n));
        turns(3);
        nodes[2].cut = false;
        bytes_sent = 0;
        nth_fail(n);
        commit(1);
        nth_stop();
        assert_true(nodes[2].restored_bytes == 550000 + (size_t)n && (n || bytes_sent < 600000));
    }
}

static void a_restarted_node_knows_its_term_and_ignores_other_epochs(void **state)
{
    commit(1);
    uint64_t term = state_of(1).term;
    restart(1);
    assert_true(state_of(1).term == term && state_of(1).leader_rank == TRM_REPLOG_NOBODY);
    for (uint64_t group = 6; group <= 7; group++) {
        trm_writer frame = {0};
        trm_put_bytes(&frame, "TRMR", 4);
        trm_raft_message_encode(&(trm_raft_message){.type = TRM_RAFT_SNAPSHOT,
                                                    .group = group,
                                                    .from = 2,
                                                    .to = 1,
                                                    .term = 50,
                                                    .snapshot = {.index = 1, .term = 1}},
                                &frame);
        assert_false(trm_replog_raft_is_message(frame.data, 3));
        trm_replog_raft_receive(log_of(1), 2, frame.data, frame.len, now_ns);
        assert_int_equal(state_of(1).term, group == 7 ? 50 : term);
        trm_writer_close(&frame);
    }
}

static void a_leader_with_a_full_disk_takes_no_entries_and_catches_up_later(void **state)
{
    uint64_t index;
    victim = 0;
    commit(1);
    nth.full = true;
    OK(trm_replog_propose(log_of(0), "x", 1, &index, &err));
    turns(5);
    assert_int_equal(
        trm_raft_change_members(trm_replog_raft_core(log_of(0)), TRM_RAFT_ADD_LEARNER, 3, &index, &err),
        TRM_ENOSPACE);
    nth.full = false;
    turns(3);
    commit(1);
    OK(state_of(0).health);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(any_call_of_a_leader_or_a_follower_may_fail),
        TEST(a_large_snapshot_replaces_the_items_that_wait),
        TEST(a_snapshot_needs_a_new_and_complete_state),
        TEST(snapshots_cost_no_more_than_the_log_and_keep_it_short),
        TEST(a_log_is_made_once),
        TEST(the_queue_frees_what_was_taken),
        TEST(a_transfer_that_breaks_off_or_lacks_memory_starts_again),
        TEST(a_restarted_node_knows_its_term_and_ignores_other_epochs),
        TEST(a_leader_with_a_full_disk_takes_no_entries_and_catches_up_later),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
