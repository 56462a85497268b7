#!/bin/sh
# scripts/lint finds a planted fault with each of its tools, and leaves old files alone.
set -u
top=$(cd "${srcdir:-.}" && pwd)
build=$PWD
GIT_DIR=$(git -C "$top" rev-parse --absolute-git-dir 2>/dev/null) && export GIT_DIR &&
    git cat-file -e "$(sed -n 's/^last_unchecked=//p' "$top/scripts/lint")" ||
    { echo 'skipped: it needs the git history' && exit 77; }

work=$(mktemp -d) || exit 99
trap 'rm -rf "$work"' EXIT
cd "$work" && mkdir -p scripts cli tests moved runtime/host || exit 99
cp "$top/scripts/lint" "$top/scripts/lib.sh" scripts && cp "$top/.clang-format" "$top/.clang-tidy" . || exit 99
failed=0

# expect FINDING FILE TEXT: an empty FINDING means that the file must pass.
expect() {
    printf '%b' "$3" >"$2"
    scripts/lint -b "$build" "$2" >said 2>&1
    case $?-$1 in
    2-*) cat said && exit 77 ;;
    0-) return ;;
    1-?*) grep -q -e "$1" said && return ;;
    esac
    echo "FAIL: $2: expected ${1:-no finding}, got:"
    cat said
    failed=1
}

null='int first(int a)\n{\n    int *p = 0;\n    if (a)\n        p = &a;\n    return *p;\n}\n'
macro='#define TWICE(a) a * 2\nint twice(int a);\n'
expect clang-format-violations runtime/host/topology.c 'int  a;\n'
expect clang-format-violations tests/planted.cpp 'int  a;\n'
expect bugprone-macro-parentheses tests/planted.c "$macro"
expect bugprone-macro-parentheses moved/planted.h "$macro"
expect clang-analyzer-core.NullDereference moved/planted.c "$null"
expect clang-analyzer-core.NullDereference moved/planted.cpp "$null"
expect clang-analyzer-core.NullDereference moved/clock.c "$null" # an old name
expect '' runtime/host/topology.c "$macro$null"                  # an old file that has moved
grep -q 'topology.c is older' said || { echo 'FAIL: a named file is skipped in silence' && failed=1; }
expect SC2164 moved/planted '#!/usr/bin/env bash\ncd "$1"\n'
expect F401 tests/planted '#!/usr/bin/env python3\nimport os\n'
expect '' tests/planted.py 'def same(a):\n    return a\n'
expect no-untyped-def scripts/planted.py 'def same(a):\n    return a\n'
! grep 'SC[0-9]' said || { echo 'FAIL: shellcheck was run on Python' && failed=1; }
rm -r runtime moved tests scripts/planted.py
printf 'int  a;\n' >cli/builder.c
scripts/lint -b "$build" 2>&1 | grep -q builder.c || { echo 'FAIL: builder.c was taken for a build directory' && failed=1; }
unset GIT_DIR
git init -q . && ! scripts/lint -b "$build" scripts/lint 2>said && grep -q unshallow said ||
    { echo 'FAIL: a clone without the history passes' && failed=1; }
exit $failed
