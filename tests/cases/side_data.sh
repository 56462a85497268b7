#!/bin/sh
# Loops whose rounds read a small data set in full.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# Each round's 8 maps emit the number, and its only reduce adds them up. The reduce of round 4 waits while `closed` exists.
cd "$work" || exit
compile_kernel powers <<'END'
#include <unistd.h>
TRM_PARAM(uint64_t, turn, 0, "set by the driver");
TRM_PARAM(const char *, waits, "", "for the total (t), for the data set (r), or for both");
TRM_PARAM(uint64_t, copies, 1, "of the first number, per key");
static int one(trm_task *task, const trm_record *none)
{
    trm_emit_u64(task, &task->index, 8, 1);
    return 0;
}
static int repeat(trm_task *task, const trm_record *pair)
{
    trm_emit(task, "", 0, trm_next(trm_side(task, "number"))->value, 8);
    return 0;
}
static int keep(trm_task *task, const void *key, size_t len, trm_records *values)
{
    while (turn == 4 && access("closed", F_OK) == 0) {
        fclose(fopen("reached", "w"));
        usleep(10000);
    }
    uint64_t sum = *(uint64_t *)trm_next(values)->value;
    for (int i = 0; i < 1000; i++) /* too much for the log */
        trm_emit_u64(task, &turn, 8, sum);
    return 0;
}
static int copy(trm_task *task, const void *key, size_t len, trm_records *values)
{
    trm_emit_to(task, 0, key, len, &(uint64_t){1}, 8);
    for (uint64_t i = 0; i < copies; i++)
        trm_emit_to(task, 1, key, len, &(uint64_t){1}, 8);
    return 0;
}
TRM_JOB(load, .key = "u", .in = {{.input = TRM_NONE, .map = one, .value = "u"}}, .reduce = copy,
        .out = {{.to = "ones", .value = "u"}, {.to = "number", .value = "u"}});
TRM_JOB(step, .key = "", .in = {{.from = "ones", .map = repeat, .value = "u", .fold = trm_sum}}, .side = {"number"},
        .reduce = keep, .out = {{.to = "number", .key = "u", .value = "u"}}, .totals = {"none"});
static int powers(trm_driver *driver)
{
    trm_run(driver, &load);
    for (turn = 1; turn <= 6; turn++) {
        trm_run(driver, &step);
        if (strchr(waits, 't'))
            trm_total(driver, &step, 0);
        if ((strchr(waits, 'r') || turn == 6) && *(uint64_t *)trm_next(trm_read(driver, "number"))->value != 1ul << 3 * turn)
            return 1;
    }
    puts("right");
    return 0;
}
TRM_DRIVER(powers, "computes powers of 8");
END
cd "$OLDPWD" || exit
powers="trireme run $work/powers.so -n 2 --executors 1 --tasks 8 --partitions 8 --speculate off --scratch scratch -o out"

ran_side_tasks() {
    holds out/part-00000 'right\n'
    prints "$1\n" grep -c '"event":"task","stage":"side"' out/.trireme/events.jsonl
}

reach_round_4() {
    mkdir scratch
    : >closed
    $powers -p waits=tr 2>"$work/err" &
    job=$!
    await 'round 4' test -e reached || wrong "$why"
}

case_the_only_reduce_spares_the_side_task() {
    mkdir scratch
    for waits in no t r; do
        # shellcheck disable=SC2086
        exits 0 $powers -p waits=$waits
        ran_side_tasks 1
        rm -r out
    done
}

case_several_tasks_save_a_large_data_set() {
    mkdir scratch
    # shellcheck disable=SC2086
    exits 0 $powers -p copies=20000
    ran_side_tasks 8
}

case_nobody_reads_the_file_of_an_attempt_that_was_not_committed() {
    reach_round_4
    for task in $(seq 200); do
        echo stale >"out/.trireme/side-$task.1" # as 0.4.0 named them
    done
    rm closed
    wait "$job"
    ran_side_tasks 1
}

case_scratch_keeps_no_copies_of_old_rounds_and_may_be_lost() {
    reach_round_4
    copies=$(find scratch -name 'host.*side*' | wc -l)
    kill "$job"
    wait "$job" || [ $? = 4 ]
    case $copies in 1 | 2) ;; *) wrong "scratch had $copies copies" ;; esac
    no_process_left || wrong "$why"
    rm -rf scratch/* closed
    # shellcheck disable=SC2086
    exits 0 $powers -p waits=tr
    ran_side_tasks 1
}

run_cases
