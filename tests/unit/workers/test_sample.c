/* The ranges that are made of sampled keys are about equal, however the input is ordered. */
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

#define LINES 100000u
#define LINE_BYTES 9u
#define PARTITIONS 16u

static int map_line(trm_task *task, const trm_record *line)
{
    trm_emit(task, line->data, line->len, "", 0);
    return 0;
}

/* Opens the job and samples it. */
static void sample(whole_job *job, const trm_job *kernel, char **inputs, unsigned inputs_count)
{
    whole_job_init(job, tree.path);
    whole_job_declare(job, kernel);
    job->spec.inputs = inputs;
    job->spec.inputs_count = inputs_count;
    job->spec.partitions = PARTITIONS;
    if (whole_job_open(job) != TRM_OK || whole_job_sample(job) != TRM_OK)
        fail_msg("%s", job->err.text);
}

typedef enum order { ASCENDING, DESCENDING, ANY, ORDERS } order;

static void write_lines(char *out, order by)
{
    trm_draw draw = trm_draw_from(1);
    for (uint32_t i = 0; i < LINES; i++) {
        uint32_t number = by == ASCENDING ? i : by == DESCENDING ? LINES - i : trm_draw_below(&draw, LINES);
        snprintf(out + (size_t)i * LINE_BYTES, LINE_BYTES + 1, "%08u\n", number);
    }
}

static void ranges_are_equal(void **state)
{
    static const trm_job kernel = {WHOLE_JOB("lines"), .in = {{.map = map_line, .value = ""}},
                                   .sorted = true};
    char *lines = malloc(LINES * LINE_BYTES + 1);
    for (order by = 0; by < ORDERS; by++) {
        whole_job job;
        uint32_t in[PARTITIONS] = {0};
        write_lines(lines, by);
        temp_tree_init(&tree);
        char *input = temp_tree_file(&tree, "lines", lines, LINES * LINE_BYTES);
        sample(&job, &kernel, &input, 1);
        for (uint32_t i = 0; i < LINES; i++)
            in[trm_split_points_find(&job.split_points, lines + (size_t)i * LINE_BYTES, LINE_BYTES - 1)]++;
        for (uint32_t i = 0; i < PARTITIONS; i++)
            assert_in_range(in[i], LINES / PARTITIONS / 2, LINES / PARTITIONS * 3 / 2);
        whole_job_close(&job);
        temp_tree_close(&tree);
    }
    free(lines);
}

static const trm_job lines_job = {WHOLE_JOB("lines"), .in = {{.map = map_line, .value = ""}}, .sorted = true};

static void open_lines(whole_job *job, const trm_job *kernel, char **input, uint32_t partitions,
                       uint32_t maps)
{
    whole_job_init(job, tree.path);
    whole_job_declare(job, kernel);
    job->spec.inputs = input;
    job->spec.inputs_count = 1;
    job->spec.partitions = partitions;
    job->spec.split_bytes = LINES * LINE_BYTES / maps;
    if (whole_job_open(job) != TRM_OK)
        fail_msg("%s", job->err.text);
}

/* With 100 maps some sample tasks stand for one and some for two; with 1000, each stands for many. */
static void ordered_input_is_cut_evenly_into_many_ranges(void **state)
{
    enum { MANY = 512 };
    char *lines = malloc(LINES * LINE_BYTES + 1);
    write_lines(lines, ASCENDING);
    for (uint32_t maps = 100; maps <= 1000; maps *= 10) {
        whole_job job;
        uint32_t in[MANY] = {0};
        temp_tree_init(&tree);
        char *input = temp_tree_file(&tree, "lines", lines, LINES * LINE_BYTES);
        open_lines(&job, &lines_job, &input, MANY, maps);
        assert_int_equal(whole_job_sample(&job), TRM_OK);
        for (uint32_t i = 0; i < LINES; i++)
            in[trm_split_points_find(&job.split_points, lines + (size_t)i * LINE_BYTES, LINE_BYTES - 1)]++;
        for (uint32_t i = 0; i < MANY; i++)
            assert_in_range(in[i], 1, LINES / MANY * 3 / 2);
        whole_job_close(&job);
        temp_tree_close(&tree);
    }
    free(lines);
}

/* Every other line has the key "m"; the others are below and above it. The value is the line. */
static int map_hot(trm_task *task, const trm_record *line)
{
    const char *text = line->data;
    char key[2] = {text[7] < '5' ? 'a' : 'z', text[6]};
    bool is_hot = text[7] % 2;
    trm_emit(task, is_hot ? "m" : key, is_hot ? 1 : 2, line->data, line->len);
    return 0;
}

static int copy_values(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    for (const trm_record *at; (at = trm_next(values));)
        trm_emit(task, key, key_len, at->data, at->len);
    return 0;
}

/* Runs the job, appends its parts to `out`, and returns the size of the largest. */
static size_t sort_hot(const trm_job *kernel, const char *lines, trm_writer *out)
{
    whole_job job;
    size_t most = 0;
    temp_tree_init(&tree);
    char *input = temp_tree_file(&tree, "lines", lines, LINES * LINE_BYTES);
    open_lines(&job, kernel, &input, PARTITIONS, 50);
    assert_int_equal(whole_job_run(&job), TRM_OK);
    for (uint32_t i = 0; i < PARTITIONS; i++) {
        size_t len = 0;
        uint8_t *part = whole_job_part(&job, i, &len);
        if (part)
            trm_put_bytes(out, part, len);
        most = part && len > most ? len : most;
        free(part);
    }
    whole_job_close(&job);
    temp_tree_close(&tree);
    return most;
}

static void a_frequent_key_is_shared_in_order_unless_it_is_reduced(void **state)
{
    static const trm_job sorts = {WHOLE_JOB("sorts"), .in = {{.map = map_hot}}, .sorted = true};
    static const trm_job reduces = {WHOLE_JOB("reduces"), .in = {{.map = map_hot}}, .reduce = copy_values,
                                    .sorted = true};
    static const trm_job divides = {WHOLE_JOB("divides"), .in = {{.map = map_hot}}, .reduce = copy_values,
                                    .sorted = true, .divisible = true};
    trm_writer shared = {0}, whole = {0}, divided = {0};
    char *lines = malloc(LINES * LINE_BYTES + 1);
    write_lines(lines, ANY);
    size_t most_shared = sort_hot(&sorts, lines, &shared), most_whole = sort_hot(&reduces, lines, &whole);
    assert_true(shared.len > LINES * LINE_BYTES);
    assert_int_equal(shared.len, whole.len);
    assert_memory_equal(shared.data, whole.data, whole.len);
    assert_in_range(most_shared, 1, shared.len / PARTITIONS * 3 / 2);
    assert_in_range(most_whole, whole.len * 2 / 5, whole.len);
    assert_in_range(sort_hot(&divides, lines, &divided), 1, whole.len / PARTITIONS * 3 / 2);
    assert_int_equal(divided.len, whole.len);
    assert_memory_equal(divided.data, whole.data, whole.len);
    trm_writer_close(&divided);
    trm_writer_close(&shared);
    trm_writer_close(&whole);
    free(lines);
}

/* The middle half of the input has the key "m". */
static int map_burst(trm_task *task, const trm_record *line)
{
    bool is_hot = line->offset / (LINES * LINE_BYTES / 4) % 3;
    trm_emit(task, is_hot ? "mmmmmmmm" : line->data, LINE_BYTES - 1, line->data, line->len);
    return 0;
}

/* Each sample task stands for many maps, and for several partitions. */
static void a_key_is_divided_evenly_if_only_some_maps_have_it(void **state)
{
    enum { MANY = 256, MAPS = 5000 };
    static const trm_job sorts = {WHOLE_JOB("sorts"), .in = {{.map = map_burst}}, .sorted = true};
    uint32_t in[MANY] = {0}, before = 0;
    whole_job job;
    char *lines = malloc(LINES * LINE_BYTES + 1);
    write_lines(lines, ASCENDING);
    temp_tree_init(&tree);
    char *input = temp_tree_file(&tree, "lines", lines, LINES * LINE_BYTES);
    open_lines(&job, &sorts, &input, MANY, MAPS);
    assert_int_equal(whole_job_sample(&job), TRM_OK);
    for (uint32_t i = LINES / 4; i < LINES / 4 * 3; i++) {
        job.split_points.map = i / (LINES / MAPS);
        uint32_t partition = trm_split_points_find(&job.split_points, "mmmmmmmm", LINE_BYTES - 1);
        assert_true(partition >= before && ++in[partition] <= LINES / MANY * 3 / 2);
        before = partition;
    }
    whole_job_close(&job);
    temp_tree_close(&tree);
    free(lines);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ranges_are_equal),
        cmocka_unit_test(ordered_input_is_cut_evenly_into_many_ranges),
        cmocka_unit_test(a_frequent_key_is_shared_in_order_unless_it_is_reduced),
        cmocka_unit_test(a_key_is_divided_evenly_if_only_some_maps_have_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
