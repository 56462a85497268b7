#!/bin/sh
# A result is of one input and one kernel: what changes while the job runs ends it by name, what is no data is not
# read however it is named, and results are inputs, in their order, also when they are empty.
. "${srcdir:-.}/tests/cluster/lib.sh"
LC_ALL=C
export LC_ALL
in=$work/in
mkdir "$in"

# result NAME WANT: the output, sorted and in one line.
result() {
    got=$(parts "$work/out" | sort | tr '\t\n' '= ')
    [ "$got" = "$2" ] || { fail "$1" "the result is '$got'"; return 1; }
    nothing_left "$1" && pass "$1"
}

# ---- Changes while the job runs --------------------------------------------------------------------

# began KERNEL ARGUMENT…: a job of kernel_gate, which waits in every task but the first. One executor: what it
# has loaded is what all tasks run.
gate=$work/gate
began() {
    rm -rf "$work/out" "$gate" "$gate.waiting"
    yes 'a b c' | head -40 >"$in/lines"
    touch -d '2001-01-01 00:00:00.5' "$in/lines"
    kernel=$1
    shift
    timeout -k 60 "$JOB_SECONDS" "$trireme" run -n 1 --executors 1 --split-size 12 -p gate="$gate" -p after=1 "$@" \
        "$kernel" "$in/lines" -o "$work/out" >"$work/stdout" 2>"$work/err" &
    job=$!
    await 'the job gets to the gate' test -e "$gate.waiting" || fail "$name" "$why"
}
ended() { # CODE
    : >"$gate"
    wait $job
    got=$?
    [ "$got" = "$1" ] || { fail "$name" "exit status $got, not $1"; return 1; }
}
changed() {
    ended 3 && { no_process_left || fail "$name" "$why"; } && { # what is done is kept
        grep 'error: ' "$work/err" | grep -q "$in/lines' has changed since" && [ ! -e "$work/out/_SUCCESS" ] &&
            tail -n 1 "$work/err" | grep -q 'has changed, start again with --overwrite$' && pass "$name" || fail "$name" 'not said'
    }
}
name='an input of the same size in its place'
began "$kernels/kernel_gate.so" && yes 'x y z' | head -40 >"$in/other" && mv "$in/other" "$in/lines" && changed
name='a larger input in its place'
began "$kernels/kernel_gate.so" && yes 'a b c' | head -50 >"$in/other" && mv "$in/other" "$in/lines" && changed
name='an input that is written anew, and larger'
began "$kernels/kernel_gate.so" && yes 'x y z' | head -50 >"$in/lines" && changed

# The executor is killed, and another one loads the kernel: a linker has put another one there by then.
name='a kernel that is built again'
cp "$kernels/kernel_gate.so" "$work/k.so"
if began "$work/k.so"; then
    cp "$kernels/kernel_bad.so" "$work/k.new" && mv "$work/k.new" "$work/k.so"
    own_processes | awk '$2 == "trireme-x0" { print $1 }' | xargs -r kill -9
    ended 0 && result "$name" 'a=40 b=40 c=40 '
fi
name='… is another job in the next launch'
cp "$kernels/kernel_gate.so" "$work/k.so" && echo >>"$work/k.so"
run_job "$name" 3 -n 1 --executors 1 --split-size 12 -p gate="$gate" -p after=1 "$work/k.so" "$in/lines" -o "$work/out" &&
    { grep 'error: ' "$work/err" | grep -q "the kernel's file has changed" && pass "$name" || fail "$name" 'not said'; }

name='a program that is built again'
own=$builddir/tests/kernels/own_program
[ ! -x "$builddir/tests/kernels/.libs/own_program" ] || own=$builddir/tests/kernels/.libs/own_program
cp "$own" "$work/own"
rm -rf "$work/out"
for want in 0 0 3; do
    LD_LIBRARY_PATH=$builddir/.libs timeout "$JOB_SECONDS" "$work/own" -n 1 "$in/lines" -o "$work/out" 2>"$work/err"
    got=$?
    [ $got = $want ] || { fail "$name" "exit status $got, not $want"; break; }
    [ $want = 0 ] || { grep -q 'error: .*the program has been rebuilt' "$work/err" && pass "$name" || fail "$name" 'not said'; }
    [ "$(grep -c 'done already' "$work/err")" = 0 ] || echo >>"$work/own"
done

name='ranks with different kernels'
rm -rf "$work/out"
cp "$work/own" "$work/own0" && cp "$work/own" "$work/own1" && echo >>"$work/own1"
# Not `mpirun A : B`, at which that of Open MPI 5.0.7 crashes.
LD_LIBRARY_PATH=$builddir/.libs timeout "$JOB_SECONDS" "$mpirun" --oversubscribe -n 2 sh -c 'exec "$0$OMPI_COMM_WORLD_RANK" "$@"' \
    "$work/own" "$in/lines" -o "$work/out" 2>"$work/err"
grep -Eq 'error: rank (0 .* and rank 1|1 .* and rank 0) .* have loaded different kernels' "$work/err" && [ ! -e "$work/out" ] && pass "$name" ||
    fail "$name" 'it is not refused'

# A log that grows between two launches of a job: it stops, or goes on with what it has planned.
name='an input that has grown since the job was interrupted'
if began "$kernels/kernel_gate.so"; then
    kill -TERM $job
    wait $job
    echo 'more words' >>"$in/lines"
    : >"$gate"
    set -- -n 1 --executors 1 --split-size 12 -p gate="$gate" -p after=1 "$kernels/kernel_gate.so" "$in/lines" -o "$work/out"
    run_job "$name" 3 "$@"
    grep -q 'the inputs have grown' "$work/err" || fail "$name" 'it is not said'
    run_job "$name" 0 --allow grown-input "$@" && result "$name" 'a=40 b=40 c=40 '
fi
name='… and since it was done'
run_job "$name" 3 -n 1 --executors 1 --split-size 12 -p gate="$gate" -p after=1 "$kernels/kernel_gate.so" "$in/lines" -o "$work/out" &&
    { grep 'error: ' "$work/err" | grep -q "lines' has changed" && pass "$name" || fail "$name" 'not said'; }

# ---- The output among the inputs ----------------------------------------------------------------------

mkdir "$work/d"
echo 'one two' >"$work/d/in"
for way in d ${TRM_TEST_FULL:+'d/*' 'd/.//'}; do
    rm -rf "$work/d/out"
    for again in first 'done already' overwritten; do
        name="the output in '$way', $again"
        [ "$again" = overwritten ] && over=--overwrite || over=--quiet
        (cd "$work" && timeout "$JOB_SECONDS" "$trireme" run -n 1 $over wordcount "$way" -o d/out) 2>"$work/err" ||
            { fail "$name" "exit status $?"; continue; }
        [ "$(parts "$work/d/out" | sort | tr '\t\n' '= ')" = 'one=1 two=1 ' ] && pass "$name" || fail "$name" 'another result'
    done
done
name='an input that --overwrite would remove'
ln -s d "$work/link"
before=$(ls -i "$work/d/out")
(cd "$work" && timeout "$JOB_SECONDS" "$trireme" run -n 1 --overwrite wordcount link/out -o d/../d/out) 2>"$work/err"
[ $? = 3 ] && grep -q 'error: .*is the output directory' "$work/err" && [ "$(ls -i "$work/d/out")" = "$before" ] && pass "$name" ||
    fail "$name" 'it is not refused, or something is gone'

mkdir -p "$work/mine/output"
echo precious | tee "$work/mine/identity" "$work/mine/output/part-00000" >"$work/mine/output/notes"
before=$(ls -iR "$work/mine" "$work/d/out")
for old in old old.new; do
    name="a link in place of .trireme/$old"
    ln -s "$work/mine" "$work/d/out/.trireme/$old"
    run_job "$name" 3 -n 1 --overwrite --gzip wordcount "$work/d/in" -o "$work/d/out" && {
        grep -q "error: .*$old .*symbolic link" "$work/err" && [ "$(ls -iR "$work/mine" "$work/d/out")" = "$before" ] && pass "$name" ||
            fail "$name" 'it is not named, or something has moved'
    }
    rm -f "$work/d/out/.trireme/$old"
done

# ---- Results as inputs ----------------------------------------------------------------------------------

for way in "$work/d/out" "$work/d/out/*" "$work/d/out/_SUCCESS $(echo "$work"/d/out/part-*)"; do
    rm -rf "$work/out"
    name="a result by '$(echo "$way" | sed "s|$work/||g")'"
    set -f
    # shellcheck disable=SC2086
    run_job "$name" 0 -n 1 wordcount $way -o "$work/out" && result "$name" '1=2 one=1 two=1 '
    set +f
done
rm -rf "$work/none" "$work/out"
run_job 'an empty result' 0 -n 1 grep -p pattern=nothing "$work/d/in" -o "$work/none" &&
    run_job 'an empty result is an input' 0 -n 2 wordcount "$work/none" -o "$work/out" && result 'an empty result is an input' ''
rm -rf "$work/out"
run_job 'a sort of nothing' 0 -n 2 terasort "$work/none" -o "$work/out" && result 'a sort of nothing' ''

# ---- Inputs that are scanned -----------------------------------------------------------------------------

scans() { grep -c '"event":"task","stage":"scan"' "$work/out/.trireme/events.jsonl"; }
rm -rf "$work/out"
awk 'BEGIN { for (i = 0; i < 60000; i++) printf "%d\t%d\n", i, i % 7 + 60000 }' >"$in/edges"
run_job 'BGZF is written' 0 -n 1 --gzip grep -p pattern=. "$in/edges" -o "$work/bgzf"
name='a driver reads BGZF in many tasks'
run_job "$name" 0 -n 3 --executors 1 --split-size 20K components "$work/bgzf" -o "$work/out" && {
    [ "$(scans)" -gt 3 ] && [ "$(parts "$work/out" | awk '$2 == ($1 % 60000) % 7' | wc -l)" = 60007 ] && pass "$name" ||
        fail "$name" 'no scan, or another result'
}

name='a job that is resumed does not scan again'
rm -rf "$work/out" "$gate" "$gate.waiting"
set -- -n 1 --executors 1 --records lines:3 --split-size 20K "$work/bgzf" -o "$work/out" \
    --map "[ -e '$gate' ] || { : >'$gate.waiting'; exit 1; }; paste - - -"
if run_job "$name" 1 "$@" && before=$(scans) && : >"$gate" && run_job "$name" 0 "$@"; then
    parts "$work/out" >"$work/got"
    [ -e "$gate.waiting" ] && [ "$(scans)" = "$before" ] && "$trireme" status "$work/out" | grep -q "scans  *$before of" &&
        paste - - - <"$in/edges" | cmp -s - "$work/got" && pass "$name" ||
        fail "$name" 'it scans again, or has another result'
fi

[ -n "${TRM_TEST_FULL:-}" ] || finish
name='more than 100,000 parts'
plain_file_system
rm -rf "$work/out"
awk 'BEGIN { for (i = 0; i < 100010; i++) print i == 99999 ? "first1" : i == 100000 ? "second" : "xxxxxx" }' >"$in/many"
run_job "$name" 0 -n 1 --split-size 7 grep -p pattern='first|second' "$in/many" -o "$work/out" && {
    [ "$(cat "$work"/out/part-* | tr '\n' ' ')" = 'first1 second ' ] && nothing_left "$name" && pass "$name" ||
        fail "$name" 'they are not in order'
}

finish
