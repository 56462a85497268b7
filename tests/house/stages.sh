#!/bin/sh
# What scripts/stages.sh makes of skips, and which cases are sampled.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# suite_with CI LOG [COMMAND]: a suite whose one test passes with this log.
suite_with() (
    printf '%b' "$2" >said
    printf 'check:\n\tcp said t.log; echo ":test-result: PASS" >t.trs\n' >Makefile
    export CI="$1" top="$srcdir"
    sh -euc '. "$top/scripts/lib.sh"; . "$top/scripts/stages.sh"; eval "$0"; finish' "${3:-suite unit . check}" >&2
)

case_only_ci_fails_for_an_unexpected_skip() {
    log='skipped: a: it needs TRM_TEST_FULL\nskipped: b: no Python has duckdb\nt: 1 passed, 0 failed, 2 skipped\n'
    exits 0 suite_with '' "$log"
    says '^SKIP: unit: t: b: no Python has duckdb'
    exits 1 suite_with true "$log"
    says '^1 passed, 1 failed, 2 skipped'
    exits 0 suite_with true 'skipped: a: it needs TRM_TEST_FULL\nt: 1 passed, 0 failed, 1 skipped\n'
}

case_no_skip_is_silent() {
    exits 1 suite_with true '[  PASSED  ] 1 test(s).\n[  SKIPPED ] 1 test(s), listed below:\n[  SKIPPED ] its_name\n'
    says '^SKIP: unit: t: its_name'
    exits 1 suite_with true 't: 1 passed, 0 failed, 1 skipped\n'
    exits 1 suite_with true 'skipped: a: b\n' 'check other cat said'
    says '^SKIP: other: a: b'
}

sample() { python3 -B "$srcdir/tests/support/sample_cases.py" "$@" new old; }

case_a_sample_has_the_changed_cases_and_follows_its_seed() {
    mkdir -p old new/tests/cases
    seq -f 'case_%g() { true; }' 99 >old/s.sh
    sed '7s/true/false/' old/s.sh >new/tests/cases/s.sh
    prints 'tests/cases/s.sh 7\n' sample 1 0
    prints "$(sample 1 5)\n" sample 1 5
    [ "$(sample 1 5)" != "$(sample 2 5)" ] || wrong 'two seeds give one sample'
}

run_cases
