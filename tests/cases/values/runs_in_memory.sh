#!/bin/sh
# Cheap runs stay in their rank's memory and large parts bypass the cache, and no promise gets weaker for it.
# shellcheck disable=SC2086,SC2016,SC2046
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# Each map emits 16 MB. The reduces note when they begin, and wait for the file `open`.
cd "$work" || exit
compile_kernel bulk <<'END'
#include <time.h>
#include <unistd.h>
TRM_PARAM(uint64_t, pairs, 4000, "of a map");
TRM_PARAM(double, cost, 0, "seconds of CPU time in a map");
TRM_PARAM(uint64_t, grows, 0, "MiB that a reduce takes");
static int map(trm_task *task, const trm_record *none)
{
    static uint64_t value[512];
    for (clock_t began = clock(); clock() - began < cost * CLOCKS_PER_SEC;)
        continue;
    for (uint64_t i = 0; i < pairs; i++) {
        value[0] = value[511] = task->index * pairs + i;
        trm_emit(task, &(uint64_t){value[0] * 7919 % 1009}, 8, value, sizeof value);
    }
    return 0;
}
static int begin(trm_task *task)
{
    static char *volatile held;
    if (!task->reducing)
        return 0;
    if (grows && !held)
        held = memset(malloc(grows << 20), 1, grows << 20);
    for (; access("open", F_OK); usleep(10000))
        fclose(fopen("waits", "w"));
    return 0;
}
static int add(trm_task *task, const void *key, size_t len, trm_records *values)
{
    uint64_t sum = 0;
    for (const trm_record *one; (one = trm_next(values));)
        sum += ((const uint64_t *)one->value)[0] + ((const uint64_t *)one->value)[511];
    trm_emit_u64(task, key, len, sum);
    return 0;
}
TRM_JOB(bulk, .key = "u", .in = {{.input = TRM_NONE, .map = map}}, .setup = begin, .reduce = add,
        .out = {{.key = "u", .value = "u"}});
END
cd "$OLDPWD" || exit
bulk="trireme run $work/bulk.so --tasks 6 --same-process --unwatched --compress none --scratch scratch -o out"

needs_pool() {
    [ "$sanitized" = 0 ] || skip_case 'a sanitizer makes every map costly'
    grep -qs '\[always\]\|\[madvise\]' /sys/kernel/mm/transparent_hugepage/enabled || skip_case 'there are no huge pages'
}

# Starts the job, and returns when its maps are done.
begin() {
    needs_pool
    "$@" 2>"$work/err" &
    job=$!
    await 'a reduce waits' test -e waits || wrong "$why"
    await 'the maps are committed' has_run_maps -ge 6 || wrong "$why"
}

has_run_maps() { test "$(grep -s '"event":"task","stage":"map"' out/.trireme/events.jsonl | wc -l)" "$@"; }
maps_were() { has_run_maps "$@" || wrong "the maps have not run $* times"; }
runs_in_memory() { find scratch -name '*.run' -perm -1000; }
# On a busy machine every map may be costly, so that no run is in memory.
rank_of_a_run() { { runs_in_memory && find scratch -name '*.run'; } | sed 's|/runs/.*|/pool|;q' | xargs readlink | cut -d / -f 3; }

# has_sum PAIRS: each number below PAIRS was added twice.
has_sum() { prints "$(($1 * ($1 - 1)))\n" awk '{ sum += $2 } END { printf "%.0f\n", sum }' out/part-*; }

ends_right() {
    : >open
    wait "$job" || wrong "status $?"
    has_sum 24000
}

resumes_right() {
    wait "$job" 2>/dev/null || :
    no_process_left || wrong "$why"
    : >open
    exits 0 $bulk "$@"
    has_sum "${pairs:-24000}"
}

case_a_clean_stop_keeps_the_runs() {
    begin $bulk --checkpoints off
    exits 0 test -n "$(runs_in_memory)"
    kill "$job"
    resumes_right --checkpoints off
    maps_were -eq 6
}

case_a_killed_launch_repeats_its_cheap_maps() {
    begin $bulk --checkpoints off
    exits 0 test -n "$(runs_in_memory)"
    kill -9 $(tree_of "$job") || : # some die with their parents first
    resumes_right --checkpoints off
    maps_were -le 12
}

case_a_killed_launch_keeps_its_costly_maps() {
    begin $bulk --checkpoints off -p cost=0.1
    prints '' runs_in_memory
    kill -9 $(tree_of "$job") || : # some die with their parents first
    resumes_right --checkpoints off -p cost=0.1
    maps_were -eq 6
}

case_a_costly_run_that_is_mostly_its_index_is_not_in_memory() {
    begin $bulk -p cost=0.1 -p pairs=30 --partitions 512
    prints '' runs_in_memory
    : >open
    wait "$job"
}

case_the_death_of_a_rank_repeats_each_map_at_most_once() {
    begin $bulk -n 3 --partitions 6 --checkpoints off
    kill -9 "$(rank_of_a_run)"
    ends_right
    maps_were -le 12
}

case_a_checkpoint_has_what_was_in_memory() {
    bulk="$bulk -p pairs=500" pairs=3000
    begin $bulk
    exits 0 test -n "$(runs_in_memory)"
    kill "$job"
    wait "$job" || :
    rm -r scratch
    resumes_right
    maps_were -eq 6
}

is_small() { [ "$(awk '/^RssAnon/ { print $2 }' "/proc/$1/status")" -lt 50000 ]; }

case_the_runs_give_way_to_a_kernel_that_grows() {
    begin $bulk --executors 1 --partitions 1 --memory 512M -p grows=400
    await 'the rank has given its memory back' is_small "$(rank_of_a_run)" || wrong "$why"
    ends_right
    maps_were -eq 6
}

case_data_may_be_ten_times_the_memory() {
    : >open
    exits 0 $bulk --executors 1 --memory 96M -p pairs=40000
    has_sum 240000
}

case_files_serve_where_the_memory_is_out_of_reach() {
    strace -o /dev/null true 2>/dev/null || skip_case 'strace does not work here'
    : >open
    exits 0 strace -f --seccomp-bpf -o trace -e trace=process_vm_readv,process_vm_writev \
        -e inject=process_vm_readv,process_vm_writev:error=EPERM $bulk
    has_sum 24000
    maps_were -eq 6
}

# draw SEED WHAT CHOICE…
draw() {
    drawn=$(($(echo "$1 $2" | cksum | cut -d ' ' -f 1) % ($# - 2)))
    shift $((2 + drawn))
    echo "$1"
}

pid_of_rank() { jq -r "select(.event == \"rank_ready\" and .rank == $1).pid" out/.trireme/events.jsonl | grep .; }

# The seed draws the link, the memory, the victim and its moment. With 64M, a rank has no room for all its runs.
lose_a_rank_on_a_slow_link() {
    mbit=$(draw "$1" link 200 400 2000 20000) memory=$(draw "$1" memory 64M 64M 512M)
    victim=$(draw "$1" victim 0 1 2 3) maps=$(draw "$1" moment 1 4 8 12 12)
    echo "seed $1: $mbit Mbit/s, --memory $memory, rank $victim dies after $maps maps"
    rm -rf out open waits
    CLUSTER_MBIT=$mbit "$on_cluster" trireme run "$work/bulk.so" --tasks 12 --same-process --unwatched --memory "$memory" \
        --compress "$(draw "$1" codec none none zlib)" --executors 1 -o out 2>"$work/err" &
    job=$!
    await 'the moment has come' has_run_maps -ge "$maps" || wrong "$why"
    await 'the victim is known' pid_of_rank "$victim" || wrong "$why"
    kill -9 "$(pid_of_rank "$victim")"
    : >open
    wait "$job" || wrong "status $?"
    has_sum 48000
    maps_were -le 24
}

case_seeded_deaths_with_spills_and_slow_links() {
    on_cluster=$srcdir/tests/support/on_cluster.sh
    "$on_cluster" true || skip_case 'this machine cannot make the hosts'
    launches=3
    [ -z "${TRM_TEST_FULL:-}" ] || launches=40
    for launch in $(seq $launches); do lose_a_rank_on_a_slow_link "${TRM_SAMPLE_SEED:-1}.$launch"; done
}

# on_fast_link CALL: the first of ranks 1 to 3 to make that call five times for an attachment dies there. All note
# such calls in `pieces`. The CPU clock stands still, so that no map counts as costly.
on_fast_link() {
    "$srcdir/tests/support/on_cluster.sh" true || skip_case 'this machine cannot make the hosts'
    needs_pool
    pkg-config --exists ompi-c || skip_case 'it needs the headers of Open MPI'
    ${CC:-cc} -shared -fPIC $(pkg-config --cflags ompi-c) -DFATAL="\"$1\"" -DLOG="\"$PWD/pieces\"" -x c - -o spy.so <<'END'
#include <mpi.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#pragma weak PMPI_Isend
#pragma weak PMPI_Irecv
#pragma weak PMPI_Comm_rank
static int note(const char *call, int bytes, int tag, MPI_Comm all, int result)
{
    static int count, rank;
    FILE *log = tag > 1 ? fopen(LOG, "a") : NULL;
    if (!log)
        return result;
    PMPI_Comm_rank(all, &rank);
    fprintf(log, "%s %d\n", call, bytes);
    fclose(log);
    return rank && !strcmp(call, FATAL) && ++count == 5 && !mkdir(LOG ".died", 0700) ? raise(SIGKILL) : result;
}
int getrusage(int who, struct rusage *out) { return *out = (struct rusage){.ru_utime = {1000}}, 0; }
int MPI_Isend(const void *at, int bytes, MPI_Datatype type, int to, int tag, MPI_Comm all, MPI_Request *out)
{
    return note("send", bytes, tag, all, PMPI_Isend(at, bytes, type, to, tag, all, out));
}
int MPI_Irecv(void *at, int bytes, MPI_Datatype type, int from, int tag, MPI_Comm all, MPI_Request *out)
{
    return note("receive", bytes, tag, all, PMPI_Irecv(at, bytes, type, from, tag, all, out));
}
END
    : >open
    exits 0 "$srcdir/tests/support/on_cluster.sh" mpirun -n 4 env LD_PRELOAD="$PWD/spy.so" trireme run "$work/bulk.so" \
        --tasks 8 -p pairs=12000 --same-process --unwatched --compress none --executors 1 -o out
    has_sum 96000
    exits 0 grep -q receive pieces
}

case_mpi_sends_from_the_pool_and_receives_into_it() {
    on_fast_link none
    maps_were -eq 8
    prints '0\n' awk '{ bytes += $1 == "send" ? $2 : -$2 } END { print bytes }' pieces
}

case_a_rank_dies_while_it_sends_from_its_pool() {
    on_fast_link send
    exits 0 test -d pieces.died
    maps_were -le 16
}

case_a_rank_dies_while_it_receives_into_its_pool() {
    on_fast_link receive
    exits 0 test -d pieces.died
    maps_were -le 16
}

# Sizes around the first byte past the cache, and around the end of the ring.
case_a_part_is_whole_whatever_its_size() {
    seq -f %063.0f 300000 >all
    for lines in 32767 32768 32769 65536 294912 300000; do
        head -n $lines all >in
        exits 0 trireme run --executors 1 --partitions 1 sort in -o out --overwrite
        cmp in out/part-00000
    done
}

case_sorted_pairs_reach_a_raw_part_whatever_their_lengths() {
    compile_kernel lengths <<'END'
static int map(trm_task *task, const trm_record *line)
{
    for (int copies = 1 + (line->data[5] == '7'); copies--;)
        trm_emit(task, line->data, 6, line->data + 6, line->len - 6);
    return 0;
}
TRM_JOB(lengths, .in = {{.map = map}}, .sorted = true, .out = {{.format = TRM_RAW}});
END
    awk 'BEGIN { for (i = 0; i < 100000; i++) printf "%06d%0" 1 + i * 31 % (i % 50 ? 140 : 700) "d\n", i * 7919 % 100000, 0 }' >in
    exits 0 trireme run ./lengths.so in --partitions 1 -o out
    LC_ALL=C sort in | awk '{ for (n = substr($0, 6, 1) == 7; n >= 0; n--) printf "%s", $0 }' | cmp - out/part-00000
}

run_cases
