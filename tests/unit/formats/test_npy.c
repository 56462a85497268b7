#include "config.h"

#include "tests/unit/formats/array_case.h"

static void save_as(int version, const char *type, const char *order, const char *shape, const void *data,
                    size_t len)
{
    FILE *out = fopen(PATH, "w");
    char header[255];
    int header_len = snprintf(header, sizeof header, "{'descr': %s, 'fortran_order': %s, 'shape': (%s), }\n",
                              type, order, shape);
    fprintf(out, "\x93NUMPY%c%c%c", version, 0, header_len);
    fwrite("\0\0\0", 1, version == 1 ? 1 : 3, out);
    fputs(header, out);
    fwrite(data, 1, len, out);
    OK(fclose(out));
}

#define SAVE(type, shape, bytes) save_as(1, type, "False", shape, bytes, sizeof(bytes) - 1)

static void any_shape_is_read_in_either_order(void **state)
{
    static int32_t data[CELLS_MAX];
    trm_draw draw = seeded();
    for (unsigned round = 0; round < 40; round++) {
        size_t rank = round % (RANK_MAX + 1), shape[RANK_MAX], cells = draw_shape(&draw, shape, rank);
        bool fortran = round & 1, structured = round & 2;
        char text[100] = "";
        for (size_t a = 0; a < rank; a++)
            sprintf(strchr(text, 0), "%zu,", shape[a]);
        for (size_t cell = 0; cell < cells; cell++) {
            size_t reversed = 0;
            for (size_t a = rank, rest = cell; a-- > 0; rest /= shape[a])
                reversed = reversed * shape[a] + rest % shape[a];
            data[((fortran ? reversed : cell) << structured) + structured] = (int32_t)cell;
        }
        save_as(1 + (int)round % 3, structured ? "[('', '|V4'), ('n', '=i4')]" : "'=i4'",
                fortran ? "True" : "False", text, data, cells * sizeof *data << structured);
        assert_true(read_arrays(structured ? "value.n" : "value", NULL));
        for (size_t cell = 0; cell < cells; cell++)
            assert_true(got[0][cell] == cell);
    }
}

static void types_give_their_values(void **state)
{
    SAVE("'>f2'", "5,", "\x3c\0\xc1\0\0\1\x7c\0\x7e\0");
    expect_values("value", "1 -2.5 5.9604644775390625e-08 inf _ ");
    SAVE("'|b1'", "3L,", "\0\1\2");
    expect_values("value", "0 1 1 ");
    SAVE("'<u8'", "", "\xfe\xff\xff\xff\xff\xff\xff\xff");
    expect_values("value", "18446744073709551614 ");
    SAVE("'>M8[M]'", "3,", "\0\0\0\0\0\0\1\x6a\xff\xff\xff\xff\xff\xff\xff\xff\x80\0\0\0\0\0\0\0");
    expect_values("value", "11017 -31 _ ");
    SAVE("'<M8[h]'", "1,", "\2\0\0\0\0\0\0\0");
    expect_values("value", "7200 ");
    SAVE("'>U2'", "2,", "\0\0\x20\xac\0\0\0x\0\0\0\xe9\0\0\0\0");
    expect_values("value", "'€x' 'é' ");
    SAVE("[(('title', '\xe9'), '|S2'), ('in', [('v', '|i1', (2,))])]", "2,", "x\0\1\2yz\3\xff");
    expect_values("value.é", "'x' 'yz' ");
    expect_values("value.in.v", "1 2 3 -1 ");
    SAVE("'>c8'", "1,", "\x3f\x80\0\0\x40\0\0\0");
    expect_values("value.i", "2 ");
    SAVE("'<f8'", "0, 3", "");
    expect_values("value", "");
}

static void bad_files_are_refused(void **state)
{
    SAVE("'|O'", "1,", "");
    expect_refusal("value", "pickled");
    SAVE("'<i3'", "1,", "abc");
    expect_refusal("value", "damaged");
    SAVE("'<i2'", "4294967296, 4294967296", "");
    expect_refusal("value", "truncated");
    SAVE("'<i2'", "1,", "abcd");
    expect_refusal("value", "2 bytes follow");
    SAVE("[('a', '<i2'), ('b', '<i2')]", "1,", "abcd");
    expect_truncation_noticed("value.a");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ARRAY_TEST(any_shape_is_read_in_either_order),
        ARRAY_TEST(types_give_their_values),
        ARRAY_TEST(bad_files_are_refused),
    };
    module = load_module("formats/.libs/npy.so");
    return cmocka_run_group_tests(tests, NULL, NULL);
}
