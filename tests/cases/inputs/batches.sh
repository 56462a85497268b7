#!/bin/sh
# map_batch gets from text what map and trm_fields get.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

compile_kernel "$work/k" <<'END'
#include <math.h>
TRM_PARAM(const char *, way, "columns", "");
static void show(trm_task *task, const char *text, size_t len, double number, const trm_parsed *row)
{
    trm_emitf(task, text, len, "%.17g %s", number, row->line);
}
static double number_of(trm_task *task, trm_field field)
{
    return trm_field_is_null(&field) ? NAN : trm_field_f64(task, &field);
}
static int map(trm_task *task, const trm_record *line)
{
    const trm_parsed *row = trm_fields(task, line);
    show(task, row->field->data, row->field->len, number_of(task, row->field[1]), row);
    return 0;
}
static int map_batch(trm_task *task, const trm_batch *batch)
{
    const trm_column *x = &batch->column[1];
    const trm_string *text = trm_column_text(task, &batch->column[0]);
    if (!strcmp(way, "beyond"))
        trm_column_f64(task, x + 1);
    if (!strcmp(way, "fail"))
        return trm_fail(task, "%s is too large", x->name);
    for (size_t i = 0; i < batch->rows; i++) {
        double number = !strcmp(way, "fields")     ? number_of(task, trm_batch_field(task, x, i))
                        : !strcmp(way, "integers") ? trm_column_i64(task, x)[i] % 1000
                                                   : trm_column_f64(task, x)[i];
        show(task, text[i].data, text[i].len, number, trm_batch_row(task, i));
    }
    return 0;
}
static const char *configure(trm_job *job)
{
    if (!strcmp(way, "rows") || !strcmp(way, "both"))
        job->in[0].map = map;
    if (!strcmp(way, "rows"))
        job->in[0].map_batch = NULL;
    return NULL;
}
TRM_JOB(k, .configure = configure, .in = {{.map_batch = map_batch, .fields = "name,x", .reading = TRM_READ_WHOLE_ROWS}});
END
by() { trireme run "$work/k.so" --records csv --header -o - -p way="$1" "${2:-t.csv}" ${3:+"$3"}; }

case_awkward_rows_arrive_as_they_do_one_by_one() {
    awk 'BEGIN {
        srand(7)
        names = split("Oslo||\"a \"\"b\"\"\"|\"two\nlines\"|\"c,d\"|name| e", name, "|")
        numbers = split("7|-12|NA||3.25|0.1|-0|1e3| 5 |9007199254740993", number, "|")
        print "name,pad,x" >"t.csv"
        print "x;name;pad" >"u.csv"
        for (i = 0; i < 30000; i++) {
            one = name[1 + int(rand() * names)]; x = number[1 + int(rand() * (i / 3000 % numbers))]
            printf "%s,%d%s%s", one, i, i % 97 ? "," x : "", i % 89 ? "\n" : "\r\n\nname,pad,x\n" >"t.csv"
            if (i < 2000) printf "%d,5;%s;%d\n", i, one, i >"u.csv"
        }
        printf "last,0,1" >"t.csv"
    }'
    gzip -c t.csv >v.csv
    exits 0 by rows '?.csv'
    mv "$work/stdout" expected
    [ "$(wc -l <expected)" = 62002 ]
    for option in --tasks=1 --split-size=50001 --skip-bad-records; do
        exits 0 by columns '?.csv' $option
        cmp expected "$work/stdout"
    done
    exits 0 by fields '?.csv'
    cmp expected "$work/stdout"
}

case_integers_keep_all_their_digits() {
    printf 'name,x\na,9223372036854775807\nb,12.0\n' >t.csv
    prints 'a\t807 a,9223372036854775807\nb\t12 b,12.0\n' by integers
    for bad in '' 1.5 1.00000000000000000001; do
        printf 'name,x\na,1\nb,%s\n' $bad >t.csv
        exits 1 by integers
        says 'line 3: no '
    done
}

case_a_failure_names_its_row_or_its_batch() {
    printf 'name,x\na,1\nb,two\nc,3\n' >t.csv
    exits 1 by columns
    says "line 3: no number in field 2: \"two\" in column 'x'"
    prints 'a\t1 a,1\nc\t3 c,3\n' by columns t.csv --skip-bad-records
    exits 1 by fail
    says 'line 2 or one of the next 2: x is too large'
}

case_misuse_is_refused() {
    printf 'name,x\na,1\n' >t.csv
    exits 1 by beyond
    says 'the batch lacks'
    exits 3 by both
    says 'has map_batch'
}

run_cases
