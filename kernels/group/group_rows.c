/* group: counts the rows of each key, and computes sums, extremes, means and deviations of other columns.
 *
 *     trireme run group --records csv --header -p by=town -p sum=price -p mean=age sales.csv -o out
 *
 * The value is the count, followed by the state of each aggregate, and one fold combines them all.
 *
 *     group_plan.c    parameters and header → the layout of a value, and the fold
 *     group_table.c   rows → their groups' values → pairs
 *     group_map.c     adds the columns of a batch to those values
 *     group_compact.c the short way for small exact numbers
 *     group_output.c  a value → a row of the result; group_typed.c for Parquet
 *     group_decimals.c  exact aggregates of decimals */
#include "../fields.h"
#include "group_plan.h"

#include <trireme_private.h>

#define TEXT_BYTES_MAX 65535u

TRM_PARAM(const char *, by, "", "the key columns, by number or name, such as town,year; default: one group");
TRM_PARAM(const char *, sum, "", "columns to add up, such as price,tax or 3-40 or jan:dec");
TRM_PARAM(const char *, min, "", "columns of which to find the smallest number, date or text");
TRM_PARAM(const char *, max, "", "columns of which to find the largest number, date or text");
TRM_PARAM(const char *, mean, "", "columns to average");
TRM_PARAM(const char *, sd, "", "columns of which to find the sample standard deviation");
TRM_PARAM(bool, as_text, false, "min and max compare all cells as text, also numbers");
TRM_PARAM(uint64_t, text_bytes, 0,
          "the longest text that a min or max can be; 0: 39, or 15 with many aggregates");

static void tell_uses(trm_task *task)
{
    const trm_field *field = trm_columns(task, 0)->field;
    for (size_t i = 0; i < plan.keys; i++) {
        trm_private_use_as_key(task, field[i].column);
        trm_private_show_column(task, field[i].column);
    }
    for (size_t i = 0; i < plan.count; i++)
        trm_private_show_column(task, field[plan.aggregates[i].field].column);
}

static int setup(trm_task *task)
{
    if (task->reducing)
        group_begin_output(task);
    if (group_plan_make(task))
        return -1;
    tell_uses(task);
    if (plan.has_types)
        group_declare_columns(task);
    return 0;
}

static const char *configure(trm_job *job)
{
    if (text_bytes > TEXT_BYTES_MAX)
        return "-p text-bytes must be at most 65535";
    group_plan_describe(&job->in[0], &(group_request){by, {sum, min, max, mean, sd}, as_text, text_bytes});
    return set_separator(job);
}

TRM_JOB(group, .help = "counts, adds up and averages columns for each key",
        .in = {{.map_batch = group_map,
                .value = "u",
                .fold = trm_sum,
                .setup = group_begin_map,
                .cleanup = group_end_map,
                .reading = TRM_READ_TABLE | TRM_READ_TABLE_NOTES | TRM_READ_NAMES}},
        .setup = setup, .reduce = group_reduce, .out = {{.format = TRM_RECORDS, .header = group_header}},
        .configure = configure, .totals = {[MISSING_VALUES] = "missing_values"});
TRM_TRAITS(TRM_TRAITS_OF_TOOLS | TRM_TRAIT_NULLS | TRM_TRAIT_NO_LISTS);
