/* mean: reads lines such as "Hamburg;12.0" and computes the mean and count for each place.
 *
 * A value is a sum and a count, "fu"; trm_sum adds each field separately. */
#include <trireme.h>

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

typedef struct sum {
    double sum;
    uint64_t count;
} sum;

static int map(trm_task *task, const trm_record *line)
{
    char *semicolon = strchr(line->data, ';'), *end = semicolon;
    sum one = {.count = 1};
    if (semicolon)
        one.sum = strtod(semicolon + 1, &end);
    if (!semicolon || end == semicolon + 1 || *end)
        return trm_fail(task, "expected NAME;NUMBER: \"%.80s\"", line->data);
    trm_emit(task, line->data, (size_t)(semicolon - line->data), &one, sizeof one);
    return 0;
}

static int reduce(trm_task *task, const void *place, size_t len, trm_records *values)
{
    const sum *all = trm_next(values)->value;
    trm_emitf(task, place, len, "%.2f\t%" PRIu64, all->sum / (double)all->count, all->count);
    return 0;
}

TRM_JOB(mean, .help = "computes the mean of the numbers for each name", .reduce = reduce,
        .in = {{.map = map, .value = "fu", .fold = trm_sum}});
