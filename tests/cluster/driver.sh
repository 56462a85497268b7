#!/bin/sh
# A driver's program is stopped in the middle of a round: its leader is killed, another rank is, it is interrupted
# and resumed, mpirun is killed and all scratch is gone. The result is always the undisturbed one, what the driver
# prints appears once, and only what is lost is made again. Drivers that are wrong end with the reason.
. "${srcdir:-.}/tests/cluster/lib.sh"
LC_ALL=C
export LC_ALL

awk 'BEGIN { for (i = 0; i < 997; i++) print i }' >"$work/nodes"
gate=$work/gate
: >"$gate"
program() { # RANKS ARGUMENT…: in place of its shell
    ranks=$1
    shift
    exec "$trireme" run -n "$ranks" --executors 1 --partitions 4 --speculate off \
        -p gate="$gate" -p after="${after:-5}" "$@" "$kernels/kernel_driver.so" "$work/nodes" -o "$work/out" >"$work/stdout" 2>>"$work/err"
}
result() { parts "$work/out" && cat "$work/out/first"/part-*; }
printed() { sed -n 's/.*trireme[^:]*: \(round [0-9]*: .*\)/\1/p' "$work/err"; }
(program 2) && result >"$work/want" && [ "$(wc -l <"$work/want")" = 1994 ] && printed >"$work/printed" &&
    [ "$(wc -l <"$work/printed")" = 3 ] && nothing_failed 'undisturbed' &&
    nothing_left 'undisturbed' && pass 'undisturbed' || fail 'undisturbed' "exit status $?"

! grep -q '"phase":"sampling"' "$event_record" || fail 'undisturbed' 'side tasks are shown as sampling'

name='side data is removed at the end'
[ -z "$(find "$work/out" -name 'side-*')" ] && pass "$name" || fail "$name" 'it is still there'

name='a failed program leaves the old result in place'
! (program 2 -p how=half --overwrite) && result | cmp -s - "$work/want" && [ -e "$work/out/first/_SUCCESS" ] &&
    pass "$name" || fail "$name" 'it has changed'

name='a job that the driver does not run has no output'
(program 2 -p how=without_first --overwrite) && [ -e "$work/out/_SUCCESS" ] && [ ! -e "$work/out/first" ] &&
    pass "$name" || fail "$name" "$(ls "$work/out")"

name='a driver in a standalone program, with --state'
rm -rf "$work/out" "$work/scratch"/trireme-*
timeout -k 60 "$JOB_SECONDS" "$builddir/tests/kernels/own_driver" -n 2 --executors 1 --partitions 4 \
    --state "$work/state" "$work/nodes" -o "$work/out" 2>"$work/err" && result | cmp -s - "$work/want" &&
    [ -z "$(find "$work/state" -name 'side-*')" ] && pass "$name" || fail "$name" "$(ls "$work/state")"

name='what it assigns to a global reaches no task'
rm -rf "$work/out"
(program 2 -p how=global) && result | cmp -s - "$work/want" && pass "$name" || fail "$name" 'another result'

begin() { # RANKS ARGUMENT…: the fifth round waits at the gate
    rm -rf "$work/out" "$gate" "$gate.waiting" "$work/err"
    program "$@" &
    job=$!
    old=
    await 'the program gets to the gate' test -e "$gate.waiting" && await 'somebody leads' has_other_leader
}
# ends NAME CODE: as it should, with the undisturbed result.
ends() {
    wait $job
    got=$?
    [ $got = "$2" ] || { fail "$1" "exit status $got"; return 1; }
    [ $got = 0 ] || return 0
    result | cmp -s - "$work/want" || { fail "$1" 'another result'; return 1; }
    printed | cmp -s - "$work/printed" || { fail "$1" 'it has printed something else, or twice'; return 1; }
}
run_again() { program 2 & job=$!; }

leader_dies

name='interrupted and resumed'
if begin 2; then
    kill -TERM $job
    ends "$name" 4
    : >"$gate"
    run_again
    if ends "$name" 0 && nothing_left "$name"; then # 9 rounds and two jobs beside them, each with 4 reduces
        [ "$(done_of reduce)" = 44 ] && pass "$name" || fail "$name" "$(done_of reduce) reduces were run, not 44"
    fi
else
    fail "$name" "$why"
fi

name='resumed without its data sets'
if begin 2 --checkpoints off; then
    kill -TERM $job
    ends "$name" 4
    rm -rf "$work/scratch"/trireme-*
    : >"$gate"
    run_again
    ends "$name" 0 && nothing_left "$name" && [ "$(done_of reduce)" -gt 44 ] && pass "$name" ||
        fail "$name" "$(done_of reduce) reduces were run"
else
    fail "$name" "$why"
fi

# Of 22 rounds with two data sets in 4 partitions there would be 88.
few_runs() { [ "$(find "$work/scratch" -path '*/runs/m*' | wc -l)" -le 30 ]; }
name='what later rounds have replaced is removed'
after=23
if begin 2 -p rounds=24 && await 'there are few runs' few_runs; then
    : >"$gate"
    wait $job && nothing_left "$name" && pass "$name" || fail "$name" "exit status $?"
else
    fail "$name" "$why"
fi
after=

name='resumed, and files of what later rounds have replaced'
rm -rf "$work/out"
(program 2 -p how=late) && result >"$work/want" || fail "$name" "undisturbed: exit status $?"
if begin 2 -p how=late; then
    kill -TERM $job
    ends "$name" 4
    : >"$gate"
    program 2 -p how=late &
    job=$!
    ends "$name" 0 && nothing_left "$name" && pass "$name"
else
    fail "$name" "$why"
fi

# wrong HOW CODE PATTERN ARGUMENT…: it ends with the reason, without a file.
wrong() {
    name="a driver that is wrong: $1" how=$1 code=$2 pattern=$3
    shift 3
    rm -rf "$work/out"
    run_job "$name" "$code" -n 2 --executors 1 --partitions 2 -p how="$how" "$@" "$kernels/kernel_driver.so" "$work/nodes" -o "$work/out" || return
    grep -q "$pattern" "$work/err" || { fail "$name" 'another reason'; return; }
    [ -z "$(find "$work/out" -name .trireme -prune -o -name 'part-*' -print)" ] || { fail "$name" 'there are files'; return; }
    rm -rf "$work/scratch"/trireme-* # what is done is kept, as of any job that fails
    nothing_left "$name" && pass "$name"
}
wrong time 1 'the driver is not deterministic'
wrong fails 1 'the driver returned 3'
grep -q '^round 3: ' "$work/err" || fail "$name" 'what it has printed last is not shown'
wrong hangs 1 'driver task' --task-timeout 500ms
grep -q '^round 3: ' "$work/err" || fail "$name" 'what it has printed last is not shown'

name='a driver ends with its supervisor'
if begin 2 -p how=hangs; then
    own_processes | awk '$2 == "trireme-pool" { print $1 }' | xargs kill -9
    wait $job
    rm -rf "$work/scratch"/trireme-*
    nothing_left "$name" && pass "$name"
else
    fail "$name" "$why"
fi

wrong crashes 1 "error: .* task [0-9]* of job 'step' (run 4) failed .*\(SIGABRT\|signal\)"
"$trireme" logs "$work/out" | grep -q "^==> reduce task [0-9]* of job 'step' (run 4) on rank" ||
    fail "$name" 'trireme logs does not name the job'
wrong half 1 'one of two outputs fails'
wrong aborts 1 'the fourth round is too much'
# exit() starts the leak check, which does not see the stack of a forked process.
ASAN_OPTIONS=$ASAN_OPTIONS:detect_leaks=0
wrong exits 1 'exited with status 0 (a kernel must return, not exit) in driver task'
ASAN_OPTIONS=${ASAN_OPTIONS%:*}
wrong early 1 'trm_total(show, …): it writes files'
wrong unknown 1 "no job has written the data set 'nodes' yet"
wrong side 1 "data set 'texts'"
: >"$gate"
wrong shorter 1 'returned after 2 calls' -p gate="$gate"
wrong text 1 "the parameter 'how', which is text"

finish
