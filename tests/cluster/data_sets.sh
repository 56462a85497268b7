#!/bin/sh
# A program of three jobs that pass data sets, stopped before the last of its parts: its leader is killed, it is
# interrupted and resumed, mpirun is killed and all scratch is gone, and all runs vanish under a job that goes on.
# The result is always the undisturbed one, and only what is lost is made again.
. "${srcdir:-.}/tests/cluster/lib.sh"
LC_ALL=C
export LC_ALL

awk 'BEGIN { srand(7); for (i = 0; i < 3000; i++) {
    a = int(rand() * 300); b = int(rand() * 300); if (a < b && !seen[a, b]++) print "p" a "\tp" b } }' >"$work/people"
gate=$work/gate
: >"$gate"
program() { # RANKS ARGUMENT…: in place of its shell
    ranks=$1
    shift
    exec "$trireme" run -n "$ranks" --executors 1 --split-size 4K --partitions 6 --speculate off -p n=1000 \
        -p gate="$gate" -p after=2 "$@" "$kernels/kernel_program.so" "$work/people" -o "$work/out" >"$work/stdout" 2>"$work/err"
}
(program 2) && parts "$work/out" >"$work/want" && [ -s "$work/want" ] && nothing_left 'undisturbed' && pass 'undisturbed' ||
    fail 'undisturbed' "exit status $?"
maps=$(wc -c <"$work/people" | awk '{ print int(($1 + 4095) / 4096) }')

two_parts_are_done() { [ -e "$event_record" ] && [ "$(done_of reduce)" -ge 14 ]; } # after 12 for the data sets
begin() { # RANKS ARGUMENT…: two parts are done, the others wait at the gate
    rm -rf "$work/out" "$gate" "$gate.waiting"
    program "$@" &
    job=$!
    old=
    await 'the program gets to the gate' test -e "$gate.waiting" && await 'somebody leads' has_other_leader &&
        await 'two parts are done' two_parts_are_done
}
# ends NAME CODE: as it should, with the undisturbed result.
ends() {
    wait $job
    got=$?
    [ $got = "$2" ] || { fail "$1" "exit status $got"; return 1; }
    [ $got != 0 ] || parts "$work/out" | cmp -s - "$work/want" || { fail "$1" 'another result'; return 1; }
}
run_again() { program 2 & job=$!; }

leader_dies

name='interrupted and resumed'
if begin 2; then
    kill -TERM $job
    ends "$name" 4
    : >"$gate"
    run_again
    if ends "$name" 0 && nothing_left "$name"; then # 12 reduces of the data sets, 6 of the last job
        [ "$(done_of map) $(done_of reduce)" = "$maps 18" ] && pass "$name" ||
            fail "$name" "$(done_of map) maps and $(done_of reduce) reduces were run, not $maps and 18"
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
    ends "$name" 0 && nothing_left "$name" && [ "$(done_of map)" = $((2 * maps)) ] && pass "$name" ||
        fail "$name" "$(done_of map) maps were run, not $((2 * maps))"
else
    fail "$name" "$why"
fi

name='resumed from its checkpoint'
if begin 2; then
    kill -TERM $job
    ends "$name" 4
    rm -rf "$work/scratch"/trireme-*
    : >"$gate"
    run_again
    ends "$name" 0 && nothing_left "$name" && [ "$(done_of map)" = "$maps" ] && pass "$name" ||
        fail "$name" "$(done_of map) maps were run, not $maps"
else
    fail "$name" "$why"
fi

name='all runs vanish under it'
if begin 2 --checkpoints off; then
    rm -f "$work/scratch"/trireme-*/runs/m*
    : >"$gate"
    ends "$name" 0 && nothing_left "$name" && { [ "$(event_sum lost count)" -gt 0 ] && pass "$name" || fail "$name" 'no run was lost'; }
else
    fail "$name" "$why"
fi

finish
