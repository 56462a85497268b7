#!/bin/sh
# What the launcher waits for: a lock that outlives its host, ranks that have left, a reader that does not read.
# Each time it goes on when it can, and ends when a person says so. mpirun is a script where the ranks of a
# real one would have to die at a certain moment.
. "${srcdir:-.}/tests/cluster/lib.sh"
default_timeouts # it waits for them
LC_ALL=C
export LC_ALL

echo 'a line of some words' >"$work/input"
until_true() {
    for _ in $(seq $((JOB_SECONDS * 10))); do
        "$@" && return 0
        sleep 0.1
    done
    return 1
}
says() { grep -Eq "$1" "$work/err"; }

# fake SCRIPT: it is the first mpirun, and the real one the next; tell KIND is a line of rank 0.
tell() { printf 'printf "\\036%%s %s\\n" "$TRIREME_LAUNCH" >&2; ' "$1"; }
fake() {
    rm -rf "$work/first" "$work/out"
    printf '#!/bin/sh\n[ ! -e "%s" ] || exec %s "$@"\n: >"%s"\n%s\n' "$work/first" "$mpirun" "$work/first" "$1" >"$work/fake"
    chmod +x "$work/fake"
}
launch() { # ARGUMENT…: in the background
    timeout -k 60 "$JOB_SECONDS" "$trireme" run -n 1 --mpirun "$work/fake" "$@" wordcount "$work/input" -o "$work/out" >"$work/stdout" 2>"$work/err" 8>&- &
    job=$!
}
# hold: the output's lock, until `release`.
hold() { # nobody else may have descriptor 8
    mkdir -p "$work/out/.trireme" && mkfifo "$work/holder.in"
    "$builddir/tests/cluster/hold_lock" "$work/out/.trireme/lock" <"$work/holder.in" >"$work/holder" &
    job=$!
    exec 8>"$work/holder.in"
    await 'the lock' test -s "$work/holder" || fail "$title" "$why"
}
release() {
    exec 8>&-
    rm "$work/holder.in" "$work/holder"
}
ended() { # CODE
    wait "$job"
    got=$?
    [ $got -eq "$1" ] || { fail "$title" "exit status $got, not $1"; return 1; }
}

title='a lock that outlives its host'
fake "$(tell "began 0")$(tell "ready 0")kill -9 \$\$"
hold
launch
until_true says 'the output is still locked' || fail "$title" 'it is not waited for'
release
ended 0 && nothing_left "$title" && pass "$title"

title='a rank has left, and the record stands still, but the output is locked'
fake "$(tell "began 0")$(tell "ready 0")$(tell "left 0")sleep 20; : >'$work/slept'; exit 9"
is_decided() { [ -e "$work/slept" ] || says 'has no leader'; }
hold
launch --relaunch 0
until_true is_decided
release
ended 5 && if says 'has no leader'; then fail "$title" 'mpirun was ended'; else pass "$title"; fi

title='ranks have left, and nobody leads'
fake "trap '$(tell 'result 4') exit 1' TERM
$(tell "began 0")$(tell "ready 0")$(tell "left 0")while :; do sleep 0.2; done"
launch
ended 0 && { says 'has no leader' || fail "$title" 'it is not said'; } && nothing_left "$title" && pass "$title"

# The only voter of two ranks freezes with the lock in its hands. This takes a real mpirun, and 45 s of waiting.
title='the leader is frozen, and no other rank can lead'
rm -rf "$work/out"
timeout -k 5 240 "$trireme" run -n 2 --executors 1 -p gate="$work/gate" -p after=1 -p rounds=1 "$kernels/kernel_driver.so" \
    "$work/input" -o "$work/out" >"$work/stdout" 2>"$work/err" &
job=$!
old=
await 'the gate' test -e "$work/gate.waiting" && await 'a leader' has_other_leader && kill -STOP "$(field leader_pid)"
: >"$work/gate"
# Open MPI 5 ends by itself when the other rank gives up.
ended 0 && { says 'has no leader|mpirun ended with status 5' || fail "$title" 'it is not said'; } && nothing_left "$title" && pass "$title"

# Nobody reads the pipe, as with a pager that is not scrolled.
title='a reader that does not read'
fake "$(tell "began 0")$(tell "ready 0")yes 'something to be read' | head -100000 >&2; exec sleep 1000"
mkfifo "$work/pager"
exec 9<>"$work/pager"
timeout -k 60 "$JOB_SECONDS" "$trireme" run -n 1 --mpirun "$work/fake" wordcount "$work/input" -o "$work/out" >"$work/stdout" 2>&9 &
job=$!
until_true test -e "$work/first"
is_full() { ! dd if=/dev/zero of="$work/pager" bs=4096 count=1 oflag=nonblock 2>/dev/null; }
until_true is_full || fail "$title" 'the pipe does not fill'
kill "$job"
ended 4 && no_process_left && pass "$title"
exec 9>&-

# Open MPI's mpirun forgets a signal that comes before its ranks run. Once they do they are told again, and have all
# of the time to stop.
title='a person stops the job before its ranks run'
fake "on() {
    if [ -z \"\$told\" ]; then told=\$1; $(tell 'ready 0')
    elif [ \"\$told\" = \"\$1\" ]; then $(tell 'result 4') exit 1
    else $(tell 'result 1') exit 1; fi
}
told=; trap 'on USR1' USR1; trap 'on TERM' TERM
$(tell 'began 0'): >'$work/traps'
while :; do sleep 0.2; done"
launch
until_true test -e "$work/traps"
kill "$job"
ended 4 && no_process_left && pass "$title"

# Only Ctrl-C again ends it before it has stopped in order: this mpirun takes its time, and says which signal it was.
title='signals that come more than once'
stops_slowly="told() { $(tell 'result 4') exit 1; }
trap ': >\"$work/told\"; until [ -e \"$work/enough\" ]; do sleep 0.1; done; told' USR1
trap '$(tell 'result 1') exit 1' TERM
$(tell 'began 0')$(tell 'ready 0'): >'$work/traps'
while :; do sleep 0.2; done"
fake "$stops_slowly"
rm -f "$work/traps"
"$trireme" run -n 1 --mpirun "$work/fake" wordcount "$work/input" -o "$work/out" >"$work/stdout" 2>"$work/err" &
job=$!
taken() { ! grep -qs '^ShdPnd:.*[1-9a-f]' "/proc/$job/status"; }
until_true test -e "$work/traps"
kill "$job"
until_true test -e "$work/told"
for signal in TERM HUP TERM; do kill -$signal "$job" 2>/dev/null && until_true taken; done
: >"$work/enough"
ended 4 && no_process_left && pass "$title"

finish
