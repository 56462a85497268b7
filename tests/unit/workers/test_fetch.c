/* workers/fetch, fetch_serve: slices arrive whole over a slow and lossy network, from and to slow disks,
 * what cannot be had is said, and no more is asked for than there are credits. */
#include "workers/shuffle/fetch.h"
#include "workers/shuffle/fetch_serve.h"

#include "runtime/base/clock.h"
#include "tests/support/draw.h"
#include "tests/support/fs_mem.h"
#include "tests/support/transport_mem.h"
#include "workers/runs/run_reader.h"
#include "workers/runs/run_store.h"
#include "workers/runs/run_writer.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define RANKS 4u
#define RANKS_MAX 25u /* more peers than can have half of their credits at once */
#define PARTITIONS 6u
#define EPOCH 7u
#define HOUR_NS (3600u * TRM_NS_PER_S)

typedef struct node {
    trm_background *background;
    trm_draw disk;
    uint64_t disk_ns; /* what a work on its files takes, at most */
    trm_sender sender;
    trm_fetch_server *server;
    trm_fetcher *fetcher;
    char store[32];
    uint32_t out[RANKS_MAX], out_most; /* FETCHes under way, by peer; the most at once of any */
    uint64_t stray;
} node;

typedef struct world {
    trm_fs *fs;
    trm_transport_net *net;
    node nodes[RANKS_MAX];
    uint32_t ranks;
    uint64_t now_ns;
    uint64_t late_ns;               /* how long the ranks wait for a core whenever they have nothing to do */
    unsigned random_quarters;       /* of a new run's bytes, which do not compress */
    uint64_t beat_ns, beat_most_ns; /* when heartbeats are due, 0: never; the longest that one has taken */
    trm_err err;
} world;

static uint64_t disk_ns(void *context)
{
    node *self = context;
    return trm_draw_below(&self->disk, self->disk_ns);
}

static void world_init(world *self, const trm_transport_net_options *options)
{
    memset(self, 0, sizeof *self);
    self->ranks = options->ranks;
    self->fs = trm_fs_mem_create(3);
    self->net = trm_transport_net_create(options);
    for (uint32_t i = 0; i < self->ranks; i++) {
        node *own = &self->nodes[i];
        snprintf(own->store, sizeof own->store, "/store%u", i);
        assert_int_equal(self->fs->ops->make_dir(self->fs, own->store, 0, &self->err), TRM_OK);
        own->disk_ns = 2 * TRM_NS_PER_MS;
        own->disk = trm_draw_from(options->seed + i);
        assert_int_equal(trm_background_create_stepped(&own->background, disk_ns, own, &self->err), 0);
        own->sender = (trm_sender){.transport = trm_transport_net_rank(self->net, i), .epoch = EPOCH};
        assert_int_equal(trm_fetch_server_create(&own->server, self->fs, own->background, &own->sender,
                                                 own->store, &self->err),
                         0);
        assert_int_equal(trm_fetcher_create(&own->fetcher, self->fs, own->background, &own->sender,
                                            own->store, self->ranks, 'f', &self->err),
                         TRM_OK);
    }
}

static void world_close(world *self)
{
    for (uint32_t i = 0; i < self->ranks; i++) {
        trm_fetcher_destroy(self->nodes[i].fetcher);
        trm_fetch_server_destroy(self->nodes[i].server);
        trm_background_destroy(self->nodes[i].background, 0);
        trm_sender_close(&self->nodes[i].sender);
    }
    trm_transport_net_destroy(self->net);
    trm_fs_mem_destroy(self->fs);
}

/* A run with a few records a partition, of about `bytes` in all, none in partition 2. */
static void make_run(world *self, uint32_t rank, uint32_t task, uint32_t attempt, size_t bytes)
{
    char path[128], key[32];
    trm_run_writer *writer;
    char *value = malloc(bytes / PARTITIONS + 1);
    memset(value, 'a' + (int)(task % 26), bytes / PARTITIONS + 1);
    trm_draw draw = trm_draw_from(task);
    for (size_t i = 0; self->random_quarters && i < bytes / PARTITIONS; i++)
        if (i / 256 % 4 < self->random_quarters)
            value[i] = (char)trm_draw_below(&draw, 256);
    assert_int_equal(trm_run_name(self->nodes[rank].store, EPOCH, task, attempt, path, sizeof path), TRM_OK);
    assert_int_equal(trm_run_writer_create(&writer, self->fs, NULL, NULL, &self->err), TRM_OK);
    assert_int_equal(trm_run_writer_open(writer, path, task, attempt, PARTITIONS, &self->err), TRM_OK);
    for (uint32_t partition = 0; partition < PARTITIONS; partition++) {
        assert_int_equal(trm_run_writer_segment(writer, 0, partition, false, &self->err), TRM_OK);
        int len = snprintf(key, sizeof key, "key %u of %u", partition, task);
        if (partition != 2)
            assert_int_equal(
                trm_run_writer_put(writer, key, (size_t)len, value, bytes / PARTITIONS, &self->err), 0);
    }
    assert_int_equal(trm_run_writer_finish(writer, NULL, &self->err), TRM_OK);
    trm_run_writer_destroy(writer);
    free(value);
}

static void count_out(world *self, uint32_t from, uint32_t to, int change)
{
    node *own = &self->nodes[from];
    own->out[to] += (uint32_t)change;
    own->out_most = own->out[to] > own->out_most ? own->out[to] : own->out_most;
}

static void receive(world *self, uint32_t number)
{
    node *own = &self->nodes[number];
    trm_transport *transport = own->sender.transport;
    uint32_t from;
    const uint8_t *bytes;
    size_t len;
    transport->ops->poll(transport);
    while (transport->ops->receive(transport, &from, &bytes, &len) == TRM_OK) {
        if (len == sizeof self->beat_ns) {
            uint64_t took_ns = self->now_ns - trm_load_u64(bytes);
            self->beat_most_ns = took_ns > self->beat_most_ns ? took_ns : self->beat_most_ns;
            continue;
        }
        trm_wire_header header;
        trm_reader body;
        assert_int_equal(trm_wire_open(bytes, len, &header, &body), TRM_OK);
        assert_int_equal(header.epoch, EPOCH);
        if (header.type == TRM_WIRE_FETCH) {
            trm_fetch fetch;
            trm_fetch_decode(&fetch, &body);
            assert_true(trm_reader_done(&body));
            count_out(self, from, number, 1);
            assert_true(trm_fetch_server_request(own->server, from, &fetch, self->now_ns));
        } else {
            trm_block block;
            assert_int_equal(header.type, TRM_WIRE_BLOCK);
            trm_block_decode(&block, &body);
            assert_true(trm_reader_done(&body));
            count_out(self, number, from, -1);
            own->stray += !trm_fetcher_take(own->fetcher, from, &block, self->now_ns);
        }
    }
}

static void beat(world *self)
{
    uint8_t sent[sizeof self->beat_ns];
    trm_store_u64(sent, self->now_ns);
    for (uint32_t i = 0; i < self->ranks; i++) {
        trm_transport *transport = self->nodes[i].sender.transport;
        assert_int_equal(transport->ops->send(transport, (i + 1) % self->ranks, sent, sizeof sent), TRM_OK);
    }
    self->beat_ns = self->now_ns + TRM_PULSE_MS * TRM_NS_PER_MS;
}

static bool step(world *self, uint64_t *wake_ns)
{
    bool any = false;
    if (self->beat_ns && self->now_ns >= self->beat_ns)
        beat(self);
    for (uint32_t i = 0; i < self->ranks; i++) {
        node *own = &self->nodes[i];
        receive(self, i);
        any |= trm_background_turn(own->background, self->now_ns, wake_ns);
        any |= trm_fetch_server_step(own->server, self->now_ns);
        any |= trm_fetcher_step(own->fetcher, self->now_ns, wake_ns);
    }
    return any;
}

/* Until the rank has that many bytes or nothing happens any more, in virtual time; at most an hour of it. */
static void run_until_fetched(world *self, uint32_t rank, uint64_t bytes)
{
    uint64_t end_ns = self->now_ns + HOUR_NS;
    while (!self->nodes[rank].fetcher || trm_fetcher_bytes(self->nodes[rank].fetcher) < bytes) {
        uint64_t wake_ns = UINT64_MAX;
        bool any = step(self, &wake_ns);
        uint64_t next_ns = trm_transport_net_next_ns(self->net);
        next_ns = next_ns < wake_ns ? next_ns : wake_ns;
        if (!any && next_ns == UINT64_MAX)
            return;
        self->now_ns = any || next_ns <= self->now_ns ? self->now_ns + 1000 : next_ns + self->late_ns;
        assert_true(self->now_ns < end_ns);
        trm_transport_net_set_now(self->net, self->now_ns);
    }
}

static void run(world *self)
{
    run_until_fetched(self, 0, UINT64_MAX);
}

static trm_status ended(world *self, uint32_t number, trm_slice_id *id)
{
    trm_status status;
    if (!trm_fetcher_next(self->nodes[number].fetcher, id, &status, &self->err))
        return TRM_AGAIN;
    return status;
}

/* What was fetched has the segments of the run, byte for byte. */
static void expect_slice(world *self, uint32_t number, uint32_t owner, const trm_slice_id *id)
{
    char path[TRM_FETCH_PATH_BYTES], run_path[128];
    trm_run_index whole, part;
    trm_fetcher_path(self->nodes[number].fetcher, id, path);
    trm_run_name(self->nodes[owner].store, EPOCH, id->task, id->attempt, run_path, sizeof run_path);
    assert_int_equal(trm_run_index_load(&whole, self->fs, run_path, 0, UINT32_MAX, &self->err), TRM_OK);
    assert_int_equal(trm_run_index_load(&part, self->fs, path, 0, UINT32_MAX, &self->err), TRM_OK);
    uint8_t *a, *b;
    size_t a_len, b_len, found = 0;
    assert_int_equal(trm_fs_read_whole(self->fs, run_path, 1 << 28, &a, &a_len, &self->err), TRM_OK);
    assert_int_equal(trm_fs_read_whole(self->fs, path, 1 << 28, &b, &b_len, &self->err), TRM_OK);
    for (uint32_t i = 0; i < whole.count; i++) {
        const trm_segment *from = &whole.segments[i];
        if (from->partition < id->first || from->partition >= id->last)
            continue;
        assert_true(found < part.count);
        const trm_segment *to = &part.segments[found++];
        assert_int_equal(from->partition, to->partition);
        assert_int_equal(from->records, to->records);
        assert_int_equal(from->stored_bytes, to->stored_bytes);
        assert_memory_equal(a + from->offset, b + to->offset, from->stored_bytes);
    }
    assert_int_equal(found, part.count);
    free(a);
    free(b);
    trm_run_index_close(&whole);
    trm_run_index_close(&part);
}

static void want(world *self, uint32_t number, uint32_t from, trm_slice_id id)
{
    assert_int_equal(trm_fetcher_want(self->nodes[number].fetcher, &id, from), TRM_OK);
}

static bool is_there(world *self, uint32_t number, const trm_slice_id *id)
{
    char path[TRM_FETCH_PATH_BYTES];
    trm_file *file;
    trm_fetcher_path(self->nodes[number].fetcher, id, path);
    if (self->fs->ops->open(self->fs, path, TRM_FS_READ, &file, &self->err) != TRM_OK)
        return false;
    self->fs->ops->close(file);
    return true;
}

static const trm_transport_net_options clean = {
    .ranks = RANKS, .seed = 5, .delay_min_ns = 1000, .delay_max_ns = 200000};

/* Everybody fetches from everybody, small and large (several blocks), through loss. */
static void all_fetch_from_all(unsigned loss_permille)
{
    trm_transport_net_options options = clean;
    options.loss_permille = loss_permille;
    world self;
    world_init(&self, &options);
    for (uint32_t i = 0; i < 40; i++)
        make_run(&self, i % RANKS, i, i / 7, i % 10 ? 600 + i * 100 : 3000000 + i);
    for (uint32_t to = 0; to < RANKS; to++)
        for (uint32_t i = 0; i < 40; i++)
            if (i % RANKS != to)
                want(&self, to, i % RANKS, (trm_slice_id){i, i / 7, to, to + 2});
    unsigned whole = 0, left = RANKS * 30;
    for (unsigned turn = 0; turn < 50 && left; turn++) {
        run(&self);
        for (uint32_t to = 0; to < RANKS; to++) {
            trm_slice_id id;
            trm_status status;
            while ((status = ended(&self, to, &id)) != TRM_AGAIN) {
                if (status == TRM_OK) {
                    expect_slice(&self, to, id.task % RANKS, &id);
                    whole++;
                    left--;
                } else { /* four losses in a row: asked for again, as the shuffle would in the end */
                    assert_true(loss_permille > 0);
                    assert_int_equal(status, TRM_ELOST);
                    assert_false(is_there(&self, to, &id));
                    want(&self, to, id.task % RANKS, id);
                }
            }
        }
    }
    assert_int_equal(whole, RANKS * 30);
    for (uint32_t i = 0; i < RANKS; i++) {
        assert_int_equal(trm_fetcher_open(self.nodes[i].fetcher), 0);
        if (!loss_permille) {
            assert_int_equal(self.nodes[i].stray, 0);
            assert_int_equal(self.nodes[i].out_most, TRM_FETCH_CREDITS);
        }
    }
    world_close(&self);
}

static void slices_arrive_whole(void **state)
{
    all_fetch_from_all(0);
}
static void slices_arrive_through_loss(void **state)
{
    all_fetch_from_all(120);
}

/* Everybody fetches 3 MB from everybody at 4 Mbit/s. Times are virtual. */
static void a_slow_link_is_filled_and_heartbeats_still_pass(void **state)
{
    const uint64_t rate = 500000, needed = (RANKS - 1) * 2500000ull;
    trm_transport_net_options options = clean;
    trm_transport_net_counts counts;
    trm_slice_id id;
    world self;
    options.link_bytes_s = rate;
    world_init(&self, &options);
    for (uint32_t from = 0; from < RANKS; from++) {
        make_run(&self, from, from, 0, 3000000); /* one partition of six is empty */
        for (uint32_t to = 0; to < RANKS; to++)
            if (to != from)
                want(&self, to, from, (trm_slice_id){from, 0, 0, PARTITIONS});
    }
    self.beat_ns = 1;
    run(&self);
    for (uint32_t to = 0; to < RANKS; to++) {
        const trm_link *link = trm_fetcher_link(self.nodes[to].fetcher);
        for (uint32_t i = 1; i < RANKS; i++) {
            assert_int_equal(ended(&self, to, &id), TRM_OK);
            expect_slice(&self, to, id.task, &id);
        }
        assert_in_range(link->bytes_s, rate / RANKS,
                        rate * RANKS); /* from a share of one sender to all of them */
        assert_in_range(link->full_ns, self.now_ns / 2, self.now_ns);
    }
    trm_transport_net_counts_get(self.net, &counts);
    assert_in_range(counts.bytes, RANKS * needed, RANKS * needed * 102 / 100);
    assert_in_range(self.now_ns, 1, needed * TRM_NS_PER_S / rate * 125 / 100);
    assert_in_range(self.beat_most_ns, 1, 500 * TRM_NS_PER_MS);
    world_close(&self);
}

/* Rank 0 fetches 1 MB from each of the others. Returns the mean size of a block. */
static uint64_t fetch_from_many(uint64_t link_bytes_s)
{
    const uint64_t needed = (RANKS_MAX - 1) * 1000000ull;
    trm_transport_net_options options = clean;
    trm_transport_net_counts counts;
    trm_slice_id id;
    world self;
    options.ranks = RANKS_MAX;
    options.link_bytes_s = link_bytes_s;
    world_init(&self, &options);
    for (uint32_t from = 1; from < RANKS_MAX; from++) {
        make_run(&self, from, from, 0, 1200000);
        want(&self, 0, from, (trm_slice_id){from, 0, 0, PARTITIONS});
    }
    self.beat_ns = 1;
    run(&self);
    for (uint32_t from = 1; from < RANKS_MAX; from++)
        assert_int_equal(ended(&self, 0, &id), TRM_OK);
    assert_in_range(self.beat_most_ns, 0, 500 * TRM_NS_PER_MS);
    trm_transport_net_counts_get(self.net, &counts);
    world_close(&self);
    return needed / (counts.sent / 2);
}

static void requests_grow_when_many_peers_share_the_credits(void **state)
{
    assert_in_range(fetch_from_many(0), TRM_FETCH_BLOCK_BYTES / 8, TRM_FETCH_BLOCK_BYTES);
}

static void many_slow_peers_still_let_heartbeats_pass(void **state)
{
    fetch_from_many(250000);
}

typedef struct transfer {
    uint64_t link_bytes_s, late_ns;
    unsigned random_quarters[2]; /* of two runs, one after the other */
    uint64_t sent_percent, beat_most_ns;
} transfer;

/* Rank 0 fetches 10 MB twice, with `--compress auto`. */
static transfer fetch_with_compression(transfer it)
{
    trm_transport_net_options options = clean;
    trm_slice_id id;
    world self;
    options.link_bytes_s = it.link_bytes_s;
    world_init(&self, &options);
    trm_fetch_server_allow_compression(self.nodes[1].server, NULL);
    self.late_ns = it.late_ns;
    self.beat_ns = 1;
    for (uint32_t task = 0; task < 2; task++) {
        self.random_quarters = it.random_quarters[task];
        make_run(&self, 1, task, 0, 12000000);
        want(&self, 0, 1, (trm_slice_id){task, 0, 0, PARTITIONS});
        run(&self);
        assert_int_equal(ended(&self, 0, &id), TRM_OK);
        expect_slice(&self, 0, 1, &id);
    }
    it.sent_percent = trm_fetcher_bytes(self.nodes[0].fetcher) / 200000;
    it.beat_most_ns = self.beat_most_ns;
    world_close(&self);
    return it;
}

static void a_slow_link_gets_compression_from_its_first_blocks(void **state)
{
    transfer slow = {.link_bytes_s = 5000000, .random_quarters = {1, 1}};
    assert_in_range(fetch_with_compression(slow).sent_percent, 25, 30);
}

static void the_first_window_is_compressed(void **state)
{
    world self;
    world_init(&self, &clean);
    trm_fetch_server_allow_compression(self.nodes[1].server, NULL);
    for (uint32_t task = 0; task < TRM_FETCH_CREDITS; task++) {
        make_run(&self, 1, task, 0, 6000);
        want(&self, 0, 1, (trm_slice_id){task, 0, 0, PARTITIONS});
    }
    run(&self);
    assert_in_range(trm_fetcher_bytes(self.nodes[0].fetcher), 1, TRM_FETCH_CREDITS * 600);
    world_close(&self);
}

static void a_fast_link_gets_none_although_the_ranks_wait_for_cores(void **state)
{
    transfer fast = {.link_bytes_s = 3000000000, .late_ns = 20 * TRM_NS_PER_MS, .random_quarters = {1, 1}};
    assert_in_range(fetch_with_compression(fast).sent_percent, 97, 100);
}

static void heartbeats_pass_when_the_data_stops_to_compress(void **state)
{
    transfer done = fetch_with_compression((transfer){.link_bytes_s = 250000, .random_quarters = {0, 4}});
    assert_in_range(done.sent_percent, 50, 55);
    assert_in_range(done.beat_most_ns, 1, 500 * TRM_NS_PER_MS);
}

static void a_block_that_does_not_decompress_is_corrupt(void **state)
{
    trm_slice_id id = {0, 0, 0, PARTITIONS};
    trm_block block = {.last = PARTITIONS,
                       .total_bytes = 900,
                       .bytes = (const uint8_t *)"junk",
                       .bytes_len = 4,
                       .codec = TRM_CODEC_ZLIB,
                       .raw_len = 900};
    uint64_t wake_ns = UINT64_MAX;
    world self;
    world_init(&self, &clean);
    trm_transport_net_kill(self.net, 1);
    want(&self, 0, 1, id);
    trm_fetcher_step(self.nodes[0].fetcher, self.now_ns, &wake_ns);
    assert_true(trm_fetcher_take(self.nodes[0].fetcher, 1, &block, self.now_ns));
    run(&self);
    assert_int_equal(ended(&self, 0, &id), TRM_ECORRUPT);
    assert_false(is_there(&self, 0, &id));
    world_close(&self);
}

static void a_trickle_does_not_open_the_window(void **state)
{
    trm_fetch_window window;
    trm_link link = {0};
    trm_fetch_reply reply = {.delay_ns = 1000, .bytes = TRM_FETCH_BYTES_MIN, .credits = 1};
    trm_fetch_window_init(&window);
    for (reply.now_ns = 0; reply.now_ns < 100 * TRM_NS_PER_MS; reply.now_ns += TRM_NS_PER_MS)
        trm_fetch_window_replied(&window, &link, &reply);
    assert_int_equal(trm_fetch_window_request_bytes(&window), TRM_FETCH_BYTES_MIN);
}

static void a_timeout_never_widens_a_window(void **state)
{
    trm_fetch_window first, narrow = {.bytes = TRM_FETCH_BYTES_MIN}, wide = {.bytes = 1u << 20};
    trm_fetch_window_init(&first);
    trm_fetch_window_restart(&narrow);
    trm_fetch_window_restart(&wide);
    assert_int_equal(narrow.bytes, TRM_FETCH_BYTES_MIN);
    assert_int_equal(wide.bytes, first.bytes);
}

/* Eight first requests take 33 s, which is more than all tries of one. */
static void a_peer_that_delivers_is_not_asked_twice(void **state)
{
    trm_transport_net_options options = clean;
    trm_slice_id id;
    world self;
    options.link_bytes_s = 2000;
    world_init(&self, &options);
    for (uint32_t task = 0; task < TRM_FETCH_CREDITS; task++) {
        make_run(&self, 1, task, 0, 12000);
        want(&self, 0, 1, (trm_slice_id){task, 0, 0, PARTITIONS});
    }
    run(&self);
    for (uint32_t task = 0; task < TRM_FETCH_CREDITS; task++)
        assert_int_equal(ended(&self, 0, &id), TRM_OK);
    assert_int_equal(self.nodes[0].stray, 0);
    world_close(&self);
}

/* Smaller requests would make a slow disk slower still. */
static void a_slow_disk_at_the_peer_is_not_taken_for_a_slow_link(void **state)
{
    trm_transport_net_counts counts;
    trm_slice_id id;
    world self;
    world_init(&self, &clean);
    self.nodes[1].disk_ns = TRM_NS_PER_S;
    make_run(&self, 1, 0, 0, 6000000);
    want(&self, 0, 1, (trm_slice_id){0, 0, 0, PARTITIONS});
    run(&self);
    assert_int_equal(ended(&self, 0, &id), TRM_OK);
    assert_int_equal(trm_fetcher_link(self.nodes[0].fetcher)->full_ns, 0);
    trm_transport_net_counts_get(self.net, &counts);
    assert_in_range(counts.sent, 2, 2 * 70);
    world_close(&self);
}

static void what_is_not_there_is_lost(void **state)
{
    world self;
    world_init(&self, &clean);
    make_run(&self, 1, 0, 0, 1000);
    trm_slice_id id, gone = {.task = 5, .attempt = 0, .first = 0, .last = 3}, there = {0, 0, 0, 3};
    want(&self, 0, 1, gone);
    want(&self, 0, 1, there);
    run(&self);
    unsigned lost = 0, whole = 0;
    for (trm_status status; (status = ended(&self, 0, &id)) != TRM_AGAIN;) {
        lost += status == TRM_ELOST && id.task == 5;
        whole += status == TRM_OK && id.task == 0;
    }
    assert_int_equal(lost, 1);
    assert_int_equal(whole, 1);
    assert_false(is_there(&self, 0, &gone));
    world_close(&self);
}

static void what_cannot_be_read_is_corrupt(void **state)
{
    world self;
    world_init(&self, &clean);
    make_run(&self, 1, 0, 0, 1000);
    make_run(&self, 1, 1, 0, 1000);
    char path[128], other[128];
    trm_file *file;
    trm_run_name(self.nodes[1].store, EPOCH, 0, 0, path, sizeof path);
    assert_int_equal(self.fs->ops->open(self.fs, path, TRM_FS_WRITE, &file, &self.err), TRM_OK);
    assert_int_equal(self.fs->ops->truncate(file, 500, &self.err), TRM_OK);
    self.fs->ops->close(file);
    /* A run under another's name. */
    trm_run_name(self.nodes[1].store, EPOCH, 1, 0, path, sizeof path);
    trm_run_name(self.nodes[1].store, EPOCH, 2, 0, other, sizeof other);
    assert_int_equal(self.fs->ops->rename(self.fs, path, other, &self.err), TRM_OK);
    trm_slice_id id;
    want(&self, 0, 1, (trm_slice_id){0, 0, 0, 3});
    want(&self, 0, 1, (trm_slice_id){2, 0, 0, 3});
    want(&self, 0, 1, (trm_slice_id){2, 0, 0, PARTITIONS + 1}); /* more than it has */
    run(&self);
    for (unsigned i = 0; i < 3; i++)
        assert_int_equal(ended(&self, 0, &id), TRM_ECORRUPT);
    assert_int_equal(ended(&self, 0, &id), TRM_AGAIN);
    world_close(&self);
}

static void a_dead_peer_is_given_up(void **state)
{
    world self;
    world_init(&self, &clean);
    make_run(&self, 2, 0, 0, 1000);
    trm_transport_net_kill(self.net, 1);
    for (uint32_t i = 0; i < 20; i++)
        want(&self, 0, 1, (trm_slice_id){i, 0, 0, 3});
    want(&self, 0, 2, (trm_slice_id){0, 0, 1, 3}); /* others are not kept waiting */
    uint64_t wake_ns = UINT64_MAX;
    trm_fetcher_step(self.nodes[0].fetcher, self.now_ns, &wake_ns);
    assert_int_equal(wake_ns, TRM_FETCH_TIMEOUT_MS * TRM_NS_PER_MS);
    run(&self);
    assert_true(self.now_ns >= TRM_FETCH_TRIES * TRM_FETCH_TIMEOUT_MS * TRM_NS_PER_MS);
    trm_slice_id id;
    assert_int_equal(ended(&self, 0, &id), TRM_OK);
    assert_int_equal(id.first, 1);
    for (uint32_t i = 0; i < 20; i++)
        assert_int_equal(ended(&self, 0, &id), TRM_ELOST);
    assert_int_equal(ended(&self, 0, &id), TRM_AGAIN);
    world_close(&self);
}

/* It has as long as one that takes what it is asked and does not answer. */
static void a_peer_that_takes_nothing_for_a_moment_is_not_given_up(void **state)
{
    static const uint8_t byte;
    trm_transport_net_options options = clean;
    options.queue_bytes_max = 4000;
    world self;
    world_init(&self, &options);
    trm_transport *transport = self.nodes[0].sender.transport;
    trm_fetcher *fetcher = self.nodes[0].fetcher;
    uint64_t wake_ns = UINT64_MAX, gave_up_ns = 0;
    trm_slice_id id;
    want(&self, 0, 1, (trm_slice_id){0, 0, 0, 3});
    trm_fetcher_step(fetcher, self.now_ns, &wake_ns);
    while (transport->ops->send(transport, 1, &byte, 1) == TRM_OK)
        continue;
    for (; !gave_up_ns && self.now_ns < HOUR_NS; self.now_ns += 50 * TRM_NS_PER_MS) {
        trm_background_turn(self.nodes[0].background, self.now_ns, &wake_ns);
        trm_fetcher_step(fetcher, self.now_ns, &wake_ns);
        gave_up_ns = ended(&self, 0, &id) == TRM_ELOST ? self.now_ns : 0;
    }
    assert_true(gave_up_ns >= TRM_FETCH_TRIES * TRM_FETCH_TIMEOUT_MS * TRM_NS_PER_MS);
    assert_true(gave_up_ns < HOUR_NS && gave_up_ns > 0);
    world_close(&self);
}

static void forgotten_ones_leave_nothing(void **state)
{
    world self;
    world_init(&self, &clean);
    make_run(&self, 1, 0, 0, 3000000);
    make_run(&self, 1, 1, 0, 3000000);
    make_run(&self, 2, 1, 0, 3000000);
    trm_slice_id ids[] = {{0, 0, 0, 6}, {1, 0, 0, 6}, {9, 0, 0, 6}}, id;
    for (unsigned i = 0; i < 3; i++)
        want(&self, 0, 1, ids[i]);
    uint64_t wake_ns = UINT64_MAX;
    for (unsigned turn = 0; turn < 200 && !is_there(&self, 0, &ids[0]); turn++) { /* in the middle */
        self.now_ns += 50000;
        trm_transport_net_set_now(self.net, self.now_ns);
        step(&self, &wake_ns);
    }
    assert_true(is_there(&self, 0, &ids[0]));
    trm_fetcher_forget(self.nodes[0].fetcher, &ids[0]);
    want(&self, 0, 2, ids[1]); /* now from elsewhere */
    trm_fetcher_forget(self.nodes[0].fetcher, &ids[2]);
    run(&self);
    assert_false(is_there(&self, 0, &ids[0]));
    assert_int_equal(ended(&self, 0, &id), TRM_OK);
    assert_int_equal(id.task, 1);
    expect_slice(&self, 0, 2, &id);
    assert_int_equal(ended(&self, 0, &id), TRM_AGAIN);
    trm_fetcher_forget(self.nodes[0].fetcher, &ids[1]); /* whole */
    run(&self);
    assert_false(is_there(&self, 0, &ids[1]));
    world_close(&self);
}

/* In every state that the first one may be in, for a file that is removed may have the name of the next. */
static void what_is_wanted_again_comes_whole(void **state)
{
    world self;
    trm_slice_id wanted = {0, 0, 0, 6}, id;
    world_init(&self, &clean);
    make_run(&self, 1, 0, 0, 700000);
    make_run(&self, 2, 0, 0, 700000);
    for (unsigned steps = 0; steps < 40; steps++) {
        uint64_t wake_ns = UINT64_MAX;
        want(&self, 0, 1, wanted);
        for (unsigned i = 0; i < steps; i++) {
            self.now_ns += 200000;
            trm_transport_net_set_now(self.net, self.now_ns);
            step(&self, &wake_ns);
        }
        trm_fetcher_forget(self.nodes[0].fetcher, &wanted);
        want(&self, 0, 1, wanted);
        trm_fetcher_forget(self.nodes[0].fetcher, &wanted);
        assert_int_equal(trm_fetcher_open(self.nodes[0].fetcher), 0);
        want(&self, 0, 2, wanted);
        assert_int_equal(trm_fetcher_open(self.nodes[0].fetcher), 1);
        run(&self);
        assert_int_equal(ended(&self, 0, &id), TRM_OK);
        assert_int_equal(ended(&self, 0, &id), TRM_AGAIN);
        expect_slice(&self, 0, 2, &wanted);
        trm_fetcher_forget(self.nodes[0].fetcher, &wanted); /* and at once from the beginning */
    }
    run(&self);
    assert_false(is_there(&self, 0, &wanted));
    world_close(&self);
}

/* What has come and is not written has its credit: a peer that sends faster than the disk writes waits. */
static void a_slow_disk_slows_the_others(void **state)
{
    world self;
    trm_slice_id id;
    world_init(&self, &clean);
    self.nodes[0].disk_ns = HOUR_NS / 1000;
    for (uint32_t task = 0; task < 8; task++) {
        make_run(&self, 1, task, 0, 3000000);
        want(&self, 0, 1, (trm_slice_id){task, 0, 0, 6});
    }
    uint64_t written = trm_fs_mem_used(self.fs), most = 0;
    for (uint64_t end_ns = TRM_NS_PER_S; self.now_ns < end_ns; self.now_ns += TRM_NS_PER_MS) {
        uint64_t wake_ns = UINT64_MAX;
        trm_transport_net_set_now(self.net, self.now_ns);
        step(&self, &wake_ns);
        uint64_t waits = trm_fetcher_bytes(self.nodes[0].fetcher) - (trm_fs_mem_used(self.fs) - written);
        most = waits > most ? waits : most;
    }
    assert_true(most > 0 && most <= TRM_FETCH_CREDITS * TRM_FETCH_BLOCK_BYTES);
    run(&self);
    for (uint32_t task = 0; task < 8; task++)
        assert_int_equal(ended(&self, 0, &id), TRM_OK);
    world_close(&self);
}

static const trm_fs_ops *mem_ops;
static unsigned reads_failed;

static trm_status make_no_file(trm_fs *fs, const char *path, int flags, trm_file **out, trm_err *err)
{
    return flags & TRM_FS_CREATE ? trm_err_set(err, TRM_ENOSPACE, "no room for %s", path)
                                 : mem_ops->open(fs, path, flags, out, err);
}

/* Whether there is room for the file or not. What had come and was not written has given its credit back:
 * when there is room again as much is asked for at once as before. */
static void a_full_disk_is_said(void **state)
{
    for (unsigned no_file = 0; no_file < 2; no_file++) {
        world self;
        trm_slice_id id;
        world_init(&self, &clean);
        self.nodes[0].disk_ns = TRM_NS_PER_S; /* much comes before it says so */
        make_run(&self, 1, 0, 0, 3000000);
        mem_ops = self.fs->ops;
        trm_fs_ops full = *mem_ops;
        full.open = make_no_file;
        self.fs->ops = no_file ? &full : mem_ops;
        trm_fs_mem_set_capacity(self.fs, trm_fs_mem_used(self.fs) + 700000);
        want(&self, 0, 1, (trm_slice_id){0, 0, 0, 6});
        run(&self);
        assert_int_equal(ended(&self, 0, &id), TRM_ENOSPACE);
        assert_false(is_there(&self, 0, &id));
        self.fs->ops = mem_ops;
        trm_fs_mem_set_capacity(self.fs, UINT64_MAX);
        self.nodes[0].out_most = 0;
        self.nodes[0].disk_ns = 1;
        want(&self, 0, 1, (trm_slice_id){0, 0, 0, 6});
        run(&self);
        assert_int_equal(ended(&self, 0, &id), TRM_OK);
        expect_slice(&self, 0, 1, &id);
        assert_int_equal(self.nodes[0].out_most, TRM_FETCH_CREDITS);
        world_close(&self);
    }
}

static trm_status read_badly_once(trm_file *file, uint64_t offset, void *out, size_t len, size_t *got,
                                  trm_err *err)
{
    return reads_failed++ ? mem_ops->read_at(file, offset, out, len, got, err)
                          : trm_err_set(err, TRM_EIO, "the disk does not answer");
}

/* It is said to be lost, and may be asked for again. */
static void a_disk_that_fails_once_is_asked_again(void **state)
{
    world self;
    trm_slice_id id;
    world_init(&self, &clean);
    make_run(&self, 1, 0, 0, 3000);
    mem_ops = self.fs->ops;
    trm_fs_ops bad = *mem_ops;
    bad.read_at = read_badly_once;
    self.fs->ops = &bad;
    reads_failed = 0;
    for (unsigned i = 0; i < 2; i++) {
        want(&self, 0, 1, (trm_slice_id){0, 0, 0, 6});
        run(&self);
        assert_int_equal(ended(&self, 0, &id), i ? TRM_OK : TRM_ELOST);
    }
    self.fs->ops = mem_ops;
    expect_slice(&self, 0, 1, &id);
    world_close(&self);
}

/* Blocks that nobody asked for, or that are not what was asked for, change nothing. */
static void stray_blocks_are_dropped(void **state)
{
    world self;
    world_init(&self, &clean);
    static uint8_t bytes[TRM_FETCH_BLOCK_BYTES];
    trm_fetcher *fetcher = self.nodes[0].fetcher;
    trm_block block = {
        .task = 0, .attempt = 0, .first = 0, .last = 6, .total_bytes = 100, .bytes = bytes, .bytes_len = 100};
    assert_false(trm_fetcher_take(fetcher, 1, &block, 0));
    want(&self, 0, 1, (trm_slice_id){0, 0, 0, 6});
    assert_false(trm_fetcher_take(fetcher, 1, &block, 0)); /* not asked for yet */
    uint64_t wake_ns = UINT64_MAX;
    trm_fetcher_step(fetcher, 0, &wake_ns);
    assert_false(trm_fetcher_take(fetcher, 2, &block, 0)); /* of another rank */
    block.offset = 7;
    block.bytes_len = 93;
    assert_false(trm_fetcher_take(fetcher, 1, &block, 0)); /* another place */
    block.offset = 0;
    block.bytes_len = 0;
    assert_true(trm_fetcher_take(fetcher, 1, &block, 0)); /* an answer, without any sense */
    trm_fetcher_step(fetcher, 0, &wake_ns);
    trm_slice_id id;
    assert_int_equal(ended(&self, 0, &id), TRM_ECORRUPT);
    world_close(&self);
}

static void a_slice_comes_from_the_last_peer_that_was_named(void **state)
{
    world self;
    trm_slice_id id = {0, 0, 0, 6};
    uint64_t wake_ns = UINT64_MAX;
    world_init(&self, &clean);
    make_run(&self, 2, 0, 0, 1000);
    want(&self, 0, 1, id);
    want(&self, 0, 2, id);
    step(&self, &wake_ns);
    want(&self, 0, 2, id); /* it goes on */
    run(&self);
    assert_true(is_there(&self, 0, &id) && self.nodes[0].out_most == 1 && !self.nodes[0].stray);
    trm_fetcher_forget(self.nodes[0].fetcher, &id); /* complete, but not taken yet */
    run(&self);
    assert_false(is_there(&self, 0, &id));
    assert_int_equal(ended(&self, 0, &id), TRM_AGAIN);
    world_close(&self);
}

/* The second transfer begins when the first has filled the link that its requests take. Times are virtual. */
static void a_transfer_is_not_slowed_by_one_the_other_way(void **state)
{
    const uint64_t rate = 2000000, needed = 5000000;
    trm_transport_net_options options = clean;
    world self;
    options.link_bytes_s = rate;
    world_init(&self, &options);
    make_run(&self, 0, 0, 0, 24000000);
    make_run(&self, 1, 1, 0, 6000000); /* one partition of six is empty */
    make_run(&self, 1, 2, 0, 60);
    want(&self, 0, 1, (trm_slice_id){2, 0, 0, PARTITIONS}); /* measures the idle link */
    run(&self);
    want(&self, 1, 0, (trm_slice_id){0, 0, 0, PARTITIONS});
    run_until_fetched(&self, 1, needed / 2);
    uint64_t began_ns = self.now_ns;
    want(&self, 0, 1, (trm_slice_id){1, 0, 0, PARTITIONS});
    run_until_fetched(&self, 0, needed);
    assert_in_range(self.now_ns - began_ns, 1, needed * TRM_NS_PER_S / rate * 3 / 2);
    world_close(&self);
}

/* Round trips take 150 ms longer than at first. The peer's clock is about to wrap. */
static void only_queues_on_the_way_back_shrink_a_window(void **state)
{
    for (unsigned back = 0; back < 2; back++) {
        trm_link link = {0};
        trm_fetch_window window;
        trm_fetch_window_init(&window);
        uint32_t first = window.bytes;
        for (uint32_t i = 0; i < 20; i++) {
            trm_fetch_reply reply = {.now_ns = (i + 1) * TRM_NS_PER_S,
                                     .delay_ns = i ? 151 * TRM_NS_PER_MS : TRM_NS_PER_MS,
                                     .sent_us = (i - 5) * 1000000 - (i && back ? 150000 : 0),
                                     .bytes = trm_fetch_window_request_bytes(&window),
                                     .credits = TRM_FETCH_CREDITS};
            trm_fetch_window_replied(&window, &link, &reply);
        }
        assert_true(back ? window.bytes < first : window.bytes > 3 * first / 2);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(slices_arrive_whole),
        cmocka_unit_test(slices_arrive_through_loss),
        cmocka_unit_test(a_transfer_is_not_slowed_by_one_the_other_way),
        cmocka_unit_test(only_queues_on_the_way_back_shrink_a_window),
        cmocka_unit_test(a_slow_link_is_filled_and_heartbeats_still_pass),
        cmocka_unit_test(requests_grow_when_many_peers_share_the_credits),
        cmocka_unit_test(many_slow_peers_still_let_heartbeats_pass),
        cmocka_unit_test(a_slow_link_gets_compression_from_its_first_blocks),
        cmocka_unit_test(the_first_window_is_compressed),
        cmocka_unit_test(a_fast_link_gets_none_although_the_ranks_wait_for_cores),
        cmocka_unit_test(heartbeats_pass_when_the_data_stops_to_compress),
        cmocka_unit_test(a_block_that_does_not_decompress_is_corrupt),
        cmocka_unit_test(a_trickle_does_not_open_the_window),
        cmocka_unit_test(a_timeout_never_widens_a_window),
        cmocka_unit_test(a_peer_that_delivers_is_not_asked_twice),
        cmocka_unit_test(a_slow_disk_at_the_peer_is_not_taken_for_a_slow_link),
        cmocka_unit_test(what_is_not_there_is_lost),
        cmocka_unit_test(what_cannot_be_read_is_corrupt),
        cmocka_unit_test(a_peer_that_takes_nothing_for_a_moment_is_not_given_up),
        cmocka_unit_test(a_dead_peer_is_given_up),
        cmocka_unit_test(forgotten_ones_leave_nothing),
        cmocka_unit_test(a_full_disk_is_said),
        cmocka_unit_test(a_disk_that_fails_once_is_asked_again),
        cmocka_unit_test(stray_blocks_are_dropped),
        cmocka_unit_test(a_slow_disk_slows_the_others),
        cmocka_unit_test(what_is_wanted_again_comes_whole),
        cmocka_unit_test(a_slice_comes_from_the_last_peer_that_was_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
