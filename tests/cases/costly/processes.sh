#!/bin/sh
# Each case has a process and a seed, without any option.
# shellcheck source=tests/cases/cases.sh disable=SC2016
. "${srcdir:-.}/tests/cases/cases.sh"

# counter FIELDS [SOURCE]: its map emits how many calls its process has seen. SOURCE defines more.
counter() {
    compile_kernel k <<END
#include <pthread.h>
#include <unistd.h>
static int calls;
static int map(trm_task *task, const trm_record *record)
{
    trm_emitf(task, "k", 1, "%d", ++calls);
    return 0;
}
${2:-}
TRM_JOB(k, $1);
END
    printf 'a\nb\nc\n' >in
}
by_records='.in = {{.map = map, .task_records = 1}}'
run() { trireme run -q -n 1 --executors 1 "$@"; }

case_each_kind_of_case_starts_from_the_loaded_kernel() {
    counter "$by_records"
    prints 'k\t1\nk\t1\nk\t1\n' run ./k.so in -o -
    prints 'k\t1\nk\t1\nk\t1\n' trireme test -q ./k.so in
    counter '.in = {{.map = map, .input = TRM_NONE}}'
    prints 'k\t1\nk\t1\n' run ./k.so --tasks 2 -o -
    counter '.in = {{.map = map, .input = TRM_PATH}}'
    cp in in2
    prints 'k\t1\nk\t1\n' run ./k.so in in2 --tasks 2 -o -
}

case_same_process_and_tasks_cut_by_bytes_share_globals() {
    counter "$by_records"
    prints_sorted 'k\t1\nk\t2\nk\t3\n' run ./k.so in --same-process -o -
    prints_sorted 'k\t1\nk\t2\nk\t3\n' run ./k.so in --split-size 2 -o -
    counter "$by_records, .same_process = true"
    prints_sorted 'k\t1\nk\t2\nk\t3\n' run ./k.so in -o -
}

case_a_thread_from_loading_gives_each_case_a_new_executor() {
    counter '.in = {{.map = ask, .task_records = 1}}' '
static int up[2], down[2];
static void *serve(void *unused) { for (char c; read(up[0], &c, 1) == 1 && write(down[1], &c, 1) == 1;); return 0; }
__attribute__((constructor)) static void load(void)
{
    pthread_t thread;
    if (!pipe(up) && !pipe(down))
        pthread_create(&thread, NULL, serve, NULL);
}
static pid_t loader;
__attribute__((constructor)) static void note(void) { loader = getpid(); }
static int ask(trm_task *task, const trm_record *record) { return getpid() == loader ? map(task, record) : -1; }'
    prints 'k\t1\nk\t1\nk\t1\n' run ./k.so in -o -
}

case_a_case_does_not_see_what_a_task_cut_by_bytes_has_left() {
    counter '.in = {{.map = map, .from = "a"}, {.map = map, .from = "b", .task_records = 1}}'
    echo x >one
    prints 'k\t1\nk\t1\nk\t1\nk\t1\n' run ./k.so a=one b=in -o -
}

case_a_failed_exit_handler_costs_one_line() {
    counter "$by_records, .setup = begin" '
static void end(void) { if (getenv("HANG")) for (;;) pause(); abort(); }
static int begin(trm_task *task) { return atexit(end); }'
    prints 'k\t1\nk\t1\nk\t1\n' trireme run -n 1 --strict ./k.so in -o -
    [ "$(grep -c 'an exit handler died of SIGABRT' "$work/err")" = 1 ] || wrong 'not one line'
    echo a >in
    prints 'k\t1\n' env HANG=1 trireme run -n 1 --task-timeout 3s ./k.so in -o -
    says 'an exit handler did not end'
}

# dice FIELDS: emits whether the generators start from trm_seed, and a random number.
dice() {
    compile_kernel dice <<END
static int first;
static double second;
static int begin(trm_task *task) { first = rand(), second = drand48(); return 0; }
static int map(trm_task *task, const trm_record *record)
{
    trm_emitf(task, record->data, record->len, "%d", first);
    if (!getenv("COMPARE"))
        return 0;
    srand((unsigned)trm_seed(task));
    srand48((long)trm_seed(task));
    return first == rand() && second == drand48() ? 0 : -1;
}
TRM_JOB(dice, .setup = begin, $1);
END
    printf 'a\nb\na\nc\n' >in
}
numbers() { [ "$(cut -f 2 "$work/stdout" | sort -u | wc -l)" = "$1" ] || wrong "not $1 different numbers"; }

case_random_numbers_start_from_the_seed_however_the_job_runs() {
    dice "$by_records"
    exits 0 env COMPARE=1 trireme run -q -n 1 ./dice.so in -o -
    numbers 4
    for records in 1 2; do
        exits 0 trireme test -q ./dice.so in --task-records $records
        numbers $((4 / records))
        cp "$work/stdout" tested
        prints "$(cat tested)\n" run ./dice.so in --task-records $records -o -
        prints "$(cat tested)\n" run ./dice.so in --task-records $records --reuse kept$records -o -
    done
}

case_new_process_stays_unseeded() {
    dice "$by_records, .new_process = true"
    exits 0 run ./dice.so in -o -
    numbers 1
}

case_each_round_of_a_driver_has_other_seeds() {
    compile_kernel loop <<'END'
static int map(trm_task *task, const trm_record *record) { trm_add(task, 0, rand()); return 0; }
TRM_JOB(draw, .in = {{.map = map, .task_records = 1}}, .totals = {"sum"}, .out = {{.to = "nothing"}});
static int drive(trm_driver *driver)
{
    for (int round = 0; round < 3; round++) {
        trm_run(driver, &draw);
        printf("sum\t%.0f\n", trm_total(driver, &draw, 0));
    }
    return 0;
}
TRM_DRIVER(drive, "");
END
    echo a >in
    exits 0 run ./loop.so in -o -
    numbers 3
}

case_a_command_of_one_record_gets_its_seed() {
    printf 'a\nb\na\n' >in
    exits 0 run --map 'printf "%s\t%s\n" "$(cat)" "${TRIREME_SEED:?}"' --task-records 1 in -o -
    numbers 3
    prints 'none\n' env TRIREME_SEED=1 trireme run -q -n 1 --map 'echo "${TRIREME_SEED:-none}"' in -o -
}

run_cases
