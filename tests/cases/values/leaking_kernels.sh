#!/bin/sh
# Memory that a task leaves in its executor is not the fault of a later task, or of that task's records.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# leaks STATUS EXECUTORS OPTION…: maps 600 numbers in 12 tasks, of which every second one leaks a block.
# One block fits into an executor's share of 84 MiB, and two exceed its limit.
leaks() {
    [ "$sanitized" = 0 ] || skip_case 'a sanitizer needs unlimited memory'
    [ -f leak.so ] || compile_kernel leak <<'END'
TRM_PARAM(const char *, reaction, "crash", "to a refused allocation");
TRM_PARAM(uint64_t, too_large, 0, "the number whose block never fits");
TRM_PARAM(uint64_t, malformed, 0, "the number that is rejected without a block");
static void note(const char *path)
{
    FILE *file = fopen(path, "a");
    fputs("x\n", file);
    fclose(file);
}
static int map(trm_task *task, const trm_record *line)
{
    uint64_t number = atoi(line->data);
    if (number == malformed) {
        note("calls");
        return trm_fail(task, "it is malformed");
    }
    if (number == too_large)
        note("calls");
    if (number % 100 == 25) {
        char *block = malloc(number == too_large ? 1 << 30 : 64 << 20);
        if (!block && !strcmp(reaction, "exit"))
            exit(1);
        if (!block && !strcmp(reaction, "return"))
            return 1;
        if (!block && !strcmp(reaction, "fail"))
            return trm_fail(task, "there is no block");
        *block = 1;
    }
    trm_emit(task, "", 0, line->data, line->len);
    return 0;
}
TRM_JOB(leak, .in = {{.map = map}});
END
    seq 100 699 >numbers
    : >calls
    ending=$1 executors=$2
    shift 2
    exits "$ending" trireme run -n 1 --executors "$executors" --memory $((96 * executors))M --max-attempts 1 \
        --speculate off --split-size 200 ./leak.so numbers -o out --overwrite "$@"
}

missing_numbers() { cat out/part-* numbers | tr -d '\t' | sort -n | uniq -u; }

case_no_record_is_skipped_for_an_earlier_leak() {
    for reaction in crash exit return fail; do
        leaks 0 1 --skip-bad-records -p reaction=$reaction
        prints '' missing_numbers
    done
}

case_no_attempt_is_counted_for_an_earlier_leak() {
    for reaction in crash fail; do
        leaks 0 2 --memory-overcommit off -p reaction=$reaction
        prints '' missing_numbers
    done
}

case_a_record_that_never_fits_is_still_skipped() {
    for reaction in crash fail; do
        leaks 0 2 --skip-bad-records -p reaction=$reaction -p too-large=425
        prints '425\n' missing_numbers
    done
}

case_a_task_that_never_fits_fails_after_one_repeat() {
    leaks 1 1 --memory-overcommit off -p reaction=fail -p too-large=625
    says 'error: .*failed 1 time.*there is no block'
    holds calls 'x\nx\n'
}

case_other_failures_are_not_repeated() {
    leaks 1 1 --memory-overcommit off -p reaction=fail -p too-large=425 -p malformed=475
    holds calls 'x\nx\nx\n' # the record that never fits twice, and the malformed one once
}

run_cases
