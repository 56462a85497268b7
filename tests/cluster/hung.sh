#!/bin/sh
# File systems that stop answering, as a hard NFS mount does without its server (tests/support/hostile_fs.c). The
# job goes on if another rank can do the work. Otherwise it ends with the call that hangs, while it still hangs,
# and the same command resumes it.
. "${srcdir:-.}/tests/cluster/lib.sh"
default_timeouts # a rank whose files hang falls silent
if [ "$sanitized" = 1 ]; then
    echo "skipped: a sanitizer wants to be preloaded first"
    exit 77
fi
export TRM_HOSTILE_HANG="$work/hang"
gate=$work/gate
yes 'a b c' | head -400 >"$work/input"
printf '%s\t400\n' a b c >"$work/want"

says() { grep -Eq "$1" "$work/err" || { fail "$name" "does not say: $1"; return 1; }; }
hang() { echo "$1 $2" >"$work/hang.new" && mv "$work/hang.new" "$work/hang"; } # RANK PATH

launcher=
patience='--io-timeout 8s'
start() { # ARGUMENT…
    # shellcheck disable=SC2086
    timeout -k 60 "$JOB_SECONDS" $launcher "$trireme" run --executors 1 $patience --split-size 120 --partitions 3 "$@" \
        --unwatched="$work/hang" -p gate="$gate" -p after=3 "$kernels/kernel_gate.so" "$work/input" -o "$work/out" >"$work/stdout" 2>"$work/err" &
    job=$!
}
are_at_gate() { # RANKS: the tasks before the gate are done, and each rank has begun another
    cp "$work/out/.trireme/status.json" "$work/status" 2>/dev/null && grep -q '"total":20,"done":3,' "$work/status" &&
        [ "$(grep -o '"ms":' "$work/status" | wc -l)" -eq "$1" ]
}
# hangs_midway RANK PATH -n RANKS ARGUMENT…
hangs_midway() {
    who=$1 where=$2
    shift 2
    rm -rf "$work/out" "$work/hang" "$gate" "$gate.waiting"
    start "$@"
    await 'all ranks are at the gate' are_at_gate "$2" || fail "$name" "$why"
    [ "$who" != leader ] || who=$(field leader_rank)
    hang "$who" "$where"
    : >"$gate"
}
ends() { # CODE
    wait "$job"
    got=$?
    rm -f "$work/hang"
    [ "$got" = "$1" ] || { fail "$name" "exit status $got, not $1"; return 1; }
}
is_right() {
    parts "$work/out" | sort | cmp -s - "$work/want" || { fail "$name" 'the result is wrong'; return 1; }
    no_process_left || { fail "$name" "$why"; return 1; }
    pass "$name"
}
resumes() {
    no_process_left || { fail "$name" "$why"; return 1; }
    start -n 2 --io-timeout "$JOB_SECONDS"
    ends 0 && is_right
}

# Without speculation, which would hide it.
name='scratch hangs for one rank'
hangs_midway 1 "$work/scratch/trireme-" -n 3 --speculate off
ends 0 && says "rank 1 on .* gets no more tasks: the file system has not answered" && is_right

name='the input hangs for all ranks'
hangs_midway '*' "$work/input" -n 3
ends 5 && says "error: .*has not answered '[a-z]+ $work/input' for 8 s" && resumes

name='a file that a task reads hangs under its watcher'
rm -rf "$work/out" && echo 1 >"$work/model" && echo "cat '$work/model'" >"$work/reads" && hang '*' "$work/model"
timeout -k 60 "$JOB_SECONDS" "$trireme" run -n 1 --executors 1 --io-timeout 3s --map "sh '$work/reads'" "$work/input" \
    -o "$work/out" 2>"$work/err" &
job=$!
ends 5 && says "has not answered 'watch $work/model'" && { no_process_left || fail "$name" "$why"; } && pass "$name"

name="the leader's log hangs"
hangs_midway leader "$work/out/.trireme/log" -n 3
ends 0 && says "no longer keeps a copy of the job's log: .*has not answered" && is_right

name='the clean-up hangs after the job is done'
hangs_midway leader "$work/out/.trireme/trireme.tasks" -n 3
ends 0 && says 'done in' && is_right

name='scratch hangs for the only rank'
hangs_midway '*' "$work/scratch/trireme-" -n 1
ends 5 && says "error: .*has not answered '[a-z ]+ $work/scratch/" && resumes

name='the log hangs, and two ranks that have no copy of it could work'
hangs_midway '*' "$work/out/.trireme/log" -n 3 --voters 1 --unwatched # or executors would meet the fence there first
ends 5 && says "error: .*has not answered '[a-z ]+ $work/out/.trireme/log" && resumes

name='scratch hangs for one rank from the start'
rm -rf "$work/out"
mkdir "$work/scratch/other"
hang 1 "$work/scratch/other"
start -n 3 --scratch "$work/scratch/other"
await 'the result' test -e "$work/out/_SUCCESS" && no_process_left || fail "$name" "$why" # while it still hangs
ends 0 && says "scratch directory $work/scratch/other has not answered for 8 s" && is_right

# Only the leader and the executors read the plan, so the rank's own calls all return.
name="the plan hangs for one rank's executor"
rm -rf "$work/out" "$work/err" "$gate"
hang 1 "$work/out/.trireme/plan"
start -n 2 --voters 1 --speculate off
await 'rank 1 is given up' grep -Eqs "rank 1 on .* gets no more tasks: .*/.trireme/plan' for 8 s" "$work/err" || fail "$name" "$why"
: >"$gate"
ends 0 && is_right

name='the output of another job hangs, which has runs in the same scratch'
rm -rf "$work/out" "$gate" "$gate.waiting"
mkdir "$work/scratch/shared"
start -n 1 --scratch "$work/scratch/shared"
await 'the rank is at the gate' are_at_gate 1 || fail "$name" "$why"
kill "$job"
ends 4 && {
    hang '*' "$work/out"
    run_job "$name" 0 -n 1 --scratch "$work/scratch/shared" wordcount "$work/input" -o "$work/another" && pass "$name"
    rm "$work/hang"
}

name='the output hangs from the start'
rm -rf "$work/out"
hang '*' "$work/out"
start -n 1
ends 5 && says "error: .*has not answered 'open $work/out' for 8 s" &&
    if [ -e "$work/out" ]; then fail "$name" 'the output directory was made'; else pass "$name"; fi

name='the launcher is told to stop while its call hangs'
hang '*' "$work/out"
"$trireme" run -n 1 --io-timeout "${JOB_SECONDS}s" wordcount "$work/input" -o "$work/out" 2>"$work/err" &
job=$!
has_signalfd() { find "/proc/$job/fd" -lname '*signalfd*' 2>/dev/null | grep -q .; }
await 'the launcher takes signals' has_signalfd || fail "$name" "$why"
kill "$job"
ends 4 && says "error: interrupted" && nothing_left "$name" && pass "$name"

# mpirun is a script that ends when it is told to, and leaves the output hanging.
name='a call of a launcher hangs after it was told to stop'
rm -f "$work/hang"
printf '#!/bin/sh\ntrap "exit 1" USR1 TERM\n: >"%s"\nwhile :; do sleep 0.1; done\n' "$work/traps" >"$work/fake"
chmod +x "$work/fake"
"$trireme" run -n 1 --io-timeout "${JOB_SECONDS}s" --mpirun "$work/fake" wordcount "$work/input" -o "$work/out" 2>"$work/err" &
job=$!
await 'mpirun' test -e "$work/traps" || fail "$name" "$why"
hang '*' "$work/out"
kill "$job"
ends 4 && says "error: interrupted: .* for 3 s" && nothing_left "$name" && pass "$name"

[ -n "${TRM_TEST_FULL:-}" ] || finish
rm -f "$work/hang"

name='by default the job waits for a file server, and says so'
patience=
hangs_midway '*' "$work/out" -n 3
patience='--io-timeout 8s'
all_wait() { [ "$(grep -c 'gets no more tasks: .* waiting up to 330 s' "$work/err")" = 3 ]; }
await 'all ranks wait' all_wait || fail "$name" "$why"
rm "$work/hang"
ends 0 && is_right

# Nothing but the rank itself ends it here.
name='the log hangs for one rank under a plain mpirun'
launcher="$mpirun --oversubscribe --bind-to none -n 3"
hangs_midway 2 "$work/out/.trireme/log" -n 3
launcher=
wait "$job"
got=$?
rm "$work/hang"
if [ $got -lt 124 ]; then is_right; else fail "$name" 'mpirun does not end'; fi

name='the runs of an earlier launch hang when the job resumes'
rm -rf "$work/out" "$gate" "$gate.waiting"
mkdir "$work/scratch/earlier"
start -n 1 --scratch "$work/scratch/earlier" --checkpoints off
await 'the rank is at the gate' are_at_gate 1 || fail "$name" "$why"
kill "$job"
ends 4 && {
    hang '*' "$work/scratch/earlier"
    : >"$gate"
    JOB_SECONDS=$((JOB_SECONDS + 60)) # the master waits a minute for them
    start -n 1
    JOB_SECONDS=$((JOB_SECONDS - 60))
    ends 0 && says 'outputs_lost +3$' && is_right
}

finish
