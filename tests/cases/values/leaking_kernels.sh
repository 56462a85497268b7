#!/bin/sh
# What a kernel leaks is not the fault of a later task, or of a good record.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

needs_limits() { [ "$sanitized" = 0 ] || skip_case 'a sanitizer needs unlimited memory'; }

# leaks STATUS EXECUTORS OPTION…: maps 600 numbers in 12 tasks, of which every second one leaks a block.
# One block fits into an executor's share of 84 MiB, and two exceed its limit.
leaks() {
    needs_limits
    [ -f leak.so ] || compile_kernel leak <<'END'
#include <errno.h>
TRM_PARAM(uint64_t, bytes, 64 << 20, "of a block");
TRM_PARAM(uint64_t, every, 100, "one in so many numbers leaks");
TRM_PARAM(bool, files, false, "leaks descriptors instead");
TRM_PARAM(bool, keeps_errno, false, "as few libraries do");
TRM_PARAM(uint64_t, hog, 0, "the only number that does not free its block");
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
    if (number % every == 25 % every) {
        char *block = malloc(number == too_large ? 1 << 30 : bytes);
        if (files && !fopen("/dev/null", "r"))
            block = NULL;
        if (!keeps_errno)
            errno = 0;
        if (!block && !strcmp(reaction, "exit"))
            exit(1);
        if (!block && !strcmp(reaction, "return"))
            return 1;
        if (!block && !strcmp(reaction, "fail"))
            return trm_fail(task, "there is no block");
        *block = 1;
        if (hog && number != hog)
            free(block);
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
    leaks 1 1 --memory-overcommit off -p reaction=return -p too-large=625 -p bytes=1 -p keeps-errno
    says 'error: .*failed 1 time.*at its memory limit of 84 MiB .raise --memory.*map returned 1'
    holds calls 'x\nx\n'
}

case_other_failures_are_not_repeated() {
    leaks 1 1 --memory-overcommit off -p reaction=fail -p too-large=425 -p malformed=475 -p bytes=1 -p keeps-errno
    holds calls 'x\nx\nx\n' # the record that never fits twice, and the malformed one once
}

case_no_record_is_skipped_for_descriptors_that_earlier_tasks_leaked() {
    # shellcheck disable=SC3045 # dash and bash have this option
    ulimit -n 256
    for reaction in crash fail; do
        leaks 0 1 --skip-bad-records -p reaction=$reaction -p files -p every=1 -p bytes=1
        prints '' missing_numbers
    done
}

case_records_that_fill_the_memory_only_together_are_not_skipped() {
    for reaction in crash fail; do
        leaks 1 1 --skip-bad-records -p reaction=$reaction -p every=30 -p bytes=8M --split-size 1M
        never_says 'is skipped'
    done
}

case_a_record_whose_own_leak_leaves_no_room_for_another_is_skipped() {
    leaks 0 1 --skip-bad-records -p hog=225 -p keeps-errno --split-size 1M
    prints '225\n' missing_numbers
}

# skips_with_kernel TEXT OPTION…: runs the kernel on standard input, whose function `check` sees each number.
skips_with_kernel() {
    needs_limits
    {
        cat
        cat <<'END'
static int map(trm_task *task, const trm_record *line)
{
    trm_emit(task, "", 0, line->data, line->len);
    return check(atoi(line->data));
}
TRM_JOB(checks, .setup = setup, .in = {{.map = map}});
END
    } | compile_kernel checks
    seq 100 399 >numbers
    skipped_numbers=$1
    shift
    exits 0 trireme run -n 1 --executors 1 --memory 96M --max-attempts 1 --speculate off --skip-bad-records \
        ./checks.so numbers -o out "$@"
    prints "$skipped_numbers" missing_numbers
}

case_each_bad_record_costs_three_new_executors() {
    skips_with_kernel '150\n250\n350\n' --split-size 200 <<'END'
static int setup(trm_task *task)
{
    static char *table;
    if (table)
        return 0;
    table = malloc(60 << 20);
    return system("echo x >>loads");
}
static int check(int number) { return number % 100 == 50; }
END
    prints '10\n' grep -c x loads
}

case_a_record_that_corrupts_a_later_length_is_no_leak() {
    skips_with_kernel '225\n' --split-size 1M <<'END'
static size_t lengths[4], count;
static int setup(trm_task *task) { return !memset(lengths, 0, sizeof lengths); }
static int check(int number)
{
    static char *table;
    if (!table)
        table = malloc(60 << 20);
    size_t *length = &lengths[count++ % 4];
    char *block = malloc(*length + 1);
    *block = 1;
    free(block);
    *length = number == 225 ? 1 << 30 : 0;
    return 0;
}
END
}

case_a_leak_is_noticed_although_the_failed_call_has_closed_many_files() {
    # shellcheck disable=SC3045 # dash and bash have this option
    ulimit -n 256
    skips_with_kernel '' --split-size 200 <<'END'
#include <unistd.h>
static int setup(trm_task *task) { return 0; }
static int check(int number)
{
    int files[30], count = 0;
    while (count < 30 && (files[count] = dup(0)) >= 0)
        count++;
    for (int i = 1; i < count; i++)
        close(files[i]);
    return count < 30;
}
END
}

run_cases
