# shellcheck shell=sh disable=SC2016,SC2046,SC2034,SC2086,SC2154
# Runs the tests that make knows, and records their passes. Sourced by stages.sh.
#
# A pass is recorded by automake's TEST.trs, beside TEST.checksum, which says what the test then depended on. So an
# interrupted run loses only the tests that were running. With TRM_TEST_AGAIN, a test with such a record is only counted.

# --- The parts ---------------------------------------------------------------------------
parts='framework tables commands python house clusters'
part_of() {
    case ${1#tests/} in
    cases/arrays/* | cases/columns/* | cases/filters/* | cases/inputs/*) say tables ;;
    cases/outputs/* | cases/parquet/* | cases/tables/*) say tables ;;
    cases/farm/* | cases/queue/*) say commands ;;
    python/*) say python ;;
    cases/option_tables.sh) say house ;;
    cases/hosts/under_mpich.sh) say clusters ;;
    unit/* | fuzz/* | simulation/* | cases/*) say framework ;;
    cluster/local.sh | cluster/failover.sh | house/installed.sh) say framework ;;
    cluster/* | differential/*) say clusters ;;
    *) say house ;;
    esac
}
is_among() { case " $2 " in *" $1 "*) ;; *) return 1 ;; esac } # WORD WORDS

# expand DIRECTORY EXPRESSION: what make makes of it. $inside is a command that runs make elsewhere.
inside=
expand() {
    printf 'expanded:\n\t@echo %s\n' "$2" | $inside make -C "$1" -s --no-print-directory -f Makefile -f - expanded | tail -n 1
}

# longest_first TESTS: an expression of make. Otherwise these would run alone at the end.
longest='tests/python/% tests/house/installed.sh tests/cases/values/long_loops.sh tests/cases/costly/% tests/unit/workers/%'
longest_first() { say "\$(filter $longest,$1) \$(filter-out $longest,$1)"; }

# tests_of PARTS: all but their unit tests.
tests_of() {
    for one in $(expand "$builds/build-test" "$(longest_first '$(filter-out $(quick_tests),$(all_tests))')"); do
        ! is_among "$(part_of "$one")" "$1" || printf '%s ' "$one"
    done
}

# sample COUNT WORD…: all with --full. Otherwise the seed alone decides on each, so other words do not change the draw.
sample() {
    is_full && { shift && say "$*" && return; }
    size=$1
    shift
    for one; do say "$(say "${TRM_SAMPLE_SEED:-1} $one" | sha1sum) $one"; done | sort | head -n "$size" | awk '{ print $3 }' | xargs
}

# --- Records -----------------------------------------------------------------------------
is_again() { [ -n "${TRM_TEST_AGAIN:-}" ]; }
checksums() (cd "$source" && "$top/scripts/checksums" "$@")

# scripts/test and .ci/run choose the same, so they share their records. The seed is fixed, so that a pass means the
# same on every commit.
choose_settings() {
    TRM_SAMPLE_SEED=${TRM_SAMPLE_SEED:-1}
    export TRM_SAMPLE_SEED
    is_full || export CHAOS_FIRST=$((1 + TRM_SAMPLE_SEED % 194)) # seven of its 200 schedules
    [ ! -e "$builds/build-peers/ready" ] || export TRM_TEST_PYTHON="${TRM_TEST_PYTHON:-$builds/build-peers/bin/python}"
}

# What changes a verdict, besides the files. A sample of cases counts only for the script that has them.
settings() {
    env | grep -E '^(TRM_TEST|TRM_SAMPLE|TRM_PYTHON|CHAOS|CRASH|HOSTILE|MPIRUN|JOB_SECONDS)' | grep -v '^TRM_TEST_AGAIN=' | sort || :
    say "$inside"
}

# due_tests DIRECTORY SETTINGS TEST…: prints those that must run, and forgets their last results.
due_tests() {
    records=$1
    shift
    checksums --each "$@" >"$records/checksums" || return
    while read -r checksum one; do
        [ -z "${TRM_TEST_SAMPLE:-}" ] || checksum="$checksum $(grep "^$one " "$TRM_TEST_SAMPLE" | sort | xargs)"
        if is_again && [ "$(cat "$records/$one.checksum" 2>/dev/null)" = "$checksum" ] && [ "$(result_of "$records/$one")" = PASS ]; then
            continue
        fi
        mkdir -p "$records/${one%/*}"
        rm -f "$records/$one.trs" "$records/$one.unsteady"
        say "$checksum" >"$records/$one.checksum"
        say "$one"
    done <"$records/checksums"
}

# recorded NAME PATHS COMMAND…: with --again, it runs only if the product or what PATHS depend on has changed since it
# passed. $changes then lists what has, so that the command may do less; it is empty if there is no record.
recorded() {
    record=$builds/build-test/stages/$1 changes=
    mkdir -p "${record%/*}"
    # shellcheck disable=SC2086
    checksums --files $2 tests/expected-skips.txt >"$record.now" || die "scripts/checksums has failed"
    say "$({ settings && say "${CI:-}" && cat "$top/.ci/run"; } | cksum | tr ' ' -) settings" >>"$record.now"
    shift 2
    if is_again && [ -e "$record" ]; then
        changes=$(sort "$record" "$record.now" | uniq -u | cut -d ' ' -f 2- | sort -u)
        if [ -z "$changes" ]; then
            read -r its_passed its_skipped was_unsteady <"$record.counts"
            passed=$((passed + its_passed)) skipped=$((skipped + its_skipped))
            [ "$was_unsteady" = 0 ] || note_unsteady "${record##*/}"
            say "PASS: ${record##*/}, as recorded"
            return
        fi
    fi
    ! cmp -s "$record" "$record.now" || rm "$record"
    passed_then=$passed failed_then=$failed skipped_then=$skipped unsteady_then=$unsteady
    "$@" || :
    [ $failed = "$failed_then" ] || return 0
    [ $passed != "$passed_then" ] || return 0 # it was skipped
    say "$((passed - passed_then)) $((skipped - skipped_then)) $((${#unsteady} - ${#unsteady_then}))" >"$record.counts"
    mv "$record.now" "$record"
}

# twice COMMAND…: within `recorded`. If it fails, only its second run counts.
twice() {
    failures_then=$failures
    "$@" || :
    [ $failed != "$failed_then" ] || return 0
    passed=$passed_then failed=$failed_then skipped=$skipped_then failures=$failures_then
    say "Once more: ${record##*/}"
    "$@" || :
    [ $failed != "$failed_then" ] || note_unsteady "${record##*/}"
}

# --- Suites ------------------------------------------------------------------------------
result_of() { sed -n '/^:test-result:/{s/^[^ ]* *\([A-Z]*\).*/\1/p; q}' "$1.trs" 2>/dev/null || :; }

# What a test program counted itself: cmocka's summary, or a line `N passed, N failed`; a
# program that says neither is one test. Prints PASSED FAILED SKIPPED.
count_of() {
    awk -v result="$(result_of "$1")" '
    /^\[  PASSED  \] [0-9]+ test/ { passed += $4; told = 1 }
    /^\[  FAILED  \] (.* )?[0-9]+ test\(s\), listed below/ { failed += $(NF - 3); told = 1 }
    /^\[  SKIPPED \] (.* )?[0-9]+ test\(s\), listed below/ { skipped += $(NF - 3); told = 1 }
    /^([a-z_]+: )?[0-9]+ passed, [0-9]+ failed(, [0-9]+ skipped)?$/ {
        sub(/^[a-z_]+: /, "")
        passed += $1; failed += $3; skipped += $5; told = 1
    }
    END {
        if (!told && result == "PASS") passed = 1
        if (result == "SKIP") { passed = 0; skipped += skipped == 0 }
        if (result != "PASS" && result != "SKIP" && failed == 0) failed = 1
        print passed + 0, failed + 0, skipped + 0
    }' "$1.log"
}

has_failed() { [ -e "$1.trs" ] && [ "$(count_of "$1" | cut -d ' ' -f 2)" != 0 ]; }

# A test's log is created when it starts, and its .trs is written when it ends. Not every file system knows the first.
say_slowest() {
    say "The slowest, beside others that ran at the same time:"
    for one; do
        started=$(stat -c %W "$directory/$one.log") ended=$(stat -c %Y "$directory/$one.trs")
        [ "${started:-0}" = 0 ] || printf '%5d s  %s\n' $((ended - started)) "$one"
    done 2>/dev/null | sort -nr | head -n 10
}

# make_tests AT-ONCE TESTS MAKE-ARGUMENT…: each test's .trs has the verdict.
make_tests() {
    at_once=$1 these=$(echo $2)
    shift 2
    [ -z "$these" ] || $inside make -C "$directory" -s -k -j"$at_once" "$@" T="$these" >>"$output" 2>&1 || :
}

# repeat_alone MAKE-ARGUMENT…: the tests of $due that have failed. More failures than this are no accident.
repeats_max=6
repeat_alone() {
    again=$(for one in $due; do ! has_failed "$directory/$one" || say "$one"; done)
    [ "$(say "$again" | wc -l)" -le $repeats_max ] || return 0
    for one in $again; do
        mv "$directory/$one.log" "$directory/$one.unsteady"
        rm "$directory/$one.trs"
        say "Once more, alone: $name: $one"
        make_tests 1 "$one" "$@"
    done
}

# count_test TEST: a failure, or a skip that counts as one, voids its record.
count_test() {
    files=$directory/$1 failed_before=$failed
    set -- "$name: $1" $(count_of "$files")
    passed=$((passed + $2)) failed=$((failed + $3)) skipped=$((skipped + $4))
    if [ "$3" != 0 ]; then
        failures="$failures
  $1"
        say "FAIL: $1"
        show_log "$files.log"
    else
        note_skips "$1" "$files.log" "$4"
    fi
    if [ "$3" = 0 ] && [ -e "$files.unsteady" ]; then
        note_unsteady "$1"
        say "UNSTEADY: $1; the failure is in $files.unsteady:"
        show_log "$files.unsteady"
    fi
    [ $failed = "$failed_before" ] || rm -f "$files.checksum"
}

# suite NAME DIRECTORY TESTS TARGET [MAKE-ARGUMENT…]: TESTS is an expression of make, and TARGET is check-one or
# check-whole. Scripts that test a timer run last, and two at a time, so that no crowd delays them.
suite() {
    name=$1 directory=$2 tests=$(expand "$2" "$3")
    shift 3
    due=$(due_tests "$directory" "$(settings; say "$*"; cat "$directory/configured-with" 2>/dev/null)" $tests) || tests=
    [ -n "$tests" ] || { note_failure "$name: its tests cannot be listed" && return; }
    timed=$(cd "$source" && grep -ls '^tests_a_timer' $due /dev/null || :)
    crowd=$(($(cores) + 2))
    [ "$1" = check-one ] || crowd=$(($(cores) * 2 + 2)) # whole jobs often wait
    output=$(mktemp)
    make_tests $crowd "$(say "$due" | grep -vxF "${timed:-none}")" "$@"
    make_tests 2 "$timed" "$@"
    repeat_alone "$@"

    not_run=0
    for test in $tests; do
        if [ -e "$directory/$test.trs" ]; then count_test "$test"; else not_run=$((not_run + 1)); fi
    done
    if [ $not_run != 0 ]; then
        note_failure "$name: make has not run $not_run tests"
        say "FAIL: $name: make has not run $not_run tests"
        show_log "$output"
    fi
    rm -f "$output"
    set -- $due
    say "$name: $# of $(echo $tests | wc -w) test programs have run"
    if [ $# -gt 10 ]; then say_slowest "$@"; elif is_again && [ $# -gt 0 ]; then printf '  %s\n' "$@"; fi
}

job_programs='$(filter-out $(all_tests),$(check_PROGRAMS))'

# whole_jobs NAME DIRECTORY TESTS PROGRAMS: both lists are expressions of make.
whole_jobs() {
    # Scanning the PCI bus is a sixth of a launch. With this, hwloc ignores a described topology, so such tests unset it.
    is_full || inside='env HWLOC_COMPONENTS=-linuxio CHAOS_COUNT=7 CRASH_EACH=3'
    suite "$1" "$2" "$3" check-whole P="$4"
    inside=
}
