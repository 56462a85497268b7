#!/bin/sh
# Stops, notes, --strict and --allow, for `trireme run`.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# One task per line. Each notes that it ran; "odd" warns, and "gate" waits while the file `closed` exists.
cd "$work" || exit
compile_kernel doubts <<'END'
#include <unistd.h>
static int map(trm_task *task, const trm_record *line)
{
    FILE *file = fopen("ran", "a");
    fprintf(file, "%s\n", line->data);
    fclose(file);
    if (strcmp(line->data, "odd") == 0)
        trm_warning(task, "an odd line: %s [odd-line]", line->data);
    if (line->data[0] == '!')
        trm_warning(task, "%s", line->data);
    while (strcmp(line->data, "gate") == 0 && access("closed", F_OK) == 0)
        usleep(10000);
    trm_emit(task, line->data, line->len, "", 0);
    return 0;
}
TRM_JOB(doubts, .in = {{.map = map}});
END
cd "$OLDPWD" || exit
doubts="trireme run $work/doubts.so in --split-size 4 --executors 1 --speculate off -o out"

recorded() { prints "$1" jq -r '.warnings[] | "\(.name) \(.allowed)"' "${2:-out/_SUCCESS}"; }
nothing_is_published() { prints '' ls out; }

case_a_result_keeps_its_warnings() {
    printf 'abc\nodd\nodd\n' >in
    for _ in run again; do
        exits 0 $doubts
        [ "$(grep -c 'warning: an odd line: odd .odd-line.$' "$work/err")" = 1 ] || wrong 'it is not said once'
    done
    says 'done already'
    recorded 'odd-line false\n'
    trireme status --json out >status
    recorded 'odd-line false\n' status
    rm out/.trireme/events.jsonl
    trireme explain out | grep -q 'odd-line'
    exits 3 $doubts --strict -q
    says 'an odd line.*--allow odd-line'
    exits 0 $doubts --strict --allow other,odd-line
    never_says warning
    rm out/_SUCCESS
    exits 0 $doubts
    recorded 'odd-line false\n'
}

case_strict_publishes_nothing_and_keeps_finished_tasks() {
    printf 'abc\nodd\n' >in
    exits 3 $doubts --strict
    exits 3 $doubts --strict --allow odd
    nothing_is_published
    exits 0 $doubts --strict --allow odd-line
    never_says warning
    prints 'abc\nodd\n' cut -f 1 out/part-*
    prints '1\n' grep -c odd ran # its report may have overtaken that of the other task
    recorded 'odd-line true\n'
}

has_finished_a_task() { grep -qs '"event":"task"' out/.trireme/events.jsonl; }

case_strict_holds_back_parts_that_precede_the_warning() {
    printf 'abc\ngate\nodd\n' >in
    : >closed
    $doubts --strict 2>"$work/err" &
    job=$!
    await 'the first task has finished' has_finished_a_task || wrong "$why"
    rm closed
    exits 3 wait "$job"
    nothing_is_published
}

case_a_note_stops_nothing() {
    printf 'a\t1\na\tNA\n' >in
    exits 0 trireme run --strict --reduce sum in -o out
    says '^trireme.*: note: --reduce sum left out[^[]*$'
    recorded 'note false\n'
    exits 0 trireme run --strict --allow missing-values --reduce sum in -o out
}

case_the_remedy_of_a_stop_needs_no_overwrite() {
    printf 'a,1\nb,2\n' >in
    exits 3 trireme run group -p by=1 in -o out
    says 'one column.*--records csv'
    never_says allow
    nothing_is_published
    exits 0 trireme run group -p by=1 --records csv in -o out
    prints_sorted 'a,1\nb,1\n' cat out/part-*
    prints_sorted 'a,1\t1\nb,2\t1\n' trireme run --strict --allow one-column group -p by=1 in -o -
}

case_allow_silences_each_skipped_record() {
    printf 'a;1\na;x\n' >in
    exits 0 trireme run mean in --skip-bad-records=1 --strict --allow bad-records -o out
    never_says warning
    recorded 'note false\n'
}

case_strict_leaves_an_old_result_and_prints_no_new_one() {
    echo abc >in
    exits 0 $doubts --strict
    recorded ''
    printf 'xyz\nodd\n' >in
    exits 3 $doubts --strict --overwrite
    prints 'abc\n' cut -f 1 out/part-*
    exits 3 trireme run "$work/doubts.so" in --strict -o -
    holds "$work/stdout" ''
    echo xy >in
    exits 0 $doubts --strict --overwrite
    recorded ''
}

case_data_cannot_name_a_warning() {
    echo '! [note]' >in
    exits 3 $doubts --strict
    says '--allow kernel$'
    exits 2 $doubts --allow '[kernel]'
}

has_committed() { [ "$(find out -name 'part-?????' ! -path '*/.trireme/*' 2>/dev/null)" ]; }

case_a_warning_survives_its_leader() {
    printf 'odd\ngate\n' >in
    : >closed
    $doubts -n 3 2>"$work/err" &
    job=$!
    await 'the task that warns is committed' has_committed || wrong "$why"
    await 'the leader is known' test -s out/.trireme/status.json || wrong "$why"
    kill -9 "$(jq .leader_pid out/.trireme/status.json)"
    rm closed
    wait "$job"
    recorded 'odd-line false\n'
    prints '1\n' grep -c odd ran
}

case_a_doubt_of_planning_stops_before_any_work() {
    echo a >in
    exits 3 trireme run wordcount in in -o out
    says '--allow overlap$'
    [ ! -e out ]
    for _ in run again; do
        exits 0 trireme run -n 3 wordcount in in -o out --allow overlap
        never_says 'warning|twice'
    done
    recorded 'overlap true\n'
}

case_a_doubt_of_the_totals_keeps_the_work() {
    printf '10\n9kB\n' >in
    set -- trireme run sort -p key=1n in -o out
    exits 3 "$@"
    [ ! -e out/_SUCCESS ]
    exits 0 "$@" --rule sort-text=keep
    prints '9kB\n10\n' cat out/part-*
}

case_a_refused_resume_is_refused_again() {
    printf 'a\nb\n' >in
    set -- trireme run --unwatched --split-size 2 --max-attempts 1 --map 'grep -E "$WORD" || exit 9' in -o out
    exits 1 env WORD=a "$@"
    export WORD=b
    exits 3 "$@"
    exits 3 "$@"
    exits 0 "$@" --allow changed-variable
    recorded 'changed-variable true\n'
}

case_the_sources_and_the_page_have_the_names_of_the_table() {
    trireme help warnings >table
    sed '1,/^<!-- written by/d' "$srcdir/docs/reference/warnings.md" | cmp -s - table || wrong 'run `make reference`'
    prints '' python3 "$srcdir/tests/cases/warning_names.py" "$srcdir" table
}

run_cases
