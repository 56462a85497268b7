# shellcheck shell=sh disable=SC2154
# Builds $release from the git history, once per build directory. Sourced after tests/cluster/lib.sh.
old=$builddir/releases/$release
history=${TRM_HISTORY:-$srcdir}
git -C "$history" cat-file -e "$release" || { echo 'skipped: it needs the git history' && exit 77; }

# Leaves $old/source, $old/build, and the installed release in $old/prefix.
install_release() {
    rm -rf "$old"
    mkdir -p "$old/source" "$old/build"
    git -C "$history" archive "$release" | tar -x -C "$old/source"
    cd "$old/source" || exit
    ./autogen.sh
    cd ../build || exit
    # It must read the formats that this build reads.
    parquet=$("$builddir/config.status" --config | grep -oE -e "--with(out)?-parquet[^' ]*" | tail -n 1)
    ../source/configure -q --disable-dependency-tracking --prefix="$old/prefix" ${parquet:+"$parquet"} CFLAGS=-O0 CXXFLAGS=-O0
    make -s -j"$(nproc)" install
}

# once FUNCTION: runs it with `set -e`, unless it has succeeded before. A failure ends the script.
once() {
    [ ! -e "$old/$1.done" ] || return 0
    (
        set -e
        unset MAKEFLAGS MFLAGS MAKELEVEL
        "$1"
        : >"$old/$1.done"
    ) >"$work/err" 2>&1
    [ -e "$old/$1.done" ] || { fail "$release" 'it does not build' && finish; }
    : >"$work/err"
}
