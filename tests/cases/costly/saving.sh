#!/bin/sh
# Costly work outlives its launch: the output of finished tasks, and the states of running ones.
# shellcheck disable=SC2016,SC2086
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# A member takes ten steps, and notes each. It lingers after step 5 until the file `open` exists.
cd "$work" || exit
compile_kernel member <<'END'
#include <unistd.h>
TRM_PARAM(const char *, fault, "", "what it does wrong");
TRM_PARAM(uint64_t, bytes, 16, "of the state");
static uint64_t state[4 << 20], forgotten;
static int map(trm_task *task, const trm_record *record)
{
    size_t len;
    const void *saved = strcmp(fault, "ignores") ? trm_saved(task, &len) : NULL;
    memcpy(state, saved ? saved : (uint64_t[]){0, task->index}, saved ? len : 16);
    for (forgotten = 0; state[0] < 10;) {
        if (state[0] == 5 && access("open", F_OK) && (task->index || access("open.0", F_OK))) {
            usleep(10000);
        } else {
            state[1] += ++state[0];
            forgotten += !strcmp(fault, "forgets") && state[0] > 7;
            printf("step %d\n", (int)state[0]);
            fflush(stdout);
            FILE *steps = fopen("steps", "a");
            fprintf(steps, "%d\n", (int)state[0]);
            fclose(steps);
        }
        if (!strcmp(fault, "emits"))
            trm_emit_u64(task, "", 0, 1);
        if (!strcmp(fault, "adds"))
            trm_add(task, 0, 1);
        if (trm_save_due(task) && strcmp(fault, "asks"))
            trm_save(task, state, bytes);
    }
    trm_emit_u64(task, "", 0, state[1] + forgotten);
    return 0;
}
static const char *configure(trm_job *job)
{
    job->in[0].input = strcmp(fault, "reads") ? TRM_NONE : TRM_LINE;
    return NULL;
}
TRM_JOB(member, .key = "", .in = {{.map = map, .value = "u"}}, .totals = {"count"}, .configure = configure);
END
cd "$OLDPWD" || exit
members="trireme run $work/member.so --same-process --unwatched=open --unwatched=open.0 --tasks 2 --executors 2 --scratch scratch -o out"
states=out/.trireme/trireme.tasks

start() {
    "$@" 2>"$work/err" &
    job=$!
}
eventually() { await "$1" sh -c "$1" 2>/dev/null || wrong "$why"; }
ends_with() {
    status=0
    wait "$job" || status=$?
    [ $status = "$1" ] || wrong "status $status, not $1"
    no_process_left || wrong "$why"
    rm -rf scratch
}

stop_at_step_5() {
    start $members "$@"
    eventually '[ "$(grep -c 5 steps)" = 2 ]'
    kill "$job"
    ends_with 4
}

finishes_with_steps() { # COUNT OPTION…
    count=$1
    shift
    : >open
    exits 0 $members "$@"
    cat out/part-* >result
    holds result '55\n56\n'
    [ "$(wc -l <steps)" = "$count" ] || wrong "$(wc -l <steps) steps, not $count"
    [ ! -e $states ] || wrong 'states are left'
}

case_tasks_save_at_a_signal_and_go_on_in_other_ranks() {
    stop_at_step_5 -n 3
    finishes_with_steps 20
}

case_tasks_save_now_and_then_and_can_be_watched() {
    start $members --relaunch 0
    eventually "[ -e $states/0 ] && [ -e $states/1 ]"
    eventually 'trireme logs out | grep -A 5 "task 1 .*still running" | grep -q "step 5"'
    # shellcheck disable=SC2046
    kill -9 "$job" $(own_processes | awk '{ print $1 }') 2>/dev/null || :
    ends_with 137
    trireme logs out | grep -q 'task 1 .*was interrupted' || wrong 'the log omits the attempt'
    finishes_with_steps 20
}

case_a_state_is_removed_once_its_result_is_safe() {
    stop_at_step_5
    : >open.0
    start $members
    eventually "[ -e out/part-00000 ] && [ ! -e $states/0 ] && [ -e $states/1 ]"
    : >open
    ends_with 0
}

case_a_resumed_job_counts_the_states_of_unfinished_tasks() {
    stop_at_step_5
    cp $states/0 state
    : >open.0
    start $members
    eventually "[ -e out/part-00000 ] && grep -q '2 tasks go on from a saved state' $work/err"
    kill "$job"
    ends_with 4
    cp state $states/0
    cp state $states/1.a0.new
    start $members
    eventually "grep -q '1 task goes on from a saved state' $work/err"
    : >open
    ends_with 0
}

case_a_damaged_state_costs_a_warning_and_its_steps() {
    stop_at_step_5
    printf x | dd of=$states/1 bs=1 seek=50 conv=notrunc 2>/dev/null
    finishes_with_steps 25 --strict
    says 'warning: map task 1 starts again .* is damaged'
}

case_another_job_neither_uses_nor_silently_drops_the_states() {
    stop_at_step_5
    exits 3 $members -p bytes=24
    finishes_with_steps 30 -p bytes=24 --overwrite
    never_says damaged
}

case_a_full_disk_costs_a_warning() {
    mkdir out
    mount -t tmpfs -o size=24M,mode=755 tmpfs out 2>/dev/null || skip_case 'cannot mount a tmpfs'
    stop_at_step_5 -p bytes=32M
    says 'warning: map task . cannot save its state.*No space'
    finishes_with_steps 30 -p bytes=32M
}

case_misuse_is_refused_and_never_skipped() {
    : >open
    for fault in emits adds; do
        exits 1 $members -p fault=$fault --skip-bad-records --overwrite
        says 'after the task had emitted or added'
    done
    seq 2 >in
    exits 1 trireme run "$work/member.so" -p fault=reads --skip-bad-records in -o -
    says 'only in a map task of one record'
    prints '55\n56\n' trireme run "$work/member.so" -p fault=reads --task-records 1 in -o -
}

case_the_test_finds_an_incomplete_state() {
    : >open
    prints '55\n' trireme test "$work/member.so"
    exits 1 trireme test "$work/member.so" -p fault=forgets
    says "changes from '58' to '55' when a task goes on"
    exits 1 trireme test "$work/member.so" -p fault=ignores
    says 'has repeated all its work'
    exits 1 trireme test "$work/member.so" -p fault=asks
    says 'never saves'
}

# The last of 40 tasks runs COMMAND until the file `open` exists.
screen() {
    last=$1
    shift
    [ -e ../in ] || seq 40 >../in
    start trireme run ../in --same-process --task-records 1 --speculate off --max-attempts 1 --scratch scratch "$@" -o out --reduce count \
        --map "until [ \$TRIREME_TASK != 39 ] || ls | grep -q op.n; do $last; done; echo >>calls; echo done"
}

repeats_nothing() {
    [ "$(find out/.trireme/trireme.checkpoint -type f | wc -l)" = 1 ] || wrong 'small runs do not share a file'
    : >open
    screen "$last" -n 2
    ends_with 0
    [ "$(wc -l <calls)" = 40 ] || wrong "$(wc -l <calls) calls"
    prints 'done\t40\n' sh -c 'cat out/part-*'
}

case_finished_tasks_are_saved_at_a_failure() {
    screen 'exit 1'
    ends_with 1
    says '39 of 40 map tasks are done and kept;'
    says 'add --skip-bad-records$'
    repeats_nothing
}

case_finished_tasks_are_saved_at_a_signal() {
    screen 'sleep 0.1'
    eventually 'trireme status out | grep -q "39 of 40"'
    kill "$job"
    ends_with 4
    repeats_nothing
}

case_a_failure_hints_at_skipping_records() {
    screen 'exit 1' --strict
    ends_with 1
    says 'add --skip-bad-records$'
}

# The second launch takes over runs that no checkpoint has.
case_a_damaged_run_is_computed_again_and_costs_no_other() {
    screen 'sleep 0.1' --checkpoints off
    eventually 'trireme status out | grep -q "39 of 40"'
    kill "$job"
    wait "$job" || :
    for task in 3 4; do
        printf '?' | dd of="$(find scratch -name "m$task.*.run")" bs=1 seek=27 conv=notrunc 2>/dev/null
    done
    screen 'sleep 0.1' --executors 2
    eventually '[ "$(wc -l <calls)" = 41 ] && grep -q :.checkpoint.,.count out/.trireme/events.jsonl'
    kill "$job"
    ends_with 4
    says 'lost or damaged in scratch'
    [ "$(grep -c warning: "$work/err")" = 1 ] || wrong 'more than one warning'
    sed -i 1,2d calls
    repeats_nothing
}

case_what_is_only_in_scratch_is_not_called_kept() {
    screen 'exit 1' --checkpoints off
    ends_with 1
    says 'are done, but the output of 39 is only in scratch'
}

run_cases
