#!/bin/sh
# A loop that stops, and goes on without its scratch.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# Each round moves 1,000 values to the next key. Round 6 waits while the file `closed` exists.
cd "$work" || exit
compile_kernel loop <<'END'
#include <unistd.h>
TRM_PARAM(uint64_t, turn, 0, "set by the driver");
TRM_PARAM(uint64_t, bytes, 8, "of a value");
TRM_PARAM(uint64_t, last, 8, "round");
TRM_PARAM(uint64_t, gate, 6, "the round that waits");
TRM_PARAM(bool, waits, true, "the driver, for each round");
static uint64_t value[8192];
static int fill(trm_task *task, const trm_record *none)
{
    for (uint64_t key = task->index; key < 1000; key += task->count) {
        value[0] = key;
        trm_emit(task, &key, sizeof key, value, bytes);
    }
    return 0;
}
static int note(trm_task *task)
{
    FILE *file = fopen("rounds", "a");
    fprintf(file, "%d\n", (int)turn);
    fclose(file);
    while (turn == gate && access("closed", F_OK) == 0)
        usleep(10000);
    return 0;
}
static int move(trm_task *task, const void *key, size_t len, trm_records *values)
{
    uint64_t next = (*(const uint64_t *)key + 1) % 1000;
    trm_emit(task, &next, sizeof next, trm_next(values)->value, bytes);
    return 0;
}
static int print(trm_task *task, const trm_record *pair)
{
    trm_emitf(task, "", 0, "%d %d", (int)*(uint64_t *)pair->key, (int)*(uint64_t *)pair->value);
    return 0;
}
TRM_JOB(load, .key = "u", .in = {{.input = TRM_NONE, .map = fill}}, .out = {{.to = "values"}});
TRM_JOB(step, .in = {{.from = "values"}}, .setup = note, .reduce = move, .out = {{.to = "values"}}, .totals = {"none"});
TRM_JOB(show, .in = {{.from = "values", .map = print}});
static int loop(trm_driver *driver)
{
    trm_run(driver, &load);
    for (turn = 1; turn <= last; turn++) {
        trm_run(driver, &step);
        if (waits)
            trm_total(driver, &step, 0);
    }
    trm_run(driver, &show);
    return 0;
}
TRM_DRIVER(loop, "rotates values");
END
cd "$OLDPWD" || exit
loop="trireme run $work/loop.so --tasks 4 --partitions 4 --compress none --scratch scratch -o out"
checkpoint=out/.trireme/trireme.checkpoint

reach_round_6() { # OPTION…
    mkdir scratch
    : >closed
    $loop "$@" 2>"$work/err" &
    job=$!
    await 'round 6' grep -qsx 6 rounds || wrong "$why"
}

ends_with() {
    status=0
    wait "$job" || status=$?
    [ $status = "$1" ] || wrong "status $status, not $1"
}

stop_and_lose_scratch() { # OPTION…
    reach_round_6 "$@"
    kill "$job"
    ends_with 4
    no_process_left || wrong "$why"
    rm -rf scratch/* closed rounds
}

result_is_right() {
    [ "$(cat out/part-* | sort -u | awk '($2 + 8) % 1000 == $1' | wc -l)" = 1000 ] || wrong 'the result is wrong'
    [ ! -e $checkpoint ] || wrong 'the checkpoint is left'
}

resumes_at() { # ROUND OPTION…
    first=$1
    shift
    # shellcheck disable=SC2086
    exits 0 $loop "$@"
    [ "$(sort -n rounds | head -n 1)" = "$first" ] || wrong "it ran the rounds $(sort -nu rounds | xargs)"
    result_is_right
}

case_other_ranks_go_on_with_the_interrupted_round() {
    stop_and_lose_scratch -n 3
    says 'so far are done and kept;'
    [ "$(find $checkpoint -type f | wc -l)" = 1 ] || wrong 'the checkpoint is not one round'
    resumes_at 6 -n 2
    never_says 'repeating'
    never_says 'outputs_lost'
    says 'its driver has finished 6 jobs'
    exits 0 trireme report out -o page.html
    grep -q 'restored from the checkpoint' page.html || wrong 'the report omits the checkpoint'
}

case_a_damaged_checkpoint_costs_a_warning_and_the_rounds() {
    stop_and_lose_scratch
    printf 'damage' | dd of="$(find $checkpoint -type f | head -n 1)" bs=1 seek=99 conv=notrunc 2>/dev/null
    resumes_at 1
    says 'warning: cannot restore from the checkpoint: .* is damaged'
}

case_a_stop_saves_the_runs_that_are_left() {
    reach_round_6 -n 1 -p bytes=512
    rm "$(printf '%s\n' scratch/trireme-*/runs/m*.run | sort -V | tail -n 1)"
    kill "$job"
    ends_with 4
    [ "$(find $checkpoint -type f | wc -l)" -ge 3 ] || wrong 'the other runs are not saved'
    no_process_left || wrong "$why"
    rm -rf scratch/* closed
    # shellcheck disable=SC2086
    exits 0 $loop -p bytes=512
    result_is_right
}

case_checkpoints_can_be_turned_off() {
    stop_and_lose_scratch --checkpoints off
    resumes_at 1
}

case_another_job_does_not_use_the_checkpoint() {
    stop_and_lose_scratch
    resumes_at 1 --overwrite -p bytes=16
    [ -z "$(find out -name 'trireme.checkpoint')" ] || wrong 'the old checkpoint is left'
}

case_a_full_disk_costs_a_warning_and_the_rounds() {
    mkdir out
    mount -t tmpfs -o size=24M,mode=755 tmpfs out 2>/dev/null || skip_case 'cannot mount a tmpfs'
    stop_and_lose_scratch -p bytes=32768
    says 'warning: cannot save a checkpoint: .*No space'
    [ -z "$(find $checkpoint -type f)" ] || wrong 'a part of the checkpoint is left'
    resumes_at 1 -p bytes=32768
}

case_a_loop_outlives_the_runs_of_a_rank() {
    reach_round_6 -n 3 --executors 1 --checkpoints off
    set -- scratch/trireme-*/runs/m*.run
    [ $# -gt 1 ] || wrong 'there are no runs'
    rm -f "$@" closed # the ranks may be deleting old runs themselves
    ends_with 0
    result_is_right
}

scratch_is_small() { [ "$(du -sm scratch 2>/dev/null | cut -f 1)" -lt 20 ]; }

# A round writes 1 MB.
case_scratch_stays_small_under_a_driver_that_never_waits() {
    reach_round_6 -n 1 --checkpoints off -p waits=false -p bytes=1000 -p gate=60 -p last=62
    await 'round 60' grep -qx 60 rounds || wrong "$why"
    await 'old rounds are deleted' scratch_is_small || problem=$why
    rm closed
    ends_with 0
    [ -z "${problem:-}" ] || wrong "$problem"
}

run_cases
