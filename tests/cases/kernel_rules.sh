#!/bin/sh
# Kernels that follow the manual are right, and the usual mistakes get a warning.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

case_a_warning_of_many_tasks_is_shown_once_and_explained() {
    compile_kernel k <<'END'
static int map(trm_task *task, const trm_record *line)
{
    trm_warning(task, "odd line %s", line->data);
    if (!strcmp(line->data, "99"))
        trm_warning(task, "the last one");
    return 0;
}
TRM_JOB(k, .in = {{.map = map}});
END
    seq 99 >in
    for command in 'run -n 2 -o out' test; do
        exits 0 trireme $command --split-size 20 ./k.so in
        says 'warning: the last one .kernel.$'
        [ "$(grep -c 'warning: odd line [0-9]' "$work/err")" = 1 ]
    done
    trireme explain out | grep -q 'Warning: the last one'
}

case_a_header_leaves_the_result_of_trm_join_alone() {
    compile_kernel k <<'END'
static int map(trm_task *task, const trm_record *line)
{
    trm_field row = trm_join(task, trm_fields(task, line)->field, 2);
    trm_emit_record(task, row.data, row.len);
    trm_emit_record(task, row.data, row.len);
    return 0;
}
static const char *header(trm_task *task) { return trm_join(task, trm_columns(task, 0)->field, 2).data; }
TRM_JOB(k, .in = {{.map = map, .input = TRM_CSV, .fields = "1,2"}}, .out = {{.format = TRM_RECORDS, .header = header}});
END
    printf 'town,price,n\nOslo,12345,1\n' >in
    prints 'town,price\nOslo,12345\nOslo,12345\n' trireme run ./k.so --header in -o -
}

case_a_header_may_use_the_buffer_of_the_first_pair() {
    compile_kernel k <<'END'
static char text[64];
static int map(trm_task *task, const trm_record *none) { trm_emit(task, strcpy(text, "abcd"), 2, text + 2, 2); return 0; }
static const char *header(trm_task *task) { return strcpy(text, "names"); }
TRM_JOB(k, .in = {{.map = map, .input = TRM_NONE}}, .out = {{.header = header}});
END
    prints 'names\nab\tcd\n' trireme run ./k.so -o -
}

case_the_padding_follows_a_large_value_of_a_data_set() {
    compile_kernel k <<'END'
static char value[200000];
static int make(trm_task *task, const trm_record *none) { trm_emit(task, "k", 1, value, sizeof value); return 0; }
static int look(trm_task *task, const trm_record *pair)
{
    (void)((volatile char *)pair->data)[pair->len + TRM_PAD_BYTES - 1];
    trm_emitf(task, "k", 1, "%zu", pair->len);
    return 0;
}
TRM_JOB(first, .in = {{.map = make, .input = TRM_NONE}}, .out = {{.to = "values"}});
TRM_JOB(second, .in = {{.from = "values", .map = look}});
END
    prints 'k\t200000\n' trireme run ./k.so -o -
}

# histogram DECLARATIONS: compiles k.so, and writes its input.
histogram() {
    seq 100 >in
    compile_kernel k <<END
static uint64_t bins[2];
static int clear(trm_task *task) { memset(bins, 0, sizeof bins); return 0; }
static int map(trm_task *task, const trm_record *line) { bins[atoi(line->data) % 2]++; return 0; }
static int emit(trm_task *task) { for (uint64_t b = 0; b < 2; b++) trm_emit_u64(task, &b, 8, bins[b]); return 0; }
static int copy(trm_task *task, const trm_record *line) { trm_emitf(task, line->data, line->len, "%s", line->data); return 0; }
#define SUMS .map = map, .value = "u", .fold = trm_sum
#define HOOKS .setup = clear, .cleanup = emit
$1
END
}

case_the_setup_and_cleanup_of_a_source_run_only_in_its_maps() {
    histogram 'TRM_JOB(k, .key = "u", .in = {{SUMS, HOOKS}});'
    for command in 'run -o -' 'run --skip-bad-records -o -' test; do
        prints_sorted '0\t50\n1\t50\n' trireme $command --split-size 40 ./k.so in
        never_says warning
    done
    histogram 'TRM_JOB(a, .in = {{.map = copy}}, .out = {{.to = "d"}}); TRM_JOB(k, .key = "u", .in = {{.from = "d", SUMS, HOOKS}});'
    prints_sorted '0\t50\n1\t50\n' trireme run --partitions 5 ./k.so in -o -
}

case_a_source_without_a_map_has_no_cleanup() {
    histogram 'TRM_JOB(a, .in = {{.map = copy}}, .out = {{.to = "d"}}); TRM_JOB(k, .in = {{.from = "d", HOOKS}});'
    exits 3 trireme test ./k.so in
    says 'would never run'
}

case_a_cleanup_that_emits_without_a_reduce_is_refused() {
    histogram 'TRM_JOB(k, .key = "u", HOOKS, .in = {{SUMS}});'
    for command in 'run -o -' test; do
        exits 3 trireme $command ./k.so in
        says "job 'k' has no reduce, but its cleanup"
    done
    histogram 'TRM_JOB(k, .key = "u", HOOKS, .in = {{SUMS}}, .out = {{.to = "d"}}); TRM_JOB(b, .in = {{.from = "d"}});'
    exits 3 trireme test ./k.so in
    says "job 'k' has no reduce, but its cleanup"
}

# emits STATUS DEFINITION ROW [FORMAT]: runs a job that emits the variable x as its value.
emits() {
    compile_kernel k <<END
static $2;
static int map(trm_task *task, const trm_record *none) { trm_emit(task, "k", 1, &x, sizeof x); return 0; }
TRM_JOB(k, .in = {{.map = map, .input = TRM_NONE, .value = "$3"}}, .out = {{.format = ${4:-0}}});
END
    exits "$1" trireme test ./k.so
}

case_binary_bytes_in_text_are_refused() {
    for definition in 'int x = 7' 'double x = 0.1' 'double x = 1.0 / 3' 'double x[] = {2.5, -1}'; do
        emits 3 "$definition" s
        says 'binary bytes as text, in a value'
    done
    exits 3 trireme run ./k.so -o -
    says 'binary bytes as text'
}

case_text_and_binary_outputs_get_no_warning() {
    emits 0 'int x = 7' s TRM_RAW
    never_says warning
    for text in 'na\303\257ve A' 'stra\337e a' '\033[1m\tabc'; do
        emits 0 "char x[8] = \"$text\"" s
        never_says warning
    done
}

case_an_integer_in_the_place_of_a_double_is_refused() {
    emits 3 'struct { uint64_t n; double sum; } x = {100, 2.5}' fu
    says 'number 1 of a value: if that is the integer 100,'
}

case_a_wrong_length_names_the_row() {
    emits 1 'float x[3]' 2fs
    says 'value of 12 bytes .* row "2fs" of at least 16 bytes'
}

case_a_parameter_of_another_type_names_the_types() {
    echo 'TRM_PARAM(int, n, 0, "");' >source
    exits 1 compile_kernel k <source
    says 'TRM_PARAM takes uint64_t'
}

# adder DECLARATIONS: a driver that prints the sum of its input twice, and then 5,000 lines.
adder() {
    seq 100 >in
    { printf '5050\n5050\n' && seq 5000; } >expected
    compile_kernel k <<END
static int map(trm_task *task, const trm_record *line)
{
    trm_add(task, 0, atoi(line->data));
    trm_emit_u64(task, "", 0, atoi(line->data));
    return 0;
}
TRM_JOB(add, .in = {{.map = map, .value = "u", .fold = trm_sum}}, .out = {{.to = "sums"}}, .totals = {"sum"});
$1
static int drive(trm_driver *driver)
{
    trm_run(driver, &add);
    printf("%g\n", trm_total(driver, &add, 0));
    fprintf(stderr, "progress\n");
    trm_run(driver, &add);
    printf("%d\n", *(int *)trm_next(trm_read(driver, "sums"))->value);
    for (int i = 1; i <= 5000; i++)
        printf("%d\n", i);
    return 0;
}
TRM_DRIVER(drive, "");
END
}

case_what_a_driver_prints_is_its_result() {
    adder ''
    exits 0 trireme run -q -n 3 ./k.so in -o out
    cmp out/part-00000 expected
    exits 0 trireme run ./k.so in -o out
    says 'done already'
    trireme run -q --gzip ./k.so in -o - | gzip -d | cmp - expected
    exits 0 trireme test ./k.so in
    cmp "$work/stdout" expected
}

case_a_driver_without_any_result_fails() {
    adder '#define printf(...)'
    exits 1 trireme run ./k.so in -o out
    says 'has printed no result'
}

case_a_driver_need_not_run_its_job_that_writes_files() {
    adder 'TRM_JOB(show, .in = {{.from = "sums"}}, .out = {{.file = "shown"}});'
    exits 0 trireme run ./k.so in -o out
    prints_sorted '_SUCCESS\npart-00000\n' ls out
    cmp out/part-00000 expected
}

case_skipping_every_record_is_a_failure() {
    printf 'k\tmany\n' >in
    exits 1 trireme run --skip-bad-records top -p field=2 in -o out
    says 'every record has failed'
    [ ! -e out/_SUCCESS ] || wrong 'it is published'
}

run_cases
