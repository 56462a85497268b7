#!/bin/sh
# Runs today's cases on the last release, to find commands whose result has changed. Run it in the build directory:
#
#   srcdir=.. ../tests/releases/breaks.sh [--full] [SCRIPT.sh | test_NAME.py]…
#
# A test of tests/python runs with the release's package, and differs if it fails there.
# corrections.txt must list each difference with its reason, and none that is gone. Without --full, only two kinds of
# cases run: those that are new or changed since the commit in last-checked, and those listed now or in that commit.
# The release gives an unchanged case the same result. TRM_TEST_CASE selects among them.
JOB_SECONDS=${JOB_SECONDS:-30} # the release may hang where this build does not
# shellcheck source=tests/cluster/lib.sh
. "${srcdir:-.}/tests/cluster/lib.sh"
plain_file_system
unset TRM_TEST_FULL # the longest cases would look like hangs
# shellcheck source=tests/releases/list.sh
. "$srcdir/tests/releases/list.sh"
release=$last_release
# shellcheck source=tests/releases/release.sh
. "$srcdir/tests/releases/release.sh"
once install_release

# What cases use of a build directory: the release's product, and this build's tools.
view=$work/build
mkdir -p "$view/kernels" "$view/formats"
ln -s "$old/prefix/bin/trireme" "$old/build/config.h" "$old/build/trireme.pc" "$builddir/tests" "$view"
ln -s "$old/prefix/lib" "$view/.libs"
ln -s "$old/prefix/lib/trireme/kernels" "$view/kernels/.libs"
ln -s "$old/prefix/lib/trireme/formats" "$view/formats/.libs"
${CC:-cc} -shared -fPIC -I"$builddir" "$srcdir/tests/releases/note_status.c" -o "$view/note_status.so" -ldl || exit 99

mkdir "$work/checked"
checked=$(cat "$srcdir/tests/releases/last-checked")
git -C "$history" archive "$checked" tests/cases tests/python tests/releases/corrections.txt | tar -x -C "$work/checked" || exit 99
[ "$checked" != "$release" ] || rm "$work/checked/tests/releases/corrections.txt" # those are about the release before it

export srcdir JOB_SECONDS
builddir=$view TMPDIR=${work%/*} PYTHONPATH=$srcdir/tests/support \
    python3 -B "$srcdir/tests/releases/breaks.py" "$old" --checked "$work/checked" "$@"
