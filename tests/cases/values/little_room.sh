#!/bin/sh
# Jobs that have little memory or little scratch for their data.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

case_a_fold_that_outgrows_its_table_moves_to_a_larger_one() {
    [ "$sanitized" = 0 ] || skip_case 'the sanitizer needs more memory'
    compile_kernel counts <<'END'
static int map(trm_task *task, const trm_record *none)
{
    for (uint64_t i = 0, x = 1; i < 12000000; i++) {
        x = x * 6364136223846793005u + 1;
        trm_emit_u64(task, &(uint64_t){(x >> 33) % 600000}, 8, 1);
    }
    return 0;
}
static int reduce(trm_task *task, const void *key, size_t len, trm_records *values)
{
    trm_emitf(task, key, len, "%lu", *(uint64_t *)trm_next(values)->value);
    return 0;
}
TRM_JOB(counts, .key = "u", .in = {{.input = TRM_NONE, .map = map, .value = "u", .fold = trm_sum}}, .reduce = reduce);
END
    exits 0 trireme run --executors 1 --memory 256M --tasks 2 ./counts.so -o out
    # shellcheck disable=SC2016
    prints '600000 24000000\n' awk '{ sum += $2 } END { print NR, sum }' out/part-*
    prints '2\n' grep -Ec '"event":"task".*"spills":2\b' out/.trireme/events.jsonl
}

case_text_that_was_taken_as_numbers_is_still_there_in_a_later_round() {
    compile_kernel lengths <<'END'
TRM_PARAM(uint64_t, turn, 0, "set by the driver");
static int map(trm_task *task, const trm_batch *batch)
{
    const double *numbers = trm_batch_matrix(task)->at;
    double *sum = trm_vector_f64(task, "", 0, 1);
    for (size_t i = 0; i < batch->rows; i++)
        *sum += turn < 5 ? numbers[i] : batch->column->text[i].len + (batch->column->text[i].data[0] == '7');
    return 0;
}
TRM_JOB(step, .key = "", .out = {{.to = "sum"}}, .in = {{.map_batch = map, .fields = "1", .value = "f", .fold = trm_sum}});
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
    prints '5000050000 500006\n' trireme run --executors 1 --scratch scratch ./lengths.so in -o -
}

case_runs_are_compressed_if_scratch_is_smaller_than_they() {
    unshare --mount true 2>/dev/null || skip_case 'this user cannot make mount namespaces'
    mkdir scratch
    seq -f %099.0f 400000 >in
    exits 0 unshare --mount sh -ec 'mount -t tmpfs -o size=30m none scratch; trireme run --scratch scratch sort in -o out'
    parts out | cmp - in
}

run_cases
