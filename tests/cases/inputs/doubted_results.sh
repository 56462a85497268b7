#!/bin/sh
# Data that is missing from a result, a list or an aggregate.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

case_a_part_of_another_size_is_doubted() {
    seq 3 >in
    exits 0 trireme run --map cat --gzip in -o out
    prints '1\n2\n3\n' trireme run --strict sort out -o -
    echo 1 | gzip >out/part-00000.gz
    exits 0 trireme run --map cat --gzip in -o out
    says 'edited-output'
    exits 3 trireme run --strict --map cat --gzip in -o out
    exits 3 trireme run --strict sort out -o -
}

case_a_farm_with_failures_is_a_doubtful_input() {
    exits 1 trireme each -o farm 'test {} = 1 -o -e mended && echo {}' ::: 1 2
    exits 3 trireme run --strict sort farm -o -
    says 'allow.*failed-commands'
    : >mended
    exits 0 trireme each -o farm 'test {} = 1 -o -e mended && echo {}' ::: 1 2
    exits 0 trireme run sort farm -o -
    never_says 'failed-commands'
}

case_paired_lists_must_be_equally_long() {
    exits 3 trireme each --strict echo ::: a b c :::+ 1 2
    says 'allow uneven-lists'
    prints 'a 1\nb 2\n' trireme each --strict -k echo ::: a b :::+ 1 2
}

case_group_names_its_missing_values() {
    printf 'a\t1\na\tnan\n' >in
    exits 3 trireme run --strict group -p by=1 -p sum=2 in -o -
    says 'allow missing-values'
}

run_cases
