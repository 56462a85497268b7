/* Programs of several jobs: what one leaves others read, with a map or as it is, whatever the partitions and
 * the memory; and what no program may say. */
#include "config.h"

#include "tests/support/draw.h"
#include "tests/support/whole_job.h"
#include "tests/support/task_tree.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NODES 300u
#define CASES 40u

/* ---- The program ------------------------------------------------------------------------------- */

static int edge(trm_task *task, const trm_record *line)
{
    char *space;
    uint64_t from = strtoull(line->data, &space, 10), to = strtoull(space, NULL, 10);
    trm_emit(task, &from, sizeof from, &to, sizeof to);
    return 0;
}

enum { DEGREES, HEARD, LEAST };

/* How many edges a node has, and a word to each that they lead to: with other keys than the reduce's own. */
static int count(trm_task *task, const void *node, size_t node_len, trm_records *edges)
{
    uint64_t degree = 0, one = 1;
    for (const trm_record *to; (to = trm_next(edges)); degree++)
        trm_emit_to(task, HEARD, to->value, to->len, &one, sizeof one);
    trm_emit_to(task, DEGREES, node, node_len, &degree, sizeof degree);
    return 0;
}

static int turn(trm_task *task, const trm_record *edge)
{
    trm_emit(task, edge->value, edge->len, edge->key, edge->key_len);
    return 0;
}

static uint64_t next_of(trm_records *values, unsigned source)
{
    const trm_record *value = trm_next_from(values, source);
    return value ? *(uint64_t *)value->value : 0;
}

static int report(trm_task *task, const void *node, size_t node_len, trm_records *values)
{
    uint64_t degree = next_of(values, DEGREES), heard = next_of(values, HEARD),
             least = next_of(values, LEAST);
    trm_emitf(task, node, node_len, "%llu %llu %llu", (unsigned long long)degree, (unsigned long long)heard,
              (unsigned long long)least);
    trm_add(task, 0, (double)degree);
    return 0;
}

static int name(trm_task *task, const trm_record *degree)
{
    char text[32];
    int len = snprintf(text, sizeof text, "node %llu", *(unsigned long long *)degree->key);
    trm_emit(task, text, (size_t)len, degree->value, degree->len);
    return 0;
}

static int copy(trm_task *task, const trm_record *line)
{
    trm_emit(task, "", 0, line->data, line->len);
    return 0;
}

/* Declared so that none comes before those that it reads. */
#define READS(...) .in = {__VA_ARGS__}
static const trm_job jobs[] = {
    {WHOLE_JOB("names"), READS({.from = "degrees", .map = name, .value = "u"}), .out = {{.file = "names"}}},
    {WHOLE_JOB("report"), READS({.from = "degrees"}, {.from = "heard", .fold = trm_sum}, {.from = "least"}),
     .reduce = report, .totals = {"edges"}},
    {WHOLE_JOB("both"), READS({.from = "least", .fold = trm_min}, {.from = "heard", .fold = trm_min}),
     .out = {{.file = "both"}}},
    {WHOLE_JOB("copied"), READS({.from = "more", .map = copy}), .key = "", .out = {{.file = "copied"}}},
    {WHOLE_JOB("turned"), READS({.from = "edges", .map = turn, .value = "u", .fold = trm_min}), .key = "u",
     .out = {{.to = "least"}}},
    {WHOLE_JOB("counted"), READS({.from = "edges"}), .reduce = count,
     .out = {{.to = "degrees", .value = "u"}, {.to = "heard", .value = "u"}}},
    {WHOLE_JOB("edges"), READS({.map = edge, .value = "u"}), .key = "u", .out = {{.to = "edges"}}}};
#define JOBS (sizeof jobs / sizeof jobs[0])

/* ---- What must come out --------------------------------------------------------------------------- */

static struct {
    uint64_t degree, heard, least;
} nodes[NODES];

static void write_edges(trm_draw *r)
{
    static char text[200000];
    size_t at = 0;
    uint64_t edges = trm_draw_below(r, 10) ? trm_draw_below(r, 8000) : 0, some = 1 + trm_draw_below(r, NODES);
    memset(nodes, 0, sizeof nodes);
    for (uint64_t i = 0; i < edges; i++) {
        uint64_t from = trm_draw_below(r, some), to = trm_draw_below(r, NODES);
        at += (size_t)sprintf(text + at, "%llu %llu\n", (unsigned long long)from, (unsigned long long)to);
        nodes[from].degree++;
        if (!nodes[to].heard++ || from < nodes[to].least)
            nodes[to].least = from;
    }
    text[at] = 0;
    temp_tree_text(&tree, "in", text);
}

static void expect_line(const char *text, const char *line)
{
    const char *at = strstr(text, line);
    while (at && at > text && at[-1] != '\n') /* the end of a longer one */
        at = strstr(at + 1, line);
    if (!at)
        fail_msg("'%.*s' is missing", (int)strcspn(line, "\n"), line);
}

static char *text_of(const whole_job *job, const char *name)
{
    uint32_t output = 0, parts = 0;
    while (strcmp(job->metadata.output[output], name) != 0)
        output++;
    for (uint32_t i = 0; i < job->metadata.jobs_count; i++)
        if (job->metadata.job[i].outputs == output && job->metadata.job[i].outputs_count)
            trm_stages_parts_of(&job->stages, i, &parts);
    char *text = calloc(1, 1);
    size_t all = 0;
    for (uint32_t i = 0; i < parts; i++) {
        size_t len;
        uint8_t *part = whole_job_part_of(job, output, i, &len);
        text = realloc(text, all + len + 1);
        memcpy(text + all, part, len);
        all += len;
        text[all] = 0;
        free(part);
    }
    return text;
}

typedef struct wanted {
    const char *output;
    char *text;
    size_t bytes; /* of the lines that were found */
} wanted;

static void want(wanted *self, const char *format, ...)
{
    char line[128];
    va_list args;
    va_start(args, format);
    vsnprintf(line, sizeof line, format, args);
    va_end(args);
    expect_line(self->text, line);
    self->bytes += strlen(line);
}

enum { REPORT, NAMES, BOTH, OUTPUTS };

static void check_results(const whole_job *job)
{
    wanted of[OUTPUTS] = {{.output = ""}, {.output = "names"}, {.output = "both"}};
    for (unsigned i = 0; i < OUTPUTS; i++)
        of[i].text = text_of(job, of[i].output);
    for (unsigned i = 0; i < NODES; i++) {
        unsigned long long degree = nodes[i].degree, heard = nodes[i].heard, least = nodes[i].least;
        if (degree || heard)
            want(&of[REPORT], "%u\t%llu %llu %llu\n", i, degree, heard, least);
        if (degree)
            want(&of[NAMES], "node %u\t%llu\n", i, degree);
        if (heard)
            want(&of[BOTH], "%u\t%llu\n", i, least ? 1 : 0ull);
    }
    for (unsigned i = 0; i < OUTPUTS; i++) {
        if (strlen(of[i].text) != of[i].bytes)
            fail_msg("there is more than it should be in output '%s'", of[i].output);
        free(of[i].text);
    }
    char *copied = text_of(job, "copied");
    assert_string_equal(copied, "one\ntwo\nthree\n");
    free(copied);
}

static void declare(const trm_job *const *list, unsigned count)
{
    trm_declared_begin();
    for (unsigned i = 0; i < count; i++)
        trm_declare(TRM_ABI, TRM_DECLARE_JOB, list[i]->name, NULL, list[i]);
}

static void run_case(uint64_t seed)
{
    trm_draw r = trm_draw_from(seed);
    whole_job job;
    const trm_job *order[JOBS];
    temp_tree_init(&tree);
    write_edges(&r);
    whole_job_init(&job, tree.path);
    for (unsigned i = 0; i < JOBS; i++)
        order[i] = &jobs[(i + seed) % JOBS];
    job.spec.own_program = true;
    job.through_pool = seed % 8 == 0;
    job.spec.partitions = 1 + (uint32_t)trm_draw_below(&r, 6);
    job.spec.split_bytes = 1 + trm_draw_below(&r, 20000);
    job.memory_bytes = trm_draw_below(&r, 2) ? 4u << 20 : 64u << 20;
    char *inputs[2] = {strdup(temp_tree_name(&tree, "in"))}, more[1024];
    snprintf(more, sizeof more, "more=%s", temp_tree_text(&tree, "more", "one\ntwo\nthree\n"));
    inputs[1] = more;
    job.spec.inputs = inputs;
    job.spec.inputs_count = 2;
    declare(order, JOBS);
    if (whole_job_run(&job) != TRM_OK)
        fail_msg("%s", job.err.text);
    check_results(&job);
    whole_job_close(&job);
    free(inputs[0]);
    temp_tree_close(&tree);
}

static void results_of_all_jobs_are_right(void **state)
{
    const char *one = getenv("TRM_TEST_SEED");
    uint64_t first = one ? strtoull(one, NULL, 10) : 0, end = one ? first + 1 : CASES;
    for (uint64_t seed = first; seed < end; seed++) {
        print_message("case %llu: TRM_TEST_SEED=%llu tests/unit/workers/test_program\n",
                      (unsigned long long)seed, (unsigned long long)seed);
        run_case(seed);
    }
}

/* ---- What a program of few words leaves ------------------------------------------------------------- */

static int count_words(trm_task *task, const trm_record *line)
{
    const char *at = line->data + strspn(line->data, " ");
    for (size_t len; (len = strcspn(at, " ")); at += len, at += strspn(at, " "))
        trm_emit_u64(task, at, len, 1);
    return 0;
}

static int pass_on(trm_task *task, const void *key, size_t len, trm_records *values)
{
    for (const trm_record *value; (value = trm_next(values));) {
        trm_emit_to(task, 0, key, len, value->value, value->len);
        trm_emit_to(task, 1, key, len, value->value, value->len);
    }
    return 0;
}

/* What the values of each source come to, so that a pair in the wrong data set shows. */
static int compare(trm_task *task, const void *key, size_t len, trm_records *values)
{
    uint64_t one = next_of(values, 0), other = next_of(values, 1);
    trm_emitf(task, key, len, "%llu %llu", (unsigned long long)one, (unsigned long long)other);
    return 0;
}

static int add_up(trm_task *task, const void *key, size_t len, trm_records *values)
{
    uint64_t sum = 0;
    for (const trm_record *value; (value = trm_next(values));)
        sum += *(uint64_t *)value->value;
    trm_emit_u64(task, key, len, sum);
    return 0;
}

#define COUNTS                                                                                               \
    {                                                                                                        \
        WHOLE_JOB("count"), READS({.map = count_words, .value = "u", .fold = trm_sum}), .out = {             \
            {.to = "counts"}                                                                                 \
        }                                                                                                    \
    }

static trm_status run_program(whole_job *job, const trm_job *const *list, unsigned count, uint32_t partitions,
                              const char *text)
{
    temp_tree_init(&tree);
    whole_job_init(job, tree.path);
    char *input = strdup(temp_tree_text(&tree, "in", text));
    job->spec.own_program = true;
    job->spec.partitions = partitions;
    job->spec.inputs = &input;
    job->spec.inputs_count = 1;
    declare(list, count);
    trm_status status = whole_job_run(job);
    free(input);
    return status;
}

static void close_program(whole_job *job)
{
    whole_job_close(job);
    temp_tree_close(&tree);
}

/* Each of `lines` must be in the program's only output, in whatever order, and nothing else. */
static void expect_lines(const trm_job *const *list, unsigned count, uint32_t partitions, const char *text,
                         const char *lines)
{
    whole_job job;
    if (run_program(&job, list, count, partitions, text) != TRM_OK)
        fail_msg("%s", job.err.text);
    char *result = text_of(&job, "");
    for (const char *at = lines; *at; at += strcspn(at, "\n") + 1) {
        char line[128];
        snprintf(line, sizeof line, "%.*s", (int)strcspn(at, "\n") + 1, at);
        expect_line(result, line);
    }
    if (strlen(result) != strlen(lines))
        fail_msg("'%s', not '%s'", result, lines);
    free(result);
    close_program(&job);
}

static void folded_pairs_of_several_data_sets_are_one(void **state)
{
    static const trm_job counts = COUNTS,
                         twice = {WHOLE_JOB("twice"), READS({.from = "counts", .fold = trm_sum},
                                                            {.from = "counts", .fold = trm_sum})},
                         combined = {WHOLE_JOB("combined"), READS({.from = "counts", .combine = add_up},
                                                                  {.from = "counts", .combine = add_up})};
    for (uint32_t partitions = 1; partitions < 4; partitions++) {
        expect_lines((const trm_job *[]){&counts, &combined}, 2, partitions, "a b a\nc a\n",
                     "a\t6\nb\t2\nc\t2\n");
        expect_lines((const trm_job *[]){&counts, &twice}, 2, partitions, "a b a\nc a\n",
                     "a\t6\nb\t2\nc\t2\n");
    }
}

static void jobs_may_read_the_same_files(void **state)
{
    static const trm_job counts = COUNTS,
                         again = {WHOLE_JOB("again"),
                                  READS({.map = count_words, .value = "u", .fold = trm_sum}),
                                  .out = {{.to = "more"}}},
                         both = {WHOLE_JOB("both"), READS({.from = "counts", .fold = trm_sum},
                                                          {.from = "more", .fold = trm_sum})};
    expect_lines((const trm_job *[]){&counts, &again, &both}, 3, 2, "a b a\nc a\n", "a\t6\nb\t2\nc\t2\n");
}

static void a_sorted_job_may_write_data_sets(void **state)
{
    static const trm_job sorted = {WHOLE_JOB("sorted"), READS({.map = count_words, .value = "u"}),
                                   .sorted = true, .reduce = pass_on,
                                   .out = {{.to = "one", .value = "u"}, {.to = "other", .value = "u"}}},
                         both = {WHOLE_JOB("both"),
                                 READS({.from = "one", .fold = trm_sum}, {.from = "other", .fold = trm_sum}),
                                 .reduce = compare};
    for (uint32_t partitions = 1; partitions < 5; partitions++)
        expect_lines((const trm_job *[]){&sorted, &both}, 2, partitions, "a b a\nc a\nd e f\n",
                     "a\t3 3\nb\t1 1\nc\t1 1\nd\t1 1\ne\t1 1\nf\t1 1\n");
}

static int refuse_b(trm_task *task, const trm_record *word)
{
    return strcmp(word->key, "b") == 0;
}

static void a_map_fails_at_a_key(void **state)
{
    static const trm_job counts = COUNTS,
                         refuses = {WHOLE_JOB("refuses"), READS({.from = "counts", .map = refuse_b})};
    whole_job job;
    assert_int_equal(run_program(&job, (const trm_job *[]){&counts, &refuses}, 2, 1, "a b c\n"), TRM_EKERNEL);
    assert_string_equal(job.err.text, "data set 'counts': key 'b': map returned 1");
    close_program(&job);
}

/* ---- What no program may say ------------------------------------------------------------------------ */

static void others_are_refused(void **state)
{
    static const trm_job read_x = {WHOLE_JOB("read"), READS({.from = "x"})},
                         write_x = {WHOLE_JOB("write"), READS({.map = edge}), .out = {{.to = "x"}}},
                         again_x = {WHOLE_JOB("again"), READS({.from = "a", .map = edge}),
                                    .out = {{.to = "x"}}},
                         from_x_to_y = {WHOLE_JOB("xy"), READS({.from = "x"}), .out = {{.to = "y"}}},
                         from_y_to_x = {WHOLE_JOB("yx"), READS({.from = "y"}), .out = {{.to = "x"}}},
                         mixes = {WHOLE_JOB("mixes"), READS({.map = edge}),
                                  .out = {{.to = "x"}, {.file = "f"}}},
                         other_rows = {WHOLE_JOB("rows"), READS({.from = "x"}), .key = "u"},
                         sorted = {WHOLE_JOB("sorted"), READS({.from = "x", .map = edge}), .sorted = true},
                         has_lines = {WHOLE_JOB("lines"), READS({.from = "x", .map = edge, .lines = 4})},
                         to_two = {WHOLE_JOB("two"), READS({.map = edge}), .out = {{.to = "x"}, {.to = "y"}}},
                         same_place = {WHOLE_JOB("same"), READS({.from = "x", .map = edge})};
    static const struct {
        const trm_job *job[3];
        const char *says;
    } cases[] = {
        {{&read_x}, "job 'read': source 0 has no map, and no job of this program writes a data set 'x'"},
        {{&write_x}, "no job reads the data set 'x'"},
        {{&write_x, &again_x, &read_x}, "the data set 'x' is written twice"},
        {{&from_x_to_y, &from_y_to_x}, "reads a data set that depends on its own output"},
        {{&mixes, &read_x}, "job 'mixes': outputs 0 and 1 mix a data set (.to) and files"},
        {{&write_x, &other_rows}, "its pairs have the rows of the data set 'x'"},
        {{&write_x, &sorted}, "job 'sorted' is .sorted, so all its sources must be files"},
        {{&write_x, &has_lines}, "job 'lines': source 0 reads the data set 'x', whose records are pairs"},
        {{&to_two, &read_x}, "job 'two' has no reduce, so all its pairs go to output 0"},
        {{&write_x, &read_x, &same_place}, "another job writes its files there, too"}};
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        trm_kernel kernel;
        trm_err err = {0};
        const trm_spec spec = {.own_program = true};
        declare(cases[i].job, cases[i].job[2] ? 3 : cases[i].job[1] ? 2 : 1);
        assert_int_equal(trm_kernel_open(&kernel, &spec, &err), TRM_EJOB);
        if (!strstr(err.text, cases[i].says))
            fail_msg("'%s', not '%s'", err.text, cases[i].says);
    }
}

/* --records is of files. */
static void records_of_a_data_set_stay_pairs(void **state)
{
    static const trm_job counts = COUNTS,
                         own = {WHOLE_JOB("own"), READS({.map = edge, .lines = 2}),
                                .out = {{.to = "counts"}}},
                         read = {WHOLE_JOB("read"), READS({.from = "counts", .map = turn})};
    const trm_spec spec = {.own_program = true, .records = {.lines = 4}};
    trm_kernel kernel;
    trm_err err = {0};
    declare((const trm_job *[]){&counts, &read}, 2);
    assert_int_equal(trm_kernel_open(&kernel, &spec, &err), TRM_OK);
    assert_int_equal(kernel.metadata.source[0].form.size, 4);
    trm_kernel_close(&kernel);
    declare((const trm_job *[]){&own, &read}, 2);
    assert_int_equal(trm_kernel_open(&kernel, &spec, &err), TRM_EUSAGE);
    assert_non_null(strstr(err.text, "defines its own record type"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(results_of_all_jobs_are_right),
                                       cmocka_unit_test(folded_pairs_of_several_data_sets_are_one),
                                       cmocka_unit_test(jobs_may_read_the_same_files),
                                       cmocka_unit_test(a_sorted_job_may_write_data_sets),
                                       cmocka_unit_test(a_map_fails_at_a_key),
                                       cmocka_unit_test(others_are_refused),
                                       cmocka_unit_test(records_of_a_data_set_stay_pairs)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
