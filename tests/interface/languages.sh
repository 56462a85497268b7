#!/bin/sh
# Kernels in C++, and the commands of docs/kernels/languages.md, existing-code.md and examples/languages/README.md.
# shellcheck source=/dev/null disable=SC2154
. "${srcdir:-.}/tests/cluster/lib.sh"
. "$srcdir/tests/interface/compile.sh"
[ "$sanitized" = 0 ] || { echo 'skipped: a sanitizer cannot intercept the exceptions of a library loaded later'; exit 77; }
printf 'a 1\nb 2\na 3\n' >numbers
try() { "$trireme" test ./program.so numbers "$@"; }
echo anything >a.own
try_batches() { "$trireme" test --file-format .own=./format.so ./batches.so a.own "$@"; }

builds='g++:c++23 clang++-22:c++17'
[ -z "${TRM_TEST_FULL:-}" ] || builds="$builds g++:c++17 g++:c++20 clang++-22:c++20 clang++-22:c++23"
for build in $builds; do
    compiler=${build%:*}
    command -v "$compiler" >/dev/null || { skip "$build" "no $compiler"; continue; }
    set -- "$compiler" "-std=${build#*:}" -Wall -Wextra -Werror -Iinclude
    rm -f program.so unit_test
    ok "$build: a kernel compiles" "$@" -fPIC -shared "$here/program.cpp" -o program.so
    prints "$build: parameters" 'a\t7\nb\t3\n' try -p factor=2 -p shift=-1 -p weight=0.5
    prints "$build: configure" 'a\t4000\nb\t2000\n' try -p loud
    for function in setup map combine reduce cleanup driver; do
        says "$build: $function throws" 1 "uncaught exception: $function" try -p throw_in=$function
    done
    says "$build: a function from configure throws" 1 'uncaught exception: shout' try -p loud -p throw_in=shout
    says "$build: configure throws" 2 'uncaught exception: configure' try -p throw_in=configure
    says "$build: an int is thrown" 1 'not a std::exception' try -p throw_in=int
    ok "$build: a format compiles, and needs nothing of Trireme" "$@" -Wl,-z,defs -fPIC -shared -DAS_FORMAT "$here/own_format.cpp" -o format.so
    ok "$build: a kernel on batches compiles" "$@" -fPIC -shared "$here/own_format.cpp" -o batches.so
    prints "$build: it reads the format" 'sum\t6\n' try_batches
    says "$build: map_batch throws" 1 'uncaught exception: map_batch' try_batches -p throws
    ok "$build: a unit test compiles" "$@" "$here/unit_test.cpp" -o unit_test
    ok "$build: it passes" ./unit_test
done
if [ -e program.so ]; then
    says 'an exception in a job' 1 'error: .*uncaught exception: reduce' \
        "$trireme" run -n 1 ./program.so numbers -p throw_in=reduce -o out
fi

says 'an unknown language' 2 "must be c or c\+\+, not 'go'" "$trireme" new --language=go other
says 'no language' 2 'language takes c\|c\+\+' "$trireme" new other --language
says 'a keyword of C++ as a name' 2 'cannot name a kernel' "$trireme" new --language c++ class
page kernels/languages.md
page kernels/existing-code.md

mkdir "$work/examples" && steps "$work/examples" "$srcdir/examples/languages/README.md" && cd "$work/examples" || exit 1
for step in step-*; do
    needs=$(sed -n '1s/^command -v \([^ ]*\) .*/\1/p' "$step")
    if command -v "${needs:-sh}" >/dev/null; then ok "examples: $step" sh -e "$step"; else skip "examples: $step" "no $needs"; fi
done
finish
