#!/bin/sh
# A loop with more stages than one SETUP holds. Late in it, the leader is killed, or the job is
# interrupted and resumed. The result is the undisturbed one, and the commands that show a job still work.
. "${srcdir:-.}/tests/cluster/lib.sh"

rounds=150
[ -z "${TRM_TEST_FULL:-}" ] || rounds=5000 JOB_SECONDS=$((5 * JOB_SECONDS))
plain_file_system
seq 0 9 >"$work/nodes"
gate=$work/gate
program() { # RANKS: in place of its shell
    exec "$trireme" run -n "$1" --executors 1 --partitions 2 -p gate="$gate" \
        -p rounds=$((rounds + 5)) -p after=$rounds "$kernels/kernel_driver.so" "$work/nodes" -o "$work/out" 2>>"$work/err"
}
: >"$gate"
"$trireme" test -q -p gate="$gate" -p rounds=$((rounds + 5)) "$kernels/kernel_driver.so" "$work/nodes" \
    2>"$work/err" | grep -v '^==>' | sort >"$work/want"
[ -s "$work/want" ] && pass 'trireme test' || fail 'trireme test' 'no result'

is_undisturbed() { cat "$work/out"/part-* "$work/out/first"/part-* | sort | cmp -s - "$work/want"; }
begin() { # RANKS
    rm -rf "$work/out" "$gate" "$gate.waiting"
    program "$1" &
    job=$!
    old=
    await 'the program gets to the gate' test -e "$gate.waiting" && await 'somebody leads' has_other_leader
}

ends() { wait $job && is_undisturbed || { fail "$1" "exit status $?, or another result" && false; }; }
leader_dies

name='interrupted and resumed'
if begin 2; then
    kill -TERM $job
    wait $job
    : >"$gate"
    program 2 &
    job=$!
    ends "$name" && pass "$name"
else
    fail "$name" "$why"
fi

for command in status explain report; do
    (cd "$work" && "$trireme" $command out >shown 2>err) && pass "$command" || fail "$command" "exit status $?"
done

finish
