#!/bin/sh
# A new file repeats the tasks that have listed its directory. Logs, and what the job itself makes, repeat nothing.
# shellcheck source=tests/cases/cases.sh disable=SC2016
. "${srcdir:-.}/tests/cases/cases.sh"
# shellcheck source=tests/cases/costly/watch_lib.sh
. "$srcdir/tests/cases/costly/watch_lib.sh"

is_done() {
    exits 0 "$@"
    says 'done already'
}

case_a_glob_in_the_working_directory_finds_a_new_file() {
    printf 'a\nb\n' >in
    echo 1 >one.dat
    for private in '' --private-dir; do
        map='read -r f; if [ $f = a ]; then cat *.dat; else echo 0; fi'
        rm -f two.dat
        exits 0 commands --map "$map" --overwrite $private
        touch slurm-7.out screen.o81 core.5 .in.swp
        is_done commands --map "$map" $private
        echo 2 >two.dat
        exits 0 commands --map "$map" $private
        says "1 task will run again, because the list of files in '.' has changed"
        result_is '0 1 2'
    done
}

case_logs_count_for_a_task_that_has_read_one() {
    echo a >in
    echo 1 >one.log
    exits 0 commands --map 'cat *.log'
    echo 2 >two.log
    exits 3 commands --map 'cat *.log'
}

case_a_directory_that_the_job_writes_to_counts_by_the_other_names() {
    printf 'a\nb\nc\nd\n' >in
    mkdir -p data "$work/far" && ln -sfn "$work/far" link
    for dir in . data link; do
        for form in --task-records=1 --same-process; do
            rm -f "$dir"/*.dat
            echo 1 >"$dir/in_1.dat"
            set -- run in $form -n 1 --executors 2 -o out --map "read -r f; cat $dir/in_*.dat >$dir/out_\$f.dat; echo \$f"
            exits 0 trireme "$@" --overwrite
            is_done trireme "$@"
            rm "$dir/out_a.dat"
            is_done trireme "$@"
            echo 2 >"$dir/in_2.dat"
            exits 3 trireme "$@"
            says 'the list of files in'
        done
    done
}

case_what_a_failed_attempt_has_left_is_no_new_file() {
    printf 'a\nb\n' >in
    mkdir data && echo 1 >data/one.dat
    map='read -r f; cat data/*.dat; [ $f = a ] || [ -e mended ] || { touch data/part.$$; exit 1; }'
    exits 1 commands --map "$map" --executors 1 --max-attempts 1
    touch mended
    exits 0 commands --map "$map"
    says 'reusing 1 of 2'
}

case_a_task_may_remove_what_was_there_before() {
    printf 'a\nb\n' >in
    touch a.old b.old
    map='read -r f; rm -f $f.o*; echo $f'
    exits 0 commands --map "$map"
    is_done commands --map "$map"
}

case_pythons_search_for_modules_is_no_glob() {
    echo a >in
    echo 1 >one.dat
    echo 'value = 5' >own.py
    echo 'import json, own; print(own.value, open("one.dat").read())' >plain.py
    echo 'import pathlib; print(*(one.read_text() for one in pathlib.Path.cwd().glob("*.dat")))' >globs.py
    python=$(python3 -c 'import sys; print(sys.executable)')
    exits 0 commands --map "$python plain.py"
    touch plot.png
    is_done commands --map "$python plain.py"
    exits 0 commands --map "$python globs.py" --overwrite
    echo 2 >two.dat
    exits 3 commands --map "$python globs.py"
}

run_cases
