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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(ranges_are_equal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
