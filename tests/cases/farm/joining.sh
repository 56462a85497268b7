#!/bin/sh
# Several allocations on one farm: who may join, and who writes the output.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/farm/farm.sh
. "${srcdir:-.}/tests/cases/farm/farm.sh"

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
    kill "$first"
    ends 4 "$first"
    touch a
    ends 0 "$job"
    never_says ' began 0' # its second launch took itself for a rank
    prints '1\n2\n3\n' sort ran
    prints 'result-1\nresult-2\nresult-3\n' parts out
}

case_only_the_same_farm_joins() {
    start trireme each -o out -j1 --redo-changed gate ::: a b
    eventually has_lines a.began 1
    mkdir other
    exits 5 timeout "$JOB_SECONDS" trireme each -o out gate ::: a c
    exits 5 env -C other timeout "$JOB_SECONDS" trireme each -o ../out gate ::: a b
    says 'same working directory'
    exits 5 timeout "$JOB_SECONDS" trireme each -o out --format json gate ::: a b
    exits 5 timeout "$JOB_SECONDS" trireme each -o out --redo a gate ::: a b
    start trireme each -o out -j1 --redo-changed --retries 2 gate ::: a b
    eventually has_allocations 2
    says 'keeps its own --retries'
    touch a b
    for job in $started; do ends 0 "$job"; done
}

# Its launch waits until the file `launch` exists.
start_a_slow_writer() {
    printf '#!/bin/sh\ncase $* in *--work-collects*) gate launch ;; esac\nexec mpirun "$@"\n' >slow
    chmod +x slow
    start trireme each -o out --mpirun ./slow "$noted" ::: 1 2
    eventually has_lines launch.began 1
}

case_those_who_wait_stop_before_their_time_limit() {
    start_a_slow_writer
    first=$job
    start trireme each -o out --time-left 1h "$noted" ::: 1 2
    patient=$job
    start trireme each -o out --time-left 30s "$noted" ::: 1 2
    exits 4 env SLURM_JOB_END_TIME=$(($(date +%s) + 33)) timeout "$JOB_SECONDS" trireme each -o out "$noted" ::: 1 2
    ends 4 "$job"
    touch launch
    ends 0 "$first"
    ends 0 "$patient"
    prints 'result-1\nresult-2\n' parts out
}

case_those_who_join_do_not_get_past_a_refusal() {
    mkdir -p out/log
    echo precious >out/log/part-00000
    start_a_slow_writer
    start trireme each -o out "$noted" ::: 1 2
    eventually grep -q 'waiting for .* to start' "$work/err"
    touch launch
    for job in $started; do ends 3 "$job"; done
    holds out/log/part-00000 'precious\n'
    [ ! -e ran ]
}

case_a_writer_that_has_died_elsewhere_is_not_awaited() {
    unshare -pf --mount-proc true 2>/dev/null || skip_case 'needs a PID namespace'
    exits 0 unshare -pf --mount-proc timeout "$JOB_SECONDS" trireme each -o out "$noted" ::: 1
    forget_the_end
    exits 0 timeout "$JOB_SECONDS" trireme each -o out "$noted" ::: 1 2
    holds ran '1\n2\n'
}

needs_python() { command -v python3 >/dev/null || skip_case 'there is no python3'; }

# Holds the output's lock, as a rank does, until the file `release` exists.
hold_the_output() {
    start python3 -c 'import fcntl, os
lock = os.open("out/.trireme/lock", os.O_RDWR)
fcntl.lockf(lock, fcntl.LOCK_EX)
os.set_inheritable(lock, True)
os.execlp("gate", "gate", "release")'
    eventually has_lines release.began 1
}

case_the_ranks_of_a_dead_launcher_are_awaited() {
    needs_python
    exits 0 farm "$noted" ::: 1
    forget_the_end
    hold_the_output
    start trireme each -o out "$noted" ::: 1 2
    eventually grep -q 'waiting for its ranks' "$work/err"
    touch release
    ends 0 "$job"
    holds ran '1\n2\n'
    prints 'result-1\nresult-2\n' parts out
}

join_gated_farm() { start trireme each -o out -j1 "gate all; $noted" ::: 1 2; }

# Leaves the output held and one member, $second, at the gate.
# An eviction takes two minutes. A writer that leaves writes the same entry.
evict_the_writer() {
    needs_python
    join_gated_farm
    first=$job
    eventually has_lines all.began 1
    join_gated_farm
    second=$job
    eventually has_lines all.began 2
    kill "$first"
    ends 4 "$first"
    hold_the_output
}

case_an_evicted_writer_that_holds_the_output_is_awaited() {
    evict_the_writer
    touch all
    job=$second
    eventually grep -q 'waiting for .* suspended to write the output' "$work/err"
    touch release
    ends 0 "$second"
    prints 'result-1\nresult-2\n' parts out
}

case_a_newcomer_helps_while_an_evicted_writer_holds_the_output() {
    evict_the_writer
    join_gated_farm
    eventually has_lines all.began 3
    touch all release
    ends 0 "$job"
    ends 0 "$second"
    prints 'result-1\nresult-2\n' parts out
}

run_cases
