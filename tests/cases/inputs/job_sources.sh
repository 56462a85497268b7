#!/bin/sh
# Sources and totals belong to their job, not to the whole program.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# program SOURCE SOURCE: two jobs add up 1 + the task's index for TRM_NONE, and 100 per line. A third adds its own to those.
program() {
    compile_kernel sums <<END
static int map(trm_task *task, const trm_record *record)
{
    uint64_t amount = record->len ? 100 : 1 + task->index;
    trm_add(task, 0, amount);
    trm_emit(task, "", 0, &amount, sizeof amount);
    return 0;
}
static int reduce(trm_task *task, const void *key, size_t len, trm_records *values)
{
    uint64_t sum = 0;
    for (const trm_record *next; (next = trm_next(values));)
        sum += *(uint64_t *)next->value;
    trm_emit(task, "", 0, &sum, sizeof sum);
    return 0;
}
#define SUM .key = "", .reduce = reduce, .totals = {"seen"}
TRM_JOB(one, SUM, .in = {{.input = $1, .map = map, .value = "u"}}, .out = {{.to = "a", .value = "u"}});
TRM_JOB(two, SUM, .in = {{.input = $2, .map = map, .value = "u"}, {.from = "a"}}, .out = {{.to = "b", .value = "u"}});
TRM_JOB(three, SUM, .in = {{.from = "b"}, {.input = TRM_NONE, .map = map, .value = "u"}}, .out = {{.value = "u"}});
END
}

case_jobs_without_input_run_beside_jobs_with_files() {
    seq 50 >in
    for sources in 'TRM_NONE TRM_LINE' 'TRM_CSV TRM_NONE'; do
        # shellcheck disable=SC2086
        program $sources
        prints '5002\n' trireme run ./sums.so in -o -
        prints '4920\n' trireme run ./sums.so in --header --tasks 4 -o -
    done
    exits 0 trireme test ./sums.so in --tasks 4
    exits 2 trireme run ./sums.so -o out
}

case_several_jobs_have_no_input() {
    program TRM_NONE TRM_NONE
    prints '30\n' trireme run ./sums.so --tasks 4 -o -
}

case_totals_and_progress_name_their_job() {
    seq 50 >in
    program TRM_NONE TRM_LINE
    exits 0 trireme run ./sums.so in -o out
    says 'one: mapping'
    tr -d ' \n' <out/_SUCCESS | grep -qF '"seen":1,"two.seen":5000,"three.seen":1'
}

run_cases
