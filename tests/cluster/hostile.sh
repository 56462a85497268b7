#!/bin/sh
# Jobs on a file system that is slow and fails now and then (tests/support/hostile_fs.c): each call on inputs,
# output, state and scratch takes up to 50 ms longer, and some fail. A job is right, or ends in time with an
# error and a documented status, and the same command goes on until it is done. What was there before stays.
#
#   HOSTILE_SEEDS    how many seeds with errors each job is played with, from TRM_TEST_SEED on; 1
#   HOSTILE_ERRORS   calls of 10,000 that fail; 30
#   HOSTILE_ONLY     one of them again, as a failure prints it: "JOB SEED ERRORS"
# `make soak-hostile` plays 100 seeds.
. "${srcdir:-.}/tests/cluster/lib.sh"
default_timeouts # a leader that blocks must lose the lead, or nothing would show it
LC_ALL=C
export LC_ALL
seed=${TRM_TEST_SEED:-1}
errors=${HOSTILE_ERRORS:-30}
launches_max=12 # of one command until the job is done
plain_file_system # each case sets its own
if [ "$sanitized" = 1 ]; then
    echo "skipped: a sanitizer wants to be preloaded first"
    exit 77
fi

# --- The jobs, and what coreutils make of the same input -------------------------------------------------
mkdir "$work/in" "$work/place" "$work/runs"
for i in 1 2 3 4; do "$trireme" gen text --bytes 40K --seed "$i" -o "$work/in/text-$i" >/dev/null 2>&1; done
"$trireme" gen records --ascii --bytes 60000 -o "$work/in/records" >/dev/null 2>&1 || { fail 'gen records' 'failed'; finish; }
arguments() { # JOB
    case $1 in
    words) echo "--split-size 16K --partitions 5 wordcount $work/in/text-*" ;;
    sort) echo "--split-size 10000 --partitions 4 terasort $work/in/records" ;;
    lines) echo "--split-size 16K -p pattern=e.*a grep $work/in/text-1 $work/in/text-2 $work/in/text-3" ;; # without reduces
    program) echo "--split-size 16K --map cat $work/in/text-1 $work/in/text-2" ;;
    esac
}
cat "$work"/in/text-* | tr -cs '[:alnum:]' '\n' | grep . | sort | uniq -c | awk '{ print $2 "\t" $1 }' | sort >"$work/words.want"
sort "$work/in/records" >"$work/sort.want"
cat "$work/in/text-1" "$work/in/text-2" "$work/in/text-3" | grep 'e.*a' >"$work/lines.want"
cat "$work/in/text-1" "$work/in/text-2" >"$work/program.want"
result() { # JOB
    case $1 in
    words) parts "$work/place/out" | sort ;;
    *) parts "$work/place/out" ;;
    esac
}

# --- What must hold ----------------------------------------------------------------------------------------
# Somebody's own files, beside all that a job makes.
for directory in place runs; do echo "of $directory" >"$work/$directory/precious"; done
(cd "$work" && cksum in/* place/precious runs/precious) >"$work/before"
others_stay() {
    (cd "$work" && cksum in/* place/precious runs/precious) 2>&1 | cmp -s - "$work/before" || { why="files that are not the job's have changed"; return 1; }
}
# A part that can be seen is whole, at any time: as in the undisturbed run. Where a sort is cut follows from a sample,
# which is another one when some of it could not be read: each part has lines of the result, in their order.
part_is_right() { # JOB PART
    if [ "$1" = sort ]; then
        sort -c "$2" 2>/dev/null && [ -z "$(comm -23 "$2" "$work/sort.want")" ]
    else
        cmp -s "$2" "$work/$1.parts/${2##*/}"
    fi
}
parts_are_right() { # JOB
    for part in "$work/place/out"/part-*; do
        [ ! -e "$part" ] || part_is_right "$1" "$part" || { why="${part##*/} is there and is not right"; return 1; }
    done
}
is_documented() { case $1 in 1 | 3 | 4 | 5) ;; *) return 1 ;; esac; }

run() { # JOB [VARIABLE=VALUE…]
    command=$(arguments "$1")
    shift
    # shellcheck disable=SC2086
    env "$@" timeout -k 5 "$JOB_SECONDS" "$trireme" run -q -n 3 --executors 1 --scratch "$work/runs" $command \
        -o "$work/place/out" >"$work/stdout" 2>"$work/err"
    got=$?
}

# play JOB SEED ERRORS: the same command until the job is done; false if anything is wrong.
play() {
    name="$1 $2 $3"
    rm -rf "$work/place/out" "$work/note"
    for launch in $(seq $launches_max); do
        run "$1" LD_PRELOAD="$hostile_fs" TRM_HOSTILE_UNDER="$work/in:$work/place:$work/runs" TRM_HOSTILE_SEED="$2$launch" \
            TRM_HOSTILE_ERRORS="$3" TRM_HOSTILE_NOTE="$work/note"
        others_stay && parts_are_right "$1" && no_process_left || { not_well "$name" "launch $launch, status $got: $why"; return 1; }
        [ $got -ne 0 ] || break
        is_documented $got || { not_well "$name" "launch $launch ended with status $got"; return 1; }
        grep -q 'error: ' "$work/err" || { not_well "$name" "launch $launch ended with status $got and no reason"; return 1; }
        [ "$3" -gt 0 ] || { not_well "$name" "it is only slow, and the job ended with status $got"; return 1; }
    done
    [ $got -eq 0 ] || { not_well "$name" "not done after $launch launches"; return 1; }
    result "$1" | cmp -s - "$work/$1.want" || { not_well "$name" 'another result than coreutils'; return 1; }
    [ -s "$work/place/out/_SUCCESS" ] || { not_well "$name" 'no _SUCCESS'; return 1; }
}
not_well() {
    fail "$1" "$2"
    echo "    again: HOSTILE_ONLY='$1' srcdir=$srcdir builddir=$builddir $srcdir/tests/cluster/hostile.sh"
    [ ! -s "$work/note" ] || tail -n 12 "$work/note" | sed "s|$work/||g; s/^/    /"
}
# What the failures left in scratch goes with the next job there.
runs_are_removed() {
    rm -rf "$work/place/out"
    run words
    left=$(ls "$work/runs")
    [ "$left" = precious ] || { fail 'what was left in scratch is removed' "there is $left"; return 1; }
}

# --- The way through ------------------------------------------------------------------------------------------
for job in words sort lines program; do
    rm -rf "$work/place/out"
    run $job
    [ $got -eq 0 ] && result $job | cmp -s - "$work/$job.want" || { fail "$job" "the undisturbed run: status $got, or another result"; finish; }
    mkdir "$work/$job.parts" && cp "$work/place/out"/part-* "$work/$job.parts"
done
if [ -n "${HOSTILE_ONLY:-}" ]; then
    # shellcheck disable=SC2086
    play $HOSTILE_ONLY && runs_are_removed && pass "$HOSTILE_ONLY: $launch launches"
    finish
fi

# Renames are slow, and hundreds of parts wait for theirs: whoever leads goes on leading meanwhile. On a busy machine
# an election may come all the same, but not one after the other.
name='many parts'
rm -rf "$work/place/out"
LD_PRELOAD=$hostile_fs TRM_HOSTILE_UNDER=$work/place TRM_HOSTILE_SEED=$seed TRM_HOSTILE_MS=100 TRM_HOSTILE_CALLS=rename \
    timeout -k 5 "$JOB_SECONDS" "$trireme" run -q -n 3 --executors 1 --partitions 300 wordcount "$work"/in/text-* \
    -o "$work/place/out" >"$work/stdout" 2>"$work/err"
got=$?
failovers=$(sed -n 's/.*"failovers": *\([0-9]*\).*/\1/p' "$work/place/out/.trireme/status.json")
if [ $got -ne 0 ]; then fail "$name" "exit status $got, after ${failovers:-no} failovers"
elif [ "$failovers" -gt 3 ]; then fail "$name" "the lead was lost $failovers times"
else result words | cmp -s - "$work/words.want" && pass "$name" || fail "$name" 'another result than coreutils'; fi

# Removing scratch takes far longer than anybody waits for the job: it goes all the same.
name='many runs'
rm -rf "$work/place/out"
LD_PRELOAD=$hostile_fs TRM_HOSTILE_UNDER=$work/runs TRM_HOSTILE_SEED=$seed TRM_HOSTILE_MS=2000 TRM_HOSTILE_CALLS=unlink \
    timeout -k 5 "$JOB_SECONDS" "$trireme" run -q -n 1 --executors 8 --split-size 1600 --scratch "$work/runs" \
    wordcount "$work"/in/text-* -o "$work/place/out" >"$work/stdout" 2>"$work/err"
got=$?
for _ in $(seq 120); do
    left=$(ls "$work/runs")
    [ "$left" != precious ] || break
    sleep 1
done
if [ $got -ne 0 ]; then fail "$name" "exit status $got"
elif [ "$left" != precious ]; then fail "$name" "files that stay in scratch: $(find "$work/runs" -type f | wc -l)"
else pass "$name"; fi

for job in words sort lines program; do
    play $job "$seed" 0 && pass "$job, slow"
    for this in $(seq "$seed" $((seed + ${HOSTILE_SEEDS:-1} - 1))); do
        play $job "$this" "$errors" &&
            pass "$job with errors, seed $this: $launch launches, $(cat "$work/note" 2>/dev/null | wc -l) failures"
    done
done
runs_are_removed && pass 'what was left in scratch is removed'

# Status 3 says that the same command will not help.
for under in in place; do
    name="nothing below $under can be looked at"
    run words LD_PRELOAD="$hostile_fs" TRM_HOSTILE_UNDER="$work/$under" TRM_HOSTILE_MS=0 TRM_HOSTILE_ERRORS=10000 TRM_HOSTILE_CALLS=open,list
    [ $got -eq 5 ] && pass "$name" || fail "$name" "exit status $got"
done

# Commands: one that has ended does not run again, though the rank that leads dies; those that ran then may.
each() {
    seq 40 | LD_PRELOAD=$hostile_fs TRM_HOSTILE_UNDER=$work/place:$work/runs TRM_HOSTILE_SEED=$seed$launch TRM_HOSTILE_ERRORS=$errors \
        timeout -k 5 "$JOB_SECONDS" "$trireme" each "echo {}; echo {} >>'$work/ran'" -q -n 3 --executors 1 --scratch "$work/runs" \
        -o "$work/place/out" >"$work/stdout" 2>"$work/err"
}
some_ran() { leader=$(work=$work/place; field leader_pid) && [ -n "$leader" ] && [ "$(cat "$work/ran" 2>/dev/null | wc -l)" -ge 10 ]; }
name='commands with errors, and without their leader'
rm -rf "$work/place/out"
launch=1
each &
job=$!
! await 'some have run' some_ran || kill -9 "$leader" # else this launch has ended with an error
wait $job
got=$?
while [ $got -ne 0 ] && is_documented $got && [ $launch -lt $launches_max ]; do
    launch=$((launch + 1))
    each
    got=$?
done
twice=$(sort "$work/ran" | uniq -d | wc -l)
if [ $got -ne 0 ]; then fail "$name" "exit status $got after $launch launches"
elif [ "$twice" -gt 3 ]; then fail "$name" "$twice have run twice"
else [ "$(parts "$work/place/out" | xargs)" = "$(seq 40 | xargs)" ] && pass "$name: $launch launches" || fail "$name" 'another output'; fi
finish
