#!/bin/sh
# What `make install` lays down is all that a user needs: the header, the library with the
# names that the header declares and no others, the pkg-config file. Kernels and programs
# are compiled and run as the documents say, from an empty directory. The tree is not where it was
# configured to be, no variable of the environment says where, and in the end it is moved once more.
set -u
[ "$(id -u)" != 0 ] || export OMPI_ALLOW_RUN_AS_ROOT=1 OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1
unset TRIREME_KERNEL_DIR TRIREME_FORMAT_DIR LD_LIBRARY_PATH
unset MAKEFLAGS MFLAGS MAKELEVEL # of the make that runs this: what it prints is not asked for
top=$(cd "${srcdir:-.}" && pwd)
srcdir=$top
if grep -q '^#define TRM_SANITIZED' config.h; then
    echo "skipped: a build with a sanitizer is not for installing"
    exit 77
fi
build=$PWD
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
passed=0 failed=0 skipped=0

ok() {
    what=$1
    shift
    if "$@" >"$work/out" 2>&1; then
        passed=$((passed + 1))
    elif [ $? = 77 ]; then
        skipped=$((skipped + 1))
        echo "skipped: $what: its tool is missing"
    else
        failed=$((failed + 1))
        echo "not so: $what"
        cat "$work/out"
    fi
}

variable() { sed -n "s/^$1 = //p" Makefile; }
CC=$(variable CC)
root=$work/root
# The directories as configured, whatever the prefix is made of.
show() { make -s --no-print-directory -f - show <<END
include Makefile
show:
	@echo \$($1)
END
}
libdir=$root$(show libdir)
includedir=$root$(show includedir)
bindir=$root$(show bindir)
prefix=$(show prefix)
moduledir=$(dirname "$(show modulefiledir)")
mandir=$root$(show mandir)

flock . make -s install DESTDIR="$root" >"$work/install" 2>&1 || {
    echo "make install failed:"
    cat "$work/install"
    exit 1
}
export PKG_CONFIG_PATH="$libdir/pkgconfig"
cflags=$(pkg-config --cflags trireme) || exit 1
libs=$(pkg-config --libs trireme) || exit 1
version=$(variable PACKAGE_VERSION)

ok "the headers are installed" [ "$(find "$includedir" -type f -printf '%P\n' | LC_ALL=C sort | xargs)" = "trireme.h trireme_cxx.h trireme_format.h trireme_macros.h trireme_private.h trireme_test.h trireme_writer.h" ]
ok "pkg-config knows the version" [ "$(pkg-config --modversion trireme)" = "$version" ]
ok "pkg-config knows where kernels go" [ -n "$(pkg-config --variable=kerneldir trireme)" ]
library=$(readlink -f "$libdir/libtrireme.so")
ok "the library's file carries its version" [ "${library##*/}" = libtrireme.so.0.6.0 ]
ok "the soname is libtrireme.so.0" sh -c "objdump -p '$library' | grep -q 'SONAME *libtrireme.so.0\$'"

# What is installed of the documents has no link that leads nowhere.
links() (
    cd "$root$(show docdir)" || return 1
    grep -oHE '\]\([^)#:]+' ./*.md docs/*.md docs/*/*.md | sed 's/:](/ /' | while read -r page link; do
        case $link in https) continue ;; esac
        [ -e "$(dirname "$page")/$link" ] || echo "$page: $link"
    done >"$work/nowhere"
    [ ! -s "$work/nowhere" ] || { cat "$work/nowhere"; return 1; }
)
ok "links in what is installed lead somewhere" links

# --- The names that it shows -----------------------------------------------------------
{
    sed -n 's/.*TRM_API.* \**\(trm_[a-z0-9_]*\)(.*/\1/p' "$top/jobs/trireme.h" "$top/jobs/trireme_macros.h"
    echo main             # of a program that only declares a job
    echo trm_command_main # of the `trireme` program, in no header for users
    echo trm_private_objects_loaded # likewise
    echo trm_private_variable_asked # likewise
    grep -oh 'trm_private_[a-z_]*' "$top/jobs/trireme_private.h" | grep -v named_share # which a kernel defines
} | sort -u >"$work/declared"
nm -D --defined-only "$library" | awk '$2 != "A" { sub(/@.*/, "", $3); print $3 }' | sort >"$work/shown"

ok "the library shows what the header declares and nothing else" diff "$work/declared" "$work/shown"

# --- How clusters install it ---------------------------------------------------------------
recipe=$top/packaging/spack/spack_repo/trireme/packages/trireme/package.py
command -v python3 >/dev/null 2>&1 &&
    ok "the Spack recipe is Python" python3 -c "compile(open('$recipe').read(), 'package.py', 'exec')"
# shellcheck source=tests/releases/list.sh
. "$top/tests/releases/list.sh"
ok "the Spack recipe has the last release" grep -q "commit=\"$last_release" "$recipe"
ok "configure has the options of the Spack recipe" sh -c "
    sed -n 's/^    \"\([^\"]*\)\": .*/\1/p' '$recipe' | grep . >'$work/options' &&
    '$top/configure' --help >'$work/help' &&
    while read -r option; do grep -q -- \"--with[out]*-\$option\" '$work/help' || exit 1; done <'$work/options'"
ok "the container installs what a build needs" sh -c "
    sed -n '/^needs_of_the_build/,/^}/s/^ *need \([^ ]*\).*/\1/p' '$top/scripts/lib.sh' | while read -r package; do
        grep -q -- \"\$package\" '$top/packaging/trireme.def' || { echo \"\$package is missing\"; exit 1; }
    done"
packed() (
    XZ_OPT=-0 make -s portable >"$work/portable" 2>&1 || { cat "$work/portable"; return 1; }
    tail -n 1 "$work/portable" | grep -q 'tar.xz needs GLIBC_' && mkdir "$work/home" &&
        tar -C "$work/home" --strip-components 1 -xJf "trireme-$version-"*.tar.xz &&
        ldd "$work/home/bin/trireme" | grep "libhwloc.* => $work/home/" && "$work/home/bin/trireme" jobs
)
ok "make portable: a packed tree with a hwloc of its own" packed

# --- Users' code ------------------------------------------------------------------------
cd "$work" || exit 1
plain_path=$PATH
PATH=$bindir:$PATH
TMPDIR=$work/tmp
export PATH TMPDIR
mkdir tmp
cat >own_program.c <<'END'
#include <trireme.h>

static int map(trm_task *task, const trm_record *line)
{
    trm_emit_u64(task, line->data, line->len, 1);
    return 0;
}

TRM_JOB(own, .in = {{.map = map, .value = "u", .fold = trm_sum}});
END
strict="-Wall -Wextra -Wpedantic -Werror"
# shellcheck disable=SC2086
{
    ok "a program compiles and links" $CC $strict $cflags own_program.c -o own_program $libs
    ok "it needs no main of its own" sh -c "./own_program --help | grep -q 'own_program .*-o DIR'"
}
ok "trireme says the version" sh -c "trireme version | grep -qF '$version'"
ok "trireme lists the kernels" sh -c "trireme jobs | grep -q wordcount"
ok "the manual is installed" sh -c "
    trireme help | sed -n 's/^  \([a-z]*\)  .*/\1/p' | while read -r command; do
        [ -s '$mandir/man1/trireme-'\$command.1 ] || { echo \"\$command is missing\"; exit 1; }
    done && [ -s '$mandir/man3/trireme.h.3' ]"

# --- The documents, to the letter ----------------------------------------------------------
# A block behind a line "<!-- file: NAME -->" is that file, one behind "<!-- run -->" is run by
# sh -e, in the order of the page, in a directory in which data/ holds some text. "<!-- run if TOOL -->": where
# that is installed.
# shellcheck source=tests/support/steps.sh
. "$top/tests/support/steps.sh"

# page PAGE [DIRECTORY]
page() {
    dir=$work/${2:-$(page_name "$1")}
    mkdir -p "$dir/data"
    cp "$top/LICENSE" "$top"/docs/*.md "$dir/data"
    steps "$dir" "$1"
    cd "$dir" || exit 1
    for kernel in *.c; do
        [ -e "$kernel" ] || continue
        # shellcheck disable=SC2086
        ok "$1: $kernel compiles as C11 without a warning" \
            $CC -std=c11 $strict -Wno-unused-parameter $cflags -fsyntax-only "$kernel"
    done
    for step in step-*; do
        [ -e "$step" ] || continue
        ok "$1: $(head -n 2 "$step" | tail -n 1)" timeout 300 sh -e "$step"
    done
    cd "$work" || exit 1
}

# --- Moved ----------------------------------------------------------------------------------
# To a directory with a blank in its name, and nothing is left where it was.
with_cmake() (
    mkdir cmake && cp "$words/words.c" cmake && cd cmake || return 1
    cat >CMakeLists.txt <<END
cmake_minimum_required(VERSION 4.4)
project(words C)
find_package(Trireme 999 QUIET)
if(Trireme_FOUND)
  message(FATAL_ERROR "an older version is taken for the one requested")
endif()
find_package(Trireme 0.1 REQUIRED)
find_package(Trireme $version EXACT REQUIRED)
trireme_add_kernel(words words.c)
add_executable(own words.c)
target_link_libraries(own Trireme::Trireme)
add_custom_target(job ALL Trireme::Command test ./words.so $words/data/LICENSE DEPENDS words)
END
    env -u PKG_CONFIG_PATH -u CC cmake -DCMAKE_PREFIX_PATH="$new" . && make && ./own -n 1 "$words/data/LICENSE" -o out
)

# sums_to_6 FILE: its column n does.
sums_to_6() { "$bin/trireme" run group -p sum=n "$1" -o - | grep -x 3,6; }

with_formats() {
    if [ -x "$build/tests/cases/parquet/write_parquet" ]; then
        seq 3 | "$build/tests/cases/parquet/write_parquet" n.parquet n:i64
        ok "moved: it reads Parquet" sums_to_6 n.parquet
    fi
    for module in NETCDF:classic HDF5:nc4; do
        grep -q "HAVE_${module%:*} 1" "$build/config.h" && command -v ncgen >/dev/null || continue
        echo 'netcdf n { dimensions: x = 3; variables: int n(x); data: n = 1, 2, 3; }' | ncgen -k "${module#*:}" -o n.nc
        ok "moved: it reads ${module%:*}" sums_to_6 n.nc
    done
}

moved() {
    PATH=$plain_path
    cd "$work" || exit 1
    new="$work/moved to/trireme" words=$work/README
    cat >"$words/words.c" <<'END'
#include <string.h>
#include <trireme.h>

static int map(trm_task *task, const trm_record *line)
{
    return trm_emit_u64(task, line->data, strcspn(line->data, " "), 1), 0;
}

TRM_JOB(words, .in = {{.map = map, .value = "u", .fold = trm_sum}});
END
    pc=$new${libdir#"$root$prefix"}/pkgconfig bin=$new${bindir#"$root$prefix"}
    # shellcheck disable=SC2086
    $CC -fPIC -shared $cflags "$words/words.c" -o linked_before.so $libs
    mkdir "$work/moved to" && mv "$root$prefix" "$new" && rm -rf "$root" && touch "$work/then"

    ok "moved: nothing in the tree says where it was" sh -c "! grep -rIl '$root' '$new'"
    ok "moved: a kernel by its name" "$bin/trireme" run -n 2 wordcount "$words/data" -o by-name
    ok "moved: by a link to the program" sh -c "ln -s '$bin/trireme' linked && ./linked jobs | grep -q wordcount"
    mkdir slurm && printf '#!/bin/sh\nfor word; do [ ! -x "${word#--task-prolog=}" ] || exit 0; done; exit 1\n' >slurm/srun
    chmod +x slurm/srun
    ok "moved: a command's srun is confined" \
        env TRIREME_SRUN=command SLURM_JOB_ID=1 PATH="$PWD/slurm:$PATH" "$bin/trireme" each srun ::: sim
    ok "moved: a kernel that was linked with the library before" \
        "$bin/trireme" run -n 2 ./linked_before.so "$words/data" -o before
    flags=$(PKG_CONFIG_PATH=$pc pkg-config --cflags --libs trireme) # pkg-config puts a backslash before the blank
    ok "moved: a kernel compiles" sh -c "$CC -fPIC -shared '$words/words.c' -o linked_after.so $flags"
    ok "moved: … and runs" "$bin/trireme" run -n 2 ./linked_after.so "$words/data" -o after
    ok "moved: … with the same result" sh -c 'cat before/part-* | sort >1; cat after/part-* | sort | cmp - 1'
    ok "moved: a program of one's own compiles" sh -c "$CC '$words/words.c' -o own $flags"
    ok "moved: … and runs" ./own -n 2 "$words/data/LICENSE" -o own-out
    if echo 'cmake_minimum_required(VERSION 4.4)' >least.cmake && cmake -P least.cmake >/dev/null 2>&1; then
        ok "moved: CMake builds a kernel and a program, and both run" with_cmake
    else
        echo 'skipped: there is no CMake 4.4'
    fi
    with_formats
    ok "moved: nothing was written into the tree" [ -z "$(find "$new" -newer "$work/then")" ]

    if command -v modulecmd >/dev/null 2>&1; then
        modules=$new${moduledir#"$prefix"} # as `module use` and `module load` do it
        ok "moved: the module file" sh -c "eval \"\$(MODULEPATH='$modules' modulecmd sh load trireme)\" &&
            [ \"\$(command -v trireme)\" = '$bin/trireme' ] && pkg-config --exists trireme"
        python=${TRM_PYTHON:-/usr/bin/python3}
        ! "$python" -c 'import cloudpickle' 2>/dev/null ||
            ok "moved: the Python package, which finds the command beside it" sh -c \
                "eval \"\$(MODULEPATH='$modules' modulecmd sh load trireme)\" &&
                PATH='$PATH' '$python' -c 'import trireme; print(trireme.map(abs, [-4]))' | grep -xF '[4]'"
    fi

    # Another version beside it, with other kernels, in whatever order they are on the PATH.
    cp -a "$new" second && rm "second${libdir#"$root$prefix"}/trireme/kernels/grep.so"
    ok "two versions: each has its own kernels" env PATH="$bin:$work/second/bin:$PATH" sh -c \
        'trireme jobs | grep -q ^grep && ! second/bin/trireme jobs | grep ^grep'
}

if command -v "${MPIRUN:-mpirun}" >/dev/null 2>&1; then
    page "$top/docs/kernels/kernels.md"
    page "$top/docs/kernels/programs.md"
    page "$top/docs/kernels/debugging.md"
    ok "a new kernel finds a header that lies beside the program" env -u PKG_CONFIG_PATH make -B -C "$work/debugging/tally" check
    page "$top/docs/data/tables.md#fields-and-numbers"
    page "$top/examples/jobs/README.md" jobs
    page "$top/docs/kernels/numerics.md#arrays-as-values"
    page "$top/docs/tutorial.md"
    page "$top/README.md"
    moved
    [ -z "$(find "$TMPDIR" -mindepth 1 -maxdepth 1 -name 'trireme-*')" ] ||
        ok "scratch is empty at the end" ls "$TMPDIR/"
else
    echo "no mpirun: the commands of the documents are not run"
fi

echo "$passed passed, $failed failed, $skipped skipped"
[ $failed = 0 ]
