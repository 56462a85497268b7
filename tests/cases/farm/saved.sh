#!/bin/sh
# A farm's saved results, and what is made of them.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/farm/farm.sh
. "${srcdir:-.}/tests/cases/farm/farm.sh"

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

case_an_edited_part_is_kept() {
    exits 0 farm echo ::: a b c
    sed -i /b/d out/part-00000
    exits 0 farm echo ::: a b c
    holds out/part-00000 'a\nb\nc\n'
    prints 'a\nc\n' cat out/_edited-*
    sed -i s/a/A/ out/part-00000
    echo note >out/log/part-00000
    exits 0 farm echo ::: a b c d
    prints_sorted 'A\na\nb\nc\nc\nnote\n' cat out/_edited-*
}

case_task_events_describe_the_commands() {
    exits 0 farm sleep ::: 0.1 0.2
    logged=$(awk 'NR > 1 { ms += $4 * 1000 } END { print ms }' out/log/part-00000)
    prints '[[0,1],true]\n' jq -sc "map(select(.event == \"task\" and .commands)) |
        [(map(.task) | sort), (map(.to - .from) | add - $logged | fabs <= 2)]" out/.trireme/events.jsonl
}

case_a_command_whose_saved_output_is_damaged_runs_again() {
    exits 0 farm "$noted" ::: 1 2
    sed -i s/result-1/RESULT-X/ out/.each/output/*/*
    exits 0 farm "$noted" ::: 1 2 3
    says 'saved output of 1 commands is damaged'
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
    echo new >a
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

case_output_that_is_damaged_during_a_run_replaces_nothing() {
    set -- 'echo result-{}; [ {} = 1 ] || sed -i s/result-1/RESULT-X/ out/.each/output/*/*'
    exits 0 farm "$1" ::: 1
    exits 1 farm "$1" ::: 1 2
    says 'damaged or missing: run the same'
    holds out/part-00000 'result-1\n'
}

case_an_output_that_was_never_noted_is_not_taken_for_the_one_before() {
    exits 0 farm 'echo A{}' ::: 1
    cp -a out/.each before
    exits 0 farm --overwrite 'echo B{}' ::: 1
    forget_the_end
    cp -a before/lists before/output out/.each
    exits 1 farm --overwrite false ::: 1
    exits 0 farm 'echo A{}' ::: 1
    holds out/part-00000 'A1\n'
}

case_a_broken_script_does_not_cost_the_result() {
    echo 'echo $1' >script
    exits 0 farm sh script ::: 1 2
    mv script good
    echo 'exit 1' >script
    exits 1 farm --redo-changed sh script ::: 1 2
    holds out/part-00000 '1\n2\n'
    mv good script
    exits 0 farm --redo-changed sh script ::: 1 2
    says 'done already'
}

case_a_script_that_is_edited_meanwhile_stops_the_output() {
    echo : >script
    echo 'echo : >>script' >edit
    exits 3 farm -j1 sh ::: script edit
    [ ! -e out/_SUCCESS ]
    says "script' changed while the farm ran"
}

case_a_farm_survives_a_purge_and_is_read_whoever_may_write() {
    exits 0 farm echo ::: 1
    find out -type d -empty -delete
    exits 0 farm echo ::: 1 2
    chmod -R g+w out
    prints '1\n2\n' farm --finished
}

case_a_result_outlives_the_executor_that_was_to_report_it() {
    [ "$sanitized" != 1 ] || skip_case 'a sanitizer must be loaded first'
    slow_file_system
    echo "* $PWD/copies/1/a/stderr" >hang
    export TRM_HOSTILE_HANG="$PWD/hang"
    start trireme each -o out -j1 --unwatched=hang --results "$PWD/copies" 'echo $PPID >>ran; echo {}' ::: a
    eventually test -e copies/1/a/stdout
    kill -KILL "$(cat ran)"
    : >hang
    ends 0 "$job"
    prints '1\n' grep -c . ran
}

status_has() { jq -e "$1" out/.trireme/status.json >/dev/null 2>&1; }

case_commands_are_the_map_tasks_of_the_status() {
    touch a
    start trireme each -o out -j1 gate ::: a b
    eventually status_has '.tasks.map == {total: 2, done: 1, running: 1} and .running[0].task == 1'
    kill "$job"
    ends 4 "$job"
    exits 3 trireme run wordcount a.began -o out
}

# Commands get ten of these seconds. A slow machine may reach the limit itself, so the status is open, but none is
# held back at any speed: they are the first two rounds and the last. test_dealer has the rules.
case_long_commands_do_not_hold_back_short_ones_near_the_time_limit() {
    trireme each -o last -j1 --time-left 30s sleep ::: 3.6 3.6 0 2>"$work/err" || says 'time limit'
    never_says 'another command would be cut off'
}

run_cases
