#!/bin/sh
# What scripts/stages.sh and suites.sh make of skips, failures and earlier passes, and which cases are sampled.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# A tree with the real scripts, whose tests are scripts in tests/x. Each test that runs adds its name to ran.
make_tree() {
    mkdir -p tree/scripts tree/tests/x tree/tests/y build
    (cd "$srcdir/scripts" && cp lib.sh stages.sh suites.sh checksums "$OLDPWD/tree/scripts")
    cp "$srcdir/tests/expected-skips.txt" tree/tests
    echo product >tree/product.c
    cat >build/Makefile <<'END'
all_tests = $(patsubst ../tree/%,%,$(wildcard ../tree/tests/x/*.sh))
check-whole: $(T)
tests/%:
	echo $(notdir $@) >>../ran
	if sh ../tree/$@ >$@.log; then result=PASS; else result=FAIL; fi; echo ":test-result: $$result" >$@.trs
END
}
add_test() { printf '%s\n' "$2" >"tree/tests/x/$1.sh"; }

# run_suite [VARIABLE=VALUE…]
run_suite() {
    : >ran
    env -u CI -u TRM_TEST_AGAIN -u MAKEFLAGS top="$PWD/tree" "$@" sh -euc \
        'source=$top; . "$top/scripts/lib.sh"; . "$top/scripts/stages.sh"; eval "$0"; finish' \
        "${command:-suite unit build '\$(all_tests)' check-whole}" >&2
}
# again_runs NAME…: exactly these.
again_runs() {
    exits 0 run_suite TRM_TEST_AGAIN=1
    [ "$(sed 's/.sh$//' ran | sort | xargs)" = "$*" ] || wrong "not '$*' has run, but '$(xargs <ran)'"
}

# suite_with CI LOG [COMMAND]: a suite whose one test passes with this log.
suite_with() {
    make_tree
    printf '%b' "$2" >said
    add_test t 'cat ../said'
    command=${3:-}
    run_suite CI="$1"
}

case_only_ci_fails_for_an_unexpected_skip() {
    log='skipped: a: it needs TRM_TEST_FULL\nskipped: b: no Python has duckdb\nt: 1 passed, 0 failed, 2 skipped\n'
    exits 0 suite_with '' "$log"
    says '^SKIP: unit: tests/x/t.sh: b: no Python has duckdb'
    exits 1 suite_with true "$log"
    says '^1 passed, 1 failed, 2 skipped'
    exits 0 suite_with true 'skipped: a: it needs TRM_TEST_FULL\nt: 1 passed, 0 failed, 1 skipped\n'
}

case_no_skip_is_silent() {
    exits 1 suite_with true '[  PASSED  ] 1 test(s).\n[  SKIPPED ] 1 test(s), listed below:\n[  SKIPPED ] its_name\n'
    says '^SKIP: unit: tests/x/t.sh: its_name'
    exits 1 suite_with true 't: 1 passed, 0 failed, 1 skipped\n'
    exits 1 suite_with true 'skipped: a: b\n' 'check other cat said'
    says '^SKIP: other: a: b'
}

case_again_runs_what_a_change_can_affect() {
    make_tree
    add_test plain '# tests/y/helper.sh is only mentioned'
    add_test helped ': tests/y/helper.sh'
    add_test reader ': README.md'
    echo ': tests/y/deeper.sh' >tree/tests/y/helper.sh
    touch tree/tests/y/deeper.sh tree/tests/y/other.sh tree/tests/x/input tree/README.md tree/NEWS.md
    again_runs helped plain reader
    again_runs
    says '^3 passed, 0 failed'
    for change in tests/x/plain.sh:plain tests/y/deeper.sh:helped tests/y/other.sh: README.md:reader NEWS.md: \
        'tests/x/input:helped plain reader' 'product.c:helped plain reader'; do
        echo >>"tree/${change%:*}"
        # shellcheck disable=SC2086
        again_runs ${change#*:}
    done
    exits 0 run_suite TRM_TEST_AGAIN=1 TRM_TEST_SEED=other
    [ "$(wc -l <ran)" = 3 ] || wrong 'another seed finds a record'
    exits 0 run_suite TRM_TEST_SEED=other
    [ "$(wc -l <ran)" = 3 ] || wrong 'a record counts without --again'
}

case_only_a_pass_is_recorded() {
    make_tree
    add_test good true
    add_test bad 'test -e ../mended'
    add_test skipping 'test -e ../mended || echo "skipped: a: no tool"'
    add_test interrupted 'test -e ../mended || kill $PPID'
    exits 1 run_suite CI=true
    says 'make has not run 1 tests'
    [ "$(grep -c bad ran)" = 2 ] || wrong 'the failure was not repeated once'
    touch mended
    again_runs bad interrupted skipping
}

case_a_test_that_passes_when_repeated_is_listed() {
    make_tree
    add_test shaky 'mkdir ../tried 2>/dev/null || exit 0; echo the first failure; exit 1'
    for again in '' 1; do
        exits 0 run_suite TRM_TEST_AGAIN=$again
        says 'the first failure'
        tail -n 4 "$work/err" | head -n 2 >last
        holds last 'Unsteady, having failed once and then passed alone:\n  unit: tests/x/shaky.sh\n'
    done
    exits 0 run_suite
    never_says Unsteady
}

# stage_runs TIMES [VARIABLE=VALUE…]: the stage is the script tests/y/stage.sh.
stage_runs() {
    times=$1 command='builds=$PWD; recorded stage tests/y twice check stage sh tree/tests/y/stage.sh'
    shift
    run_suite TRM_TEST_AGAIN=1 "$@" 2>"$work/err" || :
    [ "$(wc -l <ran)" = "$times" ] || wrong "the stage has run $(wc -l <ran) times, not $times"
}

case_a_stage_is_recorded_only_when_it_has_passed() {
    make_tree
    mkdir tree/.ci
    touch tree/.ci/run
    echo 'echo >>ran; exit $(cat status)' >tree/tests/y/stage.sh
    echo 1 >status
    stage_runs 2
    says '^0 passed, 1 failed'
    echo 77 >status
    stage_runs 1
    echo 0 >status
    stage_runs 1
    stage_runs 0
    says '^1 passed, 0 failed'
    for change in product.c tests/y/stage.sh .ci/run; do
        echo >>tree/$change
        stage_runs 1
    done
    stage_runs 1 CI=true
    echo 1 >status
    stage_runs 2 CI=true TRM_TEST_AGAIN=
    stage_runs 2 CI=true # a failure voids the earlier pass
}

case_a_test_of_a_timer_runs_when_the_others_have_ended() {
    make_tree
    add_test a_timer 'tests_a_timer
test -e tests/x/other.sh.trs'
    add_test other true
    exits 0 run_suite
    holds ran 'other.sh\na_timer.sh\n'
}

sample() { python3 -B "$srcdir/tests/support/sample_cases.py" "$@" new old; }

case_a_sample_has_the_changed_cases_and_follows_its_seed() {
    mkdir -p old new/tests/cases
    seq -f 'case_%g() { true; }' 99 >old/s.sh
    sed '7s/true/false/' old/s.sh >new/tests/cases/s.sh
    prints 'tests/cases/s.sh 7\n' sample 1 0
    prints "$(sample 1 5)\n" sample 1 5
    drawn=$(sample 1 5)
    cp old/s.sh new/tests/cases
    [ -z "$(sample 1 5 | grep -vxF "$drawn")" ] || wrong 'a change to one case draws others'
    [ "$(sample 1 5)" != "$(sample 2 5)" ] || wrong 'two seeds give one sample'
}

run_cases
