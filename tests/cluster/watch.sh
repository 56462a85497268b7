#!/bin/sh
# A person looks at a job while it runs: `trireme status --watch` and the progress line of `trireme run`, on terminals of
# several sizes, on one that cannot draw, and on none.
# shellcheck source=tests/cluster/lib.sh
. "${srcdir:-.}/tests/cluster/lib.sh"
command -v python3 >/dev/null 2>&1 || { echo 'skipped: there is no python3'; exit 77; }

seq 100 >"$work/lines"
gate=$work/out.gate
set -- -n 2 --executors 1 --split-size 40 -p gate="$gate" -p after=4 "$kernels/kernel_gate.so" "$work/lines" -o "$work/out"
begin() { # ARGUMENT…: the job, until it waits at the gate
    rm -rf "$work/out" "$gate" "$gate.waiting"
    "$trireme" run "$@" >"$work/stdout" 2>"$work/err" &
    job=$!
    await 'the job is at its gate' test -e "$gate.waiting" && await 'its record' test -e "$work/out/.trireme/status.json"
}
seen() { # NAME STEP ARGUMENT…
    name=$1 step=$2
    shift 2
    said=$(python3 "$srcdir/tests/support/watch.py" "$trireme" "$work/out" "$step" "$@" 2>&1) && pass "$name" || fail "$name" "$said"
}

begin "$@" || fail 'a job' "$why"
seen '40 columns, then 200, then 10' narrow
seen 'a terminal that cannot draw' dumb
wait $job || fail 'a job that is watched' "exit status $?"
begin "$@" || fail 'a job' "$why"
seen 'the job ends' ends
wait $job

name='the page of a job that runs'
begin "$@" || fail "$name" "$why"
is_listed() { "$trireme" report -o "$work/page.html" "$work/out" 2>"$work/err" && grep -q '"running":\[{"name":"map task [4-7]"' "$work/page.html"; }
await 'a task that runs is on it' is_listed && pass "$name" || fail "$name" "$why"

name='no terminal'
"$trireme" status --watch "$work/out" >"$work/seen" &
watcher=$!
await 'a line' grep -q '^mapping' "$work/seen" || fail "$name" "$why"
: >"$gate"
wait $watcher && wait $job && grep -q ': done, exit status 0' "$work/seen" && ! grep -q "$(printf '\033')" "$work/seen" &&
    pass "$name" || fail "$name" "$(cat "$work/seen")"

name='a job that fails'
"$trireme" run -q --max-attempts 1 --map false "$work/lines" -o "$work/failed" 2>/dev/null
"$trireme" status --watch "$work/failed" >"$work/seen"
got=$?
[ $got = 1 ] && pass "$name" || fail "$name" "exit status $got"

# Its record is of a time to come, so that it never is too old.
name='a copy of the state'
begin "$@" || fail "$name" "$why"
cp -r "$work/out/.trireme" "$work/state"
sed -i 's/"written_ms":[0-9]*/"written_ms":9999999999999/' "$work/state/status.json"
echo '{"v":1,"t":1,"event":"rank_lost","rank":1,"host":"far"}' >>"$work/state/events.jsonl"
seen 'it shows what explain says' explains "$trireme" status --watch "$work/state"
name='its directory goes away'
: >"$work/seen"
"$trireme" status --watch "$work/state" >"$work/seen" 2>"$work/err" &
watcher=$!
await 'a line' grep -q '^mapping' "$work/seen" || fail "$name" "$why"
rm -r "$work/state"
wait $watcher
got=$?
[ $got = 3 ] && grep -q 'error: .*state' "$work/err" && pass "$name" || fail "$name" "exit status $got: $(cat "$work/err")"
: >"$gate"
wait $job

rm -rf "$work/out" "$gate" "$gate.waiting"
seen 'the line of a job, in 40 columns' run "$trireme" run "$@"

nothing_left 'all of it'
finish
