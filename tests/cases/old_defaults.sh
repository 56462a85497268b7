#!/bin/sh
# TRIREME_DEFAULTS=0.1 in bundled jobs. tests/releases/stored_jobs.sh compares with that release's own results.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

old() { TRIREME_DEFAULTS=0.1 "$@"; }

case_words() {
    echo 'naïve' >in
    prints 'naïve\t1\n' trireme run wordcount in -o -
    prints_sorted 'na\t1\nve\t1\n' old trireme run -n 2 wordcount in -o -
    prints 'naïve\t1\n' old trireme run wordcount -p ascii=false in -o -
}

case_a_result_with_other_defaults_is_another_job() {
    echo 'naïve' >in
    exits 0 trireme run wordcount in -o out
    exits 3 old trireme run wordcount in -o out
}

case_count_of_csv() {
    printf 'a,1\na,2\n' >in
    prints 'a\t2\n' trireme run --reduce count --records csv in -o -
    prints_sorted 'a,1\t1\na,2\t1\n' old trireme run --reduce count --records csv in -o -
}

case_an_unknown_release_is_refused() {
    exits 2 env TRIREME_DEFAULTS=1 trireme run wordcount in -o -
    says 'set it to 0.1'
}

case_kmeans_takes_a_label_after_the_columns_that_it_was_given() {
    printf '1\t2\tx\n3\t4\ty\n' >in
    prints '0\t2\t3\n' trireme run kmeans -p k=1 -p columns=2 in -o -
    exits 1 trireme run kmeans -p k=1 in -o -
    says 'set -p columns'
}

run_cases
