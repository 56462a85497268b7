#!/bin/sh
# What a job writes, the next one reads back unchanged.
# shellcheck source=tests/cases/tables/table_jobs.sh
. "${srcdir:-.}/tests/cases/tables/table_jobs.sh"

case_numbers_keep_their_value() {
    printf 'k;v\na;1,25\na;1\nb;20\n' >in
    for options in '' '--decimal=,'; do
        table group -p by=k -p mean=v $options in >means 2>/dev/null
        prints 'count,sum_mean_v\n2,21.125\n' table group -p sum=mean_v --format csv $options means
    done
    prints 'k;count;mean_v\nb;1;20\n' table top -p field=mean_v -p n=1 means
}

case_text_output_is_not_read_as_thousands_in_silence() {
    printf 'a;1,125\n' >in
    plain mean --decimal , in >means 2>/dev/null
    exits 0 plain top --decimal , means
    says 'shows no decimal comma'
    plain group --separator ';' -p mean=2 --decimal , --format csv in >means 2>/dev/null
    exits 0 plain top --records csv --decimal , means
    says 'counts as a thousands separator'
}

case_mixed_decimal_marks_get_a_warning() {
    printf 'k;v\na;1,25\n' >de
    printf 'k,v\na,1.125\n' >en
    exits 0 table join left=de right=en
    says 'has decimal commas, unlike'
    exits 0 table sort -p key=v:n en de
    says 'has decimal commas, unlike'
    exits 0 table group -p sum=v en de
    never_says warning
}

case_the_header_of_another_table_is_noticed() {
    for header in 'k;lo;hi' 'k,hi,lo' '"K","LO"'; do
        printf 'k,lo,hi\na,1,100\n%s\n' "$header" >in
        exits 3 table sort -p key=k in
        says 'header of another table'
    done
    for header in 'k,hi,lo' 'k,lo,hi,more'; do
        printf 'k,lo,hi\na,1,100\n%s\n' "$header" >in
        exits 1 table group -p sum=lo in
        says 'header of another table'
        never_says '--skip'
    done
}

case_parts_can_be_concatenated() {
    { echo k,v && seq -f '%g,1' 50; } >in
    exits 0 trireme run group --records csv --header -p by=k --partitions 4 in -o out
    cat out/part-* >all
    prints 'count,sum_count\n50,50\n' table group -p sum=count all
}

case_rows_that_look_like_no_rows_survive() {
    printf 'a,b,c\na,b,1\n,,2\n# x,y,3\n' >in
    table distinct -p field=a,b -p lines --allow header-as-data in >some 2>/dev/null
    prints 'a,count\n,1\n# x,1\na,1\n' table group -p by=a --allow header-as-data some
}

case_columns_of_the_same_name_can_be_told_apart() {
    printf 'k,v\na,1\n' >l
    printf 'k,v\na,2\n' >r
    prints 'k,v,v\na,1,2\n' table join left=l right=r
    says "two columns 'v'"
    table join -p suffix=2 left=l right=r >both 2>/dev/null
    prints 'count,sum_v,sum_v2\n1,1,2\n' table group -p sum=v,v2 both
}

case_seeded_tables_agree_with_python() {
    command -v python3 >/dev/null || skip_case 'there is no python3'
    seeds=42
    [ -z "${TRM_TEST_FULL:-}" ] || seeds=1200
    exits 0 python3 -B "$srcdir/tests/cases/tables/seeded_tables.py" 0 $seeds
}

case_sort_divides_keys_with_long_common_prefixes_evenly() {
    seq 2000 | awk '{ print $1 % 3 " a common prefix " $1 * 37 % 2003 }' >in
    exits 0 trireme run sort in --partitions 8 -o out
    cat out/part-* | LC_ALL=C sort -c
    for part in 0 1 2 3 4 5 6 7; do [ "$(wc -l <out/part-0000$part)" -gt 200 ]; done
}

run_cases
