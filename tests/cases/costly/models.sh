#!/bin/sh
# `load` runs once for each working rank, and the executors share what it has read.
# shellcheck source=tests/cases/cases.sh disable=SC2016
. "${srcdir:-.}/tests/cases/cases.sh"

by_records='.in = {{.map = map, .task_records = 1}}'

# source_of LOAD MAP [FIELDS]: `model` has the first word of the file `model`. Each load adds a line to `loads`.
source_of() {
    cat <<END
#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <trireme.h>
#include <unistd.h>
static char model[64], *large;
static FILE *file;
static void *idle(void *unused) { pause(); return 0; }
static const char *load(void)
{
    FILE *loads = fopen("loads", "a");
    fputs("once\n", loads);
    fclose(loads);
    file = fopen("model", "r");
    if (!file || fscanf(file, "%63s", model) != 1)
        return "there is no model";
    $1;
    return NULL;
}
static int map(trm_task *task, const trm_record *line)
{
    $2;
    trm_emitf(task, line->data, line->len, "%s", model);
    return 0;
}
TRM_JOB(k, .load = load, ${3:-$by_records});
END
}
build() {
    source_of "$@" | ${CC:-cc} -fPIC -shared -I"$srcdir/jobs" -x c - -o k.so
    echo old >model
    seq 4 >in
}
run() { trireme run -n 1 --executors 4 ./k.so in -o out "$@"; }
has_parts() { parts out >got && holds got "$1"; }
old='1\told\n2\told\n3\told\n4\told\n'

case_load_runs_once_also_for_executors_that_replace_dead_ones() {
    build '' 'if (*line->data == 51 && mkdir("died", 0777) == 0) raise(SIGSEGV)'
    exits 0 run --unwatched=died
    says 'died of SIGSEGV'
    has_parts "$old"
    holds loads 'once\n'
}

case_each_working_rank_loads() {
    build '' ''
    exits 0 trireme run -n 3 --executors 5 ./k.so in -o out
    has_parts "$old"
    [ "$(wc -l <loads)" -le 3 ] || wrong "$(wc -l <loads) loads"
}

case_tasks_that_are_cut_by_size_and_trireme_test_have_the_model() {
    build '' '' '.in = {{.map = map}}'
    exits 0 run
    has_parts "$old"
    prints "$old" trireme test -q ./k.so in
}

case_a_changed_model_or_variable_stops_the_campaign() {
    build 'if (getenv("SUFFIX")) strcat(model, getenv("SUFFIX"))' ''
    exits 0 run
    exits 3 env SUFFIX=x trireme run -n 1 ./k.so in -o out
    says 'SUFFIX'
    echo new >model
    exits 3 run
    says "'model' has changed"
    exits 0 run --overwrite
    has_parts '1\tnew\n2\tnew\n3\tnew\n4\tnew\n'
}

case_what_load_prints_is_in_the_logs() {
    build 'fputs("the model is old\n", stderr)' ''
    exits 0 run
    prints '1\n' sh -c 'trireme logs out | grep -c "the model is old"'
}

case_a_crash_is_listed_with_its_last_words_and_its_innermost_frames() {
    build '' 'if (line->data[0] == 50) fputs("out of range\n", stderr), abort()'
    exits 1 run --max-attempts 1
    trireme cases out --failed >listed
    grep -q 'out of range' listed && grep -q addr2line listed && grep -q 'k\.so' listed || wrong "$(cat listed)"
}

case_the_forks_are_watched_too() {
    build '' 'FILE *own = fopen(line->data, "r"); if (own) fscanf(own, "%63s", model)'
    exits 0 run
    echo own >./2
    exits 0 run
    says '1 task will run again'
    has_parts '1\told\n2\town\n3\told\n4\told\n'
}

case_the_model_counts_once_against_the_memory() {
    [ "$sanitized" = 0 ] || skip_case 'a sanitizer has no limit'
    build 'large = malloc(150 << 20); memset(large, 1, 150 << 20)' 'if (large[atoi(line->data) << 24] != 1) return 1; usleep(300000)'
    exits 0 run --memory 600M
    exits 0 run --memory 600M --overwrite --memory-overcommit off
    has_parts "$old"
    exits 3 run --memory 100M -o small
    says 'memory limit.* while it was loading the kernel'
}

case_a_task_still_has_its_limit() {
    [ "$sanitized" = 0 ] || skip_case 'a sanitizer has no limit'
    build 'large = malloc(300 << 20); memset(large, 1, 300 << 20)' \
        'if (*line->data == 50) { memset(malloc(140 << 20), 1, 140 << 20); pause(); }'
    exits 1 run --memory 600M --max-attempts 1
    says 'memory limit'
}

case_a_fault_in_load_is_the_kernels() {
    build '' ''
    rm model
    exits 3 run
    says "job 'k' cannot load: there is no model"
    holds loads 'once\n'
    build 'puts("last words"); raise(SIGSEGV)' ''
    exits 3 trireme run -n 1 --executors 8 ./k.so in -o crashed
    says 'died of SIGSEGV.* while it was loading the kernel'
    [ "$(wc -l <loads)" -le 8 ] || wrong "$(wc -l <loads) loads"
    build 'pause()' ''
    exits 3 run --task-timeout 0.5s -o hung
    says 'task-timeout.* while it was loading the kernel'
    build 'pthread_t thread; pthread_create(&thread, 0, idle, 0)' ''
    exits 3 run -o threads
    says 'threads are running after .load'
}

case_each_executor_has_its_own_position_in_an_open_file() {
    build 'setvbuf(file = fopen("model", "r"), 0, _IONBF, 0)' \
        'for (int i = 0; i < 100000; i++) if (getc(file) != "ab"[i % 2]) return trm_fail(task, "moved"); if (getc(file) != EOF) return 1'
    awk 'BEGIN { while (i++ < 50000) printf "ab" }' >model
    exits 0 run --max-attempts 1
}

case_each_executor_has_its_cores_and_variables() {
    build 'setenv("FROM_LOAD", "set", 1)' \
        'cpu_set_t cpus; sched_getaffinity(0, sizeof cpus, &cpus); close(creat(getenv("TRIREME_SLOT"), 0666));
         while (access("1", F_OK) || access("2", F_OK)) usleep(1000);
         sprintf(model, "%d %s", CPU_COUNT(&cpus), getenv("FROM_LOAD"))'
    [ "$(nproc)" -ge 2 ] || skip_case 'it needs two cores'
    exits 0 trireme run -n 1 --executors 2 --unwatched ./k.so in -o out
    parts out | awk -v all="$(nproc)" '$2 >= all || $3 != "set" { exit 1 }' || wrong "$(parts out)"
}

run_cases
