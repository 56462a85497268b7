#!/bin/sh
# --adopt carries work over a new column of a table.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"
# shellcheck source=tests/cases/costly/watch_lib.sh
. "$srcdir/tests/cases/costly/watch_lib.sh"

# table FIELDS [MORE]: a kernel that gives a row's second field under its first.
table() {
    kernel "const trm_field *cell = trm_fields(task, line)->field;
    ${2:-}
    trm_emit(task, cell[0].data, cell[0].len, cell[1].data, cell[1].len);" \
        ".in = {{.map = map, .task_records = 1, .input = TRM_CSV, .fields = \"$1\"}}"
    printf 'id,x\n"a,a",1\nb,2\nc,3\n' >in
}
computed_rows() { [ "$(wc -l <"$work/calls")" -eq "$1" ] || wrong "computed '$(cat "$work/calls")', not $1 rows"; }

case_results_are_adopted_wherever_the_column_is() {
    table id,x
    exits 0 job --header
    for edit in 's/$/,"n,n"/' 's/^/m,/' 's/,"n/,o,"n/' 's/$/,p,q/'; do
        sed -i "$edit" in
        exits 3 job --header
        says 'the input has .*new column.*--adopt'
        exits 0 job --header --adopt
        says 'adopted the results of 3 of 3'
        exits 0 job --header
        computed_rows 1
        result_is 'a,a 1 b 2 c 3'
    done
}

case_the_kernel_and_a_row_may_change_too() {
    table id,x
    exits 0 job --header
    table id,x 'puts("rebuilt");'
    sed -i 's/$/,n/; s/^b,2/b,7/' in
    exits 0 job --header --adopt
    says 'adopted the results of 2 of 3'
    exits 0 job --header
    result_is 'a,a 1 b 7 c 3'
}

case_a_column_that_the_kernel_reads_fails_the_check() {
    table 1,2
    exits 0 job --header
    sed -i 's/^/m,/' in
    exits 0 job --header --adopt
    exits 3 job --header
    says 'changed-result'
    result_is 'a,a 1 b 2 c 3'
}

case_kept_files_follow() {
    table id,x 'const char name[] = {cell[1].data[0], 0};
    trm_enter_dir(task);
    spill("log", "w", name);
    trm_keep_file(task, "log", name);'
    exits 0 job --header
    sed -i 's/$/,n/' in
    exits 0 job --header --adopt
    exits 0 job --header
    computed_rows 1
    prints '1\n2\n3\n' cat out/_files/1 out/_files/2 out/_files/3
}

case_a_private_directory_follows() {
    table id,x 'spill("log", "w", "text");'
    exits 0 job --header --private-dir
    sed -i 's/$/,n/' in
    exits 0 job --header --private-dir --adopt
    exits 0 job --header --private-dir
    computed_rows 1
    prints 'text\ntext\ntext\n' cat out/_files/*/log
}

run_cases
