#!/bin/sh
# breaks.sh must find each break that these cases plant, and nothing else.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"
# shellcheck source=tests/releases/list.sh
. "$srcdir/tests/releases/list.sh"
release=$last_release
# shellcheck source=tests/releases/release.sh
. "$srcdir/tests/releases/release.sh"
once install_release
export srcdir builddir

# Standard input is the body of a case.
plant() {
    printf '%s\n' ". '$srcdir/tests/cases/cases.sh'" 'case_x() {' 'echo a >in' "$(cat)" '}' run_cases >planted.sh
    : >list
}

# finds STATUS TEXT [OPTION]…
finds() {
    wanted_status=$1 wanted_text=$2
    shift 2
    exits "$wanted_status" env -u TRM_TEST_CASE "$srcdir/tests/releases/breaks.sh" --cases . --corrections list "$@"
    sed -n 's/planted.sh x | //; s/^FAILED: //p' "$work/stdout" >found
    holds found "$wanted_text"
}

case_breaks_are_found_behind_refusals_and_each_other() {
    plant <<'END'
prints 'new\n' trireme run --new-option wordcount in -o -
trireme run --new-option wordcount in -o out
[ -e out ]
prints A trireme run wordcount in -o -
says 'new words'
grep -q 'new words' "$work/err"
exits 3 trireme run wordcount in -o out
trireme run wordcount in -o other
exits 2 trireme run --no-option
grep -q A other/part-00000
END
    finds 1 "not listed: run wordcount in -o - => stdout is not 'A'
not listed: run wordcount in -o out => status 0, not 3
not listed: run wordcount in -o other => fails: grep -q A other/part-00000\n"
}

case_the_list_has_all_differences_and_no_others() {
    echo 'exits 3 trireme version' | plant
    echo 'planted.sh x | status 0, not 3 | it was wrong' >list
    finds 0 ''
    printf 'planted.sh %s | other | it was wrong\n' x y >>list
    finds 1 'listed, but there is no such case: planted.sh y\nlisted, but gone: other\n'
}

case_an_unchanged_case_runs_only_if_it_is_or_was_listed() {
    mkdir checked today
    cd today || return
    echo 'exits 3 trireme version' | plant
    cp planted.sh ../checked
    finds 0 '' --checked ../checked
    echo 'planted.sh x | status 0, not 3 | it was wrong' >../checked/corrections.txt
    finds 1 'not listed: version => status 0, not 3\n' --checked ../checked
}

case_a_hang_ends_and_hides_nothing() {
    plant <<'END'
trireme serve --queue q --idle 1h
until trireme version; do :; done
false
until false; do sleep 1; done
END
    export JOB_SECONDS=4
    finds 1 'not listed: version => fails: false\nnot listed: the case does not reach its end\n'
}

run_cases
