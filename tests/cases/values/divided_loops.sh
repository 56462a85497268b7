#!/bin/sh
# After a loss, the survivors divide the dead rank's part of a costly loop, and the result keeps its last bits.
# shellcheck disable=SC2086,SC2016
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# In each round, a map of a fixed data set and a reduce both emit doubles that are summed. The third round waits
# for the file `open`. Every call of the kernel is a line in `calls`.
cd "$work" || exit
compile_kernel spread <<'END'
#include <unistd.h>
#define KEYS 60
TRM_PARAM(uint64_t, turn, 0, "set by the driver");
TRM_PARAM(const char *, how, "", "a variation");
static bool is(const char *name) { return !strcmp(how, name); }
static double costly(trm_task *task, const char *kind, uint64_t key)
{
    for (; turn == 3 && access("open", F_OK); usleep(10000))
        fclose(fopen("waits", "w"));
    FILE *calls = fopen("calls", "a");
    fprintf(calls, "%lu %s %lu %lu %d\n", turn, kind, task->index, key, getpid());
    fclose(calls);
    usleep(3000);
    trm_add(task, 0, 1.0 / (key + 3));
    return 1.0 / (key + turn + task->index + task->count) * (key % 3 ? 1 : 1e9);
}
static int create(trm_task *task, const trm_record *none)
{
    for (uint64_t key = task->index; key < KEYS; key += task->count)
        trm_emit_f64(task, &key, 8, key);
    return 0;
}
static int push(trm_task *task, const trm_record *pair)
{
    uint64_t key = *(const uint64_t *)pair->key;
    double amount = costly(task, "map", key);
    for (uint64_t to = key % 7; to < KEYS; to += 7)
        if (is("vector") && key > KEYS / 2)
            *trm_vector_f64(task, &to, 8, 1) += amount;
        else
            trm_emit_f64(task, &to, 8, amount);
    return 0;
}
static double through_file(trm_task *task, double number)
{
    char name[32];
    sprintf(name, "scratch-%lu", task->index);
    FILE *file = fopen(name, "w+");
    fwrite(&number, 8, 1, file), fflush(file), usleep(2000), rewind(file);
    return fread(&number, 8, 1, file), fclose(file), remove(name), number;
}
static uint64_t keys_so_far;
static int clear(trm_task *task) { return keys_so_far = 0; }
static int pull(trm_task *task, const void *at, size_t len, trm_records *values)
{
    static uint64_t last_task;
    uint64_t key = *(const uint64_t *)at;
    if (is("state") && last_task != turn * task->count + task->index)
        last_task = turn * task->count + task->index, keys_so_far = 0;
    double sum = costly(task, "reduce", key) + (is("setup") || is("state") ? keys_so_far++ : 0);
    for (const trm_record *one; (one = trm_next(values));)
        sum += *(const double *)one->value / 3;
    if (is("file") && turn > 3)
        sum = through_file(task, sum);
    for (uint64_t i = 0; i < (is("large") ? 9000 : 5); i++)
        trm_emit_f64(task, &(uint64_t){(key + i) % KEYS}, 8, sum / (is("large") ? 9000 : 5));
    return 0;
}
#define STEP .key = "u", .reduce = pull, .totals = {"work"}, .out = {{.to = "state", .value = "f"}}, \
    .in = {{.from = "fixed", .map = push, .value = "f", .fold = trm_sum}, {.from = "state", .fold = trm_sum}}
TRM_JOB(fix, .key = "u", .dense = true, .in = {{.input = TRM_NONE, .map = create, .value = "f"}}, .out = {{.to = "fixed"}});
TRM_JOB(start, .key = "u", .in = {{.input = TRM_NONE, .map = create, .value = "f"}}, .out = {{.to = "state"}});
TRM_JOB(step, STEP, .stateless = true);
TRM_JOB(counting, STEP, .stateless = true, .setup = clear);
TRM_JOB(undeclared, STEP);
static int spread(trm_driver *driver)
{
    turn = 0;
    trm_run(driver, &fix);
    trm_run(driver, &start);
    for (turn = 1; turn <= 8; turn++) {
        const trm_job *job = is("setup") ? &counting : is("state") ? &undeclared : &step;
        trm_run(driver, job);
        printf("%a\n", trm_total(driver, job, 0));
    }
    trm_records *state = trm_read(driver, "state");
    for (const trm_record *one; (one = trm_next(state));)
        printf("%a\n", *(const double *)one->value);
    return 0;
}
TRM_DRIVER(spread, "spreads doubles among keys");
END
cd "$OLDPWD" || exit

# start COMMAND…: returns when the third round waits.
start() {
    rm -f open waits calls
    "$@" 2>"$work/err" &
    job=$!
    await 'the third round waits' test -e waits || wrong "$why"
    await 'the events are written' grep -qs '"call":4' out/.trireme/events.jsonl || wrong "$why"
}

finish_job() {
    : >open
    wait "$job" || wrong "status $?"
}

kill_rank() { kill -9 "$(jq "select(.event == \"rank_ready\" and .rank == $1).pid" out/.trireme/events.jsonl | head -n 1)"; }

# lose HOW RANKS VICTIM…: runs the loop without a loss and with one, which must give the same bytes.
lose() {
    spread="trireme run $work/spread.so -p how=$1 -n $2 --executors 1 --bind none --tasks 2 --speculate off"
    spread="$spread --unwatched=calls --unwatched=open --unwatched=waits"
    shift 2
    : >open
    exits 0 $spread -o undisturbed
    start $spread -o out
    for victim; do kill_rank "$victim"; done
    finish_job
    [ "$(wc -l <out/part-00000)" = 68 ] || wrong 'the result is not whole'
    cmp undisturbed/part-00000 out/part-00000
}

# last_round KIND PARTITION: prints the calls of the kernel, and the number of processes that made them.
last_round() {
    awk -v kind="$1" -v partition="$2" '$1 == 8 && $2 == kind && $3 == partition { calls++; processes += !seen[$5]++ }
        END { print calls, processes }' calls
}

is_divided() {
    set -- "$1" "$(last_round "$1" "$2")" "$3"
    [ "${2% *}" = "$3" ] || wrong "the $1 was called ${2% *} times"
    [ "${2#* }" -gt 1 ] || wrong "one process has done all of the $1"
}

case_survivors_divide_a_lost_partition() {
    lose plain 4 2
    says 'divide the work of the lost partitions'
    is_divided map 2 15
    is_divided reduce 2 15
    prints '15 1\n' last_round reduce 1
}

case_two_losses_are_divided_apart() {
    lose plain 6 0 4
    is_divided map 0 10
    is_divided reduce 0 10
    is_divided reduce 4 10
}

case_notes_may_be_larger_than_a_block() {
    lose large 4 3
    is_divided reduce 3 15
}

case_a_job_with_a_setup_is_not_divided() {
    lose setup 4 2
    prints '15 1\n' last_round reduce 2
}

case_a_job_may_keep_state_unless_it_says_otherwise() {
    lose state 4 2
    prints '15 1\n' last_round reduce 2
}

case_a_map_that_takes_a_vector_is_computed_whole() {
    lose vector 4 2
    is_divided reduce 2 15
}

case_shares_write_no_file() {
    lose file 4 2
    prints '15 1\n' last_round reduce 2
}

case_a_divided_loop_resumes() {
    spread="trireme run $work/spread.so -n 4 --executors 1 --bind none --tasks 2"
    spread="$spread --unwatched=calls --unwatched=open --unwatched=waits"
    : >open
    exits 0 $spread -o undisturbed
    start $spread -o out
    kill_rank 2
    : >open
    await 'a divided round begins' grep -q '^6 reduce' calls || wrong "$why"
    kill -TERM "$job" || :
    wait "$job" || :
    exits 0 $spread -o out
    cmp undisturbed/part-00000 out/part-00000
}

run_cases
