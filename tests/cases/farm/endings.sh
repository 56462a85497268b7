#!/bin/sh
# How the commands of a farm end: halts, signals, limits, and processes and files that they did not ask for.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# Its handler prints, and takes longer than executors get without commands.
write_saver() { echo 'trap "echo saving; sleep 0.4 && : >saved; exit 0" TERM; sleep 1000 & : >began; wait' >saver; }

# stopped COMMAND…: sends it SIGTERM once the file `began` exists.
stopped() {
    "$@" 2>"$work/err" &
    job=$!
    await 'it begins' test -e began || wrong "$why"
    kill -TERM $job
    status=0
    wait $job || status=$?
    [ $status = 4 ] || wrong "status $status after SIGTERM"
}

case_a_halted_farm_keeps_a_whole_result() {
    exits 0 trireme each -o out 'echo old {} | tee -a ran' ::: 1 2
    for halt in soon,done=1 now,success=1; do
        exits 1 trireme each -j1 --overwrite --halt $halt -o out 'echo new {}' ::: 1 2
        says 'old result stays'
        holds out/part-00000 'old 1\nold 2\n'
    done
    prints 'new 1\n' trireme each --finished -o out
    exits 1 trireme each -j1 --halt soon,done=1 -o out 'echo old {} | tee -a ran' ::: 3 4
    holds out/part-00000 'old 1\nold 2\n'
    exits 0 trireme each -j1 --halt soon,done=1 -o out 'echo old {} | tee -a ran' ::: 1 2 3 4 5
    prints 'old 1\nold 2\nold 3\nold 4\n' sort ran
}

case_repeated_halts_keep_a_whole_result() {
    exits 0 trireme each -o out echo ::: 1
    exits 1 trireme each -j1 --halt soon,done=1 -o out echo ::: 5 6 7
    exits 1 trireme each -j1 --halt soon,done=1 -o out echo ::: 5 6 7
    holds out/part-00000 '1\n'
    exits 0 trireme each -j1 --halt soon,done=1 -o out echo ::: 7 8 1
    exits 1 trireme each -j1 --overwrite --halt soon,done=1 -o out echo new ::: 7 8 1
    holds out/part-00000 '7\n1\n'
}

case_a_halt_that_loses_nothing_replaces_the_result() {
    exits 0 trireme each -j1 --halt now,success=1 -o out echo ::: 1 2
    exits 0 trireme each -j1 --overwrite --halt now,success=1 -o out echo ::: 3 4
    exits 0 trireme each -o out echo ::: 3 4
    exits 0 trireme each -j1 --overwrite --halt soon,done=2 -o out echo ::: 5 6
    holds out/part-00000 '5\n6\n'
}

case_identical_commands_keep_their_order() {
    seq 12 | exits 0 trireme each -N0 -o out 'echo $$'
    cp out/part-00000 before
    seq 13 | exits 0 trireme each -N0 -o out 'echo $$'
    head -n 12 out/part-00000 | cmp - before
}

case_a_stopped_command_can_clean_up_and_has_no_result() {
    write_saver
    stopped trireme each -o out sh ::: saver
    rm saved began
    prints '' trireme each --finished -o out
    stopped trireme run --map 'sh saver; :' saver -o mapped
    [ -e saved ]
}

case_halt_now_lets_commands_clean_up() {
    write_saver
    exits 1 trireme each -j2 --halt now,fail=1 ::: 'setsid sh saver; :' 'until [ -e began ]; do sleep 0.05; done; false'
    [ -e saved ]
}

case_a_command_that_ignores_the_stop_is_killed() {
    stopped trireme each 'trap "" TERM; : >began; sleep {}' ::: 1000
    never_says resume
}

case_a_signal_ends_the_wait_for_a_reader() {
    mkfifo pipe
    sh -c 'read -r line; : >began; exec sleep 1000' <pipe &
    reader=$!
    trap 'kill $reader' EXIT
    stopped trireme each seq ::: 100000 >pipe
}

case_a_reader_that_leaves_gets_no_message() {
    seq 999 | trireme each 'sleep 0.05; echo {}' 2>"$work/err" | head -n 1 >first
    holds first '1\n'
    never_says .
}

case_closed_output_is_refused() {
    exits 3 sh -c 'trireme each touch ::: ran >&-'
    [ ! -e ran ]
}

case_what_mpirun_prints_stays_out_of_the_printed_results() {
    printf '#!/bin/sh\ncase $* in *--work-farm*) echo Welcome ;; esac\nexec mpirun "$@"\n' >greets
    chmod +x greets
    prints '1\n2\n' trireme each --ranks 2 --mpirun ./greets echo ::: 1 2
    says Welcome
    prints 'Welcome\n' trireme each --ranks 2 --mpirun ./greets -o out echo ::: 1 2
}

case_commands_see_no_files_of_Trireme() {
    : >notes
    prints 'notes\n' trireme each ls -A ::: .
}

case_memory_has_no_limit_by_default() {
    own=$(sh -c 'ulimit -d')
    prints "$own\n" trireme each 'ulimit {}' ::: -d
    echo a | prints "$own\n" trireme run --map 'ulimit -d' - -o -
}

case_a_failure_names_the_memory_limit() {
    [ "$sanitized" != 1 ] || skip_case 'sanitizers allow no limit'
    exits 1 trireme each -q --memory 100M -o out 'seq 200 >&2; echo Memory{} >&2; false' ::: Error
    says 'MemoryError.*132 MiB \(--memory'
    trireme explain out | tr -s ' \n' ' ' | grep -q '200 MemoryError.*--memory'
    echo a | exits 1 trireme run --memory 400M --executors 1 --max-attempts 1 --map false - -o -
    says 'memory limit was'
}

case_only_work_in_the_background_fails_a_command() {
    exits 1 trireme each -j6 --shell sh --allow background-killed -o out ::: 'sleep 1000 >/dev/null 2>&1 & echo a' 'sleep 1000 & echo "&" && : # &' \
        'sleep 1000 &' 'for i in 1; do sleep 1000 & done' '(sleep 1000 &) # a' 'sleep 1000 & >log'
    prints 'Signal\n0\n0\n9\n9\n9\n9\n' cut -f 8 out/log/part-00000
}

case_killed_work_is_a_failure_or_stays_on_record() {
    echo '(sleep 1000; echo a) & pid=$!' >silent
    echo 'sleep 1000 & echo started' >talks
    echo 'sleep 1000 >/dev/null & :' >helped
    exits 1 trireme each -q -j3 --allow background-killed -o out sh ::: silent talks helped
    holds out/failed/part-00000 'silent\n'
    prints 'background-killed\n' jq -r '[.warnings[].name] | unique[]' out/_SUCCESS
}

case_a_helper_in_the_background_must_be_allowed() {
    exits 3 trireme each 'sleep 1000 & echo {}' ::: a
    says 'were killed.*--allow background-killed'
    prints 'a\n' trireme each --allow background-killed 'sleep 1000 & echo {}' ::: a
    never_says .
    echo a | exits 3 trireme run --map 'sleep 1000 & cat' - -o -
    says 'were killed.*--allow background-killed'
    echo a | prints 'a\n' trireme run --allow background-killed --map 'sleep 1000 & cat' - -o -
    exits 1 trireme run --max-attempts 1 --map 'sleep 1000 &' "$srcdir/LICENSE" -o -
    exits 1 trireme run -q --map 'sleep 1000 & pid=$!' "$srcdir/LICENSE" -o -
}

run_cases
