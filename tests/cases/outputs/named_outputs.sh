#!/bin/sh
# An output's name chooses its format: docs/data/outputs.md.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# gives NAME TEXT ARGUMENT…: the job's single file has this text.
gives() {
    file=$1 text=$2
    shift 2
    exits 0 trireme run "$@" --overwrite --single -o "$file"
    holds "$file" "$text"
}

case_pairs_get_the_format_of_the_name_unless_an_option_says_otherwise() {
    printf 'a,b\t2\n' >in
    gives x.csv '"a,b",2\n' --reduce sum in
    gives x.tsv 'a,b\t2\n' --reduce sum in
    gives x.JSON '["a,b",2.0]\n' --reduce sum in
    gives x.csv '["a,b",2.0]\n' --reduce sum in --format json
    exits 0 trireme run --reduce sum in -o parts.csv
    prints '"a,b",2\n' parts parts.csv
    mv parts.csv parts.txt
    exits 3 trireme run --reduce sum in -o parts.txt
}

case_a_kernels_header_and_tabs_become_columns() {
    compile_kernel k <<'END'
static int map(trm_task *task, const trm_record *line) { trm_emitf(task, line->data, line->len, "1\t2"); return 0; }
static const char *header(trm_task *task) { return "name\tx\ty"; }
TRM_JOB(k, .in = {{.map = map}}, .out = {{.header = header}});
END
    echo a >in
    gives x.csv 'name,x,y\na,1,2\n' ./k.so in
}

case_rows_are_converted_only_if_they_have_another_format() {
    printf 'k,v\n"a","1,5"\n' >a.csv
    printf 'k;v\na;1,5\n' >b.csv
    printf 'k\tv\na\t1,5\n' >c.tsv
    gives x.csv 'k,v\n"a","1,5"\n' convert --records csv --header a.csv
    gives x.csv 'k,v\n"a","1,5"\n' grep -p pattern=. a.csv
    gives x.csv 'k;v\na;1,5\n' sort --records csv --header b.csv
    gives x.csv 'k,v\na,"1,5"\n' sort --header c.tsv
    gives x.tsv 'k\tv\na\t1,5\n' convert --records csv --header a.csv
    gives x.jsonl '["k","v"]\n["a","1,5"]\n' convert --records csv --header a.csv
    echo '{"a": 1, "b": 2}' >in
    gives x.jsonl '{"a": 1, "b": 2}\n' grep -p pattern=a in
}

case_a_command_may_print_the_format_itself() {
    while IFS='|' read -r name printed written; do
        printf '%b' "$printed" >in
        gives "$name" "${written:-$printed}" --map cat in </dev/null
    done <<'END'
x.csv|a,"b\tc\nd\te"\n1,2\n|
x.csv|a,b\t1\n5" disk\t2\n|"a,b",1\n"5"" disk",2\n
x.json|{\n\t"a": 1\n}\n|
x.json|42\n"a"\n|
x.json|[INFO] a\t1\nb\n|["[INFO] a","1"]\n["b"]\n
END
}

case_a_name_compresses_once() {
    echo a >in
    for tool in gzip:gz zstd:zst xz:xz bzip2:bz2; do
        command -v "${tool%:*}" >/dev/null || continue
        trireme run wordcount in --"${tool%:*}" -o - >/dev/null 2>&1 || continue # this build lacks it
        exits 0 trireme run wordcount in --single -o "x.csv.${tool#*:}"
        prints 'a,1\n' "${tool%:*}" -dc "x.csv.${tool#*:}"
    done
    exits 0 trireme run --map gzip in --single -o own.gz
    prints 'a\n' sh -c 'gzip -dc own.gz; true' # it warns of the newline that ends the last line
}

case_a_format_that_the_job_cannot_write_stops_it() {
    echo a >in
    for name in x.Xlsx x.npy x.nc x.parquet.gz; do
        exits 2 trireme run wordcount in -o $name
        says "cannot write the format of .*$name.*name it .*\.csv"
        [ ! -e $name ]
    done
    exits 0 trireme run wordcount in -o run.nc/out
    exits 0 trireme run wordcount in -o run.h5/
    prints 'a\t1\n' parts run.h5
}

case_only_a_single_csv_file_keeps_formulas_from_running() {
    printf '=1+1\t@ada\t-5\t-3 m\t+f(1)\t@a!b\t-a|b\n' >in
    live='=1+1,@ada,-5,-3 m,+f(1),@a!b,-a|b\n'
    gives x.csv "\"'=1+1\",@ada,-5,-3 m,\"'+f(1)\",\"'@a!b\",\"'-a|b\"\n" sort in --strict
    says 'formulas .*--allow formula'
    gives x.csv "$live" sort in --allow formula
    never_says formula
    prints "$live" trireme run sort in --format csv -o -
    exits 0 trireme run sort in -o parts.csv
    prints "$live" parts parts.csv
    printf '=h,v\n"=1,2","a,=b\n=c"\n' >a.csv
    gives x.csv "'=h,v\n\"'=1,2\",\"a,=b\n=c\"\n" convert --records csv --header a.csv
    gives x.csv "'=h,v\n\"'=1,2\",\"a,=b\n=c\"\n" --map 'cat a.csv' in
}

case_an_escaped_column_has_its_backslashes_escaped() {
    printf '"a\\n\nb",1\n' >a.csv
    prints 'a\\\\n\\nb\t1\n' trireme run --records csv --reduce sum a.csv --strict -o -
    says 'a newline or a tab'
}

run_cases
