/* workers/task/reader on a file system that fails, and what it costs in memory and reads. */
#include "config.h"

#include "tests/support/pack.h"
#include "tests/support/scanned.h"
#include "tests/support/temp_tree.h"
#include "workers/input/reader.h"

#include <setjmp.h>

#include <cmocka.h>

#include <errno.h>
#include <fcntl.h>

static struct {
    unsigned reads, fail_at;    /* from 1 */
    int read_error, open_error; /* read_error 0: a short read */
    size_t bytes;
    int fd; /* opened last */
} disk;

ssize_t __real_pread(int, void *, size_t, off_t), __wrap_pread(int, void *, size_t, off_t);
int __real_trm_shared_open(const char *, int), __wrap_trm_shared_open(const char *, int);

ssize_t __wrap_pread(int fd, void *out, size_t len, off_t at)
{
    bool fails = ++disk.reads == disk.fail_at;
    disk.bytes += len;
    errno = disk.read_error;
    return fails && errno ? -1 : __real_pread(fd, out, fails ? (len + 1) / 2 : len, at);
}

int __wrap_trm_shared_open(const char *path, int flags)
{
    errno = disk.open_error;
    return disk.fd = errno ? -1 : __real_trm_shared_open(path, flags);
}

static temp_tree tree;
static trm_plan plan;
static trm_record_reader reader;
static trm_err err;
static char text[12u << 20], got[1024];
static uint8_t packed[1u << 16];

static const trm_record_form forms[] = {
    {TRM_FORM_LINE, 0, ""},  {TRM_FORM_BLOCK, 0, ""}, {TRM_FORM_BEGIN, 0, ">"}, {TRM_FORM_END, 0, "\n>"},
    {TRM_FORM_LINES, 2, ""}, {TRM_FORM_CSV, 0, ""},   {TRM_FORM_FILE, 0, ""},   {TRM_FORM_BYTES, 4, ""}};
enum { LINE, BLOCK, BEGIN, END, LINES, CSV, WHOLE, BYTES, FORMS };

static int close_all(void **state)
{
    trm_record_reader_close(&reader);
    trm_plan_close(&plan);
    if (tree.path[0])
        temp_tree_close(&tree);
    tree.path[0] = 0;
    memset(&disk, 0, sizeof disk);
    return 0;
}

#define READER_TEST(test) cmocka_unit_test_teardown(test, close_all)

static void plan_tree(unsigned form, uint64_t split_bytes)
{
    trm_metadata metadata = {
        .name = "t", .sources_count = 1, .source = {{.form = forms[form]}}, .outputs_count = 1};
    trm_spec spec = {.inputs = &(char *){tree.path}, .inputs_count = 1, .split_bytes = split_bytes};
    trm_plan_close(&plan);
    assert_int_equal(trm_plan_build(&plan, &spec, &metadata, 1, 64u << 20, &err), TRM_OK);
}

/* Returns false if this build does not read the format. */
static bool plan_file(unsigned form, trm_compression format, const void *bytes, size_t len,
                      uint64_t split_bytes)
{
    close_all(NULL);
    temp_tree_init(&tree);
    if (format && !(len = trm_test_pack(format, bytes, len, packed, sizeof packed)))
        return false;
    temp_tree_file(&tree, "f", format ? packed : bytes, len);
    plan_tree(form, split_bytes);
    trm_record_reader_init(&reader, sizeof text, sizeof text, 21u << 20);
    assert_int_equal(scan_for(&reader, &plan, &err), TRM_OK);
    return true;
}

/* Reads all tasks, or samples them, into `got`. */
static trm_status read_all(uint32_t places)
{
    trm_status status = TRM_EOF;
    got[0] = 0;
    disk.bytes = disk.reads = 0;
    for (uint32_t task = 0; task < plan.tasks && status == TRM_EOF; task++) {
        trm_record_reader_begin(&reader, &plan, task, NULL);
        if (places)
            trm_record_reader_spread(&reader, places);
        while ((status = trm_record_reader_next(&reader, &err)) == TRM_OK)
            snprintf(got + strlen(got), sizeof got - strlen(got), "%.40s%s", reader.record.data,
                     reader.form->form == TRM_FORM_BLOCK ? "" : ";");
        trm_record_reader_end(&reader);
        assert_int_equal(fcntl(disk.fd, F_GETFD), -1);
    }
    return status;
}

static const char records[] = ">ab\ncd\n>e,\"f\ng\"\n>hijklmno\npqrst\n";

static void any_read_may_fail(void **state)
{
    static const int errors[][2] = {{EIO, TRM_EIO}, {0, TRM_EOF}, {EINTR, TRM_EOF}};
    char right[sizeof got];
    for (unsigned form = 0; form < FORMS; form++)
        for (trm_compression format = TRM_PLAIN; format <= (form ? TRM_BGZF : TRM_BZIP2); format++) {
            if (!plan_file(form, format, records, strlen(records), 12))
                continue;
            reader.buffer_bytes = 2;
            assert_int_equal(read_all(0), TRM_EOF);
            strcpy(right, got);
            for (disk.fail_at = 1; disk.fail_at <= disk.reads; disk.fail_at++)
                for (unsigned i = 0; i < 3; i++) {
                    disk.read_error = errors[i][0];
                    trm_status status = read_all(0);
                    if ((status != TRM_EOF && (int)status != errors[i][1]) ||
                        (status == TRM_EOF && !format && form != WHOLE && i == 0 &&
                         disk.reads >= disk.fail_at) ||
                        strncmp(got, right, status == TRM_EOF ? sizeof got : strlen(got)) != 0)
                        fail_msg("form %u, format %u, errno %d at read %u: '%s' %s", form, format,
                                 disk.read_error, disk.fail_at, got, err.text);
                }
        }
}

/* TRM_EINPUT ends the job; after the others, another attempt may succeed. */
static void errors_of_the_host_are_not_the_input_s(void **state)
{
    static const int errors[][2] = {{ENOENT, TRM_EINPUT}, {ENOTDIR, TRM_EINPUT}, {EACCES, TRM_EINPUT},
                                    {EMFILE, TRM_EIO},    {ENFILE, TRM_EIO},     {EIO, TRM_EIO},
                                    {EINTR, TRM_EIO},     {ETIMEDOUT, TRM_EIO},  {ENOMEM, TRM_ENOMEM}};
    const char *header;
    plan_file(LINE, TRM_PLAIN, "a\n", 2, 0);
    for (unsigned i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        disk.open_error = errors[i][0];
        assert_int_equal(read_all(0), errors[i][1]);
        assert_int_equal(trm_record_reader_header(&reader, &plan, 0, &header, &err), errors[i][1]);
    }
    disk.open_error = 0;
    disk.read_error = ESTALE;
    disk.fail_at = 1;
    assert_int_equal(read_all(0), TRM_EINPUT);
    assert_non_null(strstr(err.text, "has vanished"));
}

static void no_record_of_a_changed_file_is_read(void **state)
{
    plan_file(LINE, TRM_PLAIN, "a\n", 2, 0);
    assert_int_equal(rename(temp_tree_text(&tree, "g", "b\nc\n"), plan.files[0].path), 0);
    assert_int_equal(read_all(0), TRM_EINPUT);
    assert_string_equal(got, "");
}

static void samples_have_only_whole_records(void **state)
{
    char right[sizeof got];
    for (unsigned i = 0; i < 3 * FORMS; i++) {
        plan_file(i / 3, i % 3, records, strlen(records), 100);
        assert_int_equal(read_all(0), TRM_EOF);
        strcpy(right, got);
        for (uint32_t places = 1; places < 40; places += 3) {
            assert_int_equal(read_all(places), TRM_EOF);
            assert_string_equal(got, right);
        }
    }
}

static void a_task_after_a_sample_reads_everything(void **state)
{
    memset(text, '\n', 50000);
    plan_file(BLOCK, TRM_PLAIN, text, 50000, 0);
    assert_int_equal(read_all(1), TRM_EOF);
    assert_int_equal(trm_record_reader_bytes_in(&reader), TRM_READER_PLACE_BYTES);
    reader.one_line = reader.header = true;
    assert_int_equal(read_all(0), TRM_EOF);
    assert_true(trm_record_reader_bytes_in(&reader) == 50000 && reader.records_in == 1 &&
                !reader.record.offset);
}

static void a_sample_stays_in_a_compressed_file(void **state)
{
    plan_file(LINE, TRM_GZIP, records, strlen(records), 0);
    trm_record_reader_begin(&reader, &plan, 0, NULL);
    trm_record_reader_spread(&reader, 4);
    while (trm_record_reader_next(&reader, &err) == TRM_OK)
        trm_record_reader_leave_place(&reader);
    assert_int_equal(reader.records_in, 6);
}

static void a_record_over_its_limit_is_not_read_to_its_end(void **state)
{
    memset(text, 'x', 1u << 20);
    for (unsigned form = 0; form <= WHOLE; form++) {
        plan_file(form, TRM_PLAIN, text, 1u << 20, 0);
        *(form <= BLOCK ? &reader.line_bytes_max : &reader.record_bytes_max) = 1000;
        assert_int_equal(read_all(0), TRM_ELIMIT);
        assert_in_range(disk.bytes, 0, form == WHOLE ? 4096 : TRM_READER_BUFFER_BYTES);
    }
}

static void a_record_may_be_as_large_as_its_limit(void **state)
{
    for (unsigned i = 0; i < 2 * BYTES; i++) {
        plan_file(i / 2, i % 2, i / 2 == LINES ? memcpy(text, "\n", 1) : memset(text, 'x', 100), 100, 0);
        reader.line_bytes_max = reader.record_bytes_max = 100;
        assert_int_equal(read_all(0), TRM_EOF);
        reader.line_bytes_max = reader.record_bytes_max = 99;
        assert_int_equal(read_all(0), TRM_ELIMIT);
    }
    plan_file(BLOCK, TRM_PLAIN, "abc\nabc\n", 8, 0);
    reader.line_bytes_max = 3;
    assert_int_equal(read_all(0), TRM_EOF);
}

/* Tasks within one long record read only their own piece, and give back the buffer that it needed. */
static void a_long_record_is_read_once(void **state)
{
    memset(text, 'x', 2u << 20);
    for (unsigned form = LINE; form <= END; form++) {
        plan_file(form, TRM_PLAIN, text, 2u << 20, 64u << 10);
        assert_int_equal(read_all(0), TRM_EOF);
        assert_in_range(disk.bytes, 2u << 20, 5u << 20);
        assert_in_range(disk.reads, 1, 100);
        assert_true(plan.tasks == 1 || reader.room == TRM_READER_BUFFER_BYTES);
    }
}

static void a_record_shares_its_memory_with_a_large_window(void **state)
{
    memset(text, 'x', sizeof text);
    plan_file(LINE, TRM_GZIP, text, sizeof text, 0);
    assert_int_equal(read_all(0), TRM_EOF);
    assert_true(plan_file(LINE, TRM_ZSTD, text, sizeof text, 0));
    temp_tree_file(&tree, "a", text, sizeof text); /* read first, by the same task */
    plan_tree(LINE, 64u << 20);
    assert_int_equal(read_all(0), TRM_ELIMIT);
    assert_non_null(strstr(err.text, "/f' at byte 0 is longer than 11010048 bytes: raise --memory"));
}

static void the_dictionary_of_xz_has_a_bound(void **state)
{
    static const char level_9[] =
        "\xfd\x37\x7a\x58\x5a\x00\x00\x01\x69\x22\xde\x36\x02\x00\x21\x01\x1c\x00\x00\x00"
        "\x10\xcf\x58\xcc\x01\x00\x00\x78\x00\x00\x00\x00\x83\x16\xdc\x8c\x00\x01\x15\x01"
        "\xa9\x63\x34\x60\x90\x42\x99\x0d\x01\x00\x00\x00\x00\x01\x59\x5a";
    if (!trm_test_pack(TRM_XZ, "", 0, packed, sizeof packed))
        skip();
    plan_file(LINE, TRM_PLAIN, level_9, sizeof level_9 - 1, 0);
    assert_int_equal(read_all(0), TRM_EINPUT);
    assert_non_null(strstr(err.text, "needs more than an executor's 10 MiB"));
    reader.stream.memory_bytes = 70u << 20;
    assert_int_equal(read_all(0), TRM_EOF);
}

/* The scan is wrong about the second boundary only, so the decoder has met one before. */
static void adjacent_blocks_must_line_up(void **state)
{
    plan_file(LINE, TRM_BGZF, records, strlen(records), 60);
    assert_true(plan.tasks > 2);
    scanned_starts[2].unpacked++;
    assert_int_equal(read_all(0), TRM_EINPUT);
    assert_non_null(strstr(err.text, "block lengths do not match"));
    scanned_starts[2].unpacked--;
    scanned_starts[2].begin++;
    assert_int_equal(read_all(0), TRM_EINPUT);
    assert_non_null(strstr(err.text, "block lengths do not match"));
}

static void a_zero_byte_is_a_delimiter(void **state)
{
    for (uint64_t split = 1; split < 9; split++) {
        plan_file(END, TRM_PLAIN, "a\n\0\0bc\0d", 8, split);
        plan.source[0].form.begin[0] = 0;
        assert_int_equal(read_all(0), TRM_EOF);
        assert_string_equal(got, "a\n;;bc;d;");
    }
}

static void the_board_shows_progress_and_the_end_of_a_long_path(void **state)
{
    trm_board board = {0};
    char path[1300];
    plan_file(LINE, TRM_PLAIN, records, strlen(records), 0);
    strcpy((char *)memset(path, '/', 600) + 600, plan.files[0].path);
    plan.files[0].path = path;
    reader.buffer_bytes = 4;
    trm_record_reader_begin(&reader, &plan, 0, &board);
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(trm_record_reader_next(&reader, &err), TRM_OK);
    assert_string_equal(board.place, path + strlen(path) - (sizeof board.place - 1));
    assert_true(board.bytes_in >= 7 && board.records_in);
    trm_record_reader_begin(&reader, &plan, 0, &board);
    assert_true(!board.place[0] && !board.place_offset);
}

static void the_board_leaves_out_what_is_read_ahead(void **state)
{
    static trm_board board;
    uint64_t sum = 0;
    plan_file(LINE, TRM_PLAIN, "a\nb\nc\nd\ne\nf\ng\nh\n", 16, 4);
    for (uint32_t task = 0; task < plan.tasks; task++) {
        trm_record_reader_begin(&reader, &plan, task, &board);
        assert_int_equal(trm_record_reader_next(&reader, &err), TRM_OK);
        sum += board.bytes_in;
    }
    assert_in_range(sum, 16 - plan.tasks, 16);
}

static void an_empty_input_has_no_header(void **state)
{
    const char *header = "";
    plan_file(LINE, TRM_PLAIN, "", 0, 0);
    assert_int_equal(trm_record_reader_header(&reader, &plan, 0, &header, &err), TRM_OK);
    assert_null(header);
}

static void a_plain_file_after_a_compressed_one(void **state)
{
    plan_file(LINE, TRM_GZIP, "a\n", 2, 0);
    temp_tree_text(&tree, "g", "b\n");
    plan_tree(LINE, 0);
    assert_int_equal(read_all(0), TRM_EOF);
    assert_string_equal(got, "a;b;");
    assert_int_equal(rename(temp_tree_text(&tree, "h", "c\n"), plan.files[0].path), 0);
    assert_int_equal(read_all(0), TRM_EINPUT);
    assert_string_equal(got, "");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        READER_TEST(any_read_may_fail),
        READER_TEST(errors_of_the_host_are_not_the_input_s),
        READER_TEST(no_record_of_a_changed_file_is_read),
        READER_TEST(samples_have_only_whole_records),
        READER_TEST(a_task_after_a_sample_reads_everything),
        READER_TEST(a_sample_stays_in_a_compressed_file),
        READER_TEST(a_record_over_its_limit_is_not_read_to_its_end),
        READER_TEST(a_record_may_be_as_large_as_its_limit),
        READER_TEST(a_long_record_is_read_once),
        READER_TEST(a_record_shares_its_memory_with_a_large_window),
        READER_TEST(the_dictionary_of_xz_has_a_bound),
        READER_TEST(adjacent_blocks_must_line_up),
        READER_TEST(a_zero_byte_is_a_delimiter),
        READER_TEST(the_board_leaves_out_what_is_read_ahead),
        READER_TEST(the_board_shows_progress_and_the_end_of_a_long_path),
        READER_TEST(an_empty_input_has_no_header),
        READER_TEST(a_plain_file_after_a_compressed_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
