# shellcheck shell=sh disable=SC2016,SC2034,SC2154
# What scripts/test and .ci/run share: running checks and counting them. Sourced after lib.sh.

# usage WORD: the script's opening comment, after a word that it does not know.
usage() {
    case $1 in -h | --help) ;; *) say "$0: \"$1\" is none of the words below." ;; esac
    sed -n '2,/^set/{/^set/d; /^# shellcheck/d; s/^# \{0,1\}//; p}' "$0"
    exit 2
}

# --- What was counted ----------------------------------------------------------------
passed=0 failed=0 skipped=0 failures='' unsteady=''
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

note_unsteady() {
    unsteady="$unsteady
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
    [ -z "$unsteady" ] || printf 'Unsteady, having failed once and then passed alone:%s\n\n' "$unsteady"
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

# shellcheck source=scripts/suites.sh
. "$top/scripts/suites.sh"

# --- The environment of builds and tests -----------------------------------------------
allow_mpirun_as_root
export TRM_HISTORY="$top" # a copy of the tree has none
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
