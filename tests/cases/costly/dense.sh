#!/bin/sh
# Jobs whose keys number things from 0 up.
# shellcheck disable=SC2016,SC2086
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# Prints the rows of a data set's matrix that are not at their key, and the most keys in one partition.
numbered() { # FIELDS of the job that writes it
    compile_kernel numbered <<END
TRM_PARAM(uint64_t, keys, 12, "how many");
TRM_PARAM(uint64_t, extra, 0, "one more key");
static uint64_t seen;
static int create(trm_task *task, const trm_record *none)
{
    for (uint64_t key = 0; key < keys; key++)
        trm_emit_f64(task, &key, sizeof key, key);
    if (extra)
        trm_emit_f64(task, &extra, sizeof extra, 0);
    return 0;
}
static int begin(trm_task *task) { return seen = 0; }
static int check(trm_task *task, const trm_record *pair)
{
    uint64_t key = *(uint64_t *)pair->key;
    trm_emit_u64(task, "misplaced", 9, trm_side_matrix(task, "things")->at[key] != key);
    trm_emit_u64(task, "uneven", 6, ++seen > keys / task->count);
    return 0;
}
TRM_JOB(start, .key = "u", .in = {{.input = TRM_NONE, .map = create, .value = "f"}}, .out = {{.to = "things"}}, $1);
TRM_JOB(look, .side = {"things"}, .in = {{.from = "things", .setup = begin, .map = check, .value = "u", .fold = trm_max}});
END
}

case_keys_are_dealt_evenly_and_rows_follow_them() {
    numbered '.dense = true'
    for keys in 12 1200000; do
        prints_sorted 'misplaced\t0\nuneven\t0\n' trireme run ./numbered.so -p keys=$keys --partitions 6 --executors 1 --memory 128M -o -
    done
    exits 0 trireme test ./numbered.so
    never_says warning
}

case_a_gap_or_a_repeated_key_is_an_error() {
    numbered '.dense = true'
    exits 1 trireme run ./numbered.so -p extra=13 -o -
    says 'lacks the key 12'
    exits 1 trireme run ./numbered.so -p extra=3 -o -
    says 'has the key 3 twice'
}

case_the_test_warns_of_rows_in_hash_order() {
    numbered ''
    prints 'misplaced\t0\nuneven\t0\n' trireme test ./numbered.so
    says 'warning: the result depends on the partitions.*\.dense'
}

run_cases
