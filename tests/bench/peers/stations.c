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

static int map(trm_task *task, const trm_record *line)
{
    const trm_field *field = trm_fields(task, line)->field;
    double degrees = trm_field_f64(task, &field[1]);
    trm_emit(task, field[0].data, field[0].len, &(seen){degrees, degrees, degrees, 1}, sizeof(seen));
    return 0;
}

static int reduce(trm_task *task, const void *name, size_t len, trm_records *values)
{
    const seen *all = trm_next(values)->value;
    trm_emitf(task, name, len, "%.1f\t%.9f\t%.1f", all->min, all->sum / (double)all->count, all->max);
    return 0;
}

TRM_JOB(stations, .in = {{.map = map, .fields = "1,2", .separator = ";", .value = "fffu", .fold = fold}},
        .reduce = reduce);
