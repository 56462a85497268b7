/* distinct: counts the distinct lines, or values of a field, and all lines. The two totals appear in
 * _SUCCESS and on the terminal. With -p lines it also writes the distinct values. */
#include "fields.h"

enum { DISTINCT, ALL };

TRM_PARAM(uint64_t, field, 0, "the field to compare; 0: the whole line");
TRM_PARAM(bool, lines, false, "write each distinct line or field once");

static bool rows; /* keys are whole CSV rows, written unchanged */

static int map(trm_task *task, const trm_record *line)
{
    size_t len = line->len;
    const char *at = field ? find_field(line, field, &len) : line->data;
    if (!at)
        return trm_fail(task, "no field %d in \"%.80s\"", (int)field, line->data);
    if (field)
        at = read_field(at, &len);
    trm_emit_u64(task, at, len, 1);
    return 0;
}

static int reduce(trm_task *task, const void *line, size_t len, trm_records *counts)
{
    trm_add(task, DISTINCT, 1);
    trm_add(task, ALL, (double)*(uint64_t *)trm_next(counts)->value);
    if (lines)
        trm_emit(task, line, len, "\n", rows);
    return 0;
}

static const char *configure(trm_job *job)
{
    const char *wrong = check_separator(job);
    rows = quotes && !field;
    if (rows)
        job->out[0] = (trm_output){.format = TRM_RAW, .header = lines ? same_header : NULL};
    return wrong;
}

TRM_JOB(distinct, .help = "counts distinct lines", .in = {{.map = map, .value = "u", .fold = trm_sum}},
        .reduce = reduce, .configure = configure, .out = {{.value = ""}},
        .totals = {[DISTINCT] = "distinct", [ALL] = "lines"});
