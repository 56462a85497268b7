# shellcheck shell=sh disable=SC2154
# What the scripts of this folder share; sourced after tests/cluster/lib.sh. It lays out the headers and
# pkg-config files of the build as an installation has them, and changes to $work.
plain_file_system
here=$srcdir/tests/interface
CC=$(sed -n 's/^CC = //p' "$builddir/Makefile")
# shellcheck source=tests/releases/list.sh
. "$srcdir/tests/releases/list.sh"
mkdir -p "$work/include/trireme-1" "$work/pkgconfig" "$work/1d356ee" "$work/8e393cf" "$work/9ba0ea7"
find "$srcdir/jobs" -name 'trireme*.h' -exec cp {} "$work/include" \;
cp "$builddir/compat/include/trireme.h" "$work/include/trireme-1"
cp "$here/releases/1d356ee.header" "$work/1d356ee/trireme.h"
cp "$here/releases/8e393cf.header" "$work/8e393cf/trireme.h"
cp "$here/releases/8e393cf.test-header" "$work/8e393cf/trireme_test.h"
cp "$here/releases/9ba0ea7.header" "$work/9ba0ea7/trireme.h"
for release in $(releases_since 0.3.0); do
    mkdir "$work/$release"
    for header in "$here/releases/$release"/*.header; do cp "$header" "$work/$release/$(basename "$header" .header).h"; done
done
for name in trireme trireme-1; do
    sed "s|^libdir=.*|libdir=$builddir/.libs|; s|^includedir=.*|includedir=$work/include|" "$builddir/$name.pc" \
        >"$work/pkgconfig/$name.pc"
done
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

# link_as_released OUTPUT ARGUMENT…: links a program against a library without symbol versions, as both releases
# had. The program then runs with the library of this build.
link_as_released() {
    if [ ! -e "$work/unversioned" ]; then
        mkdir "$work/unversioned"
        awk '$1 == "symbol" && !seen[$2]++ { print $3 == "data" ? "const char " $2 "[" $4 "] = {1};" : "int " $2 "(void) { return 0; }" }' \
            "$here"/releases/*.surface >"$work/unversioned/library.c"
        compile -w -fPIC -shared -Wl,-soname,libtrireme.so.0 "$work/unversioned/library.c" -o "$work/unversioned/libtrireme.so"
    fi
    compile -o "$@" -L"$work/unversioned" -ltrireme -Wl,-rpath,"$builddir/.libs"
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
