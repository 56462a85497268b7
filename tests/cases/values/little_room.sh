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

case_runs_are_compressed_if_scratch_is_smaller_than_they() {
    unshare --mount true 2>/dev/null || skip_case 'this user cannot make mount namespaces'
    mkdir scratch
    seq -f %099.0f 400000 >in
    exits 0 unshare --mount sh -ec 'mount -t tmpfs -o size=30m none scratch; trireme run --scratch scratch sort in -o out'
    parts out | cmp - in
}

run_cases
