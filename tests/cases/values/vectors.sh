#!/bin/sh
# Arrays as values: wide folds, rows of any length, and vectors that map updates in place.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# Makes bins.so, for lines of KEY LENGTH BIN.
compile_bins() {
    [ -e ../bins.so ] || compile_kernel ../bins <<'END'
TRM_PARAM(const char *, row, "*f", "");
TRM_PARAM(const char *, how, "sum", "");
static int map(trm_task *task, const trm_record *line)
{
    double key;
    size_t count, bin;
    sscanf(line->data, "%lf %zu %zu", &key, &count, &bin);
    if (*how == 'e')
        trm_emit_f64(task, &key, sizeof key, bin / 2.0);
    else if (*how == 'm')
        trm_vector_f64(task, &key, sizeof key, count)[bin] = 7;
    else
        trm_vector_f64(task, &key, sizeof key, count)[bin]++;
    return 0;
}
static int used(trm_task *task, const void *key, size_t key_len, trm_records *values)
{
    const trm_record *all = trm_next(values);
    const double *bin = all->value;
    for (size_t i = 0; i < all->len / 8; i++)
        if (bin[i])
            trm_emitf(task, key, key_len, "%zu %g", i, bin[i]);
    return 0;
}
static const char *configure(trm_job *job)
{
    job->in[0].value = row;
    job->in[0].fold = *how == 'n' ? NULL : *how == 'm' ? trm_min : trm_sum;
    job->reduce = *how == 'u' ? used : NULL;
    job->sorted = *how != 'u';
    return NULL;
}
TRM_JOB(bins, .key = "f", .in = {{.map = map}}, .configure = configure);
END
}

memory_asked_for() { sed -n 's/.*numbers needs \([0-9]*M\) of --memory.*/\1/p' "$work/err" | head -n 1; }
bins() { trireme run ../bins.so in -o - "$@"; }

case_random_vectors_equal_a_model_in_the_least_memory() {
    ${CC:-cc} -O1 -fPIC -shared -I"$srcdir/jobs" "$srcdir/tests/cases/values/vector_model.c" -o model.so
    seq 0 1 >in
    seeds='0 1 2 3 19'
    [ -z "${TRM_TEST_FULL:-}" ] || seeds=$(seq 0 39)
    for seed in $seeds; do
        prints 'same\n' trireme run ./model.so -p seed="$seed" in more=in --split-size 2 --memory 16M --partitions $((seed % 3 + 1)) -o -
    done
}

case_vectors_of_any_length_are_sorted_and_written() {
    compile_bins
    printf '2 3 0\n-0 1 0\n2 3 2\n0 1 0\n2 3 2\n' >in
    prints '0\t2\n2\t1\t0\t2\n' bins --split-size 6 --partitions 3
    never_says warning
    prints '0\t2\n2\t1\t0\t2\n' bins
    prints '0,7\n2,7,inf,7\n' bins -p how=min --format csv
    prints '0\t2\n2\t1\t0\t2\n' trireme test ../bins.so in
    prints '0\t0\n2\t2\n' bins -p how=emit -p row=f
}

case_misuse_is_named() {
    compile_bins
    printf '1 3 0\n1 4 0\n' >in
    exits 1 bins -p how=used
    says 'values of 3 and of 4 numbers'
    exits 1 bins -p how=used --split-size 6
    says 'key 1: .*values of 3 and of 4 numbers'
    exits 1 bins -p row=3f
    says 'vector of 4 numbers .* row "3f"'
    exits 1 bins -p row='*u'
    says "trm_vector_f64 .* other than 'f'"
    exits 1 bins -p how=none
    says 'source with a .fold'
    exits 1 bins -p how=emit -p row=u
    says 'trm_emit_f64 .* not "f"'
}

case_the_memory_that_a_message_asks_for_is_enough() {
    compile_bins
    count=1500000
    [ -z "${TRM_TEST_FULL:-}" ] || count=9000000 # more than --record-max
    printf "%s $count %s\n" 1 5 2 0 3 0 1 5 1 $((count - 1)) >in
    exits 1 bins -p how=used -p row=${count}f --memory 16M --executors 1
    prints "1\t5 2\n1\t$((count - 1)) 1\n2\t0 1\n3\t0 1\n" bins -p how=used -p row=${count}f --memory "$(memory_asked_for)" --executors 1 --partitions 1
}

case_a_driver_reads_a_vector_in_the_memory_that_was_asked_for() {
    compile_kernel last <<'END'
static int map(trm_task *task, const trm_record *none) { return !--trm_vector_i64(task, NULL, 0, 1000000)[999999]; }
TRM_JOB(fill, .key = "", .in = {{.input = TRM_NONE, .map = map, .value = "*i", .fold = trm_sum}}, .out = {{.to = "all"}});
static int last(trm_driver *driver)
{
    trm_run(driver, &fill);
    return printf("%d\n", (int)((int64_t *)trm_next(trm_read(driver, "all"))->value)[999999]) < 0;
}
TRM_DRIVER(last, "");
END
    exits 1 trireme run ./last.so --memory 16M --executors 1 -o -
    prints '-2\n' trireme run ./last.so --tasks 2 --memory "$(memory_asked_for)" --executors 1 -o -
}

case_a_map_merges_its_many_spills() {
    compile_bins
    awk 'BEGIN { for (i = 0; i < 140; i++) print i % 10, 70000, 69999 }' >in
    prints_sorted "$(seq -f '%g\t69999 14' 0 9)\n" bins -p how=used --memory 16M --executors 2
}

case_unit_tests_get_vectors_ranges_and_batches() {
    cat >unit.c <<'END'
#include <trireme_test.h>
static int map(trm_task *task, const trm_batch *batch)
{
    const trm_string *key = trm_column_text(task, batch->column);
    for (size_t i = 1; i < batch->count; i++)
        trm_vector_f64(task, key->data, key->len, 3)[i] = *trm_column_f64(task, &batch->column[i]);
    trm_emit_f64(task, "", 0, 0.5);
    trm_refuse_input(task, "no %d", (int)*trm_column_i64(task, &batch->column[1]));
}
int main(void)
{
    trm_test_source.fields = "3,1-2";
    trm_test_source.fold = trm_max;
    int result = trm_test_map_batch(map, "7\tNA\tk", 6);
    const double *all = trm_test.pairs[0].value, *one = trm_test.pairs[1].value;
    printf("%d %s: %s %g %g %g %g", result, trm_test.failure, (char *)trm_test.pairs[0].key, all[0], all[1], all[2], *one);
}
END
    ${CC:-cc} -Wall -Wextra -Werror -I"$srcdir/jobs" unit.c -o unit
    prints '-1 no 7: k -inf 7 nan 0.5' ./unit
}

case_no_count_is_lost_silently() {
    compile_kernel bins <<'END'
TRM_PARAM(uint64_t, width, 2, "bins");
static int map(trm_task *task, const trm_record *line)
{
    trm_vector_f64(task, "", 0, width)[line->len]++;
    return 0;
}
TRM_JOB(bins, .key = "", .in = {{.map = map, .value = "*f", .fold = trm_sum}}, .out = {{.format = TRM_RAW}});
END
    printf 'a\na\n' >in
    prints '\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0@' trireme run ./bins.so in -o -
    exits 1 trireme run ./bins.so -p width=1 in -o -
    says 'outside a vector'
    exits 1 trireme run ./bins.so -p width=3M --memory 64M --skip-bad-records in -o -
    says 'raise --memory'
}

run_cases
