#!/bin/sh
# The recipe of docs/commands/queue.md, with a real Snakemake.
# shellcheck disable=SC2016
[ -n "${TRM_TEST_FULL:-}" ] && command -v snakemake >/dev/null || { echo 'skipped: it needs TRM_TEST_FULL and snakemake'; exit 77; }
snakemake --version | grep -q '^7\.' && [ "$(nproc)" -ge 2 ] || { echo 'skipped: it needs Snakemake 7 and two cores'; exit 77; }
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"
# shellcheck source=tests/support/steps.sh
. "$srcdir/tests/support/steps.sh"
export CI=true XDG_CACHE_HOME="$work/cache" TRIREME_QUEUE=queue # with CI, Snakemake polls every second

# begin COMMAND [OPTIONS OF SERVE]: starts the recipe, whose rule runs COMMAND first. Snakemake is then $job.
begin() {
    mkdir 'my study'
    cd 'my study'
    steps . "$srcdir/docs/commands/queue.md#snakemake-on-a-queue"
    sed -i "s#shell: \"#&$1; #" Snakefile
    sed -i "s/^trireme serve/& -j 2 ${2:-}/"'; s/^snakemake/echo $! >server; exec &/' step-01
    printf '2\n1\n' | tee a.txt >b.txt
    start env --default-signal=INT sh -e step-01
    trap 'kill $job "$(cat server)" 2>/dev/null || :' EXIT
}

case_rules_get_their_threads_and_memory() {
    begin 'echo $TRIREME_CORES $(($(ulimit -d) / 102400)) >>sizes'
    ends 0 $job
    prints '1\n2\n1\n2\n' cat a.sorted b.sorted
    holds sizes '2 15\n2 15\n' # the limit has a small margin
}

case_a_failing_rule_fails_the_workflow() {
    begin 'grep x {input} no-licence'
    ends 1 $job
    says 'Error in rule sort'
    exits 1 trireme wait --print "$(sed -n "s/.*external jobid '\([0-9]*\)'.*/\1/p" "$work/err" | head -n 1)"
    says 'grep: no-licence'
}

case_an_interrupt_cancels_the_jobs() {
    begin 'gate never'
    eventually test -e never.began
    eventually shows queued
    kill -INT $job
    ends 1 $job
    exits 1 timeout "$JOB_SECONDS" trireme wait
    [ "$(trireme queue | grep -c cancelled)" = 2 ]
}

# The first attempt writes half a file, and is slow to stop.
half='[ -e whole ] || (trap : TERM; echo half >{output}; gate never || gate never)'

serve_the_rest() {
    touch whole
    trireme serve -j 2 2>/dev/null &
    echo $! >server
    ends 0 $job
    prints '1\n2\n1\n2\n' cat a.sorted b.sorted
}

case_a_killed_allocation_leaves_no_half_file() {
    begin "$half"
    eventually test -e never.began
    kill_tree "$(cat server)"
    serve_the_rest
}

case_a_time_limit_leaves_no_half_file() {
    begin "$half" '--time-left 90s' # the last 20 s are Trireme's, and two Snakemakes start slowly on a busy host
    eventually test -e never.began
    eventually is_gone "$(cat server)"
    serve_the_rest
}

run_cases
