#!/bin/sh
# The results of cases are stored in the output, without --reuse.
# shellcheck source=tests/cases/cases.sh disable=SC2016
. "${srcdir:-.}/tests/cases/cases.sh"
# shellcheck source=tests/cases/costly/reuse_lib.sh
. "$srcdir/tests/cases/costly/reuse_lib.sh"

job() { rm -f calls && trireme run ./k.so in -n 1 --executors 2 --max-attempts 1 -o out "$@"; }
lines_are() { [ "$(parts out | wc -l)" = "$1" ] || wrong "the output does not have $1 lines"; }
lacks() { [ ! -e "$1" ] || wrong "$1 exists: $(ls -A "$1")"; }

case_an_edit_repeats_only_the_new_cases() {
    build
    for state in '' --state=state; do
        rm -rf out
        seq 3 >in
        exits 0 job $state
        exits 0 job $state
        says 'done already'
        printf '4\n3\n1\n' >in
        exits 0 job $state
        says 'reusing 2 of 3'
        lines_are 3
        has_stored 3
        test -d out/.trireme/store
    done
}

case_finished_and_adopt_need_no_reuse() {
    build
    seq 3 >in
    echo '[ $1 != 3 ]' >hook
    exits 1 job
    never_says '--reuse|checkpoint'
    exits 0 job --finished
    [ "$(wc -l <"$work/stdout")" = 2 ] || wrong 'not two results'
    build -DVALUE=0+0*steps -Wl,--build-id=0x1234
    exits 3 job
    exits 0 job --adopt
    says 'adopted the results of 2 of 3'
    exits 2 trireme run ./k.so in --finished -o -
    says 'give its output directory'
}

case_a_second_launch_helps() {
    build
    seq 4 >in
    echo 'until [ $1 != 1 ] || [ -e go ]; do sleep 0.05; done' >hook
    trireme run ./k.so in -n 1 --executors 1 --speculate off -o out 2>first &
    owner=$!
    until_true was_called 1
    trireme run ./k.so in -n 1 --executors 1 --speculate off -o out 2>second &
    helper=$!
    until_true has_stored 3
    : >go
    wait $owner
    wait $helper
    grep -q 'helps it' second
    calls_are 4
}

case_under_mpirun_each_rank_keeps_its_own_options() {
    build
    seq 4 >in
    mkdir a b
    echo 'ls a b >>seen' >hook
    set -- trireme run ./k.so --executors 1 -o out
    exits 0 mpirun --oversubscribe -n 1 "$@" --scratch a -- in : -n 1 "$@" --scratch b -- in
    [ "$(grep '^trireme-' seen | sort -u | wc -l)" = 2 ] || wrong 'not two scratch directories'
    grep -A 1 '^b:' seen | grep -q '^trireme-'
    has_stored 4
    exits 0 job --overwrite --same-process
    exits 0 mpirun --oversubscribe -n 2 trireme run ./k.so in -o out
    says 'done already'
    lacks out/.trireme/store
}

case_a_refused_command_leaves_nothing_behind() {
    build
    exits 3 trireme run ./k.so missing -n 1 -o new/deep/out
    lacks new
    seq 2 >in
    mkdir empty full state
    : >full/mine
    : >state/mine
    exits 2 trireme run ./k.so in -n 1 -p steps=x -o empty
    exits 3 trireme run ./k.so in -n 1 --state state -o empty
    lacks empty/.trireme
    exits 3 trireme run ./k.so in -n 1 -o full
    lacks full/.trireme
}

case_a_job_that_began_without_a_store_goes_on_without_one() {
    build
    seq 3 >in
    echo '[ $1 != 3 ]' >hook
    exits 1 job --same-process --unwatched=hook
    rm hook
    exits 0 job
    calls_are 1
    lacks out/.trireme/store
    exits 0 job --overwrite
    has_stored 3
    exits 0 job --overwrite --same-process
    lacks out/.trireme/store
}

case_a_job_that_the_store_cannot_serve_runs_without_it() {
    compile_kernel k <<'END'
static int map(trm_task *task, const trm_record *line) { trm_emit(task, "", 0, "x", 1); return 0; }
static const char *configure(trm_job *job) { job->in[0].task_records = 0; return NULL; }
TRM_JOB(k, .in = {{.map = map, .task_records = 1}}, .configure = configure);
END
    seq 2 >in
    exits 0 job
    lines_are 2
    lacks out/.trireme/store
    exits 0 job
    says 'done already'
}

case_commands_are_stored_by_record_or_by_file() {
    printf 'a\nb\n' >in
    exits 0 trireme run --map 'cat' --reduce count --task-records 1 in -n 1 -o out
    has_stored 2
    printf 'a\na\n' >in
    exits 0 trireme run --map 'cat' --reduce count --task-records 1 in -n 1 -o out
    says 'reusing 1 of 2'
    parts out >result
    holds result 'a\t2\n'
    rm -r out
    for name in 1 2 3; do echo $name >f$name; done
    exits 0 trireme run --map 'cat "$TRIREME_FILE"; echo "$TRIREME_SEED"' --records path f1 f2 f3 -n 1 -o out
    has_stored 3
    prints "$(parts out)\n" trireme run --map 'cat "$TRIREME_FILE"; echo "$TRIREME_SEED"' --records path f1 f2 f3 -n 1 -o -
    exits 0 trireme run --map 'xargs cat' --records path -p per-task f1 f2 f3 -n 1 -o together
    lacks together/.trireme/store
}

# The record 1 is too large to store, as pairs or as vectors. The record 3 fails while the file `broken` exists.
case_what_is_too_large_to_store_fails_nothing() {
    compile_kernel k <<'END'
#include <unistd.h>
TRM_PARAM(int64_t, way, 0, "0: pairs; 1: vectors; 2: pairs after a vector");
static int map(trm_task *task, const trm_record *line)
{
    static uint64_t row[1000] = {1};
    for (uint64_t i = 0; i < (atoi(line->data) == 1 ? 4000 : 1); i++)
        if (way == 1 || (way == 2 && !i))
            trm_vector_u64(task, &i, 8, 1000)[0]++;
        else
            trm_emit(task, &i, 8, row, sizeof row);
    return atoi(line->data) == 3 && !access("broken", F_OK) ? -1 : 0;
}
static int reduce(trm_task *task, const void *key, size_t len, trm_records *values)
{
    trm_add(task, 0, (double)*(const uint64_t *)trm_next(values)->data);
    return 0;
}
TRM_JOB(k, .key = "u", .in = {{.map = map, .task_records = 1, .value = "1000u", .fold = trm_sum}}, .reduce = reduce,
        .totals = {"sum"});
END
    seq 3 >in
    for way in 0 1 2; do
        rm -rf out
        exits 0 job -p way=$way --memory 256M
        says 'sum.*4002'
        has_stored 2
    done
    rm -r out
    : >broken
    exits 1 job --memory 256M
    says 'saved a checkpoint'
}

case_new_writes_a_kernel_of_cases() {
    exits 0 trireme new dock --cases
    compile_kernel k <dock/dock.c
    prints "$(cat dock/expected.txt)\n" trireme test ./k.so dock/input.txt
    exits 0 trireme run ./k.so dock/input.txt -n 1 -o out
    has_stored 2
}

case_a_job_that_has_done_nothing_gets_a_store() {
    build
    seq 3 >in
    echo false >hook
    exits 1 job --same-process --unwatched=hook
    lacks out/.trireme/store
    rm hook
    exits 0 job
    has_stored 3
}

run_cases
