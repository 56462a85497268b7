/* jobs/protocol/partition_set, and the locations that carry such sets. */
#include "jobs/protocol/wire.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void a_set_of_few_spans_is_exact(void **state)
{
    static const uint32_t numbers[] = {0, 2, 2, 3, 300, TRM_PARTITIONS_MAX - 1};
    trm_writer room = {0};
    trm_partition_set set = trm_partition_set_make(&room, numbers, 6, 4, TRM_PARTITIONS_MAX);
    for (uint32_t i = 0; i < TRM_PARTITIONS_MAX; i++)
        assert_int_equal(trm_partition_set_meets(set, i, i + 1),
                         (i < 4 && i != 1) || i == 300 || i == numbers[5]);
    assert_false(trm_partition_set_meets(set, 4, 300));
    assert_true(trm_partition_set_meets(set, 4, 999));
    assert_int_equal(trm_partition_set_make(&room, numbers, 1, 4, 1).len, 0);
    trm_writer_close(&room);
}

static void a_set_of_many_spans_loses_no_partition(void **state)
{
    static uint32_t numbers[2000];
    trm_writer room = {0};
    for (uint32_t i = 0; i < 2000; i++)
        numbers[i] = i / 10 * 300 + i % 10 * 3;
    trm_partition_set set = trm_partition_set_make(&room, numbers, 2000, 4, TRM_PARTITIONS_MAX);
    assert_in_range(set.len, 1, TRM_PARTITION_SET_BYTES_MAX);
    for (uint32_t i = 0; i < 2000; i++)
        assert_true(trm_partition_set_meets(set, numbers[i], numbers[i] + 1));
    assert_false(trm_partition_set_meets(set, 28, 300));
    trm_writer_close(&room);
}

static void locations_do_not_repeat_a_set(void **state)
{
    const trm_partition_set one = {(const uint8_t[]){1, 0}, 2, false},
                            two = {(const uint8_t[]){2, 0}, 2, false};
    const trm_partition_set sets[] = {one, one, {0}, one, two, {0}, two};
    trm_partition_set sent = {0}, got = {0};
    trm_writer out = {0};
    trm_reader in;
    trm_output_at at;
    for (uint32_t i = 0; i < 7; i++)
        trm_location_encode(&(trm_output_at){.task = i, .empty = i == 2}, sets[i], &sent, &out);
    assert_int_equal(out.len, 7 * 4 + 3 * 3);
    trm_reader_init(&in, out.data, out.len);
    for (uint32_t i = 0; i < 7; i++) {
        trm_location_decode(&at, &got, &in);
        assert_true(at.task == i && at.empty == (i == 2));
        for (uint32_t p = 0; p < 3 && !at.empty; p++)
            assert_int_equal(trm_partition_set_meets(got, p, p + 1),
                             trm_partition_set_meets(sets[i], p, p + 1));
    }
    assert_true(trm_reader_done(&in));
    trm_reader_init(&in, out.data + 7, 4); /* a repeat of nothing */
    trm_location_decode(&at, &(trm_partition_set){0}, &in);
    assert_false(trm_reader_ok(&in));
    trm_writer_close(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_set_of_few_spans_is_exact),
        cmocka_unit_test(a_set_of_many_spans_loses_no_partition),
        cmocka_unit_test(locations_do_not_repeat_a_set),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
