#!/bin/sh
# Nothing that a release offered has disappeared or changed, and a kernel from a newer release is told so.
# shellcheck source=/dev/null disable=SC2154
. "${srcdir:-.}/tests/cluster/lib.sh"
. "$srcdir/tests/interface/compile.sh"

# ---- Symbols, flags and JSON keys ----
library=$builddir/.libs/libtrireme.so
if command -v python3 >/dev/null; then
    python3 "$here/surface.py" "$trireme" "$library" "$srcdir" >surface
    for release in $release_names; do
        # shellcheck disable=SC2016
        prints "$release: symbols, flags and JSON keys" '' \
            awk 'NR == FNR { offered[$0] = 1; next } !($0 in offered)' surface "$here/releases/$release.surface"
    done
else
    skip 'symbols, flags and JSON keys' 'no python3'
fi
says 'the soname is unchanged' 0 'SONAME +libtrireme\.so\.0$' objdump -p "$library"
nm -D --defined-only --with-symbol-versions "$library" >versions
moved_symbols() { # RELEASE LAST-MINOR
    awk '/^symbol/ { print $2 }' "$here/releases/$1.surface" | while read -r symbol; do
        grep -q " $symbol@@TRIREME_0\.[1-$2]\$" versions || echo "$symbol"
    done
}
for release in $(echo "$releases" | cut -d : -f 2,3); do
    prints "${release%:*}: symbols keep their version" '' moved_symbols "${release%:*}" "${release#*:}"
done

# ---- Structs, constants and prototypes ----
same_layout() { # RELEASED CURRENT VERSION
    compile -I"$1" -DRELEASE="$3" "$here/public_layout.c" -o released &&
        compile -I"$2" -DRELEASE="$3" "$here/public_layout.c" -o current &&
        ./released >released.txt && ./current >current.txt && diff released.txt current.txt
}
# C refuses a second declaration with another type.
same_prototypes() {
    { echo '#include <trireme.h>' && awk '/^(extern )?TRM_API/ { inside = 1 } inside; /;/ { inside = 0 }' "$1/trireme.h"; } >again.c
    grep -q trm_emit_u64 again.c && compile -I"$2" -fsyntax-only again.c
}
for release in $(echo "$releases" | cut -d : -f 2,3); do
    headers=include
    [ "${release%:*}" != 1d356ee ] || headers=include/trireme-1
    ok "${release%:*}: structs and constants" same_layout "${release%:*}" $headers "${release#*:}00"
    ok "${release%:*}: prototypes" same_prototypes "${release%:*}" $headers
done

# ---- Kernels of interface 2 ----
printf 'a 1\nb 2\na 3\n' >numbers
echo a >words
for header in $(releases_since 8e393cf) include; do
    compile -I$header -fPIC -shared "$here/interface2_job.c" -o "$header.so"
    prints "$header: a kernel" 'a\tsum 8\n' "$trireme" test "./$header.so" -p factor=2 numbers wanted=words
done
if [ "$sanitized" = 0 ]; then
    link_as_released program -I8e393cf "$here/interface2_job.c"
    prints '8e393cf: a standalone program' 'a\tsum 4\n' ./program -n 1 numbers wanted=words -o -
fi

# ---- The release ----
version=$(sed -n 's/^PACKAGE_VERSION = //p' "$builddir/Makefile")
number=$(echo "$version" | awk -F. '{ print $1 * 10000 + $2 * 100 + $3 }')
ok "TRM_VERSION is $version" grep -q "^#define TRM_VERSION $number " include/trireme.h

# newer MACRO VALUE CALL [FIELDS]: builds newer.so as if its header had this value.
newer() {
    cat >newer.c <<END
#include <trireme.h>
#undef $1
#define $1 $2
int trm_future(void);
static int map(trm_task *task, const trm_record *line) { return $3; }
TRM_JOB(newer, .in = {{.map = map}}, ${4:-});
END
    compile -Iinclude -O2 -fPIC -shared -Wl,--gc-sections -s newer.c -o newer.so
}
newer TRM_ABI 3u 'trm_future()'
says 'a newer interface' 3 'newer trireme.h \(interface 3, this is 2\): upgrade' "$trireme" test ./newer.so words
newer TRM_VERSION 990102 'trm_future()'
says 'a function of a newer release' 3 "for Trireme 99.1.2, and this is $version, which lacks trm_future: upgrade" \
    "$trireme" test ./newer.so words
newer TRM_VERSION 990102 0 '.reserved = {"new"}'
says 'a field of a newer release' 3 "for Trireme 99.1.2, and this is $version" "$trireme" test ./newer.so words
newer TRM_VERSION 990102 "__builtin_strcmp(trm_version(), \"$version\")"
ok 'a newer release, and nothing new is used' "$trireme" test ./newer.so words
newer TRM_VERSION "$number" 'trm_future()'
says 'a misspelt function is not blamed on the release' 3 'undefined symbol: trm_future' "$trireme" test ./newer.so words
finish
