# shellcheck shell=sh disable=SC2034,SC2154
# What the scripts of this folder share; sourced after tests/cluster/lib.sh. It lays out the headers and
# pkg-config files of the build as an installation has them, and changes to $work.
plain_file_system
here=$srcdir/tests/interface
CC=$(sed -n 's/^CC = //p' "$builddir/Makefile")
mkdir -p "$work/include" "$work/pkgconfig"
find "$srcdir/jobs" -name 'trireme*.h' -exec cp {} "$work/include" \;
sed "s|^libdir=.*|libdir=$builddir/.libs|; s|^includedir=.*|includedir=$work/include|" "$builddir/trireme.pc" \
    >"$work/pkgconfig/trireme.pc"
export PKG_CONFIG_PATH="$work/pkgconfig" PATH="$builddir:$PATH"
unset MAKEFLAGS MFLAGS MAKELEVEL
cd "$work" || exit 1

# ok NAME COMMAND…: the command succeeds.
ok() {
    name=$1
    shift
    if "$@" >"$work/err" 2>&1; then pass "$name"; else fail "$name" "$*"; fi
}

# says NAME STATUS PATTERN COMMAND…: the command ends with this status and a message that matches.
says() {
    name=$1 code=$2 pattern=$3
    shift 3
    "$@" >"$work/err" 2>&1
    got=$?
    if [ "$got" = "$code" ] && grep -Eq -- "$pattern" "$work/err"; then
        pass "$name"
    else
        fail "$name" "status $got; expected $code and: $pattern"
    fi
}

# prints NAME TEXT COMMAND…: the command succeeds, and its output is TEXT (with printf's escapes).
prints() {
    name=$1
    printf '%b' "$2" >"$work/wanted"
    shift 2
    if "$@" >"$work/printed" 2>"$work/err" && diff "$work/wanted" "$work/printed" >"$work/err"; then
        pass "$name"
    else
        fail "$name" "$*"
    fi
}

compile() {
    # shellcheck disable=SC2086 # CC may have several words
    $CC -Wall -Wextra -Wno-unused-parameter -Werror "$@"
}

# page FILE: runs the commands of docs/FILE.
page() {
    # shellcheck source=/dev/null
    . "$srcdir/tests/support/steps.sh"
    page_dir=$work/${1#../}
    mkdir -p "$page_dir"
    steps "$page_dir" "$srcdir/docs/$1"
    cd "$page_dir" || exit 1
    for step in step-*; do
        needs=$(sed -n '1s/^command -v \([^ ]*\) .*/\1/p' "$step")
        if command -v "${needs:-sh}" >/dev/null; then ok "$1: $step" sh -e "$step"; else skip "$1: $step" "no $needs"; fi
    done
    cd "$work" || exit 1
}
