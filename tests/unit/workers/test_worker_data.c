/* workers/shuffle inside a worker that is played by hand: inputs of reduces, fetching, serving, replicas and
 * takeovers, also when any one allocation or file call fails. */
#include "config.h" /* system extensions, before any header of the system */

#include "tests/support/hand_worker.h"

#include "workers/runs/run_writer.h"

static uint8_t slice[2 * TRM_FETCH_BLOCK_BYTES + 1];
static size_t slice_len;

/* Reads a file of the tree into `slice`. */
static void load(const char *name)
{
    FILE *file = fopen(temp_tree_name(&w.tree, "%s", name), "rb");
    assert_non_null(file);
    slice_len = fread(slice, 1, sizeof slice, file);
    fclose(file);
}

/* Also leaves its bytes in `slice`. */
static void make_run(const char *name, uint32_t task, uint32_t attempt, uint32_t partitions)
{
    trm_run_writer *writer;
    trm_err err;
    assert_int_equal(trm_run_writer_create(&writer, trm_fs_posix(), NULL, NULL, &err), TRM_OK);
    assert_int_equal(
        trm_run_writer_open(writer, temp_tree_name(&w.tree, "%s", name), task, attempt, partitions, &err),
        TRM_OK);
    for (uint32_t i = 0; i < partitions; i++) {
        assert_int_equal(trm_run_writer_segment(writer, 0, i, false, &err), TRM_OK);
        assert_int_equal(trm_run_writer_put(writer, "k", 1, "v", 1, &err), TRM_OK);
    }
    assert_int_equal(trm_run_writer_finish(writer, NULL, &err), TRM_OK);
    trm_run_writer_destroy(writer);
    load(name);
}

static void answer_with_slice(void)
{
    while (w.fetches_count)
        answer(TRM_OK, slice, slice_len, UINT32_MAX);
}

/* ---- Inputs of reduces ---------------------------------------------------------------------------- */

/* The input list of executor 0's order, as EDGE:PATH@RANK. */
static const char *inputs(void)
{
    static char text[1024];
    const trm_order *of = w.pool.queue[0];
    trm_reduce_inputs list;
    size_t len = 0, tree_len = strlen(w.tree.path);
    const char *path = temp_tree_name(&w.tree, "own/r%u.e5.a%u.in", of->task, of->attempt);
    assert_true(w.pool.queued[0]);
    assert_int_equal(trm_reduce_inputs_load(&list, trm_fs_posix(), path, of->task, of->attempt, NULL),
                     TRM_OK);
    text[0] = 0;
    for (uint32_t i = 0; i < list.files_count; i++) {
        const trm_reduce_input *at = &list.files[i];
        assert_int_equal(at->fetched, strrchr(at->path, '/')[1] == 'f');
        path = at->path + (strncmp(at->path, w.tree.path, tree_len) ? 0 : tree_len + 1);
        len += (size_t)snprintf(text + len, sizeof text - len, "%s%u:%s@%u", i ? " " : "", at->edge, path,
                                at->output.rank);
    }
    trm_reduce_inputs_close(&list);
    return text;
}

/* Executor 0's reduce cannot read the first `count` maps. */
static void fail_to_read(trm_status status, uint32_t count, uint32_t attempt, uint32_t rank)
{
    trm_writer list = {0};
    for (uint32_t task = 0; task < count; task++)
        trm_output_at_encode(&(trm_output_at){task, attempt, rank, false}, &list);
    finish(0, status, .unreadable = list.data, .unreadable_len = (uint32_t)list.len);
    trm_writer_close(&list);
    assert_int_equal(w.report.status, count ? TRM_ELOST : status); /* TRM_ELOST costs no attempt */
    assert_int_equal(w.report.unreadable_len, 0);
}

static void a_reduce_gets_its_partition_of_every_edge(void **state)
{
    w.setup.stages.at[2].edges = 2;
    w.setup.stages.at[2].edge[1] = (trm_edge){.stage = 1, .partition = PARTITIONS};
    join();
    for (uint32_t task = 4; task < 100; task++)
        say_output(task, 0, EMPTY);
    say_output(100, 0, FAR); /* it has no run */
    say_output(0, 7, RANKS);
    say_output(1, 8, NEAR);
    say_output(2, 9, OWN);
    say_output(3, 6, OTHER_FAR);
    expect(TRM_WIRE_FETCH, "3.6[28,30)@4");
    tell(TRM_WIRE_ORDER, "106.1");
    expect(TRM_WIRE_FETCH, "3.6[30,31)@4");
    answer_all();
    say_output(0, 7, FAR);
    expect(SUBMITTED, "");
    answer_all();
    assert_string_equal(
        inputs(),
        "0:own/f0.e5.a7.p6-7.run@1 0:/near/m1.e5.a8.run@3 0:own/m2.e5.a9.run@2 1:own/f3.e5.a6.p30-31.run@4");
    tell(TRM_WIRE_ORDER, "106.2");
    finish(1, TRM_OK);
    assert_non_null(strstr(files_in("own"), "p6-7")); /* the other attempt reads it */
    taken(TRM_WIRE_FETCH);
    finish(0, TRM_ECORRUPT, .unreadable = (const uint8_t[]){3, 6, OTHER_FAR, 0}, .unreadable_len = 4);
    expect_files("f0.e5.a7.p4-6.run f3.e5.a6.p28-30.run");
    tell(TRM_WIRE_ORDER, "105.1");
    expect(TRM_WIRE_FETCH, "");
    finish(0, TRM_ECORRUPT, .unreadable = (const uint8_t[]){3, 6, OTHER_FAR, 0}, .unreadable_len = 4);
    expect(TRM_WIRE_LOST, "3.6@4");
}

static void a_slice_is_fetched_again_only_if_it_must_be(void **state)
{
    say_outputs(FAR);
    say_output(0, 7, FAR);
    expect(TRM_WIRE_FETCH, "0.7[4,6)@1");
    say_output(0, 7, OTHER_FAR);
    expect(TRM_WIRE_FETCH, "0.7[4,6)@4");
    answer_all();
    say_output(0, 7, FAR);
    expect(TRM_WIRE_FETCH, "");
    expect_files("f0.e5.a7.p4-6.run");
    say_output(0, 8, FAR);
    expect(TRM_WIRE_FETCH, "0.8[4,6)@1");
    say_output(0, 8, NEAR);
    answer_all();
    expect_files("");
    tell(TRM_WIRE_ORDER, "104.0");
    assert_string_equal(inputs(), "0:/near/m0.e5.a8.run@3");
}

static void an_order_counts_only_with_the_updates_that_its_master_has_sent(void **state)
{
    trm_setup_encode_tail(&w.setup, &(trm_update_mark){0}, &w.frame);
    say(TRM_WIRE_UPDATE);
    taken(TRM_WIRE_HELLO);
    tell(TRM_WIRE_ORDER, "1.0"); /* its header counts none */
    expect(SUBMITTED, "");
    assert_int_equal(taken(TRM_WIRE_HELLO), 1);
    say_setup();
    tell(TRM_WIRE_ORDER, "1.1");
    assert_int_equal(taken(SUBMITTED), 1);
}

static void only_known_stores_of_this_host_are_read_in_place(void **state)
{
    w.peers[5] = (trm_peer){.rank = 5, .run_store = "/late"};
    w.peers[6] = (trm_peer){.rank = 6, .run_store = "relative"};
    w.peers[7] = (trm_peer){.rank = RANKS, .run_store = "/beyond"};
    w.setup.ranks++;
    say_setup();
    for (uint32_t task = 0; task < 3; task++)
        say_output(task, 0, 5 + task);
    expect(TRM_WIRE_FETCH, "1.0[4,6)@6 2.0[4,6)@7");
}

static void damaged_runs_are_reported_to_a_master_that_listens(void **state)
{
    for (uint32_t task = 0; task < 3; task++)
        say_output(task, 7, NEAR);
    tell(TRM_WIRE_ORDER, "104.0");
    fail_to_read(TRM_ECORRUPT, 0, 0, 0);
    tell(TRM_WIRE_ORDER, "104.1");
    fail_to_read(TRM_ECORRUPT, 2, 7, NEAR);
    expect(TRM_WIRE_LOST, "0.7@3 1.7@3");
    expect(TRM_WIRE_FETCH, ""); /* its rank would send the same bytes */
    say_output(0, 8, FAR);
    tell(TRM_WIRE_ORDER, "109.0");
    elect(FAR);
    answer(TRM_ELOST, "", 0, 0);
    answer(TRM_ECORRUPT, "", 0, 0);
    expect(TRM_WIRE_LOST, "");
    w.room[FAR] = 0;
    say_setup();
    w.room[FAR] = -1;
    settle();
    expect(TRM_WIRE_LOST, "0.8@1");
}

static void a_loss_is_reported_again_until_the_output_is_replaced(void **state)
{
    say_outputs(FAR);
    for (unsigned i = 0; i < 2; i++) {
        answer(i ? TRM_ECORRUPT : TRM_EIO, "", 0, 0);
        expect(TRM_WIRE_LOST, "0.7@1");
        pass_ms(TRM_SHUFFLE_LOST_MS - 1);
        assert_int_equal(w.fetches_count, 0);
        assert_int_equal(w.wake_ns, w.now_ns + TRM_NS_PER_MS);
        pass_ms(1);
    }
    answer(TRM_ELOST, "", 0, 0);
    say_output(0, 7, OTHER_FAR);
    answer_all();
    pass_ms(TRM_SHUFFLE_LOST_MS); /* the retry finds nothing to do */
    expect_files("f0.e5.a7.p4-6.run");
}

static void an_input_that_goes_while_it_is_listed_is_waited_for(void **state)
{
    say_outputs(OWN);
    put_attempts("104.0");
    deliver(0, TRM_WIRE_ORDER, EPOCH, w.term);
    step();
    say_output(0, 8, FAR);
    expect(SUBMITTED, "");
    answer_all();
    assert_string_equal(inputs(), "0:own/f0.e5.a8.p4-6.run@1");
}

static void a_full_disk_fails_each_reduce_after_its_own_tries(void **state)
{
    w.disk_is_full = true;
    say_output(0, 6, FAR);
    answer_all(); /* does not count against the next attempt's output */
    say_outputs(FAR);
    for (unsigned i = 0; i < 2; i++) {
        tell(TRM_WIRE_ORDER, i ? "104.1" : "104.0");
        for (unsigned tries = 0; tries < TRM_SHUFFLE_TRIES; tries++) {
            expect(TRM_WIRE_REPORT, "");
            answer(TRM_OK, "a slice", 7, 7);
            assert_int_equal(w.fetches_count, 0);
            pass_ms(TRM_SHUFFLE_AGAIN_MS);
        }
        expect(TRM_WIRE_REPORT, i ? "104.1:ENOSPACE" : "104.0:ENOSPACE");
        assert_string_equal(w.text, "full disk");
    }
    say_outputs(OWN);
    tell(TRM_WIRE_ORDER, "104.2"); /* no room for its list */
    expect(TRM_WIRE_REPORT, "104.2:ENOSPACE");
    assert_non_null(strstr(w.text, "full disk"));
    expect(TRM_WIRE_LOST, "");
    expect_files("");
}

static void the_bound_on_foreign_partitions_is_of_those_in_use(void **state)
{
    enum { MOST = 4096, FIRST = 2000 };
    w.setup.stages.at[0].partitions = 6000;
    w.setup.stages.at[2].end = 6100;
    w.setup.stages.at[w.setup.stages.count++] =
        (trm_stage){.kind = TRM_STAGE_REDUCE, .edges = 1, .edge = {{.stage = 1}}, .begin = 6100, .end = 6124};
    join();
    w.setup.stages.at[1].is_gone = true; /* its prefetched partitions never counted */
    say_setup();
    for (uint32_t i = 0; i <= MOST; i++)
        trm_order_encode(&(trm_order){.task = FIRST + i}, &w.frame);
    deliver(0, TRM_WIRE_ORDER, EPOCH, w.term);
    put_attempts("2000.0");
    deliver(0, TRM_WIRE_RECALL, EPOCH, w.term);
    put_attempts("6097.0 6098.0");
    deliver(0, TRM_WIRE_ORDER, EPOCH, w.term);
    step();
    expect(TRM_WIRE_REPORT, "6096.0:EPEER 2000.0:AGAIN 6098.0:EPEER");
}

static void say_copy(uint32_t task, uint32_t attempt, uint32_t rank, uint64_t epoch)
{
    trm_copy_encode(&(trm_copy){task, attempt, rank, epoch}, &w.frame);
    say(TRM_WIRE_COPY);
}

static void later_stages_are_prefetched_and_obsolete_ones_removed(void **state)
{
    w.setup.stages.count = 1;
    join();
    say_outputs(FAR);
    w.setup.stages.count = 4; /* two readers of the same runs */
    w.setup.stages.at[3] = (trm_stage){.kind = TRM_STAGE_REDUCE, .edges = 1, .begin = 124, .end = 148};
    say_setup();
    expect(TRM_WIRE_FETCH, "0.7[4,6)@1");
    answer_all();
    for (uint32_t task = 2; task < 4; task++)
        say_output(task, 1, OWN);
    temp_tree_text(&w.tree, "own/m2.e5.a1.run", "");
    temp_tree_text(&w.tree, "own/m3.e5.a1.run", "");
    tell(TRM_WIRE_ORDER, "128.0");
    w.setup.stages.at[0].is_gone = true;
    say_setup();
    expect_files("m3.e5.a1.run r128.e5.a0.in");
    finish(0, TRM_OK);
    expect_files("m3.e5.a1.run");
}

/* Otherwise scratch grows with each round of a driver. */
static void replicas_of_obsolete_stages_are_removed(void **state)
{
    for (unsigned stage = 0; stage < 2; stage++) {
        joined(state);
        say_outputs(FAR);
        answer_all();
        for (uint32_t task = 2; task < 4; task++) {
            make_run(task == 2 ? "first" : "second", task, 1, (task - 1) * PARTITIONS);
            say_copy(task, 1, FAR, 0);
            answer_with_slice();
        }
        expect(TRM_WIRE_COPIED, "2.1:OK 3.1:OK");
        w.setup.stages.at[stage].is_gone = true;
        say_setup();
        expect_files(stage ? "c2.e5.a1.run f0.e5.a7.p4-6.run m2.e5.a1.run" : "c3.e5.a1.run m3.e5.a1.run");
        expect(TRM_WIRE_COPIED, stage ? "2.1:OK" : "3.1:OK");
        destroyed(state);
    }
}

/* ---- Fetching ------------------------------------------------------------------------------------- */

static void short_repeated_and_reordered_blocks_make_the_same_file(void **state)
{
    static uint8_t sent[sizeof slice];
    static const uint32_t totals[] = {1, TRM_FETCH_BLOCK_BYTES, TRM_FETCH_BLOCK_BYTES + 1,
                                      2 * TRM_FETCH_BLOCK_BYTES, sizeof sent};
    for (size_t i = 0; i < sizeof sent; i++)
        sent[i] = (uint8_t)(i % 251);
    for (unsigned i = 0; i < COUNT(totals); i++) {
        temp_tree_text(&w.tree, "own/f0.e5.a7.p4-6.run", "a leftover");
        say_outputs(FAR);
        while (w.fetches_count) {
            memmove(w.fetches + 1, w.fetches, w.fetches_count++ * sizeof *w.fetches);
            for (unsigned again = 0; again < 2; again++) {
                w.disk_hangs = !again;
                answer(TRM_OK, sent, totals[i], 50000);
            }
        }
        assert_int_equal(w.open_files, 0);
        load("own/f0.e5.a7.p4-6.run");
        assert_int_equal(slice_len, totals[i]);
        assert_memory_equal(slice, sent, slice_len);
        say_output(0, 8, EMPTY);
    }
    expect(TRM_WIRE_LOST, "");
}

static void a_slice_of_a_changing_or_absurd_size_is_lost(void **state)
{
    say_output(0, 7, FAR);
    answer(TRM_OK, slice, 100, 10);
    w.fetches[1] = w.fetches[0];
    w.fetches[0].fetch.bytes++; /* more than was requested */
    w.fetches_count++;
    answer(TRM_OK, slice, 101, 91);
    expect(TRM_WIRE_LOST, "");
    answer(TRM_OK, slice, 99, 10);
    say_output(1, 7, FAR);
    answer(TRM_OK, slice, 1ull << 47, 10);
    expect(TRM_WIRE_LOST, "0.7@1 1.7@1");
    expect_files("");
}

static void a_silent_peer_is_asked_a_fixed_number_of_times(void **state)
{
    w.room[FAR] = 0;
    say_outputs(FAR);
    w.room[FAR] = -1;
    settle();
    w.disk_hangs = true; /* the own disk's time does not count */
    answer(TRM_OK, slice, 100, 10);
    pass_ms(60000);
    assert_int_equal(taken(TRM_WIRE_FETCH), 1);
    w.disk_hangs = false;
    settle();
    for (unsigned i = 0; i < TRM_FETCH_TRIES; i++) {
        pass_ms(TRM_FETCH_TIMEOUT_MS - 1);
        expect(TRM_WIRE_FETCH, "0.7[4,6)@1");
        expect(TRM_WIRE_LOST, "");
        pass_ms(1);
    }
    expect(TRM_WIRE_LOST, "0.7@1");
    expect_files("");
}

/* In each round the outputs are replaced at another point of their way. */
static void credits_are_shared_fairly_and_always_return(void **state)
{
    enum { TOTAL = TRM_FETCH_BLOCK_BYTES / 2 + 1 }; /* too large for a request to name two */
    w.setup.stages.at[2].edge[0].stage = 1;
    w.peers[NEAR] = (trm_peer){0};
    join();
    for (uint32_t round = 0; round < 6; round++) {
        unsigned asked[RANKS] = {0};
        w.fetches_count = 0;
        for (uint32_t i = 0; i < 90; i++)
            trm_output_at_encode(&(trm_output_at){3 + i, round, NEAR + i / 10, false}, &w.frame);
        say(TRM_WIRE_OUTPUTS);
        w.disk_hangs = false;
        settle();
        expect_files("");
        assert_int_equal(w.fetches_count, TRM_FETCH_CREDITS_ALL);
        for (unsigned i = 0; i < w.fetches_count; i++)
            asked[w.fetches[i].to]++;
        for (uint32_t rank = NEAR; rank < RANKS; rank++)
            assert_in_range(asked[rank], 7, TRM_FETCH_CREDITS);
        w.disk_hangs = round == 1;
        while (round == 4 && w.fetches_count)
            answer(TRM_ELOST, "", 0, 0);
        for (unsigned i = 0; round == 3 && i < TRM_FETCH_CREDITS_ALL; i++)
            answer(TRM_OK, slice, TOTAL, 10);
        while ((round == 1 || round == 2) && w.fetches_count)
            answer(TRM_OK, slice, TOTAL, TOTAL);
        assert_int_equal(taken(TRM_WIRE_LOST), round == 4 ? 90 : 0);
        w.disk_hangs = true;
    }
}

/* ---- Serving -------------------------------------------------------------------------------------- */

static void ask(uint32_t from, trm_fetch fetch)
{
    trm_fetch_encode(&fetch, &w.frame);
    deliver(from, TRM_WIRE_FETCH, EPOCH, 0);
}

static trm_status served(uint32_t attempt, uint32_t first, uint32_t last, uint64_t offset)
{
    ask(FAR, (trm_fetch){0, attempt, first, last, offset, 10, 0, NULL, 0});
    settle();
    assert_int_equal(taken(TRM_WIRE_BLOCK), 1);
    return (trm_status)w.block.status;
}

static void exactly_what_is_requested_is_served(void **state)
{
    make_run("own/m0.e5.a7.run", 0, 7, PARTITIONS);
    make_run("own/m0.e5.a8.run", 0, 7, PARTITIONS);
    elect(FAR); /* needs no master */
    assert_int_equal(served(7, 2, 4, 0), TRM_OK);
    assert_int_equal(w.block.bytes_len, 10);
    uint64_t total = w.block.total_bytes;
    assert_true(served(7, 1, 4, 0) == TRM_OK && w.block.total_bytes > total);
    assert_true(served(7, 2, 3, 0) == TRM_OK && w.block.total_bytes < total);
    assert_int_equal(served(8, 2, 4, 0), TRM_ECORRUPT);
    assert_int_equal(served(9, 2, 4, 0), TRM_ELOST);
    assert_int_equal(served(7, 2, PARTITIONS + 1, 0), TRM_ECORRUPT);
    assert_int_equal(served(7, 2, 4, total), TRM_ECORRUPT);
    assert_true(served(7, 2, 4, total - 1) == TRM_OK && w.block.bytes_len == 1);
    assert_int_equal(w.open_files, 3);
    ask(FAR, (trm_fetch){0, 7, 2, 2, 0, 10, 0, NULL, 0});
    ask(FAR, (trm_fetch){0, 7, 2, 4, 0, 0, 0, NULL, 0});
    settle();
    expect(TRM_WIRE_BLOCK, "");
}

static void a_congested_peer_delays_only_its_own_blocks(void **state)
{
    make_run("own/m0.e5.a7.run", 0, 7, PARTITIONS);
    w.room[FAR] = 1;
    for (unsigned i = 0; i < 41; i++)
        ask(i < 40 ? FAR : OTHER_FAR, (trm_fetch){0, 7, 0, 1, 0, 10, 0, NULL, 0});
    settle();
    expect(TRM_WIRE_BLOCK, "0.7:OK@1 0.7:OK@4");
    w.room[FAR] = -1;
    settle();
    assert_int_equal(taken(TRM_WIRE_BLOCK), 39);
}

static void a_server_bounds_its_requests_buffers_and_files(void **state)
{
    make_run("own/m0.e5.a7.run", 0, 7, 40);
    long before = w.allocations;
    w.disk_hangs = true;
    for (uint32_t i = 0; i <= TRM_SERVE_QUEUE_MAX; i++)
        ask(FAR, (trm_fetch){0, 7, 0, i < 200 ? 1 + i % 40 : 1, 0, 10, 0, NULL, 0});
    settle();
    assert_in_range(w.allocations - before, 1, 3 * TRM_SERVE_BLOCKS_MAX); /* answer, packet and run */
    w.disk_hangs = false;
    settle();
    assert_int_equal(taken(TRM_WIRE_BLOCK), TRM_SERVE_QUEUE_MAX);
    assert_int_equal(w.open_files, TRM_SERVE_OPEN_MAX);
}

/* ---- Replicas and takeovers ------------------------------------------------------------------------ */

/* The old file is idle, or being read at that moment. */
static void a_replica_is_served_in_place_of_the_file_it_replaces(void **state)
{
    for (unsigned is_read = 0; is_read < 2; is_read++) {
        joined(state);
        make_run("own/m0.e5.a7.run", 0, 7, PARTITIONS);
        assert_int_equal(served(7, 0, 1, 0), TRM_OK);
        say_copy(0, 7, FAR, 0);
        w.disk_hangs = true;
        answer_with_slice();
        w.disk_hangs = false;
        for (unsigned i = 0; !w.items[TRM_WIRE_COPIED]; i++) {
            assert_true(i < 100);
            if (is_read)
                ask(FAR, (trm_fetch){0, 7, 0, 1, 0, 10, 0, NULL, 0});
            step();
        }
        settle();
        assert_int_equal(w.open_files, 0);
        destroyed(state);
    }
}

static void only_the_requested_run_becomes_a_replica(void **state)
{
    for (unsigned wrong = 0; wrong < 4; wrong++) {
        make_run("run", wrong == 0, 7 + (wrong == 1), PARTITIONS + (wrong == 2));
        unlink(temp_tree_name(&w.tree, "run"));
        slice_len -= wrong == 3;
        say_copy(0, 7, FAR, 0);
        answer_with_slice();
        expect(TRM_WIRE_COPIED, "0.7:ECORRUPT");
        expect_files("");
    }
    w.disk_is_tight = true;
    say_copy(0, 7, FAR, 0);
    say_copy(104, 7, FAR, 0); /* it has no run */
    say_copy(124, 7, FAR, 0);
    expect(TRM_WIRE_COPIED, "0.7:ENOSPACE");
    assert_int_equal(w.fetches_count, 0);
}

static void a_new_master_hears_of_replicas_before_the_resync(void **state)
{
    make_run("run", 0, 0, PARTITIONS);
    for (uint32_t attempt = 0; attempt <= TRM_COPY_OPEN_MAX; attempt++)
        say_copy(0, attempt, FAR, 0);
    expect(POOL, "keep");
    assert_int_equal(w.fetches_count, TRM_COPY_OPEN_MAX);
    elect(OTHER_FAR);
    answer_with_slice();
    expect(TRM_WIRE_COPIED, "");
    w.refused_type = TRM_WIRE_COPIED;
    say_setup();
    expect(TRM_WIRE_RESYNC, "");
    w.refused_type = 0;
    pass_ms(TRM_PULSE_MS);
    expect(TRM_WIRE_COPIED, "0.0:OK"); /* the failures were the old master's business */
    expect(TRM_WIRE_RESYNC, "end");
    assert_true(w.copied.bytes == slice_len && w.pulse.fetched_bytes == (TRM_COPY_OPEN_MAX + 1) * slice_len);
    for (uint32_t i = 0; i <= TRM_COPIED_FRAME_MAX; i++)
        trm_copies_note(w.worker->copies, 7, i, EPOCH, 1);
    settle();
    assert_int_equal(w.frames[TRM_WIRE_COPIED], 2);
    assert_int_equal(taken(TRM_WIRE_COPIED), TRM_COPIED_FRAME_MAX + 1);
}

static void make_old_store(void)
{
    assert_int_equal(chmod(temp_tree_dir(&w.tree, "old"), 0700), 0);
    make_run("old/m1.e4.a2.run", 1, 2, PARTITIONS);
    make_run("old/c2.e3.a6.run", 2, 6, PARTITIONS);
}

static uid_t other_user;

WRAP(uid_t, geteuid, void)
{
    return __real_geteuid() + other_user;
}

static void only_a_private_store_of_another_rank_is_trusted(void **state)
{
    make_old_store();
    assert_int_equal(symlink("old", temp_tree_name(&w.tree, "link")), 0);
    say_recover("link", 4);
    other_user = 1;
    say_recover("old", 4);
    other_user = 0;
    for (mode_t bit = 1; bit < 0100; bit *= 2) {
        assert_int_equal(chmod(temp_tree_name(&w.tree, "old"), 0700 | bit), 0);
        say_recover("old", 4);
    }
    expect_files("");
    make_run("own/m1.e5.a2.run", 1, 2, 1);
    assert_int_equal(chmod(w.store, 0700), 0);
    say_recover("own/.", EPOCH);
    expect(TRM_WIRE_RECOVERED, "end end end end end end end end end");
}

static void only_whole_runs_of_the_right_launch_are_taken_over(void **state)
{
    make_old_store();
    make_run("old/m1.e3.a2.run", 1, 2, 1);
    make_run("old/m3.e4.a2.run", 4, 2, 1);
    make_run("old/m5.e4.a2.run", 5, 3, 1);
    make_run("old/c6.e4.a2.run", 6, 3, 1);
    temp_tree_file(&w.tree, "old/m6.e4.a3.run", slice, slice_len - 1);
    w.refused_type = TRM_WIRE_COPIED;
    say_recover("old", 4);
    say_recover("old", 4); /* queued already */
    say_recover("old", 2);
    say_recover("none", 4);
    expect(TRM_WIRE_RECOVERED, "");
    w.refused_type = TRM_WIRE_RECOVERED;
    settle();
    w.refused_type = 0;
    settle();
    expect(TRM_WIRE_COPIED, "2.6:OK");
    expect(TRM_WIRE_RECOVERED, "1.2@2 end end end");
    expect_files("c2.e3.a6.run m1.e5.a2.run m2.e5.a6.run");
    w.file_call_fails = 1; /* a failed renewal keeps the replica */
    say_copy(2, 6, OWN, 3);
    expect(TRM_WIRE_COPIED, "2.6:EIO");
    expect_files("c2.e3.a6.run m1.e5.a2.run m2.e5.a6.run");
}

static void a_takeover_is_not_reported_to_a_master_that_did_not_ask(void **state)
{
    for (unsigned steps = 0; steps < 5; steps++) {
        joined(state);
        make_old_store();
        w.refused_type = TRM_WIRE_RECOVERED;
        w.disk_hangs = true;
        say_recover("old", 4);
        say_recover("older", 3);
        w.disk_hangs = false;
        for (unsigned i = 0; i < steps; i++)
            step();
        w.refused_type = 0;
        elect(FAR);
        taken(TRM_WIRE_COPIED);
        say_setup();
        say_recover("none", 4);
        say_recover("old", 4);
        expect(TRM_WIRE_RECOVERED, "end 1.2@2 end");
        expect(TRM_WIRE_COPIED, "2.6:OK");
        destroyed(state);
    }
}

static void names_of_runs_are_parsed_strictly(void **state)
{
    static const char *const wrong[] = {"",
                                        "c1.e2.a3.run",
                                        "m.e2.a3.run",
                                        "m01.e2.a3.run",
                                        "m1.x2.a3.run",
                                        "m1.e2.x3.run",
                                        "m1.e2.a3",
                                        "m1.e2.a3.run.tmp",
                                        "m2147483648.e2.a3.run",
                                        "m1.e2.a4294967296.run",
                                        "m1.e18446744073709551616.a3.run"};
    uint32_t task, attempt;
    uint64_t epoch;
    for (unsigned i = 0; i < COUNT(wrong); i++)
        assert_false(trm_run_name_parse(wrong[i], 'm', &task, &epoch, &attempt));
    assert_true(trm_run_name_parse("m2147483647.e4294967296.a4294967295.run", 'm', &task, &epoch, &attempt));
    assert_true(task == INT32_MAX && epoch == 1ull << 32 && attempt == UINT32_MAX);
}

/* ---- One failure, anywhere -------------------------------------------------------------------------- */

static void request_everything(const char *orders)
{
    say_outputs(FAR);
    tell(TRM_WIRE_ORDER, orders);
    say_copy(0, 7, FAR, 0);
    say_recover("old", 4);
    ask(FAR, (trm_fetch){0, 8, 0, 1, 0, 10, 0, NULL, 0});
}

static void complete_everything(void)
{
    for (unsigned i = 0; i < 3; i++) {
        answer_with_slice();
        pass_ms(TRM_FETCH_TIMEOUT_MS);
    }
    if (w.pool.queued[0]) {
        assert_string_equal(inputs(), "0:own/f0.e5.a7.p9-10.run@1");
        size_t len = slice_len;
        load("own/f0.e5.a7.p9-10.run");
        assert_int_equal(slice_len, len);
        finish(0, TRM_OK);
    }
    expect(TRM_WIRE_LOST, "");
    assert_int_equal(taken(TRM_WIRE_BLOCK), 1);
}

static void make_all_runs(void)
{
    make_old_store();
    make_run("own/m0.e5.a8.run", 0, 8, 1);
    make_run("run", 0, 7, PARTITIONS);
}

static bool has(const char *name)
{
    return strstr(files_in("own"), name);
}

/* What the worker claims to have, it has; nothing else stays; and the next request succeeds. */
static void fail_each(unsigned *countdown)
{
    for (unsigned n = 1, struck = 1; struck; n++) {
        prepare();
        *countdown = n;
        if (create() != TRM_OK) {
            destroyed(NULL);
            continue;
        }
        make_all_runs();
        ready(0);
        while (taken(TRM_WIRE_HELLO)) {
            say_setup();
            pass_ms(HELLO_AGAIN_MS);
        }
        request_everything("109.0");
        complete_everything();
        assert_true(taken(TRM_WIRE_REPORT) == 1 || countdown == &w.allocation_fails);
        assert_true(!strstr(w.log[TRM_WIRE_COPIED], "0.7:OK") || (has("c0.e5.a7") && has("m0.e5.a7")));
        assert_true(!strstr(w.log[TRM_WIRE_COPIED], "0.7:E") || (!has("c0.") && !has("g0.")));
        assert_true(!strstr(w.log[TRM_WIRE_COPIED], "2.6:OK") || (has("c2.e3.a6") && has("m2.e5.a6")));
        assert_int_equal(strstr(w.log[TRM_WIRE_RECOVERED], "1.2") != NULL, has("m1.e5.a2"));
        struck = !*countdown;
        *countdown = 0;
        request_everything("109.1");
        complete_everything();
        expect(TRM_WIRE_REPORT, "109.1:OK");
        assert_int_equal(w.block.status, TRM_OK);
        if (countdown == &w.allocation_fails) /* it may be left to the removal of the store */
            unlink(temp_tree_name(&w.tree, "own/r109.e5.a0.in"));
        expect_files("c0.e5.a7.run c2.e3.a6.run f0.e5.a7.p4-6.run m0.e5.a7.run m0.e5.a8.run m1.e5.a2.run "
                     "m2.e5.a6.run");
        trm_worker_leave(w.worker, &(trm_end){0});
        settle();
        destroyed(NULL);
    }
}

static void any_allocation_may_fail(void **state)
{
    fail_each(&w.allocation_fails);
}

static void any_file_call_may_fail(void **state)
{
    fail_each(&w.file_call_fails);
}

static void the_job_may_end_with_any_work_in_flight(void **state)
{
    for (unsigned turns = 0; turns < 6; turns++) {
        joined(state);
        make_all_runs();
        w.disk_hangs = true;
        request_everything("109.0");
        for (unsigned i = 0; i < turns; i++) {
            trm_background_turn(w.background, w.now_ns, &w.wake_ns);
            settle();
            answer_with_slice();
        }
        trm_worker_leave(w.worker, &(trm_end){.keep_runs = true});
        w.disk_hangs = false;
        settle();
        expect(TRM_WIRE_BYE, "end");
        assert_true(!w.open_files && !has("f0.") && !has("g0.") && !has("r109.") && has("m0.e5.a8"));
        destroyed(state);
    }
}

static void a_partial_slice_does_not_outlive_the_worker(void **state)
{
    for (unsigned blocks = 1; blocks < 4; blocks++) {
        joined(state);
        say_outputs(FAR);
        for (unsigned i = 0; i < blocks; i++) {
            w.disk_hangs = i > 0;
            ask(FAR, (trm_fetch){0, 8, 0, 1, 0, 10, 0, NULL, 0});
            answer(TRM_OK, slice, sizeof slice, UINT32_MAX);
        }
        trm_worker_destroy(w.worker);
        w.worker = NULL;
        expect_files("");
        destroyed(state);
    }
}

/* Of a reduce with two edges, in a stage that is added later, with more inputs than the tables first hold. */
static void any_allocation_may_fail_while_the_job_grows(void **state)
{
    for (unsigned n = 1, struck = 1; struck; n++) {
        created(state);
        w.setup.stages.count = 1;
        w.setup.stages.at[2].edges = 2;
        w.setup.stages.at[2].edge[1].stage = 1;
        join();
        w.setup.stages.count = 3;
        w.peers[5] = (trm_peer){.rank = 5, .run_store = "/late"};
        w.allocation_fails = n;
        while (!taken(TRM_WIRE_RESYNC))
            say_setup();
        tell(TRM_WIRE_ORDER, "109.0");
        tell(TRM_WIRE_RECALL, "109.0");
        for (uint32_t task = 0; task < 100; task++)
            trm_output_at_encode(&(trm_output_at){task, 0, task < 70 ? FAR : 5, false}, &w.frame);
        say(TRM_WIRE_OUTPUTS);
        struck = !w.allocation_fails;
        w.allocation_fails = 0;
        pass_ms(TRM_SHUFFLE_AGAIN_MS);
        while (w.fetches_count)
            answer(TRM_ELOST, "", 0, 0);
        assert_int_equal(taken(TRM_WIRE_FETCH), 70); /* its own partitions, and no others */
        destroyed(state);
    }
}

static void a_later_reduce_looks_again_for_a_lost_run(void **state)
{
    say_outputs(OWN);
    tell(TRM_WIRE_ORDER, "109.0");
    fail_to_read(TRM_ELOST, 1, 7, OWN);
    taken(SUBMITTED);
    tell(TRM_WIRE_ORDER, "110.0");
    pass_ms(TRM_SHUFFLE_LOST_MS - 1);
    expect(SUBMITTED, "");
    pass_ms(1);
    expect(SUBMITTED, "110.0");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(created, a_reduce_gets_its_partition_of_every_edge),
        TEST(joined, a_slice_is_fetched_again_only_if_it_must_be),
        TEST(joined, an_order_counts_only_with_the_updates_that_its_master_has_sent),
        TEST(joined, only_known_stores_of_this_host_are_read_in_place),
        TEST(joined, damaged_runs_are_reported_to_a_master_that_listens),
        TEST(joined, a_loss_is_reported_again_until_the_output_is_replaced),
        TEST(joined, an_input_that_goes_while_it_is_listed_is_waited_for),
        TEST(joined, a_full_disk_fails_each_reduce_after_its_own_tries),
        TEST(created, the_bound_on_foreign_partitions_is_of_those_in_use),
        TEST(created, later_stages_are_prefetched_and_obsolete_ones_removed),
        cmocka_unit_test(replicas_of_obsolete_stages_are_removed),
        TEST(joined, short_repeated_and_reordered_blocks_make_the_same_file),
        TEST(joined, a_slice_of_a_changing_or_absurd_size_is_lost),
        TEST(joined, a_silent_peer_is_asked_a_fixed_number_of_times),
        TEST(created, credits_are_shared_fairly_and_always_return),
        TEST(joined, exactly_what_is_requested_is_served),
        TEST(joined, a_congested_peer_delays_only_its_own_blocks),
        TEST(joined, a_server_bounds_its_requests_buffers_and_files),
        cmocka_unit_test(a_replica_is_served_in_place_of_the_file_it_replaces),
        TEST(joined, only_the_requested_run_becomes_a_replica),
        TEST(joined, a_new_master_hears_of_replicas_before_the_resync),
        TEST(joined, only_a_private_store_of_another_rank_is_trusted),
        TEST(joined, only_whole_runs_of_the_right_launch_are_taken_over),
        cmocka_unit_test(a_takeover_is_not_reported_to_a_master_that_did_not_ask),
        cmocka_unit_test(names_of_runs_are_parsed_strictly),
        cmocka_unit_test(any_allocation_may_fail),
        cmocka_unit_test(any_file_call_may_fail),
        cmocka_unit_test(the_job_may_end_with_any_work_in_flight),
        cmocka_unit_test(a_partial_slice_does_not_outlive_the_worker),
        cmocka_unit_test(any_allocation_may_fail_while_the_job_grows),
        TEST(joined, a_later_reduce_looks_again_for_a_lost_run),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
