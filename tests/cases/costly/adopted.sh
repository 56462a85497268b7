#!/bin/sh
# What adopted results depend on, and how they are checked.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# build LEFT RIGHT: the two sources emit these expressions. `number` reads a file.
build() {
    compile_kernel k <<END
TRM_PARAM(const char *, model, "", "a file");
static int number(const char *path)
{
    int value = 0;
    FILE *file = fopen(path, "r");
    return file && fscanf(file, "%d", &value) == 1 ? value : -1;
}
static int map(trm_task *task, const trm_record *line)
{
    trm_emitf(task, line->data, line->len, "%d", task->source ? $2 : $1);
    return 0;
}
TRM_JOB(k, .in = {{.from = "left", .map = map, .task_records = 1}, {.from = "right", .map = map, .task_records = 1}});
END
    printf 'a\nb\n' >left
    echo c >right
}
run() { trireme run ./k.so left=left right=right -o out "$@"; }
took() { python3 -B "$srcdir/tests/support/set_took.py" out "$1"; }
is_computed() { trireme cases out --json 2>/dev/null | jq -r 'select(.state == "done").record' | grep -qx "$1"; }
has_parts() { parts out | sort >got && holds got "$1"; }

case_each_source_is_checked_and_the_record_that_differs_can_be_voided() {
    build 1 1
    exits 0 run
    build 1 2
    exits 0 run --adopt
    exits 3 run
    says 'its result differs'
    exits 3 run --adopt --redo a
    exits 0 run --adopt --redo c
    exits 0 run
    has_parts 'a\t1\nb\t1\nc\t2\n'
}

case_a_file_that_only_the_new_kernel_reads_counts_after_the_check() {
    build 1 1
    exits 0 run
    build 'number("settings")' 'number("settings")'
    echo 1 >settings
    exits 0 run --adopt
    exits 0 run
    echo 9 >settings
    exits 3 run
    says "all out of date, because 'settings' has changed"
    echo '1 and a remark' >settings
    exits 0 run --adopt
    exits 0 run
    has_parts 'a\t1\nb\t1\nc\t1\n'
    echo 9 >settings
    exits 3 run
    build 'number("settings") + 0 * line->len' 'number("settings")'
    exits 3 run --adopt -p model=
    says "nothing is adopted, because 'settings' has changed too"
}

case_what_the_check_has_read_counts_after_its_record_has_left() {
    build 1 1
    exits 0 run
    build 'number("settings")' 1
    echo 1 >settings
    exits 0 run --adopt
    exits 0 run
    cp -a out checked
    for record in a b; do
        rm -r out
        cp -a checked out
        echo 1 >settings
        echo $record >left
        exits 0 run
        echo 9 >settings
        exits 3 run
    done
}

case_a_check_that_has_passed_outlasts_the_redo_of_its_record() {
    build 1 1
    exits 0 run
    build 'number("absent") + 2' 1
    exits 0 run --adopt
    exits 0 run
    says 'as a check'
    cp -a out checked
    for record in a b; do
        rm -r out
        cp -a checked out
        exits 0 run --redo $record
        never_says 'as a check'
    done
}

case_a_file_that_the_check_has_made_outdates_nothing() {
    build 1 1
    exits 0 run
    build '1 + 0 * fclose(fopen(strcat(strcpy((char[16]){}, "debug."), line->data), "w+"))' 1
    exits 0 run --adopt
    exits 0 run
    rm debug.*
    exits 0 run
}

case_a_file_that_a_changed_parameter_names_counts_without_a_check() {
    build 'number(model)' 'number(model)'
    echo 1 | tee first >second
    exits 0 run -p model=first
    exits 0 run -p model=second --adopt
    echo 9 >second
    exits 3 run -p model=second
    says "all out of date, because 'second' has changed"
}

case_so_does_one_of_a_parameter_that_had_its_default() {
    build 1 1
    echo 1 >second
    exits 0 run
    exits 0 run -p model=second --adopt
    echo 9 >second
    exits 3 run -p model=second
    says "all out of date, because 'second' has changed"
}

case_that_file_counts_only_for_the_readers_of_the_old_one() {
    build 1 'number(model)'
    echo 1 | tee first >second
    exits 0 run -p model=first
    exits 0 run -p model=second --adopt
    echo 9 >second
    exits 0 run -p model=second
    says "1 task will run again, because 'second' has changed"
    has_parts 'a\t1\nb\t1\nc\t9\n'
}

case_a_long_task_is_checked_if_it_fits_although_nothing_else_is_left() {
    build 1 1
    exits 0 run
    took 3600000
    build 'number("settings")' 1
    echo 1 >settings
    exits 0 run --adopt
    cp -a out adopted
    for excuse in '--time-left 3000s' '--allow changed-result' '--time-left 4000s'; do
        rm -r out
        cp -a adopted out
        # shellcheck disable=SC2086
        exits 0 run -n 1 --executors 1 $excuse
        [ "$excuse" = '--time-left 4000s' ] || never_says 'as a check'
    done
    says 'took 1 h.*--allow changed-result'
    echo 9 >settings
    exits 3 run
    says "'settings' has changed"
}

case_a_check_outlasts_the_new_tasks() {
    build 1 1
    exits 0 run
    build "number(\"settings\") + (line->data[0] != 'd' && system(\"until [ -e go ]; do sleep 0.05; done\"))" 1
    echo 1 >settings
    exits 0 run --adopt
    echo d >>left
    run -n 1 --executors 3 --unwatched=go 2>log &
    job=$!
    await 'the new task' is_computed d || wrong "$why"
    touch go
    wait $job || wrong "$(cat log)"
    echo 9 >settings
    exits 3 run
    says "all out of date, because 'settings' has changed"
}

case_the_next_leader_repeats_the_check() {
    build 1 1
    exits 0 run
    build '1' '2 + system("echo >>began; until [ -e go ]; do sleep 0.05; done")'
    exits 0 run --adopt
    trireme run ./k.so left=left right=right -o out -n 3 --executors 1 --unwatched=go --unwatched=began 2>log &
    job=$!
    await 'the check' test -e began || wrong "$why"
    kill -9 "$(jq .leader_pid out/.trireme/status.json)"
    await 'the next leader' grep -q 'takes over' log || wrong "$why"
    touch go
    ! wait $job || wrong "it has published: $(cat log)"
    grep -q 'its result differs' log || wrong "$(cat log)"
}

case_cleaning_keeps_what_the_check_has_shown() {
    build 1 1
    exits 0 run
    build 'number("settings")' 1
    echo 1 >settings
    exits 0 run --adopt
    exits 0 run
    cp -a out checked
    for record in a b; do
        rm -r out
        cp -a checked out
        echo 1 >settings
        exits 0 run --redo $record
        exits 0 trireme clean out
        echo 9 >settings
        exits 3 run
    done
}

case_without_a_check_the_common_inputs_of_new_results_count() {
    build 1 1
    exits 0 run
    took 4294967295 # they have gone on from saved states
    build 'number("settings") * abs(number(line->data))' 1
    echo 1 | tee settings d >e
    exits 0 run --adopt
    for record in d e; do
        echo $record >>left
        exits 0 run
        never_says 'as a check'
        echo -1 >d
        exits 0 run
        never_says '[2-9] tasks will run again'
    done
    echo 1 >d
    exits 0 run
    never_says '[2-9] tasks will run again'
    printf 'a\nb\nd\n' >left
    exits 0 run
    exits 0 trireme clean out
    echo 9 >settings
    exits 3 run
    says "all out of date, because 'settings'"
}

case_the_old_output_stays_until_the_last_source_is_checked() {
    build 1 1
    exits 0 run
    build 1 '2 + system("touch began; until [ -e go ]; do sleep 0.05; done")'
    exits 0 run --adopt
    trireme run ./k.so left=left right=right -o out --executors 1 -n 1 --unwatched=go 2>log &
    job=$!
    await 'the second check' test -e began || wrong "$why"
    kill $job
    wait $job || [ $? = 4 ]
    touch go
    exits 3 run --unwatched=go
    says 'its result differs'
    has_parts 'a\t1\nb\t1\nc\t1\n'
    [ -e out/_SUCCESS ] || wrong 'the old output is withdrawn'
}

run_cases
