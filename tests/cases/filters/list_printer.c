/* Prints each row's lists as [1,2,] or null. */
#include <stdio.h>
#include <trireme.h>

enum { LISTS_MAX = 16 };

TRM_PARAM(const char *, fields, "", "the lists");
TRM_PARAM(bool, as_numbers, false, "mistakes the first for a plain column");

static int print(trm_task *task, const trm_batch *batch)
{
    static char line[1 << 20];
    const uint64_t *start[LISTS_MAX];
    const trm_string *text[LISTS_MAX];
    if (as_numbers)
        trm_column_f64(task, batch->column);
    for (size_t c = 0; c < batch->count; c++) {
        trm_list list = trm_column_list(task, &batch->column[c]);
        start[c] = list.start;
        text[c] = trm_column_text(task, list.items);
    }
    for (size_t row = 0; row < batch->rows; row++) {
        char *to = line;
        for (size_t c = 0; c < batch->count; c++) {
            bool is_null = batch->column[c].missing && batch->column[c].missing[row];
            to += sprintf(to, "%s", is_null ? "null" : "[");
            for (uint64_t i = start[c][row]; i < start[c][row + 1]; i++)
                to += sprintf(to, "%.*s,", (int)text[c][i].len, text[c][i].data);
            to += sprintf(to, "%s", is_null ? "" : "]");
        }
        trm_emit_record(task, line, (size_t)(to - line));
    }
    return 0;
}

static const char *configure(trm_job *job)
{
    job->in[0].fields = fields;
    return NULL;
}

TRM_JOB(lists, .configure = configure, .in = {{.map_batch = print}}, .out = {{.format = TRM_RECORDS}});
