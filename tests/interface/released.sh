#!/bin/sh
# All that the last release offered is there, or NEWS has its upgrade step. A kernel from a newer release is told so.
# shellcheck source=/dev/null disable=SC2154
. "${srcdir:-.}/tests/cluster/lib.sh"
. "$srcdir/tests/interface/compile.sh"
. "$srcdir/tests/releases/list.sh"
release=$last_release_name
mkdir released
for header in "$here/releases/$release"/*.header; do cp "$header" "released/$(basename "$header" .header).h"; done

# ---- Symbols, flags and JSON keys ----
# Each line of `withdrawn` has a pattern for facts of the release, a tab, and a phrase of its upgrade step.
lost_facts() {
    awk '/^## / { sections++ } sections == 1' "$srcdir/NEWS.md" >news
    grep -vxFf surface "$here/releases/$release.surface" | awk -F '\t' '
        FILENAME == "news" { news = news $0 "\n"; next }
        FILENAME != "-" { if (index(news, $2)) withdrawn[$1] = 1; next }
        { for (pattern in withdrawn) if ($0 ~ "^" pattern "$") next; print }' news "$here/releases/withdrawn" -
}
library=$builddir/.libs/libtrireme.so
if command -v python3 >/dev/null; then
    python3 "$here/surface.py" "$trireme" "$library" "$srcdir" >surface
    prints 'symbols, flags and JSON keys' '' lost_facts
else
    skip 'symbols, flags and JSON keys' 'no python3'
fi
says 'the soname is unchanged' 0 'SONAME +libtrireme\.so\.0$' objdump -p "$library"
# A program asks the loader for each symbol in the version with which it was linked.
moved_symbols() {
    nm -D --defined-only --with-symbol-versions "$library" | awk '
        NR == FNR { split($0, part, "@@"); node[part[1]] = part[2]; next }
        split($3, part, "@@") == 2 && part[1] in node && node[part[1]] != part[2] { print $3 }
    ' "$here/releases/$release.versions" -
}
prints 'symbols keep their version' '' moved_symbols

# ---- Structs, constants and prototypes ----
same_layout() {
    compile -Ireleased "$here/public_layout.c" -o layout && ./layout >released.txt &&
        compile -Iinclude "$here/public_layout.c" -o layout && ./layout | diff released.txt -
}
# C refuses a second declaration with another type.
same_prototypes() {
    { echo '#include <trireme.h>' && awk '/^(extern )?TRM_API/ { inside = 1 } inside; /;/ { inside = 0 }' released/trireme.h; } >again.c
    grep -q trm_emit_u64 again.c && compile -Iinclude -fsyntax-only again.c
}
ok 'structs and constants' same_layout
ok 'prototypes' same_prototypes

# ---- Kernels and programs ----
printf 'a 1\nb 2\na 3\n' >numbers
echo a >words
for header in released include; do
    compile -I$header -fPIC -shared "$here/interface2_job.c" -o "$header.so"
    prints "$header: a kernel" 'a\tsum 8\n' "$trireme" test "./$header.so" -p factor=2 numbers wanted=words
done
if [ "$sanitized" = 0 ]; then
    compile -Ireleased "$here/interface2_job.c" -o program -L"$builddir/.libs" -ltrireme -Wl,-rpath,"$builddir/.libs"
    prints 'released: a standalone program' 'a\tsum 4\n' ./program -n 1 numbers wanted=words -o -
fi

# ---- Kernels of interface 1, which export their job and have no note ----
echo 'const char trm_exported_job[256] = {1};' >old.c
compile -fPIC -shared old.c -o old.so
says 'an exported job' 3 'no job is declared.*porting' "$trireme" test ./old.so words
echo 'int trm_task_index(void); int map(void) { return trm_task_index(); }' >>old.c
compile -fPIC -shared old.c -o old.so
says 'a function of interface 1' 3 'needs trm_task_index, which this release lacks.*porting' "$trireme" test ./old.so words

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
newer TRM_VERSION 990102 0 '.out = {{.reserved = {"new"}}}'
says 'a field of a newer release' 3 "for Trireme 99.1.2, and this is $version" "$trireme" test ./newer.so words
newer TRM_VERSION 990102 "__builtin_strcmp(trm_version(), \"$version\")"
ok 'a newer release, and nothing new is used' "$trireme" test ./newer.so words
newer TRM_VERSION "$number" 'trm_future()'
says 'a misspelt function is not blamed on the release' 3 'undefined symbol: trm_future' "$trireme" test ./newer.so words
finish
