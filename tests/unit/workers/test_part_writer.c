/* workers/part_writer: the three formats, numbers, gzip, checksums and failing disks. */
#include "config.h"

#include "workers/task/part_writer.h"

#include "jobs/plan/blocks.h"
#include "runtime/base/crc32c.h"
#include "tests/support/draw.h"
#include "tests/support/pack.h"
#include "workers/input/decoder.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <fcntl.h>
#include <inttypes.h>
#include <math.h>
#include <zlib.h>
#include <zstd.h>

#include "tests/support/temp_tree.h"

static temp_tree tree;

static int make_tree(void **state)
{
    temp_tree_init(&tree);
    return 0;
}

static int remove_tree(void **state)
{
    temp_tree_close(&tree);
    return 0;
}

/* As the writer borrows it. */
static const trm_row *row_of(const char *text)
{
    static trm_row rows[16];
    static unsigned turn;
    trm_row *row = &rows[turn++ % 16];
    trm_err err;
    assert_int_equal(trm_row_parse(row, text, &err), TRM_OK);
    return row;
}

static trm_part_writer *writer_of(trm_format format, const char *key, const char *value, trm_pack pack)
{
    trm_part_writer *writer;
    trm_err err;
    assert_int_equal(
        trm_part_writer_create(&writer, trm_fs_posix(), format, row_of(key), row_of(value), pack, &err),
        TRM_OK);
    return writer;
}

/* Finishes and reads the file back; it is what totals say. */
static uint8_t *finish(trm_part_writer *writer, const char *path, trm_part_totals *totals)
{
    trm_err err;
    uint8_t *bytes;
    size_t len;
    assert_int_equal(trm_part_writer_finish(writer, totals, &err), TRM_OK);
    assert_int_equal(trm_fs_read_whole(trm_fs_posix(), path, 1u << 30, &bytes, &len, &err), TRM_OK);
    assert_int_equal(len, totals->file_bytes);
    assert_int_equal(trm_crc32c(0, bytes, len), totals->crc);
    return bytes;
}

static void formats(void **state)
{
    static const struct {
        trm_format format;
        const char *bytes;
        size_t len;
    } cases[] = {
        {TRM_TEXT, "key\tvalue\n\t\n", 12},
        {TRM_PAIRS, "\3\0\0\0\5\0\0\0keyvalue\0\0\0\0\0\0\0\0", 24},
        {TRM_RAW, "keyvalue", 8},
    };
    for (unsigned i = 0; i < 3; i++) {
        trm_part_writer *writer = writer_of(cases[i].format, "s", "s", false);
        trm_part_totals totals;
        trm_err err;
        char *path = temp_tree_name(&tree, "part");
        assert_false(trm_part_writer_is_open(writer));
        assert_int_equal(trm_part_writer_open(writer, path, &err), TRM_OK);
        assert_int_equal(trm_part_writer_put(writer, "key", 3, "value", 5, &err), TRM_OK);
        assert_int_equal(trm_part_writer_put(writer, NULL, 0, NULL, 0, &err), TRM_OK);
        uint8_t *bytes = finish(writer, path, &totals);
        assert_int_equal(totals.file_bytes, cases[i].len);
        assert_memory_equal(bytes, cases[i].bytes, cases[i].len);
        assert_int_equal(totals.records, 2);
        assert_int_equal(totals.pair_bytes, 8);
        free(bytes);
        trm_part_writer_destroy(writer);
    }
}

/* One pair in a format, as text. */
static char *line_of(trm_format format, const char *key_row, const char *value_row, const void *key,
                     size_t key_len, const void *value, size_t value_len)
{
    trm_part_writer *writer = writer_of(format, key_row, value_row, false);
    trm_part_totals totals;
    trm_err err;
    char *path = temp_tree_name(&tree, "part");
    assert_int_equal(trm_part_writer_open(writer, path, &err), TRM_OK);
    assert_int_equal(trm_part_writer_put(writer, key, key_len, value, value_len, &err), TRM_OK);
    char *line = (char *)finish(writer, path, &totals);
    assert_int_equal(totals.escaped, 0);
    trm_part_writer_destroy(writer);
    return line;
}

static void csv_and_json(void **state)
{
    static const struct {
        const char *key_row, *value_row, *key, *value, *csv, *json;
    } cases[] = {
        {"s", "s", "key", "a value", "key,a value\n", "[\"key\",\"a value\"]\n"},
        {"s", "s", "a,b", "say \"x\"", "\"a,b\",\"say \"\"x\"\"\"\n", "[\"a,b\",\"say \\\"x\\\"\"]\n"},
        /* Each of these bytes needs quotes by itself. */
        {"s", "s", "\r", "\n", "\"\r\",\"\n\"\n", "[\"\\u000d\",\"\\n\"]\n"},
        {"s", "s", ",", "\"", "\",\",\"\"\"\"\n", "[\",\",\"\\\"\"]\n"},
        {"s", "s", "a\tb", "1\n2\r", "a\tb,\"1\n2\r\"\n", "[\"a\\tb\",\"1\\n2\\u000d\"]\n"},
        {"s", "s", "\\n", "\xc3\xa4\xff\xe2\x82", "\\n,\xc3\xa4\xff\xe2\x82\n",
         "[\"\\\\n\",\"\xc3\xa4\\udcff\\udce2\\udc82\"]\n"},
        {"s", "s", "\x1f", "\x80", "\x1f,\x80\n", "[\"\\u001f\",\"\\udc80\"]\n"},
        {"", "us", "", "\1\1\1\1\1\1\1\1a\tb", "72340172838076673,a\tb\n", "[72340172838076673,\"a\\tb\"]\n"},
        {"s", "s", "", "", ",\n", "[\"\",\"\"]\n"},
        {"s", "", "", "", "\"\"\n", "[\"\"]\n"},
        {"s", "", "a\tb", "", "a\tb\n", "[\"a\\tb\"]\n"},
        {"", "s", "", "a\t\tb,c\t", "a,,\"b,c\",\n", "[\"a\",\"\",\"b,c\",\"\"]\n"},
        {"", "s", "", "", "\"\"\n", "[\"\"]\n"},
        {"", "", "", "", "\n", "[]\n"},
        {"s", "", "\xff,\\\t\1", "", "\"\xff,\\\t\1\"\n", "[\"\\udcff,\\\\\\t\\u0001\"]\n"},
    };
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++)
        for (trm_format format = TRM_TEXT_CSV; format <= TRM_TEXT_JSON; format++) {
            char *line = line_of(format, cases[i].key_row, cases[i].value_row, cases[i].key,
                                 strlen(cases[i].key), cases[i].value, strlen(cases[i].value));
            assert_string_equal(line, format == TRM_TEXT_CSV ? cases[i].csv : cases[i].json);
            free(line);
        }
    struct {
        uint64_t u;
        double f[6];
        char text[2];
    } row = {UINT64_MAX, {3, -0.0, 0.1, INFINITY, -INFINITY, 1e300}, {'x', ','}};
    char *line = line_of(TRM_TEXT_CSV, "u", "6fs", &row.u, 8, row.f, sizeof row.f + 2);
    assert_string_equal(line, "18446744073709551615,3,-0,0.1,inf,-inf,1e+300,\"x,\"\n");
    free(line);
    line = line_of(TRM_TEXT_JSON, "u", "6fs", &row.u, 8, row.f, sizeof row.f + 2);
    assert_string_equal(line, "[18446744073709551615,3.0,-0.0,0.1,\"inf\",\"-inf\",1e+300,\"x,\"]\n");
    free(line);
}

static void expect_number(char type, const void *number, const char *text)
{
    char out[TRM_NUMBER_BYTES_MAX + 1];
    out[trm_number_format(type, number, out)] = 0;
    assert_string_equal(out, text);
}

static void numbers(void **state)
{
    uint64_t u = UINT64_MAX;
    int64_t i = INT64_MIN;
    expect_number('u', &u, "18446744073709551615");
    expect_number('i', &i, "-9223372036854775808");
    u = 0;
    expect_number('u', &u, "0");
    static const struct {
        double number;
        const char *text;
    } reals[] = {{0, "0"},        {-0.0, "-0"},      {1, "1"},
                 {-17, "-17"},    {0.1, "0.1"},      {1.0 / 3, "0.3333333333333333"},
                 {1e15, "1e+15"}, {1e300, "1e+300"}, {123456789012345, "123456789012345"},
                 {2.5, "2.5"},    {INFINITY, "inf"}, {5e-324, "4.94065645841247e-324"}};
    for (unsigned k = 0; k < sizeof reals / sizeof reals[0]; k++)
        expect_number('f', &reals[k].number, reals[k].text);
    uint64_t seed = 1;
    for (unsigned k = 0; k < 20000; k++) { /* doubles of any bits read back as they were */
        seed = seed * 6364136223846793005u + 1442695040888963407u;
        double number;
        memcpy(&number, &seed, 8);
        char out[TRM_NUMBER_BYTES_MAX + 1], plain[32];
        out[trm_number_format('f', &number, out)] = 0;
        assert_true(isnan(number) || strtod(out, NULL) == number);
        out[trm_number_format('i', &seed, out)] = 0;
        snprintf(plain, sizeof plain, "%" PRId64, (int64_t)seed);
        assert_string_equal(out, plain);
    }
}

/* Columns as the rows have them: what a line of a table is. */
static void columns(void **state)
{
    static const struct {
        uint64_t u;
        int64_t i;
        double f;
        char text[16];
    } value = {7, -7, 0.5, "a\tb\nc"};
    static const struct {
        const char *key, *value;
        size_t key_len, value_len;
        const char *line;
        unsigned escaped;
    } cases[] = {{"", "", 0, 0, "\n", 0},
                 {"u", "", 8, 0, "7\n", 0},
                 {"", "ui", 0, 16, "7\t-7\n", 0},
                 {"u", "uif", 8, 24, "7\t7\t-7\t0.5\n", 0},
                 {">u<i", "u", 16, 8, "7\t-7\t7\n", 0},
                 {"", "uifs", 0, 24, "7\t-7\t0.5\t\n", 0},
                 {"u", "uifs", 8, 27, "7\t7\t-7\t0.5\ta\tb\n", 0},
                 {"u", "uifs", 8, 29, "7\t7\t-7\t0.5\ta\tb\\nc\n", 1},
                 {"uifs", "u", 29, 8, "7\t-7\t0.5\ta\\tb\\nc\t7\n", 1},
                 {"uifs", "uifs", 29, 29, "7\t-7\t0.5\ta\\tb\\nc\t7\t-7\t0.5\ta\tb\\nc\n", 1}};
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        trm_part_writer *writer = writer_of(TRM_TEXT, cases[i].key, cases[i].value, false);
        trm_part_totals totals;
        trm_err err;
        char *path = temp_tree_name(&tree, "part");
        assert_int_equal(trm_part_writer_open(writer, path, &err), TRM_OK);
        assert_int_equal(
            trm_part_writer_put(writer, &value, cases[i].key_len, &value, cases[i].value_len, &err), TRM_OK);
        uint8_t *bytes = finish(writer, path, &totals);
        assert_string_equal((char *)bytes, cases[i].line);
        assert_int_equal(totals.file_bytes, strlen(cases[i].line));
        assert_int_equal(totals.escaped, cases[i].escaped);
        free(bytes);
        trm_part_writer_destroy(writer);
    }
}

static size_t escape(const char *text, size_t len, bool key, char *out)
{
    char *at = out;
    bool has_break = memchr(text, '\n', len) || (key && memchr(text, '\t', len));
    for (size_t i = 0; i < len; i++) {
        bool breaks = text[i] == '\n' || (key && text[i] == '\t');
        if (breaks || (has_break && text[i] == '\\'))
            *at++ = '\\';
        *at++ = !breaks ? text[i] : text[i] == '\n' ? 'n' : 't';
    }
    return (size_t)(at - out);
}

/* A table has as many lines as there are pairs, whatever they hold. */
static void what_would_break_a_table_is_escaped(void **state)
{
    enum { PAIRS = 20000, MOST = 64 };
    char *expected = malloc((4 * MOST + 2) * PAIRS), *path = temp_tree_name(&tree, "part");
    assert_non_null(expected);
    trm_part_writer *writer = writer_of(TRM_TEXT, "s", "s", false);
    trm_part_totals totals;
    trm_err err;
    trm_draw random = trm_draw_from(1);
    size_t len = 0;
    unsigned escaped = 0;
    assert_int_equal(trm_part_writer_open(writer, path, &err), TRM_OK);
    for (unsigned i = 0; i < PAIRS; i++) {
        char text[2 * MOST];
        size_t sizes[2] = {trm_draw_below(&random, MOST), trm_draw_below(&random, MOST)}, before = len;
        for (size_t k = 0; k < sizeof text; k++)
            text[k] = "\n\tabcdefghijklmnopqrstuvwxyz\\\r"[trm_draw_below(&random, i % 2 ? 4 : 30)];
        len += escape(text, sizes[0], true, expected + len);
        expected[len++] = '\t';
        len += escape(text + MOST, sizes[1], false, expected + len);
        expected[len++] = '\n';
        escaped += len - before > sizes[0] + sizes[1] + 2;
        assert_int_equal(trm_part_writer_put(writer, text, sizes[0], text + MOST, sizes[1], &err), TRM_OK);
    }
    uint8_t *bytes = finish(writer, path, &totals);
    assert_int_equal(totals.file_bytes, len);
    assert_memory_equal(bytes, expected, len);
    assert_int_equal(totals.escaped, escaped);
    assert_int_equal(totals.records, PAIRS);
    free(bytes);
    free(expected);
    trm_part_writer_destroy(writer);
}

static void lengths_that_do_not_fit_are_refused(void **state)
{
    static const struct {
        trm_format format;
        size_t key_len, value_len;
        const char *sentence;
    } cases[] = {
        {TRM_TEXT, 9, 7,
         "a value of 7 bytes was emitted, which does not fit its row \"u\" of 8 bytes (each number has 8)"},
        {TRM_TEXT, 7, 8,
         "a key of 7 bytes was emitted, which does not fit its row \"us\" of at least 8 bytes (each number "
         "has 8)"},
        {TRM_RAW, 8, 9,
         "a value of 9 bytes was emitted, which does not fit its row \"u\" of 8 bytes (each number has 8)"},
        {TRM_PAIRS, 8, 0,
         "a value of 0 bytes was emitted, which does not fit its row \"u\" of 8 bytes (each number has 8)"},
    };
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        trm_part_writer *writer = writer_of(cases[i].format, "us", "u", false);
        trm_err err;
        assert_int_equal(trm_part_writer_open(writer, temp_tree_name(&tree, "part"), &err), TRM_OK);
        assert_int_equal(
            trm_part_writer_put(writer, "123456789", cases[i].key_len, "123456789", cases[i].value_len, &err),
            TRM_EREFUSED);
        assert_string_equal(err.text, cases[i].sentence);
        trm_part_writer_destroy(writer);
        assert_int_not_equal(access(temp_tree_name(&tree, "part"), F_OK), 0);
    }
}

/* Pairs of all sizes around the buffer's, plain and compressed, come back whole. */
static void sizes(void **state)
{
    size_t largest = 2 * TRM_PART_BUFFER_BYTES + 6;
    uint8_t *value = malloc(largest), *expected = malloc(16u << 20), *back = malloc(16u << 20);
    assert_true(value && expected && back);
    uint64_t seed = 7;
    for (size_t i = 0; i < largest; i++) {
        seed = seed * 6364136223846793005u + 1442695040888963407u;
        value[i] = (uint8_t)('a' + (seed >> 33) % 20);
    }
    for (unsigned gzip = 0; gzip < 3; gzip++) {
        trm_part_writer *writer = writer_of(TRM_RAW, "s", "s", gzip > 0);
        for (size_t i = 0; i < largest && gzip == 2; i++) /* these do not shrink */
            value[i] = (uint8_t)((seed = seed * 6364136223846793005u + 1442695040888963407u) >> 33);
        for (unsigned again = 0; again < 2; again++) { /* a writer is used more than once */
            char *path = temp_tree_name(&tree, "part");
            trm_part_totals totals;
            trm_err err;
            size_t len = 0;
            assert_int_equal(trm_part_writer_open(writer, path, &err), TRM_OK);
            for (int delta = -3; delta <= 3; delta++) {
                for (unsigned times = 0; times < 3; times++) {
                    size_t bytes = (size_t)((int)(times * TRM_PART_BUFFER_BYTES) + delta + 3);
                    assert_int_equal(trm_part_writer_put(writer, "k", 1, value, bytes, &err), TRM_OK);
                    expected[len++] = 'k';
                    memcpy(expected + len, value, bytes);
                    len += bytes;
                }
            }
            free(finish(writer, path, &totals));
            gzFile in = gzopen(path, "rb"); /* reads plain files too */
            assert_non_null(in);
            assert_int_equal(gzread(in, back, 16u << 20), len);
            gzclose(in);
            assert_memory_equal(back, expected, len);
            assert_true(gzip != 1 || totals.file_bytes < len * 3 / 4);
            trm_plan_file file = {.path = path, .bytes = totals.file_bytes};
            trm_blocks_span span = {.from = 0};
            int fd = open(path, O_RDONLY);
            assert_int_equal(trm_blocks_follow(&span, &file, fd, totals.file_bytes - 28, false, NULL),
                             TRM_OK);
            assert_true(!gzip || (span.to == totals.file_bytes - 28 && span.held == len));
            close(fd);
        }
        trm_part_writer_destroy(writer);
    }
    free(value);
    free(expected);
    free(back);
}

/* Frames that tell how much they hold, so that a reader may begin at each. */
static void zstd_is_in_frames(void **state)
{
    size_t largest = 3 * TRM_PART_BUFFER_BYTES + 7;
    char *value = malloc(largest), *back = malloc(largest), *path = temp_tree_name(&tree, "part");
    trm_part_writer *writer = writer_of(TRM_RAW, "s", "s", TRM_PACK_ZSTD);
    assert_true(value && back);
    for (size_t i = 0; i < largest; i++)
        value[i] = (char)('a' + i * i % 19);
    for (size_t len = largest; len; len /= 90) {
        trm_part_totals totals;
        trm_err err;
        assert_int_equal(trm_part_writer_open(writer, path, &err), TRM_OK);
        assert_int_equal(trm_part_writer_put(writer, "", 0, value, len, &err), TRM_OK);
        uint8_t *bytes = finish(writer, path, &totals);
        assert_int_equal(ZSTD_decompress(back, largest, bytes, totals.file_bytes), len);
        assert_memory_equal(back, value, len);
        free(bytes);
        trm_plan_file file = {.path = path, .bytes = totals.file_bytes};
        uint64_t at = 1, unpacked = 0;
        trm_blocks_find(&file, &at, &unpacked, 1);
        assert_int_equal(unpacked, len < TRM_PART_BUFFER_BYTES ? 0 : TRM_PART_BUFFER_BYTES);
    }
    trm_part_writer_destroy(writer);
    free(value);
    free(back);
}

static void an_empty_part_is_a_file(void **state)
{
    for (unsigned gzip = 0; gzip < 2; gzip++) {
        trm_part_writer *writer = writer_of(TRM_TEXT, "s", "s", gzip);
        trm_part_totals totals;
        trm_err err;
        char *path = temp_tree_name(&tree, "empty");
        assert_int_equal(trm_part_writer_open(writer, path, &err), TRM_OK);
        free(finish(writer, path, &totals));
        assert_int_equal(totals.records, 0);
        assert_int_equal(totals.file_bytes, gzip ? 28 : 0);
        trm_part_writer_destroy(writer);
    }
}

/* ---- A disk that fails -------------------------------------------------------------- */

static trm_fs_ops failing_ops;
static trm_fs failing_fs = {&failing_ops};
static unsigned writes_left, syncs_left;

static trm_status failing_write(trm_file *file, uint64_t offset, const void *bytes, size_t len, trm_err *err)
{
    if (writes_left-- == 0)
        return trm_err_set(err, TRM_ENOSPACE, "no space");
    return trm_fs_posix()->ops->write_at(file, offset, bytes, len, err);
}

static trm_status failing_sync(trm_file *file, trm_err *err)
{
    if (syncs_left-- == 0)
        return trm_err_set(err, TRM_EIO, "no sync");
    return trm_fs_posix()->ops->sync(file, err);
}

static trm_status write_much(trm_part_writer *writer, const char *path, trm_err *err)
{
    static char value[50000];
    trm_part_totals totals;
    trm_status status = trm_part_writer_open(writer, path, err);
    for (unsigned i = 0; i < 100 && status == TRM_OK; i++)
        status = trm_part_writer_put(writer, "k", 1, value, sizeof value, err);
    if (status == TRM_OK)
        status = trm_part_writer_finish(writer, &totals, err);
    trm_part_writer_abort(writer);
    return status;
}

static void a_failing_disk_leaves_nothing(void **state)
{
    failing_ops = *trm_fs_posix()->ops;
    failing_ops.write_at = failing_write;
    failing_ops.flush = failing_sync;
    trm_part_writer *writer;
    trm_err err;
    char *path = temp_tree_name(&tree, "part");
    assert_int_equal(
        trm_part_writer_create(&writer, &failing_fs, TRM_RAW, row_of("s"), row_of("s"), false, &err), TRM_OK);
    for (unsigned bad = 0; bad < 21; bad++) {
        writes_left = bad < 20 ? bad : 1000;
        syncs_left = bad < 20 ? 1000 : bad - 20;
        assert_int_equal(write_much(writer, path, &err), bad < 20 ? TRM_ENOSPACE : TRM_EIO);
        assert_int_not_equal(access(path, F_OK), 0);
    }
    writes_left = syncs_left = 1000;
    assert_int_equal(write_much(writer, path, &err), TRM_OK);
    assert_int_equal(access(path, F_OK), 0);
    trm_part_writer_destroy(writer);
}

/* A disk that has no room for one write may have some for the next: the part has a gap then. */
static void a_write_that_fails_once_fails_the_part(void **state)
{
    static uint8_t value[3 * TRM_PART_BUFFER_BYTES / 2]; /* so that the end has much to write */
    char *path = temp_tree_name(&tree, "part");
    trm_draw draw = trm_draw_from(1);
    for (size_t i = 0; i < sizeof value; i++)
        value[i] = (uint8_t)trm_draw_below(&draw, 256);
    failing_ops = *trm_fs_posix()->ops;
    failing_ops.write_at = failing_write;
    for (unsigned gzip = 0; gzip < 2; gzip++) {
        trm_part_writer *writer;
        trm_part_totals totals;
        trm_err err;
        assert_int_equal(
            trm_part_writer_create(&writer, &failing_fs, TRM_RAW, row_of("s"), row_of("s"), gzip, &err),
            TRM_OK);
        trm_status status = TRM_ENOSPACE;
        for (unsigned bad = 0; status != TRM_OK; bad++) {
            writes_left = bad;
            assert_int_equal(trm_part_writer_open(writer, path, &err), TRM_OK);
            status = trm_part_writer_put(writer, "k", 1, value, sizeof value, &err);
            if (status == TRM_OK)
                status = trm_part_writer_finish(writer, &totals, &err);
            trm_part_writer_abort(writer);
            assert_int_equal(status, writes_left > bad ? TRM_ENOSPACE : TRM_OK); /* it has gone below 0 */
        }
        trm_part_writer_destroy(writer);
    }
}

/* The header moves the end of the buffer through every byte of a row. */
static void a_full_disk_is_reported_in_any_column(void **state)
{
    static const trm_format all[] = {TRM_TEXT, TRM_TEXT_CSV, TRM_TEXT_JSON, TRM_PAIRS, TRM_RAW};
    static const struct {
        uint64_t number[3];
        char text[8];
    } row = {{1, 22, 0}, "a\t\"\nb,c"};
    static char header[TRM_PART_BUFFER_BYTES - 1];
    memset(header, 'h', sizeof header - 1);
    failing_ops = *trm_fs_posix()->ops;
    failing_ops.write_at = failing_write;
    for (size_t i = 0; i < 2 * sizeof all / sizeof all[0]; i++) {
        bool line = i % 2; /* without a key */
        trm_part_writer *writer;
        trm_err err;
        assert_int_equal(trm_part_writer_create(&writer, &failing_fs, all[i / 2], row_of(line ? "" : "2ufs"),
                                                row_of(line ? "s" : "2ufs"), false, &err),
                         TRM_OK);
        for (unsigned room = 0; room < 80; room++) {
            writes_left = 0;
            assert_int_equal(trm_part_writer_open(writer, temp_tree_name(&tree, "part"), &err), TRM_OK);
            trm_status status = trm_part_writer_put_header(writer, header + room, &err);
            while (status == TRM_OK && !writes_left)
                status = line ? trm_part_writer_put(writer, "", 0, row.text, 7, &err)
                              : trm_part_writer_put(writer, &row, sizeof row, &row, sizeof row, &err);
            assert_int_equal(status, TRM_ENOSPACE);
            trm_part_writer_abort(writer);
        }
        trm_part_writer_destroy(writer);
    }
}

/* A kernel fails in the middle of a part, or the disk at its end; another attempt writes the same one. */
static void a_part_after_one_that_was_given_up_is_whole(void **state)
{
    static const char text[] = "a\tb\n";
    static uint8_t value[2 * TRM_PART_BUFFER_BYTES];
    char *path = temp_tree_name(&tree, "part");
    uint64_t random = 1;
    for (size_t i = 0; i < sizeof value; i++) /* deflate keeps less of it back */
        value[i] = (uint8_t)((random = random * 6364136223846793005u + 1442695040888963407u) >> 33);
    failing_ops = *trm_fs_posix()->ops;
    failing_ops.flush = failing_sync;
    for (unsigned how = 0; how < 4; how++) {
        char back[64];
        trm_part_writer *writer;
        trm_part_totals totals;
        trm_err err;
        bool gzip = how & 1, at_the_end = how & 2;
        assert_int_equal(
            trm_part_writer_create(&writer, &failing_fs, TRM_TEXT, row_of("s"), row_of("s"), gzip, &err),
            TRM_OK);
        syncs_left = 0;
        assert_int_equal(trm_part_writer_open(writer, path, &err), TRM_OK);
        assert_int_equal(trm_part_writer_put(writer, "lost", 4, value, sizeof value, &err), TRM_OK);
        if (at_the_end)
            assert_int_equal(trm_part_writer_finish(writer, &totals, &err), TRM_EIO);
        else
            trm_part_writer_abort(writer);
        syncs_left = 1000;
        assert_int_equal(trm_part_writer_open(writer, path, &err), TRM_OK);
        assert_int_equal(trm_part_writer_put(writer, "a", 1, "b", 1, &err), TRM_OK);
        free(finish(writer, path, &totals));
        assert_int_equal(totals.records, 1);
        gzFile in = gzopen(path, "rb"); /* reads plain files too */
        assert_non_null(in);
        assert_int_equal(gzread(in, back, sizeof back), sizeof text - 1);
        gzclose(in);
        assert_memory_equal(back, text, sizeof text - 1);
        trm_part_writer_destroy(writer);
    }
}

/* ---- The way to the device ------------------------------------------------------------- */

/* The real file system, watched: what was sent to the device and what has left the cache. */
static struct {
    trm_fs fs;
    trm_fs_ops ops;
    uint64_t sent, dropped_from, dropped_until;
    bool device_fails;
} watched;

static trm_status watched_open(trm_fs *fs, const char *path, int flags, trm_file **out, trm_err *err)
{
    trm_status status = trm_fs_posix()->ops->open(trm_fs_posix(), path, flags, out, err);
    if (status == TRM_OK)
        (*out)->fs = fs;
    return status;
}

static void watched_write_back(trm_file *file, uint64_t offset, uint64_t len)
{
    assert_int_equal(offset, watched.sent);
    watched.sent += len;
    trm_fs_posix()->ops->write_back(file, offset, len);
}

static trm_status watched_drop(trm_file *file, uint64_t offset, uint64_t len, trm_err *err)
{
    if (watched.dropped_until == 0)
        watched.dropped_from = offset;
    else
        assert_int_equal(offset, watched.dropped_until);
    watched.dropped_until = offset + len;
    assert_true(watched.dropped_until + TRM_PART_WRITE_BACK_BYTES <= watched.sent);
    if (watched.device_fails)
        return trm_err_set(err, TRM_EIO, "the device has failed");
    return trm_fs_posix()->ops->drop(file, offset, len, err);
}

static trm_status put_until(trm_part_writer *writer, uint64_t len, trm_err *err)
{
    uint8_t value[1000];
    for (uint64_t at = 0; at < len; at += sizeof value) {
        memset(value, (int)(at / sizeof value % 251), sizeof value);
        trm_status status = trm_part_writer_put(writer, NULL, 0, value, sizeof value, err);
        if (status != TRM_OK)
            return status;
    }
    return TRM_OK;
}

static trm_part_writer *watched_writer(const char *path)
{
    trm_part_writer *writer;
    trm_err err;
    memset(&watched, 0, sizeof watched);
    watched.ops = *trm_fs_posix()->ops;
    watched.ops.open = watched_open;
    watched.ops.write_back = watched_write_back;
    watched.ops.drop = watched_drop;
    watched.fs.ops = &watched.ops;
    assert_int_equal(
        trm_part_writer_create(&writer, &watched.fs, TRM_RAW, row_of("s"), row_of("s"), false, &err), TRM_OK);
    assert_int_equal(trm_part_writer_open(writer, path, &err), TRM_OK);
    return writer;
}

static void the_rest_of_a_large_part_leaves_the_cache(void **state)
{
    const uint64_t len = TRM_PART_CACHED_BYTES + 10 * TRM_PART_WRITE_BACK_BYTES;
    char *path = temp_tree_name(&tree, "large");
    trm_part_writer *writer = watched_writer(path);
    trm_part_totals totals;
    trm_err err;
    assert_int_equal(put_until(writer, len, &err), TRM_OK);
    assert_true(watched.sent + TRM_PART_WRITE_BACK_BYTES >= len);
    assert_int_equal(watched.dropped_from, TRM_PART_CACHED_BYTES);
    assert_true(watched.dropped_until >= len - 4 * TRM_PART_WRITE_BACK_BYTES);
    free(finish(writer, path, &totals));

    /* The next part of the same writer begins anew. */
    watched.sent = watched.dropped_from = watched.dropped_until = 0;
    assert_int_equal(trm_part_writer_open(writer, path, &err), TRM_OK);
    assert_int_equal(put_until(writer, TRM_PART_CACHED_BYTES, &err), TRM_OK);
    assert_int_equal(watched.dropped_until, 0);
    free(finish(writer, path, &totals));
    trm_part_writer_destroy(writer);
}

/* It is not told once more by the sync at the end. */
static void a_device_that_fails_early_fails_the_part(void **state)
{
    char *path = temp_tree_name(&tree, "failing");
    trm_part_writer *writer = watched_writer(path);
    trm_err err;
    watched.device_fails = true;
    assert_int_equal(put_until(writer, 2 * TRM_PART_CACHED_BYTES, &err), TRM_EIO);
    trm_part_writer_abort(writer);
    assert_int_not_equal(access(path, F_OK), 0);
    trm_part_writer_destroy(writer);
}

static trm_status read_stream(void *file, void *out, size_t room, size_t *got, trm_err *err)
{
    *got = fread(out, 1, room, file);
    return TRM_OK;
}

/* Bytes that do not shrink; each part replaces a longer one. A damaged byte is noticed by any reader. */
static void every_compression_round_trips(void **state)
{
    static const trm_compression read_as[] = {[TRM_PACK_GZIP] = TRM_GZIP, TRM_ZSTD, TRM_XZ, TRM_BZIP2};
    static const size_t lengths[] = {TRM_PART_BUFFER_BYTES + 1, 1000, 0};
    static uint8_t value[TRM_PART_BUFFER_BYTES + 1], back[sizeof value + 1];
    char *path = temp_tree_name(&tree, "part");
    trm_draw draw = trm_draw_from(1);
    trm_decoder *decoder = NULL;
    mode_t mask = umask(027);
    for (size_t i = 0; i < sizeof value; i++)
        value[i] = (uint8_t)trm_draw_below(&draw, 256);
    for (trm_pack pack = TRM_PACK_GZIP; pack <= TRM_PACK_LAST; pack++) {
        if (!trm_test_pack(read_as[pack], "", 0, back, sizeof back))
            continue;
        trm_part_writer *writer = writer_of(TRM_RAW, "", "s", pack);
        for (unsigned i = 0; i < 3; i++) {
            trm_part_totals totals;
            size_t got;
            bool damaged = i == 1;
            assert_int_equal(trm_part_writer_open(writer, path, NULL), TRM_OK);
            assert_int_equal(trm_part_writer_put(writer, "", 0, value, lengths[i], NULL), TRM_OK);
            uint8_t *bytes = finish(writer, path, &totals);
            assert_true(totals.file_bytes > 0);
            bytes[totals.file_bytes / 2] ^= damaged;
            trm_decoder_source source = {path, .read = read_stream,
                                         .context = fmemopen(bytes, totals.file_bytes, "r")};
            assert_int_equal(trm_decoder_begin(&decoder, read_as[pack], &source, 0, NULL), TRM_OK);
            assert_int_equal(trm_decoder_read(decoder, back, sizeof back, &got, NULL),
                             damaged ? TRM_EINPUT : TRM_OK);
            assert_true(damaged || (got == lengths[i] && memcmp(back, value, got) == 0));
            fclose(source.context);
            free(bytes);
        }
        trm_part_writer_destroy(writer);
    }
    trm_decoder_destroy(decoder);
    umask(mask);
    struct stat about;
    assert_true(stat(path, &about) == 0 && (about.st_mode & 0777) == 0640);
}

#define IN_TREE(test) cmocka_unit_test_setup_teardown(test, make_tree, remove_tree)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_TREE(formats),
        IN_TREE(csv_and_json),
        cmocka_unit_test(numbers),
        IN_TREE(columns),
        IN_TREE(what_would_break_a_table_is_escaped),
        IN_TREE(lengths_that_do_not_fit_are_refused),
        IN_TREE(sizes),
        IN_TREE(zstd_is_in_frames),
        IN_TREE(an_empty_part_is_a_file),
        IN_TREE(a_failing_disk_leaves_nothing),
        IN_TREE(a_write_that_fails_once_fails_the_part),
        IN_TREE(a_full_disk_is_reported_in_any_column),
        IN_TREE(a_part_after_one_that_was_given_up_is_whole),
        IN_TREE(the_rest_of_a_large_part_leaves_the_cache),
        IN_TREE(a_device_that_fails_early_fails_the_part),
        IN_TREE(every_compression_round_trips),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
