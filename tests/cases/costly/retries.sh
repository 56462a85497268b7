#!/bin/sh
# No good work is spoilt, skipped or thrown away. test_master_retries.c has the rules; these launches show the wiring.
# shellcheck disable=SC2016,SC2086
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

printf '#!/bin/sh\nTRIREME_HOST=host$OMPI_COMM_WORLD_RANK exec "$@"\n' >"$work/apart"
chmod +x "$work/apart"
run="timeout $JOB_SECONDS trireme run --task-records 1 in -o out"
on_hosts="$run --executors 1 --mpirun-option $work/apart -n"
has_all_records() { parts out | cmp -s - in || wrong "the result is $(parts out | xargs)"; }
count_events() { grep -c "\"event\":\"$1\"" out/.trireme/events.jsonl || :; }
# A task that leaves a watched mark has written a file of its own, and gets no second attempt.
export MARKS=marks
marking="--unwatched=$MARKS"

# The outage lasts for sixteen failures.
case_an_outage_makes_no_record_bad() {
    seq 40 >in
    export LOG=failures
    for option in --skip-bad-records --strict; do
        : >failures
        exits 0 $on_hosts 2 $option --unwatched=$LOG --overwrite --map '[ "$(wc -l <$LOG)" -ge 16 ] || { echo >>$LOG; exit 1; }; cat'
        has_all_records
    done
}

# The outage lasts for three failures. A header succeeds without a licence.
case_a_header_does_not_show_that_an_outage_is_over() {
    compile_kernel licensed <<'END'
static int map(trm_task *task, const trm_record *line)
{
    if (line->data[0] != '#' && system("echo >>tries; [ $(wc -l <tries) -gt 3 ]"))
        return 1;
    return trm_emit(task, "", 0, line->data, line->len), 0;
}
TRM_JOB(licensed, .key = "", .in = {{.map = map}});
END
    printf '# case\n1\n2\n' >in
    exits 0 trireme run ./licensed.so in --task-records 3 --skip-bad-records -o out
    has_all_records
}

case_two_bad_hosts_fail_few_tasks() {
    seq 40 >in
    exits 0 $on_hosts 4 --map 'case $TRIREME_HOST in host[12]) exit 1 ;; esac; sleep 0.05; cat'
    has_all_records
    [ "$(count_events failed)" -le 24 ] || wrong "$(count_events failed) failures"
}

# The good records end only when all bad ones have failed.
case_a_few_bad_records_do_not_stop_the_others() {
    seq 8 >in
    exits 1 $run -n 1 --executors 8 --max-attempts 1 --map 'read id; [ $id -gt 4 ] || exit 1
        until grep -qs "tasks_failed.:4" ou?/.trireme/status.json; do sleep 0.1; done'
    says '4 of 8 map tasks are done'
}

# The first attempt waits, without a sign of life, until a second has met its lock.
case_a_solver_that_locks_its_case_succeeds() {
    seq 3 >in
    mkdir $MARKS
    mkfifo "$MARKS/met"
    (job=$$ && await 'the second attempt' grep -qs '"event":"returned' out/.trireme/events.jsonl && mkdir "$MARKS/go") &
    exits 0 $run $marking -n 1 --executors 2 --max-attempts 1 --map 'read id; mkdir $MARKS/lock.$id || { : >$MARKS/met; exit 1; }
        [ $id != 1 ] || { : <$MARKS/met; until [ -e $MARKS/go ]; do sleep 0.1; done; }; echo $id'
    wait $!
    has_all_records
}

case_a_host_that_hangs_is_overcome() {
    seq 4 >in
    mkdir $MARKS
    exits 0 $on_hosts 2 $marking --map '[ $TRIREME_HOST != host1 ] || { mkdir -p $MARKS/hung; sleep 600; }
        until [ -e $MARKS/hung ]; do sleep 0.1; done; cat'
    has_all_records
}

# The first attempt of record 1 waits, without a sign of life, until the second has ended.
case_a_second_attempt_is_killed_before_it_writes() {
    seq 3 >in
    mkdir $MARKS
    mkfifo "$MARKS/go"
    (job=$$ && await 'the second attempt' grep -qs 'may not write' out/.trireme/events.jsonl; : >"$MARKS/go") &
    exits 0 $run $marking -n 1 --executors 2 --max-attempts 1 --strict --map 'read id
        [ $id != 1 ] || ! mkdir $MARKS/first 2>/dev/null || : <$MARKS/go; echo $id >>log.$id; echo $id'
    wait $!
    has_all_records
    holds log.1 '1\n'
    prints '1\n' count_events speculated
    prints '0\n' count_events failed
}

# The long record writes frames for several times as long as a second attempt would need to start.
case_a_trajectory_is_written_once() {
    compile_kernel frames <<'END'
#include <unistd.h>
static int map(trm_task *task, const trm_record *line)
{
    FILE *file = fopen(line->data, "w");
    for (int i = 1; i <= atoi(line->data); i++, usleep(100000))
        fprintf(file, "%d\n", i), fflush(file);
    return fclose(file);
}
TRM_JOB(frames, .in = {{.map = map}});
END
    printf '30\n01\n02\n' >in
    for cut in --task-records=1 --split-size=3; do
        exits 0 trireme run ./frames.so in $cut -n 1 --executors 2 --overwrite -o out
        seq 30 | cmp -s - 30 || wrong 'the trajectory is spoilt'
        prints '0\n' count_events speculated
    done
}

case_a_task_that_saves_between_its_crashes_ends() {
    compile_kernel steps <<'END'
static int map(trm_task *task, const trm_record *line)
{
    const int *saved = trm_saved(task, NULL);
    int step = saved ? *saved + 1 : 1;
    trm_save(task, &step, sizeof step);
    if (step < 7)
        abort();
    return trm_emitf(task, "", 0, "%d", step), 0;
}
TRM_JOB(steps, .key = "", .in = {{.map = map, .task_records = 1}});
END
    echo 7 >in
    exits 0 trireme run ./steps.so in --skip-bad-records -o out
    has_all_records
}

case_a_record_that_survives_its_trial_is_not_computed_again() {
    echo 1 >in
    exits 0 $run --skip-bad-records --map 'echo >>runs; ! mkdir once || exit 1; cat'
    has_all_records
    holds runs '\n\n'
}

# Its first two passes try the record four and two times.
case_a_loop_believes_its_last_round() {
    compile_kernel loop <<'END'
TRM_PARAM(uint64_t, pass, 0, "");
static int map(trm_task *task, const trm_record *line)
{
    trm_add(task, 0, 1);
    return atoi(line->data) == 1 ? !system("echo >>tries") : system("sleep 0.02");
}
TRM_JOB(step, .in = {{.map = map, .task_records = 1}}, .out = {{.to = "unused"}}, .totals = {"records"});
static int drive(trm_driver *driver)
{
    for (pass = 0; pass < 2; pass++) {
        trm_run(driver, &step);
        printf("%g\n", trm_total(driver, &step, 0));
    }
    return 0;
}
TRM_DRIVER(drive, "");
END
    seq 12 >in
    prints '11\n11\n' trireme run ./loop.so in -n 1 --executors 1 --skip-bad-records -o -
    [ "$(wc -l <tries)" -le 6 ] || wrong "$(wc -l <tries) tries"
}

run_cases
