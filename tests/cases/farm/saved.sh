#!/bin/sh
# A farm's saved results: who shares them, and what is made of them.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"

noted='echo {} >>ran; echo result-{}'
farm() { trireme each -o out "$@"; }
has_allocations() { [ "$(trireme queue --queue out/.each --json | jq '[.allocations[] | select(.cores > 0)] | length')" = "$1" ]; }

case_a_job_array_runs_each_command_once() {
    seq 40 >list
    for _ in 1 2 3; do start trireme each -o out -j1 "gate all; $noted" :::: list; done
    eventually has_lines all.began 3
    touch all
    for job in $started; do ends 0 "$job"; done
    [ "$(grep -c 'the output is in' "$work/err")" = 1 ]
    sort -n ran | cmp - list
    prints "$(sed 's/^/result-/' list)\n" parts out
}

case_a_second_allocation_writes_the_output_if_the_first_ends() {
    set -- trireme each -o out -j1 "[ {} != 2 ] || gate a; $noted" ::: 1 2 3
    start "$@"
    first=$job
    eventually has_lines a.began 1
    start "$@"
    eventually has_allocations 2
    exits 5 "$@" 4
    kill "$first"
    ends 4 "$first"
    touch a
    ends 0 "$job"
    prints '1\n2\n3\n' sort ran
    prints 'result-1\nresult-2\nresult-3\n' parts out
}

case_an_output_is_written_again_without_running_anything() {
    exits 0 trireme each -o first "$noted" ::: 1 2
    mv first out
    exits 0 farm "$noted" ::: 1 2
    says 'done already'
    for lost in out/part-00000 'out/*'; do
        sh -c "rm -r $lost"
        exits 0 farm "$noted" ::: 1 2
        holds out/part-00000 'result-1\nresult-2\n'
    done
    exits 0 farm --partitions 2 "$noted" ::: 1 2
    [ "$(jq .partitions out/_SUCCESS)" = 2 ]
    exits 0 farm --tag "$noted" ::: 1 2
    holds out/part-00000 '1\tresult-1\n2\tresult-2\n'
    prints '1\n2\n' sort ran
}

case_damaged_saved_output_never_replaces_a_result() {
    exits 0 farm "$noted" ::: 1 2
    sed -i s/result-1/RESULT-X/ out/.each/output/*/*
    exits 1 farm "$noted" ::: 1 2 3
    says 'damaged or missing: run the same'
    holds out/part-00000 'result-1\nresult-2\n'
    exits 0 farm "$noted" ::: 1 2 3
    holds out/part-00000 'result-1\nresult-2\nresult-3\n'
    prints '1\n1\n2\n3\n' sort ran
}

case_a_value_that_is_redone_never_gets_its_old_result_back() {
    echo old >a
    echo old >b
    exits 0 farm cat ::: a b
    rm a
    exits 2 farm --redo c cat ::: a b
    exits 1 farm --redo a cat ::: a b
    echo new | tee a >b
    exits 0 farm cat ::: a b
    holds out/part-00000 'new\nold\n'
}

case_a_launch_that_never_starts_discards_nothing() {
    exits 0 farm "$noted" ::: 1 2
    exits 5 farm --overwrite --mpirun /nonexistent "$noted" ::: 1 2
    exits 0 farm "$noted" ::: 1 2
    prints '1\n2\n' sort ran
    exits 0 farm --overwrite "$noted" ::: 1 2
    [ "$(find out/.each/output out/.each/lists -mindepth 1 -maxdepth 1 | wc -l)" = 2 ]
}

case_a_halt_does_not_outlast_an_interruption() {
    set -- trireme each -o out -j2 --halt soon,fail=1 'gate {}; [ -e mended ]' ::: 1 2 3
    start "$@"
    eventually has_lines 2.began 1
    touch 1
    eventually grep -q 'a command has failed' "$work/err"
    kill "$job"
    ends 4 "$job"
    touch mended 2 3
    exits 0 "$@"
}

case_a_hung_call_on_saved_output_is_noticed() {
    [ "$sanitized" != 1 ] || skip_case 'a sanitizer must be loaded first'
    slow_file_system
    echo "* $PWD/out/.each/output/" >hang
    export TRM_HOSTILE_HANG="$PWD/hang"
    exits 5 timeout "$JOB_SECONDS" trireme each -o out --io-timeout 8s echo ::: 1
    says 'out/.each/output.*--io-timeout'
    : >hang
    exits 0 farm echo ::: 1
    holds out/part-00000 '1\n'
}

case_a_rank_that_was_given_up_starts_nothing_more() {
    seq 600 >list
    start trireme each -o out -n 3 -j1 '[ {} != 300 ] || exec gate a; echo {} >>ran' :::: list
    eventually has_lines a.began 1
    rank=$(rank_of a)
    kill -STOP "$rank"
    await 'it starts again' has_lines a.began 2 || :
    kill -CONT "$rank"
    eventually test ! -e "/proc/$(head -n 1 a.began)"
    touch a
    ends 0 "$job"
    prints "$(grep -vx 300 list)\n" sort -n ran
}

run_cases
