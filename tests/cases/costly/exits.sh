#!/bin/sh
# An executor ends as a plain program does, and what one task leaves in it is not blamed on the next.
# shellcheck disable=SC2016,SC2086
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# Each process leaves a file open, and completes it at exit. Task 0 lingers while the file `linger` exists.
cd "$work" || exit
compile_kernel library <<'END'
#include <pthread.h>
#include <signal.h>
#include <unistd.h>
TRM_PARAM(const char *, fault, "", "of the exit handler, or of the tasks");
static FILE *file;
static void complete(void)
{
    if (!strcmp(fault, "crashes"))
        raise(SIGSEGV);
    while (!strcmp(fault, "hangs") || !access("hold", F_OK)) {
        fclose(fopen("held", "w"));
        usleep(10000);
    }
    fputs(access("out/_SUCCESS", F_OK) ? "end\n" : "late\n", file);
}
static void *read_for_ever(void *stream) { return (void *)(intptr_t)getc(stream); }
static int map(trm_task *task, const trm_record *none)
{
    char name[32];
    int ends[2];
    pthread_t thread;
    while (!task->index && !access("linger", F_OK))
        usleep(10000);
    if (!file) {
        sprintf(name, "log.%d", (int)getpid());
        file = fopen(name, "w");
        atexit(complete);
    }
    while (!strcmp(fault, "spreads") && system("test $(ls log.* | wc -l) = 3"))
        usleep(10000);
    if (!strcmp(fault, "reads") && !pipe(ends)) {
        FILE *stream = fdopen(ends[0], "r");
        pthread_create(&thread, NULL, read_for_ever, stream);
        while (!ftrylockfile(stream))
            funlockfile(stream);
    }
    if (!strcmp(fault, "dies") && task->index == 3 && access("died", F_OK) && !fclose(fopen("died", "w")))
        raise(SIGKILL);
    fprintf(file, "%d\n", (int)task->index);
    trm_emit_u64(task, "", 0, task->index);
    return 0;
}
TRM_JOB(library, .key = "", .in = {{.input = TRM_NONE, .map = map, .value = "u", .fold = trm_sum}},
        .same_process = true);
END

# Like a main that has become a function, it works once in a process. The record "bad" never works.
compile_kernel once <<'END'
TRM_PARAM(const char *, fault, "aborts", "at the second call");
static int calls;
static int map(trm_task *task, const trm_record *line)
{
    FILE *runs = fopen("runs", "a");
    fprintf(runs, "%s\n", line->data);
    fclose(runs);
    if (calls++ || !strcmp(line->data, "bad"))
        return !strcmp(fault, "refuses") ? trm_fail(task, "no") : !strcmp(fault, "returns") ? 1 : (abort(), 0);
    trm_emit(task, "", 0, line->data, line->len);
    return 0;
}
TRM_JOB(once, .key = "", .in = {{.map = map, .task_records = 1}}, .same_process = true);
END
cd "$OLDPWD" || exit
library="trireme run --strict $work/library.so --tasks 6 --speculate off -o out"
once="trireme run $work/once.so --executors 1 in"

logs_hold() { # SORTED-TEXT
    sort -u log.* >all
    holds all "$1"
    for log in log.*; do [ "$(tail -n 1 "$log")" = end ] || wrong "$log ends with $(tail -n 1 "$log")"; done
}

case_exit_handlers_run_before_the_manifest_is_written() {
    exits 0 $library -n 3
    logs_hold '0\n1\n2\n3\n4\n5\nend\n'
    never_says 'exit handler'
}

case_the_next_leader_waits_for_exit_handlers_too() {
    : >hold
    $library -n 3 --executors 1 -p fault=spreads 2>"$work/err" &
    job=$!
    await 'a handler' test -e held || wrong "$why"
    leader=$(jq .leader_pid out/.trireme/status.json)
    kill -9 "$leader"
    await 'another leader' grep -q 'was elected leader' "$work/err" || wrong "$why"
    rm hold
    wait "$job" || wrong 'the job has failed'
    cat log.* >all
    grep -q end all || wrong 'no handler has run'
    if grep -q late all; then wrong 'a handler has run after the manifest'; fi
}

case_idle_executors_run_their_exit_handlers_at_a_stop() {
    : >linger
    $library --executors 2 2>"$work/err" &
    job=$!
    await 'five tasks' sh -c '[ "$(cat log.* 2>/dev/null | wc -l)" = 5 ]' || wrong "$why"
    kill "$job"
    exits 4 wait "$job"
    logs_hold '1\n2\n3\n4\n5\nend\n'
}

case_buffers_are_flushed_before_a_task_commits() {
    exits 0 $library --executors 1 -p fault=dies
    sort log.* >all
    holds all '0\n1\n2\n3\n4\n5\nend\n'
    never_says new_process
}

# From glibc 2.38 on, exit itself waits for such a stream, as it does in a plain program.
case_a_stream_that_another_thread_reads_does_not_hang_the_job() {
    if getconf GNU_LIBC_VERSION | awk -F . '{ minor = $2 } END { exit minor < 38 }'; then
        exits 0 $library --executors 1 -p fault=reads --io-timeout 5
        says 'exit handler did not end within 5 s'
        prints '0\n1\n2\n3\n4\n5\n' cat log.*
        return
    fi
    exits 0 $library --executors 1 -p fault=reads
    logs_hold '0\n1\n2\n3\n4\n5\nend\n'
}

case_fortran_units_are_flushed_before_a_task_commits() {
    command -v gfortran >/dev/null || skip_case 'there is no gfortran'
    cat >note.f90 <<'END'
subroutine note(n) bind(c)
  integer, value :: n
  integer, save :: chosen = 0
  character(9) text
  if (chosen == 0) open (newunit=chosen, file='chosen')
  write (text, '(i0)') n ! leaves a unit without a file
  write (7, '(a)') trim(text)
  write (chosen, '(a)') trim(text)
end
END
    cat >k.c <<'END'
#include <trireme.h>
#include <stdlib.h>
#include <unistd.h>
void note(int n);
static void skip_the_others(void) { _exit(0); }
static int map(trm_task *task, const trm_record *none)
{
    note((int)task->index);
    return atexit(skip_the_others);
}
TRM_JOB(notes, .in = {{.input = TRM_NONE, .map = map}});
END
    gfortran -fPIC -shared -I"$srcdir/jobs" note.f90 k.c -o k.so
    exits 0 trireme run ./k.so --same-process --tasks 3 --executors 1 --speculate off -o out
    holds fort.7 '0\n1\n2\n'
    holds chosen '0\n1\n2\n'
}

case_a_handler_that_crashes_or_hangs_costs_one_line_of_advice() {
    exits 0 $library -n 3 -p fault=crashes
    [ "$(grep -c 'exit handler died of SIGSEGV' "$work/err")" = 1 ] || wrong 'not one line'
    prints '15\n' cat out/part-00000
    exits 0 $library -p fault=hangs --io-timeout 5 --overwrite
    says 'exit handler did not end within 5 s'
    prints '15\n' cat out/part-00000
}

case_code_that_works_once_in_a_process_loses_no_record() {
    seq 4 >in
    for fault in aborts returns refuses; do
        for option in --max-attempts=2 --skip-bad-records; do
            [ "$fault $option" != 'refuses --max-attempts=2' ] || continue # trm_fail allows no retry
            prints '1\n2\n3\n4\n' $once --strict -p fault=$fault $option -o -
            [ "$(grep -c 'has succeeded in a new one: .*new_process' "$work/err")" = 1 ] || wrong 'not one advice'
        done
    done
}

case_a_record_that_fails_in_a_new_executor_is_bad() {
    printf '1\nbad\n' >in
    prints '1\n' $once --skip-bad-records -o -
    says 'record 0 of map task 1 is skipped'
    never_says new_process
    rm runs
    exits 1 $once --max-attempts 3 -o -
    [ "$(grep -c bad runs)" = 3 ] || wrong "$(grep -c bad runs) runs in 3 attempts"
    never_says new_process
}

case_the_first_of_several_records_is_not_blamed_for_the_second() {
    seq 5 >in
    exits 1 $once --task-records 5 --skip-bad-records --max-attempts 1 -o -
    never_says 'record . of map task 0 is skipped'
    says 'at the second record .*task_records = 1'
}

run_cases
