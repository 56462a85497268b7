#!/bin/sh
# Kernels and programs of interface 1, compiled with that release's header, give that release's results.
#
# releases/1d356ee.results has, for each job of interface1_jobs.c, its name and the bytes that the release wrote:
#     JOB=NAME trireme run -n 1 --partitions 1 ./jobs.so releases/interface1.input -o out; cat out/part-* | sed -n 'l 0'
# shellcheck source=/dev/null disable=SC2154
. "${srcdir:-.}/tests/cluster/lib.sh"
. "$srcdir/tests/interface/compile.sh"
input=$here/releases/interface1.input
export LC_ALL=C

as_released() { # JOB: standard input is that job's result
    sed -n 'l 0' | sed "s/^/$1 /" >got
    grep "^$1 " "$here/releases/1d356ee.results" | diff - got
}
tested() { # JOB KERNEL
    JOB=$1 "$trireme" test "$2" "$input" >result && as_released "$1" <result
}
ran() { # JOB COMMAND…
    job=$1
    shift
    JOB=$job "$@" --partitions 1 "$input" -o "out-$passed" && cat "out-$passed"/part-* | as_released "$job"
}

compile -I1d356ee -fPIC -shared "$here/interface1_jobs.c" -o jobs.so
# shellcheck disable=SC2013
for job in $(cut -d ' ' -f 1 "$here/releases/1d356ee.results" | uniq); do
    ok "$job" tested "$job" ./jobs.so
done
export COPY_FOLD=1
for job in sum_u64 min_u64 max_u64 sum_i64 min_i64 max_i64 sum_f64 min_f64 max_f64 first count; do
    ok "$job, by its functions" tested "$job" ./jobs.so
done
unset COPY_FOLD

compile -I1d356ee -fPIC -shared -fno-plt -Wl,-z,relro,-z,now "$here/interface1_jobs.c" -o sealed.so
ok 'a kernel whose imports are read-only' ran own_fold "$trireme" run -n 2 ./sealed.so
# With more runs than one merge takes, the reduce task combines too; those pairs are not output.
# Long keys make a merge take fewer runs.
awk 'BEGIN { for (key = "k"; length(key) < 30000;) key = key key; for (i = 0; i < 300; i++) print key, 1 }' >many
ok 'a combine in a reduce task' env JOB=combine "$trireme" run -n 1 ./jobs.so many -o merged \
    --executors 1 --memory 16M --split-size 32K
ok 'it had merge passes' grep -q '"merge_passes":[1-9]' merged/_SUCCESS
prints 'its result' '300\n' cut -f 2 merged/part-00000
if [ "$sanitized" = 0 ]; then
    link_as_released program -I1d356ee -DSTANDALONE -no-pie "$here/interface1_jobs.c"
    ok 'a standalone program' ran state ./program -n 1
    ok 'its counter' grep -q '"large":10995116277770[,}]' "out-$((passed - 1))/_SUCCESS"
    says 'its failures are retried' 1 'failed in map' env JOB=failing ./program -n 1 --max-attempts 2 "$input" -o failing
    prints 'twice' '2\n' grep -c '"event":"failed"' failing/.trireme/events.jsonl
    says 'a standalone program with .compare' 3 '\.compare .* not supported' env JOB=compare ./program "$input" -o none
fi

try() { # JOB ARGUMENT…
    job=$1
    shift
    JOB=$job "$trireme" test ./jobs.so "$@"
}
prints 'defaults' 'params\tnone -5 4096 0.25 1\n' try params -p shift=-5
prints 'parameters' 'params\tx 0 1024 1 0\n' try params -p label=x -p shift=0 -p block_size=1K -p ratio=1 -p fast=no
says 'a required number' 2 "'shift' must be given: .*how far" try params
says 'below a bound' 2 "'shift' must be a whole number from -5 to 5" try params -p shift=-6
says 'above a bound' 2 "'block_size' must be a size from 1 to 1000000" try params -p shift=0 -p block_size=1M
says 'a bad default' 3 "default of parameter 'ratio'" try bad_default "$input"
says 'an undeclared parameter' 1 "asked for parameter 'nothing'" try undeclared "$input"
says 'a value too short for the fold' 1 "3 bytes was emitted, but the job's fold takes 8" try short_value "$input"
says 'a value too short for the output' 1 'number of 8 bytes, but 3 bytes' try short_number "$input"
says '.partition' 3 '\.partition .* not supported: .*trm_emit_to' try partition "$input"
says '.compare' 3 '\.compare .* not supported: .*\.key row' try compare "$input"
says 'a job without its header' 3 'must begin with TRM_JOB_HEADER' try unknown "$input"

page ../compat/README.md
finish
