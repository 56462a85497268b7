/* Lines "Hamburg;12.0": the minimum, mean and maximum of each station. It is written as the manual teaches.
 */
#include <trireme.h>

typedef struct seen {
    double min, max, sum;
    uint64_t count;
} seen;

static void fold(void *into, const void *value)
{
    seen *all = into;
    const seen *more = value;
    all->min = more->min < all->min ? more->min : all->min;
    all->max = more->max > all->max ? more->max : all->max;
    all->sum += more->sum;
    all->count += more->count;
}

static int map(trm_task *task, const trm_batch *batch)
{
    const trm_string *name = trm_column_text(task, &batch->column[0]);
    const double *degrees = trm_column_f64(task, &batch->column[1]);
    for (size_t i = 0; i < batch->rows; i++)
        trm_emit(task, name[i].data, name[i].len, &(seen){degrees[i], degrees[i], degrees[i], 1},
                 sizeof(seen));
    return 0;
}

static int reduce(trm_task *task, const void *name, size_t len, trm_records *values)
{
    const seen *all = trm_next(values)->value;
    trm_emitf(task, name, len, "%.1f\t%.9f\t%.1f", all->min, all->sum / (double)all->count, all->max);
    return 0;
}

TRM_JOB(stations,
        .in = {{.map_batch = map, .fields = "1,2", .separator = ";", .value = "fffu", .fold = fold}},
        .reduce = reduce);
