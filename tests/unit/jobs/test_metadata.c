/* jobs/model/shape and jobs/model/metadata: what a description says, what it may not say, and the encoding.
 */
#include "jobs/model/metadata.h"

#include "tests/support/draw.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <stdio.h>
#include <string.h>

static int map(trm_task *task, const trm_record *record)
{
    return 0;
}
static int reduce(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    return 0;
}
static int other(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    return 1;
}
static void fold(void *into, const void *value) {}

#define NAMED(text, ...)                                                                                     \
    {                                                                                                        \
        .abi = TRM_ABI, .bytes = sizeof(trm_job), .name = text, __VA_ARGS__                                  \
    }
#define JOB(...) NAMED("t", __VA_ARGS__)
#define MAP                                                                                                  \
    {                                                                                                        \
        {                                                                                                    \
            .map = map                                                                                       \
        }                                                                                                    \
    }

/* What the loader asks, in its order. */
static trm_status read_job(const trm_job *job, trm_shape *shape, trm_metadata *metadata, trm_err *err)
{
    err->text[0] = 0;
    trm_status status = trm_job_check_version(job, err);
    if (status == TRM_OK)
        status = trm_shape_of(shape, job, NULL, err);
    trm_metadata read = {0};
    if (status == TRM_OK)
        status = trm_metadata_add(&read, job, shape, err);
    if (status == TRM_OK)
        *metadata = read;
    return status;
}

static void read_good(const trm_job *job, trm_shape *shape, trm_metadata *metadata)
{
    trm_err err;
    if (read_job(job, shape, metadata, &err) != TRM_OK)
        fail_msg("%s", err.text);
}

static void expect_row(const trm_row *row, const char *text)
{
    trm_row wanted;
    trm_err err;
    assert_int_equal(trm_row_parse(&wanted, text, &err), TRM_OK);
    assert_true(trm_row_same(row, &wanted));
}

/* ---- Facts ------------------------------------------------------------------------------- */

static void the_least_that_a_job_says(void **state)
{
    const trm_job job = JOB(.in = MAP);
    trm_shape shape;
    trm_metadata metadata;
    read_good(&job, &shape, &metadata);
    assert_true(shape.sources == 1 && shape.outputs == 1 && shape.map_only);
    expect_row(&shape.key, "s");
    expect_row(&shape.value[0], "s");
    expect_row(&shape.out_key[0], "s");
    expect_row(&shape.out_value[0], "s");
    assert_string_equal(metadata.name, "t");
    assert_true(metadata.sources_count == 1 && metadata.outputs_count == 1 && !metadata.sides_count &&
                !metadata.totals_count);
    assert_string_equal(metadata.source[0].from, "");
    assert_int_equal(metadata.source[0].form.form, TRM_FORM_LINE);
    assert_true(metadata.map_only && !metadata.folds && !metadata.sorted && !metadata.one_group);
}

static void all_that_a_job_says(void **state)
{
    const trm_job job =
        JOB(.in = {{.from = "users", .map = map, .value = "<is", .lines = 4},
                   {.map = map, .value = "2f", .fold = fold, .bytes = 100},
                   {.from = "logs", .map = map, .begin = ">>"},
                   {.from = "d", .map = map, .input = TRM_BLOCK}},
            .out = {{.file = "known", .key = "u"}, {.file = "un-known.2", .value = "", .format = TRM_RAW}},
            .side = {"stop", "more"}, .totals = {"lines", "Ärger"}, .key = ">us", .reduce = reduce,
            .sorted = true);
    trm_shape shape;
    trm_metadata metadata;
    read_good(&job, &shape, &metadata);
    assert_true(shape.sources == 4 && shape.outputs == 2 && !shape.map_only);
    expect_row(&shape.key, ">us");
    expect_row(&shape.value[0], "<is");
    expect_row(&shape.value[1], "2f");
    expect_row(&shape.value[2], "s");
    expect_row(&shape.out_key[0], "u");
    expect_row(&shape.out_value[0], "s");
    expect_row(&shape.out_key[1], ">us");
    expect_row(&shape.out_value[1], "");
    static const trm_record_form forms[] = {{TRM_FORM_LINES, 4, ""},
                                            {TRM_FORM_BYTES, 100, ""},
                                            {TRM_FORM_BEGIN, 0, ">>"},
                                            {TRM_FORM_BLOCK, 0, ""}};
    static const char *const from[] = {"users", "", "logs", "d"};
    assert_int_equal(metadata.sources_count, 4);
    for (unsigned i = 0; i < 4; i++) {
        assert_string_equal(metadata.source[i].from, from[i]);
        assert_memory_equal(&metadata.source[i].form, &forms[i], sizeof forms[i]);
    }
    assert_int_equal(metadata.sides_count, 2);
    assert_string_equal(metadata.side[1], "more");
    assert_int_equal(metadata.outputs_count, 2);
    assert_string_equal(metadata.output[1], "un-known.2");
    assert_int_equal(metadata.totals_count, 2);
    assert_string_equal(metadata.totals[1], "Ärger");
    assert_true(!metadata.map_only && !metadata.folds && metadata.sorted && !metadata.one_group);
}

/* What a job without a reduce writes, and whether there is a shuffle. */
static void what_follows_from_what_is_missing(void **state)
{
    static const struct {
        trm_job job;
        bool map_only, folds, one_group;
        const char *value;
    } cases[] = {{JOB(.in = {{.map = map, .value = "fu"}}), true, false, false, "fu"},
                 {JOB(.in = {{.map = map, .value = "u", .fold = trm_sum}}), false, true, false, "u"},
                 {JOB(.in = {{.map = map, .value = "u", .combine = reduce}}), false, false, false, "u"},
                 {JOB(.in = {{.map = map, .value = "u"}}, .sorted = true), false, false, false, "u"},
                 {JOB(.in = {{.map = map, .value = "u"}}, .key = ""), true, false, true, "u"},
                 {JOB(.in = {{.map = map, .value = "u", .fold = trm_sum}}, .reduce = reduce, .key = ""),
                  false, true, true, "s"},
                 {JOB(.in = {{.map = map, .value = "u", .fold = trm_sum}, {.from = "b", .map = map}},
                      .reduce = reduce),
                  false, false, false, "s"}};
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        trm_shape shape;
        trm_metadata metadata;
        read_good(&cases[i].job, &shape, &metadata);
        if (metadata.map_only != cases[i].map_only || metadata.folds != cases[i].folds ||
            metadata.one_group != cases[i].one_group)
            fail_msg("case %u: map only %d, folds %d, one group %d", i, metadata.map_only, metadata.folds,
                     metadata.one_group);
        assert_int_equal(shape.map_only, metadata.map_only);
        expect_row(&shape.out_value[0], cases[i].value);
    }
    const trm_job two = JOB(.in = {{.map = map, .value = "u"}}, .out = {{.file = "a"}, {.file = "b"}});
    trm_shape shape;
    trm_metadata metadata;
    read_good(&two, &shape, &metadata);
    expect_row(&shape.out_value[0], "u");
    expect_row(&shape.out_value[1], "s"); /* by trm_emit_to alone */
}

/* ---- Mistakes ------------------------------------------------------------------------------ */

#define NAME63 "0123456789012345678901234567890123456789012345678901234567890ab"
#define FORMS                                                                                                \
    "job 't': source 0: .lines may be up to 1048576, .bytes up to 1073741824, and .begin must have 1 to 63 " \
    "bytes of "                                                                                              \
    "one line, .end no more"

typedef struct mistake {
    trm_job job;
    const char *sentence;
} mistake;

static void expect_refusals(const mistake *cases, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        trm_shape shape = {.sources = 77};
        trm_metadata metadata = {.sources_count = 77};
        trm_err err;
        if (read_job(&cases[i].job, &shape, &metadata, &err) != TRM_EJOB)
            fail_msg("it is accepted, and not: %s", cases[i].sentence);
        assert_string_equal(err.text, cases[i].sentence);
        assert_int_equal(metadata.sources_count, 77);
    }
}

static void other_versions_and_names(void **state)
{
    const mistake cases[] = {
        {{.abi = 1, .bytes = 4, .name = "t", .in = MAP},
         "the job was compiled with another trireme.h (interface 1, 4 bytes; this is interface 2, 2752 "
         "bytes): compile it "
         "again"},
        {{.abi = TRM_ABI, .bytes = sizeof(trm_job), .in = MAP},
         "the job needs a name of 1 to 63 characters without spaces"},
        {NAMED("", .in = MAP), "the job needs a name of 1 to 63 characters without spaces"},
        {NAMED(NAME63 "c", .in = MAP), "the job needs a name of 1 to 63 characters without spaces"},
        {NAMED("two words", .in = MAP), "the job needs a name of 1 to 63 characters without spaces"},
    };
    assert_int_equal(sizeof(trm_job), 2752);
    expect_refusals(cases, sizeof cases / sizeof cases[0]);
    const trm_job longest = NAMED(NAME63, .in = MAP);
    trm_shape shape;
    trm_metadata metadata;
    read_good(&longest, &shape, &metadata);
    assert_string_equal(metadata.name, NAME63);
}

static void rows_and_folds_that_cannot_be(void **state)
{
    const mistake cases[] = {
        {JOB(.reduce = reduce), "job 't' has no source: .in = {{.map = …}}"},
        {JOB(.in = {{.from = "a"}}),
         "job 't': source 0 has no map, and no job of this program writes a data set 'a'"},
        {JOB(.in = {[1] = {.map = map}}), "job 't': source 0 has no map"},
        {JOB(.in = MAP, .key = "su"),
         "job 't': its key: the row \"su\" has a field after 's', which must be last"},
        {JOB(.in = MAP, .key = "8193u"), "job 't': a key of 8193 numbers exceeds the limit of 65536 bytes"},
        {JOB(.in = {{.map = map, .value = "0u"}}),
         "job 't': the value of source 0: the row \"0u\" has a count that is out of range"},
        {JOB(.in = {{.map = map, .value = "u", .fold = fold, .combine = reduce}}),
         "job 't': source 0 has a fold and a combine: choose one"},
#define FOLD                                                                                                 \
    "job 't': source 0 has a fold, so its .value must be a row of numbers without marks, such as "           \
    "\"u\", \"100f\" or \"*f\""
        {JOB(.in = {{.map = map, .fold = fold}}), FOLD},
        {JOB(.in = {{.map = map, .fold = fold, .value = ""}}), FOLD},
        {JOB(.in = {{.map = map, .fold = fold, .value = "us"}}), FOLD},
        {JOB(.in = {{.map = map, .fold = fold, .value = "<u"}}), FOLD},
        {JOB(.in = {{.map = map, .fold = fold, .value = "<u*f"}}), FOLD},
        {JOB(.key = "*u", .in = {{.map = map}}),
         "job 't': only a value's row may have '*': give the key's numbers a count"},
        {JOB(.in = {{.map = map, .value = "*fu"}}),
         "job 't': the value of source 0: the row \"*fu\" may have '*' only at its end, as *u, *i or *f"},
#define ALIKE                                                                                                \
    "job 't' has no reduce, so all its sources must have the same .value, .fold and .combine; source 1 "     \
    "differs"
        {JOB(.in = {{.map = map}, {.from = "b", .map = map, .value = "u"}}), ALIKE},
        {JOB(.in = {{.map = map, .value = "u", .fold = fold}, {.from = "b", .map = map, .value = "u"}}),
         ALIKE},
        {JOB(.in = {{.map = map, .combine = reduce}, {.from = "b", .map = map, .combine = other}}), ALIKE},
#define ORDER(a, b)                                                                                          \
    "job 't': sources " #a " and " #b " mark different numbers of their values, but a key's values arrive "  \
    "in one order: mark the same, or those of one source only"
        {JOB(.in = {{.map = map, .value = "<us"}, {.from = "b", .map = map, .value = ">us"}},
             .reduce = reduce),
         ORDER(0, 1)},
        {JOB(.in = {{.map = map},
                    {.from = "b", .map = map, .value = "<u"},
                    {.from = "c", .map = map, .value = "<2u"}},
             .reduce = reduce),
         ORDER(1, 2)},
    };
    expect_refusals(cases, sizeof cases / sizeof cases[0]);
    const trm_job most = JOB(.in = {{.map = map, .fold = fold, .value = "32u"}}, .key = "8192u");
    trm_shape shape;
    trm_metadata metadata;
    read_good(&most, &shape, &metadata);
    const trm_job marked = JOB(.in = {{.map = map, .value = "<us"},
                                      {.from = "b", .map = map},
                                      {.from = "c", .map = map, .value = "<ui"}},
                               .reduce = reduce);
    read_good(&marked, &shape, &metadata);
}

static void outputs_that_cannot_be(void **state)
{
#define NO_DIRECTORY(name)                                                                                   \
    "job 't': output 0: .file names a directory with letters, digits, '_', '-' and '.', "                    \
    "which begins with a letter or a digit, and not with \"part-\": not '" name "'"
    const mistake cases[] = {
        {JOB(.in = MAP, .out = {{.format = 7}}), "job 't': output 0: there is no format 7"},
        {JOB(.in = MAP, .out = {{.file = ""}}), NO_DIRECTORY("")},
        {JOB(.in = MAP, .out = {{.file = "a/b"}}), NO_DIRECTORY("a/b")},
        {JOB(.in = MAP, .out = {{.file = ".."}}), NO_DIRECTORY("..")},
        {JOB(.in = MAP, .out = {{.file = "_SUCCESS"}}), NO_DIRECTORY("_SUCCESS")},
        {JOB(.in = MAP, .out = {{.file = "part-00000"}}), NO_DIRECTORY("part-00000")},
        {JOB(.in = MAP, .out = {{.file = NAME63 "c"}}), NO_DIRECTORY(NAME63 "c")},
        {JOB(.in = MAP, .out = {{.file = "a"}, {.file = "b"}, {.file = "a"}}),
         "job 't': outputs 0 and 2 need different names: .file = …"},
        {JOB(.in = MAP, .out = {{.file = "a"}, [2] = {.format = TRM_RAW}}),
         "job 't': outputs 1 and 2 need different names: .file = …"},
        {JOB(.in = MAP, .reduce = reduce, .out = {{.key = "x"}}),
         "job 't': the key of output 0: the row \"x\" must consist of u, i, f (numbers, each with an "
         "optional count in front) and s (bytes; last)"},
        {JOB(.in = MAP, .reduce = reduce, .out = {{.file = "a"}, {.value = "ss"}}),
         "job 't': the value of output 1: the row \"ss\" has a field after 's', which must be last"},
#define AS_THEY_ARE                                                                                          \
    "job 't' has no reduce, so output 0 gets the pairs as they are: leave out its .key and .value"
        {JOB(.in = MAP, .out = {{.key = "u"}}), AS_THEY_ARE},
        {JOB(.in = {{.map = map, .value = "u", .fold = trm_sum}}, .out = {{.value = "s"}}), AS_THEY_ARE},
    };
    expect_refusals(cases, sizeof cases / sizeof cases[0]);
}

static void records_that_cannot_be(void **state)
{
#define ONE_OF "job 't': source 0 must have one of .input, .lines, .bytes, .begin and .end"
#define ALONE "job 't': a source of TRM_NONE must have no name, and the job's other sources must be data sets"
    const mistake cases[] = {
        {JOB(.in = {{.map = map, .lines = 2, .bytes = 3}}), ONE_OF},
        {JOB(.in = {{.map = map, .input = TRM_BLOCK, .begin = ">"}}), ONE_OF},
        {JOB(.in = {{.map = map, .input = TRM_CSV, .lines = 2}}), ONE_OF},
        {JOB(.in = {{.map = map, .input = (trm_input)(TRM_FASTQ + 1)}}), ONE_OF},
        {JOB(.in = {{.map = map, .input = (trm_input)-1}}), ONE_OF},
        {JOB(.in = {{.map = map, .lines = (1u << 20) + 1}}), FORMS},
        {JOB(.in = {{.map = map, .bytes = (1u << 30) + 1}}), FORMS},
        {JOB(.in = {{.map = map, .bytes = (1ull << 32) + 1}}), FORMS},
        {JOB(.in = {{.map = map, .begin = ""}}), FORMS},
        {JOB(.in = {{.map = map, .end = NAME63 "c"}}), FORMS},
        {JOB(.in = {{.map = map, .begin = "a", .end = "b"}}), ONE_OF},
        {JOB(.in = {{.map = map, .begin = "a\nb"}}), FORMS},
        {JOB(.in = {{.map = map, .begin = NAME63 "c"}}), FORMS},
        {JOB(.in = {{.map = map, .input = TRM_NONE}, {.from = "b", .map = map}}), ALONE},
        {JOB(.in = {{.map = map, .from = "b"}, {.map = map, .input = TRM_NONE}}), ALONE},
        {JOB(.in = {{.from = "a", .map = map, .input = TRM_NONE}}), ALONE},
    };
    expect_refusals(cases, sizeof cases / sizeof cases[0]);
    static const trm_source good[] = {
        {.map = map, .lines = 1u << 20}, {.map = map, .bytes = 1u << 30}, {.map = map, .begin = NAME63}};
    for (unsigned i = 0; i < 3; i++) {
        trm_job job = JOB(.reduce = reduce);
        trm_shape shape;
        trm_metadata metadata;
        job.in[0] = good[i];
        read_good(&job, &shape, &metadata);
    }
}

static void names_that_cannot_be(void **state)
{
#define NO_INPUT(name)                                                                                       \
    "job 't': an input name may contain only letters, digits, '_', '-' and '.', not '" name "'"
#define NO_TOTAL "job 't': the name of total 1 must have 1 to 47 characters without spaces"
    const mistake cases[] = {
        {JOB(.in = {{.from = "a=b", .map = map}}), NO_INPUT("a=b")},
        {JOB(.in = {{.from = "", .map = map}}), NO_INPUT("")},
        {JOB(.in = {{.from = NAME63 "c", .map = map}}), NO_INPUT(NAME63 "c")},
        {JOB(.in = MAP, .side = {"@list"}), NO_INPUT("@list")},
        {JOB(.in = {{.map = map}, {.map = map}}),
         "job 't': only one source may be without a name: .from = \"…\""},
        {JOB(.in = {{.from = "a", .map = map}, {.from = "a", .map = map}}),
         "job 't': there are two inputs 'a'"},
        {JOB(.in = {{.from = "a", .map = map}}, .side = {"a"}), "job 't': there are two inputs 'a'"},
        {JOB(.in = MAP, .side = {"a", "b", "a"}), "job 't': there are two inputs 'a'"},
        {JOB(.in = MAP, .side = {[2] = "c"}), "job 't': .side[1] has no name, and .side[2] has one"},
        {JOB(.in = MAP, .totals = {"a", "b c"}), NO_TOTAL},
        {JOB(.in = MAP, .totals = {"a", ""}), NO_TOTAL},
        {JOB(.in = MAP, .totals = {"a", "012345678901234567890123456789012345678901234567"}), NO_TOTAL},
        {JOB(.in = MAP, .totals = {"a", "b", "a"}), "job 't': there are two totals 'a'"},
        {JOB(.in = MAP, .totals = {"a", "spills"}),
         "job 't': a total cannot be called 'spills': every job has a counter of that name"},
        {JOB(.in = MAP, .totals = {"a", [63] = "b"}),
         "job 't': .totals[62] has no name, and .totals[63] has one"},
        {JOB(.in = MAP, .out = {{.reserved = {[6] = "x"}}}), "job 't': the reserved words must be zero"},
    };
    expect_refusals(cases, sizeof cases / sizeof cases[0]);
}

/* ---- Bytes ---------------------------------------------------------------------------------- */

static void encode(const trm_metadata *metadata, trm_writer *out)
{
    trm_writer_reset(out);
    trm_metadata_encode(metadata, out);
    assert_true(trm_writer_ok(out));
}

static bool decode(trm_metadata *metadata, const uint8_t *bytes, size_t len)
{
    trm_reader reader;
    trm_reader_init(&reader, bytes, len);
    trm_metadata_decode(metadata, &reader);
    return trm_reader_done(&reader);
}

static void full_metadata(trm_metadata *metadata)
{
    const trm_job job =
        JOB(.in = {{.from = "a", .map = map, .lines = 4}, {.from = "b", .map = map, .begin = "@"}},
            .out = {{.file = "x"}, {.file = "y"}}, .side = {"c", "d"}, .totals = {"e", "f"},
            .reduce = reduce);
    trm_shape shape;
    read_good(&job, &shape, metadata);
    metadata->params_hash = 0x0123456789abcdefu;
    metadata->kernel_crc = 0x89abcdefu;
}

static void encoding_round_trips(void **state)
{
    static trm_metadata metadata, back;
    full_metadata(&metadata);
    trm_writer writer, again;
    trm_writer_init(&writer);
    trm_writer_init(&again);
    encode(&metadata, &writer);
    for (size_t len = 0; len < writer.len; len++)
        assert_false(decode(&back, writer.data, len));
    assert_true(decode(&back, writer.data, writer.len));
    assert_memory_equal(&metadata, &back, sizeof metadata);
    trm_draw random = trm_draw_from(1);
    for (unsigned i = 0; i < 100000; i++) { /* damaged, they are refused or other ones */
        size_t at = trm_draw_below(&random, writer.len);
        uint8_t kept = writer.data[at];
        writer.data[at] = trm_draw_often(&random, 500) ? (uint8_t)trm_draw_below(&random, 8)
                                                       : (uint8_t)trm_draw_next(&random);
        if (decode(&back, writer.data, writer.len)) {
            encode(&back, &again);
            assert_int_equal(again.len, writer.len);
            assert_memory_equal(again.data, writer.data, again.len);
        }
        writer.data[at] = kept;
    }
    trm_writer_close(&writer);
    trm_writer_close(&again);
}

/* None of these could be of a job. */
static void metadata_that_no_job_has_are_refused(void **state)
{
    static trm_metadata metadata, back;
    trm_writer writer;
    trm_writer_init(&writer);
    for (unsigned i = 0; i < 16; i++) {
        full_metadata(&metadata);
        trm_record_form *form = &metadata.source[1].form;
        char *const copied[][2] = {{metadata.source[1].from, "a"},
                                   {metadata.side[1], "a"},
                                   {metadata.side[1], "c"},
                                   {metadata.side[1], ""},
                                   {metadata.output[1], "x"},
                                   {metadata.output[1], "/"},
                                   {metadata.totals[1], "e"},
                                   {metadata.totals[1], ""},
                                   {metadata.name, ""},
                                   {form->begin, ""},
                                   {form->begin, "a\nb"},
                                   {metadata.source[0].from, "/"}};
        if (i < 12)
            strcpy(copied[i][0], copied[i][1]);
        else if (i == 12)
            metadata.map_only = metadata.folds = true;
        else if (i == 13)
            metadata.map_only = metadata.sorted = true;
        else if (i == 14)
            *form = (trm_record_form){.form = TRM_FORM_NONE};
        else
            metadata.source[0].form.size = 0;
        encode(&metadata, &writer);
        if (decode(&back, writer.data, writer.len))
            fail_msg("case %u is accepted", i);
        assert_int_equal(back.sources_count, 0);
    }
    trm_writer_close(&writer);
}

/* ---- Several jobs ---------------------------------------------------------------------------- */

static trm_metadata program;
static trm_data_sets data;

static void begin_program(void)
{
    memset(&program, 0, sizeof program);
    memset(&data, 0, sizeof data);
}

/* `refusal` "": the job is accepted. */
static void add_job(const trm_job *job, const char *refusal)
{
    trm_shape shape;
    trm_err err = {0};
    trm_status status = trm_shape_of(&shape, job, &data, &err);
    if (status == TRM_OK)
        status = trm_metadata_add(&program, job, &shape, &err);
    if (status != (*refusal ? TRM_EJOB : TRM_OK) || !strstr(err.text, refusal))
        fail_msg("job %u: '%s', not '%s'", program.jobs_count, err.text, refusal);
}

#define ADD(refusal, ...) add_job(&(trm_job)JOB(__VA_ARGS__), refusal)

static bool round_trips(const trm_metadata *metadata)
{
    static trm_metadata back;
    trm_writer bytes = {0};
    encode(metadata, &bytes);
    bool decoded = decode(&back, bytes.data, bytes.len);
    trm_writer_close(&bytes);
    if (decoded)
        assert_memory_equal(&back, metadata, sizeof back);
    return decoded;
}

static void limits_are_those_of_the_whole_program(void **state)
{
    enum { SOURCES, SIDES, OUTPUTS, TOTALS, DATA_SETS, STAGES, JOBS, LIMITS };
    static const struct {
        unsigned jobs; /* that fit after the first */
        const char *refusal;
    } limits[LIMITS] = {{7, "up to 8 sources"}, {8, "up to 8 side inputs"}, {8, "up to 8 directories"},
                        {8, "up to 64 totals"}, {4, "up to 32 data sets"},  {7, "too many jobs and sources"},
                        {15, "up to 16 jobs"}};
    static char names[16][8][8];
    for (unsigned limit = 0; limit < LIMITS; limit++) {
        begin_program();
        ADD("", .in = MAP, .out = {{.to = "n0.0"}});
        for (unsigned n = 0; n <= limits[limit].jobs; n++) {
            bool over = n == limits[limit].jobs; /* by exactly one */
            trm_job job = JOB(.in = {{.from = "n0.0"}}, .reduce = reduce, .out = {{.to = "n0.0"}});
            for (unsigned i = 0; i < (over ? 1 : 8); i++) {
                sprintf(names[n][i], "n%u.%u", n % 16 + (limit != DATA_SETS), i);
                job.totals[i] = limit == TOTALS ? names[n][i] : NULL;
                job.out[i].to = limit == DATA_SETS ? names[n][i] : job.out[i].to;
                job.side[i] = limit == STAGES && !over && (n || i < 7) ? "n0.0" : NULL;
            }
            if (limit == SOURCES)
                job.in[0] = (trm_source){.map = map};
            if (limit == SIDES)
                job.side[0] = names[n][0];
            if (limit == OUTPUTS)
                job.out[0] = (trm_output){.file = names[n][0]};
            add_job(&job, over ? limits[limit].refusal : "");
        }
    }
}

static void jobs_must_agree(void **state)
{
    begin_program();
    ADD("", .in = {{.from = "in", .map = map}}, .sorted = true, .side = {"side"}, .totals = {"t"},
        .out = {{.to = "d"}});
    ADD("", .in = MAP, .out = {{.to = "d"}});
    ADD("only one job of a program can be .sorted", .in = MAP, .sorted = true);
    ADD("two totals 't'", .in = MAP, .totals = {"t", "t"});
    ADD("two inputs 'in'", .in = MAP, .side = {"in"});
    ADD("two inputs 'side'", .in = {{.from = "side", .map = map}});
    ADD("with other rows", .in = MAP, .key = "u", .out = {{.to = "d"}});
    ADD("with other rows", .in = {{.map = map, .value = "u"}}, .out = {{.to = "d"}});
    ADD("the rows of the data set 'd'", .in = {{.from = "d", .value = "u"}});
    ADD("source 1 is a data set", .in = {{.map = map}, {.from = "d"}}, .sorted = true);
    ADD(".to may contain only", .in = MAP, .out = {{.to = "e", .file = "f"}});
    ADD(".to may contain only", .in = MAP, .out = {{.to = "e", .format = TRM_RAW}});
    ADD(".to may contain only", .in = MAP, .out = {{.to = "e/f"}});
    ADD("mix a data set", .in = MAP, .out = {{.file = "f"}, {.to = "e"}});
    ADD("mix a data set", .in = MAP, .reduce = reduce, .out = {{.to = "e"}, {.key = "u", .value = "u"}});
    ADD("the rows of the data set 'd'", .in = {{.from = "d"}}, .key = "u");
    ADD("the value of source 0", .in = {{.from = "d", .value = "x"}}, .sorted = true);
    ADD("", .in = {{.map = map, .input = TRM_NONE}, {.from = "d"}}, .reduce = reduce, .totals = {"t"},
        .out = {{.to = "d"}});
    assert_string_equal(program.totals[1], "t.t");
    ADD("'t.t' is taken", .in = MAP, .totals = {"t"});
    ADD("", .in = {{.from = "d", .value = "s"}}, .key = "s", .side = {"side"});
    assert_true(round_trips(&program));
    begin_program();
    ADD("", .in = {{.map = map, .input = TRM_NONE}}, .out = {{.to = "d"}});
    ADD("", .in = MAP);
    assert_true(round_trips(&program));
}

static void a_program_has_what_all_its_jobs_have(void **state)
{
    for (unsigned has = 0; has < 4; has++) { /* a bit for each job */
        begin_program();
        ADD("", .in = {{.map = map, .value = "u", .fold = has & 1 ? fold : NULL}}, .key = has & 1 ? "" : "s");
        ADD("", .in = {{.map = map, .value = "u", .fold = has & 2 ? fold : NULL}}, .key = has & 2 ? "" : "s",
            .out = {{.file = "b"}});
        assert_true(program.folds == (has == 3) && program.one_group == (has == 3) &&
                    program.map_only == !has);
        assert_true(round_trips(&program));
    }
}

static void a_data_set_folds_only_if_all_readers_do(void **state)
{
    static const trm_job readers[] = {JOB(.in = {{.from = "d", .fold = fold}}),
                                      JOB(.in = {{.from = "d", .fold = trm_sum}}), JOB(.in = {{.from = "d"}}),
                                      JOB(.in = {{.from = "d", .map = map, .value = "u", .fold = fold}}),
                                      JOB(.in = MAP, .side = {"d"})};
    for (unsigned i = 0; i < 5 * 3; i++) {
        trm_shape shape;
        begin_program();
        ADD("", .in = {{.map = map, .value = "u"}}, .out = {{.to = "d"}});
        for (unsigned place = 0; place < 3; place++)
            assert_int_equal(trm_shape_of(&shape, &readers[place == i % 3 ? i / 3 : 0], &data, NULL), TRM_OK);
        assert_true(data.at[0].fold == (i < 3 ? fold : NULL));
    }
}

static void writers_come_first_and_others_keep_their_order(void **state)
{
    static const trm_job side = JOB(.side = {[7] = "d"}), source = JOB(.in = {[7] = {.from = "d"}}),
                         writer = JOB(.out = {[7] = {.to = "d"}}),
                         loop = JOB(.side = {"d"}, .out = {{.to = "d"}}),
                         twice = JOB(.out = {{.to = "d"}, {.to = "d"}});
    for (unsigned again = 0; again < 2; again++) {
        const trm_job *jobs[] = {&side, &source, &writer};
        assert_int_equal(trm_jobs_order(jobs, 3, again, NULL), TRM_OK);
        assert_true(jobs[0] == &writer && jobs[1] == &side && jobs[2] == &source);
        assert_int_equal(trm_jobs_order((const trm_job *[]){&loop}, 1, again, NULL), TRM_EJOB);
        assert_int_equal(trm_jobs_order((const trm_job *[]){&twice}, 1, again, NULL), TRM_EJOB);
    }
}

static void impossible_programs_are_not_decoded(void **state)
{
    trm_metadata_job *a = &program.job[0], *b = &program.job[1];
    const struct {
        void *byte;
        uint8_t value;
        bool driver;
    } cases[] = {{&b->data[1], 3, 0},       {&b->data[1], 33, 1},
                 {&b->side[0], 2, 0},       {&b->side[0], 32, 1},
                 {&a->writes[0], 32, 1},    {&b->maps[0], 0, 0},
                 {&b->reduces_data, 0, 0},  {&b->map_only, 1, 0},
                 {&a->map_only, 1, 0},      {&a->data_sets, 0, 1},
                 {&b->data_sets, 1, 0},     {&b->data[0], 1, 0},
                 {&b->outputs_count, 2, 0}, {&b->totals_count, 2, 0},
                 {b->name, 0x7f, 0},        {&program.source[0].form.form, TRM_FORM_LAST + 1, 0}};
    begin_program();
    ADD("", .in = MAP, .key = "u", .reduce = reduce, .totals = {"a", "b"}, .out = {{.to = "d"}, {.to = "e"}});
    ADD("", .in = {{.map = map}, {.from = "e"}}, .side = {"e"}, .totals = {"c"});
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        uint8_t *byte = cases[i].byte, kept = *byte;
        program.has_driver = cases[i].driver;
        assert_true(round_trips(&program));
        *byte = cases[i].value;
        if (round_trips(&program))
            fail_msg("case %zu is accepted", i);
        *byte = kept;
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_least_that_a_job_says),
        cmocka_unit_test(all_that_a_job_says),
        cmocka_unit_test(what_follows_from_what_is_missing),
        cmocka_unit_test(other_versions_and_names),
        cmocka_unit_test(rows_and_folds_that_cannot_be),
        cmocka_unit_test(outputs_that_cannot_be),
        cmocka_unit_test(records_that_cannot_be),
        cmocka_unit_test(names_that_cannot_be),
        cmocka_unit_test(encoding_round_trips),
        cmocka_unit_test(metadata_that_no_job_has_are_refused),
        cmocka_unit_test(limits_are_those_of_the_whole_program),
        cmocka_unit_test(jobs_must_agree),
        cmocka_unit_test(a_program_has_what_all_its_jobs_have),
        cmocka_unit_test(a_data_set_folds_only_if_all_readers_do),
        cmocka_unit_test(writers_come_first_and_others_keep_their_order),
        cmocka_unit_test(impossible_programs_are_not_decoded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
