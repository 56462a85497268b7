# shellcheck shell=sh
# What scripts/demo and scripts/test share: the packages, where to build, and building.
# Sourced with `top` set to the source tree (absolute); run with `set -eu`.
#
# Environment:
#   TRM_BUILD_ROOT   where the build directories go; without: the source tree, or, where
#                    that will not do, $XDG_CACHE_HOME/trireme (~/.cache/trireme)
#   TRM_LOG_LINES    how much of the log of what failed is shown (60)
#   TRM_NO_INSTALL   not empty: installs nothing, says what is missing
#   TRM_PYTHON       the interpreter for the tests of the Python package (/usr/bin/python3)
#   TRM_PARQUET      the prefix of a libparquet, or "no"; without: pkg-config's, else one from conda-forge

say() { printf '%s\n' "$@"; }
die() {
    printf '%s: %s\n' "${0##*/}" "$*" >&2
    exit 1
}

# --- Packages ---------------------------------------------------------------------
# A need is satisfied by what can be used, not by who installed it: an MPI from a module
# or a prefix of your own is as good as Debian's.

have_command() { command -v "$1" >/dev/null 2>&1; }
have_module() { have_command pkg-config && pkg-config --exists "$1"; }
have_mpi() { have_module ompi-c || have_module mpich; }
have_hdf5() { have_module hdf5-serial || have_module hdf5; }
have_file() { [ -e "$1" ]; }
have_python() { "${TRM_PYTHON:-/usr/bin/python3}" -c "import $1" 2>/dev/null; }
have_header() { echo "#include <$1>" | cc -E - >/dev/null 2>&1; }

# need PACKAGE TEST [ARGUMENT]: names the package in $missing unless the test succeeds.
missing=
need() {
    package=$1
    shift
    "$@" || missing="$missing $package"
}

# Trireme needs GCC 16 or Clang 22. Debian 12 has only the second.
if [ -z "${CC:-}" ] && ! [ "$(gcc -dumpversion 2>/dev/null | cut -d . -f 1)" -ge 16 ] 2>/dev/null; then
    export CC=clang-22 CXX=clang++-22
fi

needs_of_the_build() {
    need gcc have_command cc # for kernels
    [ "${CC:-}" != clang-22 ] || need clang-22 have_command clang-22
    need libc6-dev have_file /usr/include/stdio.h
    need make have_command make
    need autoconf have_command autoconf
    need automake have_command automake
    need libtool have_command libtoolize
    need pkg-config have_command pkg-config
    need libopenmpi-dev have_mpi
    need openmpi-bin have_command "${MPIRUN:-mpirun}"
    need libhwloc-dev have_module hwloc
    need zlib1g-dev have_module zlib
    need libzstd-dev have_module libzstd
    need libjansson-dev have_module jansson
    need libdeflate-dev have_module libdeflate
    need libisal-dev have_module libisal
    case $(uname -m) in
    x86_64) need libhyperscan-dev have_module libhs ;;
    aarch64) need libvectorscan-dev have_module libhs ;;
    esac
    need liblzma-dev have_module liblzma
    need libbz2-dev have_header bzlib.h
    need libhdf5-dev have_hdf5
    need libnetcdf-dev have_module netcdf
    case $(parquet_source) in no | nowhere) ;; *) need g++ have_command g++ ;; esac
}

# Other versions of clang-format lay the same code out differently.
needs_of_the_linter() {
    clang_format=clang-format-14
    need clang-format-14 have_command $clang_format
    need clang-tidy-22 have_command clang-tidy-22
    need shellcheck have_command shellcheck
    need flake8 have_command flake8
    need mypy have_command mypy
    need git have_command git
}

needs_of_aarch64() {
    need clang-22 have_command clang-22
    need gcc-aarch64-linux-gnu have_command aarch64-linux-gnu-gcc
    need libc6-dev-arm64-cross have_file /usr/aarch64-linux-gnu/include/stdio.h
    need qemu-user have_command qemu-aarch64
}

as_administrator() {
    if [ "$(id -u)" = 0 ]; then
        "$@"
    elif [ -t 0 ]; then
        sudo "$@"
    else
        sudo -n "$@"
    fi
}

apt_install() {
    # shellcheck disable=SC2086
    as_administrator env DEBIAN_FRONTEND=noninteractive \
        apt-get install -qq -y --no-install-recommends -o Dpkg::Use-Pty=0 $missing
}

# Installs what $missing names. Asks first only where somebody can answer.
install_missing() {
    [ -n "$missing" ] || return 0
    say "Missing from this machine:$missing"
    by_hand="apt-get install --no-install-recommends$missing"
    [ -z "${TRM_NO_INSTALL:-}" ] || die "not installing it (TRM_NO_INSTALL is set). By hand: $by_hand"
    have_command apt-get || die "apt-get not found: install the equivalents of these Debian packages, then try again"
    if [ "$(id -u)" != 0 ] && ! have_command sudo; then
        die "installing needs root, and sudo was not found. As root: $by_hand"
    fi
    if [ -t 0 ]; then
        printf 'Install from Debian'\''s packages now? [Y/n] '
        read -r answer || answer=n
        case $answer in [nN]*) die "not installed. By hand: $by_hand" ;; esac
    fi
    log=$(mktemp)
    say "Installing from Debian's packages …"
    # A list of packages that is empty or old is the usual reason for a first failure.
    if apt_install >"$log" 2>&1 ||
        { as_administrator apt-get update -qq >>"$log" 2>&1 && apt_install >>"$log" 2>&1; }; then
        rm -f "$log"
        return 0
    fi
    tail -n 20 "$log" >&2
    rm -f "$log"
    apt-cache show clang-22 >/dev/null 2>&1 || case $missing in
    *-22*) die "apt finds no Clang 22, which Debian 12 has in bookworm-security. Check apt's sources, then: $by_hand" ;;
    esac
    die "apt-get could not install it. By hand: $by_hand"
}

# --- Where to build ------------------------------------------------------------------
# In build-* directories of the source tree, which git ignores, if the tree belongs to who
# builds. A tree that is read-only, somebody else's or configured in place is left as it is:
# then a copy of it, kept up to date, is built under the cache directory. Sets $source and
# $builds.

tree_will_do() { [ -O "${top:?}" ] && [ -w "$top" ] && [ ! -e "$top/config.status" ]; }

choose_place() {
    if [ -n "${TRM_BUILD_ROOT:-}" ]; then
        mkdir -p "$TRM_BUILD_ROOT"
        builds=$(cd "$TRM_BUILD_ROOT" && pwd)
    elif tree_will_do; then
        builds=$top
    else
        builds=${XDG_CACHE_HOME:-${HOME:?}/.cache}/trireme/$(printf '%s' "$top" | cksum | tr ' ' -)
        mkdir -p "$builds"
    fi
    source=$top
    tree_will_do || copy_tree
}

# The files of the tree, without what git, autogen.sh and a build in place leave there.
tree_files() {
    (cd "$top" && find . \
        \( -name .git -o -type d -path './build*' -o -type d -name '_*' -o -name autom4te.cache -o -name .libs -o -name .deps \) -prune -o \
        \( -path ./m4/libtool.m4 -o -path './m4/lt*.m4' -o -path './config*' -o -path ./Makefile -o -path ./Makefile.in -o -path ./aclocal.m4 \
        -o -path ./libtool -o -path ./stamp-h1 -o -path ./trireme.pc -o -name '*.o' -o -name '*.lo' -o -name '*.la' \
        -o -name '*.log' -o -name '*.trs' \) ! -path ./configure.ac -o \
        -type f \( ! -perm /100 -o -exec grep -qI '^#!' {} \; ! -exec grep -q 'enerated by libtool' {} \; \) -print) | sort
}

# File times are kept, so that make sees what has changed; what is gone goes.
copy_tree() {
    source=$builds/source
    say "Building a copy of the source tree in $builds."
    mkdir -p "$source/m4"
    tree_files >"$builds/files.new"
    if [ -f "$builds/files" ]; then
        comm -23 "$builds/files" "$builds/files.new" | (cd "$source" && xargs -r -d '\n' rm -f)
    fi
    tar -C "$top" -c -T "$builds/files.new" | tar -C "$source" -x --no-same-owner
    mv "$builds/files.new" "$builds/files"
}

# --- libparquet, which Debian 12 lacks ---------------------------------------------------------
# Prints a prefix, pkg-config, the program that can download it, "no" or "nowhere".
parquet_source() {
    if [ -n "${TRM_PARQUET:-}" ]; then
        say "$TRM_PARQUET"
    elif have_module 'parquet >= 25'; then
        say pkg-config
    elif [ -e "$builds/build-parquet/ready" ]; then
        say "$builds/build-parquet"
    elif [ -n "${TRM_NO_INSTALL:-}" ]; then
        say nowhere
    elif have_command micromamba; then
        say micromamba
    elif have_command conda; then
        say conda
    else
        say nowhere
    fi
}

# Starts the download, if one is needed. await_parquet must follow.
download_seconds=600
arrow_version=25.0.0
downloader=
fetch_parquet() {
    installer=$(parquet_source)
    case $installer in micromamba | conda) ;; *) return 0 ;; esac
    say "Downloading libparquet from conda-forge into $builds/build-parquet (300 MB; TRM_PARQUET=no skips it) …"
    rm -rf "$builds/build-parquet"
    download_log=$(mktemp)
    timeout $download_seconds "$installer" create -q -y -p "$builds/build-parquet" --override-channels -c conda-forge \
        "libparquet=$arrow_version" "libarrow=$arrow_version=*cpu" </dev/null >"$download_log" 2>&1 &
    downloader=$!
    trap '[ -z "$downloader" ] || kill "$downloader" 2>/dev/null; rm -f "$download_log"' EXIT
    trap 'exit 1' HUP INT TERM
}

# Sets $with_parquet to the option for configure, and says why if Parquet is skipped.
# shellcheck disable=SC2034
await_parquet() {
    if [ -n "$downloader" ]; then
        if wait "$downloader"; then : >"$builds/build-parquet/ready"; else tail -n 5 "$download_log"; fi
        downloader=
    fi
    with_parquet=--without-parquet
    case $(parquet_source) in
    no) say "Parquet is skipped: TRM_PARQUET is \"no\"." ;;
    nowhere) say "Parquet is skipped: pkg-config finds no libparquet 25 or later. docs/install.md says where to get it." ;;
    micromamba | conda) say "Parquet is skipped: the download of libparquet failed." ;;
    pkg-config) with_parquet=--with-parquet ;;
    *) with_parquet=--with-parquet=$(realpath -m "$(parquet_source)") ;;
    esac
    case $with_parquet in *' '*)
        say "Parquet is skipped: libtool cannot use a library whose path has a space. Set TRM_BUILD_ROOT."
        with_parquet=--without-parquet
        ;;
    esac
}

# --- Building ----------------------------------------------------------------------------
cores() { nproc 2>/dev/null || echo 2; }

# The end of a log, and before it the lines of a long one that say what went wrong.
show_log() {
    lines=${TRM_LOG_LINES:-60}
    [ "$(wc -l <"$1")" -le "$lines" ] || grep -nE 'error:|Error [0-9]|undefined reference|ERROR: ' "$1" | head -n 20 || :
    tail -n "$lines" "$1"
}

# quietly WHAT COMMAND…: its output is seen only if it fails, the end of it.
quietly() {
    what=$1
    shift
    log=$(mktemp)
    if "$@" >"$log" 2>&1; then
        rm -f "$log"
        return 0
    fi
    say "$what failed:"
    show_log "$log"
    rm -f "$log"
    return 1
}

make_configure() {
    if [ -x "$source/configure" ] && [ -f "$source/Makefile.in" ]; then return 0; fi
    quietly "autogen.sh" "$source/autogen.sh"
}

# configure_in DIRECTORY OPTION…: once; again when the options have changed.
configure_in() {
    directory=$1
    shift
    mkdir -p "$directory"
    [ -f "$directory/Makefile" ] && [ "$(cat "$directory/configured-with" 2>/dev/null)" = "$*" ] && return 0
    (cd "$directory" && quietly "configure $*" "$source/configure" -q "$@") || return 1
    printf '%s\n' "$*" >"$directory/configured-with"
}

# Open MPI refuses root unless told twice; a person who is not root is not told.
allow_mpirun_as_root() {
    [ "$(id -u)" = 0 ] || return 0
    export OMPI_ALLOW_RUN_AS_ROOT=1 OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1
}

# The input of the demos. Prints a link in each direction for each #include.
list_includes() {
    tree_files | grep '\.[ch]$' | (cd "$top" && xargs -d '\n' awk -F '["<>]' \
        '/^#include ["<]/ { file = substr(FILENAME, 3); print file "\t" $2; print $2 "\t" file }')
}
