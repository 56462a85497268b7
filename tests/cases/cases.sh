# shellcheck shell=sh disable=SC2154
# Small, independent cases that use the command as people do. Sourced; the script ends with run_cases.
#
# A case is a function named case_WHAT_MUST_HOLD. It runs with `set -e` in an empty directory, with the build's
# `trireme` on its PATH, and must leave no process behind. `set -e` overlooks `! COMMAND` and all but the last
# command of `A && B`, so assert with the functions below. To run some cases, in the build directory:
#
#   TRM_TEST_CASE='*header*' srcdir=.. ../tests/cases/NAME.sh
# shellcheck source=tests/cluster/lib.sh
. "${srcdir:-.}/tests/cluster/lib.sh"
plain_file_system
case $0 in # a leak check keeps the watcher out
*/costly/* | */values/* | */farm/map_commands.sh | */farm/named.sh | */inputs/paths.sh)
    export ASAN_OPTIONS="${ASAN_OPTIONS:-}:detect_leaks=0"
    ;;
esac
mkdir "$work/bin"
ln -s "$trireme" "$work/bin/trireme"
PATH=$work/bin:$PATH

wrong() {
    printf '%s\n' "$*" >"$work/wrong"
    exit 1
}

skip_case() {
    printf '%s\n' "$*" >"$work/skipped"
    exit 0
}

# need_python MODULE…: sets $python to one that has them. TRM_TEST_PYTHON names a further one.
need_python() {
    for python in "${TRM_TEST_PYTHON:-python3}" python3 /usr/bin/python3; do
        "$python" -c 'import importlib.util as u, sys; sys.exit(not all(map(u.find_spec, sys.argv[1:])))' "$@" 2>/dev/null && return
    done
    skip_case "no Python has $*"
}

# Under `unshare --mount sh -c "$other_host" sh COMMAND…`, the command seems to run on another host.
# shellcheck disable=SC2016
other_host='mount --bind boot /proc/sys/kernel/random/boot_id && exec "$@"'
needs_other_host() {
    echo 00000000-0000-0000-0000-000000000000 >boot
    unshare --mount sh -c "$other_host" sh true 2>/dev/null || skip_case 'this user cannot make mount namespaces'
}

tree_of() {
    echo "$1"
    for child in $(ps -o pid= --ppid "$1"); do tree_of "$child"; done
}

# exits STATUS COMMAND…: its output is then in $work/stdout, and its messages in $work/err.
exits() {
    wanted_status=$1 status=0
    shift
    "$@" >"$work/stdout" 2>"$work/err" || status=$?
    [ $status = "$wanted_status" ] || wrong "status $status, not $wanted_status: $*"
}

# holds FILE TEXT: TEXT has the escapes of printf's %b.
holds() { printf '%b' "$2" | cmp -s - "$1" || wrong "${1##*/} is not '$2', but '$(head -c 600 "$1")'"; }

# prints TEXT COMMAND…: the command succeeds with exactly this output.
prints() {
    wanted_text=$1
    shift
    exits 0 "$@"
    holds "$work/stdout" "$wanted_text"
}

# prints_sorted TEXT COMMAND…: the same, if its lines are sorted.
prints_sorted() {
    wanted_text=$1
    shift
    exits 0 "$@"
    LC_ALL=C sort "$work/stdout" >"$work/sorted"
    holds "$work/sorted" "$wanted_text"
}

# These match an extended regular expression against the last command's messages.
says() { grep -aEq -e "$1" "$work/err" || wrong "does not say: $1"; }
never_says() { ! grep -aEq -e "$1" "$work/err" || wrong "says: $1"; }

# compile_kernel NAME: makes NAME.so of standard input, which need not include the usual headers.
compile_kernel() {
    ${CC:-cc} -fPIC -shared -I"$srcdir/jobs" -include stdio.h -include stdlib.h -include string.h -include trireme.h \
        -x c - -o "$1.so"
}

# follow_page PAGE: runs the commands of a page in docs/, which must print what the page shows.
follow_page() {
    (. "$srcdir/tests/support/steps.sh" && steps . "$srcdir/docs/$1")
    for step in step-*; do
        sed "s|\$(pkg-config --cflags trireme)|-I'$srcdir/jobs'|" "$step" >script
        (default_timeouts && exits 0 sh -e script)
        rm "$step"
    done
}

run_case() {
    title=$(echo "$1" | tr _ ' ')
    rm -f "$work/wrong" "$work/skipped" "$work/err"
    case_dir=$work/case$((passed + failed + skipped)) # messages name it, so it must not have the title's words
    mkdir "$case_dir"
    (
        set -e
        cd "$case_dir"
        "case_$1"
    ) </dev/null
    status=$?
    if [ -e "$work/wrong" ]; then # also from a pipeline, whose `exit` ends only itself
        fail "$title" "$(cat "$work/wrong")"
    elif [ $status != 0 ]; then
        fail "$title" "a command ended with status $status"
    elif [ -e "$work/skipped" ]; then
        skip "$title" "$(cat "$work/skipped")"
    elif no_process_left; then
        pass "$title"
    else
        fail "$title" "$why"
    fi
}

run_cases() {
    cases=$(sed -n 's/^case_\([A-Za-z0-9_]*\)() .*/\1/p' "$0")
    [ -z "${TRM_TEST_SAMPLE:-}" ] || cases=$(sed -n "s|^.*/${0##*/} ||p" "$TRM_TEST_SAMPLE") # of sample_cases.py
    for one in $cases; do
        # shellcheck disable=SC2254
        case $one in ${TRM_TEST_CASE:-*}) run_case "$one" ;; esac
    done
    [ $((passed + failed + skipped)) -gt 0 ] || fail 'cases' 'none has run'
    finish
}
