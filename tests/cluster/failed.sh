#!/bin/sh
# Jobs that fail, and are resumed: what is done stays done, whatever was mended and whichever options that do
# not change the result are others.
. "${srcdir:-.}/tests/cluster/lib.sh"
LC_ALL=C
export LC_ALL
cases=$work/cases
mkdir "$cases"

# sweep NAME CODE ARGUMENT…: 12 cases without a store, into $work/out
kernel=$kernels/kernel_sweep.so
sweep() {
    name=$1 code=$2
    shift 2
    run_job "$name" "$code" -n 2 --executors 1 --partitions 2 --tasks 12 -p dir="$cases" \
        --same-process --unwatched="$cases" "$@" "$kernel" -o "$work/out"
}
anew() { rm -rf "$work/out" "${cases:?}"/*; }
ran() { sort -n "$cases/ran" 2>/dev/null | uniq -c | awk '$1 == '"$1"' { printf "%s%s", n++ ? " " : "", $2 }'; } # cases that ran so often

# whole NAME: each case is in the result, once.
whole() {
    [ "$(parts "$work/out" | sort -n | tr '\n\t' ' :')" = '0:1 1:1 2:1 3:1 4:1 5:1 6:1 7:1 8:1 9:1 10:1 11:1 ' ] ||
        { fail "$1" 'another result'; return 1; }
    nothing_left "$1"
}
says() { grep -Eq -- "$1" "$work/err" || { fail "$name" "it does not say: $1"; return 1; }; }
all_but_7='0 1 2 3 4 5 6 8 9 10 11'

anew
: >"$cases/broken.7"
if sweep 'one case fails' 1 && says 'error: map task 7 failed 4 times' && says 'case 7 has no licence' &&
    says "11 of 12 map tasks are done and kept; .*the same command.*--overwrite"; then
    no_process_left || fail "$name" "$why"
    [ "$(ran 1)" = "$all_but_7" ] && [ "$(ran 4)" = 7 ] && pass "$name" || fail "$name" "once ran: $(ran 1)"
    "$trireme" status "$work/out" >"$work/err"
    [ $? = 1 ] && says 'failed, exit status 1; .*the same command' && says 'maps  *11 of 12' && pass 'its status'
    # It is mended outside of the job.
    rm "$cases/broken.7"
    run_job 'the same command' 0 -n 3 --executors 2 --partitions 2 --tasks 12 -p dir="$cases" --max-attempts 2 --memory 64M \
        --same-process --unwatched="$cases" --speculate off --task-timeout 1m --compress none --skip-bad-records "$kernel" -o "$work/out" && whole "$name" && {
        [ "$(ran 1)" = "$all_but_7" ] && [ "$(ran 5)" = 7 ] && pass "$name" || fail "$name" "once ran: $(ran 1)"
    }
fi

# The first case to fail for good does not keep the others from their turn, nor ends those that run.
anew
: >"$cases/broken.1" && : >"$cases/broken.4" && : >"$cases/hold.0"
name='two cases fail at once'
(sweep "$name" 1 --max-attempts 1 --speculate off; echo $? >"$cases/ended") &
job=$!
await 'all others run' eval '[ "$(ran 1 | wc -w)" = 12 ]' || fail "$name" "$why"
rm "$cases/hold.0"
wait $job
[ "$(cat "$cases/ended")" = 0 ] && says 'warning: map task [14] failed 1 time' && says 'Ctrl-C' &&
    says 'error: 2 tasks have failed; the first of them: map task [14] failed' && says '10 of 12 map tasks are done' && pass "$name"
rm "$cases"/broken.*
sweep 'both are mended' 0 && whole "$name" && {
    [ "$(ran 2)" = '1 4' ] && pass "$name" || fail "$name" "twice ran: $(ran 2)"
}

# Parts are in place, and nothing in scratch.
anew
: >"$cases/broken.7"
kernel=$kernels/kernel_sweep_parts.so
if sweep 'parts of a job that fails' 1 && nothing_left "$name"; then
    [ "$(find "$work/out" -name 'part-*' | wc -l)" = 11 ] && pass "$name" || fail "$name" 'not 11 parts'
    rm "$cases/broken.7"
    sweep 'the last part' 0 && whole "$name" && { [ "$(ran 1)" = "$all_but_7" ] && pass "$name" || fail "$name" "once ran: $(ran 1)"; }
fi
anew
: >"$cases/broken.7"
if sweep 'a part of a job that fails' 1; then
    rm "$cases/broken.7" "$work/out/part-00003"
    sweep 'and is removed' 3 && says "part-00003 was complete and has been removed since" && [ ! -e "$work/out/_SUCCESS" ] && pass "$name"
fi
kernel=$kernels/kernel_sweep.so

# Scratch that all hosts see: the next launch is on another one.
anew
: >"$cases/broken.7"
if TRIREME_HOST=here sweep 'on one host' 1; then
    rm "$cases/broken.7"
    TRIREME_HOST=there sweep 'on another host' 0 && whole "$name" && { [ "$(ran 1)" = "$all_but_7" ] && pass "$name" || fail "$name" "once ran: $(ran 1)"; }
fi

# A kernel that never works: soon over, whatever the number of tasks, and no rank is blamed. Nothing is done, so
# that another job may have the place.
anew
for case in $(seq 0 499); do : >"$cases/broken.$case"; done
sweep 'a kernel that never works' 1 --tasks 500 && {
    [ "$(wc -l <"$cases/ran")" -lt 100 ] || fail "$name" "$(wc -l <"$cases/ran") attempts"
    ! grep 'gets no more tasks' "$work/err" && says 'has failed on .* and will be run again: .*status 3' && nothing_left "$name" && pass "$name"
}
rm -rf "${cases:?}"/*
sweep 'another job, where nothing was done' 0 && whole "$name" && pass "$name"

# A job that is given up: its output directory is removed, or another job has it. Its scratch goes with the next job.
given_up() { # NAME: it has failed, and left something
    anew
    : >"$cases/broken.7"
    sweep "$1" 1 && { ! no_scratch_left || { fail "$1" 'nothing is kept'; return 1; }; } && rm "$cases/broken.7"
}
given_up 'it is given up' && rm -r "$work/out" && sweep 'after one that was given up' 0 && whole "$name" && pass "$name"
if given_up 'it is replaced'; then
    sweep 'other parameters' 3 --partitions 3 && says 'error: .*--partitions was 2 and is now 3; use --overwrite to start again$' && pass "$name"
    for case in 0 1 2 3 4 5 6 7 8 9 10 11; do : >"$cases/broken.$case"; done
    sweep 'what was replaced is gone' 1 --partitions 3 --overwrite && nothing_left "$name" && pass "$name"
fi

finish
