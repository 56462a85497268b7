/* The promises of trireme.h to code inside a task, and what a task reports: one small program for each. */
#include "config.h"

#include "runtime/base/crc32c.h"
#include "tests/support/small_program.h"
#include "workers/task/task_context.h"
#include "workers/task/task_memory.h"

#include <float.h>
#include <sys/wait.h>

static char large[1u << 20];

/* ---- Tasks and records ----------------------------------------------------------------------- */

static int note_task(trm_task *task)
{
    note("%c%u:%u/%u(", task->reducing ? 'r' : 'm', task->source, (unsigned)task->index,
         (unsigned)task->count);
    return 0;
}

static int note_end(trm_task *task)
{
    note(") ");
    return 0;
}

static int note_record(trm_task *task, const trm_record *record)
{
    note("%u%s", record->source, record->key ? (char *)record->key : record->data);
    return !record->key == !*record->path;
}

static void tasks_and_records_are_numbered_within_their_job(void **state)
{
    PROGRAM(&counts, JOB("b",
                         .in = {{.from = "x", .map = note_record},
                                {.from = "counts", .map = note_record},
                                {.from = "y", .map = note_record}},
                         .setup = note_task, .cleanup = note_end, .reduce = add_up));
    input("", "aaa\nb\n");
    input("x=", "c\nd\ne\n");
    input("y=", "f\n");
    job.spec.split_bytes = 2;
    succeeds();
    assert_string_equal(notes, "m0:0/3(0c) m0:1/3(0d) m0:2/3(0e) m1:0/1(1aaa1b) m2:0/1(2f) r0:0/1() ");
    assert_int_equal(COUNTED(MAP_RECORDS_IN), 8);
    assert_int_equal(COUNTED(MAP_BYTES_IN), 14);
}

static int copy_often(trm_task *task, const trm_record *pair)
{
    for (unsigned i = 0; i < 10; i++) {
        trm_emit_u64(task, "z", 1, 100);
        copy_pair(task, pair);
    }
    return 0;
}

static void a_pair_stays_valid_while_its_map_spills(void **state)
{
    PROGRAM(&counts,
            JOB("b", .in = {{.from = "counts", .map = copy_often, .value = "u", .combine = add_up}}));
    input("", "a\nb\nb\n");
    job.pairs_first = 2;
    succeeds();
    expect_part(0, 0, "a\t10\nb\t20\nz\t2000\n");
}

static int count_all(trm_task *task, const trm_record *line)
{
    trm_emit_u64(task, NULL, 0, 1);
    return 0;
}

static void one_group_beside_a_job_with_partitions(void **state)
{
    for (unsigned sorted = 0; sorted < 2; sorted++) {
        PROGRAM(JOB("a", .in = {{.map = count_all, .value = "u", .fold = trm_sum}}, .key = "",
                    .sorted = sorted, .setup = note_task),
                JOB("b", .in = {{COUNT_LINES, .fold = trm_sum}}, .out = {{.file = "b"}}));
        input("", "a\nb\nb\n");
        job.spec.partitions = 3;
        succeeds();
        expect_part(0, 0, "3\n");
        assert_string_equal(notes, "m0:0/1(r0:0/1(");
    }
}

/* ---- Headers --------------------------------------------------------------------------------- */

static int note_headers(trm_task *task)
{
    const char *first = trm_header(task, 1), *second = trm_header(task, 2);
    note("%s,%s ", first ? first : "-", second ? second : "-");
    return trm_header(task, 0) != NULL;
}

static int map_headers(trm_task *task, const trm_record *line)
{
    return note_headers(task);
}

static void a_header_is_that_of_the_current_or_the_first_file(void **state)
{
    for (unsigned i = 0; i < 3; i++) {
        PROGRAM(&counts, JOB("b",
                             .in = {{.from = "counts"},
                                    {.from = "x", .map = map_headers},
                                    {.from = "y", .map = map_headers, .input = i ? TRM_LINE : TRM_BLOCK}},
                             .setup = note_headers, .reduce = add_up));
        input("", "");
        input("x=", "");
        input("x=", "A\n1\n");
        input("x=", "B\n2\n");
        input("y=", "C\n3\n");
        input("y=", "D\n4\n");
        job.spec.header = i < 2;
        job.spec.split_bytes = i == 1 ? 6 : 100; /* a task begins after the header of B */
        succeeds();
        if (i == 0)
            assert_string_equal(notes, "A,C A,C B,C A,C A,C A,D A,C ");
        else
            assert_true(i == 1 ? strstr(notes, "B,C") != NULL : !strpbrk(notes, "ABCD"));
    }
    PROGRAM(JOB("a", .in = {{.map = map_headers}}));
    input("", "a\n");
    fails(TRM_EREFUSED, "the header of source 1 was requested, but the job has 1");
}

static const char *title(trm_task *task)
{
    return "title";
}

static const char *no_title(trm_task *task)
{
    return NULL;
}

static const char *bad_title(trm_task *task)
{
    trm_fail(task, "no title");
    return NULL;
}

static void each_file_begins_with_its_header(void **state)
{
    for (unsigned joined = 0; joined < 2; joined++) {
        PROGRAM(JOB(
            "a", .in = {{COUNT_LINES}},
            .out = {{.header = title}, {.file = "x", .header = title}, {.file = "y", .header = no_title}}));
        input("", "a\nb\n");
        job.spec.split_bytes = 2;
        job.spec.result = joined ? "-" : NULL;
        succeeds();
        expect_part(0, 0, "title\na\t1\n");
        expect_part(0, 1, joined ? "b\t1\n" : "title\nb\t1\n");
        expect_part(1, 0, "title\n");
        expect_part(1, 1, "");
        expect_part(2, 0, "");
        assert_int_equal(whole_job_attempts(&job), 0);
        assert_int_equal(COUNTED(OUTPUT_RECORDS), 2);
        assert_int_equal(COUNTED(OUTPUT_BYTES), joined ? 20 : 26);
    }
}

static void an_empty_result_of_any_job_has_its_header(void **state)
{
    PROGRAM(JOB("a", .in = {{COUNT_LINES}}),
            JOB("b", .in = {{COUNT_LINES}}, .out = {{.file = "b", .header = title}}));
    input("", "");
    succeeds();
    expect_part(1, 0, "title\n");
}

static void a_header_that_fails_fails_an_empty_result(void **state)
{
    PROGRAM(JOB("a", .in = {{COUNT_LINES}}, .out = {{.header = bad_title}}));
    input("", "");
    fails(TRM_EREFUSED, "no title");
}

static void one_empty_compressed_file_is_valid(void **state)
{
    for (unsigned joined = 0; joined < 2; joined++) {
        PROGRAM(JOB("a", .in = {{COUNT_LINES}}));
        input("", "");
        job.spec.pack = TRM_PACK_GZIP;
        job.spec.result = joined ? "-" : NULL;
        succeeds();
        assert_int_equal(job.report.output[0].bytes, joined ? 28 : 0);
    }
}

/* ---- Side inputs ----------------------------------------------------------------------------- */

/* Keys of 0 to 17 bytes, so that all paddings occur. */
static int emit_lengths(trm_task *task, const trm_record *line)
{
    for (size_t i = 0; i < 36; i++)
        trm_emitf(task, "kkkkkkkkkkkkkkkkk", i / 2, "%*s", (int)(17 - i / 2), "");
    return 0;
}

static int check_sides(trm_task *task, const trm_record *line)
{
    unsigned pairs = 0;
    trm_records *all = trm_side(task, "lengths");
    for (const trm_record *it; (it = trm_next(all)); pairs++)
        if (it->key_len + it->len != 17 || strlen(it->key) != it->key_len || strlen(it->data) != it->len ||
            ((uintptr_t)it->key | (uintptr_t)it->data) % 8 || *it->path)
            return 1;
    note("%u %u %s %s;", pairs, (unsigned)sum_of(trm_side(task, "counts")),
         trm_next(trm_side(task, "x"))->data, trm_next(trm_side(task, "y"))->data);
    for (unsigned i = 4; i < TRM_TASK_CURSORS_MAX; i++) /* each task may have so many */
        trm_side(task, "x");
    return trm_next(all) != NULL;
}

static void side_inputs_are_found_by_name(void **state)
{
    PROGRAM(JOB("b", .in = {{.map = check_sides}}, .side = {"x", "lengths", "y", "counts"}), &counts,
            JOB("a", .in = {{.map = emit_lengths}}, .side = {"y"}, .out = {{.to = "lengths"}}));
    input("", "a\na\n");
    input("x=", "X\n");
    input("y=", "Y\n");
    job.spec.partitions = 5; /* those of "counts" are mostly empty */
    job.spec.split_bytes = 2;
    succeeds();
    assert_string_equal(notes, "72 2 X Y;72 2 X Y;");
}

static int emit_much(trm_task *task, const void *key, size_t len, trm_records *values)
{
    for (unsigned i = 0; i < 1024; i++)
        trm_emit(task, key, len, large, 64u << 10);
    return 0;
}

static void a_side_input_has_a_limit(void **state)
{
    PROGRAM(JOB("a", .in = {{COUNT_LINES}}, .reduce = emit_much, .out = {{.to = "much"}}),
            JOB("b", .in = {{COUNT_LINES}}, .side = {"much"}));
    input("", "a\n");
    job.memory_bytes = 64u << 20;
    fails(TRM_EREFUSED, "the data set 'much' is too large for a side input");
}

/* ---- Limits and messages --------------------------------------------------------------------- */

static size_t key_bytes, value_bytes;

static int emit_sized(trm_task *task, const void *key, size_t len, trm_records *values)
{
    memset(large, 'x', sizeof large);
    trm_emit(task, large, key_bytes, large, value_bytes);
    return 0;
}

static int check_sized(trm_task *task, const trm_record *pair)
{
    return strlen(pair->key) != key_bytes || strlen(pair->data) != value_bytes || (uintptr_t)pair->data % 8;
}

static void pairs_of_a_reduce_are_held_to_their_limits(void **state)
{
    static const struct {
        trm_output out;
        size_t key, value;
        trm_status status;
        const char *message;
    } cases[] = {
        {{.to = NULL}, TRM_KEY_BYTES_MAX, 200000, TRM_OK, ""},
        {{.to = NULL}, 1, 200001, TRM_ERECORD, "the limit is 200000: raise --record-max"},
        {{.to = "d"}, 1, 200000, TRM_OK, ""},
        {{.to = "d"}, 3, TRM_COMBINE_VALUE_BYTES_MAX, TRM_OK, ""},
        {{.to = "d"}, 3, TRM_COMBINE_VALUE_BYTES_MAX + 1, TRM_OK, ""},
        {{.to = "d"}, 1, 200001, TRM_ERECORD, "raise --record-max"},
        {{.to = "d"}, TRM_KEY_BYTES_MAX + 1, 1, TRM_ERECORD, "a key of 65537 bytes"},
        {{.to = "d", .key = "u"}, 7, 9, TRM_EREFUSED, "a key of 7 bytes was emitted, which does not fit"},
        {{.to = "d", .value = "u"}, 7, 9, TRM_EREFUSED, "a value of 9 bytes was emitted, which does not fit"},
    };
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        PROGRAM(JOB("a", .in = {{COUNT_LINES}}, .reduce = emit_sized, .out = {cases[i].out}),
                cases[i].out.to ? JOB("b", .in = {{.from = "d", .map = check_sized}}) : NULL);
        input("", "a\n");
        job.spec.record_bytes_max = 200000;
        job.memory_bytes = 32u << 20;
        key_bytes = cases[i].key;
        value_bytes = cases[i].value;
        fails(cases[i].status, cases[i].message);
    }
}

static int map_sized(trm_task *task, const trm_record *line)
{
    static char value[8u << 20];
    trm_emit(task, "k", 1, value, value_bytes);
    return 0;
}

/* A reduce that writes a data set has only half of the memory for its merge. */
static void a_value_that_a_map_accepts_can_be_reduced(void **state)
{
    unsigned accepted = 0;
    for (value_bytes = 250000; value_bytes <= 8u << 20; value_bytes += value_bytes / 2) {
        PROGRAM(JOB("a", .in = {{.map = map_sized}}, .out = {{.to = "d"}}), JOB("b", .in = {{.from = "d"}}));
        input("", "a\n");
        job.memory_bytes = 16u << 20;
        if (whole_job_run(&job) == TRM_OK)
            accepted++;
        else
            assert_int_equal(job.report.task, 0);
    }
    assert_in_range(accepted, 1, 8);
}

static void an_executor_divides_its_memory(void **state)
{
    PROGRAM(JOB("a", .in = {{COUNT_LINES, .fold = trm_sum}}));
    input("", "a\n");
    job.memory_bytes = 128u << 20;
    succeeds();
    const trm_attempt *it = job.env.attempt;
    assert_int_equal(it->reader.room_max, 16u << 20);
    assert_in_range(it->arena_bytes_max + it->reader.room_max + TRM_TASK_PROCESS_BYTES + TRM_TASK_STAGE_BYTES,
                    127u << 20, (128u << 20) + TRM_ARENA_PAGE_BYTES);
    assert_int_equal(it->arena.bytes, 40u << 20);

    trm_plan plan = {.spare_bytes = 8u << 20};
    trm_executor_env larger = {.spec = job.env.spec, .plan = &plan, .memory_bytes = 1u << 30};
    assert_int_equal(trm_task_arena_bytes(&larger), 40u << 20); /* it spills as the smallest executor does */
    larger.is_bundled = true;
    assert_int_equal(trm_task_arena_bytes(&larger), trm_task_arena_bytes_max(&larger));
}

static int read_side(trm_task *task)
{
    return !trm_next(trm_side(task, "x"));
}

static void a_side_input_is_held_to_the_line_limit(void **state)
{
    PROGRAM(JOB("a", .in = {{COUNT_LINES}}, .side = {"x"}, .setup = read_side));
    input("", "a\n");
    input("x=", "long\n");
    job.spec.line_bytes_max = 3;
    fails(TRM_ELIMIT, "raise --line-max");
}

static int refuse_key(trm_task *task, const void *key, size_t len, trm_records *values)
{
    memset((void *)(uintptr_t)key, '#', len);
    return 2;
}

#define X16 "xxxxxxxxxxxxxxxx"
#define MINUS_3 "\xfd\xff\xff\xff\xff\xff\xff\xff"

static void keys_in_messages_are_short_and_printable(void **state)
{
    static const char *const cases[][3] = {
        {"s", "a \033\177\377~", "key 'a \?\?\?~': reduce returned 2"},
        {"s", X16 X16 X16 X16, "key '" X16 X16 X16 X16 "':"},
        {"s", X16 X16 X16 X16 "y", "key '" X16 X16 X16 X16 "…':"},
        {">i", MINUS_3, "key -3:"},
        {"is", MINUS_3 "a", "key -3…:"},
        {"iu", MINUS_3 MINUS_3, "key -3…:"},
    };
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        PROGRAM(JOB("a", .in = {{COUNT_LINES}}, .key = cases[i][0], .reduce = refuse_key));
        input("", cases[i][1]);
        fails(TRM_EKERNEL, cases[i][2]);
    }
}

static int refuse_task(trm_task *task)
{
    return 4;
}

static void setup_and_cleanup_fail_without_a_key(void **state)
{
    static const char *const messages[] = {"setup returned 4", "cleanup returned 4",
                                           "data set 'counts': setup returned 4",
                                           "data set 'counts': cleanup returned 4"};
    for (unsigned i = 0; i < 4; i++) {
        PROGRAM(&counts, JOB("b", .in = {{.from = "counts", .map = i / 2 ? copy_pair : NULL}},
                             .reduce = add_up, .out = {{.value = "u"}}, .setup = i % 2 ? NULL : refuse_task,
                             .cleanup = i % 2 ? refuse_task : NULL));
        input("", "a\n");
        job.spec.skips_max = 1;
        fails(TRM_EKERNEL, "");
        assert_string_equal(job.err.text, messages[i]);
        assert_int_equal(job.report.record, 0);
    }
}

static int emit_other_key(trm_task *task, const void *key, size_t len, trm_records *values)
{
    trm_emit_u64(task, task->reducing ? "ax" : key, task->reducing ? key_bytes : len, 1);
    return 0;
}

static void the_last_combiner_keeps_the_whole_key(void **state)
{
    for (key_bytes = 1; key_bytes <= 2; key_bytes++) {
        PROGRAM(JOB("a", .in = {{COUNT_LINES, .combine = emit_other_key}}));
        input("", "ab\n");
        fails(TRM_EREFUSED, "combine emitted a different key");
    }
}

static int emit_text(trm_task *task, const trm_record *line)
{
    trm_emitf(task, "k", 1, "12345678");
    return 0;
}

static void typed_emits_need_exactly_their_row(void **state)
{
    static const char *const rows[] = {"f", "i", "2u", "us", ""};
    for (unsigned i = 0; i < 10; i++) {
        PROGRAM(JOB("a", .in = {{.map = i % 2 ? emit_text : count_line, .value = rows[i / 2]}}));
        input("", "a\n");
        fails(TRM_EREFUSED, "was called where the value's row is not");
    }
}

static int emit_twice(trm_task *task, const trm_record *line)
{
    trm_emit(task, large, key_bytes, large, value_bytes);
    return count_line(task, line);
}

/* The first pair chooses the fast path. */
static void rows_are_checked_after_the_first_pair(void **state)
{
    static const struct {
        const char *key, *value;
        size_t key_bytes, value_bytes;
    } cases[] = {{"s", "f", 1, 8}, {"s", "2u", 1, 16}, {"", "u", 0, 8}, {"us", "u", 8, 8}};
    for (unsigned i = 0; i < 4; i++) {
        PROGRAM(JOB("a", .key = cases[i].key,
                    .in = {{.map = emit_twice, .value = cases[i].value, .fold = trm_sum}}));
        input("", "a\n");
        key_bytes = cases[i].key_bytes;
        value_bytes = cases[i].value_bytes;
        fails(TRM_EREFUSED, "row");
    }
}

/* ---- Calls from outside a task --------------------------------------------------------------- */

static unsigned call_number;

static void *make_call(void *task)
{
    switch (call_number) {
    case 0:
        trm_emit(task, "k", 1, large, 8);
        break;
    case 1:
        trm_emit_u64(task, "k", 1, 1);
        break;
    case 2:
        trm_emitf(task, "k", 1, "v");
        break;
    case 3:
        trm_emit_to(task, 0, "k", 1, large, 8);
        break;
    case 4:
        trm_side(task, "none");
        break;
    case 5:
        trm_add(task, 0, 1);
        break;
    case 6:
        trm_header(task, 0);
        break;
    case 7:
        trm_fail(task, "no");
        break;
    }
    return NULL;
}

static bool ends_a_child(trm_task *task, unsigned calls)
{
    for (call_number = 0; call_number < calls; call_number++) {
        int how;
        pid_t child = fork();
        if (child == 0)
            _exit(make_call(task) != NULL);
        if (waitpid(child, &how, 0) != child || WEXITSTATUS(how) != TRM_EXIT_EMIT_AFTER_END)
            return false;
    }
    return true;
}

static int call_in_children(trm_task *task, const trm_record *line)
{
    count_line(task, line);
    return !ends_a_child(task, 8);
}

static void calls_in_a_child_or_after_the_task_end_the_process(void **state)
{
    PROGRAM(JOB("a", .in = {{.map = call_in_children, .value = "u", .fold = trm_sum}}, .totals = {"t"}));
    input("", "a\n");
    assert_int_equal(whole_job_open(&job), TRM_OK);
    assert_int_equal(whole_job_order(&job, TRM_STAGE_MAP, 0), TRM_OK);
    assert_true(ends_a_child(&job.env.attempt->task, 5));
}

/* ---- Reports --------------------------------------------------------------------------------- */

static unsigned total_number;

static int add_extremes(trm_task *task, const trm_record *line)
{
    static const double amounts[] = {DBL_MAX, DBL_MAX, 1, -DBL_MAX, 1e-300, -DBL_MAX, -1e-300};
    for (unsigned i = 0; i < 7; i++)
        trm_add(task, total_number, amounts[i]);
    return 0;
}

static void each_job_adds_to_its_own_totals(void **state)
{
    static char names[TRM_TOTALS_MAX][4];
    trm_job first = {WHOLE_JOB("a"), .in = {{COUNT_LINES}}};
    for (unsigned i = 0; i < 62; i++) {
        sprintf(names[i], "t%u", i);
        first.totals[i] = names[i];
    }
    for (total_number = 0; total_number < 3; total_number++) {
        PROGRAM(&first,
                JOB("b", .in = {{.map = add_extremes}}, .totals = {"x", "y"}, .out = {{.file = "b"}}));
        input("", "a\nb\nc\n");
        job.spec.split_bytes = 2;
        fails(total_number < 2 ? TRM_OK : TRM_EREFUSED, "");
        for (unsigned i = 0; i < TRM_TOTALS_MAX; i++)
            assert_true(trm_total_round(&job.totals[i]) == (i == 62 + total_number ? 3 : 0));
    }
}

static void counters_are_exact(void **state)
{
    PROGRAM(JOB("a", .in = {{COUNT_LINES, .combine = add_up}}));
    input("", "a\tb\nc\nc\nc\nc\n");
    job.spec.split_bytes = 8;
    succeeds();
    assert_int_equal(COUNTED(MAP_RECORDS_OUT), 5);
    assert_int_equal(COUNTED(MAP_BYTES_OUT), 47);
    assert_int_equal(COUNTED(COMBINE_RECORDS_OUT), 3);
    assert_int_equal(COUNTED(SPILLS), 2);
    assert_int_equal(COUNTED(PAIRS_ESCAPED), 1);
    assert_int_equal(COUNTED(OUTPUT_BYTES), 11);
    assert_int_equal(job.report.output[0].crc, trm_crc32c(0, "a\\tb\t1\nc\t4\n", 11));
    PROGRAM(JOB("a", .in = {{COUNT_LINES}}));
    input("", "abc\nd\n");
    succeeds();
    assert_int_equal(COUNTED(MAP_BYTES_OUT), 20);
}

static unsigned hot_values, other_keys;

static int emit_skewed(trm_task *task, const trm_record *line)
{
    for (unsigned i = 0; i < hot_values; i++)
        trm_emit_u64(task, "hot", 3, 1);
    for (unsigned i = 0; i < other_keys; i++)
        trm_emit_u64(task, &i, sizeof i, 1);
    return 0;
}

static void a_hot_key_is_reported(void **state)
{
    static const unsigned cases[][3] = {{999, 1, 0}, {1000, 7000, 1000}, {1000, 7008, 0}};
    for (unsigned i = 0; i < 3; i++) {
        PROGRAM(
            JOB("a", .in = {{.map = emit_skewed, .value = "u"}}, .reduce = add_up, .out = {{.value = "u"}}));
        input("", "a\n");
        hot_values = cases[i][0];
        other_keys = cases[i][1];
        succeeds();
        assert_int_equal(job.report.effort.key_records, cases[i][2]);
        assert_string_equal(job.report.effort.key, cases[i][2] ? "'hot'" : "");
        assert_int_equal(whole_job_order(&job, TRM_STAGE_MAP, 0), TRM_OK);
        assert_int_equal(job.report.effort.key_records, 0);
    }
}

static void note_board(uint32_t task)
{
    if (task)
        note("%s%u%c ", trm_stage_kind_name(job.board.kind), job.board.number,
             job.board.bytes_in ? '+' : '-');
    job.board.bytes_in = 0;
}

static void every_kind_of_task_shows_progress(void **state)
{
    PROGRAM(JOB("a", .in = {{.map = emit_skewed, .value = "u"}}, .out = {{.to = "d"}}),
            JOB("b", .in = {{.from = "d", .map = copy_pair, .value = "u", .fold = trm_sum}}));
    input("", "a\n");
    hot_values = other_keys = 1000;
    job.before = note_board;
    job.spec.compress = TRM_COMPRESS_ZLIB;
    succeeds();
    note_board(4);
    assert_string_equal(notes, "map0+ reduce0+ map1+ reduce1+ ");
    assert_in_range(COUNTED(RUN_BYTES_STORED), 1, COUNTED(RUN_BYTES_RAW) / 2);
    assert_int_equal(COUNTED(SHUFFLE_LOCAL_BYTES), COUNTED(RUN_BYTES_STORED));
}

static void merge_passes_combine_and_are_counted(void **state)
{
    PROGRAM(JOB("a", .in = {{.map = emit_skewed, .value = "u", .combine = add_up, .input = TRM_NONE}}));
    hot_values = 0;
    other_keys = 6000;
    job.spec.tasks = 50;
    succeeds();
    assert_true(COUNTED(MERGE_PASSES) > 0);
    assert_in_range(COUNTED(MERGE_BYTES), 1, COUNTED(RUN_BYTES_STORED) / 8);
}

static int emit_to_data(trm_task *task, const void *key, size_t len, trm_records *values)
{
    for (uint64_t i = 1; i <= 6; i++)
        trm_emit_to(task, i % 2, key, len, &i, sizeof i);
    return 0;
}

static void a_data_set_is_stored_folded_if_all_readers_fold(void **state)
{
    PROGRAM(JOB("a", .in = {{COUNT_LINES}}, .reduce = emit_to_data,
                .out = {{.to = "even", .value = "u"}, {.to = "odd", .value = "u"}}),
            JOB("b", .in = {{.from = "even"}, {.from = "odd", .fold = trm_max}}, .reduce = add_up,
                .out = {{.value = "u"}}));
    input("", "a\n");
    succeeds();
    expect_part(0, 0, "a\t17\n");
    assert_int_equal(job.report.counters.value[TRM_COUNTER_REDUCE_RECORDS_IN], 4);
}

static void skipped_records_of_different_tasks_are_all_kept(void **state)
{
    PROGRAM(JOB("a", .in = {{COUNT_LINES}, {.from = "x", COUNT_LINES}}, .sorted = true));
    input("", "a\n");
    input("x=", "\n");
    job.spec.partitions = 2;
    job.records = (trm_order){.skips_count = 1};
    succeeds();
    for (unsigned i = 0; i < 2; i++)
        assert_int_equal(access(temp_tree_name(&tree, "state/skipped/map-%05u.record-0", i), F_OK), 0);
}

static bool all_are_remote(const trm_executor_env *env, uint32_t partition)
{
    return true;
}

static void add_a_host(uint32_t task)
{
    job.env.host_count = 2;
    job.env.partition_is_remote = all_are_remote;
}

static void auto_compresses_for_the_link_that_the_rank_has_measured(void **state)
{
    static char text[1000 * 1000 + 1];
    uint64_t stored[2];
    for (size_t i = 0; i < 1000; i++)
        snprintf(text + i * 1000, 1001, "%0999zu\n", i);
    for (unsigned is_slow = 0; is_slow < 2; is_slow++) {
        PROGRAM(JOB("a", .in = {{COUNT_LINES, .fold = trm_sum}}));
        input("", text);
        job.spec.compress = TRM_COMPRESS_AUTO;
        job.before = add_a_host;
        job.board.link_bytes_s = is_slow ? 1 : 1ull << 50;
        succeeds();
        stored[is_slow] = COUNTED(RUN_BYTES_STORED);
    }
    assert_in_range(stored[1], 1, stored[0] / 2);
}

/* ---- Samples --------------------------------------------------------------------------------- */

static unsigned records_seen;

static int count_seen(trm_task *task, const trm_record *line)
{
    records_seen++;
    return count_line(task, line);
}

/* Records of several lines cannot be read in places, so only the bounds end the sample. */
static void a_sample_reads_little(void **state)
{
    static const unsigned cases[][2] = {{8, 4096}, {1024, 1024}}; /* bytes of a line, lines read */
    static char text[(2u << 20) + 1];
    for (unsigned i = 0; i < 2; i++) {
        PROGRAM(JOB("a", .in = {{.map = count_seen, .value = "u", .lines = 1}}, .sorted = true));
        for (size_t at = 1; at < sizeof text; at++)
            text[at - 1] = at % cases[i][0] ? 'x' : '\n';
        input("", text);
        job.spec.partitions = 2;
        job.spec.split_bytes = sizeof text;
        job.spec.skips_max = 1;
        records_seen = 0;
        assert_int_equal(whole_job_open(&job), TRM_OK);
        assert_int_equal(whole_job_sample(&job), TRM_OK);
        assert_int_equal(records_seen, cases[i][1]);
        assert_int_equal(COUNTED(MAP_RECORDS_IN), 0);
    }
}

static void a_full_sample_stays_evenly_spaced(void **state)
{
    static const size_t lengths[] = {8, 100, 101, 102, TRM_KEY_BYTES_MAX};
    trm_key_sample sample = {.stride = 0};
    for (unsigned i = 0; i < 5; i++) {
        trm_reader in;
        uint64_t next = 0;
        trm_key_sample_reset(&sample);
        for (uint64_t key = 0; key < 20001; key++)
            trm_key_sample_add(&sample, memcpy(large, &key, 8), lengths[i]);
        assert_in_range(sample.keys.len, 31u << 10, 64u << 10);
        trm_reader_init(&in, sample.keys.data, sample.keys.len);
        for (size_t len; trm_reader_left(&in); next += sample.stride)
            assert_int_equal(trm_load_u64(trm_get_blob(&in, 512, &len)), next);
        assert_true(next >= 20001);
    }
    trm_writer_close(&sample.keys);
}

static int emit_offset(trm_task *task, const trm_record *line)
{
    trm_emit(task, line->data, line->len, &line->offset, 8);
    return 0;
}

static void split_points_are_whole_keys_of_all_sources(void **state)
{
    for (unsigned empty = 0; empty < 2; empty++) {
        PROGRAM(JOB("a", .in = {{COUNT_LINES}}), JOB("b",
                                                     .in = {{.from = "x", .map = emit_offset, .value = "<u"},
                                                            {.from = "y", .map = emit_offset, .value = "<u"}},
                                                     .sorted = true, .out = {{.file = "b"}}));
        input("", "z\nz\nz\n");
        input("x=", empty ? "" : "d\nc\n");
        input("y=", empty ? "" : "b\na\nb\nb\n");
        job.spec.partitions = 3;
        succeeds();
        expect_part(1, 0, empty ? "" : "a\t2\n");
        expect_part(1, 1, empty ? "" : "b\t0\nb\t4\nb\t6\n");
        expect_part(1, 2, empty ? "" : "c\t2\nd\t0\n");
    }
}

static int emit_around(trm_task *task)
{
    if (task->reducing)
        trm_emit_u64(task, "end", 3, 0);
    return 0;
}

static void cleanup_may_emit_after_the_last_combiner(void **state)
{
    PROGRAM(JOB("a", .in = {{COUNT_LINES, .combine = add_up}}, .cleanup = emit_around));
    input("", "a\na\n");
    strcpy(job.spec.warnings.allowed, "emit-in-reduce,");
    succeeds();
    expect_part(0, 0, "a\t2\nend\t0\n");
}

static void a_trial_run_reports_only_its_outcome(void **state)
{
    PROGRAM(JOB("a", .in = {{.map = add_extremes}}, .totals = {"t"}));
    input("", "a\n");
    job.records = (trm_order){.probe = true, .end = 1};
    total_number = 0;
    succeeds();
    assert_true(COUNTED(MAP_RECORDS_IN) == 1 && !job.report.totals_len);
    total_number = 1;
    assert_int_equal(whole_job_attempt(&job, 0), TRM_EREFUSED);
}

/* Stores the value as 0.4.0 did, but only its first `value_bytes`. */
static void cut_side_file(uint32_t task)
{
    trm_value value;
    if (task != 3)
        return;
    assert_true(trm_values_find(&job.calls.values, trm_side_key(1, 0), &value));
    assert_int_equal(trm_fs_write_whole(trm_fs_posix(), temp_tree_name(&tree, "state/side-1.0"), value.bytes,
                                        value_bytes, 0, NULL),
                     TRM_OK);
    trm_values_close(&job.calls.values);
}

static void a_truncated_side_file_is_noticed(void **state)
{
    for (value_bytes = 0; value_bytes < 40; value_bytes += 4) {
        PROGRAM(JOB("a", .in = {{COUNT_LINES}}, .out = {{.to = "x"}}),
                JOB("b", .in = {{COUNT_LINES}}, .side = {"x"}, .setup = read_side));
        input("", "a\n");
        job.before = cut_side_file;
        fails(TRM_ECORRUPT, "side-1.0 is damaged");
    }
}

/* A truncated path could name another file. */
static void try_long_paths(uint32_t task)
{
    static char path[TRM_FS_PATH_BYTES_MAX - 4];
    const trm_spec spec = job.spec;
    strcpy(path, tree.path);
    memset(path + strlen(path), '/', sizeof path - 1 - strlen(path));
    job.spec.output_dir = job.spec.state_dir = path;
    for (unsigned store = 0; store < 2; store++) {
        bool writes_run = job.stages.at[trm_stages_find(&job.stages, task)].partitions ||
                          trm_stages_has(&job.stages, task, TRM_STAGE_SIDE);
        job.env.run_store = store ? path : job.run_store;
        assert_int_equal(whole_job_attempt(&job, task) == TRM_OK, writes_run && !store);
        assert_true(job.status == TRM_OK || strstr(job.err.text, "too long") || job.status == TRM_EOUTPUT);
    }
    job.env.run_store = job.run_store;
    job.spec = spec;
}

static void paths_that_are_too_long_are_refused(void **state)
{
    PROGRAM(JOB("a", .in = {{COUNT_LINES}}, .out = {{.to = "x"}}, .sorted = true),
            JOB("b", .in = {{COUNT_LINES}}, .side = {"x"}));
    input("", "a\nb\n");
    job.spec.partitions = 2;
    job.before = try_long_paths;
    succeeds();
}

static int fork_and_return(trm_task *task, const trm_record *line)
{
    int ended;
    pid_t child = fork();
    return child && (waitpid(child, &ended, 0) != child || WEXITSTATUS(ended) != TRM_EXIT_EMIT_AFTER_END);
}

static void a_child_that_returns_from_the_last_map_is_ended(void **state)
{
    pid_t self = getpid();
    PROGRAM(JOB("a", .in = {{.map = fork_and_return}}));
    input("", "a\n");
    trm_status status = whole_job_run(&job);
    if (getpid() != self)
        _exit(0);
    assert_int_equal(status, TRM_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        PROGRAM_TEST(tasks_and_records_are_numbered_within_their_job),
        PROGRAM_TEST(a_pair_stays_valid_while_its_map_spills),
        PROGRAM_TEST(one_group_beside_a_job_with_partitions),
        PROGRAM_TEST(a_header_is_that_of_the_current_or_the_first_file),
        PROGRAM_TEST(each_file_begins_with_its_header),
        PROGRAM_TEST(an_empty_result_of_any_job_has_its_header),
        PROGRAM_TEST(a_header_that_fails_fails_an_empty_result),
        PROGRAM_TEST(one_empty_compressed_file_is_valid),
        PROGRAM_TEST(side_inputs_are_found_by_name),
        PROGRAM_TEST(a_side_input_has_a_limit),
        PROGRAM_TEST(pairs_of_a_reduce_are_held_to_their_limits),
        PROGRAM_TEST(a_value_that_a_map_accepts_can_be_reduced),
        PROGRAM_TEST(an_executor_divides_its_memory),
        PROGRAM_TEST(a_side_input_is_held_to_the_line_limit),
        PROGRAM_TEST(keys_in_messages_are_short_and_printable),
        PROGRAM_TEST(setup_and_cleanup_fail_without_a_key),
        PROGRAM_TEST(the_last_combiner_keeps_the_whole_key),
        PROGRAM_TEST(typed_emits_need_exactly_their_row),
        PROGRAM_TEST(rows_are_checked_after_the_first_pair),
        PROGRAM_TEST(calls_in_a_child_or_after_the_task_end_the_process),
        PROGRAM_TEST(each_job_adds_to_its_own_totals),
        PROGRAM_TEST(counters_are_exact),
        PROGRAM_TEST(a_hot_key_is_reported),
        PROGRAM_TEST(every_kind_of_task_shows_progress),
        PROGRAM_TEST(merge_passes_combine_and_are_counted),
        PROGRAM_TEST(a_data_set_is_stored_folded_if_all_readers_fold),
        PROGRAM_TEST(skipped_records_of_different_tasks_are_all_kept),
        PROGRAM_TEST(auto_compresses_for_the_link_that_the_rank_has_measured),
        PROGRAM_TEST(a_sample_reads_little),
        PROGRAM_TEST(a_full_sample_stays_evenly_spaced),
        PROGRAM_TEST(split_points_are_whole_keys_of_all_sources),
        PROGRAM_TEST(cleanup_may_emit_after_the_last_combiner),
        PROGRAM_TEST(a_trial_run_reports_only_its_outcome),
        PROGRAM_TEST(a_truncated_side_file_is_noticed),
        PROGRAM_TEST(paths_that_are_too_long_are_refused),
        PROGRAM_TEST(a_child_that_returns_from_the_last_map_is_ended),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
