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
        says "1 task will run again, because the list of files in '.', whose newest is 'two.dat', has changed"
        result_is '0 1 2'
    done
}

case_logs_count_for_a_task_that_has_read_one() {
    echo a >in
    for name in one.out two.out gas.o2.out; do
        exits 0 commands --map 'cat *.out || echo none' --overwrite
        touch "slurm-${#name}${name%%.*}.out" && is_done commands --map 'cat *.out || echo none'
        rm slurm-*
        echo 1 >$name
        exits 3 commands --map 'cat *.out || echo none'
    done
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

case_a_directory_that_a_case_has_made_counts_by_the_users_names() {
    echo a >in
    for map in 'mkdir -p made; touch made/own.dat; echo made/*.dat' 'echo made/*.dat; mkdir -p made'; do
        rm -rf made
        exits 0 commands --map "$map" --overwrite
        is_done commands --map "$map"
        touch made/new.dat
        exits 3 commands --map "$map"
        rm -r made
        is_done commands --map "$map"
    done
}

case_data_elsewhere_may_be_named_like_the_log_of_a_batch_job() {
    echo a >in
    mkdir data
    for name in gas.o3 flux-300K.out core.1; do
        exits 0 commands --map 'echo data/*' --overwrite
        touch data/$name
        exits 3 commands --map 'echo data/*'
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
    touch a.other
    exits 3 commands --map "$map"
    is_done commands --map "$map" --unwatched=a.other
}

case_a_removal_hides_no_new_log_from_its_reader() {
    echo a >in
    touch one.out old
    exits 0 commands --map 'rm -f old; cat *.out'
    touch two.out
    exits 3 commands --map 'rm -f old; cat *.out'
}

case_what_a_replaced_job_has_made_is_the_users() {
    echo a >in
    exits 0 commands --map 'touch a.dat b.dat'
    mv b.dat b.away
    exits 0 commands --map 'echo *.dat' --overwrite
    touch b.dat
    exits 3 commands --map 'echo *.dat'
}

case_a_new_lock_file_has_not_changed() {
    printf 'a\nb\n' >in
    exits 0 commands --map 'flock lock cat'
    is_done commands --map 'flock lock cat'
}

case_pythons_search_for_modules_is_no_glob() {
    echo a >in
    mkdir one && echo 1 >one/e.dat && echo 1 >one.dat
    printf 'import json, os\ntry: import sys, own\nexcept ImportError: pass\nprint(open("one.dat").read())\n' >plain.py
    python=$(python3 -c 'import sys; print(sys.executable)')
    exits 0 commands --map "$python plain.py"
    touch plot.png plot.py
    is_done commands --map "$python plain.py"
    touch own.py
    exits 3 commands --map "$python plain.py"
    says "'own.py' has changed"
    rm own.py
    mkdir own && touch own/__init__.py
    exits 3 commands --map "$python plain.py"
    for pattern in '*.dat' '*/e.dat'; do
        echo "import pathlib; print(*(one.read_text() for one in pathlib.Path.cwd().glob('$pattern')))" >globs.py
        exits 0 commands --map "$python globs.py" --overwrite
        mkdir two && echo 2 >two/e.dat && echo 2 >two.dat
        exits 3 commands --map "$python globs.py"
        rm -r two two.dat
    done
}

run_cases
