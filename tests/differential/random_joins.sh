#!/bin/sh
# The paths of join: sorted, with shared keys, and by look-up. TRM_TEST_SEED and TRM_TEST_SEEDS choose the first seed and
# their number.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# compare HOW SEEDS
compare() {
    seeds=$2
    [ -z "${TRM_TEST_FULL:-}" ] || seeds=$(($2 * 20))
    python3 "$srcdir/tests/differential/random_joins.py" "$1" "${TRM_TEST_SEED:-1}" "${TRM_TEST_SEEDS:-$seeds}"
}

case_all_paths_equal_the_model() { compare alone 6; }

case_all_paths_equal_the_model_if_one_of_three_ranks_dies() {
    [ "$sanitized" != 0 ] || export CRASH_SHIM="$builddir/tests/support/.libs/crash_at.so"
    compare ranks 1
}

case_a_right_side_beyond_the_memory_gives_the_same_file() {
    awk 'BEGIN { for (i = 0; i < 200000; i++) printf "%d\t%030d\n", i % 100000, i }' >right
    seq 99999 -7 0 >left
    exits 0 trireme run join -p unsorted left=left right=right --executors 1 --memory 32M --single -o got
    says 'right does not fit in memory'
    awk '{ printf "%d\t%030d\n%d\t%030d\n", $1, $1, $1, $1 + 100000 }' left | cmp - got
}

case_no_bad_line_is_dropped_silently() {
    printf 'a\t1\nbad\nb\t2\n' >bad
    printf '1\tx\n2\ty\n' >good
    for path in unsorted balance; do
        exits 1 trireme run join -p $path left=bad -p left-field=2 right=good -o -
        says "bad' at byte 4, line 2: no field 2"
        prints_sorted '1\ta\tx\n2\tb\ty\n' trireme run join -p $path left=bad -p left-field=2 right=good --skip-bad-records=1 -o -
        says skipped
    done
    exits 1 trireme run join -p unsorted left=good right=bad -p right-field=2 --skip-bad-records=1 -o -
    says "bad' at byte 4, line 2: no field 2.*--skip-bad-records does not cover"
}

case_unpaired_copies_one_line_of_a_frequent_key() {
    seq 1000 | sed 's/^/hot\t/' >both
    exits 0 trireme run join -p unpaired -p balance left=both right=both -o out
    pairs=$(tr -d '" ' <out/_SUCCESS | sed -n 's/.*map_records_out:\([0-9]*\).*/\1/p')
    [ "$pairs" -lt 2500 ] || wrong "the maps emitted $pairs pairs"
}

case_one_file_has_one_header_even_with_an_empty_side() {
    printf 'k,a\n1,x\n' >one
    printf 'k,b\n' >names
    : >empty
    for path in unsorted balance; do
        set -- trireme run join -p $path -p left-outer -p suffix=2 --records csv --header -o -
        prints 'k,a,a2\n1,x,x\n' "$@" left=one right=one
        prints 'k,a,b\n1,x,\n' "$@" left=one right=names
        prints 'k,a\n1,x\n' "$@" left=one right=empty
        prints 'k,a\n' "$@" left=empty right=one
        prints '' "$@" left=empty right=empty
    done
}

case_runs_of_blanks_become_one_space() {
    printf 'a 1 b\nc  1 d\ne\t1 f\n g 1 h\ni 1 j \n' >left
    echo 1 x >right
    prints '1 a b x\n1 c d x\n1 e f x\n1 g h x\n1 i j x\n' trireme test join -p separator=' ' -p left-field=2 left=left right=right
}

run_cases
