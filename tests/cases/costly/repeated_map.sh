#!/bin/sh
# No result mixes two versions of a repeated map, and an equal repeat costs its readers nothing.
# shellcheck disable=SC2086,SC2016
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# Each map puts samples into bins. Until the file `again` exists, the last job's reduces from 2 on wait. From then
# on, the maps draw the version that -p second names. The first version has 64 bins and 4,000 samples in all.
cd "$work" || exit
cat >bins.h <<'END'
#include <stdio.h>
#include <unistd.h>
TRM_PARAM(uint64_t, second, 2, "version of a repeat");
TRM_PARAM(uint64_t, bins, 64, "of a repeat");
TRM_PARAM(uint64_t, samples, 1000, "of a map, for each version");
enum { DRAWN, BINNED };
static int draw(trm_task *task, const trm_record *none)
{
    int is_repeat = !access("again", F_OK);
    for (uint64_t i = 0; i < samples * (is_repeat ? second : 1); i++) {
        uint64_t key = 1 + i % (is_repeat ? bins : 64);
        trm_emit_u64(task, &key, 8, 1);
    }
    trm_add(task, DRAWN, samples * (is_repeat ? second : 1));
    return 0;
}
static int pass(trm_task *task, const trm_record *pair)
{
    trm_emit(task, pair->key, pair->key_len, pair->data, pair->len);
    return 0;
}
static int add(trm_task *task, const void *key, size_t len, trm_records *values)
{
    uint64_t sum = 0;
    for (const trm_record *value; (value = trm_next(values));)
        sum += *(const uint64_t *)value->value;
    trm_add(task, BINNED, sum);
    trm_emit_u64(task, key, len, sum);
    return 0;
}
static int wait_and_add(trm_task *task, const void *key, size_t len, trm_records *values)
{
    for (; task->index >= 2 && access("again", F_OK); usleep(10000))
        fclose(fopen("waits", "w"));
    fclose(fopen(task->index < 2 && !access("again", F_OK) ? "repeated" : "/dev/null", "w"));
    return add(task, key, len, values);
}
#define DRAWS .key = "u", .in = {{.input = TRM_NONE, .map = draw, .value = "u"}}, .totals = {"drawn", "binned"}
#define WRITES .out = {{.key = "u", .value = "u"}}
#define KEEPS .out = {{.to = "counts", .key = "u", .value = "u"}}
#define LAST .key = "u", .in = {{.from = "counts", .map = pass, .value = "u"}}, .totals = {"unused", "written"}, WRITES
END
kernel() { cat bins.h - | compile_kernel "$1"; }
kernel one <<'END'
TRM_JOB(one, DRAWS, .reduce = wait_and_add, WRITES);
END
kernel two <<'END'
TRM_JOB(first, DRAWS, .reduce = add, KEEPS);
TRM_JOB(last, LAST, .reduce = wait_and_add);
END
kernel round <<'END'
TRM_JOB(first, DRAWS, .reduce = wait_and_add, KEEPS);
TRM_JOB(last, LAST, .reduce = add);
static int drive(trm_driver *driver)
{
    trm_run(driver, &first);
    if (trm_total(driver, &first, DRAWN) != trm_total(driver, &first, BINNED))
        return 1;
    trm_run(driver, &last);
    return 0;
}
TRM_DRIVER(drive, "checks the totals");
END
kernel loop <<'END'
TRM_PARAM(uint64_t, rounds, 0, "between the first and the last job");
TRM_JOB(first, DRAWS, .reduce = add, KEEPS);
TRM_JOB(step, .key = "u", .in = {{.from = "counts", .map = pass, .value = "u"}}, .totals = {"idle", "seen"}, .reduce = add, KEEPS);
TRM_JOB(last, LAST, .reduce = wait_and_add);
static int drive(trm_driver *driver)
{
    trm_run(driver, &first);
    trm_total(driver, &first, DRAWN);
    for (uint64_t i = 0; i < rounds; i++) {
        trm_run(driver, &step);
        trm_total(driver, &step, BINNED);
    }
    trm_run(driver, &last);
    return 0;
}
TRM_DRIVER(drive, "acts on the totals");
END
cd "$OLDPWD" || exit

# Stops the job while its third reduce waits, and loses all runs. $command resumes it.
interrupt() {
    rm -rf out again waits repeated
    command="trireme run $* --tasks 4 --partitions 4 --checkpoints off --same-process --unwatched --scratch scratch -o out"
    $command --executors 1 2>"$work/err" &
    job=$!
    await 'a reduce waits' test -e waits || wrong "$why"
    await 'two reduces are committed' has_two_reduces || wrong "$why"
    kill "$job"
    wait "$job" || :
    no_process_left || wrong "$why"
    rm -rf scratch
    : >again
}

has_two_reduces() { [ "$(grep -s '"event":"task","stage":"reduce"' out/.trireme/events.jsonl | wc -l)" -ge 2 ]; }

has_samples() {
    sum=$(cat out/part-* | awk '{ sum += $2 } END { print sum }')
    [ "$sum" = "$1" ] || wrong "the result has $sum of $1 samples"
    for total in ${2:-}; do
        grep -q "\"[a-z.]*$total\": *$1[,}]" out/_SUCCESS || wrong "the total $total is not $1: $(cat out/_SUCCESS)"
    done
}

case_the_readers_of_a_changed_map_run_again() {
    interrupt "$work/one.so" --strict -p samples=150000
    exits 0 $command --allow changed-map
    has_samples 1200000 'drawn binned'
    says 'map task [0-3] may have emitted other pairs.*run again'
}

case_published_parts_are_replaced_or_removed() {
    interrupt "$work/one.so" -p bins=1
    ls out/part-00000 out/part-00001 >/dev/null
    exits 0 $command -n 3
    has_samples 8000 'drawn binned'
    [ "$(cat out/part-* | wc -l)" = 1 ] || wrong 'a part of the first version is left'
}

case_an_equal_repeat_keeps_its_readers() {
    interrupt "$work/one.so" -p second=1
    exits 0 $command --executors 2 --memory 256M --compress none
    has_samples 4000 'drawn binned'
    [ ! -e repeated ] || wrong 'a finished reduce has run again'
}

# repeat_with_kept_files CONDITION: under which a version keeps its file.
repeat_with_kept_files() {
    { cat "$work/bins.h" && echo "#define KEEPS_FILE ($1)" && cat; } <<'END' | compile_kernel keeps
static int keep(trm_task *task)
{
    char name[32];
    int version = access("again", F_OK) ? 1 : 2;
    snprintf(name, sizeof name, "version%d", (int)task->index);
    FILE *file = fopen(name, "w");
    fprintf(file, "%d\n", version);
    fclose(file);
    trm_add(task, 2, version);
    if (KEEPS_FILE)
        trm_keep_file(task, name, name);
    return 0;
}
TRM_JOB(keeps, .key = "u", .in = {{.input = TRM_NONE, .map = draw, .value = "u", .cleanup = keep}},
        .totals = {"drawn", "binned", "versions"}, .reduce = wait_and_add, WRITES);
END
    interrupt ./keeps.so -p second=1
    exits 0 $command
    has_samples 4000 'drawn binned'
    grep -q '"versions": *8[,}]' out/_SUCCESS || wrong "the total is of other attempts: $(cat out/_SUCCESS)"
}

case_totals_follow_the_kept_files_of_a_repeat_with_equal_pairs() {
    repeat_with_kept_files true
    [ "$(cat out/_files/version* | xargs)" = '2 2 2 2' ] || wrong 'the kept files are not those of the repeats'
}

case_totals_follow_a_repeat_that_keeps_no_file() {
    repeat_with_kept_files 'version == 1'
    [ ! -e out/_files/version0 ] || wrong 'a file of the first attempt is kept'
}

case_a_change_passes_through_a_data_set() {
    interrupt "$work/two.so"
    exits 0 $command
    has_samples 8000 'drawn binned written'
}

case_a_driver_gets_the_totals_of_one_version() {
    interrupt "$work/round.so"
    exits 0 $command
    has_samples 8000 'drawn binned written'
}

case_a_job_stops_if_its_driver_has_seen_the_first_version() {
    for rounds in 0 40; do
        interrupt "$work/loop.so" -p rounds=$rounds
        exits 1 $command
        says "job 'first'.*emitted other pairs.*already used.*trm_seed"
        [ ! -e out/_SUCCESS ] || wrong 'there is a result'
    done
}

case_a_loop_goes_on_after_equal_repeats() {
    interrupt "$work/loop.so" -p rounds=40 -p second=1
    exits 0 $command -n 2
    has_samples 4000 'drawn written'
}

case_the_readers_of_a_changed_command_run_again() {
    seq 400 >in
    cat >map <<'END'
#!/bin/sh
if [ -e again ]; then n=2; else n=1; fi
awk -v n=$n '{ print $1 "\t" n }'
END
    cat >reduce <<'END'
#!/bin/sh
until [ -e again ] || mkdir first 2>/dev/null || mkdir second 2>/dev/null; do : >waits; sleep 0.05; done
cat
END
    chmod +x map reduce
    interrupt --map ./map --reduce ./reduce in
    exits 0 $command
    has_samples 800
}

case_a_job_stops_if_a_side_data_set_has_the_first_version() {
    cat "$work/bins.h" - <<'END' | compile_kernel side
static int look(trm_task *task) { return trm_side(task, "counts") ? 0 : 1; }
TRM_JOB(first, DRAWS, .reduce = add, KEEPS);
TRM_JOB(last, .key = "u", .in = {{.from = "counts", .map = pass, .value = "u", .setup = look}}, .side = {"counts"},
        .totals = {"unused", "written"}, WRITES, .reduce = wait_and_add);
END
    interrupt ./side.so
    exits 1 $command
    says 'emitted other pairs.*already used'
    [ ! -e out/_SUCCESS ] || wrong 'there is a result'
}

run_cases
