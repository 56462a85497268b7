#!/bin/sh
# Data that is missing from a result or a list.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

case_a_part_of_another_size_is_doubted() {
    seq 3 >in
    exits 0 trireme run --map cat --gzip in -o out
    prints '1\n2\n3\n' trireme run sort out -o -
    echo 1 | gzip >out/part-00000.gz
    exits 3 trireme run --map cat --gzip in -o out
    says 'allow edited-output'
    exits 3 trireme run sort out -o -
    exits 3 trireme run sort out/part-* -o -
    prints '1\n' trireme run --allow edited-output sort out -o -
}

case_a_farm_with_failures_is_a_doubtful_input() {
    exits 1 trireme each -o farm 'test {} = 1 -o -e mended && echo {}' ::: 1 2
    for input in farm 'farm/part-*' farm/part-00000; do
        exits 3 trireme run sort "$input" -o -
        says 'allow failed-commands'
    done
    prints '1\n' trireme run --allow failed-commands sort farm -o -
    : >mended
    exits 0 trireme each -o farm 'test {} = 1 -o -e mended && echo {}' ::: 1 2
    prints '1\n2\n' trireme run sort farm/part-* -o -
}

case_paired_lists_must_be_equally_long() {
    exits 3 trireme each echo ::: a b c :::+ 1 2
    says 'allow uneven-lists'
    prints 'a 1\nb 2\n' trireme each -k echo ::: a b :::+ 1 2
}

case_a_result_stands_for_its_main_output() {
    exits 0 trireme each -o farm 'echo {}; echo noise >&2' ::: 1 2
    prints '1\n2\n' trireme run sort farm -o -
    prints '1\n2\n' trireme run sort farm/* -o -
    prints '1\n2\n' trireme run sort 'farm/*' -o -
    prints '1\n2\nnoise\nnoise\n' trireme run sort farm/part-* farm/stderr -o -
    prints 'noise\nnoise\n' trireme run sort farm/stderr -o -
    mkdir -p copies/first
    cp -r farm/* copies/first
    prints '1\n2\n' trireme run sort copies -o -
}

case_the_parts_of_an_unfinished_job_are_refused() {
    printf 'a\nb\n' >in
    exits 1 trireme run --tasks 2 --executors 1 --max-attempts 1 --map 'grep a' in -o out
    exits 3 trireme run sort out/part-* -o -
    says 'is unfinished.*--allow edited-output'
    prints 'a\n' trireme run --allow edited-output sort out/part-* -o -
}

case_a_pattern_does_not_hide_a_missing_part() {
    printf 'a\nb\n' >in
    exits 0 trireme run --tasks 2 --map cat in -o out
    gzip out/part-00000
    prints 'a\nb\n' trireme run sort out/part-* -o -
    rm out/part-00001
    exits 3 trireme run sort out/part-* -o -
    says 'part-00001.*--allow edited-output'
}

case_parts_of_other_programs_are_plain_files() {
    mkdir spark
    echo a >spark/part-00000
    : >spark/_SUCCESS
    prints 'a\n' trireme run sort spark/part-* -o -
}

run_cases
