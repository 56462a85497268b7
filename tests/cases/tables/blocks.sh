#!/bin/sh
# Text that is read by blocks gives the rows, numbers and messages of text that is read row by row.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

compile_kernel "$work/k" <<'END'
#include <math.h>
TRM_PARAM(bool, batches, false, "");
TRM_PARAM(const char *, fields, "", "a number, then texts");
TRM_PARAM(uint64_t, reading, 0, "");
static int show(trm_task *task, double number, trm_string key, trm_string line, const trm_parsed *row)
{
    trm_emitf(task, key.data, key.len, "%a <%.*s> <%s>", number, (int)line.len, line.data, row->line);
    return strstr(row->line, "refused") ? trm_fail(task, "refused") : 0;
}
static int map(trm_task *task, const trm_record *line)
{
    const trm_parsed *row = trm_fields(task, line);
    double number = trm_field_is_null(row->field) ? NAN : trm_field_f64(task, row->field);
    trm_field key = trm_join(task, row->field + 1, row->count - 1);
    return show(task, number, (trm_string){key.data, key.len}, (trm_string){row->line, row->len}, row);
}
static int map_batch(trm_task *task, const trm_batch *batch)
{
    const double *number = trm_column_f64(task, batch->column);
    const trm_string *key = trm_batch_join(task, batch->column + 1, batch->count - 1);
    const trm_string *line = trm_batch_lines(task);
    for (size_t i = 0; i < batch->rows; i++) {
        const trm_parsed *row = trm_batch_row(task, i);
        if (show(task, number[i], key[i], line ? line[i] : (trm_string){row->line, row->len}, row))
            return -1;
    }
    return 0;
}
static const char *configure(trm_job *job)
{
    job->in[0].fields = fields;
    job->in[0].reading = reading | TRM_READ_WHOLE_ROWS;
    job->in[0].map = batches ? NULL : map;
    job->in[0].map_batch = batches ? map_batch : NULL;
    return NULL;
}
TRM_JOB(k, .configure = configure, .in = {{.map = map}});
END

case_seeded_tables_read_alike() {
    command -v python3 >/dev/null || skip_case 'no python3'
    exits 0 python3 -B "$srcdir/tests/cases/tables/seeded_blocks.py" "$work/k.so" 0 $((28 / ${TRM_TEST_DIVISOR:-1}))
}

# trm_batch_row, which the kernel above calls, would warn in any case.
case_another_header_is_noticed_within_a_block() {
    for other in 'Name,ID' '"name","id"\r'; do
        printf 'id,name\n1,a\n2,b\n%b\n3,c\n' "$other" >in
        exits 3 trireme run group --records csv --header -p by=id in -o -
        says 'header of another table'
    done
}

# Otherwise the kernel would work until its first file with quotes.
case_lines_of_a_batch_need_whole_rows() {
    compile_kernel lines <<'END'
static int map(trm_task *task, const trm_batch *batch) { return !trm_batch_lines(task); }
TRM_JOB(lines, .in = {{.map_batch = map, .fields = "1"}});
END
    seq 3 >text
    exits 1 trireme test ./lines.so text
    says 'needs TRM_READ_WHOLE_ROWS'
}

run_cases
