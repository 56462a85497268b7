#!/bin/sh
# docs/cluster/troubleshooting.md: each message that it explains is provoked, and must be said as the page has it; each command of the
# page is run.
# shellcheck source=tests/cluster/lib.sh
. "${srcdir:-.}/tests/cluster/lib.sh"
default_timeouts # the manual has the messages that users see
# shellcheck source=tests/support/steps.sh
. "$srcdir/tests/support/steps.sh"
page=$srcdir/docs/cluster/troubleshooting.md
kernel=$kernels/kernel_gate.so gate=$work/gate/open
mkdir "$work/gate"
yes 'a line of some words' | head -40 >"$work/lines"
: >"$work/told"

# told NAME [CODE]: the last job ended with CODE, and said each line of the block behind "<!-- said: NAME -->"; … is anything.
told() {
    echo "$1" >>"$work/told"
    [ -z "${2:-}" ] || [ "$got" = "$2" ] || { fail "$1" "exit status $got, not $2"; return 1; }
    awk -v begin="<!-- said: $1 -->" '$0 == begin { here = 1; next } here && /^```/ { if (inside) exit; inside = 1; next } inside' "$page" |
        sed 's/[][\.*^$]/\\&/g; s/…/.*/g; s/^trireme:/trireme\\(\\[[0-9]*\\]\\)\\{0,1\\}:/' >"$work/patterns"
    [ -s "$work/patterns" ] || { fail "$1" 'the page does not have it'; return 1; }
    while read -r pattern; do
        grep -q "^$pattern" "$work/err" || { fail "$1" "it does not say: $pattern"; return 1; }
    done <"$work/patterns"
    pass "$1"
}

# job ARGUMENT…: into $work/out
job() {
    timeout -k 60 "$JOB_SECONDS" "$trireme" run "$@" -o "$work/out" >"$work/stdout" 2>"$work/err"
    got=$?
}
gated() { job "$@" --executors 1 --speculate off --split-size 21 --partitions 2 --unwatched="$work/gate" -p gate="$gate" -p after=20 "$kernel" "$work/lines"; }

# begin RANKS: a job of its own, $job, of which half is done and half waits
begin() {
    rm -rf "$work/out" "$gate" "$gate.waiting"
    (gated -n "$1"; echo "$got" >"$work/got") &
    job=$!
    await 'the job is half done' half_done || fail "$2" "$why"
}
half_done() { [ -e "$gate.waiting" ] && [ "$(events task)" -ge 20 ] && [ "$(grep -o '"state": *"ready"' "$work/out/.trireme/status.json" | wc -l)" -ge "${ready:-1}" ]; }
ends() {
    wait "$job"
    got=$(cat "$work/got")
}
launcher() { pgrep -P "$(pgrep -P "$job")"; } # below timeout; other jobs run beside it
others() { grep -o '"pid": *[0-9]*' "$work/out/.trireme/status.json" | grep -o '[0-9]*$' | grep -vx "$(field leader_pid)"; }
said() { grep -q "$1" "$work/err"; }

# Both take 70 s, in which nothing is computed. A launch has the full time only if it starts within a tenth of
# the limit, so a shorter limit would fail on a busy machine.
limited() { # NAME SECONDS…: commands that take so long
    name=$1
    shift
    timeout -k 60 "$JOB_SECONDS" "$trireme" each 'sleep {}' -n 1 --executors 1 --time-left 90s -o "$work/$name.out" ::: "$@" \
        >/dev/null 2>"$work/$name"
    echo $? >"$work/$name.got"
}
{
    limited 'time limit' 0 0 1000 &
    limited 'short limit' 1000
    wait
} &
limited=$!

# ---- Disks ----

"$trireme" gen text --bytes 8M -o "$work/text" || exit 1
mkdir "$work/small"
if mount -t tmpfs -o size=1m trireme-test "$work/small" 2>/dev/null; then
    # Compressed, the output of one map fits, and the failed job keeps it for a resume.
    job -n 2 --reduce cat --split-size 1M --compress zlib --scratch "$work/small" "$work/text"
    told 'full scratch' 5
    rm -rf "$work"/small/trireme-*
    timeout -k 60 "$JOB_SECONDS" "$trireme" run -n 2 --reduce cat "$work/text" -o "$work/small/out" >"$work/stdout" 2>"$work/err"
    got=$?
    told 'full output' 5
    rm -rf "$work/out" "$work/small/out"
    head -c 900K /dev/zero >"$work/small/fill"
    job -n 2 --state "$work/small/state" wordcount "$work/lines"
    told 'full state' 5
    umount "$work/small"
else
    skip 'full disks' 'no tmpfs can be mounted'
    printf 'full %s\n' scratch output state >>"$work/told"
fi

# ---- Ranks and launches ----

ready=3
begin 3 'lost rank'
kill -9 "$(others | head -n 1)"
await 'the rank is lost' said 'is gone' || fail 'lost rank' "$why"
: >"$gate"
ends
told 'lost rank' 0

begin 3 'silent rank'
silent=$(others | head -n 1)
kill -STOP "$silent"
await 'it is missed' said 'has been silent' || fail 'silent rank' "$why"
: >"$gate"
kill -CONT "$silent"
ends
told 'silent rank' 0

begin 3 'lost mpirun'
kill -9 "$(mpirun_of "$(launcher)")"
await 'relaunching in' said 'relaunching in' || fail 'lost mpirun' "$why"
: >"$gate"
ends
told 'lost mpirun' 0

begin 3 'another launch'
mv "$work/err" "$work/first"
gated -n 1
told 'another launch' 5
kill -TERM "$(launcher)"
ends
cp "$work/first" "$work/err"
told stopped 4

mkdir "$work/aside"
mv "$work/out/.trireme/log/e1.r0" "$work/out/.trireme/log/e1.r1" "$work/aside"
gated -n 3
told 'lost logs' 3
mv "$work/aside"/* "$work/out/.trireme/log"

# ---- Kernels and inputs ----

cp "$kernel" "$work/mended.so" && echo >>"$work/mended.so"
old=$kernel kernel=$work/mended.so
gated -n 3
told 'mended kernel' 3
kernel=$old
: >"$gate"
gated -n 3
[ "$got" = 0 ] && pass 'the same command resumes it' || fail 'the same command resumes it' "exit status $got"

ready=2
begin 2 'changed input'
echo short >"$work/lines"
: >"$gate"
ends
told 'changed input' 3

rm -rf "$work/out"
job -n 2 wordcount "$work/lines"
job -n 2 wordcount "$work/text"
told 'other inputs' 3
rm -rf "$work/out" && mkdir "$work/out" && : >"$work/out/mine"
job -n 2 wordcount "$work/text"
told 'not a job' 3
rm -rf "$work/out"
job -n 2 --map 'exit 3' "$work/lines"
told 'failing kernel' 1
rm -rf "$work/out"
job -n 2 --max-attempts 1 --task-timeout 1s --map 'exec sleep 1000' "$work/lines"
told 'hanging kernel' 1

# ---- The time limit ----

for name in 'time limit' 'short limit'; do
    wait "$limited"
    cp "$work/$name" "$work/err"
    got=$(cat "$work/$name.got")
    case $name in time*) told "$name" 4 ;; *) told "$name" 1 ;; esac
done

# ---- The page ----

sed -n 's/^<!-- said: \(.*\) -->$/\1/p' "$page" | sort >"$work/wanted"
sort "$work/told" | cmp -s - "$work/wanted" && pass 'all that the page explains' ||
    fail 'all that the page explains' "$(sort "$work/told" | comm -3 - "$work/wanted" | tr '\n' ' ')"
PATH=$builddir:$PATH
export PATH
cd "$work" && cp text data && "$trireme" run -q -n 2 wordcount data -o out && steps "$work" "$page" || exit 1
for step in step-*; do
    name=$(sed -n 1p "$step")
    timeout -k 60 "$JOB_SECONDS" sh -e "$step" >"$work/stdout" 2>"$work/err" && pass "$name" || fail "$name" "exit status $?"
done
no_process_left || fail 'after all' "$why"
finish
