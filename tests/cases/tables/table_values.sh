#!/bin/sh
# Missing values, decimal marks, dates and text in the cells of a table.
# shellcheck source=tests/cases/tables/table_jobs.sh
. "${srcdir:-.}/tests/cases/tables/table_jobs.sh"

case_a_missing_value_keeps_its_row() {
    printf 'k,v,w\nNA,1,1\nNA,NA,2\nNA,NULL,3\nNA,NaN,4\nNA,\\N,5\nNA, ,6\n' >in
    prints 'k,count,sum_v,sum_w,min_v,mean_v\nNA,6,1,21,1,1\n' table group -p by=k -p sum=v,w -p min=v -p mean=v in
    says 'missing_values.15'
}

case_other_jobs_leave_out_missing_values() {
    printf '7\t1\n7\tNA\n7\t\n7\tnan\n7\t3\n' >in
    prints '7\t3\n7\t1\n' plain top in
    says 'missing value'
    prints '7\t2.00\t2\n' plain mean in
    prints '0\t7\t2\n' plain kmeans -p k=1 in
    prints '7\t2\n' plain --reduce mean in
    prints '7\t4\n' plain --reduce sum --records csv in
    says 'missing value'
    exits 0 plain sessions users=in events=in
    says 'missing value'
}

case_sort_takes_the_start_of_a_cell() {
    printf 'k,v\na,30 kg\nb,NA\nc,4\nd,-1\n' >in
    prints 'k,v\nd,-1\nb,NA\nc,4\na,30 kg\n' trireme run sort --records csv --header -p key=2n in -o - \
        --rule sort-text=keep
    exits 3 trireme run sort --records csv --header -p key=2n in -o -
    says '2 numeric fields'
    prints 'k,v\nb,NA\nd,-1\nc,4\na,30 kg\n' table sort -p key=v:g in
}

case_a_decimal_comma_puts_the_points_of_other_columns_in_doubt() {
    printf 'qty;price\n1.250;2,50\n900;3,10\n' >semicolons
    printf 'qty\tprice\n1.250\t1.002,50\n900\t1\n' >tsv
    printf 'qty,price\n1.250,"2,50"\n900,1\n' >commas
    for input in '--separator ; semicolons' tsv; do
        # shellcheck disable=SC2086
        exits 1 table group -p sum=qty $input
        says 'may separate thousands'
    done
    exits 3 table group -p sum=qty commas # "2,50" may be a list
    says 'may separate thousands'
    prints 'count;sum_qty\n2;2150\n' table group -p sum=qty --decimal , semicolons
}

case_a_weaker_doubt_stops_the_job_too() {
    printf 'a;1.250\n' >in
    exits 3 plain mean in
    says 'numbers like 1.250'
    printf 'a\t1.250\na\t2,5\n' >mixed
    exits 3 plain --reduce sum mixed
    says 'has a decimal comma'
}

case_a_list_in_another_column_is_no_proof_of_decimal_commas() {
    printf 'a\t1,2\t1.125\nb\t3\t2.370\n' >in
    prints '2\t3.495\n' plain group -p sum=3 in --decimal .
    exits 3 plain group -p sum=3 in
    says 'numbers like 1.250'
}

case_numbers_with_thousands_separators_have_missing_values() {
    for number in '"1,250.5"' '1 250.5'; do
        printf 'k,v\na,%s\na,NA\nb,NULL\n' "$number" >in
        prints 'k,count,max_v\na,2,1250.5\nb,1,\n' table group -p by=k -p max=v --decimal . in
    done
}

case_dates_may_be_spelled_in_several_ways() {
    printf '2025-03-01T08:00\t2025/01/01\n2025-03-01 09:00\t2025-12-01\n' >in
    prints '2\t2025-03-01 09:00\t2025-12-01\n' plain group -p max=1,2 in
    prints '2\t2025-03-01T08:00\n' plain group -p max=1 -p as-text in
    exits 1 table top in
    says 'if it is a date'
    for date in '2025-03-01 01:00 PM UTC' 31DEC2023; do
        echo "$date" >in
        exits 1 plain group -p max=1 in
        says 'cannot order'
    done
    echo '2025-03-01 01:00 Europe/Amsterdam' >in
    exits 0 plain group -p max=1 in
}

case_a_large_integer_may_end_in_point_zero() {
    echo 9007199254740993.0 >in
    prints '1\t9007199254740993\t9007199254740993\n' plain group -p sum=1 -p max=1 in
}

case_min_and_max_take_dates_and_text() {
    printf 'day,land\n2025-03-01,DE\nday,land\nNA,NA\n2024-12-31T23:59:59.123456789+01:00,\n' >in
    prints 'count,min_day,max_day,max_land\n3,2024-12-31T23:59:59.123456789+01:00,2025-03-01,NA\n' \
        table group -p min=day -p max=day,land --split-size 9 in
}

case_min_and_max_do_not_guess_an_order() {
    printf '31/12/2024\n01/03/2025\n' >dates
    exits 1 plain group -p max=1 dates
    says 'cannot order "31/12/2024"'
    printf '9 kg\n10 kg\n' >weights
    exits 0 plain group -p max=1 weights
    says 'as text'
    printf '2025-03-01\nunknown\n' >gaps
    exits 3 plain group -p max=1 gaps
    says '"unknown".*as-text'
    printf '9\nx\n10\n' >early
    exits 1 plain group -p max=1 early
    says 'no number'
    prints '3\t10\n' plain group -p min=1 -p as-text early
    { yes x | head -n 300 && echo 5; } >late
    exits 1 plain group -p max=1 late
    says 'both numbers and text'
}

case_a_text_is_never_cut() {
    long=$(printf '%040d' 0 | tr 0 z)
    printf '%s\n' "$long" "${long%z}" >in
    prints "2\\t${long%z}\\n" plain group -p min=1 in
    exits 1 plain group -p max=1 in
    says 'raise -p text-bytes'
    prints "2\\t$long\\n" plain group -p max=1 -p text-bytes=40 in
}

case_fifteen_maxima_fit() {
    seq -s , 15 >in
    prints "1,$(cat in)\\n" plain group --records csv -p "max=$(cat in)" in
}

case_a_bad_cell_is_named_with_advice_that_applies() {
    printf 'k,v\na,1\nb,x\n' >in
    exits 1 table group -p sum=v in
    says "\"x\" in column 'v'"
    never_says '--header'
    prints 'count,max_v\n1,1\n' trireme run group --records csv --header -p max=v --skip-bad-records in -o -
    says 'is rejected by the job'
    never_says 'skipped: see'
}

run_cases
