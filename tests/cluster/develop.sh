#!/bin/sh
# What people write, test and debug kernels with: `trireme test`, `trireme new` and `trireme logs`.
. "${srcdir:-.}/tests/cluster/lib.sh"
LC_ALL=C
export LC_ALL

# tried NAME CODE PATTERN ARGUMENT…: `trireme test` ends with CODE, says what fits PATTERN, and leaves nothing.
tried() {
    name=$1 code=$2 pattern=$3
    shift 3
    timeout -k 60 "$JOB_SECONDS" "$trireme" test "$@" >"$work/said" 2>"$work/err"
    got=$?
    [ $got = "$code" ] || { fail "$name" "exit status $got, not $code"; return 1; }
    [ -z "$pattern" ] || grep -Eq "$pattern" "$work/err" || { fail "$name" "does not say: $pattern"; return 1; }
    no_process_left || { fail "$name" "$why"; return 1; } # also the one that removes the files
    [ -z "$(ls "$work/scratch")" ] || { fail "$name" "left: $(ls "$work/scratch")"; return 1; }
    pass "$name"
}

# ---- The same result as a job has -------------------------------------------------------------------
"$trireme" gen text --bytes 300K --seed 7 -o "$work/text" >/dev/null 2>"$work/err" || fail 'gen text' 'failed'
like_a_job() {
    like=$1
    shift
    rm -rf "$work/out"
    run_job "$like: the job" 0 -n 2 "$@" -o "$work/out" || return 1
    parts "$work/out" | sort >"$work/want"
    tried "$like" 0 '' -q "$@" || return 1
    [ ! -s "$work/err" ] || fail "$like" 'it says something'
    sort "$work/said" | cmp -s - "$work/want" || fail "$like" 'another result than the job has'
}
like_a_job 'a fold' wordcount "$work/text" && cp "$work/want" "$work/counts"
like_a_job 'a combiner' top -p n=5 "$work/counts"
like_a_job 'no reduce' grep -p pattern=a "$work/text"
like_a_job 'programs' --map "tr -cs a-z '\\n'" --reduce count "$work/text"
like_a_job 'no input' teragen -p records=100 --tasks 3

tried 'standard input' 0 '^lines.2$' grep -p pattern=b - <<END
ab
cd
END
[ "$(cat "$work/said")" = ab ] || fail 'standard input' 'another result'

# ---- Programs with a driver ------------------------------------------------------------------------------
printf '%s\t%s\n' 7 5 9 7 4 3 >"$work/edges"
tried 'a driver' 0 '^round [0-9]*: 0 edges have moved$' components "$work/edges"
[ "$(tr '\t\n' '  ' <"$work/said")" = '3 3 4 3 5 5 7 5 9 5 ' ] || fail 'a driver' 'a wrong result'
[ "$(grep -c '^round 1:' "$work/err")" = 1 ] || fail 'a driver' 'what it prints comes more than once'
printf '0\t1\r\n1\t0\r\n' >"$work/edges"
for kernel in pagerank pagerank_blocked; do
    tried "$kernel with CR LF" 0 '^round 1: ' $kernel "$work/edges"
    [ "$(tr '\t\n' '  ' <"$work/said")" = '0 1.000000000 1 1.000000000 ' ] || fail "$kernel with CR LF" 'a wrong result'
done
printf '268435456\t0\n' >"$work/edges"
tried 'a page number that would fill the memory' 1 'expected two numbers below' pagerank_blocked "$work/edges"
seq 0 99 >"$work/nodes"
tried 'a driver that looks at the clock' 1 'is not deterministic' -p how=time "$kernels/kernel_driver.so" "$work/nodes"
tried 'a driver that sets a global' 1 'a global that the driver has changed' -p how=global "$kernels/kernel_driver.so" "$work/nodes"
tried 'a driver that fails' 1 '^round 3: ' -p how=fails "$kernels/kernel_driver.so" "$work/nodes"
"$trireme" jobs components >"$work/said" 2>"$work/err"
grep -q '^components  *finds which nodes' "$work/said" && grep -q "'components' runs the jobs load, shift, join_larger, join_smaller, show$" "$work/said" &&
    pass 'what a driver runs' || fail 'what a driver runs' "$(cat "$work/said")"

# ---- Mistakes ------------------------------------------------------------------------------------------
wrong=$kernels/kernel_wrong.so
for i in 1 2 3 4 5 6 7 8; do printf 'a %s\nb %s\n' $i $i; done >"$work/lines"
echo 'c bad' >>"$work/lines"
tried 'a right kernel' 0 '^map c bad' "$wrong" "$work/lines"
[ "$(tr '\t\n' '  ' <"$work/said")" = 'a 8 b 8 c 1 lines 17 ' ] || fail 'a right kernel' 'a wrong result'
[ "$(grep -c '^map a 1' "$work/err")" = 1 ] || fail 'a right kernel' 'what it prints comes more than once'
tried 'a global of the task before' 1 "depends on how .*'lines.17'" -p how=state "$wrong" "$work/lines"
tried 'a combiner that makes means' 1 "depends on how .*'lines.17'" -p how=mean "$wrong" "$work/lines"
tried 'a combiner that writes what map uses' 1 "depends on how .*'a.16'" -p how=shared "$wrong" "$work/lines"
tried 'results that differ right behind a number' 1 'depends on how' --map "awk 'END { print 1.5 (NR < 17 ? \"a\" : \"b\") }'" "$work/lines"
tried 'a failure' 1 'map task [0-9]+: .*/lines. at byte 64, line 17: that is bad' -p how=fail "$wrong" "$work/lines"
tried 'exit' 1 'called exit.* at byte 64 of ' -p how=exit "$wrong" "$work/lines"
tried 'exit in a reduce, which has no place in the input' 1 'called exit.* in reduce task 0$' -p how=late "$wrong" "$work/lines"
if grep -q '^#define TRM_SANITIZED' "$builddir/config.h"; then
    skip 'a crash' 'the sanitizer says where'
else
    tried 'a crash' 139 'died of SIGSEGV in map task [0-9]+, at byte 64 of ' -p how=crash "$wrong" "$work/lines"
fi
tried 'no such input' 3 "'.*/none' does not exist" wordcount "$work/none"
tried 'an output' 2 'leave out -o' wordcount "$work/text" -o "$work/out"
tried 'no job' 2 'missing job'

# ---- What the kernels of a job have printed ---------------------------------------------------------------
# logged ARGUMENT…: what `trireme logs` says of $work/out
logged() { "$trireme" logs "$@" "$work/out" >"$work/said" 2>"$work/err"; }
rm -rf "$work/out"
sed 's/^/map /' "$work/lines" | sort >"$work/want"
run_job 'every line, of its own task' 0 -n 2 --split-size 20 "$wrong" "$work/lines" -o "$work/out" && logged && {
    grep '^map' "$work/said" | sort | cmp -s - "$work/want" && [ "$(grep -c '^==> map task' "$work/said")" = 4 ] &&
        logged --task 3 && [ "$(grep -c '^==>' "$work/said")" = 1 ] && [ "$(tail -n 1 "$work/said")" = 'map c bad' ] &&
        pass 'every line, of its own task' || fail 'every line, of its own task' "$(cat "$work/said")"
}
rm -rf "$work/out"
run_job 'of an attempt that failed' 1 -n 1 "$wrong" -p how=fail "$work/lines" -o "$work/out" && logged && {
    grep -q '^==> map task 0 on rank 0, an attempt that failed <==$' "$work/said" && grep -q 'that is bad$' "$work/said" &&
        grep -q '^map c bad' "$work/said" && pass 'of an attempt that failed' || fail 'of an attempt that failed' 'it is not there'
}
rm -rf "$work/out"
run_job 'of a program that prints much' 0 -n 1 --map 'cat; yes much | head -c 9M >&2; echo >&2; echo end >&2' "$work/lines" -o "$work/out" && logged && {
    [ "$(tail -n 1 "$work/said")" = end ] && [ "$(wc -c <"$work/said")" -lt 4000 ] &&
        pass 'of a program that prints much' || fail 'of a program that prints much' "$(tail -c 100 "$work/said")"
}
logged --task 9 && [ ! -s "$work/said" ] && grep -q 'nothing was printed' "$work/err" && pass 'of a task that is silent' ||
    fail 'of a task that is silent' "$(cat "$work/said" "$work/err")"
"$trireme" logs "$work/scratch" >"$work/said" 2>"$work/err"
[ $? = 3 ] && grep -q 'there is no job' "$work/err" && pass 'of no job' || fail 'of no job' 'it was not refused'

# ---- A new kernel; docs/kernels/debugging.md shows that it works --------------------------------------------------
cd "$work" || exit 1
"$trireme" new tally >"$work/said" 2>"$work/err" && [ "$(ls tally | tr '\n' ' ')" = 'Makefile expected.txt input.txt tally.c ' ] &&
    pass 'a new kernel' || fail 'a new kernel' "$(ls tally)"
echo mine >tally/tally.c
"$trireme" new tally >"$work/said" 2>"$work/err"
[ $? = 3 ] && grep -q "'tally' already exists" "$work/err" && [ "$(cat tally/tally.c)" = mine ] &&
    pass 'one that is there' || fail 'one that is there' 'it was not refused'
for name in a-b map 7 ''; do
    "$trireme" new "$name" >"$work/said" 2>"$work/err"
    [ $? = 2 ] && [ ! -e "$work/$name/Makefile" ] && pass "the name '$name'" || fail "the name '$name'" 'it was not refused'
done
finish
