/* collapse: the mean, sum, extremes and other aggregates of arrays over some of their axes.
 *
 * Maps add batches to tiles of the result in place (scatter.c), a fold merges the tiles of different maps
 * (tile.c), and reduce checks that the files fit together (coverage.c) and writes the tiles (result.h). */
#include "coverage.h"
#include "intervals.h"
#include "result.h"
#include "scatter.h"
#include "size_advice.h"

#include <trireme_private.h>

TRM_PARAM(const char *, over, "all",
          "the axes to collapse, such as time or lat,lon; none combines files cell by cell");
TRM_PARAM(const char *, by, "",
          "parts of dates with a result each, such as time.month or time.year,time.month");
TRM_PARAM(const char *, mean, "", "variables to average");
TRM_PARAM(const char *, sum, "", "variables to add up");
TRM_PARAM(const char *, min, "", "variables whose minimum is wanted");
TRM_PARAM(const char *, max, "", "variables whose maximum is wanted");
TRM_PARAM(const char *, count, "", "variables whose values are counted, without the missing ones");
TRM_PARAM(const char *, sd, "", "variables whose sample standard deviation is wanted");
TRM_PARAM(const char *, integral, "", "variables to add up with their weights");
TRM_PARAM(
    const char *, weight, "",
    "the weights of mean, sd and integral: @size, @size:NAME, a variable, cos(lat), or a list of factors");
TRM_PARAM(bool, cf, false,
          "NetCDF keeps collapsed axes with size 1, an unlimited time, and the variables' names");
TRM_PARAM(bool, dates, false, "a table shows times as dates, and not as numbers");
TRM_PARAM(const char *, format, "table", "table, netcdf or npy; --format sets it");

static bool has_begun;
static uint64_t results;

static int map(trm_task *task, const trm_batch *batch)
{
    size_advice_note(task, batch);
    return scatter_batch(task, batch);
}

static int setup(trm_task *task)
{
    if (wanted.format != AS_TABLE && trm_task_partitions(task) > 1)
        return trm_fail(task, "one task writes an array file: use --partitions 1");
    reduction_begin(task, over);
    table_set_types(task);
    coverage_begin(task, over);
    intervals_begin();
    size_advice_begin();
    has_begun = false;
    results = 0;
    return 0;
}

static int reduce(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    static const struct {
        void (*begin)(trm_task *task);
        void (*write)(trm_task *task, const tile *from);
    } writers[] = {[AS_TABLE] = {table_begin, table_write},
                   [AS_NETCDF] = {array_begin, array_write},
                   [AS_NPY] = {array_begin, array_write}};
    if (be64toh(*(const uint64_t *)key) < SECTION_AXES) {
        if (!intervals_take(task, key, key_len))
            coverage_check(task, key, key_len);
        return 0;
    }
    const tile *from = trm_next(values)->value;
    if (from->disagrees) /* along an axis too long for Trireme to compare */
        trm_refuse_input(task, "an input has other coordinates than '%s': convert it, or run the job on each",
                         wanted.schema->path);
    if (!has_begun)
        writers[wanted.format].begin(task);
    has_begun = true;
    writers[wanted.format].write(task, from);
    results += from->shape.cells * from->shape.aggregates;
    return 0;
}

/* A table may lack rows, but an array needs every cell. */
static int cleanup(trm_task *task)
{
    if (!task->reducing || wanted.format == AS_TABLE)
        return 0;
    if (!results)
        trm_refuse_input(task,
                         "'%s' is empty in '%s' and in all other inputs, so there is no array to write: "
                         "check them, and any --where",
                         wanted.schema->column->name, wanted.schema->path);
    uint64_t needed = wanted.aggregates;
    for (size_t k = 0; k < wanted.kept; k++)
        needed *= coverage_size(k);
    if (results != needed)
        trm_refuse_input(
            task,
            "'%s' and the other inputs leave gaps in the array: add the missing files, or write a table",
            wanted.schema->path);
    return 0;
}

static const char *configure(trm_job *job)
{
    const char *const variables[] = {[MEAN] = mean,   [SUM] = sum, [MIN] = min,          [MAX] = max,
                                     [COUNT] = count, [SD] = sd,   [INTEGRAL] = integral};
    const char *wrong = reduction_configure(&job->in[0].fields, variables, weight, format);
    if (wrong)
        return wrong;
    if (cf && wanted.format != AS_NETCDF)
        return "-p cf shapes a NetCDF file: add --format netcdf";
    if (dates && wanted.format != AS_TABLE)
        return "-p dates is for tables, and an array file keeps its times as numbers: leave it out";
    wanted.writes_dates = dates;
    wanted.has_frame = cf;
    if (wanted.format != AS_TABLE)
        job->out[0] = (trm_output){.key = "", .format = TRM_RAW};
    if (*by) /* a grid for each period */
        trm_add_traits(TRM_TRAIT_WIDE_FOLD);
    return trm_private_periods(&wanted.by, by);
}

TRM_JOB(collapse, .help = "averages, sums or counts arrays over axes, or finds their extremes",
        .in = {{.map_batch = map,
                .setup = scatter_begin,
                .fields = "",
                .reading = TRM_READ_TABLE | TRM_READ_NAMES,
                .value = "*u",
                .fold = tile_fold}},
        .out = {{.format = TRM_RECORDS, .header = table_header}}, .sorted = true, .setup = setup,
        .reduce = reduce, .cleanup = cleanup, .configure = configure);
/* The result is small, and to sort it among several parts would read chunks twice. */
TRM_TRAITS(TRM_TRAIT_INPUT_TEXT | TRM_TRAIT_NULLS | TRM_TRAIT_NO_LISTS | TRM_TRAIT_PERIODS |
           TRM_TRAIT_ARRAY_FILE | TRM_TRAIT_ONE_PART);
