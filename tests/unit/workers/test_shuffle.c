/* workers/shuffle: what becomes of outputs that a reduce could not read, and of those that cannot be
 * brought here for a reason of this host. */
#include "workers/shuffle/shuffle.h"

#include "runtime/base/clock.h"
#include "tests/support/fs_mem.h"
#include "tests/support/transport_mem.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#define EPOCH 3u
#define MAPS 20u
#define STORE "/store"
#define SECOND_NS 1000000000ull

enum { OWN, NEIGHBOUR, FAR, RANKS };

/* Reduces are numbered behind the maps. */
static trm_stages stages_of(uint32_t maps)
{
    static trm_stage at[2];
    at[0] = (trm_stage){.kind = TRM_STAGE_MAP, .end = maps, .partitions = RANKS};
    at[1] = (trm_stage){.kind = TRM_STAGE_REDUCE, .edges = 1, .begin = maps, .end = maps + RANKS};
    return (trm_stages){.count = 2, .at = at};
}

typedef struct world {
    trm_fs *fs;
    trm_transport_net *net;
    trm_sender sender;
    trm_shuffle *shuffle;
    uint64_t now_ns;
    bool answers;        /* what is fetched comes */
    unsigned told[MAPS]; /* LOST */
    trm_err err;
} world;

/* The peers' blocks, whatever was asked for: those that were not are dropped. */
static void answer(world *self)
{
    static const uint8_t bytes[8];
    for (uint32_t i = 0; i < MAPS * RANKS; i++)
        for (uint32_t from = 1; from < RANKS; from++)
            trm_shuffle_block(self->shuffle, from,
                              &(trm_block){.task = i / RANKS,
                                           .first = i % RANKS,
                                           .last = i % RANKS + 1,
                                           .total_bytes = sizeof bytes,
                                           .bytes = bytes,
                                           .bytes_len = sizeof bytes},
                              self->now_ns);
}

/* What is due is done, and LOST counted. */
static void settle(world *self)
{
    trm_output_at lost;
    uint64_t wake_ns = UINT64_MAX;
    for (unsigned i = 0; i < 3 * MAPS; i++) { /* these peers never pack */
        trm_shuffle_step(self->shuffle, self->now_ns, &wake_ns);
        if (self->answers)
            answer(self);
    }
    while (trm_shuffle_lost(self->shuffle, &lost))
        self->told[lost.task]++;
}

static void begin(world *self, uint32_t where)
{
    trm_peer peers[] = {{.rank = 0, .run_store = STORE}, {.rank = 1, .run_store = "/neighbour"}};
    trm_setup setup = {.stages = stages_of(MAPS), .ranks = RANKS, .peers_count = 2, .peers = peers};
    *self = (world){.now_ns = 1, .answers = true};
    self->fs = trm_fs_mem_create(1);
    assert_int_equal(self->fs->ops->make_dir(self->fs, STORE, 0, &self->err), TRM_OK);
    self->net = trm_transport_net_create(&(trm_transport_net_options){.ranks = RANKS});
    self->sender = (trm_sender){.transport = trm_transport_net_rank(self->net, OWN), .epoch = EPOCH};
    assert_int_equal(
        trm_shuffle_create(&self->shuffle, self->fs, NULL, &self->sender, STORE, &setup, &self->err), TRM_OK);
    assert_int_equal(trm_shuffle_want(self->shuffle, MAPS), TRM_OK);
    for (uint32_t task = 0; task < MAPS; task++)
        trm_shuffle_output(self->shuffle,
                           &(trm_output_at){.task = task, .rank = where, .empty = task % 4 == 3},
                           (trm_partition_set){0});
    settle(self);
}

static void end(world *self)
{
    trm_shuffle_done(self->shuffle, MAPS);
    trm_shuffle_destroy(self->shuffle);
    trm_sender_close(&self->sender);
    trm_transport_net_destroy(self->net);
    trm_fs_mem_destroy(self->fs);
}

static void expect(world *self, trm_status status)
{
    assert_int_equal(trm_shuffle_state(self->shuffle, MAPS, &self->err), status);
}

/* A reduce could not read it where the list said that it is. */
static void miss(world *self, uint32_t task, uint32_t rank)
{
    trm_shuffle_unreadable(self->shuffle, MAPS, &(trm_output_at){.task = task, .rank = rank}, TRM_ELOST,
                           self->now_ns);
}

static void expect_told(const world *self, uint32_t task)
{
    for (uint32_t i = 0; i < MAPS; i++)
        assert_int_equal(self->told[i], i == task);
}

static void what_is_gone_is_told_and_made_again(void **state)
{
    world self;
    begin(&self, OWN);
    expect(&self, TRM_OK);
    miss(&self, 1, OWN);
    miss(&self, 1, OWN); /* by two reduces */
    settle(&self);
    expect_told(&self, 1);
    expect(&self, TRM_AGAIN);
    trm_shuffle_output(self.shuffle, &(trm_output_at){.task = 1, .attempt = 1}, (trm_partition_set){0});
    miss(&self, 1, OWN); /* the attempt before */
    settle(&self);
    expect(&self, TRM_OK);
    expect_told(&self, 1);
    end(&self);
}

static void a_run_without_the_partition_is_neither_fetched_nor_listed(void **state)
{
    world self;
    trm_reduce_list list = {0};
    begin(&self, OWN);
    self.answers = false;
    for (uint32_t task = 0; task < MAPS; task++)
        trm_shuffle_output(self.shuffle,
                           &(trm_output_at){.task = task, .attempt = 1, .rank = task ? FAR : OWN},
                           (trm_partition_set){(const uint8_t[]){task != 0, 0}, 2, false});
    expect(&self, TRM_OK);
    trm_reduce_list_begin(&list, MAPS, 0);
    assert_true(trm_shuffle_list(self.shuffle, MAPS, &(uint32_t){0}, &list));
    assert_int_equal(list.maps, 1);
    trm_shuffle_output(self.shuffle, &(trm_output_at){.task = 1, .attempt = 2, .rank = FAR},
                       (trm_partition_set){0});
    expect(&self, TRM_AGAIN);
    trm_reduce_list_close(&list);
    end(&self);
}

static void what_has_moved_is_not_told(void **state)
{
    world self;
    begin(&self, NEIGHBOUR);
    trm_shuffle_output(self.shuffle, &(trm_output_at){.task = 1, .rank = OWN}, (trm_partition_set){0});
    miss(&self, 1, NEIGHBOUR);
    settle(&self);
    expect(&self, TRM_OK);
    self.answers = false;
    trm_shuffle_output(self.shuffle, &(trm_output_at){.task = 1, .rank = FAR}, (trm_partition_set){0});
    settle(&self);
    expect(&self, TRM_AGAIN); /* it is fetched from there … */
    self.answers = true;
    for (unsigned i = 0; i < 3; i++) {
        settle(&self);
        expect(&self, TRM_OK);
        miss(&self, 1, OWN); /* … and reduces of before complain one after the other */
    }
    expect_told(&self, MAPS);
    end(&self);
}

/* Hosts are told apart by name, and names may lie. */
static void what_cannot_be_opened_in_place_is_fetched(void **state)
{
    world self;
    begin(&self, NEIGHBOUR);
    expect(&self, TRM_OK);
    self.answers = false;
    miss(&self, 1, NEIGHBOUR);
    settle(&self);
    expect(&self, TRM_AGAIN);
    self.answers = true;
    settle(&self);
    expect(&self, TRM_OK);
    expect_told(&self, MAPS);
    miss(&self, 1, NEIGHBOUR); /* the copy is bad: it is fetched once more … */
    settle(&self);
    expect(&self, TRM_OK);
    expect_told(&self, MAPS);
    miss(&self, 1, NEIGHBOUR); /* … and then it is the run */
    settle(&self);
    expect_told(&self, 1);
    end(&self);
}

/* A full disk fails the reduces of the rank, until the next attempt. */
static void what_fails_here_is_tried_again(void **state)
{
    world self;
    begin(&self, FAR);
    expect(&self, TRM_OK);
    trm_fs_mem_set_capacity(self.fs, 0);
    for (uint32_t task = 0; task < MAPS; task++)
        trm_shuffle_output(self.shuffle, &(trm_output_at){.task = task, .attempt = 1, .rank = FAR},
                           (trm_partition_set){0});
    for (uint32_t task = 0; task < MAPS; task++)
        trm_shuffle_output(self.shuffle, &(trm_output_at){.task = task, .rank = FAR}, (trm_partition_set){0});
    for (unsigned i = 0; i < 20; i++, self.now_ns += 3 * SECOND_NS)
        settle(&self);
    expect(&self, TRM_ENOSPACE);
    trm_shuffle_done(self.shuffle, MAPS);
    trm_fs_mem_set_capacity(self.fs, UINT64_MAX);
    assert_int_equal(trm_shuffle_want(self.shuffle, MAPS), TRM_OK);
    for (unsigned i = 0; i < 3; i++, self.now_ns += 3 * SECOND_NS)
        settle(&self);
    expect(&self, TRM_OK);
    expect_told(&self, MAPS);
    end(&self);
}

/* The range of a reduce of another rank's partition goes with the reduce: the next one would read the same
 * run in the same place, and so on for ever. */
static void what_a_reduce_has_missed_the_next_does_not_look_for_there(void **state)
{
    world self;
    begin(&self, 1);
    assert_int_equal(trm_shuffle_want(self.shuffle, MAPS + 1), TRM_OK);
    assert_int_equal(trm_shuffle_state(self.shuffle, MAPS + 1, &self.err), TRM_OK);
    trm_shuffle_unreadable(self.shuffle, MAPS + 1, &(trm_output_at){.task = 0, .rank = 1}, TRM_ELOST,
                           self.now_ns);
    trm_shuffle_done(self.shuffle, MAPS + 1);
    assert_int_equal(trm_shuffle_want(self.shuffle, MAPS + 1), TRM_OK);
    assert_int_equal(trm_shuffle_state(self.shuffle, MAPS + 1, &self.err), TRM_AGAIN);
    trm_shuffle_done(self.shuffle, MAPS + 1);
    end(&self);
}

/* Its master may not be able to do anything about it yet: reduces would come back until the job fails. */
static void what_is_lost_is_waited_for_by_the_next_reduce(void **state)
{
    world self;
    begin(&self, OWN);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(trm_shuffle_want(self.shuffle, MAPS + 1), TRM_OK);
        assert_int_equal(trm_shuffle_state(self.shuffle, MAPS + 1, &self.err), TRM_OK);
        trm_shuffle_unreadable(self.shuffle, MAPS + 1, &(trm_output_at){.task = 1, .rank = OWN}, TRM_ELOST,
                               self.now_ns);
        trm_shuffle_done(self.shuffle, MAPS + 1);
        assert_int_equal(trm_shuffle_want(self.shuffle, MAPS + 1), TRM_OK);
        settle(&self);
        expect_told(&self, 1);
        self.told[1] = 0;
        assert_int_equal(trm_shuffle_state(self.shuffle, MAPS + 1, &self.err), TRM_AGAIN);
        self.now_ns += TRM_SHUFFLE_LOST_MS * TRM_NS_PER_MS; /* then it is looked at again */
        settle(&self);
        trm_shuffle_done(self.shuffle, MAPS + 1);
    }
    end(&self);
}

/* Each fetches it for itself, and what the one before had of it is gone. */
static void what_two_reduces_have_fetched_damaged_is_told(void **state)
{
    world self;
    begin(&self, FAR);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(trm_shuffle_want(self.shuffle, MAPS + 1), TRM_OK);
        settle(&self);
        assert_int_equal(trm_shuffle_state(self.shuffle, MAPS + 1, &self.err), TRM_OK);
        expect_told(&self, MAPS);
        trm_shuffle_unreadable(self.shuffle, MAPS + 1, &(trm_output_at){.task = 1, .rank = FAR}, TRM_ECORRUPT,
                               self.now_ns);
        trm_shuffle_done(self.shuffle, MAPS + 1);
        settle(&self);
    }
    expect_told(&self, 1);
    end(&self);
}

/* The thread that does it keeps a leader elected. */
static void a_million_maps_are_looked_at_in_steps(void **state)
{
    enum { MANY = 5 * TRM_SHUFFLE_STEP_MAPS / 2 };
    world self;
    begin(&self, OWN);
    trm_setup setup = {.stages = stages_of(MANY)};
    trm_shuffle *shuffle;
    assert_int_equal(trm_shuffle_create(&shuffle, self.fs, NULL, &self.sender, STORE, &setup, &self.err),
                     TRM_OK);
    for (uint32_t task = 0; task < MANY; task++)
        trm_shuffle_output(shuffle, &(trm_output_at){.task = task}, (trm_partition_set){0});
    for (unsigned run = 0; run < 4; run++) {
        uint64_t wake_ns = UINT64_MAX;
        assert_int_equal(trm_shuffle_want(shuffle, MANY + 1), TRM_OK);
        for (unsigned steps = 1; steps < 3; steps++) {
            assert_int_equal(trm_shuffle_state(shuffle, MANY + 1, &self.err), TRM_AGAIN);
            assert_true(trm_shuffle_step(shuffle, self.now_ns, &wake_ns));
        }
        assert_int_equal(trm_shuffle_state(shuffle, MANY + 1, &self.err), TRM_OK);
        trm_reduce_list list = {0};
        uint32_t task = 0;
        trm_reduce_list_begin(&list, 1, run);
        assert_false(trm_shuffle_list(shuffle, MANY + 1, &task, &list) ||
                     trm_shuffle_list(shuffle, MANY + 1, &task, &list));
        assert_true(trm_shuffle_list(shuffle, MANY + 1, &task, &list));
        assert_int_equal(list.files, MANY);
        trm_reduce_list_close(&list);
        trm_shuffle_done(shuffle, MANY + 1);
        while (run != 1 && trm_shuffle_step(shuffle, self.now_ns, &wake_ns)) /* once it is wanted at once */
            continue;
    }
    trm_shuffle_destroy(shuffle);
    end(&self);
}

static trm_status count_name(const char *name, void *count)
{
    ++*(unsigned *)count;
    return TRM_OK;
}

/* Its last map is announced and fetched before the steps reach it. */
static void a_range_that_is_dropped_halfway_leaves_no_file(void **state)
{
    enum { MANY = 10 * TRM_SHUFFLE_STEP_MAPS };
    world self;
    uint64_t wake_ns = UINT64_MAX;
    unsigned files = 0;
    trm_shuffle *shuffle;
    trm_block block = {MANY - 1, 0, 1, 2, TRM_OK, 0, 0, 1, (const uint8_t *)"", 1, 0, 0, 0, 0, 0};
    begin(&self, OWN);
    assert_int_equal(trm_shuffle_create(&shuffle, self.fs, NULL, &self.sender, STORE,
                                        &(trm_setup){.stages = stages_of(MANY)}, &self.err),
                     TRM_OK);
    assert_int_equal(trm_shuffle_want(shuffle, MANY + 1), TRM_OK);
    trm_shuffle_output(shuffle, &(trm_output_at){.task = MANY - 1, .rank = FAR}, (trm_partition_set){0});
    trm_shuffle_step(shuffle, 1, &wake_ns);
    assert_true(trm_shuffle_block(shuffle, FAR, &block, 1));
    trm_shuffle_done(shuffle, MANY + 1);
    while (trm_shuffle_step(shuffle, 1, &wake_ns))
        continue;
    assert_int_equal(self.fs->ops->list(self.fs, STORE, count_name, &files, &self.err), TRM_OK);
    assert_int_equal(files, 0);
    trm_shuffle_destroy(shuffle);
    end(&self);
}

static void a_retry_survives_while_its_range_is_being_cleared(void **state)
{
    enum { MANY = 3 * TRM_SHUFFLE_STEP_MAPS };
    world self;
    uint64_t wake_ns = UINT64_MAX, due_ns = SECOND_NS + TRM_SHUFFLE_LOST_MS * TRM_NS_PER_MS;
    trm_shuffle *shuffle;
    begin(&self, OWN);
    assert_int_equal(trm_shuffle_create(&shuffle, self.fs, NULL, &self.sender, STORE,
                                        &(trm_setup){.stages = stages_of(MANY)}, &self.err),
                     TRM_OK);
    assert_int_equal(trm_shuffle_want(shuffle, MANY + 1), TRM_OK);
    for (uint32_t task = 0; task < MANY; task++)
        trm_shuffle_output(shuffle, &(trm_output_at){.task = task}, (trm_partition_set){0});
    trm_shuffle_unreadable(shuffle, MANY + 1, &(trm_output_at){0}, TRM_ELOST, SECOND_NS);
    trm_shuffle_step(shuffle, SECOND_NS, &wake_ns);
    assert_int_equal(wake_ns, due_ns);
    trm_shuffle_done(shuffle, MANY + 1);
    trm_shuffle_step(shuffle, due_ns, &wake_ns);
    assert_int_equal(trm_shuffle_want(shuffle, MANY + 1), TRM_OK);
    while (trm_shuffle_step(shuffle, 2 * due_ns, &wake_ns))
        continue;
    assert_int_equal(trm_shuffle_state(shuffle, MANY + 1, &self.err), TRM_OK);
    trm_shuffle_destroy(shuffle);
    end(&self);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_a_reduce_has_missed_the_next_does_not_look_for_there),
        cmocka_unit_test(what_is_lost_is_waited_for_by_the_next_reduce),
        cmocka_unit_test(what_two_reduces_have_fetched_damaged_is_told),
        cmocka_unit_test(a_million_maps_are_looked_at_in_steps),
        cmocka_unit_test(what_is_gone_is_told_and_made_again),
        cmocka_unit_test(a_run_without_the_partition_is_neither_fetched_nor_listed),
        cmocka_unit_test(what_has_moved_is_not_told),
        cmocka_unit_test(what_cannot_be_opened_in_place_is_fetched),
        cmocka_unit_test(what_fails_here_is_tried_again),
        cmocka_unit_test(a_range_that_is_dropped_halfway_leaves_no_file),
        cmocka_unit_test(a_retry_survives_while_its_range_is_being_cleared),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
