#!/bin/sh
# How much memory a kernel may hold, and what `ulimit` does to a job.
# shellcheck disable=SC3045 # dash and bash have these options of ulimit
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"
# shellcheck source=tests/cases/arrays/array_files.sh
. "$srcdir/tests/cases/arrays/array_files.sh"

${CC:-cc} -O1 -fPIC -shared -I"$srcdir/jobs" "$srcdir/tests/cases/values/memory_holder.c" -o "$work/holder.so"
input=$work/line
echo >"$input"

needs_limits() { [ "$sanitized" = 0 ] || skip_case 'a sanitizer needs unlimited memory'; }

# sums_to SUM OPTION…: runs memory_holder.c on one executor, whose share is seven eighths of --memory.
sums_to() {
    sum=$1
    shift
    exits 0 trireme run -n 1 --executors 1 --max-attempts 1 "$work/holder.so" "$input" -o out --overwrite "$@"
    prints "$sum\n" awk '{ sum += $NF } END { print sum + 0 }' out/part-* /dev/null
}

spills() { grep -o '"spills":[0-9]*' out/_SUCCESS | tr -dc 0-9; }

# 293M gives a share of 256 MiB, of which the arena takes its largest fraction.
case_a_kernel_may_hold_two_thirds_of_its_share() {
    needs_limits
    for when in before after reduce; do
        sums_to 3000000 --memory 293M -p hold=171M -p when=$when -p keys=3000000
    done
    sums_to 9000000 --memory 293M -p hold=171M -p how=pairs -p keys=9000000
    sums_to 20000 --memory 293M -p hold=171M -p how=vector -p keys=20000 -p width=1000
}

case_a_kernel_may_hold_two_thirds_with_a_file_format() {
    needs_limits
    input=a.npy
    { npy_header '|u1' '1,' && printf '\1'; } >$input
    sums_to 3000000 --memory 293M -p hold=$((171 + 64))M -p keys=3000000 # as if reading took all of its quarter
    sums_to 20000 --memory 293M -p hold=255M -p how=vector -p keys=20000 -p width=1000 # the limit is higher
}

case_spills_ignore_what_the_kernel_holds_and_small_differences_of_shares() {
    sums_to 2000000 --memory 75M -p keys=2000000
    first=$(spills)
    [ "$first" -gt 1 ]
    sums_to 2000000 --memory 140M -p keys=2000000 -p hold=70M
    [ "$(spills)" = "$first" ] || wrong "$(spills) spills, not $first"
}

case_a_fold_fills_its_buffer_before_it_spills() {
    sums_to 400000 --memory 75M -p keys=200000 -p passes=2
    [ "$(spills)" = 1 ] || wrong "$(spills) spills"
}

case_untouched_memory_does_not_count() {
    sums_to 1 --memory 16M -p reserve=1G
}

case_large_values_may_exceed_the_sort_buffer() {
    for how in vector emit pairs; do # 24 MiB, where it has 20
        sums_to 2 --memory 128M -p how=$how -p width=3M -p passes=2
    done
    sums_to 2 --memory 128M -p how=vector -p width=3M -p passes=2 -p sorted=true --partitions 2 --max-attempts 4
    never_says attempts_failed # a job outlives the failure of its samples
}

case_long_vectors_that_return_stop_being_spilled() {
    sums_to 300 --memory 128M -p how=vector -p width=128K -p keys=30 -p passes=10
    [ "$(spills)" -le 8 ] || wrong "$(spills) spills"
    exits 0 trireme run -n 1 --executors 1 --memory 128M "$work/holder.so" "$input" -o - \
        -p how=copy -p width=128K -p keys=30 -p passes=5
}

case_a_kernel_or_its_child_that_uses_too_much_is_killed() {
    needs_limits
    compile_kernel hog <<'END'
#include <unistd.h>
TRM_PARAM(bool, forks, false, "");
static int map(trm_task *task, const trm_record *line)
{
    static char table[100 << 20];
    if (!forks || fork() == 0)
        memset(table, 1, sizeof table);
    return pause();
}
TRM_JOB(hog, .in = {{.map = map}});
END
    for forks in false true; do
        exits 1 trireme run -n 1 --executors 1 --memory 32M --max-attempts 1 --task-timeout "$JOB_SECONDS" ./hog.so \
            -p forks=$forks "$input" -o -
        says 'killed at its memory limit of 28 MiB .raise --memory.* in map task 0'
    done
}

case_a_message_names_where_the_limit_comes_from() {
    needs_limits
    compile_kernel hog <<'END'
static int map(trm_task *task, const trm_record *line)
{
    for (char *more; (more = malloc(1 << 20));)
        memset(more, 1, 1 << 20);
    return 1;
}
TRM_JOB(hog, .in = {{.map = map}});
END
    exits 1 env SLURM_MEM_PER_NODE=100 trireme run --executors 1 --max-attempts 1 ./hog.so "$input" -o -
    says 'memory limit of [0-9]* MiB, a share of SLURM_MEM_PER_NODE=100'
}

# Takes the largest table that it gets, and fills it until it is killed if that exceeds the limit.
case_a_kernel_may_count_on_malloc_to_fail() {
    needs_limits
    compile_kernel modest <<'END'
#include <unistd.h>
TRM_PARAM(bool, gives_up, false, "");
static char *volatile table;
static size_t take_table(void)
{
    size_t bytes = 320 << 20;
    while (!(table = malloc(bytes)))
        bytes /= 2;
    memset(table, 1, bytes);
    if (bytes > 144 << 20)
        pause();
    free(table);
    return bytes;
}
__attribute__((constructor)) static void load(void)
{
    if (getenv("EARLY"))
        take_table();
}
static int map(trm_task *task, const trm_record *line)
{
    trm_emitf(task, "k", 1, "%zu", take_table() >> 20);
    return gives_up;
}
TRM_JOB(modest, .in = {{.map = map}});
END
    set -- trireme run -n 1 --executors 1 --memory 128M --max-attempts 1 --task-timeout "$JOB_SECONDS" ./modest.so "$input" -o -
    prints 'k\t80\n' "$@"
    says 'runs again .* --memory-overcommit off'
    prints 'k\t80\n' "$@" --memory-overcommit off
    never_says 'memory limit'
    prints 'k\t80\n' env EARLY=1 "$@"
    exits 1 "$@" -p gives-up
    says 'error: .*at its memory limit of 112 MiB .raise --memory'
}

# with_spikes STATUS OPTION…: one record in 100 takes memory. The limit is 144 MiB.
with_spikes() {
    needs_limits
    [ -f spike.so ] || compile_kernel spike <<'END'
#include <sys/mman.h>
TRM_PARAM(uint64_t, bytes, 145 << 20, "");
TRM_PARAM(bool, keeps, false, "");
static int map(trm_task *task, const trm_record *line)
{
    if (atoi(line->data) % 100 == 50) {
        char *block = mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
        memset(block, 1, bytes);
        if (!keeps)
            munmap(block, bytes);
    }
    trm_emit(task, "", 0, line->data, line->len);
    return 0;
}
TRM_JOB(spike, .in = {{.map = map}});
END
    seq "${records:-400}" >numbers
    ending=$1
    shift
    exits "$ending" trireme run -n 1 --executors 1 --memory 128M --max-attempts 1 --skip-bad-records ./spike.so \
        numbers -o out --overwrite "$@"
}

missing_numbers() { cat out/part-* numbers | tr -d '\t' | sort -n | uniq -u; }

case_exactly_the_records_that_exceed_the_memory_are_skipped() {
    for keeps in false true; do
        with_spikes 0 -p keeps=$keeps
        prints '50\n150\n250\n350\n' missing_numbers
    done
}

# One block fits into the share of 84 MiB, and two exceed the limit.
case_a_record_is_not_skipped_for_what_earlier_tasks_left_in_its_executor() {
    records=1200
    with_spikes 0 -p keeps=true -p bytes=64M --executors 2 --memory 192M --split-size 200
    prints '' missing_numbers
}

case_excess_memory_is_the_fault_of_the_input_only_if_its_module_took_it() {
    needs_limits
    compile_kernel format <<'END'
#include <trireme_format.h>
static const trm_variable variable = {.name = "n"};
static const trm_column column = {.name = "n", .type = TRM_COLUMN_I64, .i64 = (const int64_t[]){1}};
static char *volatile page;
static const char *open_file(void **file, const char *path, trm_contents *contents)
{
    *file = strstr(path, "large.pages");
    *contents = (trm_contents){.variable = &variable, .count = 1};
    return NULL;
}
static const char *choose(void *file, const trm_choice *choice, trm_batch *schema, uint64_t *pieces)
{
    *schema = (trm_batch){.column = &column, .count = 1};
    *pieces = 1;
    return NULL;
}
static const char *read_rows(void *is_large, uint64_t piece, bool begin, trm_batch *batch)
{
    while (is_large)
        memset(page = malloc(1 << 20), 1, 1 << 20);
    *batch = (trm_batch){.column = &column, .count = 1, .rows = begin};
    return NULL;
}
static void close_file(void *file) {}
TRM_FILE_FORMAT(.open = open_file, .choose = choose, .read = read_rows, .close = close_file);
END
    compile_kernel hog <<'END'
static char *volatile block;
static int map(trm_task *task, const trm_record *row)
{
    for (;;)
        memset(block = malloc(1 << 20), 1, 1 << 20);
}
TRM_JOB(hog, .in = {{.map = map}});
END
    echo | tee large.pages >small.pages
    set -- trireme run -n 1 --executors 1 --memory 32M --max-attempts 1 --file-format .pages=./format.so \
        ./hog.so -o -
    exits 3 "$@" large.pages
    says 'large.pages. cannot be read.*raise --memory'
    exits 1 "$@" small.pages
    says 'at its memory limit.* in map task 0'
}

case_shares_fit_the_limit_on_data() {
    needs_limits
    ulimit -d 300000
    echo a a | prints 'a\t2\n' trireme run wordcount - -o -
    sums_to 1 -p hold=171M
    sums_to 1 -p how=vector -p width=13M # the merge takes nearly all of the share
}

case_death_at_the_limit_on_file_size_names_it() {
    ulimit -f 40000
    exits 1 trireme run -n 1 --max-attempts 1 --compress none "$work/holder.so" "$input" -o out \
        -p how=pairs -p width=1M -p keys=6
    says 'file size limit of [24]0000 KiB .raise .ulimit -f'
}

run_cases
