#!/bin/sh
# Inputs that are cut into tasks of N records.
# shellcheck disable=SC2016,SC2086
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

cd "$work" || exit
compile_kernel tell <<'END'
#include <unistd.h>
TRM_PARAM(bool, ranked, false, "sorts");
TRM_PARAM(bool, table, false, "reads the first field");
static int map(trm_task *task, const trm_record *record)
{
    trm_field text = table ? trm_fields(task, record)->field[0] : (trm_field){record->data, record->len};
    FILE *calls = fopen("calls", "a");
    fprintf(calls, "%.*s\n", (int)text.len, text.data);
    fclose(calls);
    while (text.len == 4 && !memcmp(text.data, "long", 4) && access("open", F_OK))
        usleep(10000);
    trm_emit_u64(task, text.data, text.len, task->index);
    return 0;
}
static const char *configure(trm_job *job)
{
    job->sorted = ranked;
    job->in[0].fields = table ? "1" : NULL;
    return NULL;
}
TRM_JOB(tell, .in = {{.map = map, .value = "u", .task_records = 1}}, .configure = configure);
END
cd "$OLDPWD" || exit
tell="trireme run $work/tell.so"

case_the_pages_hold() {
    for page in kernels/costly.md ../examples/README.md#screen ../examples/README.md#ensemble; do follow_page $page; done
}

case_tasks_span_files_of_every_kind() {
    printf 'a\nb\nc' >f1
    : >f2
    printf 'd\ne\nf\ng\n' | gzip >f3.gz
    printf 'h\ni\n' >f4
    prints 'a\t0\nb\t0\nc\t1\nd\t1\ne\t2\nf\t2\ng\t3\nh\t3\ni\t4\n' $tell --task-records 2 f1 f2 f3.gz f4 -o -
    prints '' $tell f2 -o -
    prints 'h\t0\ni\t0\n' $tell --tasks 1 f4 -o -
    exits 2 $tell --tasks 2 --task-records 2 f4 -o -
    says 'leave out one'
}

case_a_compressed_file_gives_the_tasks_of_the_plain_one() {
    seq 200000 >plain
    gzip -k plain
    trireme run -q --task-records 7001 --map cksum plain -o - >wanted
    [ "$(wc -l <wanted)" = 29 ] || wrong 'there are not 29 tasks'
    prints "$(cat wanted)\n" trireme run --task-records 7001 --map cksum plain.gz -o -
}

case_headers_and_quoted_newlines_are_no_records() {
    printf '\357\273\277name,note\r\na,"two\r\nlines"\r\nb,x\r\n\r\nc,y\r\n' >in.csv
    iconv -f UTF-8 -t UTF-16LE in.csv >wide.csv
    for file in in.csv wide.csv; do
        prints 'a\t0\nb\t1\nc\t2\n' $tell -p table --records csv --header $file -o -
    done
}

case_records_of_other_forms_are_counted() {
    printf '>a\nA\n>b\nC\nC\n>c\nG\n>d\n' >in
    prints '2\n3\n2\n1\n' trireme run --task-records 1 --records 'begin:>' --map 'wc -l' in -o -
    prints '6\n2\n' trireme run --task-records 3 --records lines:2 --map 'wc -l' in -o -
    prints '8\n8\n4\n' trireme run --task-records 2 --records bytes:4 --map 'wc -c' in -o -
    printf 'a\n$$$$\nb\nb\n$$$$\nc\n$$$$\n' >sdf
    prints 'a\nb\nc\n' trireme run --task-records 1 --records 'end:$$$$\n' --map 'sed -n 1p' sdf -o -
}

case_many_tasks_share_their_parts_in_input_order() {
    seq 3000 >in
    exits 0 $tell -n 3 --executors 1 in --partitions 3 -o out
    cut -f 1 out/part-0000[012] | cmp - in
    [ "$(find out -type f | wc -l)" -lt 50 ] || wrong 'each task has left a file'
}

case_a_sorted_job_maps_each_record_once() {
    seq 299 -1 100 >in
    exits 0 $tell -p ranked --executors 4 --speculate off in -o out
    sort calls >once
    cut -f 1 out/part-* | cmp - once
}

case_no_record_waits_behind_a_long_one() {
    { seq 50 && echo long && seq 50; } >in
    $tell -n 2 --executors 1 --speculate off in -o out 2>"$work/err" &
    job=$!
    await 'all begin' sh -c '[ "$(cat calls 2>/dev/null | wc -l)" = 101 ]' || wrong "$why"
    : >open
    wait $job
}

case_idle_cores_get_advice_that_is_no_warning() {
    printf 'a\nlong\nb\n' >in
    $tell --tasks 1 --executors 4 --strict in -o out 2>"$work/err" &
    job=$!
    await 'advice' grep -qs 'only 1 of 4 executors .* --task-records 1' "$work/err" || wrong "$why"
    : >open
    wait $job
}

case_each_output_has_its_header_once() {
    compile_kernel two <<'END'
static const char *title(trm_task *task) { return "title"; }
static int map(trm_task *task, const trm_record *line)
{
    if (*line->data != '1')
        trm_emit_to(task, *line->data % 2, "", 0, line->data, line->len);
    return 0;
}
TRM_JOB(two, .key = "", .in = {{.map = map}}, .out = {{.file = "even", .header = title}, {.file = "odd", .header = title}});
END
    seq 5 >in
    exits 0 trireme run ./two.so --task-records 1 in -o out
    prints 'title\n2\n4\ntitle\n3\n5\n' sh -c 'cat out/even/part-* out/odd/part-*'
}

case_one_task_skips_any_number_of_records() {
    compile_kernel picky <<'END'
static int map(trm_task *task, const trm_record *line)
{
    if (line->len == 3)
        return trm_fail(task, "bad");
    trm_emit_u64(task, "", 0, 1);
    return 0;
}
TRM_JOB(picky, .key = "", .in = {{.map = map, .value = "u", .fold = trm_sum}});
END
    { seq 150 && seq 1000 1009; } >in
    exits 1 trireme run ./picky.so --skip-bad-records=30 in -o out
    says '30 records .* are skipped already'
    exits 0 trireme run ./picky.so --skip-bad-records=51 in -o out
    prints '109\n' sh -c 'cat out/part-*'
}

case_a_stack_overflow_is_named() {
    [ "$sanitized" = 0 ] || skip_case 'the sanitizer names it'
    compile_kernel deep <<'END'
static int map(trm_task *task, const trm_record *none)
{
    volatile char large[32 << 20];
    return large[0] = 0;
}
TRM_JOB(deep, .in = {{.input = TRM_NONE, .map = map}});
END
    exits 1 prlimit --stack=8388608 trireme run ./deep.so --max-attempts 1 -o out
    says 'a stack overflow beyond 8 MiB'
}

run_cases
