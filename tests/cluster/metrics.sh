#!/bin/sh
# `--metrics`: how a job stands, for Prometheus, whatever the output is called and however the job ends.
# shellcheck source=tests/cluster/lib.sh
. "${srcdir:-.}/tests/cluster/lib.sh"
command -v python3 >/dev/null 2>&1 || { echo 'skipped: there is no python3'; exit 77; }

seq 100 >"$work/lines"
gate=$work/gate
out=$(printf '%s/an "output"\\\n' "$work"; echo .) out=${out%.}x # a quote, a backslash, a newline
go() {
    "$trireme" run -n 2 --executors 1 --split-size 40 --metrics "$work/x.prom" -p gate="$gate" -p after=4 "$kernels/kernel_gate.so" \
        "$work/lines" -o "$out" >"$work/stdout" 2>"$work/err" &
    job=$!
}
begin() { # a job that waits at a gate, with 4 of 8 maps done
    rm -rf "$out" "$gate" "$gate.waiting"
    go
}
is() { # NAME LABEL=VALUE… NUMBER
    metric=trireme_job_$1
    shift
    python3 "$srcdir/tests/support/metrics.py" "$work/x.prom" "$metric" "output=$out" "$@" 2>"$work/said"
}

name='while it runs'
begin
await 'tasks are done' is tasks_done stage=map 4 && is state state=running 1 && is ranks state=ready 2 && pass "$name" ||
    fail "$name" "$(cat "$work/said")"
: >"$gate"
name='when it is done'
wait $job && is state state=done 1 && is exit_status 0 && is tasks_done stage=map 8 && pass "$name" || fail "$name" "$(cat "$work/said")"

name='it is interrupted'
begin
await 'tasks are done' is tasks_done stage=map 4 || fail "$name" "$why"
kill -TERM $job
wait $job
is state state=interrupted 1 && is exit_status 4 && pass "$name" || fail "$name" "$(cat "$work/said")"
rm -rf "$out" "$work/scratch"/trireme-*

name='it fails'
run_job "$name" 1 -n 1 --max-attempts 1 --metrics "$work/x.prom" --map false "$work/lines" -o "$out" &&
    is state state=failed 1 && is exit_status 1 && pass "$name" || fail "$name" "$(cat "$work/said")"

name='its command is killed'
begin
await 'it runs' is state state=running 1 || fail "$name" "$why"
kill -9 $job
wait $job
job=$$
await 'it is lost' is state state=lost 1 && pass "$name" || fail "$name" "$(cat "$work/said")"
: >"$gate"
no_process_left || fail "$name" "$why"
name='the same command goes on'
go
wait $job && is state state=done 1 && pass "$name" || fail "$name" "$(cat "$work/said")"

name='a file that cannot be written'
run_job "$name" 0 -n 1 --metrics "$work/none/x.prom" wordcount "$work/lines" -o "$work/plain" &&
    if [ "$(grep -c 'warning: --metrics: .*none' "$work/err")" = 1 ]; then pass "$name"; else fail "$name" 'it is not said once'; fi

name="a file of the user's is not replaced"
cp "$work/lines" "$work/mine"
run_job "$name" 0 -n 1 --metrics "$work/mine" wordcount "$work/lines" -o "$work/plain" &&
    if cmp -s "$work/lines" "$work/mine" && grep -q 'warning: --metrics: .*mine' "$work/err"; then pass "$name"; else fail "$name" 'it is'; fi

name='nothing is left beside it'
ls "$work"/*.new >/dev/null 2>&1 && fail "$name" "$(ls "$work")" || pass "$name"

nothing_left 'all of it'
finish
