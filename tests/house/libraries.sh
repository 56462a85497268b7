#!/bin/sh
# TRM_LIBRARY (m4/) in a small project. It wants libfake 2 or later, and is built with libbase, which stands for MPI.
# Every prefix holds both, so a program that prints their versions shows which files it has got.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"
command -v autoconf >/dev/null && command -v aclocal >/dev/null || { echo 'skipped: no autotools'; exit 77; }
unset CC CFLAGS CPPFLAGS LDFLAGS LIBS

for version in 1 2 3; do
    prefix=$work/v$version
    mkdir -p "$prefix/include" "$prefix/lib/pkgconfig"
    for name in fake base; do
        echo "enum { ${name}_header = $version };" >"$prefix/include/${name}_version.h"
        printf '#include <%s_version.h>\nint %s(void);\n' $name $name >"$prefix/include/$name.h"
        echo "int $name(void) { return $version; }" |
            cc -shared -fPIC -x c - -Wl,-soname,lib$name.so.0 -o "$prefix/lib/lib$name.so.0"
        ln -s lib$name.so.0 "$prefix/lib/lib$name.so"
    done
done
v1=$work/v1 v2=$work/v2 v3=$work/v3
printf 'Name: fake\nDescription: fake\nVersion: 3\nCflags: -I%s\nLibs: -L%s -Wl,-rpath,%s -lfake\n' \
    "$v3/include" "$v3/lib" "$v3/lib" >"$v3/lib/pkgconfig/fake.pc"

project=$work/project
mkdir -p "$project/m4"
cp "$srcdir"/m4/trm_* "$project/m4"
cat >"$project/configure.ac" <<'END'
AC_INIT([small], [1])
AC_PROG_CC
TRM_LIBRARY([fake], [libfake 2 or later], [pretend],
  [trm_libraries=fake trm_header=fake.h trm_headers='fake_*.h' trm_packages=fake trm_stems=FAKE
   trm_tools=fake-config trm_tool_args=--flags trm_user=${fake_user:-core}],
  [@%:@include <fake.h>], [_Static_assert(fake_header >= 2, "too old"); return fake();])
AS_IF([test -n "$wants_base"], [
  TRM_LIBRARY([base], [libbase], [stand], [trm_libraries=base trm_header=base.h trm_stems=BASE], [@%:@include <base.h>], [return base();], [required])])
echo "$FAKE_CFLAGS $FAKE_LIBS" >flags
echo "have $have_fake$trm_summary" >&2
END
cat >"$project/show.c" <<'END'
#include <base.h>
#include <fake.h>
#include <stdio.h>
void show(void) { printf("fake %d %d, base %d %d\n", fake_header, fake(), base_header, base()); }
END
echo 'void show(void); int base(void); int main(void) { show(); return !base(); }' >"$project/main.c"
(cd "$project" && aclocal -I m4 && autoconf) 2>"$work/err" || fail autoconf "$(cat "$work/err")"

configure() { "$project/configure" -q "$@"; }
base_flags="-I$v1/include -L$v1/lib -lbase -Wl,-rpath,$v1/lib"

# finds VERSION ARGUMENT…: a program gets this libfake, and keeps its own libbase.
# shellcheck disable=SC2046,SC2086
finds() {
    version=$1
    shift
    exits 0 configure "$@"
    says 'have 1'
    cc "$project/main.c" "$project/show.c" $(cat flags) -Wl,-rpath,"$PWD/build-links/run" $base_flags -o program
    ./program >shown
    holds shown "fake $version $version, base 1 1\n"
}

case_a_prefix_comes_before_all_else() {
    finds 2 --with-fake=../v2 FAKE_ROOT="$v3" FAKE_LIBS="-L$v3/lib -lfake" PKG_CONFIG_PATH="$v3/lib/pkgconfig"
    says "fake +pretend +$v2/lib \(--with-fake\)"
    finds 3 --with-fake="$v3" # no link of the first run stays
}

case_the_variables_of_modules_come_before_pkg_config() {
    for variable in FAKE_ROOT FAKE_DIR FAKE_HOME EBROOTFAKE; do
        finds 2 $variable="$v2" PKG_CONFIG_PATH="$v3/lib/pkgconfig"
    done
}

case_a_variable_that_names_an_old_version_gives_a_warning() {
    finds 3 FAKE_DIR="$v1" PKG_CONFIG_PATH="$v3/lib/pkgconfig"
    says "WARNING: ignoring FAKE_DIR=$v1: no usable libfake 2 or later"
}

case_flags_come_before_variables() {
    finds 2 FAKE_CFLAGS="-I$v2/include" FAKE_LIBS="-L$v2/lib -lfake" FAKE_ROOT="$v3"
    exits 0 configure FAKE_CFLAGS="-I$v2/include -DOWN" FAKE_LIBS="-L$v2/lib -lfake -lm"
    grep -q -e '-DOWN .* -lm' flags
}

case_the_paths_of_the_compiler_are_searched() {
    exits 0 configure CPATH="$v2/include" LIBRARY_PATH="$work/none:$v2/lib"
    prints "$v2/lib/libfake.so.0\n" readlink build-links/run/libfake.so.0
}

case_the_tool_of_the_library_is_asked() {
    mkdir bin
    printf '#!/bin/sh\n[ "$1" = --flags ] && echo cc -I%s -L%s -lfake -lbase\n' "$v2/include" "$v2/lib" >bin/fake-config
    chmod +x bin/fake-config
    finds 2 PATH="$PWD/bin:$PATH"
}

# shellcheck disable=SC2046,SC2086
case_a_module_has_a_run_path() {
    exits 0 configure --with-fake="$v2" fake_user=module
    cc -shared -fPIC "$project/show.c" $(cat flags) $base_flags -o module.so
    cc "$project/main.c" ./module.so $base_flags -o program
    prints 'fake 2 2, base 1 1\n' ./program
    objdump -p module.so | awk '/PATH/ { print $2 }' >path
    holds path "$v2/lib:$v1/lib\n"
}

case_a_library_that_was_asked_for_must_be_there() {
    for wish in --with-fake --with-fake="$v1" FAKE_LIBS=-lnone; do
        exits 1 configure "$wish"
        says 'error: no usable libfake 2 or later was found .*--with-fake=PREFIX, or use --without-fake'
    done
    exits 1 configure --with-fake="$PWD" CPATH="$v3/include" LIBRARY_PATH="$v3/lib" PKG_CONFIG_PATH="$v3/lib/pkgconfig"
    says "was found in $PWD "
}

case_otherwise_it_may_be_missing_or_left_out() {
    exits 0 configure
    says 'have 0'
    holds flags ' \n'
    exits 0 configure --without-fake FAKE_ROOT="$v2"
    says 'have 0'
}

case_a_required_library_can_be_neither_missing_nor_left_out() {
    exits 0 configure wants_base=1 BASE_ROOT="$v2"
    says "base +stand +$v2/lib"
    exits 1 configure wants_base=1
    says 'error: no usable libbase was found in the usual places .*--with-base=PREFIX, or install'
    exits 1 configure wants_base=1 BASE_ROOT="$v2" --without-base
    says 'error: libbase is required to stand: leave out --without-base'
}

run_cases
