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
    touch -d 2001-01-01 'b c'
    rm d
    exits 0 farm cat ::: a 'b c' d
    says "warning: 'b c' changed after 1 of.*--redo-changed"
    says 'done already: '
    exits 0 farm --redo-changed cat ::: a 'b c' d
    holds out/part-00000 'old\nnew\nold\n'
    exits 0 farm cat ::: a 'b c' d
    never_says changed
}

case_a_file_in_shared_memory_is_not_taken_for_a_device() {
    input=$(mktemp -p /dev/shm) || skip_case 'there is no /dev/shm'
    trap 'rm "$input"' EXIT
    exits 0 farm cat ::: "$input"
    echo new >"$input"
    touch -d 2001-01-01 "$input"
    exits 0 farm cat ::: "$input"
    says 'changed after 1 of'
}

case_files_are_found_however_a_command_names_them() {
    mkdir bin sub
    touch bin/tool 'x y.in' option input sub/inner sub/variable outer
    chmod +x bin/tool
    export PATH="$PWD/bin:$PATH" PLACE=sub
    set -- 'A=1 tool {.}.in --with=option "$PLACE/variable" <input 2>&1; (cd sub && cat inner); cat outer' ::: 'x y.z'
    exits 0 farm "$@"
    for file in bin/tool 'x y.in' option input sub/inner sub/variable outer; do
        cp -p "$file" before
        echo >>"$file"
        touch -r before "$file"
        exits 0 farm "$@"
        says "warning: '[^']*$file' changed"
        mv before "$file"
    done
}

case_what_commands_write_gets_no_warning() {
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
    ends 0 "$job"
    exits 0 farm --redo-changed sh script ::: 1 2 3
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
