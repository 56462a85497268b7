#!/bin/sh
# What a loop keeps between its rounds: shared arrays, cached data sets, and its driver.
# shellcheck disable=SC2086
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# Each round multiplies the numbers of a data set by the round's number, which the driver has shared.
cd "$work" || exit
compile_kernel loop <<'END'
#include <sys/wait.h>
#include <unistd.h>
TRM_PARAM(const char *, how, "", "a variation");
TRM_PARAM(uint64_t, last, 12, "round");
TRM_PARAM(uint64_t, large, 3000, "numbers of an array that never changes");
TRM_PARAM(uint64_t, width, 1, "of the shortest values");
TRM_PARAM(double, base, 1, "set by the driver: each number of the data set");
#define IS(word) (strcmp(how, word) == 0)
static double turn, value[9000];
static int fill(trm_task *task, const trm_record *none)
{
    for (uint64_t key = 0; key < 9000; key++)
        value[key] = base;
    for (uint64_t key = 0; key < 9000; key++)
        trm_emit(task, &key, sizeof key, value, 8 * (width + 9 * (key >= 8990)));
    return 0;
}
static int begin(trm_task *task)
{
    const trm_matrix *fixed = trm_side_matrix(task, "fixed");
    turn = trm_side_matrix(task, "turn")->at[0];
    if (IS("remove") && turn == 4 && system("find scratch -name 'm*.run' -size +8k -print -delete >removed"))
        return 1;
    if (IS("fork") && !fork())
        _exit(0);
    while (IS("fork") && wait(NULL) > 0)
        continue;
    return fixed->rows != large || fixed->at[large - 1] != 7 || (turn == 10 && !access("closed", F_OK));
}
static int add_one(trm_task *task, const trm_record *pair)
{
    double *sum = trm_vector_f64(task, "", 0, 2);
    if (pair->data[pair->len] || (IS("fail") && turn == 5 && *(uint64_t *)pair->key == 4321))
        return trm_fail(task, "no");
    for (size_t i = 0; i < pair->len / 8; i++)
        sum[0] += ((double *)pair->value)[i] *= turn;
    sum[1] += (*(uint64_t *)pair->key)++;
    return 0;
}
static int add_many(trm_task *task, const trm_batch *batch)
{
    const trm_matrix *values = trm_batch_matrix(task);
    double *sum = trm_vector_f64(task, "", 0, 2);
    for (size_t i = 0; i < values->rows * values->columns; i++)
        sum[0] += values->at[i] * turn;
    for (size_t i = 0; i < batch->rows; i++)
        sum[1] += batch->column->u64[i];
    return 0;
}
#define STEP(...) .key = "", .out = {{.to = "sum"}}, .in = {{.from = "all", .setup = begin, .value = "2f", .fold = trm_sum, __VA_ARGS__}}
TRM_JOB(load, .key = "u", .in = {{.input = TRM_NONE, .map = fill, .value = "*f"}}, .out = {{.to = "all"}});
TRM_JOB(singly, STEP(.map = add_one));
TRM_JOB(blocks, STEP(.map_batch = add_many));
static int loop(trm_driver *driver)
{
    static double fixed[1 << 22];
    FILE *starts = fopen("starts", "a");
    fputs("start\n", starts);
    fclose(starts);
    fixed[large - 1] = 7;
    trm_run(driver, &load);
    trm_share(driver, IS("taken") ? "sum" : "fixed", fixed, large, 1);
    for (double round = 1; round <= last; round++) {
        if (IS("replace") && round == 6 && ++base)
            trm_run(driver, &load);
        trm_share(driver, "turn", (double[]){round, IS("random") && round == 9 ? getpid() : 0}, 1, 2);
        trm_run(driver, IS("blocks") ? &blocks : &singly);
        const double *sum = trm_next(trm_read(driver, "sum"))->value;
        if (sum[0] != round * base * (9000 * width + 90) || sum[1] != 4500 * 8999)
            return 1;
        fprintf(stderr, "round %g is right\n", round);
    }
    return puts("right") < 0;
}
TRM_DRIVER(loop, "adds up");
END
cd "$OLDPWD" || exit
loop="trireme run $work/loop.so --speculate off --unwatched=closed"

case_every_round_gets_its_arrays_and_the_unchanged_pairs() {
    for how in singly blocks replace; do
        prints 'right\n' $loop -n 2 --partitions 3 -p how=$how -o -
        prints 'right\n' trireme test "$work/loop.so" -p how=$how
    done
}

case_each_call_keeps_the_large_array_of_its_time() {
    compile_kernel calls <<'END'
static int first(trm_task *task, const trm_record *none) { return trm_emit(task, "k", 1, &(double){0}, 8), 0; }
static int append(trm_task *task, const trm_record *pair)
{
    double digits = 10 * *(double *)pair->value + trm_side_matrix(task, "digit")->at[2999];
    return trm_emit(task, "k", 1, &digits, 8), 0;
}
TRM_JOB(load, .key = "s", .in = {{.input = TRM_NONE, .map = first, .value = "f"}}, .out = {{.to = "all"}});
TRM_JOB(step, .key = "s", .in = {{.from = "all", .map = append, .value = "f"}}, .out = {{.to = "all"}});
TRM_JOB(show, .key = "s", .in = {{.from = "all", .map = append, .value = "f"}});
static int calls(trm_driver *driver)
{
    static double digit[3000];
    trm_run(driver, &load);
    while (++digit[2999] <= 5) {
        trm_share(driver, "digit", digit, 3000, 1);
        trm_run(driver, digit[2999] == 4 ? &show : &step);
    }
    return 0;
}
TRM_DRIVER(calls, "never waits");
END
    prints 'k\t1234\n' trireme run ./calls.so --executors 1 -o -
}

case_later_rounds_do_not_read_the_runs() {
    mkdir scratch
    exits 0 $loop --executors 1 --partitions 1 --scratch scratch --checkpoints off -p how=remove -o out
    [ -s removed ] || wrong 'there was no run'
    never_says 'lost|again|unreadable'
    prints '' find out -name 'side-*'
}

case_a_data_set_may_exceed_the_memory() {
    prints 'right\n' $loop --executors 1 --partitions 3 --memory 100M -p width=2500 -p last=4 -p how=blocks -o -
    never_says 'memory'
}

case_a_failure_in_a_cached_pair_names_its_key() {
    exits 1 $loop --executors 1 -p how=fail -o out
    says "data set 'all': key 4321: no"
}

case_a_driver_is_seldom_replayed_and_prints_each_line_once() {
    exits 0 $loop --executors 1 -p last=60 -o out
    [ "$(grep -c 'is right' "$work/err")" = 60 ] || wrong 'lines are missing or repeated'
    [ "$(wc -l <starts)" -le 12 ] || wrong "it began $(wc -l <starts) times"
}

case_an_unfinished_cursor_holds_little_more_than_a_partition() {
    [ "$sanitized" = 0 ] || skip_case 'a sanitizer takes memory of its own'
    compile_kernel peek <<'END'
#include <sys/resource.h>
static int fill(trm_task *task, const trm_record *none)
{
    for (uint64_t key = 0; key < 250; key++)
        trm_emit(task, &key, sizeof key, (char[4000]){0}, 4000);
    return 0;
}
TRM_JOB(load, .key = "u", .in = {{.input = TRM_NONE, .map = fill}}, .out = {{.to = "all"}});
static int peek(trm_driver *driver)
{
    struct rusage usage;
    trm_run(driver, &load);
    for (int i = 0; i < 200; i++)
        trm_next(trm_read(driver, "all"));
    getrusage(RUSAGE_SELF, &usage);
    return printf("%ld\n", usage.ru_maxrss >> 10) < 0;
}
TRM_DRIVER(peek, "prints its memory");
END
    exits 0 trireme run ./peek.so --executors 1 --partitions 32 -o -
    [ "$(cat "$work/stdout")" -lt 100 ] || wrong "the driver took $(cat "$work/stdout") MB"
}

case_a_kernel_may_wait_for_all_its_children() { prints 'right\n' $loop --executors 1 --task-timeout "$JOB_SECONDS" -p how=fork -o -; }

case_other_numbers_in_a_replay_are_refused() {
    exits 1 $loop -p how=random -p last=20 -o out
    says 'not deterministic: for its call number 10 it has shared other numbers'
}

case_a_new_launch_finds_the_arrays_or_their_damage() {
    : >closed
    exits 1 $loop --max-attempts 1 -o out
    rm closed
    file=$(find out -name 'side-0.*' -size +16k)
    cp "$file" sound
    printf x | dd of="$file" bs=1 seek=999 conv=notrunc 2>/dev/null
    exits 5 $loop --max-attempts 1 --relaunch 0 -o out
    says 'holds arrays of trm_share, is missing or damaged'
    cp sound "$file"
    exits 0 $loop -n 2 -o out
    holds out/part-00000 'right\n'
}

case_an_array_that_does_not_fit_names_the_memory() {
    exits 1 $loop --executors 1 --memory 64M -p large=4M -p last=1 -o -
    memory=$(grep -o -m 1 'need [0-9]*M of --memory' "$work/err" | cut -d ' ' -f 2)
    prints 'right\n' $loop --executors 1 --memory "$memory" -p large=4M -p last=1 -o -
    exits 1 $loop -p how=taken -o -
    says "'sum' is a data set or a side input"
}

case_a_loop_that_has_not_converged_fails_unless_its_limit_was_given() {
    printf '0\t1\n1\t0\n2\t0\n' >links
    for job in pagerank pagerank_blocked; do
        exits 1 trireme run $job links -p damping=0.99 -o $job
        says 'not converged in 100 rounds'
        [ ! -e $job/_SUCCESS ] || wrong 'it is published'
        exits 0 trireme run $job links -p damping=0.99 -p rounds=100 -o $job
        never_says 'round 50:'
    done
    printf '1\t1\n2\t3\n' >points
    exits 1 trireme run kmeans points -p k=1 -p precision=-1 -o centres
    says 'not converged in 100 rounds'
}

run_cases
