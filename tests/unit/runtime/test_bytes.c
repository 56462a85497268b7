/* runtime/base/bytes: what is written is read back, and nothing is read past the end. */
#include "runtime/base/bytes.h"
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(varints_round_trip),   cmocka_unit_test(overlong_varints_are_refused),
        cmocka_unit_test(every_cut_is_noticed), cmocka_unit_test(a_writer_stays_failed_until_it_is_reset),
        cmocka_unit_test(limits_are_exact),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
