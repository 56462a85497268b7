#!/bin/sh
# Loops with many rounds, many tasks or large models: what they keep, and what they still give after a failure.
# shellcheck disable=SC2086
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# The sums are not exact, so their last bits show the order of adding.
cd "$work" || exit
compile_kernel descent <<'END'
#include <unistd.h>
TRM_PARAM(uint64_t, rounds, 12, "in all");
TRM_PARAM(uint64_t, width, 2, "of the model");
TRM_PARAM(uint64_t, period, 1000000, "the model starts again after so many rounds");
TRM_PARAM(bool, changes, false, "the driver writes to what it has read, and shares before it waits");
TRM_PARAM(uint64_t, turn, 0, "set by the driver");
static int add(trm_task *task, const trm_record *none)
{
    const double *model = trm_side_matrix(task, "model")->at;
    double *sum = trm_vector_f64(task, "", 0, width);
    for (size_t i = 0; i < width; i++)
        sum[i] += model[i] / task->count + 1 / (3.0 + i + task->index);
    return turn + 2 == rounds && task->index + 1 == task->count && !access("event", F_OK) && system("sh event");
}
TRM_JOB(step, .key = "", .out = {{.to = "sum"}}, .in = {{.input = TRM_NONE, .map = add, .value = "*f", .fold = trm_sum}});
static int descent(trm_driver *driver)
{
    static const double zeros[1 << 17], *model[30000];
    static double last[30000];
    uint64_t bits = 0;
    for (turn = 0; turn < rounds; turn++) {
        trm_share(driver, "model", turn % period ? model[turn - 1] : zeros, 1, width);
        trm_run(driver, &step);
        if (changes && turn)
            trm_share(driver, "model", model[turn - 1], 1, width - 1);
        model[turn] = trm_next(trm_read(driver, "sum"))->value;
        ((double *)model[turn])[width - 1] += changes;
        last[turn] = model[turn][width - 1];
    }
    for (turn = 0; turn < rounds; turn += 1 + turn / 8)
        if (model[turn][width - 1] != last[turn])
            return 1;
    for (size_t i = 0; i < width; i++)
        bits = bits * 31 + ((const uint64_t *)model[rounds - 1])[i];
    printf("%.3f %lx\n", model[rounds - 1][0], bits);
    return 0;
}
TRM_DRIVER(descent, "adds to a model in every round");
END
cd "$OLDPWD" || exit
descend() { trireme run -q --scratch scratch --speculate off --unwatched=event --unwatched=out "$work/descent.so" "$@"; }
first_number() { parts "$1" | cut -d ' ' -f 1; }
count_files='find out -name "side-*" | wc -l >files'

case_a_large_model_takes_bounded_memory_and_files_and_old_pointers_stay_valid() {
    [ "$sanitized" = 0 ] || skip_case 'the sanitizer needs more memory'
    echo "until $count_files; [ \$(cat files) -lt 9 ] || [ \$((n += 1)) = 300 ]; do sleep 0.1; done" >event
    [ "$(stat -f -c %T .)" = tmpfs ] || set -- '-p changes'
    for option in '' --skip-bad-records "$@"; do
        exits 0 descend --executors 1 --memory 96M --tasks 1 -p width=125000 -p rounds=150 $option -o out
        prints '50.000\n' first_number out
        [ "$(cat files)" -lt 9 ] || wrong "$(cat files) files"
        rm -r out
    done
}

case_a_small_model_needs_no_file() {
    echo "$count_files; find scratch -name '*.run' >>files" >event
    exits 0 descend -n 3 --executors 1 --tasks 2 -o out
    prints '7.000\n' first_number out
    holds files '0\n'
}

case_a_loop_has_more_stages_than_16_bits_count() {
    [ -n "${TRM_TEST_FULL:-}" ] || skip_case 'it needs TRM_TEST_FULL'
    resumes --tasks 1 -p rounds=18000
    prints '6000.000\n' first_number out
}

# resumes OPTION…: fails in the last round but one, and goes on without scratch, on other ranks.
resumes() {
    exits 0 descend --executors 2 --partitions 4 "$@" -o wanted
    echo false >event
    exits 1 descend --executors 3 --partitions 4 "$@" -o out
    rm -rf event scratch
    exits 0 descend -n 3 --executors 1 --partitions 4 "$@" -o out
    prints "$(parts wanted)\n" parts out
}

case_forgotten_rounds_resume() { resumes --tasks 5 -p rounds=300; }
case_an_array_is_shared_again_after_its_release() { resumes --tasks 2 -p width=5000 -p rounds=62 -p period=3; }
case_a_loop_goes_on_when_the_list_of_values_is_full() { resumes --tasks 2 -p width=990 -p rounds=560; }

case_groups_add_to_the_same_bits_on_other_ranks() {
    resumes --tasks 37 -p width=5000
    prints "$(awk 'BEGIN { for (i = 3; i < 40; i++) sum += 12 / i; printf "%.3f", sum }')\n" first_number out
    prints '60\n' grep -c '"event":"task".*"stage":"fold"' wanted/.trireme/events.jsonl
    exits 0 trireme explain wanted
}

case_groups_add_to_the_same_bits_after_the_loss_of_their_runs() {
    exits 0 descend --executors 2 --tasks 37 -p width=5000 -o wanted
    echo "rm event; find scratch -name 'm*.run' -delete; true" >event
    exits 0 descend --checkpoints off --executors 1 --tasks 37 -p width=5000 -o out
    prints "$(parts wanted)\n" parts out
    [ "$(grep -c '"event":"task".*"stage":"map"' out/.trireme/events.jsonl)" -gt $((12 * 37)) ]
}

# Each round's data set is made from the one before, so losing the last needs every array again.
case_forgotten_rounds_are_computed_again_with_their_arrays() {
    compile_kernel chain <<'END'
#include <unistd.h>
static int add(trm_task *task, const trm_record *pair)
{
    double turn = trm_side_matrix(task, "turn")->at[0], sum = turn + (turn ? *(double *)pair->value : 0);
    if (turn == 39 && !unlink("once"))
        return system("sh event") + 1;
    trm_emit(task, "k", 1, &sum, 8);
    return 0;
}
TRM_JOB(first, .in = {{.input = TRM_NONE, .map = add, .value = "f"}}, .out = {{.to = "sum"}});
TRM_JOB(next, .in = {{.from = "sum", .map = add, .value = "f"}}, .out = {{.to = "sum"}});
static int chain(trm_driver *driver)
{
    static double turn[5000], sum;
    for (turn[0] = 0; turn[0] < 40; turn[0]++) {
        trm_share(driver, "turn", turn, 1, 5000);
        trm_run(driver, turn[0] ? &next : &first);
        sum = *(double *)trm_next(trm_read(driver, "sum"))->value;
    }
    printf("%g\n", sum);
    return 0;
}
TRM_DRIVER(chain, "adds up its rounds");
END
    cat >event <<'END'
timeout 30 sh -c 'until [ "$(find scratch -name "m*.run" | wc -l)" -lt 9 ]; do sleep 0.1; done' &&
    find scratch -name 'm*.run' -delete
END
    : >once
    exits 0 trireme run --scratch scratch --tasks 1 --partitions 2 --speculate off --checkpoints off ./chain.so -o out
    prints '780\n' parts out
    [ "$(grep -c '"event":"task".*"stage":"map"' out/.trireme/events.jsonl)" -gt 100 ]
}

run_cases
