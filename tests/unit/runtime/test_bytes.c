/* runtime/base/bytes: what is written is read back, and nothing is read past the end.
 * Also the frames and the arrays of that folder. */
#include "runtime/base/array.h"
#include "runtime/base/bytes.h"
#include "runtime/base/fnv.h"
#include "runtime/base/frame.h"
#include "tests/support/nth_call.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <string.h>

static void varints_round_trip(void **state)
{
    static const uint64_t values[] = {0, 1, 127, 128, 16383, 16384, UINT32_MAX, UINT64_MAX / 2, UINT64_MAX};
    trm_writer writer;
    trm_writer_init(&writer);
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        size_t before = writer.len;
        trm_put_varint(&writer, values[i]);
        assert_int_equal(writer.len - before, trm_varint_bytes(values[i]));
    }
    trm_reader reader;
    trm_reader_init(&reader, writer.data, writer.len);
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++)
        assert_true(trm_get_varint(&reader) == values[i]);
    assert_true(trm_reader_done(&reader));
    trm_writer_close(&writer);
}

static void overlong_varints_are_refused(void **state)
{
    static const uint8_t two_bytes_for_zero[] = {0x80, 0x00};
    static const uint8_t sixty_five_bits[] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x02};
    trm_reader reader;
    trm_reader_init(&reader, two_bytes_for_zero, sizeof two_bytes_for_zero);
    trm_get_varint(&reader);
    assert_false(trm_reader_ok(&reader));
    trm_reader_init(&reader, sixty_five_bits, sizeof sixty_five_bits);
    trm_get_varint(&reader);
    assert_false(trm_reader_ok(&reader));
}

static void every_cut_is_noticed(void **state)
{
    trm_writer writer;
    trm_writer_init(&writer);
    trm_put_u16(&writer, 7);
    trm_put_u64(&writer, 1ull << 40);
    trm_put_string(&writer, "hello");
    for (size_t len = 0; len <= writer.len; len++) {
        trm_reader reader;
        trm_reader_init(&reader, writer.data, len);
        char text[16];
        uint16_t small = trm_get_u16(&reader);
        uint64_t large = trm_get_u64(&reader);
        trm_get_string(&reader, text, sizeof text);
        assert_int_equal(trm_reader_done(&reader), len == writer.len);
        if (len == writer.len) {
            assert_int_equal(small, 7);
            assert_true(large == 1ull << 40);
            assert_string_equal(text, "hello");
        } else {
            assert_string_equal(text, "");
        }
    }
    trm_writer_close(&writer);
}

static void a_writer_stays_failed_until_it_is_reset(void **state)
{
    static const uint8_t much[1000];
    for (nth_begin(); nth_next();) {
        trm_writer out = {0};
        long held = nth.held;
        trm_put_u8(&out, 1);
        trm_put_bytes(&out, much, sizeof much);
        if (nth_stop() == TRM_OK)
            assert_null(trm_writer_extend(&out, SIZE_MAX - 5));
        size_t len = out.len;
        trm_put_u8(&out, 1);
        trm_put_varint(&out, 1);
        trm_put_u32(&out, 1);
        assert_true(!trm_writer_ok(&out) && out.len == len);
        trm_writer_reset(&out);
        for (size_t i = 1; i < 1000; i++) {
            trm_put_varint(&out, UINT64_MAX);
            assert_true(out.len == 10 * i && out.len <= out.capacity);
        }
        trm_writer_close(&out);
        assert_int_equal(nth.held, held);
    }
}

static void limits_are_exact(void **state)
{
    static const char *const strings[] = {"\3abc.", "\4abcd", "\3a\0c.", "\5abcd"};
    trm_reader in;
    char text[4];
    size_t len;
    for (unsigned i = 0; i < 4; i++) {
        trm_reader_init(&in, strings[i], 5);
        trm_get_string(&in, text, sizeof text);
        assert_string_equal(text, i ? "" : "abc");
        assert_true(trm_reader_ok(&in) == (i == 0) && !trm_reader_done(&in));
    }
    trm_reader_init(&in, "\7\10\1", 3);
    assert_int_equal(trm_get_varint_max(&in, 7), 7);
    assert_int_equal(trm_get_varint_max(&in, 7), 0);
    assert_true(trm_get_u8(&in) == 0 && trm_reader_left(&in) == 0 && !trm_get_bytes(&in, 0));
    trm_reader_init(&in, "\3ab", 3);
    assert_true(!trm_get_blob(&in, 9, &len) && len == 0);
}

/* ---- Frames ---- */

static void a_frame_has_the_stored_bytes(void **state)
{
    trm_writer out = {0};
    trm_reader body;
    uint32_t version;
    trm_put_u8(&out, 'x');
    size_t begin = trm_frame_begin_version(&out, TRM_FRAME_PLAN, 4);
    trm_put_u8(&out, 7);
    trm_frame_end(&out, begin);
    assert_int_equal(out.len, 12);
    assert_memory_equal(out.data, "xTRMP\4\0\7\x7e\x07\x02\xcf", 12);
    assert_int_equal(trm_frame_open(&body, &version, TRM_FRAME_PLAN, out.data + 1, 11, NULL), TRM_OK);
    assert_true(version == 4 && trm_get_u8(&body) == 7 && trm_reader_done(&body));
    trm_writer_close(&out);
}

static void every_format_refuses_damage_and_newer_versions(void **state)
{
    for (trm_frame_format format = 0; format < TRM_FRAME_FORMATS; format++) {
        trm_writer out = {0};
        trm_reader body;
        trm_frame_begin(&out, format);
        size_t version_at = format == TRM_FRAME_PAXOS_STORE || format == TRM_FRAME_PAXOS_REGISTER ? 8 : 4;
        trm_put_u8(&out, 7);
        trm_frame_end(&out, 0);
        assert_int_equal(trm_frame_open(&body, NULL, format, out.data, out.len, NULL), TRM_OK);
        for (size_t at = 0; at < out.len; at++) {
            assert_int_equal(trm_frame_open(&body, NULL, format, out.data, at, NULL), TRM_ECORRUPT);
            out.data[at] ^= 1;
            assert_int_not_equal(trm_frame_open(&body, NULL, format, out.data, out.len, NULL), TRM_OK);
            assert_false(trm_reader_ok(&body));
            out.data[at] ^= 1;
        }
        out.data[version_at]++;
        bool is_version_first = version_at == 8 || format == TRM_FRAME_EPOCH || format == TRM_FRAME_TABLE ||
                                format == TRM_FRAME_SPLIT_POINTS;
        assert_int_equal(trm_frame_open(&body, NULL, format, out.data, out.len, NULL),
                         is_version_first ? TRM_EVERSION : TRM_ECORRUPT);
        out.len -= TRM_FRAME_END_BYTES;
        trm_frame_end(&out, 0);
        assert_int_equal(trm_frame_open(&body, NULL, format, out.data, out.len, NULL), TRM_EVERSION);
        trm_writer_close(&out);
    }
}

static void fnv_has_the_published_values(void **state)
{
    assert_int_equal(trm_fnv(trm_fnv(TRM_FNV_BASIS, "foo", 3), "bar", 3), 0x85944171f73967e8u);
}

/* ---- Arrays ---- */

static void a_vector_loses_only_the_item_without_memory(void **state)
{
    for (nth_begin(); nth_next();) {
        trm_u64_vec numbers = {0};
        long held = nth.held;
        uint64_t sum = 0, visited = 0;
        TRM_FOR_EACH (number, &numbers)
            fail();
        for (uint64_t i = 1000; i > 0; i--)
            sum += TRM_PUSH(&numbers, i) ? i : 0;
        assert_int_equal(numbers.failed, nth_stop() != TRM_OK);
        assert_int_equal(numbers.count, 1000 - numbers.failed);
        assert_in_range(nth.round, 1, 8); /* the room doubles */
        TRM_VEC_SORT(&numbers, trm_compare_u64);
        TRM_FOR_EACH (number, &numbers)
            visited += *number;
        assert_true(visited == sum && numbers.at[0] == 1);
        TRM_VEC_RESET(&numbers);
        assert_true(!numbers.count && !numbers.failed);
        TRM_VEC_CLOSE(&numbers);
        assert_int_equal(nth.held, held);
    }
}

static void room_that_would_overflow_is_refused(void **state)
{
    uint64_t *items = NULL;
    size_t room = 0;
    uint32_t narrow_room = 0;
    size_t too_many = UINT32_MAX + 1ul;
    assert_false(TRM_RESERVE(items, room, SIZE_MAX / sizeof *items + 2));
    assert_false(TRM_RESERVE(items, narrow_room, too_many));
    assert_true(!items && !room && !narrow_room);
}

static void bisection_finds_the_first_that_is_not_before(void **state)
{
    for (uint32_t high = UINT32_MAX - 9; high; high++)
        for (uint32_t first = UINT32_MAX - 11; first; first++)
            assert_int_equal(TRM_BISECT(i, UINT32_MAX - 11, high, i < first), first < high ? first : high);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(varints_round_trip),
        cmocka_unit_test(overlong_varints_are_refused),
        cmocka_unit_test(every_cut_is_noticed),
        cmocka_unit_test(a_writer_stays_failed_until_it_is_reset),
        cmocka_unit_test(limits_are_exact),
        cmocka_unit_test(a_frame_has_the_stored_bytes),
        cmocka_unit_test(every_format_refuses_damage_and_newer_versions),
        cmocka_unit_test(fnv_has_the_published_values),
        cmocka_unit_test(a_vector_loses_only_the_item_without_memory),
        cmocka_unit_test(room_that_would_overflow_is_refused),
        cmocka_unit_test(bisection_finds_the_first_that_is_not_before),

    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
