#!/bin/sh
# --map and --reduce: how the input is cut, headers, and commands that have changed.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

case_a_small_input_goes_to_one_process() {
    seq 5000 >in
    prints '4999\n' trireme run --executors 4 --map 'sed 1d | wc -l' in -o -
    says 'one process .* --tasks 4'
}

case_tasks_cuts_a_small_input_and_joins_a_large_one() {
    seq 10 21 >in
    prints '4\n4\n4\n' trireme run --tasks 3 --map 'wc -l' in -o -
    seq 900000 >in
    prints '900000\n' trireme run --tasks 1 --map 'wc -l' in -o -
}

case_other_tasks_make_another_job() {
    seq 10 21 >in
    exits 0 trireme run --tasks 3 --map 'wc -l' in -o out
    exits 3 trireme run --tasks 1 --map 'wc -l' in -o out
    says '--tasks was 3 and is now 1'
    seq 300000 >in
    exits 0 trireme run --map 'wc -l' in -o large
    exits 3 trireme run --tasks 1 --map 'wc -l' in -o large
    says '--tasks was not given and is 1 now'
}

case_a_changed_script_is_noticed_however_it_is_named() {
    mkdir bin 'my tools'
    echo x >in
    export HOME="$PWD" PATH="$PWD/bin:$PATH" TOOLS="$PWD/my tools"
    # shellcheck disable=SC2088
    for command in 'sh $PWD/bin/m.sh' '~/bin/m.sh' 'cat | m.sh' 'cd bin && ./m.sh' 'sh "${TOOLS}"/m.sh' \
        'sh "$(pwd)/my tools/m.sh"' '(cd /); sh bin/*.sh' 'sh bin/*' 'd=bin; sh $d/m.sh' 'sh ${UNSET:-bin}/m.sh' \
        'cd -- bin; sh ./m.sh'; do
        echo 'sed s/x/old/' | tee bin/m.sh >'my tools/m.sh'
        chmod +x bin/m.sh
        exits 0 trireme run --overwrite --map "$command" in -o out
        touch bin/m.sh
        exits 0 trireme run --map "$command" in -o out
        echo 'sed s/x/new/' | tee bin/m.sh >'my tools/m.sh'
        exits 3 trireme run --map "$command" in -o out
        says "m.sh'.* has changed"
        holds out/part-00000 'old\n'
    done
}

case_a_changed_module_is_noticed() {
    mkdir tools
    echo x | tee in >tools/count.py
    exits 0 trireme run --map ': -m tools.count; cat' in -o out
    echo y >tools/count.py
    exits 3 trireme run --map ': -m tools.count; cat' in -o out
    says "count.py', which --map names, has changed"
}

case_a_header_without_its_quotes_is_written_once() {
    printf '"k","v"\na,1\nb,2\nc,3\n' >in
    prints 'k,v\na,1\nb,2\nc,3\n' trireme run --header --tasks 3 --map 'tr -d \"' in -o -
}

case_files_that_a_command_writes_may_change() {
    echo x | tee in copy errors >run.log
    for _ in 1 2; do
        exits 0 trireme run --map 'tee -a $PWD/copy; echo y >>"$PWD/errors"; wc $PWD/errors; truncate -s +1 $PWD/run.log' in -o out
    done
    says 'done already'
}

case_a_reducer_may_be_corrected_until_it_has_succeeded() {
    echo x >in
    echo false >r
    set -- trireme run --max-attempts 1 --partitions 1 --map 'cat; echo >>ran' --reduce 'sh $PWD/r' in -o out
    exits 1 "$@"
    echo cat >r
    exits 0 "$@"
    holds ran '\n'
    exits 0 "$@"
    echo tac >r
    exits 3 "$@"
}

case_a_changed_variable_is_refused_also_if_unwatched() {
    echo ab >in
    set -- trireme run --map 'tr -d $LETTER' in -o out
    exits 0 env LETTER=a "$@"
    exits 0 env LETTER=a "$@"
    never_says warning
    exits 3 env LETTER=b "$@"
    says '\$LETTER has changed'
    never_says warning
    exits 0 env LETTER=a "$@" --unwatched --overwrite
    exits 3 env LETTER=b "$@" --unwatched
    says 'error: \$LETTER, which --map uses, had another value'
}

case_a_resume_without_its_scratch_says_that_it_repeats_maps() {
    echo x >in
    mkdir scratch
    set -- trireme run --max-attempts 1 --checkpoints off --scratch scratch --map cat in -o out
    exits 1 "$@" --reduce false
    rm -r scratch/*
    exits 0 "$@" --reduce cat
    says 'warning: repeating finished tasks'
}

case_a_command_finds_no_files_of_the_job() {
    echo x >in
    prints 'in\n' trireme run --map 'ls -A' - -o - <in
}

table() { printf 'town,n,x\nBonn,1,a\nUlm,2,b\nKiel,3,c\nJena,4,d\n' >in; }

case_one_file_has_one_header() {
    table
    prints 'town,n,x\nBonn,1,a\nKiel,3,c\nJena,4,d\n' trireme run --header --tasks 4 --map 'grep -v Ulm' in -o -
    says 'note: .*were left out'
}

case_a_row_of_column_names_is_not_left_out() {
    printf 'home,away,winner,loser\n' >in
    yes a,b,home,away | head -n 40 >>in
    exits 0 trireme run --header --tasks 4 --allow header-as-data --map 'sed 1d | cut -d, -f3,4' in --single -o one
    prints '40\n' grep -c . one
    yes word | head -n 41 >in
    exits 0 trireme run --header --tasks 4 --allow header-as-data --map 'sed 1d' in --single -o other
    prints '40\n' grep -c . other
}

case_each_part_keeps_its_header() {
    table
    exits 0 trireme run --header --tasks 2 --map cat in -o out
    prints 'town,n,x\ntown,n,x\n' head -qn 1 out/part-00000 out/part-00001
}

case_another_header_is_not_left_out() {
    printf 'a,b\n1,2\n' >first
    printf 'b,a\n3,4\n' >second
    exits 3 trireme run --header --tasks 2 --map cat first second -o -
    says '"b,a"'
    prints 'a,b\n1,2\nb,a\n3,4\n' trireme run --header --tasks 2 --allow header-as-data --map cat first second -o -
}

case_a_header_that_would_stay_as_data_stops_the_job() {
    table
    exits 3 trireme run --header --map 'cut -d, -f1' --reduce count in -o -
    says 'the line "town"'
    exits 3 trireme run --header --tasks 2 --map 'sed "s/$/,new/"' in -o -
    says 'the line "town,n,x,new"'
    exits 0 trireme run --header --map 'cut -d, -f1 | sed 1d' --reduce count in -o -
    never_says warning
}

case_a_skipped_record_is_not_placed_in_a_later_file() {
    printf 'a\nbad\n' >first
    seq 120000 >second
    exits 0 trireme run --tasks 1 --skip-bad-records --map 'sed -n /bad/q3' first second -o out
    says 'record 1 of map task 0 is skipped'
    never_says 'is skipped.*second'
}

case_overwrite_resumes_only_a_job_that_began_with_it() {
    printf 'a\nb\n' >in
    echo 'tee -a ran | grep a || [ -e mended ]' >script
    set -- trireme run --unwatched --tasks 2 --executors 1 --max-attempts 1 --map 'sh script' in -o out
    for first in --quiet --overwrite; do
        rm -rf out ran mended
        exits 1 "$@" $first
        touch mended
        exits 0 "$@" --overwrite
        grep -c a ran >>counts
    done
    holds counts '2\n1\n'
}

run_cases
