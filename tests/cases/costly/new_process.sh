#!/bin/sh
# With .new_process, each task starts from the freshly loaded kernel, and ends by exit.
# shellcheck disable=SC2016,SC2086
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# It emits how often it has been called, and the first line of `model`, which it opens when it is loaded.
cd "$work" || exit
compile_kernel fresh <<'END'
#include <signal.h>
#include <unistd.h>
static FILE *model, *result;
static char fault[32];
static int calls;
__attribute__((constructor)) static void load(void) { model = fopen("model", "r"); }
static void complete(void)
{
    if (!strcmp(fault, "crashes-at-exit"))
        raise(SIGSEGV);
    if (!strcmp(fault, "fails-at-exit"))
        _exit(3);
    while (!strcmp(fault, "hangs-at-exit"))
        pause();
    fputs("end\n", result);
}
static int map(trm_task *task, const trm_record *line)
{
    char word[32] = "";
    snprintf(fault, sizeof fault, "%s", line->data);
    if (model && fscanf(model, "%31s", word) != 1)
        return trm_fail(task, "the model is used up");
    if (!strcmp(fault, "crashes"))
        *(volatile int *)8 = 0;
    if (!strcmp(fault, "exits"))
        exit(0);
    while (!strcmp(fault, "hangs"))
        pause();
    trm_enter_dir(task);
    trm_keep_file(task, "result", line->data);
    result = fopen("result", "w");
    fprintf(result, "%s\n", line->data);
    atexit(complete);
    trm_emitf(task, line->data, line->len, "%d%s", ++calls, word);
    trm_add(task, 0, 1);
    return 0;
}
TRM_JOB(fresh, .in = {{.map = map, .task_records = 1}}, .totals = {"tasks"}, .new_process = true);
END
cd "$OLDPWD" || exit
fresh="trireme run $work/fresh.so --executors 1 in -o out"

case_each_task_sees_the_kernel_as_it_was_loaded() {
    seq 3 >in
    echo m >model
    exits 0 $fresh --strict --max-attempts 1
    never_says 'new one'
    prints '1\t1m\n2\t1m\n3\t1m\n' cat out/part-00000
    grep -q '"tasks":3' out/_SUCCESS || wrong 'the total is not 3'
    prints '1\t1m\n2\t1m\n3\t1m\n' trireme test "$work/fresh.so" in
}

case_an_option_that_would_join_the_records_is_refused() {
    seq 2 >in
    exits 2 $fresh --tasks 1
    says 'new process for its records, which --tasks.*--task-records'
    exits 0 $fresh --task-records 2
}

case_an_input_that_is_open_for_writing_too_is_rewound() {
    compile_kernel table <<'END'
#include <fcntl.h>
#include <unistd.h>
static int table;
__attribute__((constructor)) static void load(void) { table = open("table", O_RDWR); }
static int map(trm_task *task, const trm_record *line)
{
    char letter;
    return read(table, &letter, 1) == 1 ? trm_emit(task, "", 0, &letter, 1), 0 : 1;
}
TRM_JOB(reads, .key = "", .in = {{.map = map, .task_records = 1}}, .new_process = true);
END
    seq 2 >in
    echo ab >table
    prints 'a\na\n' trireme run ./table.so in --executors 1 -o -
}

# with_openmp FLAGS…: makes threads.so of standard input, after code that uses two threads while it loads.
with_openmp() {
    [ "$sanitized" = 0 ] || skip_case 'a sanitizer does not know the threads of libgomp'
    cat - /dev/fd/3 3<&0 <<'END' | CC="gcc -fopenmp $*" compile_kernel threads
static int count(void)
{
    int threads = 0;
#pragma omp parallel num_threads(2) reduction(+ : threads)
    threads++;
    return threads;
}
static int first;
__attribute__((constructor)) static void load(void) { first = count(); }
static int map(trm_task *task, const trm_record *line) { return trm_emitf(task, "", 0, "%d", first + count()), 0; }
END
    seq 2 >in
}

case_OpenMP_works_although_it_was_used_while_loading() {
    # Python's wheels bring a libgomp with a name of its own.
    LC_ALL=C sed 's/libgomp\.so\.1/libgomp-7.so/' "$(gcc -print-file-name=libgomp.so.1)" >libgomp-7.so
    for flags in '' "-Wl,--no-as-needed,-rpath,$PWD ./libgomp-7.so -Wl,--as-needed"; do
        echo 'TRM_JOB(threads, .key = "", .in = {{.map = map, .task_records = 1}}, .new_process = true);' >job.c
        with_openmp "$flags" <job.c
        prints '4\n4\n' trireme run ./threads.so in --task-timeout "$JOB_SECONDS" --max-attempts 1 -o -
    done
}

case_OpenMP_works_in_a_driver_although_it_was_used_while_loading() {
    with_openmp <<'END'
TRM_JOB(threads, .in = {{.map = map}}, .out = {{.to = "counts"}});
static int drive(trm_driver *driver) { return printf("%d\n", first + count()) < 0; }
TRM_DRIVER(drive, "");
END
    prints '4\n' trireme run ./threads.so in --task-timeout "$JOB_SECONDS" --max-attempts 1 -o -
}

case_a_file_is_kept_after_the_exit_handlers() {
    seq 2 >in
    exits 0 $fresh
    prints '1\nend\n2\nend\n' cat out/_files/1 out/_files/2
}

case_a_failed_exit_fails_the_attempt() {
    for fault in 'crashes-at-exit died of SIGSEGV' 'fails-at-exit ended with status 3' 'hangs-at-exit did not end within 5 s'; do
        echo "${fault%% *}" >in
        exits 1 $fresh --max-attempts 1 --io-timeout 5
        says "an exit handler ${fault#* }"
        [ -z "$(ls out/.trireme/attempts)" ] || wrong 'its output is left'
    done
    echo fails-at-exit >in
    exits 1 trireme test "$work/fresh.so" in
    says 'map task 0: an exit handler ended with status 3'
}

case_a_death_is_explained_as_in_an_executor() {
    for fault in 'crashes died of SIGSEGV at address 0x8 in map task 1' 'exits must return, not exit' 'hangs after --task-timeout'; do
        printf '1\n%s\n' "${fault%% *}" >in
        case $fault in hangs*) limit=5 ;; *) limit=$JOB_SECONDS ;; esac
        exits 1 $fresh --max-attempts 1 --task-timeout "$limit" --overwrite
        says "${fault#* }"
    done
}

case_bad_records_are_found() {
    printf '1\ncrashes\nfails-at-exit\n2\n' >in
    exits 0 $fresh --skip-bad-records
    prints '1\t1\n2\t1\n' cat out/part-00000
    prints '1\n2\n' ls out/_files
}

case_a_loop_gets_new_processes_in_every_round() {
    compile_kernel loop <<'END'
TRM_PARAM(uint64_t, round, 0, "");
static uint64_t calls;
static int map(trm_task *task, const trm_record *none)
{
    char name[32];
    sprintf(name, "%d/%d", (int)round, (int)task->index);
    trm_enter_dir(task);
    trm_keep_file(task, "mark", name);
    trm_emit_u64(task, "", 0, ++calls);
    return fclose(fopen("mark", "w"));
}
static int reduce(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    trm_add(task, 0, *(uint64_t *)trm_next(values)->value + ++calls);
    return 0;
}
TRM_JOB(step, .key = "", .in = {{.input = TRM_NONE, .map = map, .value = "u", .fold = trm_sum}}, .reduce = reduce,
        .out = {{.to = "unused"}}, .totals = {"calls"}, .new_process = true);
static int drive(trm_driver *driver)
{
    double sum = 0;
    for (round = 0; round < 40; round++) {
        trm_run(driver, &step);
        sum += trm_total(driver, &step, 0);
    }
    return printf("%g\n", sum) < 0;
}
TRM_DRIVER(drive, "");
END
    exits 0 trireme run ./loop.so --tasks 2 --executors 1 -o out
    prints '120\n' cat out/part-00000
    [ "$(find out/_files -type f | wc -l)" = 80 ] || wrong 'files of past rounds are missing'
    prints '120\n' trireme test ./loop.so --tasks 2
}

case_cxx_runs_its_destructors_and_may_set_the_field() {
    cat >k.cpp <<'END'
#include <trireme.h>
#include <fstream>
static std::ofstream result;
static int map(trm_task *task, const trm_record *line)
{
    trm_enter_dir(task);
    trm_keep_file(task, "result", line->data);
    result.open("result");
    result << line->data << '\n';
    return 0;
}
TRM_JOB(streams, .in = {{.map = map, .task_records = 1}}, .new_process = true);
END
    ${CXX:-c++} -std=c++20 -fPIC -shared -I"$srcdir/jobs" k.cpp -o k.so
    seq 2 >in
    exits 0 trireme run ./k.so in --executors 1 -o out
    prints '1\n2\n' cat out/_files/1 out/_files/2
}

run_cases
