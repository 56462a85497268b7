#!/bin/sh
# A farm whose scripts, inputs or output have changed since it ran.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"

noted='echo {} >>ran; echo result-{}'
farm() { trireme each -o out -j1 "$@"; }

case_only_the_commands_of_a_changed_input_are_redone() {
    echo old | tee a 'b c' d >/dev/null
    exits 0 farm cat ::: a 'b c' d
    echo new >'b c'
    rm d
    exits 0 farm --allow changed-file cat ::: a 'b c' d
    holds out/part-00000 'old\nold\nold\n'
    exits 0 farm cat ::: a 'b c' d
    says "'b c' changed.*, so 1 of"
    holds out/part-00000 'old\nnew\nold\n'
    exits 0 farm cat ::: a 'b c' d
    never_says changed
}

case_a_changed_script_of_all_commands_stops_the_farm() {
    echo 'echo 1 $1' >script
    exits 0 farm sh script ::: a b
    echo 'echo 2 $1' >script
    exits 3 farm sh script ::: a b c
    says "'script' changed.*--redo-changed"
    holds out/part-00000 '1 a\n1 b\n'
    exits 0 farm --redo-changed sh script ::: a b c
    holds out/part-00000 '2 a\n2 b\n2 c\n'
}

case_touch_and_a_copy_cost_nothing() {
    echo 'echo $1 >>ran' | tee script a >b
    exits 0 farm sh script ::: a b
    touch -d 2001-01-01 script a
    cp b copy
    mv copy b
    exits 0 farm sh script ::: a b
    holds ran 'a\nb\n'
}

case_another_value_of_a_variable_stops_the_farm() {
    set -- trireme each -o out 'echo $V {}' ::: a
    exits 0 env V=1 "$@"
    exits 3 env V=2 "$@"
    exits 3 env V=2 "$@" b
    says '\$V had another value.*--allow changed-variable'
    exits 3 env -u V "$@" b
    exits 0 env V=1 OTHER=2 "$@" b
    holds out/part-00000 '1 a\n1 b\n'
    exits 0 env V=2 trireme each --overwrite -o out 'echo $V {}' ::: a b
    holds out/part-00000 '2 a\n2 b\n'
}

case_variables_of_the_host_may_change() {
    mkdir one two
    set -- trireme each -o out 'for x in {}; do : "$TMPDIR $RANDOM $SLURM_ARRAY_TASK_ID $x"; done' ::: a
    exits 0 env TMPDIR="$PWD/one" SLURM_ARRAY_TASK_ID=1 "$@"
    exits 0 env TMPDIR="$PWD/two" SLURM_ARRAY_TASK_ID=2 "$@" b
}

case_another_directory_stops_the_farm() {
    mkdir other
    exits 0 farm echo ::: a
    cd other
    exits 3 trireme each -o ../out echo ::: a b
    says 'another working directory'
    exits 0 trireme each -o ../out --allow changed-variable echo ::: a b
    cd ..
    exits 3 farm echo ::: a b c
}

case_a_project_may_move_with_its_output() {
    mkdir first
    (cd first && exits 0 farm "$noted" ::: a)
    mv first second
    (cd second && exits 0 farm "$noted" ::: a b)
    holds second/ran 'a\nb\n'
}

case_a_command_runs_again_if_its_own_output_file_is_gone() {
    set -- 'echo {} >>ran; echo {} >{}.txt 2>{}.err' ::: a b c
    exits 0 farm "$@"
    rm ran b.txt c.err
    echo edited >a.txt
    exits 0 farm "$@"
    holds ran 'b\n'
    holds b.txt 'b\n'
}

case_overwrite_resumes_only_a_farm_that_began_with_it() {
    set -- 'echo {} >>ran; [ {} = a ] || gate b' ::: a b
    for first in -k --overwrite; do
        rm -rf out ran b b.began
        start trireme each -o out -j1 $first "$@"
        eventually has_lines b.began 1
        kill "$job"
        ends 4 "$job"
        touch b
        exits 0 farm --overwrite "$@"
        grep -c a ran >>counts
    done
    holds counts '2\n1\n'
}

case_a_file_in_shared_memory_is_not_taken_for_a_device() {
    input=$(mktemp -p /dev/shm) || skip_case 'there is no /dev/shm'
    trap 'rm "$input"' EXIT
    exits 0 farm cat ::: "$input"
    echo new >"$input"
    touch -d 2001-01-01 "$input"
    exits 0 farm cat ::: "$input"
    says 'so 1 of the finished'
}

case_files_are_found_however_a_command_names_them() {
    mkdir bin sub
    touch bin/tool 'x y.in' option input sub/inner sub/variable outer
    chmod +x bin/tool
    export PATH="$PWD/bin:$PATH" PLACE=sub
    set -- 'A=1 tool {.}.in --with=option "$PLACE/variable" <input 2>&1; (cd sub && cat inner); cat outer' ::: 'x y.z'
    exits 0 farm "$@"
    for file in bin/tool 'x y.in' option input sub/inner sub/variable outer; do
        echo >>"$file"
        exits 0 farm "$@"
        says "'[^']*$file' changed"
    done
}

case_what_commands_write_is_no_change() {
    touch all some errors 1.out quiet
    echo 'echo $1 >>$2; [ $1 != 2 ] || echo >>$3; echo >>$5; [ $1 != 3 ] || { echo >>$4; false; }' >script
    set -- 'sh script {} all some errors {}.out 2>>quiet' ::: 1 2 3
    exits 1 farm "$@"
    echo more | tee -a all 1.out 2.out >>quiet
    exits 1 farm "$@"
    never_says changed
}

case_a_script_that_is_edited_counts_for_the_running_command() {
    echo 'echo old; [ $1 != 2 ] || gate a' >script
    start farm sh script ::: 1 2 3
    eventually has_lines a.began 1
    echo 'echo new' >edited
    mv edited script
    touch a
    ends 3 "$job"
    exits 0 farm sh script ::: 1 2 3
    says "'script' changed"
    holds out/part-00000 'new\nnew\nnew\n'
}

case_a_damaged_output_is_written_again() {
    exits 0 farm "$noted" ::: 1 2
    echo mine | tee out/notes >out/log/notes
    cat out/part-* out/log/part-* >whole
    for damage in 'truncate -s 5 log/part-00000' 'sed -i s/1/7/ part-00000' 'truncate -s 50 _SUCCESS' \
        ': >failed/_SUCCESS' 'rm -r .trireme' 'rm -r .trireme; : >_SUCCESS' \
        ': >.trireme/status.json' 'find .trireme -type f -exec truncate -s 9 {} +'; do
        (cd out && sh -c "$damage")
        exits 0 farm "$noted" ::: 1 2
        says 'written again'
        cat out/part-* out/log/part-* | cmp - whole
        exits 0 trireme status out
    done
    gzip out/part-00000
    exits 0 farm "$noted" ::: 1 2
    says 'done already: '
    prints '1\n2\nmine\nmine\n' sort ran out/notes out/log/notes
}

case_a_separate_state_may_be_removed() {
    exits 0 farm --state state "$noted" ::: 1
    rm -r state
    exits 0 farm --state state "$noted" ::: 1
    holds ran '1\n'
}

case_the_result_of_another_job_is_no_damage() {
    exits 0 farm "$noted" ::: 1
    cp -a out/.trireme state
    exits 0 trireme run grep -p pattern=1 --overwrite -o out ran
    cp out/part-00000 other
    for damage in : 'rm -r out/.trireme' 'mv state out/.trireme' 'rm -r out/.trireme out/_SUCCESS'; do
        $damage
        exits 3 farm "$noted" ::: 1
        cmp out/part-00000 other
    done
}

run_cases
