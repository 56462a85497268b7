#!/bin/sh
# Named warnings, --strict and --allow, for `trireme run`.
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

case_strict_keeps_the_run_of_the_first_map() {
    printf 'a\t1\na\tNA\n' >in
    for ranks in 1 3; do
        set -- trireme run --strict -n $ranks --speculate off --map 'echo >>"ran$N"; cat' --reduce sum in -o out$ranks
        exits 3 env N=$ranks "$@"
        exits 0 env N=$ranks "$@" --allow missing-values
        holds ran$ranks '\n'
    done
}

case_a_stored_warning_names_the_way_out() {
    mkdir in
    echo a >in/text
    ln -s text in/link
    set -- trireme run --max-attempts 1 --map 'grep "$WORD"' in -o out
    exits 1 env WORD='[' "$@"
    rm in/link
    exits 3 "$@" --strict --overwrite
    says "start again, remove '.*/out'"
    rm -r out
    exits 0 "$@" --strict
}

case_allow_silences_each_skipped_record() {
    printf 'a;1\na;x\n' >in
    exits 0 trireme run mean in --skip-bad-records=1 --strict --allow bad-records -o out
    never_says warning
    recorded 'bad-records true\n'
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
    echo '! [slow-join]' >in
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

case_warnings_of_planning_are_kept_and_refused() {
    mkdir in
    echo a >in/text
    exits 1 trireme run --max-attempts 1 --map false in/text -o in/broken
    exits 3 trireme run --strict wordcount in -o out
    says '--allow unfinished-input'
    [ ! -e out ]
    for _ in run again; do
        exits 0 trireme run -n 3 wordcount in -o out
        [ "$(grep -c unfinished-input "$work/err")" = 1 ] || wrong 'it is not said once'
    done
    recorded 'unfinished-input false\n'
}

case_warnings_of_totals_come_before_any_part() {
    printf 'a\t1\n' >left
    printf 'b\t1\n' >right
    set -- trireme run --strict join -p left-outer left=left right=right -o out
    exits 3 "$@"
    nothing_is_published
    exits 0 "$@" --allow no-matches
    recorded 'no-matches true\n'
}

case_a_refused_resume_is_refused_again() {
    printf 'a\nb\n' >in
    set -- trireme run --unwatched --split-size 2 --max-attempts 1 --map 'grep -E "$WORD" || exit 9' in -o out
    exits 1 env WORD=a "$@"
    export WORD=b
    exits 3 "$@" --strict
    exits 3 "$@" --strict
    exits 0 "$@"
    recorded 'changed-variable false\n'
}

case_strict_doubts_a_result_without_a_list() {
    echo abc >in
    exits 0 $doubts
    sed -i 's/,"warnings":..//' out/_SUCCESS
    exits 0 $doubts
    never_says warning
    exits 3 $doubts --strict
    says '--allow unrecorded'
}

case_the_sources_and_the_page_have_the_names_of_the_table() {
    trireme help warnings >table
    sed '1,/^<!-- written by/d' "$srcdir/docs/reference/warnings.md" | cmp -s - table || wrong 'run `make reference`'
    prints '' python3 "$srcdir/tests/cases/warning_names.py" "$srcdir" table
}

run_cases
