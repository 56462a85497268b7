#!/bin/sh
# Jobs write Parquet: docs/data/outputs.md.
# shellcheck source=tests/cases/parquet/with_parquet.sh
. "${srcdir:-.}/tests/cases/parquet/with_parquet.sh"
# shellcheck source=tests/cases/outputs/with_peers.sh
. "$srcdir/tests/cases/outputs/with_peers.sh"

# Writes each line's offset, and then its fields.
compile_kernel "$work/typer" <<'END'
#include <signal.h>
#include <unistd.h>
TRM_PARAM(const char *, columns, NULL, "");
static int map(trm_task *task, const trm_record *line)
{
    trm_emit(task, &line->offset, 8, line->data, line->len);
    return strcmp(line->data, "9000") == 0 && unlink("die") == 0 && raise(SIGKILL);
}
static const char *configure(trm_job *job) { return job->out[0].columns = columns, NULL; }
TRM_JOB(typer, .key = "u", .in = {{.map = map}}, .configure = configure);
END
typer() { trireme run "$work/typer.so" "$@"; }

case_numbers_that_lose_their_type_get_a_note() {
    printf 'town,price\nOslo,12.5\n7,NA\n' >a.csv
    exits 0 trireme run sort --records csv --header a.csv --partitions 1 -o a.parquet
    says "the numbers of 'price' come from text"
    never_says "'town'"
    exits 3 typer -p 'columns=at:decimal(9,2),line' a.csv --format csv -o -
    says "CSV has 'at' as the integers"
    exits 0 typer -p columns=at:int32,line:date --strict a.csv --format csv -o -
}

case_seeded_round_trips_agree_with_duckdb_and_open_in_pandas() {
    need_python duckdb pandas pyarrow
    exits 0 "$python" "$srcdir/tests/cases/outputs/round_trips.py" 1
}

case_one_file_promises_no_copy_of_skipped_records() {
    printf '1\nx\n' >in
    exits 0 trireme run group -p sum=1 --skip-bad-records in -o x.parquet
    says 'a job with -o DIR keeps a copy'
}

case_a_kernel_names_its_columns() {
    printf '1.5\t2024-02-29T01:02:03Z\n\n' >in
    set -- in -p 'columns=day:date, price:decimal(20, 2), at:utc(3)'
    exits 0 typer "$@" -o x.parquet
    prints 'day,price,at\n1970-01-01,1.50,2024-02-29 01:02:03+00:00\n1970-01-26,,\n' rows x.parquet
    trireme describe x.parquet | grep -q 'price  *decimal(20,2)'
    exits 0 typer "$@" --format parquet -o parts.parquet/
    [ -f parts.parquet/part-00000.parquet ]
    echo a >in
    prints 'offset,word\n0,a\n' typer in -p columns=offset,word --format csv -o -
    exits 0 trireme run wordcount in -o words.parquet
    prints 'key,value\na,1\n' rows words.parquet
}

case_a_name_chooses_parquet_for_parts_and_commands_too() {
    printf 'a\t2\n' >in
    exits 0 trireme run --map cat --reduce sum in -o x.pq
    prints 'a,2\n' sh -c 'trireme run convert x.pq -o - | sed 1d'
    exits 0 trireme run wordcount in --partitions 1 -o parts.parquet/
    [ -f parts.parquet/part-00000.parquet ]
}

case_grep_keeps_an_empty_text_apart_from_a_null() {
    echo >in
    exits 0 typer in -p columns=at,text -o a.parquet
    exits 0 trireme run convert a.parquet -o all.parquet
    exits 0 trireme run grep -p 'pattern=^0,$' a.parquet -o x.parquet
    never_says null
    cmp all.parquet x.parquet
}

case_an_empty_result_has_its_columns() {
    : >in
    exits 0 typer in -p columns=a,b -o x.parquet
    prints 'a,b\n' rows x.parquet
}

case_the_bytes_are_the_same_after_a_crash_under_mpirun_and_in_a_pipe() {
    seq 90000 >in
    set -- in -p columns=at,n:int32 --split-size 30K --gzip
    exits 0 typer "$@" -o plain.parquet
    rows plain.parquet --columns n | sed 1d | cmp - in
    touch die
    exits 0 typer "$@" -n 2 -o crashed.parquet
    [ ! -e die ]
    exits 0 under_mpirun run "$work/typer.so" "$@" -o under.parquet
    exits 0 typer "$@" --format parquet -o -
    for file in crashed.parquet under.parquet "$work/stdout"; do cmp plain.parquet "$file"; done
}

case_the_format_is_part_of_the_job() {
    echo a >in
    exits 0 trireme run wordcount in --partitions 1 --format parquet -o out
    prints '_SUCCESS\npart-00000.parquet\n' env LC_ALL=C ls out
    exits 3 trireme run wordcount in --partitions 1 --format parquet --gzip -o out
    exits 0 trireme run wordcount in --partitions 1 --overwrite -o out
    prints '_SUCCESS\npart-00000\n' env LC_ALL=C ls out
}

case_a_value_that_does_not_fit_keeps_the_old_output() {
    echo old >x.parquet
    while IFS='|' read -r type value message; do
        printf '%b\n' "$value" >in
        exits 3 typer in -p "columns=a,b:$type" --overwrite -o x.parquet </dev/null
        says "${message:-cannot hold \"$value\"}"
    done <<'END'
int8|128
decimal(3,1)|1.25
decimal(20,19)|10
date|2023-02-29
text|K\0366ln|needs UTF-8
real|1|unknown type 'real'
END
    holds x.parquet 'old\n'
}

case_the_order_of_the_files_does_not_change_the_types() {
    printf '3\n1\n' >a
    echo 2.5 >b
    exits 0 typer a -p columns=at,n:int8 -o a.parquet
    exits 0 typer b -p columns=at,n:double -o b.parquet
    exits 0 trireme run sort -p key=n a.parquet b.parquet -o x.parquet
    exits 0 trireme run sort -p key=n b.parquet a.parquet -o y.parquet
    prints 'at,n\n2,1\n0,2.5\n0,3\n' rows y.parquet
    cmp x.parquet y.parquet
}

case_tiny_sums_of_decimals_have_an_exponent() {
    printf '0.0000001\n0.000001\n' >in
    exits 0 typer in -p 'columns=at,v:decimal(18,8)' -o a.parquet
    prints_sorted '0,1,1e-07\n10,1,0.000001\nat,count,sum_v\n' trireme run group -p by=at -p sum=v a.parquet -o -
}

case_text_is_grouped_into_numbers() {
    printf 'town,n\n007,1.5\n007,10\n' >in
    exits 0 trireme run group --records csv --header -p by=town -p sum=n -p max=n in -o x.parquet
    prints 'town,count,sum_n,max_n\n007,2,11.5,10\n' rows x.parquet
}

case_group_adds_decimals_exactly() {
    seq 20000000000100 10000 20000999990100 | xargs printf '0x%014x\n' | write_parquet wide.parquet v:wide
    prints 'count,sum_v\n100000,200004999951000\n' trireme run group -p sum=v wide.parquet -o -
    seq 2000000000 2000099999 | sed 's/$/.01\t0.10000001/' >in
    exits 0 typer in -p 'columns=at,v:decimal(15,2),w:decimal(18,8)' -o in.parquet
    prints 'count,sum_v,sum_w\n100000,200004999951000,10000.001\n' trireme run group -p sum=v,w in.parquet -o -
}

case_unused_places_do_not_change_a_mean() {
    printf '999477.49\n330040.32\n' >in
    exits 0 typer in -p 'columns=at,v:decimal(38,18)' -o a.parquet
    prints 'count,mean_v\n2,664758.905\n' trireme run group -p mean=v a.parquet -o -
}

case_a_sum_beyond_38_digits_is_rounded() {
    yes 9000000.5 | head -n 40 >in
    exits 0 typer in -p 'columns=at,v:decimal(38,30)' -o a.parquet
    cp a.parquet b.parquet
    prints 'count,sum_v\n80,720000040\n' trireme run group -p sum=v --tasks 2 a.parquet b.parquet -o -
    says 'rounded to a double'
}

case_extremes_of_long_decimals_are_exact() {
    start=98765432109876.12345678901234567
    printf '%s\n' "${start}1" "${start}3" "-${start}1" "-${start}2" "${start}2" >in
    exits 0 typer in -p 'columns=at,v:decimal(38,18)' -o a.parquet
    exits 0 trireme run group -p min=v -p max=v a.parquet -o x.parquet
    prints "count,min_v,max_v\n5,-${start}2,${start}3\n" rows x.parquet
}

case_a_copied_row_is_not_taken_for_one_field() {
    compile_kernel copier <<'END'
TRM_PARAM(const char *, fields, "", "");
static int map(trm_task *task, const trm_record *row) { return trm_emit_record(task, row->data, row->len), 0; }
static const char *configure(trm_job *job) { return job->in[0].fields = *fields ? fields : NULL, NULL; }
TRM_JOB(copier, .in = {{.map = map}}, .out = {{.format = TRM_RECORDS, .columns = "a,b"}}, .configure = configure);
END
    echo Oslo >in
    exits 0 typer in -p columns=at,town -o a.parquet
    exits 1 trireme run ./copier.so a.parquet -o x.parquet
    says 'has no TAB.*\.fields'
    exits 0 trireme run ./copier.so -p fields=1 a.parquet -o y.parquet
    prints 'a,b\n0,Oslo\n' rows y.parquet
}

case_a_sum_of_durations_names_its_unit() {
    echo 1000 | write_parquet a.parquet d:i64 duration=1
    exits 0 trireme run group -p sum=d a.parquet -o x.parquet
    says "without its unit 'milliseconds'"
}

case_the_pages_show_what_their_commands_print() {
    follow_page data/tables.md#file-formats
    follow_page data/outputs.md#parquet-and-array-files
}

run_cases
