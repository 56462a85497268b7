/* mean: reads lines such as "Hamburg;12.0" and computes the mean and count for each place.
 *
 * A value is a sum and a count, "fu"; trm_sum adds each field separately. */
#include <trireme_private.h>

#include <inttypes.h>
#include <math.h>

TRM_PARAM(const char *, fields, "1,2", "the fields with the name and the number");

typedef struct sum {
    double sum;
    uint64_t count;
} sum;

static int map(trm_task *task, const trm_record *line)
{
    const trm_parsed *row = trm_fields(task, line);
    if (row->count != 2)
        return trm_fail(task, "-p fields takes two fields: the name and the number");
    sum one = {.count = 1};
    if (!trm_field_try_f64(task, &row->field[1], &one.sum)) {
        if (!trm_field_is_null(&row->field[1]))
            trm_field_f64(task, &row->field[1]); /* fails, and says why */
        trm_warning(task,
                    "rows with a missing value were left out: \"%.80s\" (for NaN, see --rule nan=number) "
                    "[note]",
                    line->data);
        return 0;
    }
    trm_emit(task, row->field[0].data, row->field[0].len, &one, sizeof one);
    return 0;
}

/* Writes two decimals, or 15 digits if the mean needs more. */
static int reduce(trm_task *task, const void *place, size_t len, trm_records *values)
{
    const sum *all = trm_next(values)->value;
    double mean = all->sum / (double)all->count;
    if (fabs(mean * 100 - round(mean * 100)) <= fabs(mean) * 1e-12)
        trm_emitf(task, place, len, "%.2f\t%" PRIu64, mean, all->count);
    else
        trm_emitf(task, place, len, "%.15g\t%" PRIu64, mean, all->count);
    return 0;
}

static const char *configure(trm_job *job)
{
    job->in[0].fields = fields;
    job->in[0].separator = job->in[0].input == TRM_CSV ? NULL : ";\t,";
    return NULL;
}

TRM_JOB(mean, .help = "computes the mean of the numbers for each name", .reduce = reduce,
        .configure = configure,
        .in = {{.map = map,
                .value = "fu",
                .fold = trm_sum,
                .reading = TRM_READ_TABLE | TRM_READ_CHOSEN | TRM_READ_COMMENTS | TRM_READ_MARKED_ROWS}});
TRM_TRAITS(TRM_TRAITS_OF_TOOLS | TRM_TRAIT_NAN);
