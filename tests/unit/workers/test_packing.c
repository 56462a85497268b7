/* workers/shuffle: small inputs travel and lie in packs. Whatever is packed with what, lost, damaged or
 * computed again, a reduce reads each map's committed attempt exactly once, in the order of the maps. */
#include "workers/shuffle/fetch_serve.h"
#include "workers/shuffle/packer.h"
#include "workers/shuffle/shuffle.h"

#include "runtime/base/clock.h"
#include "runtime/base/crc32c.h"
#include "tests/support/draw.h"
#include "tests/support/fs_mem.h"
#include "tests/support/transport_mem.h"
#include "workers/runs/run_reader.h"
#include "workers/runs/run_writer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <stdio.h>

#define OK(call) assert_int_equal(call, TRM_OK)

enum { OWN, FAR, RANKS, EPOCH = 3, MAPS = 600, PARTITIONS = 16, HOME = PARTITIONS / RANKS };

static const char *const stores[RANKS] = {"/own", "/far"};

static struct {
    trm_fs *fs;
    trm_transport_net *net;
    trm_background *background;
    trm_sender senders[RANKS];
    trm_shuffle *shuffle;
    const trm_stage *reducing;
    trm_fetch_server *server;
    trm_draw draw;
    trm_output_at outputs[MAPS];
    uint64_t now_ns;
    unsigned requests, lost, files;
    char pack[64]; /* the name of one */
    unsigned packs, slices;
    trm_err err;
} w;

static uint64_t disk_ns(void *context)
{
    return trm_draw_below(&w.draw, 5 * TRM_NS_PER_MS);
}

/* The last stage reduces. */
static void begin_stages(trm_stages stages, uint64_t seed, unsigned loss_permille, uint32_t executors)
{
    trm_peer peers[] = {{.rank = 0, .run_store = "/own"}};
    trm_setup setup = {.stages = stages, .ranks = RANKS, .peers_count = 1, .peers = peers};
    memset(&w, 0, sizeof w);
    w.reducing = &stages.at[stages.count - 1];
    w.draw = trm_draw_from(seed);
    w.fs = trm_fs_mem_create(seed);
    w.net = trm_transport_net_create(&(trm_transport_net_options){
        .ranks = RANKS, .seed = seed, .delay_max_ns = 2 * TRM_NS_PER_MS, .loss_permille = loss_permille});
    OK(trm_background_create_stepped(&w.background, disk_ns, NULL, &w.err));
    for (uint32_t i = 0; i < RANKS; i++) {
        OK(w.fs->ops->make_dir(w.fs, stores[i], 0, &w.err));
        w.senders[i] = (trm_sender){.transport = trm_transport_net_rank(w.net, i), .epoch = EPOCH};
    }
    OK(trm_shuffle_create(&w.shuffle, w.fs, w.background, &w.senders[OWN], stores[OWN], &setup, &w.err));
    OK(trm_fetch_server_create(&w.server, w.fs, w.background, &w.senders[FAR], stores[FAR], &w.err));
    trm_shuffle_allow_packing(w.shuffle, executors, 1 << 20);
}

static void begin(uint64_t seed, unsigned loss_permille, uint32_t executors)
{
    static trm_stage at[2] = {
        {.kind = TRM_STAGE_MAP, .end = MAPS, .partitions = PARTITIONS},
        {.kind = TRM_STAGE_REDUCE, .edges = 1, .begin = MAPS, .end = MAPS + PARTITIONS}};
    begin_stages((trm_stages){.count = 2, .at = at}, seed, loss_permille, executors);
}

/* Some pairs of map and partition are empty, and one map in 50 is too large for any pack. */
static size_t value_bytes(uint32_t task, uint32_t attempt, uint32_t partition)
{
    return (task + attempt + partition) % 3 == 0 ? 0 : task % 50 == 7 ? 20000 : 12;
}

static void commit(uint32_t task, uint32_t attempt, uint32_t rank)
{
    static uint32_t value[5000];
    char path[64];
    trm_run_writer *writer;
    OK(trm_run_name(stores[rank], EPOCH, task, attempt, path, sizeof path));
    OK(trm_run_writer_create(&writer, w.fs, NULL, NULL, &w.err));
    OK(trm_run_writer_open(writer, path, task, attempt, PARTITIONS, &w.err));
    for (uint32_t partition = 0; partition < PARTITIONS; partition++) {
        size_t len = value_bytes(task, attempt, partition);
        memcpy(value, (uint32_t[]){task, attempt, partition}, 12);
        OK(trm_run_writer_segment(writer, 0, partition, false, &w.err));
        if (len)
            OK(trm_run_writer_put(writer, "k", 1, value, len, &w.err));
    }
    OK(trm_run_writer_finish(writer, NULL, &w.err));
    trm_run_writer_destroy(writer);
    w.outputs[task] = (trm_output_at){.task = task, .attempt = attempt, .rank = rank};
    trm_shuffle_output(w.shuffle, &w.outputs[task], (trm_partition_set){0});
}

static void receive(uint32_t rank)
{
    trm_transport *transport = w.senders[rank].transport;
    uint32_t from;
    const uint8_t *bytes;
    size_t len;
    transport->ops->poll(transport);
    while (transport->ops->receive(transport, &from, &bytes, &len) == TRM_OK) {
        trm_wire_header header;
        trm_reader body;
        trm_fetch fetch;
        trm_block block;
        OK(trm_wire_open(bytes, len, &header, &body));
        if (rank == FAR) {
            trm_fetch_decode(&fetch, &body);
            w.requests += fetch.offset == 0;
            assert_true(trm_reader_done(&body) && trm_fetch_server_request(w.server, from, &fetch, w.now_ns));
        } else {
            trm_block_decode(&block, &body);
            assert_true(trm_reader_done(&body));
            trm_shuffle_block(w.shuffle, from, &block, w.now_ns);
        }
    }
}

/* Runs until nothing is left to do, or for that many steps. Lost outputs are computed again. */
static void run(unsigned steps)
{
    for (; steps; steps--) {
        trm_output_at lost;
        uint64_t wake_ns = UINT64_MAX;
        receive(OWN);
        receive(FAR);
        bool any = trm_background_turn(w.background, w.now_ns, &wake_ns);
        any |= trm_fetch_server_step(w.server, w.now_ns);
        any |= trm_shuffle_step(w.shuffle, w.now_ns, &wake_ns);
        for (; trm_shuffle_lost(w.shuffle, &lost); any = true, w.lost++)
            commit(lost.task, w.outputs[lost.task].attempt + 1, lost.rank);
        uint64_t next_ns = trm_transport_net_next_ns(w.net);
        next_ns = next_ns < wake_ns ? next_ns : wake_ns;
        if (!any && next_ns == UINT64_MAX)
            return;
        w.now_ns = any || next_ns <= w.now_ns ? w.now_ns + 1000 : next_ns;
        trm_transport_net_set_now(w.net, w.now_ns);
    }
}

static trm_status read_value(const trm_segment_at *at, trm_block_reader *blocks, uint32_t *out)
{
    static uint8_t buffer[32768];
    trm_segment_reader reader;
    trm_file *file;
    OK(w.fs->ops->open(w.fs, at->path, TRM_FS_READ, &file, &w.err));
    trm_segment_reader_init(&reader, at, file, blocks, buffer, sizeof buffer);
    trm_status status = trm_segment_next(&reader, &w.err);
    if (status == TRM_OK)
        memcpy(out, reader.value, 12);
    w.fs->ops->close(file);
    return status;
}

/* Compares the segments with the committed attempts. Adds the first unreadable one's file to `lost`. */
static trm_status compare(const trm_reduce_inputs *inputs, uint32_t partition, trm_writer *lost)
{
    trm_block_reader blocks;
    trm_status status = TRM_OK;
    const trm_segment_at *at = inputs->segments;
    OK(trm_block_reader_init(&blocks, NULL, NULL, &w.err));
    for (uint32_t task = 0; task < MAPS && status == TRM_OK; task++) {
        uint32_t got[3], want[3] = {task, w.outputs[task].attempt, partition};
        if (!value_bytes(want[0], want[1], partition))
            continue;
        assert_true(at < inputs->segments + inputs->count);
        if ((status = read_value(at, &blocks, got)) == TRM_OK)
            assert_memory_equal(got, want, sizeof got);
        for (uint32_t i = 0; status != TRM_OK && i < inputs->files_count; i++)
            if (inputs->files[i].path == at->path)
                trm_output_at_encode(&inputs->files[i].output, lost);
        at++;
    }
    assert_true(status != TRM_OK || at == inputs->segments + inputs->count);
    trm_block_reader_close(&blocks);
    return status;
}

/* One attempt of a reduce. What it cannot read it reports twice, as two reduces would. */
static trm_status try_reduce(uint32_t partition)
{
    trm_reduce_list list = {0};
    trm_reduce_inputs inputs;
    trm_writer lost = {0};
    uint32_t task = MAPS + partition, at = 0;
    run(UINT32_MAX);
    OK(trm_shuffle_state(w.shuffle, task, &w.err));
    trm_reduce_list_begin(&list, task, 0);
    assert_true(trm_shuffle_list(w.shuffle, task, &at, &list));
    OK(trm_reduce_list_write(&list, w.fs, "/list", &w.err));
    OK(trm_reduce_inputs_load(&inputs, w.fs, "/list", task, 0, &w.err));
    w.files = inputs.files_count;
    trm_status status = trm_reduce_inputs_find(&inputs, w.fs, w.reducing, partition, &lost, &w.err);
    if (status == TRM_OK)
        status = compare(&inputs, partition, &lost);
    trm_reader in;
    for (trm_reader_init(&in, lost.data, lost.len); lost.len && trm_reader_left(&in);) {
        trm_output_at output;
        trm_output_at_decode(&output, &in);
        trm_shuffle_unreadable(w.shuffle, task, &output, status, w.now_ns);
        if (output.empty)
            trm_shuffle_unreadable(w.shuffle, task, &output, status, w.now_ns);
    }
    trm_writer_close(&lost);
    trm_reduce_inputs_close(&inputs);
    trm_reduce_list_close(&list);
    return status;
}

/* Returns the number of failed attempts. */
static unsigned reduce(uint32_t partition)
{
    unsigned failures = 0;
    OK(trm_shuffle_want(w.shuffle, MAPS + partition));
    while (try_reduce(partition) != TRM_OK)
        assert_true(++failures <= 3);
    trm_shuffle_done(w.shuffle, MAPS + partition);
    return failures;
}

static trm_status note_name(const char *name, void *context)
{
    w.slices += name[0] == 'f';
    if (name[0] == 'p' && trm_draw_below(&w.draw, ++w.packs) == 0)
        snprintf(w.pack, sizeof w.pack, "%s/%s", stores[OWN], name);
    return TRM_OK;
}

static void look_at_store(void)
{
    run(UINT32_MAX);
    w.packs = w.slices = 0;
    OK(w.fs->ops->list(w.fs, stores[OWN], note_name, NULL, &w.err));
}

static void leave_file(void *context, const char *path) {}

static void end(void)
{
    trm_shuffle_forget(w.shuffle, 0, leave_file, NULL);
    look_at_store();
    assert_int_equal(w.packs + w.slices, 0);
    trm_shuffle_destroy(w.shuffle);
    trm_fetch_server_destroy(w.server);
    trm_background_destroy(w.background, 0);
    for (uint32_t i = 0; i < RANKS; i++)
        trm_sender_close(&w.senders[i]);
    trm_transport_net_destroy(w.net);
    trm_fs_mem_destroy(w.fs);
}

static void commit_all(uint32_t rank)
{
    for (uint32_t task = 0; task < MAPS; task++)
        commit(task, 0, rank);
}

static void one_request_brings_many_runs_in_one_file(void **state)
{
    begin(1, 0, 0);
    commit_all(FAR);
    assert_int_equal(reduce(0), 0);
    assert_in_range(w.requests, 1, MAPS / 4);
    assert_in_range(w.files, 1, MAPS / 4);
    end();
}

static void a_reduce_opens_few_files(void **state)
{
    for (uint32_t rank = OWN; rank < RANKS; rank++) {
        begin(2, 0, 1);
        commit_all(rank);
        for (uint32_t partition = 0; partition < HOME; partition++)
            assert_int_equal(reduce(partition), 0);
        assert_in_range(w.files, MAPS / 50, rank == OWN ? MAPS / 50 + 4 : MAPS / 15);
        look_at_store(); /* what was packed again is gone */
        assert_int_equal(w.packs + w.slices, rank == OWN ? w.files - MAPS / 50 : w.files);
        end();
    }
}

/* A reduce may be reading the files of a list, and packing would remove them. */
static void nothing_is_packed_after_the_first_list(void **state)
{
    begin(2, 0, 1);
    commit_all(OWN);
    assert_int_equal(reduce(0), 0);
    for (uint32_t task = 0; task < MAPS; task++)
        commit(task, 1, OWN);
    assert_int_equal(reduce(1), 0);
    assert_int_equal(w.files, MAPS);
    end();
}

static void without_space_for_packs_the_runs_are_read(void **state)
{
    begin(3, 0, 1);
    commit_all(OWN);
    trm_fs_mem_set_capacity(w.fs, trm_fs_mem_used(w.fs));
    run(UINT32_MAX);
    trm_fs_mem_set_capacity(w.fs, UINT64_MAX);
    assert_int_equal(reduce(0), 0);
    assert_int_equal(w.files, MAPS);
    end();
}

/* The packer asks the system for the free space, so the pack's directory must also exist there. */
static void a_pack_leaves_space_for_the_runs_to_come(void **state)
{
    char path[64];
    begin(3, 0, 0);
    OK(w.fs->ops->make_dir(w.fs, "/tmp", 0, &w.err));
    commit(0, 0, OWN);
    commit(1, 0, OWN);
    for (unsigned fits = 0; fits < 2; fits++) {
        trm_packer *packer = trm_packer_create(w.fs, "/tmp/pack", 0, HOME, 1 << 20, 1 << 20);
        for (uint32_t task = 0; task < 2; task++) {
            OK(trm_run_name(stores[OWN], EPOCH, task, 0, path, sizeof path));
            trm_packer_source_add(packer, path);
            trm_packer_member_add(packer, (trm_pack_member){task, 0});
        }
        packer->inputs_to_come = fits ? 10 : 1ull << 50;
        packer->work.run(&packer->work);
        assert_int_equal(packer->status, fits ? TRM_OK : TRM_EOF);
        packer->work.destroy(&packer->work);
    }
    end();
}

static void damage(const char *path, uint64_t offset)
{
    trm_file *file;
    OK(w.fs->ops->open(w.fs, path, TRM_FS_WRITE, &file, &w.err));
    OK(w.fs->ops->write_at(file, offset, "damage", 6, &w.err));
    w.fs->ops->close(file);
}

static unsigned reduce_home(void)
{
    unsigned failures = 0;
    for (uint32_t partition = 0; partition < HOME; partition++)
        failures += reduce(partition);
    return failures;
}

static void a_bad_pack_costs_no_map(void **state)
{
    for (unsigned i = 0; i < 4; i++) {
        begin(4, 0, 1);
        commit_all(i % 2);
        look_at_store();
        if (i < 2)
            damage(w.pack, 30);
        else
            OK(w.fs->ops->remove(w.fs, w.pack, &w.err));
        assert_int_equal(reduce_home(), 1);
        assert_int_equal(w.lost, 0);
        end();
    }
}

/* As in a join. Such a pack is read, packed again, or given up. */
static void a_pack_may_hold_the_maps_of_two_stages(void **state)
{
    static trm_stage at[3] = {
        {.kind = TRM_STAGE_MAP, .end = MAPS / 2, .partitions = PARTITIONS},
        {.kind = TRM_STAGE_MAP, .begin = MAPS / 2, .end = MAPS, .partitions = PARTITIONS},
        {.kind = TRM_STAGE_REDUCE, .edges = 2, .edge[1].stage = 1, .begin = MAPS, .end = MAPS + PARTITIONS}};
    for (unsigned seed = 0; seed < 8; seed++) {
        bool removes = seed >= 2;
        begin_stages((trm_stages){.count = 3, .at = at}, seed, 0, seed % 2);
        for (uint32_t i = 0; i < MAPS; i++)
            commit(i / 2 + i % 2 * MAPS / 2, 0, FAR);
        look_at_store();
        if (removes)
            OK(w.fs->ops->remove(w.fs, w.pack, &w.err));
        assert_int_equal(reduce_home(), removes);
        assert_int_equal(w.lost, 0);
        trm_shuffle_forget(w.shuffle, 1, leave_file, NULL);
        end();
    }
}

static void a_bad_run_in_a_pack_costs_that_map(void **state)
{
    for (uint32_t rank = OWN; rank < RANKS; rank++) {
        char path[64];
        begin(5, 0, 1);
        commit_all(rank);
        OK(trm_run_name(stores[rank], EPOCH, 400, 0, path, sizeof path));
        damage(path, 30);
        assert_int_equal(reduce_home(), 2 + rank);
        assert_true(w.lost == 1 && w.outputs[400].attempt == 1);
        end();
    }
}

static void a_missing_run_among_the_named_costs_that_map(void **state)
{
    begin(6, 0, 1);
    commit_all(FAR);
    OK(w.fs->ops->remove(w.fs, "/far/m400.e3.a0.run", &w.err));
    assert_int_equal(reduce_home(), 0);
    assert_true(w.lost == 1 && w.outputs[400].attempt == 1);
    end();
}

/* It may answer an earlier request for the same first run, which named other runs. */
static void a_pack_of_other_runs_than_were_named_is_dropped(void **state)
{
    uint8_t names[2 * TRM_FETCH_NAME_BYTES] = {0};
    trm_block block = {.task = 1, .last = HOME, .total_bytes = 1, .bytes = names, .bytes_len = 1, .more = 2};
    begin(7, 0, 0);
    commit(0, 0, FAR);
    run(UINT32_MAX);
    for (uint32_t task = 1; task < MAPS; task++)
        commit(task, 0, FAR);
    trm_shuffle_step(w.shuffle, w.now_ns, &(uint64_t){UINT64_MAX});
    trm_store_u32(names, 2);
    trm_store_u64(names + TRM_FETCH_NAME_BYTES, 1ull << 32 | 3); /* another attempt */
    block.names_crc = trm_crc32c(0, names, sizeof names);
    assert_false(trm_shuffle_block(w.shuffle, FAR, &block, w.now_ns));
    assert_int_equal(reduce_home(), 0);
    end();
}

static void maps_that_run_again_at_any_moment_are_read_once(void **state)
{
    for (uint64_t seed = 0; seed < 12; seed++) {
        begin(seed, seed % 3 * 20, seed % 4 ? 1 : 0);
        for (uint32_t task = 0; task < MAPS; task++) {
            commit(task, 0, (uint32_t)trm_draw_below(&w.draw, RANKS));
            uint32_t again = task - (uint32_t)trm_draw_below(&w.draw, seed % 2 && task > 30 ? 30 : task + 1);
            if (trm_draw_often(&w.draw, 300))
                commit(again, w.outputs[again].attempt + 1, (uint32_t)trm_draw_below(&w.draw, RANKS));
            run(trm_draw_often(&w.draw, 100) ? (unsigned)trm_draw_below(&w.draw, 20) : 0);
        }
        for (uint32_t partition = HOME - 3; partition < HOME + 1; partition++) {
            uint32_t again = (uint32_t)trm_draw_below(&w.draw, MAPS);
            assert_int_equal(reduce(partition), 0);
            commit(again, w.outputs[again].attempt + 1, FAR);
        }
        end();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_request_brings_many_runs_in_one_file),
        cmocka_unit_test(a_reduce_opens_few_files),
        cmocka_unit_test(nothing_is_packed_after_the_first_list),
        cmocka_unit_test(without_space_for_packs_the_runs_are_read),
        cmocka_unit_test(a_pack_leaves_space_for_the_runs_to_come),
        cmocka_unit_test(a_bad_pack_costs_no_map),
        cmocka_unit_test(a_pack_may_hold_the_maps_of_two_stages),
        cmocka_unit_test(a_bad_run_in_a_pack_costs_that_map),
        cmocka_unit_test(a_missing_run_among_the_named_costs_that_map),
        cmocka_unit_test(a_pack_of_other_runs_than_were_named_is_dropped),
        cmocka_unit_test(maps_that_run_again_at_any_moment_are_read_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
