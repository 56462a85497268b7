# shellcheck shell=sh disable=SC2016,SC2034,SC2154
# What scripts/test and .ci/run share: running checks and counting them. Sourced after lib.sh.

# --- What was counted ----------------------------------------------------------------
passed=0 failed=0 skipped=0 failures=
began=$(date +%s)

heading() {
    say ""
    say "==> $* (after $(($(date +%s) - began)) s)"
}

note_failure() {
    failed=$((failed + 1))
    failures="$failures
  $1"
}

# note_skip TEXT: the caller counts it. Otherwise a failed download would turn tests off, and CI would pass.
note_skip() {
    say "SKIP: $1"
    [ "${CI:-}" = true ] || return 0
    say "SKIP: $1" | grep -qE -e "$(grep '^[^#]' "$top/tests/expected-skips.txt")" ||
        note_failure "not in tests/expected-skips.txt: $1"
}

# note_skips WHAT LOG COUNT: for the lines of scripts and of cmocka. COUNT is what the test itself has counted.
note_skips() {
    reasons=$(sed -n 's/^skipped: //p; /listed below/d; s/^\[  SKIPPED \] //p' "$2" | sort -u)
    [ -n "$reasons" ] || [ "$3" != 0 ] || return 0
    while read -r reason; do note_skip "$1: ${reason:-it gives no reason}"; done <<END
$reasons
END
}

# check WHAT COMMAND…: a test of its own; 77 means skipped, and the output why.
check() {
    what=$1
    shift
    output=$(mktemp)
    status=0
    "$@" >"$output" 2>&1 || status=$?
    case $status in
    0)
        passed=$((passed + 1)) skipped=$((skipped + $(grep -c '^skipped: ' "$output" || :)))
        say "PASS: $what"
        note_skips "$what" "$output" 0
        ;;
    77) skipped=$((skipped + 1)) && note_skip "$what: $(tail -n 1 "$output")" ;;
    *)
        note_failure "$what"
        say "FAIL: $what"
        show_log "$output"
        ;;
    esac
    rm -f "$output"
    [ $status = 0 ] || [ $status = 77 ]
}

# What a test program counted itself: cmocka's summary, or a line `N passed, N failed`; a
# program that says neither is one test. Prints PASSED FAILED SKIPPED.
count_of() {
    result=$(sed -n 's/^:test-result: *\([A-Z]*\).*/\1/p' "$1.trs" | head -n 1)
    awk -v result="$result" '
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

# A test's log is created when it starts, and its .trs is written when it ends. Not every file system knows the first.
say_slowest() {
    say "The slowest, beside others that ran at the same time:"
    find "$1" -name '*.trs' -printf '%Ts %P\n' | while read -r ended test; do
        started=$(stat -c %W "$1/${test%.trs}.log")
        [ "$started" = 0 ] || printf '%5d s  %s\n' $((ended - started)) "${test%.trs}"
    done | sort -nr | head -n 10
}

# suite NAME DIRECTORY TARGET [MAKE ARGUMENT…]: runs it and adds up what its .trs files say. $inside: a command
# that runs make elsewhere.
inside=
suite() {
    name=$1 directory=$2 target=$3
    shift 3
    find "$directory" -name '*.trs' -exec rm -f {} +
    output=$(mktemp)
    status=0
    at_once=$(($(cores) + 8)) # whole jobs often wait
    case $target in check-unit | check-one) at_once=$(($(cores) + 2)) ;; esac
    # shellcheck disable=SC2086
    $inside make -C "$directory" -s -k -j$at_once "$target" "$@" >"$output" 2>&1 || status=$?
    ran=0
    for trs in $(find "$directory" -name '*.trs' | sort); do
        test=${trs%.trs} ran=$((ran + 1))
        count=$(count_of "$test")
        passed=$((passed + ${count%% *})) failed=$((failed + $(echo "$count" | cut -d' ' -f2)))
        skipped=$((skipped + ${count##* }))
        case $count in
        *' 0 '*) note_skips "$name: ${test#"$directory"/}" "$test.log" "${count##* }" ;;
        *)
            failures="$failures
  $name: ${test#"$directory"/}"
            say "FAIL: $name: ${test#"$directory"/}"
            show_log "$test.log"
            ;;
        esac
    done
    say "$name: $ran test programs"
    [ $ran -le 10 ] || say_slowest "$directory"
    if [ $ran = 0 ] || { [ $status != 0 ] && ! grep -q '^# FAIL: *[1-9]\|^# ERROR: *[1-9]' "$output"; }; then
        note_failure "$name: make $target"
        say "FAIL: make $target ended with status $status"
        show_log "$output"
    fi
    rm -f "$output"
}

# build NAME CONFIGURE-OPTION…: in its directory; what it failed at counts as a failed test.
build() {
    directory=$builds/build-$1
    shift
    check "configure $*" configure_in "$directory" "$@" &&
        check "build $*" make -C "$directory" -s -j"$(cores)"
}

late_packages=
finish() {
    [ -z "$late_packages" ] || wait "$late_packages" || : # apt must not be interrupted
    say ""
    [ -z "$failures" ] || printf 'Failures:%s\n\n' "$failures"
    if [ $skipped = 0 ]; then
        say "$passed passed, $failed failed"
    else
        say "$passed passed, $failed failed, $skipped skipped"
    fi
    [ $failed = 0 ] && [ $passed != 0 ]
    exit
}

# The fast stages come first, and the first one that fails ends the run. Nobody waits for --full, so it goes on.
stage() {
    [ $failed = 0 ] || is_full || finish
    heading "$1"
}

is_full() { [ -n "${TRM_TEST_FULL:-}" ]; }

# --- Which tests run when, as expressions of make --------------------------------------
# Besides the unit tests, scripts/test runs the first tests, and .ci/run the later ones.
one_host_tests='tests/cluster/local.sh tests/cluster/examples.sh tests/cluster/failover.sh'
slow_kinds='tests/cluster/% tests/simulation/% tests/house/lint.sh'
later_tests="\$(filter-out \$(quick_tests) $one_host_tests,\$(filter $slow_kinds,\$(all_tests)))"
longest_test=tests/python/pytest.sh # it starts first, or it would run alone at the end
first_tests="$longest_test \$(filter-out \$(quick_tests) $later_tests $longest_test,\$(all_tests))"
job_programs='$(filter-out $(all_tests),$(check_PROGRAMS))'

# whole_jobs NAME DIRECTORY TESTS PROGRAMS: both lists are expressions of make.
whole_jobs() {
    # Scanning the PCI bus is a sixth of a launch. With this, hwloc ignores a described topology, so such tests unset it.
    is_full || inside='env HWLOC_COMPONENTS=-linuxio CHAOS_COUNT=7 CRASH_EACH=3'
    suite "$1" "$2" check-whole T="$3" P="$4"
    inside=
}

# --- The environment of builds and tests -----------------------------------------------
allow_mpirun_as_root
# Optimising a unit test takes ten times as long as compiling it, and far longer than it runs. The product and the
# simulations are optimised all the same. libtool, which runs for every file, starts faster under dash than under bash.
if ! is_full; then
    export MAKEFLAGS='--eval=tests/unit/%.o:CFLAGS+=-O0'
    for long in reader task datapath; do # these run long enough
        MAKEFLAGS="$MAKEFLAGS --eval=tests/unit/workers/test_$long.o:CFLAGS+=-Og"
    done
    MAKEFLAGS="$MAKEFLAGS --eval=tests/%.o:CXXFLAGS+=-O0"
    # mpirun and every rank would load these and look for devices. The tests describe their devices in files.
    export HWLOC_PLUGINS_BLACKLIST=hwloc_pci,hwloc_opencl,hwloc_gl,hwloc_xml_libxml
fi
# With relative paths, the copy of scripts/mutate and other clones find the objects of this tree.
for compilers in /usr/lib/ccache /usr/lib64/ccache; do PATH=$compilers:$PATH; done
export CCACHE_BASEDIR="$top" CCACHE_NOHASHDIR=1 CCACHE_DEPEND=1
! have_command dash || CONFIG_SHELL=$(command -v dash)
export CONFIG_SHELL
