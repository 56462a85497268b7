#!/bin/sh
# How much memory a kernel may hold, and what `ulimit` does to a job.
# shellcheck disable=SC3045 # dash and bash have these options of ulimit
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"
# shellcheck source=tests/cases/arrays/array_files.sh
. "$srcdir/tests/cases/arrays/array_files.sh"

${CC:-cc} -O1 -fPIC -shared -I"$srcdir/jobs" "$srcdir/tests/cases/values/memory_holder.c" -o "$work/holder.so"
input=$work/line
echo >"$input"

needs_limits() { [ "$sanitized" = 0 ] || skip_case 'a sanitizer needs unlimited memory'; }

# sums_to SUM OPTION…: runs memory_holder.c on one executor, whose share is seven eighths of --memory.
sums_to() {
    sum=$1
    shift
    exits 0 trireme run -n 1 --executors 1 --max-attempts 1 "$work/holder.so" "$input" -o out --overwrite "$@"
    prints "$sum\n" awk '{ sum += $NF } END { print sum + 0 }' out/part-* /dev/null
}

spills() { grep -o '"spills":[0-9]*' out/_SUCCESS | tr -dc 0-9; }

# 293M gives a share of 256 MiB, of which the arena takes its largest fraction.
case_a_kernel_may_hold_two_thirds_of_its_share() {
    needs_limits
    for when in before after reduce; do
        sums_to 3000000 --memory 293M -p hold=171M -p when=$when -p keys=3000000
    done
    sums_to 9000000 --memory 293M -p hold=171M -p how=pairs -p keys=9000000
    sums_to 20000 --memory 293M -p hold=171M -p how=vector -p keys=20000 -p width=1000
}

case_a_kernel_may_hold_two_thirds_with_a_file_format() {
    needs_limits
    input=a.npy
    { npy_header '|u1' '1,' && printf '\1'; } >$input
    sums_to 3000000 --memory 293M -p hold=$((171 + 64))M -p keys=3000000 # as if reading took all of its quarter
    sums_to 20000 --memory 293M -p hold=255M -p how=vector -p keys=20000 -p width=1000 # the limit is higher
}

case_spills_ignore_what_the_kernel_holds_and_small_differences_of_shares() {
    sums_to 2000000 --memory 75M -p keys=2000000
    first=$(spills)
    [ "$first" -gt 1 ]
    sums_to 2000000 --memory 140M -p keys=2000000 -p hold=70M
    [ "$(spills)" = "$first" ] || wrong "$(spills) spills, not $first"
}

case_a_fold_fills_its_buffer_before_it_spills() {
    sums_to 400000 --memory 75M -p keys=200000 -p passes=2
    [ "$(spills)" = 1 ] || wrong "$(spills) spills"
}

case_untouched_memory_does_not_count() {
    sums_to 1 --memory 16M -p reserve=1G
}

case_large_values_may_exceed_the_sort_buffer() {
    for how in vector emit pairs; do # 24 MiB, where it has 20
        sums_to 2 --memory 128M -p how=$how -p width=3M -p passes=2
    done
    sums_to 2 --memory 128M -p how=vector -p width=3M -p passes=2 -p sorted=true --partitions 2 --max-attempts 4
    never_says attempts_failed # a job outlives the failure of its samples
}

case_long_vectors_that_return_stop_being_spilled() {
    sums_to 300 --memory 128M -p how=vector -p width=128K -p keys=30 -p passes=10
    [ "$(spills)" -le 8 ] || wrong "$(spills) spills"
    exits 0 trireme run -n 1 --executors 1 --memory 128M "$work/holder.so" "$input" -o - \
        -p how=copy -p width=128K -p keys=30 -p passes=5
}

case_a_kernel_or_its_child_that_uses_too_much_is_killed() {
    needs_limits
    compile_kernel hog <<'END'
#include <unistd.h>
TRM_PARAM(bool, forks, false, "");
static int map(trm_task *task, const trm_record *line)
{
    static char table[100 << 20];
    if (!forks || fork() == 0)
        memset(table, 1, sizeof table);
    return pause();
}
TRM_JOB(hog, .in = {{.map = map}});
END
    for forks in false true; do
        exits 1 trireme run -n 1 --executors 1 --memory 32M --max-attempts 1 --task-timeout 60s ./hog.so \
            -p forks=$forks "$input" -o -
        says 'killed at its memory limit of 28 MiB .raise --memory.* in map task 0'
    done
}

case_shares_fit_the_limit_on_data() {
    needs_limits
    ulimit -d 300000
    echo a a | prints 'a\t2\n' trireme run wordcount - -o -
    sums_to 1 -p hold=171M
    sums_to 1 -p how=vector -p width=13M # the merge takes nearly all of the share
}

case_death_at_the_limit_on_file_size_names_it() {
    ulimit -f 40000
    exits 1 trireme run -n 1 --max-attempts 1 --compress none "$work/holder.so" "$input" -o out \
        -p how=pairs -p width=1M -p keys=6
    says 'file size limit of [24]0000 KiB .raise .ulimit -f'
}

run_cases
