/* workers/executor/pool_wire.c and board.c: what is said within a pool, and rings that lie. */
#include "workers/executor/board.h"
#include "workers/executor/pool_wire.h"

#include <stdlib.h>
#include <string.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

static void messages_round_trip(void **state)
{
    trm_writer out;
    trm_reader in;
    trm_writer_init(&out);

    trm_pool_setup_msg setup = {.plan_crc = 1,
                                .split_points_crc = 2,
                                .epoch = 1ull << 40,
                                .stages = {.count = 1,
                                           .at = (trm_stage[]){{.kind = TRM_STAGE_MAP, .end = 7}}},
                                .hosts = 3,
                                .ranks = 9,
                                .near_count = 2,
                                .near = {{0, 2}, {5, 9}}},
                       setup_in = {0};
    trm_pool_setup_encode(&setup, &(trm_update_mark){0}, &out);
    trm_reader_init(&in, out.data, out.len);
    assert_int_equal(trm_get_u8(&in), TRM_POOL_KIND_SETUP);
    trm_pool_setup_decode(&setup_in, &in);
    assert_true(trm_reader_done(&in));
    assert_int_equal(setup_in.plan_crc, 1);
    assert_int_equal(setup_in.split_points_crc, 2);
    assert_true(setup_in.epoch == 1ull << 40);
    assert_int_equal(setup_in.hosts, 3);
    assert_int_equal(setup_in.ranks, 9);
    assert_int_equal(setup_in.near_count, 2);
    assert_memory_equal(setup_in.near, setup.near, 2 * sizeof setup.near[0]);
    static const trm_pool_ranks wrong[] = {{1, 2}, {2, 9}, {5, 5}, {5, 10}, {7, 6}};
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++) {
        setup.near[1] = wrong[i];
        trm_writer_reset(&out);
        trm_pool_setup_encode(&setup, &(trm_update_mark){0}, &out);
        trm_reader_init(&in, out.data + 1, out.len - 1);
        trm_pool_setup_decode(&setup_in, &in);
        assert_false(trm_reader_done(&in));
    }
    trm_stages_close(&setup_in.stages);

    trm_writer_reset(&out);
    static trm_pool_died died, died_in;
    died = (trm_pool_died){.executor = 255, .generation = 9, .status = TRM_ETIMEOUT};
    strcpy(died.err.text, "too long");
    strcpy(died.words, "last");
    trm_pool_died_encode(&died, &out);
    trm_reader_init(&in, out.data, out.len);
    assert_int_equal(trm_get_u8(&in), TRM_POOL_KIND_DIED);
    trm_pool_died_decode(&died_in, &in);
    assert_true(trm_reader_done(&in));
    assert_int_equal(died_in.executor, 255);
    assert_int_equal(died_in.status, TRM_ETIMEOUT);
    assert_string_equal(died_in.err.text, "too long");
    assert_string_equal(died_in.words, "last");
    for (size_t len = 1; len < out.len; len++) { /* every cut is noticed */
        trm_reader_init(&in, out.data + 1, len - 1);
        trm_pool_died_decode(&died_in, &in);
        assert_false(trm_reader_done(&in));
    }
    trm_writer_close(&out);
}

static void too_many_orders_are_refused(void **state)
{
    static trm_order orders[TRM_POOL_QUEUE_MAX];
    trm_writer out;
    trm_reader in;
    unsigned count = 1;
    uint64_t generation;
    trm_writer_init(&out);
    trm_pool_orders_encode(7, orders, TRM_POOL_QUEUE_MAX, &out);
    assert_true(out.len <= TRM_POOL_DATAGRAM_BYTES_MAX);
    trm_reader_init(&in, out.data + 1, out.len - 1);
    trm_pool_orders_decode(&generation, orders, TRM_POOL_QUEUE_MAX, &count, &in);
    assert_int_equal(count, TRM_POOL_QUEUE_MAX);
    assert_int_equal(generation, 7);
    trm_reader_init(&in, out.data + 1, out.len - 1);
    trm_pool_orders_decode(&generation, orders, TRM_POOL_QUEUE_MAX - 1, &count, &in);
    assert_int_equal(count, 0);
    trm_writer_close(&out);
}

static trm_channel *make_channel(trm_channels *channels)
{
    assert_int_equal(trm_channels_init(channels, 2, NULL), TRM_OK);
    return &channels->channel[1];
}

/* Records of every length, wrapped around many times, come out as they went in. */
static void the_ring_keeps_records(void **state)
{
    trm_channels channels;
    trm_channel *channel = make_channel(&channels);
    uint8_t *bytes = malloc(TRM_RING_RECORD_BYTES_MAX), *out = malloc(TRM_RING_RECORD_BYTES_MAX);
    size_t put = 0, taken = 0, len;
    for (unsigned round = 0; round < 3000; round++) {
        size_t want = round % 7 == 0 ? (round * 7919u) % TRM_RING_RECORD_BYTES_MAX : (round * 31u) % 300;
        memset(bytes, (int)put, want);
        while (trm_channel_put(channel, bytes, want) == TRM_AGAIN) {
            assert_int_equal(trm_channel_take(channel, out, &len), TRM_OK);
            for (size_t i = 0; i < len; i += 61)
                assert_int_equal(out[i], (uint8_t)taken);
            taken++;
        }
        put++;
    }
    while (trm_channel_take(channel, out, &len) == TRM_OK)
        taken++;
    assert_int_equal(put, taken);
    assert_int_equal(trm_channel_filled(channel), 0);
    free(bytes);
    free(out);
    trm_channels_close(&channels);
}

/* Any byte of a record changed, and any head, is noticed. */
static void an_overwritten_ring_is_noticed(void **state)
{
    trm_channels channels;
    trm_channel *channel = make_channel(&channels);
    uint8_t *out = malloc(TRM_RING_RECORD_BYTES_MAX);
    size_t len;
    for (unsigned at = 0; at < 8 + 20; at++) {
        trm_channel_reset(channel, 1);
        assert_int_equal(trm_channel_put(channel, "twenty bytes of text", 20), TRM_OK);
        channel->ring[at] ^= 0x10;
        assert_int_equal(trm_channel_take(channel, out, &len), TRM_ECORRUPT);
    }
    static const uint64_t heads[] = {1, 7, 8, 16, TRM_RING_BYTES + 8, UINT64_MAX, 1ull << 63};
    for (size_t i = 0; i < sizeof heads / sizeof heads[0]; i++) {
        trm_channel_reset(channel, 1);
        assert_int_equal(trm_channel_put(channel, "twenty bytes of text", 20), TRM_OK);
        channel->head = heads[i];
        assert_int_equal(trm_channel_take(channel, out, &len), TRM_ECORRUPT);
    }
    free(out);
    trm_channels_close(&channels);
}

static void last_words_are_the_last(void **state)
{
    trm_channels channels;
    trm_channel *channel = make_channel(&channels);
    char out[64];
    assert_int_equal(trm_channel_words(channel, 0, out, sizeof out), 0);
    assert_string_equal(out, "");
    trm_channel_words_add(channel, "one\n", 4);
    uint64_t since = channel->words_end;
    trm_channel_words_add(channel, "two\a\n\n", 6);
    trm_channel_words(channel, 0, out, sizeof out);
    assert_string_equal(out, "one\ntwo?");
    trm_channel_words(channel, since, out, sizeof out);
    assert_string_equal(out, "two?");
    for (unsigned i = 0; i < 5000; i++)
        trm_channel_words_add(channel, "0123456789\n", 11);
    assert_int_equal(trm_channel_words(channel, since, out, sizeof out), sizeof out - 2);
    assert_memory_equal(out, "...", 3);
    assert_string_equal(out + strlen(out) - 10, "0123456789");
    char *many = malloc(3 * TRM_WORDS_BYTES);
    memset(many, 'y', 3 * TRM_WORDS_BYTES);
    trm_channel_words_add(channel, many, 3 * TRM_WORDS_BYTES);
    assert_int_equal(trm_channel_words(channel, UINT64_MAX, out, sizeof out), 0);
    assert_int_equal(trm_channel_words(channel, 0, many, 3 * TRM_WORDS_BYTES), TRM_WORDS_BYTES);
    free(many);
    trm_channels_close(&channels);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(messages_round_trip),     cmocka_unit_test(too_many_orders_are_refused),
        cmocka_unit_test(the_ring_keeps_records),  cmocka_unit_test(an_overwritten_ring_is_noticed),
        cmocka_unit_test(last_words_are_the_last),
    };
    return cmocka_run_group_tests_name("pool_wire", tests, NULL, NULL);
}
