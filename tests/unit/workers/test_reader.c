/* workers/reader: no record lost, doubled or torn, wherever splits and buffers end. */
#include "config.h"

#include "workers/input/reader.h"

#include "jobs/plan/input_file.h"
#include "jobs/plan/record_begins.h"
#include "tests/support/draw.h"
#include "tests/support/pack.h"
#include "tests/support/rounds.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <fcntl.h>

#include "tests/support/scanned.h"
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

typedef struct setting {
    trm_record_form form;
    uint64_t split_bytes;
    size_t buffer_bytes;
    uint64_t line_bytes_max, record_bytes_max, memory_bytes;
    bool header;
} setting;

static setting usual(trm_form form)
{
    return (setting){.form = {.form = form},
                     .buffer_bytes = TRM_READER_BUFFER_BYTES,
                     .line_bytes_max = 1u << 20,
                     .record_bytes_max = 1u << 20,
                     .memory_bytes = 8u << 20};
}

static void plan_files(trm_plan *plan, const setting *with, unsigned count, char **paths)
{
    trm_err err;
    trm_metadata metadata = {
        .name = "t", .sources_count = 1, .source = {{.form = with->form}}, .outputs_count = 1};
    trm_spec spec = {.inputs = paths, .inputs_count = count, .split_bytes = with->split_bytes};
    if (trm_plan_build(plan, &spec, &metadata, 1, 64u << 20, &err) != TRM_OK)
        fail_msg("%s", err.text);
}

static void put_record(trm_writer *out, uint32_t file, uint64_t offset, const char *text, size_t len)
{
    char head[64];
    snprintf(head, sizeof head, "%u:%llu=", file, (unsigned long long)offset);
    trm_put_bytes(out, head, strlen(head));
    trm_put_bytes(out, text, len);
    trm_put_u8(out, ';');
}

/* The lines of a text, which begins at this offset. */
static void put_lines(trm_writer *out, uint32_t file, uint64_t offset, const char *text, size_t len)
{
    for (size_t at = 0; at < len;) {
        const char *newline = memchr(text + at, '\n', len - at);
        size_t line = newline ? (size_t)(newline - text) - at : len - at;
        put_record(out, file, offset + at, text + at, line);
        at += line + 1;
    }
}

/* What is behind a record can be read, and is not always nothing. */
static void read_pad(const trm_record *record)
{
    static volatile char seen;
    for (size_t i = 0; i < TRM_PAD_BYTES; i++)
        seen = record->data[record->len + i];
    (void)seen;
}

/* Blocks end where lines do, but for the last of a file. */
static void expect_whole_lines(const trm_plan *plan, const trm_record *record, uint32_t file)
{
    assert_true(record->len > 0);
    if (record->data[record->len - 1] != '\n' && !plan->files[file].whole)
        assert_int_equal(record->offset + record->len, plan->files[file].bytes);
}

/* All records of all tasks in order, each behind its file and offset: "0:5=text;". */
static trm_status read_plan(const trm_plan *plan, const setting *with, trm_writer *out, trm_err *err)
{
    trm_record_reader reader;
    trm_board board = {0};
    trm_record_reader_init(&reader, with->line_bytes_max, with->record_bytes_max, with->memory_bytes);
    reader.buffer_bytes = with->buffer_bytes;
    trm_status status = scan_for(&reader, plan, err);
    uint64_t bytes_in = 0;
    for (uint32_t task = 0; task < plan->tasks && status == TRM_OK; task++) {
        trm_record_reader_begin(&reader, plan, task, &board);
        reader.header = with->header;
        uint64_t records = 0;
        while ((status = trm_record_reader_next(&reader, err)) == TRM_OK) {
            const trm_record *record = &reader.record;
            uint32_t file = 0;
            while (plan->files_count && strcmp(plan->files[file].path, record->path) != 0)
                file++;
            if (with->form.form == TRM_FORM_BLOCK) {
                expect_whole_lines(plan, record, file);
                put_lines(out, file, record->offset, record->data, record->len);
            } else {
                put_record(out, file, record->offset, record->data, record->len);
            }
            assert_int_equal(record->data[record->len], 0);
            read_pad(record);
            memset(record->data, '!', record->len); /* it is the kernel's to change */
            records++;
            assert_int_equal(record->source, 0);
            assert_null(record->key);
            assert_int_equal(board.place_offset, record->offset);
            if (plan->files_count)
                assert_string_equal(board.place, record->path);
        }
        trm_record_reader_end(&reader);
        assert_int_equal(reader.records_in, records);
        assert_int_equal(board.records_in, records);
        bytes_in += trm_record_reader_bytes_in(&reader);
        status = status == TRM_EOF ? TRM_OK : status;
    }
    if (status == TRM_OK && plan->files_count && !plan->files[0].whole)
        assert_in_range(plan->bytes - bytes_in, 0,
                        with->form.form == TRM_FORM_LINES ? with->form.size - 1 : 0);
    trm_record_reader_close(&reader);
    return status;
}

static void expect_same(const trm_writer *expected, const trm_writer *got, const char *what)
{
    if (expected->len == got->len && (got->len == 0 || memcmp(expected->data, got->data, got->len) == 0))
        return;
    fail_msg("%s: expected '%.*s', got '%.*s'", what, (int)expected->len, (char *)expected->data,
             (int)got->len, (char *)got->data);
}

/* ---- Lines ------------------------------------------------------------------------- */

static void read_every_way(unsigned count, char **paths, const trm_writer *expected, uint64_t bytes,
                           const char *what)
{
    for (uint64_t i = 0; i < 2 * bytes; i++) {
        static const size_t buffers[] = {1, 2, 3, 5, 4096};
        setting with = usual(i % 2 ? TRM_FORM_BLOCK : TRM_FORM_LINE);
        with.split_bytes = 1 + i / 2;
        trm_plan plan;
        plan_files(&plan, &with, count, paths);
        for (unsigned b = 0; b < 5; b++) {
            trm_writer got = {0};
            trm_err err;
            with.buffer_bytes = buffers[b];
            if (read_plan(&plan, &with, &got, &err) != TRM_OK)
                fail_msg("%s: %s", what, err.text);
            expect_same(expected, &got, what);
            trm_writer_close(&got);
        }
        trm_plan_close(&plan);
    }
}

/* The text of `len` bytes whose newlines are the bits of `bits`. */
static void make_text(char *out, unsigned len, unsigned bits)
{
    for (unsigned i = 0; i < len; i++)
        out[i] = bits >> i & 1 ? '\n' : (char)('a' + i);
    out[len] = 0;
}

static void every_file_at_every_split(void **state)
{
    for (unsigned len = 1; len <= 7; len++) {
        for (unsigned bits = 0; bits < 1u << len; bits++) {
            char text[16], *path;
            make_text(text, len, bits);
            path = temp_tree_text(&tree, "f", text);
            trm_writer expected = {0};
            put_lines(&expected, 0, 0, text, len);
            read_every_way(1, &path, &expected, len, text);
            trm_writer_close(&expected);
        }
    }
}

static void every_pair_of_files_at_every_split(void **state)
{
    char *paths[] = {strdup(temp_tree_name(&tree, "a")), strdup(temp_tree_name(&tree, "b"))};
    for (unsigned pair = 0; pair < 256; pair++) {
        char a[8], b[8];
        unsigned a_len = 1 + (pair >> 3 & 1) * 2, b_len = pair >> 7 ? 3 : 0;
        make_text(a, a_len, pair & 7);
        make_text(b, b_len, pair >> 4 & 7);
        temp_tree_text(&tree, "a", a);
        temp_tree_text(&tree, "b", b);
        trm_writer expected = {0};
        put_lines(&expected, 0, 0, a, a_len);
        put_lines(&expected, 1, 0, b, b_len);
        read_every_way(2, paths, &expected, a_len + b_len, a);
        trm_writer_close(&expected);
    }
    free(paths[0]);
    free(paths[1]);
}

static void carriage_returns_are_kept(void **state)
{
    char *path = temp_tree_text(&tree, "f", "a\r\n\r\nb");
    trm_writer got = {0}, expected = {0};
    setting with = usual(TRM_FORM_LINE);
    trm_plan plan;
    trm_err err;
    plan_files(&plan, &with, 1, &path);
    assert_int_equal(read_plan(&plan, &with, &got, &err), TRM_OK);
    static const char text[] = "0:0=a\r;0:3=\r;0:5=b;";
    trm_put_bytes(&expected, text, strlen(text));
    expect_same(&expected, &got, "CRLF");
    trm_writer_close(&expected);
    trm_writer_close(&got);
    trm_plan_close(&plan);
}

/* Random lines, some of them larger than buffer and split. */
static void large_files_with_long_lines(void **state)
{
    uint64_t seed = getenv("TRM_TEST_SEED") ? strtoull(getenv("TRM_TEST_SEED"), NULL, 0) : 42;
    print_message("seed %llu: TRM_TEST_SEED=%llu tests/unit/workers/test_reader\n", (unsigned long long)seed,
                  (unsigned long long)seed);
    size_t len = 3u << 20;
    char *text = malloc(len);
    assert_non_null(text);
    for (size_t i = 0, next = 0; i < len; i++) {
        seed = seed * 6364136223846793005u + 1442695040888963407u;
        if (i == next) {
            text[i] = '\n';
            next = i + 1 + ((seed >> 33) % 50 == 0 ? (seed >> 40) % 700000 : (seed >> 40) % 200);
        } else {
            text[i] = (char)('a' + (seed >> 33) % 26);
        }
    }
    char *path = temp_tree_file(&tree, "f", text, len);
    trm_writer expected = {0};
    put_lines(&expected, 0, 0, text, len);
    static const uint64_t splits[] = {4096, 65536, 100000, 1u << 20, 4u << 20};
    for (unsigned i = 0; i < 10; i++) {
        setting with = usual(i < 5 ? TRM_FORM_LINE : TRM_FORM_BLOCK);
        with.split_bytes = splits[i % 5];
        with.buffer_bytes = i & 1 ? 10000 : TRM_READER_BUFFER_BYTES;
        trm_plan plan;
        trm_err err;
        trm_writer got = {0};
        plan_files(&plan, &with, 1, &path);
        assert_int_equal(read_plan(&plan, &with, &got, &err), TRM_OK);
        assert_int_equal(got.len, expected.len);
        assert_memory_equal(got.data, expected.data, got.len);
        trm_writer_close(&got);
        trm_plan_close(&plan);
    }
    trm_writer_close(&expected);
    free(text);
}

static void expect_error(const setting *with, char *path, trm_status status, const char *sentence)
{
    trm_plan plan;
    trm_err err = {0};
    trm_writer got = {0};
    plan_files(&plan, with, 1, &path);
    assert_int_equal(read_plan(&plan, with, &got, &err), status);
    if (!strstr(err.text, sentence))
        fail_msg("'%s' does not say '%s'", err.text, sentence);
    assert_non_null(strstr(err.text, path));
    trm_writer_close(&got);
    trm_plan_close(&plan);
}

static void limits_are_said(void **state)
{
    setting with = usual(TRM_FORM_LINE);
    with.line_bytes_max = 3;
    char *path = temp_tree_text(&tree, "f", "abc\nabcd\nabc");
    for (with.buffer_bytes = 1; with.buffer_bytes < 20; with.buffer_bytes++)
        expect_error(&with, path, TRM_ELIMIT, "at byte 4 is longer than 3 bytes: raise --line-max");
    temp_tree_text(&tree, "f", "abc\nabcd"); /* without a newline behind it */
    expect_error(&with, path, TRM_ELIMIT, "at byte 4 is longer than 3 bytes: raise --line-max");
    temp_tree_text(&tree, "f", "abc\nabc"); /* just within it */
    trm_plan plan;
    trm_err err;
    trm_writer got = {0};
    plan_files(&plan, &with, 1, &path);
    assert_int_equal(read_plan(&plan, &with, &got, &err), TRM_OK);
    trm_writer_close(&got);
    trm_plan_close(&plan);

    with = usual(TRM_FORM_BLOCK); /* the same, wherever blocks end */
    with.line_bytes_max = 3;
    temp_tree_text(&tree, "f", "abc\nabcd\nabc");
    for (with.buffer_bytes = 1; with.buffer_bytes < 20; with.buffer_bytes++)
        expect_error(&with, path, TRM_ELIMIT, "at byte 4 is longer than 3 bytes: raise --line-max");

    with = usual(TRM_FORM_LINE);
    with.memory_bytes = TRM_READER_BUFFER_BYTES;
    char *long_line = malloc(600000);
    assert_non_null(long_line);
    memset(long_line, 'x', 600000);
    path = temp_tree_file(&tree, "f", long_line, 600000);
    expect_error(&with, path, TRM_ELIMIT, "at byte 0 is longer than 262144 bytes: raise --memory");
    with = usual(TRM_FORM_FILE);
    with.record_bytes_max = 599999;
    expect_error(&with, path, TRM_ELIMIT,
                 "is larger than the record limit of 599999 bytes: raise --record-max");
    free(long_line);
}

/* ---- Records of several lines -------------------------------------------------------- */

/* The same of a row of CSV, field by field. */
static size_t next_row(const char *text, size_t len, size_t at, bool *whole)
{
    for (bool field = true; at < len;) {
        if (field && text[at] == '"') {
            do {
                const char *quote = memchr(text + at + 1, '"', len - at - 1);
                *whole = quote != NULL;
                at = quote ? (size_t)(quote - text) + 1 : len;
            } while (at < len && text[at] == '"'); /* two are one that belongs to the field */
            field = false;
        } else if (text[at++] == '\n') {
            break;
        } else {
            field = strchr(",;|\t", text[at - 1]);
        }
    }
    return at;
}

/* Where the record behind the one at `at` begins, by the rule itself, one byte after the other; `len`: there
 * is none. *whole: `lines` of them are there. */
static size_t next_record(const trm_record_form *form, const char *text, size_t len, size_t at, bool *whole)
{
    size_t begin_len = strlen(form->begin);
    uint32_t lines = 0;
    *whole = true;
    if (form->form == TRM_FORM_CSV)
        return next_row(text, len, at, whole);
    while (at < len) {
        bool ends = text[at++] == '\n';
        lines += ends || at == len;
        if (form->form == TRM_FORM_LINES
                ? ends && lines == form->size
                : ends && len - at >= begin_len && memcmp(text + at, form->begin, begin_len) == 0)
            break;
    }
    *whole = form->form != TRM_FORM_LINES || lines == form->size;
    return at;
}

/* The records of a file. False: it ends within one, which begins at *bad. */
static bool put_records(trm_writer *out, uint32_t file, const trm_record_form *form, const char *text,
                        size_t len, size_t *bad)
{
    bool whole = true;
    for (size_t at = 0, next; at < len; at = next) {
        if (form->form == TRM_FORM_END) {
            const char *found = memmem(text + at, len - at, form->begin, strlen(form->begin));
            next = found ? (size_t)(found - text) : len;
            put_record(out, file, at, text + at, next - at);
            next += strlen(form->begin);
            continue;
        }
        next = next_record(form, text, len, at, &whole);
        if (!whole && form->form == TRM_FORM_LINES && text[at] == '\n' &&
            !memcmp(text + at, text + at + 1, len - at - 1))
            break; /* blank lines at the end */
        if (!whole) {
            *bad = at;
            return false;
        }
        put_record(out, file, at, text + at, next - at - (text[next - 1] == '\n'));
    }
    return true;
}

/* In the split and buffer that are given, against the model. Returns how many tasks there were. */
static uint32_t read_records(const trm_record_form *form, unsigned count, char **paths,
                             const char *const *texts, uint64_t split_bytes, size_t buffer_bytes)
{
    trm_writer expected = {0}, got = {0};
    size_t bad = 0;
    uint32_t file = 0;
    while (file < count && put_records(&expected, file, form, texts[file], strlen(texts[file]), &bad))
        file++;
    setting with = usual(TRM_FORM_LINE);
    with.form = *form;
    with.split_bytes = split_bytes;
    with.buffer_bytes = buffer_bytes;
    trm_plan plan;
    trm_err err = {0};
    plan_files(&plan, &with, count, paths);
    trm_status status = read_plan(&plan, &with, &got, &err);
    if (status != (file == count ? TRM_OK : form->form == TRM_FORM_CSV ? TRM_ETEXT : TRM_EINPUT))
        fail_msg("'%s': %s", texts[0], status ? err.text : "its last record is not whole");
    char sentence[1200];
    if (form->form == TRM_FORM_CSV)
        snprintf(sentence, sizeof sentence,
                 "'%s' at byte %zu: the input ends within quotes, because a quote in this row is never "
                 "closed: close it or double it",
                 file < count ? paths[file] : "", bad);
    else
        snprintf(sentence, sizeof sentence,
                 "input '%s' ends within a record of %u lines, which begins at byte %zu",
                 file < count ? paths[file] : "", form->size, bad);
    if (file < count)
        assert_string_equal(err.text, sentence);
    expect_same(&expected, &got, texts[0]);
    uint32_t tasks = plan.tasks;
    trm_writer_close(&expected);
    trm_writer_close(&got);
    trm_plan_close(&plan);
    return tasks;
}

/* All texts of up to 5 bytes of these letters. */
static void records_of_every_small_file(void **state)
{
    static const trm_record_form forms[] = {{TRM_FORM_LINES, 1, ""},   {TRM_FORM_LINES, 2, ""},
                                            {TRM_FORM_LINES, 3, ""},   {TRM_FORM_BEGIN, 0, ">"},
                                            {TRM_FORM_BEGIN, 0, ">a"}, {TRM_FORM_CSV, 0, ""}};
    static const size_t buffers[] = {1, 2, 3, 4, 100};
    char text[8], *path;
    const char *texts[] = {text};
    for (unsigned len = 1; len <= 5; len++) {
        unsigned count = 1;
        for (unsigned i = 0; i < len; i++)
            count *= 3;
        for (unsigned number = 0; number < count; number += trm_test_divisor()) {
            for (unsigned i = 0, rest = number; i < len; i++, rest /= 3)
                text[i] = "\n>a"[rest % 3];
            text[len] = 0;
            path = temp_tree_text(&tree, "f", text);
            for (unsigned i = 0; i < 5 * 5; i++)
                for (uint64_t split = 1; split <= len; split++)
                    read_records(&forms[i / 5], 1, &path, texts, split, buffers[i % 5]);
            for (char *at = text; *at; at++)
                *at = *at == '>' ? '"' : *at == 'a' ? ',' : '\n';
            path = temp_tree_text(&tree, "f", text);
            for (uint64_t split = 1; split <= len; split++)
                read_records(&forms[5], 1, &path, texts, split, buffers[number % 5]);
        }
    }
}

/* Rows as programs write them, or as nobody should; cut anywhere, and most of them are cut. */
/* The records' texts alone, read with TRM_READ_LF. */
static void read_with_lf(trm_writer *out, const setting *with, char *path)
{
    trm_plan plan;
    trm_record_reader reader;
    trm_err err;
    plan_files(&plan, with, 1, &path);
    trm_record_reader_init(&reader, with->line_bytes_max, with->record_bytes_max, with->memory_bytes);
    reader.buffer_bytes = with->buffer_bytes;
    reader.rules[0].reading = TRM_READ_TEXT | TRM_READ_LF;
    for (uint32_t task = 0; task < plan.tasks; task++) {
        trm_record_reader_begin(&reader, &plan, task, NULL);
        while (trm_record_reader_next(&reader, &err) == TRM_OK)
            put_record(out, 0, 0, reader.record.data, reader.record.len);
    }
    trm_record_reader_close(&reader);
    trm_plan_close(&plan);
}

static void any_mix_of_crlf_gives_the_records_of_lf(void **state)
{
    static const trm_record_form forms[] = {{TRM_FORM_END, 0, "$\n"},  {TRM_FORM_END, 0, "\n$\na"},
                                            {TRM_FORM_END, 0, "\n\n"}, {TRM_FORM_END, 0, "\n"},
                                            {TRM_FORM_BEGIN, 0, "\n"}, {TRM_FORM_BEGIN, 0, "$\n"}};
    enum { FORMS = sizeof forms / sizeof forms[0], LEN = 14 };
    uint64_t random = 1;
    for (unsigned round = 0; round < 40 * FORMS / trm_test_divisor(); round++) {
        char plain[LEN + 1] = "", mixed[2 * LEN + 1] = "", *to = mixed;
        for (unsigned i = 0; i < LEN; i++) {
            random = random * 6364136223846793005u + 1442695040888963407u;
            plain[i] = "\n\n$a"[random >> 62];
            if (plain[i] == '\n' && random >> 60 & 3)
                *to++ = '\r';
            *to++ = plain[i];
        }
        setting with = usual(TRM_FORM_LINE);
        trm_writer expected = {0};
        with.form = forms[round % FORMS];
        read_with_lf(&expected, &with, temp_tree_text(&tree, "f", plain));
        char *path = temp_tree_text(&tree, "f", mixed);
        for (with.split_bytes = 1; with.split_bytes <= strlen(mixed); with.split_bytes++) {
            trm_writer got = {0};
            with.buffer_bytes = 1 + (round / FORMS + with.split_bytes) % 9;
            read_with_lf(&got, &with, path);
            expect_same(&expected, &got, mixed);
            trm_writer_close(&got);
        }
        trm_writer_close(&expected);
    }
}

static void rows_of_csv(void **state)
{
    trm_draw random = trm_draw_from(1);
    static const trm_record_form form = {TRM_FORM_CSV, 0, ""};
    static const char *const fields[] = {
        "\"a\"",        "b",           "",          "\"a\nb\"", "\"\"",        "\"\"\"c\"", "\"a,b\"",
        "\"\n\"\"\n\"", "\"c,\"\",\"", "\"\n,\n\"", "5\"",      "\"a\" \"b\"", "\"\"\"",    " \"x\""};
    static char text[4096];
    const char *const texts[] = {text};
    size_t cut = 0;
    for (unsigned round = 0; round < 3000 / trm_test_divisor(); round++) {
        unsigned kinds = round % 2 ? 10 : 14;
        size_t len = 0, most = trm_draw_below(&random, 600);
        while (len < most)
            len += (size_t)sprintf(text + len, "%s%s", fields[trm_draw_below(&random, kinds)],
                                   trm_draw_often(&random, 300) ? round % 4 ? "\n" : "\r\n" : ",");
        text[len] = 0;
        char *path = temp_tree_text(&tree, "f", text);
        cut += read_records(&form, 1, &path, texts, 1 + trm_draw_below(&random, 100),
                            1 + trm_draw_below(&random, 60));
    }
    assert_true(cut > 3000 * 3 / trm_test_divisor());
}

/* The first record of each file is left out, whatever task it is in; a file may have no other. */
static void headers_are_left_out(void **state)
{
    static const trm_form forms[] = {TRM_FORM_LINE, TRM_FORM_BLOCK, TRM_FORM_CSV};
    static const char rest[] = "1,2\n\n3,4\n5,6";
    char *paths[] = {strdup(temp_tree_name(&tree, "a")), strdup(temp_tree_name(&tree, "b")),
                     strdup(temp_tree_name(&tree, "c"))};
    for (unsigned i = 0; i < 3 * 40; i++) {
        const char *header = i % 3 == 2 ? "\"a\nb\",c\n" : "a,b\n";
        char text[64];
        snprintf(text, sizeof text, "%s%s", header, rest);
        temp_tree_text(&tree, "a", header);
        temp_tree_text(&tree, "b", text);
        temp_tree_text(&tree, "c", text);
        setting with = usual(forms[i % 3]);
        with.split_bytes = 1 + i / 3;
        with.buffer_bytes = 1 + i % 7;
        with.header = true;
        trm_writer got = {0}, expected = {0};
        trm_plan plan;
        trm_err err;
        plan_files(&plan, &with, 3, paths);
        assert_int_equal(read_plan(&plan, &with, &got, &err), TRM_OK);
        put_lines(&expected, 1, strlen(header), rest, strlen(rest));
        put_lines(&expected, 2, strlen(header), rest, strlen(rest));
        expect_same(&expected, &got, text);
        trm_writer_close(&expected);
        trm_writer_close(&got);
        trm_plan_close(&plan);
    }
    for (unsigned i = 0; i < 3; i++)
        free(paths[i]);
}

/* A place that nothing tells is taken for one outside quotes, and a job that it deceives ends. */
static void long_rows_of_csv(void **state)
{
    size_t len = 3 * TRM_CSV_QUIET_BYTES;
    char *text = malloc(len);
    assert_non_null(text);
    for (size_t i = 0; i < len; i++)
        text[i] = i % 8 == 7 ? '\n' : 'x';
    setting with = usual((trm_form)TRM_FORM_CSV);
    with.split_bytes = TRM_CSV_QUIET_BYTES;
    with.record_bytes_max = len;
    for (unsigned quoted = 0; quoted < 2; quoted++) {
        text[0] = text[len - 2] = quoted ? '"' : 'x';
        char *path = temp_tree_file(&tree, "f", text, len);
        trm_plan plan;
        trm_err err;
        trm_writer got = {0};
        plan_files(&plan, &with, 1, &path);
        assert_int_equal(plan.tasks, quoted ? 2 : 3);
        assert_int_equal(read_plan(&plan, &with, &got, &err), quoted ? TRM_ETEXT : TRM_OK);
        if (quoted)
            assert_non_null(
                strstr(err.text, "at byte 0: a quote in this row is not closed where the next task begins"));
        trm_writer_close(&got);
        trm_plan_close(&plan);
    }
    free(text);
}

/* Longer ones, several at a time, some of them empty. */
static void records_of_several_files(void **state)
{
    trm_draw random = trm_draw_from(1);
    static const trm_record_form others[] = {{TRM_FORM_BEGIN, 0, "\n"}, {TRM_FORM_BEGIN, 0, ">\n"},
                                             {TRM_FORM_END, 0, ">"},    {TRM_FORM_END, 0, ">\n"},
                                             {TRM_FORM_END, 0, ">>\n"}, {TRM_FORM_END, 0, "\n\n"},
                                             {TRM_FORM_END, 0, ">a>"}};
    static char texts[3][201];
    char *paths[3];
    const char *const read[] = {texts[0], texts[1], texts[2]};
    for (unsigned i = 0; i < 3; i++)
        paths[i] = strdup(temp_tree_name(&tree, "%u", i));
    for (unsigned round = 0; round < 4000 / trm_test_divisor(); round++) {
        trm_record_form form = {TRM_FORM_LINES, 1 + (uint32_t)trm_draw_below(&random, 4), ""};
        if (round % 4)
            form = (trm_record_form){TRM_FORM_BEGIN, 0, ""};
        if (round % 4) /* a begin that fits itself in places, such as ">>" */
            memcpy(form.begin, ">>a>>", 1 + trm_draw_below(&random, 5));
        if (round % 3 == 0)
            form = others[round / 3 % 7];
        for (unsigned i = 0; i < 3; i++) {
            size_t len = trm_draw_often(&random, 200) ? 0 : trm_draw_below(&random, 200);
            unsigned letters = 2 + (unsigned)trm_draw_below(&random, 9);
            for (size_t at = 0; at < len; at++)
                texts[i][at] = "\n>>a>bcdefg"[trm_draw_below(&random, letters)];
            if (round % 2 && len) /* whole records are more often there */
                texts[i][len - 1] = '\n';
            texts[i][len] = 0;
            temp_tree_text(&tree, i == 0 ? "0" : i == 1 ? "1" : "2", texts[i]);
        }
        read_records(&form, 3, paths, read, 1 + trm_draw_below(&random, 100),
                     1 + trm_draw_below(&random, 60));
    }
    for (unsigned i = 0; i < 3; i++)
        free(paths[i]);
}

/* The limit holds to the byte, wherever buffers end. */
static void large_records_are_refused(void **state)
{
    static const trm_record_form forms[] = {{TRM_FORM_LINES, 2, ""}, {TRM_FORM_BEGIN, 0, ">>>"}};
    static const char *const texts[] = {">>>\n56789\n>>>\n567890\n", ">>>\n56789\n>>>\n567890",
                                        ">>>\n56789\n>>>\n567890\n>>>\nx\n"};
    for (unsigned i = 0; i < 6; i++) {
        char *path = temp_tree_text(&tree, "f", texts[i / 2]);
        for (size_t buffer = 1; buffer < 40; buffer++) {
            setting with = usual(TRM_FORM_LINE);
            with.form = forms[i % 2];
            with.buffer_bytes = buffer;
            with.record_bytes_max = 9;
            expect_error(&with, path, TRM_ELIMIT, "the record of input '");
            expect_error(&with, path, TRM_ELIMIT, "at byte 10 is longer than 9 bytes: raise --record-max");
            with.record_bytes_max = 10;
            trm_plan plan;
            trm_err err;
            trm_writer got = {0};
            plan_files(&plan, &with, 1, &path);
            if (read_plan(&plan, &with, &got, &err) != TRM_OK)
                fail_msg("buffer %zu: %s", buffer, err.text);
            trm_writer_close(&got);
            trm_plan_close(&plan);
        }
    }
}

/* ---- Several inputs -------------------------------------------------------------------- */

/* Each in its own form, and with its number; the side input all in one, by whoever asks for it. */
static void sources_and_side_inputs(void **state)
{
    trm_metadata metadata = {
        .name = "t",
        .sources_count = 2,
        .source = {{.from = "a"}, {.from = "b", .form = {.form = TRM_FORM_BYTES, .size = 3}}},
        .outputs_count = 1,
        .sides_count = 1,
        .side = {"stop"}};
    char words[3][600], *inputs[] = {words[0], words[1], words[2]};
    snprintf(words[0], sizeof words[0], "b=%s", temp_tree_text(&tree, "b", "123\n56789"));
    snprintf(words[1], sizeof words[1], "a=%s", temp_tree_text(&tree, "a", "one\ntwo\nthree"));
    snprintf(words[2], sizeof words[2], "stop=%s", temp_tree_dir(&tree, "stop"));
    for (unsigned i = 0; i < 50; i++) { /* more than the reader looks ahead, and empty ones among them */
        char name[16], text[16];
        snprintf(name, sizeof name, "stop/%02u", i);
        snprintf(text, sizeof text, "%u\n\n%u", i, i);
        if (i % 3 == 0)
            text[0] = 0;
        temp_tree_text(&tree, name, text);
    }
    trm_spec spec = {.inputs = inputs, .inputs_count = 3, .split_bytes = 4};
    trm_plan plan;
    trm_err err;
    trm_record_reader reader;
    char got[200] = "";
    assert_int_equal(trm_plan_build(&plan, &spec, &metadata, 1, 64u << 20, &err), TRM_OK);
    trm_record_reader_init(&reader, 100, 100, 1u << 20);
    for (uint32_t task = 0; task < plan.tasks; task++) {
        trm_record_reader_begin(&reader, &plan, task, NULL);
        while (trm_record_reader_next(&reader, &err) == TRM_OK)
            snprintf(got + strlen(got), sizeof got - strlen(got), "%u%s;", reader.record.source,
                     reader.record.data);
        trm_record_reader_end(&reader);
    }
    assert_string_equal(got, "0one;0two;0three;1123;1\n56;1789;");
    for (unsigned again = 0; again < 2; again++) {
        trm_record_reader_begin_side(&reader, &plan, 2);
        for (unsigned i = 0; i < 50; i++) {
            char text[16], name[16];
            snprintf(text, sizeof text, "%u", i);
            snprintf(name, sizeof name, "/%02u", i);
            for (unsigned line = 0; line < 3 && i % 3; line++) {
                assert_int_equal(trm_record_reader_next(&reader, &err), TRM_OK);
                assert_string_equal(reader.record.data, line == 1 ? "" : text);
                assert_string_equal(strrchr(reader.record.path, '/'), name);
            }
        }
        assert_int_equal(trm_record_reader_next(&reader, &err), TRM_EOF);
        assert_int_equal(trm_record_reader_next(&reader, &err), TRM_EOF);
        trm_record_reader_end(&reader);
    }
    trm_record_reader_close(&reader);
    trm_plan_close(&plan);
}

/* ---- Samples ----------------------------------------------------------------------- */

/* Reads `places` of a file of `count` numbered records of 8 bytes; leaves each after `most` records. Every
 * record is whole, and none is read twice. Returns how many there were; `gap`: the most that lie between two.
 */
static uint32_t read_places(trm_form form, uint32_t count, uint32_t places, uint32_t most, uint32_t *gap)
{
    char *text = malloc(8 * (size_t)count + 1), *end;
    assert_non_null(text);
    for (uint32_t i = 0; i < count; i++)
        snprintf(text + 8 * (size_t)i, 9, ">%06u\n", i % 1000000);
    char *path = temp_tree_file(&tree, "f", text, 8 * (size_t)count);
    setting with = usual(form);
    with.form.size = form == TRM_FORM_BYTES ? 8 : 0;
    strcpy(with.form.begin, form == TRM_FORM_BEGIN ? ">" : "");
    with.split_bytes = 1u << 30;
    trm_plan plan;
    trm_record_reader reader;
    trm_err err;
    plan_files(&plan, &with, 1, &path);
    trm_record_reader_init(&reader, with.line_bytes_max, with.record_bytes_max, with.memory_bytes);
    trm_record_reader_begin(&reader, &plan, 0, NULL);
    trm_record_reader_spread(&reader, places);
    uint32_t next = 0, read = 0;
    *gap = 0;
    while (trm_record_reader_next(&reader, &err) == TRM_OK) {
        uint32_t number = (uint32_t)strtoul(reader.record.data + 1, &end, 10);
        assert_int_equal(reader.record.offset, 8 * (uint64_t)number);
        assert_true(number >= next && end == reader.record.data + 7);
        *gap = number - next > *gap ? number - next : *gap;
        next = number + 1;
        if (++read % most == 0)
            trm_record_reader_leave_place(&reader);
    }
    *gap = count - next > *gap ? count - next : *gap;
    trm_record_reader_close(&reader);
    trm_plan_close(&plan);
    free(text);
    return read;
}

static void places_are_spread_over_the_input(void **state)
{
    static const trm_form forms[] = {TRM_FORM_LINE, TRM_FORM_BYTES, TRM_FORM_BEGIN};
    uint32_t gap;
    for (unsigned i = 0; i < 3; i++) {
        assert_in_range(read_places(forms[i], 300000, 8, UINT32_MAX, &gap), 8 * 2047, 9 * 2049);
        assert_in_range(gap, 30000, 300000 / 8);
        assert_in_range(read_places(forms[i], 300000, 64, 10, &gap), 640, 650);
        assert_in_range(gap, 4000, 300000 / 64);
        for (uint32_t count = 1; count < 20; count++) /* places of a few bytes: each record begins in one */
            assert_int_equal(read_places(forms[i], count, 1000, UINT32_MAX, &gap), count);
    }
}

/* ---- Changed inputs ---------------------------------------------------------------- */

static void changed_inputs_are_named(void **state)
{
    setting with = usual(TRM_FORM_LINE);
    char *path = temp_tree_text(&tree, "f", "one\ntwo\nthree\n");
    trm_plan plan;
    trm_err err;
    trm_writer got = {0}, expected = {0};
    plan_files(&plan, &with, 1, &path);
    temp_tree_text(&tree, "f", "one\ntwo\nthree\nfour\n"); /* grown: as planned */
    assert_int_equal(read_plan(&plan, &with, &got, &err), TRM_OK);
    put_lines(&expected, 0, 0, "one\ntwo\nthree\n", 14);
    expect_same(&expected, &got, "grown");
    temp_tree_text(&tree, "f", "one\ntwo\nthree");
    assert_int_equal(read_plan(&plan, &with, &got, &err), TRM_EINPUT);
    assert_non_null(strstr(err.text, "has changed: it had 14 bytes when the job was planned, now 13"));
    assert_int_equal(unlink(path), 0);
    assert_int_equal(read_plan(&plan, &with, &got, &err), TRM_EINPUT);
    assert_non_null(strstr(err.text, "has vanished"));
    temp_tree_dir(&tree, "f");
    assert_int_equal(read_plan(&plan, &with, &got, &err), TRM_EINPUT);
    assert_non_null(strstr(err.text, "is not a regular file any more"));
    trm_writer_close(&got);
    trm_writer_close(&expected);
    trm_plan_close(&plan);
}

/* Another time of change than now, so that the clock of the file system need not have moved on. */
static void set_time(const char *path, long seconds, long ns)
{
    struct timespec times[2] = {{.tv_sec = seconds, .tv_nsec = ns}, {.tv_sec = seconds, .tv_nsec = ns}};
    assert_int_equal(utimensat(AT_FDCWD, path, times, 0), 0);
}

/* How a plan of `before` is read when `after` is in its place. */
static trm_status read_changed(const char *before, const char *after, bool anew, trm_writer *got,
                               trm_err *err)
{
    setting with = usual(TRM_FORM_LINE);
    with.split_bytes = 4;
    char path[1024], *paths[] = {path};
    strcpy(path, temp_tree_text(&tree, "f", before));
    set_time(path, 1000, 1);
    trm_plan plan;
    plan_files(&plan, &with, 1, paths);
    char *other = temp_tree_text(&tree, "other", after);
    if (anew)
        assert_int_equal(rename(other, path), 0);
    else
        temp_tree_text(&tree, "f", after);
    set_time(path, 2000, 1);
    trm_status status = read_plan(&plan, &with, got, err);
    trm_plan_close(&plan);
    return status;
}

static void an_input_may_grow_and_no_more(void **state)
{
    static const struct {
        const char *after;
        bool anew;
        trm_status status;
    } cases[] = {{"one\ntwo\n", false, TRM_EINPUT},
                 {"one\ntwo\n", true, TRM_EINPUT},
                 {"one\ntwo\nthree\n", false, TRM_OK},
                 {"one\ntwo\nthree\n", true, TRM_EINPUT},
                 {"two\none\nthree\n", false, TRM_EINPUT}};
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        trm_writer got = {0};
        trm_err err = {0};
        trm_status status = read_changed("one\ntwo\n", cases[i].after, cases[i].anew, &got, &err);
        if (status != cases[i].status ||
            (status && !strstr(err.text, "/f' has changed since the job was planned")))
            fail_msg("case %u: %d, '%s'", i, status, err.text);
        trm_writer_close(&got);
    }
}

/* One of the same length: by its time, of which a file system, or a host of several, may keep whole seconds
 * only; then by its inode. */
static void a_change_within_a_second_is_seen(void **state)
{
    static const struct {
        long before_ns, after_ns;
        bool anew;
        trm_status status;
    } cases[] = {{1, 2, false, TRM_EINPUT}, {1, 1, false, TRM_OK}, {1, 0, false, TRM_OK},
                 {0, 1, false, TRM_OK},     {0, 0, false, TRM_OK}, {0, 0, true, TRM_EINPUT},
                 {1, 0, true, TRM_EINPUT}};
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char path[1024];
        struct stat about;
        trm_err err = {0};
        strcpy(path, temp_tree_text(&tree, "f", "one\n"));
        set_time(path, 1000, cases[i].before_ns);
        assert_int_equal(trm_shared_stat(path, true, &about), 0);
        trm_plan_file planned = trm_input_file_of(&about);
        planned.path = path;
        if (cases[i].anew)
            assert_int_equal(rename(temp_tree_text(&tree, "other", "two\n"), path), 0);
        set_time(path, 1000, cases[i].after_ns);
        if (trm_input_file_check_path(&planned, &err) != cases[i].status)
            fail_msg("case %u: '%s'", i, err.text);
    }
}

/* What is read is of two files then, although it was one when it was opened. */
static void an_input_that_changes_while_it_is_read(void **state)
{
    setting with = usual(TRM_FORM_LINE);
    char path[1024], *paths[] = {path};
    strcpy(path, temp_tree_text(&tree, "f", "one\ntwo\n"));
    set_time(path, 1000, 1);
    trm_plan plan;
    trm_err err = {0};
    plan_files(&plan, &with, 1, paths);
    trm_record_reader reader;
    trm_record_reader_init(&reader, 100, 100, 1u << 20);
    trm_record_reader_begin(&reader, &plan, 0, NULL);
    assert_int_equal(trm_record_reader_next(&reader, &err), TRM_OK);
    temp_tree_text(&tree, "f", "neo\nowt\n");
    assert_int_equal(trm_record_reader_next(&reader, &err), TRM_OK);
    assert_int_equal(trm_record_reader_next(&reader, &err), TRM_EINPUT);
    assert_non_null(strstr(err.text, "has changed since"));
    trm_record_reader_end(&reader);
    trm_record_reader_close(&reader);
    trm_plan_close(&plan);
}

static void a_file_that_shrinks_while_it_is_read(void **state)
{
    size_t len = 1u << 20;
    char *text = malloc(len);
    assert_non_null(text);
    memset(text, '\n', len);
    char *path = temp_tree_file(&tree, "f", text, len);
    free(text);
    setting with = usual(TRM_FORM_LINE);
    trm_plan plan;
    trm_err err;
    plan_files(&plan, &with, 1, &path);
    trm_record_reader reader;
    trm_record_reader_init(&reader, 100, 100, 1u << 20);
    trm_record_reader_begin(&reader, &plan, 0, NULL);
    assert_int_equal(trm_record_reader_next(&reader, &err), TRM_OK);
    assert_int_equal(truncate(path, 300000), 0);
    trm_status status;
    while ((status = trm_record_reader_next(&reader, &err)) == TRM_OK)
        continue;
    assert_int_equal(status, TRM_EINPUT);
    assert_non_null(strstr(err.text, "now 300000"));
    trm_record_reader_end(&reader);
    trm_record_reader_close(&reader);
    trm_plan_close(&plan);
}

/* ---- Records, files, none ------------------------------------------------------------ */

static void fixed_records_at_every_split(void **state)
{
    static const char text[] = "abcdefghijklmnopqrstuvwx";
    char *path = temp_tree_text(&tree, "f", text);
    for (unsigned size = 1; size <= 24; size++) {
        if (24 % size)
            continue;
        trm_writer expected = {0};
        for (unsigned at = 0; at < 24; at += size) {
            char head[64];
            snprintf(head, sizeof head, "0:%u=%.*s;", at, (int)size, text + at);
            trm_put_bytes(&expected, head, strlen(head));
        }
        for (unsigned split = 1; split < 26; split++) {
            setting with = usual(TRM_FORM_BYTES);
            with.form.size = size;
            with.split_bytes = split;
            with.buffer_bytes = split % 5 + 1;
            trm_plan plan;
            trm_err err;
            trm_writer got = {0};
            plan_files(&plan, &with, 1, &path);
            assert_int_equal(read_plan(&plan, &with, &got, &err), TRM_OK);
            expect_same(&expected, &got, "fixed");
            trm_writer_close(&got);
            trm_plan_close(&plan);
        }
        trm_writer_close(&expected);
    }
}

static void whole_files(void **state)
{
    char *paths[] = {temp_tree_text(&tree, "a", "hello\n"), temp_tree_text(&tree, "b", ""),
                     temp_tree_text(&tree, "c", "x")};
    for (unsigned buffer = 1; buffer < 10; buffer++) {
        setting with = usual(TRM_FORM_FILE);
        with.buffer_bytes = buffer;
        with.split_bytes = buffer;
        trm_plan plan;
        trm_err err;
        trm_writer got = {0}, expected = {0};
        plan_files(&plan, &with, 3, paths);
        assert_int_equal(read_plan(&plan, &with, &got, &err), TRM_OK);
        static const char text[] = "0:0=hello\n;1:0=;2:0=x;";
        trm_put_bytes(&expected, text, strlen(text));
        expect_same(&expected, &got, "files");
        trm_writer_close(&got);
        trm_writer_close(&expected);
        trm_plan_close(&plan);
    }
}

static void without_input_there_is_one_record(void **state)
{
    trm_plan plan = {
        .sources_count = 1, .source = {{.form = {.form = TRM_FORM_NONE}, .tasks_end = 5}}, .tasks = 5};
    setting with = usual(TRM_FORM_NONE);
    trm_writer got = {0}, expected = {0};
    trm_err err;
    assert_int_equal(read_plan(&plan, &with, &got, &err), TRM_OK);
    static const char text[] = "0:0=;0:0=;0:0=;0:0=;0:0=;";
    trm_put_bytes(&expected, text, strlen(text));
    expect_same(&expected, &got, "none");
    trm_writer_close(&got);
    trm_writer_close(&expected);
}

/* ---- Not looked into -------------------------------------------------------------------- */

/* Of a file that the planner passed over the reader sees itself how it is compressed. */
static void a_file_that_nobody_has_looked_into(void **state)
{
    static const char *const texts[] = {"one\ntwo\n", "\4\x22\x4d\x18x"};
    for (unsigned i = 0; i < 2; i++) {
        setting with = usual(i ? TRM_FORM_FILE : TRM_FORM_LINE); /* whole files may be so */
        char path[1024], *paths[] = {path};
        strcpy(path, temp_tree_text(&tree, "f", texts[i]));
        trm_plan plan;
        trm_err err = {0};
        trm_writer got = {0};
        plan_files(&plan, &with, 1, paths);
        plan.files[0].whole = true;
        assert_int_equal(read_plan(&plan, &with, &got, &err), TRM_OK);
        plan.source[0].form.form = TRM_FORM_LINE;
        assert_int_equal(read_plan(&plan, &with, &got, &err), i ? TRM_EINPUT : TRM_OK);
        assert_true(!i || strstr(err.text, "compressed by lz4"));
        trm_writer_close(&got);
        trm_plan_close(&plan);
    }
}

/* ---- Compressed ------------------------------------------------------------------------ */

static const char *const format_names[] = {[TRM_GZIP] = "gzip", "BGZF", "zstd", "xz", "bzip2"};

/* Whether this build reads it: else all files of it are refused, by the name of what is missing. */
static bool is_read(trm_compression format)
{
    uint8_t bytes[1024];
    return trm_test_pack(format, "", 0, bytes, sizeof bytes) > 0;
}

/* The lines of a file, with buffers of every small size. */
static void expect_lines(setting with, char *path, const char *text, const char *what)
{
    trm_writer expected = {0};
    put_lines(&expected, 0, 0, text, strlen(text));
    for (with.buffer_bytes = 1; with.buffer_bytes < 20; with.buffer_bytes++) {
        with.split_bytes = 4;
        trm_plan plan;
        trm_err err;
        trm_writer got = {0};
        plan_files(&plan, &with, 1, &path);
        assert_true(plan.tasks == 1 || plan.files[0].blocks);
        if (read_plan(&plan, &with, &got, &err) != TRM_OK)
            fail_msg("%s: %s", what, err.text);
        expect_same(&expected, &got, what);
        trm_writer_close(&got);
        trm_plan_close(&plan);
    }
    trm_writer_close(&expected);
}

static void members_one_after_the_other(void **state)
{
    for (trm_compression format = TRM_GZIP; format <= TRM_BZIP2; format++) {
        uint8_t bytes[1024] = {0};
        if (!is_read(format))
            continue;
        size_t len = trm_test_pack(format, "one\ntw", 6, bytes, sizeof bytes);
        len += trm_test_pack(format, "", 0, bytes + len, sizeof bytes - len);
        len += trm_test_pack(format, "o\nthree", 7, bytes + len, sizeof bytes - len);
        expect_lines(usual(TRM_FORM_LINE), temp_tree_file(&tree, "f", bytes, len), "one\ntwo\nthree",
                     format_names[format]);
        bool padded = format != TRM_ZSTD;
        for (unsigned padding = 4; padding < 40 && padded; padding += 12)
            expect_lines(usual(TRM_FORM_LINE), temp_tree_file(&tree, "f", bytes, len + padding),
                         "one\ntwo\nthree", format_names[format]);
    }
}

/* Frames that hold no data, before, between and behind: pzstd and archives that can be searched have them. */
static void skippable_frames_of_zstd(void **state)
{
    static const uint8_t skippable[] = {0x5a, 0x2a, 0x4d, 0x18, 3, 0, 0, 0, '\n', 'x', '\n'};
    uint8_t bytes[1024];
    size_t len = 0;
    for (unsigned i = 0; i < 3; i++) {
        memcpy(bytes + len, skippable, sizeof skippable);
        len += sizeof skippable;
        len += i < 2 ? trm_test_pack(TRM_ZSTD, "one\ntwo\n", 8, bytes + len, sizeof bytes - len) : 0;
    }
    char *path = temp_tree_file(&tree, "f", bytes, len);
    expect_lines(usual(TRM_FORM_LINE), path, "one\ntwo\none\ntwo\n", "skippable frames");
    setting with = usual(TRM_FORM_LINE);
    expect_error(&with, temp_tree_file(&tree, "f", bytes, len - 1), TRM_EINPUT,
                 "is truncated: it ends at byte");
}

/* A window that is too large for the executor is refused, whatever it holds. */
static void windows_have_a_bound(void **state)
{
    static const struct {
        uint64_t memory_bytes;
        unsigned log; /* of the largest window */
    } cases[] = {{1u << 20, 23}, {20u << 20, 23}, {40u << 20, 24}, {256u << 20, 26}};
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        setting with = usual(TRM_FORM_LINE);
        with.memory_bytes = cases[i].memory_bytes;
        for (unsigned log = cases[i].log; log <= 41; log += log > cases[i].log ? 5 : 1) {
            /* A frame without checksum; the window; its last block, as it is, of two bytes. */
            uint8_t frame[] = {0x28,       0xb5, 0x2f, 0xfd, 0,   (uint8_t)((log - 10) << 3),
                               2 << 3 | 1, 0,    0,    'x',  '\n'};
            char *path = temp_tree_file(&tree, "f", frame, sizeof frame);
            if (log > cases[i].log)
                expect_error(&with, path, TRM_EINPUT, "needs more than an executor's");
            else
                expect_lines(with, path, "x\n", "window");
        }
    }
}

/* An executor reads one file after the other, and leaves one within a member, behind it, or behind the zeros
 * with which a tape has filled it up: of the next one that says nothing, whatever its format is. */
static void each_compressed_file_begins_anew(void **state)
{
    for (unsigned pair = 0; pair < 25; pair++) {
        trm_compression first = TRM_GZIP + pair % 5, second = TRM_GZIP + pair / 5;
        uint8_t bytes[1024] = {0}, more[1024];
        if (!is_read(first) || !is_read(second) || first == TRM_BGZF || second == TRM_BGZF)
            continue; /* BGZF is gzip, and more than one task */
        size_t len = trm_test_pack(first, "one\ntwo\n", 8, bytes, sizeof bytes);
        len += first == TRM_GZIP || first == TRM_XZ ? 20 : 0;
        char *paths[] = {strdup(temp_tree_file(&tree, "a", bytes, len)), NULL};
        len = trm_test_pack(second, "one\ntwo\n", 8, more, sizeof more);
        paths[1] = strdup(temp_tree_file(&tree, "b", more, len));
        setting with = usual(TRM_FORM_LINE);
        with.split_bytes = 4;
        trm_plan plan;
        plan_files(&plan, &with, 2, paths);
        assert_int_equal(plan.tasks, 2);
        for (unsigned most = 1; most <= 3; most++) {
            trm_record_reader reader;
            trm_err err = {0};
            trm_record_reader_init(&reader, with.line_bytes_max, with.record_bytes_max, with.memory_bytes);
            reader.buffer_bytes = 2;
            for (uint32_t task = 0; task < 2; task++) {
                trm_record_reader_begin(&reader, &plan, task, NULL);
                for (unsigned i = 0; i < (task ? 3 : most); i++) {
                    trm_status status = trm_record_reader_next(&reader, &err);
                    if (status != (i < 2 ? TRM_OK : TRM_EOF))
                        fail_msg("%u records of a file in %s, then one in %s: %s", most, format_names[first],
                                 format_names[second], err.text);
                    if (i < 2)
                        assert_string_equal(reader.record.data, i ? "two" : "one");
                }
                trm_record_reader_end(&reader);
            }
            trm_record_reader_close(&reader);
        }
        trm_plan_close(&plan);
        free(paths[0]);
        free(paths[1]);
    }
}

/* Behind the header every bit counts, but for a few: those that fill the last byte before gzip's trailer and
 * of bzip2's. */
static void flipped_bits_are_noticed(const char *text, const uint8_t *bytes, size_t len)
{
    uint8_t copy[1024];
    unsigned ignored = 0;
    setting with = usual(TRM_FORM_LINE);
    trm_writer expected = {0};
    put_lines(&expected, 0, 0, text, strlen(text));
    for (size_t bit = 8 * 10; bit < 8 * len; bit++) {
        memcpy(copy, bytes, len);
        copy[bit / 8] ^= (uint8_t)(1u << bit % 8);
        char *path = temp_tree_file(&tree, "f", copy, len);
        trm_plan plan;
        trm_err err = {0};
        trm_writer got = {0};
        plan_files(&plan, &with, 1, &path);
        trm_status status = read_plan(&plan, &with, &got, &err);
        if (status == TRM_OK) {
            expect_same(&expected, &got, "flipped");
            ignored++;
        } else {
            assert_int_equal(status, TRM_EINPUT);
            assert_non_null(strstr(err.text, path));
        }
        trm_writer_close(&got);
        trm_plan_close(&plan);
    }
    assert_true(ignored < 20);
    trm_writer_close(&expected);
}

static void damage_is_named(void **state)
{
    static const char text[] = "the quick brown fox\njumps over\nthe lazy dog\n";
    for (trm_compression format = TRM_GZIP; format <= TRM_BZIP2; format++) {
        uint8_t bytes[1024], copy[1024];
        if (!is_read(format) || format == TRM_BGZF) /* which is gzip, and may end behind any block */
            continue;
        size_t len = trm_test_pack(format, text, strlen(text), bytes, sizeof bytes);
        size_t two = len + trm_test_pack(format, text, strlen(text), bytes + len, sizeof bytes - len);
        setting with = usual(TRM_FORM_LINE);
        for (size_t cut = 10; cut < two; cut++)
            if (cut != len)
                expect_error(&with, temp_tree_file(&tree, "f", bytes, cut), TRM_EINPUT,
                             "is truncated: it ends at byte");
        memcpy(copy, bytes, two);
        memset(copy + two, 'x', 100);
        expect_error(&with, temp_tree_file(&tree, "f", copy, two + 100), TRM_EINPUT, "is corrupt at byte");
        memset(copy + two, 0, 50);
        expect_error(&with, temp_tree_file(&tree, "f", copy, two + 100), TRM_EINPUT,
                     format == TRM_GZIP    ? "data that is not gzip at byte"
                     : format == TRM_BZIP2 ? "data that is not bzip2 at byte"
                                           : "is corrupt at byte");
        flipped_bits_are_noticed(text, bytes, len);
        with = usual(TRM_FORM_BYTES);
        with.form.size = 20; /* 44 bytes in all */
        expect_error(&with, temp_tree_file(&tree, "f", bytes, len), TRM_EINPUT,
                     "ends within a record of 20 bytes, which begins at byte 40");
        with = usual(TRM_FORM_FILE);
        with.record_bytes_max = 43;
        expect_error(&with, temp_tree_file(&tree, "f", bytes, len), TRM_ELIMIT, "raise --record-max");
    }
}

/* ---- In blocks --------------------------------------------------------------------------- */

/* Frames of zstd that hold up to 5 bytes: some say how many, and in front of some stands how long they are.
 */
static size_t pack_frames(trm_draw *random, const char *text, size_t text_len, uint8_t *out, size_t room)
{
    size_t len = 0;
    for (size_t at = 0, held; at < text_len; at += held) {
        held = text_len - at < 5 ? text_len - at : 1 + trm_draw_below(random, 5);
        uint8_t raw[32] = "P*M\x18\4\0\0\0\0\0\0\0\x28\xb5\x2f\xfd", how = (uint8_t)trm_draw_below(random, 4);
        raw[8] = (uint8_t)(9 + held);
        raw[18] = (uint8_t)(1 + 8 * held); /* the last block, as it is */
        memcpy(raw + 21, text + at, held);
        if (how == 0)
            memcpy(out + len, "\x5f\x2a\x4d\x18\1\0\0\0x", 9);
        if (how < 2) {
            len += how ? 0 : 9;
            len += trm_test_pack(TRM_ZSTD, text + at, held, out + len, room - len);
        } else {
            memcpy(out + len, how == 2 ? raw : raw + 12, how == 2 ? 21 + held : 9 + held);
            len += how == 2 ? 21 + held : 9 + held;
        }
    }
    return len;
}

/* The records of a file in BGZF or zstd are those of the same file as it is, with their offsets, wherever it
 * is cut. Some of the blocks are empty, the first ones too. */
static void blocks_at_every_split(void **state)
{
    static const trm_record_form forms[] = {{TRM_FORM_LINE, 0, ""},   {TRM_FORM_BLOCK, 0, ""},
                                            {TRM_FORM_BEGIN, 0, ">"}, {TRM_FORM_BEGIN, 0, "a>"},
                                            {TRM_FORM_END, 0, "a\n"}, {TRM_FORM_END, 0, "\n\n"},
                                            {TRM_FORM_LINES, 2, ""},  {TRM_FORM_LINES, 3, ""}};
    static const char letters[] = "\n\n>a";
    trm_draw random = trm_draw_from(7);
    unsigned most[4] = {0};
    for (unsigned round = 0; round < 120 / trm_test_divisor(); round++) {
        bool zstd = round % 2;
        char text[64];
        uint8_t bytes[4096];
        size_t text_len = trm_draw_below(&random, 40), first = trm_draw_below(&random, text_len + 1), bad;
        for (size_t i = 0; i < text_len; i++)
            text[i] = letters[trm_draw_below(&random, 4)];
        size_t len = round % 3 ? 0 : trm_test_pack(TRM_BGZF, "", 0, bytes, sizeof bytes);
        len += trm_test_pack(TRM_BGZF, text, first, bytes + len, sizeof bytes - len);
        len += trm_test_pack(TRM_BGZF, text + first, text_len - first, bytes + len, sizeof bytes - len);
        len += trm_test_pack(TRM_BGZF, "", 0, bytes + len, sizeof bytes - len);
        if (zstd)
            len = pack_frames(&random, text, text_len, bytes, sizeof bytes);
        char *path = temp_tree_file(&tree, "f", bytes, len);
        for (unsigned i = 0; i < sizeof forms / sizeof *forms; i++) {
            setting with = usual(TRM_FORM_LINE);
            trm_writer expected = {0};
            bool whole = true;
            with.form = forms[i];
            if (with.form.form > TRM_FORM_BLOCK)
                whole = put_records(&expected, 0, &with.form, text, text_len, &bad);
            else
                put_lines(&expected, 0, 0, text, text_len);
            for (with.split_bytes = 1; with.split_bytes < len + 20; with.split_bytes += 9) {
                trm_plan plan;
                trm_err err = {0};
                trm_writer got = {0};
                with.buffer_bytes = 1 + with.split_bytes % 7;
                plan_files(&plan, &with, 1, &path);
                unsigned *its = &most[zstd + 2 * (with.form.form == TRM_FORM_LINES)];
                *its = plan.tasks > *its ? plan.tasks : *its;
                if (read_plan(&plan, &with, &got, &err) != (whole ? TRM_OK : TRM_EINPUT))
                    fail_msg("%s", err.text);
                expect_same(&expected, &got, "blocks");
                trm_writer_close(&got);
                trm_plan_close(&plan);
            }
            trm_writer_close(&expected);
        }
    }
    assert_true(most[0] > 8 && most[1] > 8);
    assert_true(most[2] > 4 && most[3] > 4);
}

/* A block that says another length than it has, of itself or of what it holds, loses no record: whoever reads
 * up to the next piece sees that it does not begin there. What is read in pieces is what is read as a whole.
 */
static void damaged_blocks_lose_nothing(void **state)
{
    static const char text[] = "one\ntwo\n\n\nthree\nfour\n\nfive\nsix\n";
    static const unsigned splits[] = {4096, 1, 40, 79};
    uint8_t bytes[1024];
    size_t len = trm_test_pack(TRM_BGZF, text, strlen(text), bytes, sizeof bytes);
    size_t end = trm_test_pack(TRM_BGZF, "", 0, bytes + len, sizeof bytes - len);
    unsigned refused = 0;
    for (size_t bit = 8 * 16; bit < 8 * len; bit += trm_test_divisor()) {
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        char *path = temp_tree_file(&tree, "f", bytes, len + end);
        bytes[bit / 8] ^= (uint8_t)(1u << bit % 8);
        trm_writer whole = {0};
        trm_status whole_status = TRM_OK;
        for (unsigned i = 0; i < 4; i++) {
            setting with = usual(TRM_FORM_LINE);
            with.split_bytes = splits[i];
            with.buffer_bytes = 4;
            trm_plan plan;
            trm_err err = {0};
            trm_writer got = {0};
            plan_files(&plan, &with, 1, &path);
            trm_status status = read_plan(&plan, &with, i ? &got : &whole, &err);
            whole_status = i ? whole_status : status;
            assert_true(status == TRM_EINPUT || (status == TRM_OK && whole_status == TRM_OK));
            if (i && status == TRM_OK)
                expect_same(&whole, &got, "a damaged block");
            refused += i && status != TRM_OK;
            trm_writer_close(&got);
            trm_plan_close(&plan);
        }
        trm_writer_close(&whole);
    }
    assert_true(refused > 8 * len / trm_test_divisor());
}

#define IN_TREE(test) cmocka_unit_test_setup_teardown(test, make_tree, remove_tree)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_TREE(every_file_at_every_split),
        IN_TREE(every_pair_of_files_at_every_split),
        IN_TREE(carriage_returns_are_kept),
        IN_TREE(large_files_with_long_lines),
        IN_TREE(limits_are_said),
        IN_TREE(records_of_every_small_file),
        IN_TREE(records_of_several_files),
        IN_TREE(any_mix_of_crlf_gives_the_records_of_lf),
        IN_TREE(rows_of_csv),
        IN_TREE(long_rows_of_csv),
        IN_TREE(headers_are_left_out),
        IN_TREE(large_records_are_refused),
        IN_TREE(sources_and_side_inputs),
        IN_TREE(places_are_spread_over_the_input),
        IN_TREE(changed_inputs_are_named),
        IN_TREE(an_input_may_grow_and_no_more),
        IN_TREE(a_change_within_a_second_is_seen),
        IN_TREE(an_input_that_changes_while_it_is_read),
        IN_TREE(a_file_that_nobody_has_looked_into),
        IN_TREE(a_file_that_shrinks_while_it_is_read),
        IN_TREE(fixed_records_at_every_split),
        IN_TREE(whole_files),
        IN_TREE(without_input_there_is_one_record),
        IN_TREE(members_one_after_the_other),
        IN_TREE(skippable_frames_of_zstd),
        IN_TREE(windows_have_a_bound),
        IN_TREE(each_compressed_file_begins_anew),
        IN_TREE(damage_is_named),
        IN_TREE(blocks_at_every_split),
        IN_TREE(damaged_blocks_lose_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
