#!/bin/sh
# The program, the library, the kernels and the formats call nothing that glibc 2.28 lacks (RHEL 8 has that one).
#
# A symbol's version does not show this: glibc gives new versions to old functions. But it keeps their old versions
# too, so a function is too new if its oldest version is.
set -u
oldest=28
libraries=$(ldd .libs/libtrireme.so | awk '$1 ~ /^(libc|libm|libdl|libpthread|librt)\.so/ { print $3 }')
work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT

# symbols FILE…: "undefined|defined MINOR NAME" for each symbol with a version of glibc.
symbols() {
    objdump -T "$@" | awk '$(NF ? NF - 1 : 0) ~ /^\(?GLIBC_2\./ {
        split($(NF - 1), version, /[.)]/)
        print (/\*UND\*/ ? "undefined" : "defined"), version[2], $NF
    }'
}

# too_new FILE…: prints the functions that these files call and that the oldest glibc lacks. The stat family were
# inline functions before 2.33, and newer headers rename strtol and scanf to __isoc23_…. libstdc++'s headers use
# __libc_single_threaded only where it exists.
too_new() {
    symbols "$@" | awk -v oldest=$oldest '
        NR == FNR { if ($1 == "defined" && $2 <= oldest) old[$3]; next }
        $1 == "undefined" && $2 > oldest && !($3 in old) && $3 !~ /^([fl]?stat(at)?(64)?|mknod(at)?|__isoc23_.*|__libc_single_threaded)$/ { print $3 }
    ' "$work/glibc" - | sort -u
}

# shellcheck disable=SC2086
symbols $libraries >"$work/glibc"
grep -q '^defined [0-9]* malloc$' "$work/glibc" || { echo 'skipped: the C library is not glibc'; exit 77; }

# The check itself, where this glibc has a function that is too new.
if grep -q '^defined 30 sem_clockwait$' "$work/glibc"; then
    # shellcheck disable=SC2046 # the compiler may be several words
    echo 'int sem_clockwait(void), dlopen(void); int f(void) { return sem_clockwait() + dlopen(); }' |
        $(sed -n 's/^CC = //p' Makefile) -fPIC -shared -pthread -x c - -o "$work/new.so" -ldl || exit 1
    [ "$(too_new "$work/new.so")" = sem_clockwait ] || { echo 'the check misses sem_clockwait'; exit 1; }
fi

found=$(too_new trireme .libs/libtrireme.so kernels/.libs/*.so formats/.libs/*.so | xargs)
[ -z "$found" ] || { echo "not in glibc 2.$oldest: $found"; exit 1; }
