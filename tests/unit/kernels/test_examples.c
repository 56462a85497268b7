/* examples/: each kernel, loaded as it is installed, on input whose answer is known.
 * tests/cluster/examples.sh runs them under mpirun on real text, against other programs. */
#include "config.h"

#include "tests/support/whole_job.h"
#include "tests/support/temp_tree.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>

/* The test command runs in the build directory. */
#define BUILT(name) "kernels/.libs/" name ".so"
#define RECORD_BYTES 100u

/* The kernels bring the installed library along, whose folds are those that are linked in here;
 * and they keep memory for as long as a process lives, which here outlives them. */
const char *__asan_default_options(void);
__attribute__((visibility("default"))) const char *__asan_default_options(void)
{
    return "detect_odr_violation=0:detect_leaks=0";
}

static temp_tree tree;
static whole_job job;
static trm_param_arg params[8];
static char *inputs[2];

static void begin_job(void)
{
    whole_job_init(&job, tree.path);
    job.spec.params = params;
    job.spec.inputs = inputs;
    job.spec.partitions = 3;
    job.spec.split_bytes = 5000;
}

static int init(void **state)
{
    temp_tree_init(&tree);
    begin_job();
    return 0;
}

static int close_all(void **state)
{
    whole_job_close(&job);
    temp_tree_close(&tree);
    return 0;
}

static void give(const char *name, const char *value)
{
    params[job.spec.params_count++] = (trm_param_arg){(char *)name, (char *)value};
}

static void load(const char *path)
{
    static char kept[512];
    snprintf(kept, sizeof kept, "%s", path);
    job.spec.kernel_path = kept;
}

/* All parts end to end, terminated; freed by the caller. */
static char *run(size_t *len)
{
    trm_status status = whole_job_run(&job);
    if (status != TRM_OK)
        fail_msg("%s: %s", trm_status_name(status), job.err.text);
    char *all = calloc(1, 1);
    *len = 0;
    for (uint32_t i = 0; i < job.plan.partitions + job.plan.tasks; i++) {
        size_t more;
        uint8_t *part = whole_job_part(&job, i, &more);
        all = realloc(all, *len + more + 1);
        assert_non_null(all);
        memcpy(all + *len, part, more);
        *len += more;
        all[*len] = 0;
        free(part);
    }
    return all;
}

static double total(unsigned number)
{
    return trm_total_round(&job.totals[number]);
}

/* ---- Words ---------------------------------------------------------------------------- */

/* Lines of all lengths around the blocks that words are looked for in, and all bytes. */
static size_t make_text(char *out)
{
    size_t len = 0;
    for (unsigned i = 0; i < 300; i++) {
        for (unsigned at = 0; at < i; at++)
            out[len++] = at % (1 + i % 11) == i % 7 ? ' ' : (char)("aBc09Z"[(i + at / 3) % 6]);
        out[len++] = '\n';
    }
    for (unsigned i = 0; i < 1024; i++)
        out[len++] = (char)(i * 7 / 3);
    return len;
}

typedef struct word_count {
    char text[400];
    uint64_t count;
} word_count;

static word_count counted[8192];
static unsigned counted_words;

static void count_one(const char *word, size_t len)
{
    unsigned i = 0;
    while (i < counted_words && (strlen(counted[i].text) != len || memcmp(counted[i].text, word, len) != 0))
        i++;
    if (i == counted_words) {
        assert_true(i < 8192 && len < sizeof counted[0].text);
        memcpy(counted[counted_words++].text, word, len);
    }
    counted[i].count++;
}

static void count_plainly(const char *text, size_t len, bool lower)
{
    char word[400];
    size_t word_len = 0;
    memset(counted, 0, sizeof counted);
    counted_words = 0;
    for (size_t i = 0; i <= len; i++) {
        unsigned char c = i < len ? (unsigned char)text[i] : 0;
        if (c < 0x80 && isalnum(c)) {
            word[word_len++] = (char)(lower ? tolower(c) : c);
        } else if (word_len) {
            count_one(word, word_len);
            word_len = 0;
        }
    }
}

static void check_counts(const char *lower)
{
    static char text[64 * 1024];
    size_t text_len = make_text(text), len;
    inputs[0] = temp_tree_file(&tree, "text", text, text_len);
    job.spec.inputs_count = 1;
    load(BUILT("wordcount"));
    give("lower", lower);
    give("ascii", "true");
    char *all = run(&len);
    count_plainly(text, text_len, *lower == 't');
    unsigned lines = 0;
    for (char *line = all, *end; line < all + len; line = end + 1, lines++) {
        end = strchr(line, '\n');
        char *tab = memchr(line, '\t', (size_t)(end - line));
        unsigned i = 0;
        while (i < counted_words && (strlen(counted[i].text) != (size_t)(tab - line) ||
                                     memcmp(counted[i].text, line, (size_t)(tab - line)) != 0))
            i++;
        assert_true(i < counted_words);
        assert_int_equal(strtoull(tab + 1, NULL, 10), counted[i].count);
    }
    assert_int_equal(lines, counted_words);
    free(all);
}

static void wordcount_counts(void **state)
{
    check_counts("false");
}
static void wordcount_counts_lower_case(void **state)
{
    check_counts("true");
}

/* ---- grep ------------------------------------------------------------------------------- */

static const char verse[] =
    "Of shoes\nand ships\nand sealing-WAX\n\nof cabbages\nand kings"; /* no newline at the end */

static void expect_lines(const char *expected)
{
    size_t len;
    char *all = run(&len);
    assert_string_equal(all, expected);
    free(all);
}

static void grep_verse(void)
{
    inputs[0] = temp_tree_text(&tree, "verse", verse);
    job.spec.inputs_count = 1;
    load(BUILT("grep"));
}

static void grep_finds_lines(void **state)
{
    grep_verse();
    give("pattern", "^and.*(s|x)$");
    expect_lines("and ships\nand kings\n");
    assert_true(total(0) == 6);
    assert_true(total(1) == 2);
}

static void grep_says_where(void **state)
{
    char expected[2048];
    grep_verse();
    give("pattern", "^OF|wax");
    give("ignore-case", NULL);
    give("path", "true");
    give("offset", "true");
    snprintf(expected, sizeof expected, "%s:0:Of shoes\n%s:19:and sealing-WAX\n%s:36:of cabbages\n",
             inputs[0], inputs[0], inputs[0]);
    expect_lines(expected);
}

static void grep_inverts_and_counts(void **state)
{
    grep_verse();
    give("pattern", "and");
    give("invert", "true");
    expect_lines("Of shoes\n\nof cabbages\n");
}

static void grep_only_counts(void **state)
{
    grep_verse();
    give("pattern", "and");
    give("count", "true");
    expect_lines("");
    assert_true(total(1) == 3);
}

/* A character is one, however many bytes it has; what is no UTF-8 is passed over. */
static void grep_knows_characters(void **state)
{
    static const char *const cases[][2] = {{"[\u00e4\u00f6]", "K\u00e4se\n"},
                                           {"^K.se$", "K\u00e4se\n"},
                                           {"k\u00c4SE|fe", "K\u00e4se\nCafe\xff\n"},
                                           {"^K.+.+se|fe", "Cafe\xff\n"}};
    for (unsigned i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        inputs[0] = temp_tree_text(&tree, "utf8", "K\u00e4se\nCaf\u00e9\nCafe\xff\nK\xe4se\n");
        job.spec.inputs_count = 1;
        load(BUILT("grep"));
        give("pattern", cases[i][0]);
        if (i == 2)
            give("ignore-case", NULL);
        expect_lines(cases[i][1]);
        close_all(state); /* another pattern is another job */
        init(state);
    }
}

static void grep_refuses_a_wrong_pattern(void **state)
{
    grep_verse();
    give("pattern", "a(b");
    assert_int_equal(whole_job_run(&job), TRM_EUSAGE);
    assert_non_null(strstr(job.err.text, "the pattern is wrong: "));
}

/* ---- invertedindex ------------------------------------------------------------------------ */

static void invertedindex_lists_documents(void **state)
{
    temp_tree_dir(&tree, "docs");
    temp_tree_text(&tree, "docs/b", "Rose is a rose\nis a rose\n");
    temp_tree_text(&tree, "docs/a", "a rose\n");
    temp_tree_text(&tree, "docs/c", "is");
    inputs[0] = temp_tree_name(&tree, "docs");
    job.spec.inputs_count = 1;
    job.spec.partitions = 1;
    load(BUILT("invertedindex"));
    give("names", "true");
    give("separator", ",");
    expect_lines("a\ta,b\nis\tb,c\nrose\ta,b\n");
    assert_true(total(0) == 3);
}

/* ---- mean, top, sort, distinct, sessions, join
 * --------------------------------------------------------------- */

static void mean_knows_sums_and_counts(void **state)
{
    static char text[32 * 1024];
    char expected[64];
    size_t len = 0;
    for (int i = 0; i < 1000; i++)
        len += (size_t)sprintf(text + len, "Oslo;%d.5\nLima;%d\n", i % 40 - 20, 2 * i);
    inputs[0] = temp_tree_text(&tree, "places", text);
    job.spec.inputs_count = 1;
    job.spec.partitions = 1;
    load(BUILT("mean"));
    snprintf(expected, sizeof expected, "Lima\t999.00\t1000\nOslo\t-0.50\t1000\n");
    expect_lines(expected);
}

static void mean_quotes_what_it_does_not_know(void **state)
{
    inputs[0] = temp_tree_text(&tree, "places", "Oslo;1\nLima;2 or 3\n");
    job.spec.inputs_count = 1;
    load(BUILT("mean"));
    assert_int_equal(whole_job_run(&job), TRM_EREFUSED);
    assert_non_null(strstr(job.err.text, "at byte 7, line 2: no number in field 2: \"2 or 3\""));
}

/* Of equal numbers the first ones of the input, whichever tasks they are in. */
static void top_finds_the_largest(void **state)
{
    static char text[64 * 1024];
    char expected[256];
    size_t len = 0, wanted = 0;
    for (int i = 0; i < 3000; i++)
        len += (size_t)sprintf(text + len, "n%d\t%d\n", i,
                               i == 2000      ? 500
                               : i % 300 == 7 ? 400
                                              : i % 200 - 100);
    wanted += (size_t)sprintf(expected + wanted, "n2000\t500\n");
    for (int i = 7; i < 2000; i += 300)
        wanted += (size_t)sprintf(expected + wanted, "n%d\t400\n", i);
    inputs[0] = temp_tree_text(&tree, "numbers", text);
    job.spec.inputs_count = 1;
    load(BUILT("top"));
    give("n", "8");
    expect_lines(expected);
    assert_int_equal(job.plan.partitions, 1);
    assert_true(job.plan.tasks > 5);
    assert_true(job.counters.value[TRM_COUNTER_REDUCE_RECORDS_IN] == 8 * job.plan.tasks);
}

/* Of another number of partitions, in another order: each is a job of its own. */
static void expect_sorted(const char *text, const char *by, const char *is_unique, const char *expected)
{
    inputs[0] = temp_tree_text(&tree, "lines", text);
    job.spec.inputs_count = 1;
    job.spec.split_bytes = 16;
    load(BUILT("sort"));
    give("key", by);
    give("unique", is_unique);
    expect_lines(expected);
    whole_job_close(&job);
    begin_job();
}

static void sort_knows_fields(void **state)
{
    static const char lines[] = "b\t10\na\t-1.5\nc\t10.0\n\t\nb\t9 x\nb\t010\nno number\nab\t-10\n";
    expect_sorted(lines, "", "false", "\t\na\t-1.5\nab\t-10\nb\t010\nb\t10\nb\t9 x\nc\t10.0\nno number\n");
    expect_sorted(lines, "2n", "false", "ab\t-10\na\t-1.5\n\t\nno number\nb\t9 x\nb\t10\nc\t10.0\nb\t010\n");
    expect_sorted(lines, "2n", "true", "ab\t-10\na\t-1.5\n\t\nb\t9 x\nb\t10\n");
    expect_sorted(lines, "1r,2nr", "false",
                  "no number\nc\t10.0\nb\t10\nb\t010\nb\t9 x\nab\t-10\na\t-1.5\n\t\n");
    expect_sorted("2\n-3\n\n10\n2\n", "nr", "true", "10\n2\n\n-3\n");
}

static void sort_refuses_a_wrong_key(void **state)
{
    static const char *const wrong[][2] = {{"key", "2x"}, {"key", "2 n"}, {"key", "-1"}, {"separator", "::"}};
    for (unsigned i = 0; i < 4; i++) {
        inputs[0] = temp_tree_text(&tree, "lines", "a\n");
        job.spec.inputs_count = 1;
        load(BUILT("sort"));
        give(wrong[i][0], wrong[i][1]);
        assert_int_equal(whole_job_run(&job), i < 3 ? TRM_ETEXT : TRM_EUSAGE);
        assert_non_null(strstr(job.err.text, i < 3 ? "has no column" : "must be one character"));
        close_all(state);
        init(state);
    }
}

/* Of lines "0" to "2999" in two files; freed by the caller. */
static char *draw(const char *param, const char *value, const char *seed, uint64_t split_bytes)
{
    static char text[2][16 * 1024];
    size_t len[2] = {0, 0};
    for (unsigned i = 0; i < 3000; i++)
        len[i / 1500] += (size_t)sprintf(text[i / 1500] + len[i / 1500], "%u\n", i);
    inputs[0] = temp_tree_text(&tree, "one", text[0]);
    inputs[1] = temp_tree_text(&tree, "two", text[1]);
    job.spec.inputs_count = 2;
    job.spec.split_bytes = split_bytes;
    load(BUILT("sample"));
    give(param, value);
    give("seed", seed);
    char *all = run(&len[0]);
    whole_job_close(&job);
    begin_job();
    return all;
}

static unsigned count_drawn(const char *all)
{
    static bool seen[3000];
    unsigned count = 0;
    memset(seen, 0, sizeof seen);
    for (char *end; *all; all = end + 1, count++) {
        unsigned long line = strtoul(all, &end, 10);
        assert_true(*end == '\n' && line < 3000 && !seen[line]);
        seen[line] = true;
    }
    return count;
}

static void sample_is_exact_and_the_same_for_a_seed(void **state)
{
    static const char *const sizes[] = {"1", "70", "2999", "4000"};
    for (unsigned i = 0; i < 4; i++) {
        char *one = draw("n", sizes[i], "1", 300), *again = draw("n", sizes[i], "1", 1 << 20);
        char *other = draw("n", sizes[i], "2", 300);
        assert_int_equal(count_drawn(one), i < 3 ? atoi(sizes[i]) : 3000);
        assert_string_equal(one, again);
        assert_string_not_equal(one, other);
        free(one), free(again), free(other);
    }
    char *tenth = draw("fraction", "0.1", "1", 300), *again = draw("fraction", "0.1", "1", 1 << 20);
    assert_in_range(count_drawn(tenth), 230, 370);
    assert_string_equal(tenth, again);
    free(tenth), free(again);
}

static void distinct_counts_lines(void **state)
{
    inputs[0] = temp_tree_text(&tree, "names", "b\na\n\nb\nb\n");
    job.spec.inputs_count = 1;
    job.spec.partitions = 1;
    load(BUILT("distinct"));
    give("lines", NULL);
    expect_lines("\na\nb\n");
    assert_true(total(0) == 3 && total(1) == 5);
}

static void expect_file(unsigned output, const char *expected)
{
    size_t len;
    uint8_t *part = whole_job_part_of(&job, output, 0, &len);
    assert_int_equal(len, strlen(expected));
    assert_memory_equal(part, expected, len);
    free(part);
}

static void sessions_are_made(void **state)
{
    static char names[2][600];
    snprintf(names[0], sizeof names[0], "events=%s",
             temp_tree_text(&tree, "events", "2\t500\n9\t1\n1\t70\n2\t-3\n1\t10\n2\t7\n1\t81\n"));
    snprintf(names[1], sizeof names[1], "users=%s",
             temp_tree_text(&tree, "users", "1\tAda\n2\tBo B\n3\tCy\n"));
    inputs[0] = names[0];
    inputs[1] = names[1];
    job.spec.inputs_count = 2;
    job.spec.partitions = 1;
    load(BUILT("sessions"));
    give("idle", "11");
    expect_lines("1\tAda\t10\t0\t1\n1\tAda\t70\t11\t2\n2\tBo B\t-3\t10\t2\n2\tBo B\t500\t0\t1\n");
    expect_file(1, "9\n");
}

static void load_join(const char *left, const char *right)
{
    static char names[2][600];
    snprintf(names[0], sizeof names[0], "left=%s", temp_tree_text(&tree, "left", left));
    snprintf(names[1], sizeof names[1], "right=%s", temp_tree_text(&tree, "right", right));
    inputs[0] = names[0];
    inputs[1] = names[1];
    job.spec.inputs_count = 2;
    load(BUILT("join"));
}

static void expect_joined(const char *param, const char *value, const char *expected)
{
    load_join("a,1,x\nb,2,y\nc,1,z\n,3,\ne,,\n", "1,one\n4,four\n1,uno\n3,\n");
    job.spec.partitions = 1;
    give("separator", ",");
    give("left-field", "2");
    if (param)
        give(param, value);
    expect_lines(expected);
    whole_job_close(&job);
    begin_job();
}

/* In the order of join(1). */
static void join_pairs_lines(void **state)
{
    static const char inner[] = "1,a,x,one\n1,a,x,uno\n1,c,z,one\n1,c,z,uno\n3,,,\n";
    char expected[256];
    expect_joined(NULL, NULL, inner);
    snprintf(expected, sizeof expected, ",e,\n%.*s2,b,y\n%s", 40, inner, inner + 40);
    expect_joined("left-outer", "true", expected);
    snprintf(expected, sizeof expected, "%s4,four\n", inner);
    expect_joined("right-outer", "true", expected);
    expect_joined("unpaired", "true", ",e,\n2,b,y\n");
    expect_joined("right-field", "2", ""); /* only empty keys are equal */
}

static int by_text(const void *one, const void *other)
{
    return strcmp(*(char *const *)one, *(char *const *)other);
}

/* Ends the job. Returns its lines in order, each with a zero byte, and sets *most to the largest part's
 * bytes. */
static trm_writer sorted_lines(size_t *most)
{
    size_t len, part_len, count = 0;
    char *all = run(&len), **lines = calloc(len + 1, sizeof *lines);
    trm_writer out = {0};
    for (char *line = strtok(all, "\n"); line; line = strtok(NULL, "\n"))
        lines[count++] = line;
    qsort(lines, count, sizeof *lines, by_text);
    for (size_t i = 0; i < count; i++)
        trm_put_bytes(&out, lines[i], strlen(lines[i]) + 1);
    *most = 0;
    for (uint32_t i = 0; i < job.plan.partitions; i++) {
        free(whole_job_part(&job, i, &part_len));
        *most = part_len > *most ? part_len : *most;
    }
    free(lines);
    free(all);
    whole_job_close(&job);
    begin_job();
    return out;
}

/* Half of the lines have the key "m", and each has its number as the second field. */
static const char *skewed_lines(void)
{
    static char text[4000 * 12];
    for (size_t i = 0, at = 0; i < 4000; i++)
        at += (size_t)(i % 2 ? sprintf(text + at, "m\t%04zu\n", i)
                             : sprintf(text + at, "%c%zu\t%04zu\n", i % 4 ? 'a' : 'z', i * 7 % 500, i));
    return text;
}

/* The spread keys are on both sides often, on both sides once, only on the right, and only on the left. */
static void join_spreads_a_frequent_key(void **state)
{
    static const char *const modes[] = {"left-outer", "right-outer", "unpaired"};
    static char left[4000 * 12 + 20];
    snprintf(left, sizeof left, "%s\tempty\n", skewed_lines());
    for (unsigned mode = 0; mode < 3; mode++) {
        trm_writer got[2];
        size_t most[2];
        for (unsigned spreads = 0; spreads < 2; spreads++) {
            load_join(left, "m\tx\n\tnone\nalone\ty\nm\ty\na14\tz\nmm\tw\n");
            job.spec.partitions = 8;
            give(modes[mode], "true");
            give("spread", spreads ? "m,,alone,z0" : "");
            got[spreads] = sorted_lines(&most[spreads]);
        }
        assert_true(got[0].len > 10000 && got[0].len == got[1].len);
        assert_memory_equal(got[0].data, got[1].data, got[0].len);
        assert_true(mode == 2 || (most[0] > got[0].len / 2 && most[1] < got[0].len / 8 * 3 / 2));
        trm_writer_close(&got[0]);
        trm_writer_close(&got[1]);
    }
}

/* Key "a" has 5 MB on the right. Key "b" follows it in the same task. */
static void join_keeps_many_lines_in_a_file(void **state)
{
    enum { LINES = 5000, WIDTH = 1000 };
    char *right = malloc(LINES * (WIDTH + 3) + 5), *want = malloc(2 * LINES * (WIDTH + 5) + 7), *at = want;
    size_t len = 0;
    for (unsigned i = 0; i < LINES; i++)
        len += (size_t)sprintf(right + len, "a\t%*u\n", (int)(WIDTH - i % 7), i);
    memcpy(right + len, "b\ty\n", 5);
    for (unsigned i = 0; i < 2 * LINES; i++)
        at += sprintf(at, "a\t%u\t%*u\n", i / LINES, (int)(WIDTH - i % LINES % 7), i % LINES);
    memcpy(at, "b\tx\ty\n", 7);
    char *before = getenv("TMPDIR") ? strdup(getenv("TMPDIR")) : NULL;
    for (unsigned fails = 0; fails < 2; fails++) {
        load_join("a\t0\nb\tx\na\t1\n", right);
        job.spec.partitions = 1;
        job.spec.split_bytes = 0;
        setenv("TMPDIR", fails ? "/nonexistent" : tree.path, 1);
        char *got = fails ? NULL : run(&len);
        if (fails)
            assert_true(whole_job_run(&job) == TRM_EKERNEL && strstr(job.err.text, "kept in /nonexistent"));
        else
            assert_true(strcmp(got, want) == 0);
        free(got);
        whole_job_close(&job);
        begin_job();
    }
    before ? setenv("TMPDIR", before, 1) : unsetenv("TMPDIR");
    free(before);
    free(right);
    free(want);
}

static void sort_divides_a_frequent_key_unless_it_is_unique(void **state)
{
    for (unsigned is_unique = 0; is_unique < 2; is_unique++) {
        size_t len, part_len, lines = 0;
        inputs[0] = temp_tree_text(&tree, "lines", skewed_lines());
        job.spec.inputs_count = 1;
        job.spec.partitions = 16;
        job.spec.split_bytes = 500;
        load(BUILT("sort"));
        give("key", "1");
        give("unique", is_unique ? "true" : "false");
        char *all = run(&len), *before = "";
        for (char *line = strtok(all, "\n"); line; before = line, line = strtok(NULL, "\n"), lines++)
            assert_true(strcmp(before, line) < 0); /* the numbers show that it is stable */
        assert_int_equal(lines, is_unique ? 251 : 4000);
        for (uint32_t i = 0; i < 16 && !is_unique; i++) {
            free(whole_job_part(&job, i, &part_len));
            assert_in_range(part_len, 0, len / 16 * 3 / 2);
        }
        free(all);
        whole_job_close(&job);
        begin_job();
    }
}

/* A field in quotes may have separators, newlines and quotes; it is the same as one without. Rows may end as
 * those of DOS do. */
static void fields_of_csv_may_be_quoted(void **state)
{
    static const char rows[] =
        "1,\"b, c\",\"10\"\r\n2,\"two\nlines\",9\n\"3\",\"say \"\"hi\"\"\",-1\n4,two,\n";
    static const char *const jobs[][6] = {
        {"sort", "key", "3nr",
         "1,\"b, c\",\"10\"\n2,\"two\nlines\",9\n4,two,\n\"3\",\"say \"\"hi\"\"\",-1\n"},
        {"sort", "key", "2r", "2,\"two\nlines\",9\n4,two,\n\"3\",\"say \"\"hi\"\"\",-1\n1,\"b, c\",\"10\"\n"},
        {"distinct", "lines", "true", "1,\"b, c\",10\n2,\"two\nlines\",9\n3,\"say \"\"hi\"\"\",-1\n4,two,\n"},
        {"distinct", "lines", "true", "\"b, c\"\n\"say \"\"hi\"\"\"\n\"two\nlines\"\ntwo\n", "field", "2"},
        {"top", "n", "3", "4,two,\n\"3\",\"say \"\"hi\"\"\",-1\n2,\"two\nlines\",9\n", "field", "1"},
        {"join", "left-field", "2", "\"b, c\",1,10,x\n\"say \"\"hi\"\"\",3,-1,\"y,z\"\ntwo,4,,\n"},
    };
    for (unsigned i = 0; i < sizeof jobs / sizeof *jobs; i++) {
        static char names[2][600];
        bool joins = strcmp(jobs[i][0], "join") == 0;
        snprintf(names[0], sizeof names[0], "%s%s", joins ? "left=" : "",
                 temp_tree_text(&tree, "left", rows));
        snprintf(names[1], sizeof names[1], "right=%s",
                 temp_tree_text(&tree, "right", "\"b, c\",x\r\n\"say \"\"hi\"\"\",\"y,z\"\n\"two\",\"\"\n"));
        inputs[0] = names[0];
        inputs[1] = names[1];
        job.spec.inputs_count = 1 + joins;
        job.spec.partitions = 1;
        job.spec.records.csv = true;
        char path[64];
        snprintf(path, sizeof path, "kernels/.libs/%s.so", jobs[i][0]);
        load(path);
        give(jobs[i][1], jobs[i][2]);
        if (jobs[i][4])
            give(jobs[i][4], jobs[i][5]);
        expect_lines(jobs[i][3]);
        whole_job_close(&job);
        begin_job();
    }
}

/* ---- The sort benchmark --------------------------------------------------------------------- */

#define TERA_RECORDS 5003u

/* Leaves `input` with what teragen makes, and the job ready for another kernel. */
static void generate(uint64_t *checksum)
{
    char records[16];
    size_t len;
    load(BUILT("teragen"));
    snprintf(records, sizeof records, "%u", TERA_RECORDS);
    give("records", records);
    job.spec.tasks = 4;
    char *all = run(&len);
    assert_int_equal(len, TERA_RECORDS * RECORD_BYTES);
    assert_true(total(0) == TERA_RECORDS);
    *checksum = (uint64_t)total(1);
    whole_job_close(&job);
    begin_job();
    inputs[0] = temp_tree_file(&tree, "input", all, len);
    job.spec.inputs_count = 1;
    job.spec.split_bytes = 40000;
    free(all);
}

static int by_record(const void *a, const void *b)
{
    return memcmp(a, b, RECORD_BYTES);
}

static void teragen_lays_records_out(void **state)
{
    uint64_t checksum, sum = 0;
    size_t len;
    uint8_t *all;
    trm_err err;
    generate(&checksum);
    assert_int_equal(trm_fs_read_whole(trm_fs_posix(), inputs[0], 1 << 30, &all, &len, &err), TRM_OK);
    for (unsigned i = 0; i < TERA_RECORDS; i++) {
        const uint8_t *record = all + i * RECORD_BYTES;
        char number[33];
        snprintf(number, sizeof number, "%032X", i); /* in order, whatever the tasks */
        assert_memory_equal(record + 10, "\x00\x11", 2);
        assert_memory_equal(record + 12, number, 32);
        assert_memory_equal(record + 44, "\x88\x99\xaa\xbb", 4);
        assert_memory_equal(record + 96, "\xcc\xdd\xee\xff", 4);
        sum += crc32(0, record, RECORD_BYTES);
    }
    assert_true(sum == checksum);
    free(all);
}

static void terasort_sorts(void **state)
{
    uint64_t checksum;
    size_t len, input_len;
    uint8_t *input;
    trm_err err;
    generate(&checksum);
    load(BUILT("terasort"));
    char *all = run(&len);
    assert_int_equal(trm_fs_read_whole(trm_fs_posix(), inputs[0], 1 << 30, &input, &input_len, &err), TRM_OK);
    assert_int_equal(len, input_len);
    qsort(input, TERA_RECORDS, RECORD_BYTES, by_record);
    assert_memory_equal(all, input, len);
    free(all);
    free(input);
}

/* The sample is of all of the input, not of its beginning. */
static void terasort_makes_equal_parts_of_what_is_sorted(void **state)
{
    uint64_t checksum;
    uint8_t *input;
    size_t len, largest = 0;
    trm_err err;
    generate(&checksum);
    assert_int_equal(trm_fs_read_whole(trm_fs_posix(), inputs[0], 1 << 30, &input, &len, &err), TRM_OK);
    qsort(input, TERA_RECORDS, RECORD_BYTES, by_record);
    temp_tree_file(&tree, "input", input, len);
    free(input);
    job.spec.partitions = 16;
    job.spec.split_bytes = 1 << 20;
    load(BUILT("terasort"));
    free(run(&len));
    assert_int_equal(job.plan.tasks, 1);
    for (uint32_t i = 0; i < 16; i++) {
        size_t part;
        free(whole_job_part(&job, i, &part));
        largest = part > largest ? part : largest;
    }
    assert_in_range(largest, len / 16, len / 16 * 3 / 2);
}

/* Sorted records after `spoil`, in three parts, to teravalidate. */
static char *validate(void (*spoil)(char *records, size_t *count), const char *strict)
{
    uint64_t checksum;
    size_t len, count = TERA_RECORDS;
    uint8_t *input;
    trm_err err;
    static char expected[32], records[16];
    generate(&checksum);
    assert_int_equal(trm_fs_read_whole(trm_fs_posix(), inputs[0], 1 << 30, &input, &len, &err), TRM_OK);
    input = realloc(input, len + RECORD_BYTES);
    assert_non_null(input);
    qsort(input, count, RECORD_BYTES, by_record);
    if (spoil)
        spoil((char *)input, &count);
    temp_tree_dir(&tree, "sorted");
    size_t third = count / 3 * RECORD_BYTES;
    temp_tree_file(&tree, "sorted/part-00000", input, third);
    temp_tree_file(&tree, "sorted/part-00001", input + third, third);
    temp_tree_file(&tree, "sorted/part-00002", input + 2 * third, count * RECORD_BYTES - 2 * third);
    free(input);
    inputs[0] = temp_tree_name(&tree, "sorted");
    load(BUILT("teravalidate"));
    snprintf(expected, sizeof expected, "%llu", (unsigned long long)checksum);
    snprintf(records, sizeof records, "%u", TERA_RECORDS);
    job.spec.params_count = 0;
    give("strict", strict);
    give("records", records);
    give("checksum", expected);
    if (*strict == 't') {
        trm_status status = whole_job_run(&job);
        assert_int_equal(status, spoil ? TRM_EREFUSED : TRM_OK);
        return strdup(job.err.text);
    }
    return run(&len);
}

static void expect_valid(const char *all, bool valid)
{
    char records[64];
    snprintf(records, sizeof records, "records\t%u\n", TERA_RECORDS);
    assert_int_equal(strstr(all, records) && strstr(all, "errors\t0\n"), valid);
}

static void lose(char *records, size_t *count)
{
    memmove(records + 700 * RECORD_BYTES, records + 701 * RECORD_BYTES, (*count - 701) * RECORD_BYTES);
    --*count;
}
static void repeat(char *records, size_t *count) /* one in the place of another */
{
    memcpy(records + 700 * RECORD_BYTES, records + 701 * RECORD_BYTES, RECORD_BYTES);
}
static void swap_at(char *records, size_t at)
{
    char other[RECORD_BYTES];
    memcpy(other, records + at * RECORD_BYTES, RECORD_BYTES);
    memcpy(records + at * RECORD_BYTES, records + (at + 1) * RECORD_BYTES, RECORD_BYTES);
    memcpy(records + (at + 1) * RECORD_BYTES, other, RECORD_BYTES);
}
static void swap_within(char *records, size_t *count)
{
    swap_at(records, 700);
}
static void swap_across(char *records, size_t *count)
{
    swap_at(records, *count / 3 - 1);
}
static void swap_across_tasks(char *records, size_t *count)
{
    swap_at(records, 399);
}
static void flip(char *records, size_t *count)
{
    records[700 * RECORD_BYTES + 50] ^= 1;
}

static void teravalidate_accepts(void **state)
{
    char *all = validate(NULL, "false");
    expect_valid(all, true);
    free(all);
}

static void teravalidate_says_where(void **state)
{
    char *all = validate(swap_within, "false"), place[1024];
    snprintf(place, sizeof place, "out_of_order\t%s/part-00000 at byte %u\n", inputs[0], 701 * RECORD_BYTES);
    assert_non_null(strstr(all, place));
    assert_non_null(strstr(all, "errors\t1\n"));
    free(all);
}

static void expect_refusal(void (*spoil)(char *records, size_t *count), const char *sentence)
{
    char *why = validate(spoil, "true");
    if (!strstr(why, sentence))
        fail_msg("'%s' does not say '%s'", why, sentence);
    free(why);
}

static void teravalidate_misses_a_record(void **state)
{
    expect_refusal(lose, "there are 5002 records, not 5003");
}
static void teravalidate_finds_a_repeated_one(void **state)
{
    expect_refusal(repeat, "the checksum is ");
}
static void teravalidate_finds_a_changed_one(void **state)
{
    expect_refusal(flip, "the checksum is ");
}
static void teravalidate_finds_disorder(void **state)
{
    expect_refusal(swap_within, "1 records are out of order");
}
static void teravalidate_finds_disorder_across_parts(void **state)
{
    expect_refusal(swap_across, "1 records are out of order");
}
static void teravalidate_finds_disorder_across_tasks(void **state)
{
    expect_refusal(swap_across_tasks, "1 records are out of order");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, init, close_all)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(wordcount_counts),
        TEST(wordcount_counts_lower_case),
        TEST(grep_finds_lines),
        TEST(grep_says_where),
        TEST(grep_inverts_and_counts),
        TEST(grep_only_counts),
        TEST(grep_knows_characters),
        TEST(grep_refuses_a_wrong_pattern),
        TEST(invertedindex_lists_documents),
        TEST(mean_knows_sums_and_counts),
        TEST(mean_quotes_what_it_does_not_know),
        TEST(top_finds_the_largest),
        TEST(sort_knows_fields),
        TEST(sort_refuses_a_wrong_key),
        TEST(sample_is_exact_and_the_same_for_a_seed),
        TEST(distinct_counts_lines),
        TEST(sessions_are_made),
        TEST(join_pairs_lines),
        TEST(join_spreads_a_frequent_key),
        TEST(join_keeps_many_lines_in_a_file),
        TEST(sort_divides_a_frequent_key_unless_it_is_unique),
        TEST(fields_of_csv_may_be_quoted),
        TEST(teragen_lays_records_out),
        TEST(terasort_sorts),
        TEST(terasort_makes_equal_parts_of_what_is_sorted),
        TEST(teravalidate_accepts),
        TEST(teravalidate_says_where),
        TEST(teravalidate_misses_a_record),
        TEST(teravalidate_finds_a_repeated_one),
        TEST(teravalidate_finds_a_changed_one),
        TEST(teravalidate_finds_disorder),
        TEST(teravalidate_finds_disorder_across_parts),
        TEST(teravalidate_finds_disorder_across_tasks),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
