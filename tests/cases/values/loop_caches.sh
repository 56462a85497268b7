#!/bin/sh
# A loop keeps its executors and their caches, and a cheap job starts only the executors that it needs.
# shellcheck disable=SC2086
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# Adds numbers for five rounds, and then looks at their text.
cd "$work" || exit
compile_kernel lengths <<'END'
#include <pthread.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>
TRM_PARAM(uint64_t, turn, 0, "set by the driver");
TRM_PARAM(const char *, how, "", "a variation");
static void hide(int number) { _exit(0); }
static int begin(trm_task *task) { return !strcmp(how, "handler") && turn == 3 && signal(SIGSEGV, hide) == SIG_ERR; }
static int map(trm_task *task, const trm_batch *batch)
{
    const double *numbers = trm_batch_matrix(task)->at;
    double *sum = trm_vector_f64(task, "", 0, 1);
    int status = 0;
    if (!strcmp(how, "fork") && turn == 5) {
        if (!fork())
            _exit(batch->column->text[0].len > 0);
        wait(&status);
        return *sum += batch->rows * WEXITSTATUS(status), 0;
    }
    sigset_t all;
    if (!strcmp(how, "masked") && !sigfillset(&all))
        pthread_sigmask(SIG_BLOCK, &all, NULL);
    for (size_t i = 0; i < batch->rows; i++)
        *sum += turn < 5 ? numbers[i] : batch->column->text[i].len + (batch->column->text[i].data[0] == '7');
    return 0;
}
TRM_JOB(step, .key = "", .out = {{.to = "sum"}},
        .in = {{.map_batch = map, .setup = begin, .fields = "1", .value = "f", .fold = trm_sum}});
static int lengths(trm_driver *driver)
{
    double sum[6];
    for (turn = 0; turn < 6; turn++) {
        trm_run(driver, &step);
        sum[turn] = *(double *)trm_next(trm_read(driver, "sum"))->value;
    }
    printf("%.0f %.0f\n", sum[4], sum[5]);
    return 0;
}
TRM_DRIVER(lengths, "adds numbers, and then looks at their text");
END
seq 100000 >in
cd "$OLDPWD" || exit
lengths="trireme run $work/lengths.so $work/in --strict --max-attempts 1 -o -"

case_text_that_was_taken_as_numbers_is_still_there_in_a_later_round() {
    for executors in 1 3; do
        prints '5000050000 500006\n' $lengths --executors $executors --tasks 6
        never_says 'signal|crash|warning'
    done
}

case_it_is_there_for_a_kernel_with_a_handler_of_its_own() { prints '5000050000 500006\n' $lengths --executors 1 -p how=handler; }
case_it_is_there_for_a_thread_that_blocks_signals() { prints '5000050000 500006\n' $lengths --executors 1 -p how=masked; }
case_it_is_there_for_a_fork_of_the_kernel() { prints '5000050000 100000\n' $lengths --executors 1 -p how=fork; }

case_a_kernel_gets_its_two_thirds_late_in_the_first_round() {
    [ "$sanitized" = 0 ] || skip_case 'a sanitizer takes memory of its own'
    compile_kernel greedy <<'END'
#include <unistd.h>
static int map(trm_task *task, const trm_batch *batch) { return *trm_vector_f64(task, "", 0, 1) += trm_batch_matrix(task)->rows, 0; }
static int grow(trm_task *task)
{
    char *volatile reserved = malloc(1 << 30);
    if (!reserved)
        return 1;
    memset(reserved, 1, 130 << 20);
    usleep(600000); /* the supervisor looks four times a second */
    return free(reserved), 0;
}
TRM_JOB(step, .key = "", .out = {{.to = "sum"}}, .in = {{.map_batch = map, .cleanup = grow, .fields = "*", .value = "f", .fold = trm_sum}});
static int greedy(trm_driver *driver)
{
    trm_run(driver, &step);
    return printf("%.0f\n", *(double *)trm_next(trm_read(driver, "sum"))->value) < 0;
}
TRM_DRIVER(greedy, "counts rows");
END
    yes 1,2,3,4,5,6,7,8 | head -n 2200000 >in
    prints '2200000\n' trireme run ./greedy.so in --separator , --executors 1 --tasks 1 --memory 256M --max-attempts 1 -o -
    never_says memory
}

# One executor's first call ends only when another has done its task, and the loop has gone on.
case_an_executor_that_was_overtaken_works_again() {
    compile_kernel late <<'END'
#include <sys/stat.h>
#include <unistd.h>
TRM_PARAM(uint64_t, turn, 0, "set by the driver");
static int map(trm_task *task, const trm_record *none)
{
    static int calls, was_late;
    if (!calls++ && !mkdir("late", 0777))
        for (was_late = 1; access("gone-on", F_OK);)
            usleep(10000);
    if (turn)
        mkdir("gone-on", 0777);
    trm_add(task, 0, was_late);
    trm_emit_u64(task, "", 0, 1);
    return usleep(10000);
}
TRM_JOB(step, .key = "", .out = {{.to = "sum"}}, .totals = {"by_the_late_one"},
        .in = {{.input = TRM_NONE, .map = map, .value = "u", .fold = trm_sum}});
static int late(trm_driver *driver)
{
    for (turn = 0; turn < 200; turn++) {
        trm_run(driver, &step);
        if (trm_total(driver, &step, 0))
            return puts("works again") < 0;
    }
    return 1;
}
TRM_DRIVER(late, "waits for the late executor's work");
END
    prints 'works again\n' trireme run ./late.so -n 2 --executors 1 --tasks 4 --unwatched=late --unwatched=gone-on -o -
}

case_a_cheap_job_is_sized_by_its_data() {
    seq -f %063.0f 300000 >in
    exits 0 trireme run --executors 40 sort in -o out
    parts out | cmp - in
    tasks=$(grep -c '"event":"task","stage":"\(map\|reduce\)"' out/.trireme/events.jsonl)
    [ "$tasks" -le 20 ] || wrong "it has run $tasks maps and reduces"
    exits 0 trireme run --executors 40 --partitions 40 sort in -o wide
    parts wide | cmp - in
}

run_cases
