/* A job that is all shuffle: each map emits large values, and the reduce only counts them. */
#include <trireme.h>

#include <stdint.h>

TRM_PARAM(uint64_t, count, 1000, "values per map");
TRM_PARAM(uint64_t, size, 8000, "bytes of each value, at most 8000");

static int map(trm_task *task, const trm_record *record)
{
    static const char value[8000];
    for (uint64_t i = 0; i < count; i++)
        trm_emit(task, &i, sizeof i, value, size < sizeof value ? size : sizeof value);
    return 0;
}

static int reduce(trm_task *task, const void *key, size_t len, trm_records *values)
{
    while (trm_next(values))
        trm_add(task, 0, 1);
    return 0;
}

TRM_JOB(blobs, .help = "shuffles large values", .in = {{.input = TRM_NONE, .map = map}}, .reduce = reduce,
        .totals = {"values"});
