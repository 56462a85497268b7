#!/bin/sh
# What -o and --state name.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

case_overwrite_needs_no_old_state_directory() {
    echo a >in
    exits 0 trireme run --map cat in -o out --state state
    rm -r state
    exits 1 trireme run --map false --max-attempts 1 in -o out --state state --overwrite
    prints 'a\n' parts out
    rm -r state
    exits 0 trireme run --map 'tr a b' in -o out --state state --overwrite
    prints 'b\n' parts out
}

case_a_single_file_may_be_empty_or_have_large_parts() {
    seq 2000000 >in
    exits 0 trireme run --map cat --tasks 2 --single in -o whole
    cmp in whole
    : >in
    exits 0 trireme run --map cat --single in -o whole --overwrite
    holds whole ''
}

run_cases
