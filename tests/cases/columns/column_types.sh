#!/bin/sh
# A column has one type in all files and inputs: docs/data/tables.md.
# shellcheck source=tests/cases/parquet/with_parquet.sh
. "${srcdir:-.}/tests/cases/parquet/with_parquet.sh"
# shellcheck source=tests/cases/outputs/with_peers.sh
. "$srcdir/tests/cases/outputs/with_peers.sh"

job() { trireme run "$@" --partitions 1 -o -; }

# table FILE 'ROW…' NAME:TYPE…
table() {
    file=$1 cells=$2
    shift 2
    mkdir -p "$(dirname "$file")"
    echo "$cells" | tr ' ' '\n' | write_parquet "$file" "$@"
}

# has_type FILE NAME TYPE
has_type() {
    exits 0 trireme describe "$1"
    grep -Eq "^ *$2 +$3" "$work/stdout" || wrong "$2 is not $3: $(cat "$work/stdout")"
}

case_seeded_mixed_types_agree_with_duckdb() {
    need_python duckdb
    exits 0 "$python" "$srcdir/tests/cases/columns/mixed_types.py" 1
}

case_a_first_file_of_nulls_has_the_type_of_the_others() {
    table a '1|' id:i32 v:null
    table b '2|100 3|9' id:i32 v:i64
    prints 'id,v\n1,\n3,9\n2,100\n' job sort -p key=v a b
    exits 0 trireme run sort -p key=v a b --strict -o x.parquet
    has_type x.parquet v int
}

case_a_wider_file_outside_the_sample_needs_a_type() {
    table in/100 1 v:i32
    for i in $(seq 102 299); do cp in/100 "in/$i"; done
    table in/101 0.5 v:f64
    exits 3 trireme run group -p min=v in -o x.parquet
    says 'int32.*0\.5.*--column-types'
    exits 0 trireme run group -p min=v in --column-types v:double -o y.parquet
    mv in/101 in/300
    exits 0 trireme run group -p min=v in -o z.parquet
    prints 'count,min_v\n200,0.5\n200,0.5\n' rows y.parquet z.parquet
}

case_what_has_no_common_type_is_refused() {
    table a 9007199254740993 v:i64
    table b x v:text
    table c 0.5 v:f64
    exits 3 trireme run sort a b -o x.parquet
    says "one type for 'v', but it is int64 .* and text"
    exits 3 trireme run sort a c -o y.parquet
    says 'double, which cannot hold "9007199254740993"'
    prints 'v\n9007199254740993.00\n0.50\n' rows a c --column-types 'v:decimal(20,2)'
    exits 3 job sort c --column-types v:int64
    exits 3 job sort b --column-types v:int64 --where 'v>1'
    says 'as text'
    exits 3 job sort c --column-types w:double
    says "no input has a column 'w': correct --column-types"
    exits 2 job sort c --column-types v:real
}

case_the_options_belong_to_the_job() {
    table a 1 v:i32
    exits 0 trireme run sort a -o out
    for option in --column-types=v:double --absent-as-null --common-times; do
        exits 3 trireme run sort a $option -o out
    done
}

revision_of() {
    rm -rf out
    trireme run "$@" -o out
    od -An -v -tx1 out/.trireme/identity | tr -d '\n' | sed 's/.* \(..\) ed d1 b0.*/\1/'
}

case_sort_and_join_continue_no_job_with_other_keys() {
    table a 1 v:i32
    prints 02 revision_of sort a
    prints 03 revision_of sort a -p key=v
    prints 04 revision_of join left=a right=a
}

case_keys_of_other_types_meet_by_value() {
    table a '125 150' k:cents
    table b '1.25 1.5 10.1 1e15' k:f64
    table c '1.5 10.1' k:f32
    table d 1000000000000000 k:i64
    printf 'k\n1.5\n10.1\n' >e
    for sides in 'a b double 1.25\n1.5' 'c b float 1.5\n10.1' 'd b double 1e+15' 'c e float 1.5\n10.1' 'a e double 1.5'; do
        # shellcheck disable=SC2086
        set -- $sides
        case $1 in
        c) exits 3 job join left="$1" right="$2" --header ;;
        d) prints 'k\n1000000000000000\n' job join left="$1" right="$2" --header ;;
        *) prints "k\n$4\n" job join left="$1" right="$2" --header ;;
        esac
        prints "k\n$4\n" job join left="$1" right="$2" --header --column-types "k:$3" --strict
    done
}

case_a_key_of_negative_zero_must_be_converted() {
    table a '-0.0 0' k:f64
    exits 3 job group -p by=k a
    says "k:double' makes them one"
    prints 'k,count\n0,2\n' job group -p by=k a --column-types k:double --strict
}

case_directories_are_text_unless_converted() {
    table t/m=10/batch/a 1 v:i32
    table t/m=2/batch/a 2 v:i32
    prints 'v\n1\n2\n' rows t
    prints 'v\n2\n' rows t --where m=2
    exits 3 job sort -p key=m t
    says 'sorted as text'
    prints 'v,m\n2,2\n1,10\n' job sort -p key=m t --column-types m:int32 --strict
}

case_far_dates_are_in_order() {
    table a '2147483647 2932896 -735000 -900000' d:date
    prints 'd\n-0495-11-20\n-0043-08-22\n9999-12-31\n5881580-07-11\n' job sort -p key=d a
}

case_far_dates_have_extremes() {
    table a '2147483647 2932896 -735000 -900000' d:date
    prints 'count,min_d,max_d\n4,-0495-11-20,5881580-07-11\n' job group -p min=d -p max=d a
    never_says warning
}

case_null_keys_match_only_when_told() {
    table a '1|x,,y |z' k:i32 t:text
    for way in unsorted=false unsorted; do
        set -- join left=a right=a -p left-field=k,t -p $way
        prints_sorted ',z\n1,"x,,y"\nk,t\n' job "$@" -p match-nulls
        prints 'k,t\n1,"x,,y"\n' job "$@"
    done
    prints 'k,t\n,z\n' job join left=a right=a -p unpaired -p match-nulls=false
}

case_absent_columns_are_null_when_told() {
    table a 1 id:i32
    table b '2|5' id:i32 v:i32
    exits 3 job group -p sum=v a b
    says --absent-as-null
    exits 3 job group -p sum=v b a
    says --absent-as-null
    prints 'id,v\n1,\n2,5\n' rows a b --absent-as-null
    prints 'id,v\n2,5\n' job top -p field=v a b --absent-as-null --where 'v>1'
    exits 3 job group -p sum=w a b --absent-as-null
}

case_parts_of_dates_are_written_as_integers() {
    table a 31 day:date
    printf 'day\n1970-02-01\n' >b
    for input in a b; do
        for command in 'group -p by' 'distinct -p lines -p field'; do
            # shellcheck disable=SC2086
            exits 0 trireme run $command=day.month,day.season $input --records csv --header --overwrite -o x.parquet
            has_type x.parquet day.month int
            has_type x.parquet day.season text
        done
    done
}

case_rounding_long_decimals_is_told() {
    table a 0x01000000000000000001 v:wide
    table b 0x01 v:wide
    exits 0 job top -p field=v a
    says 'note: .*rounded'
    exits 0 job group -p max=v a
    says 'note: .*rounded'
    prints 'count,sum_v\n2,472236648286964521.3698\n' job group -p sum=v a b --strict
    exits 0 job top -p field=v b --strict
}

case_a_text_file_among_tables_is_named() {
    table t/a.parquet 1 v:i32
    echo 'A table' >t/README.md
    for field in v 1; do
        exits 3 job group -p by=$field t
        says 'README.md.*pattern'
    done
}

case_unmatched_keys_of_text_keep_their_spelling() {
    table a '1|5 2|6' k:i32 v:i32
    printf 'k,w\n1,a\n02,b\n' >b
    exits 0 trireme run join left=a right=b -p right-outer --records csv --header --partitions 1 -o x.parquet
    prints 'k,v,w\n02,,b\n1,5,a\n' rows x.parquet
}

case_a_type_is_for_a_chosen_column() {
    table a '1|5' k:i32 v:i32
    exits 3 job sort a --columns k --column-types v:double
    says "'v' among --columns"
}

case_an_exact_name_wins_over_another_case() {
    table hv/T=300/a '1|5 2|6' t:i32 e:i32
    table hv/T=400/a '1|7 2|8' t:i32 e:i32
    prints 'T,count,mean_e\n300,2,5.5\n400,2,7.5\n' job group --strict -p by=T -p mean=e hv
    prints 't,count\n1,2\n2,2\n' job group --strict -p by=t hv
    prints 't,e,T\n1,5,300\n2,6,300\n' rows --where 'T<350' hv
    prints 'T\n300\n400\n' rows --columns T --where 't<2' hv
    exits 3 job group -p by=T --columns t,e hv
    has_type hv/T=300/a t int
    mkdir -p text/T=300 text/T=400
    printf 't,e\n1,5\n' >text/T=300/a.csv
    printf 't,e\n1,7\n' >text/T=400/a.csv
    prints 'T,count\n300,1\n400,1\n' job group -p by=T --records csv --header --column-types e:int32 text
}

case_single_letters_in_another_case_are_absent_columns() {
    table a '1|5' t:i32 price:i32
    table b '300|6' T:i32 Price:i32
    prints 't,price,T\n1,5,\n,6,300\n' rows a b --absent-as-null
    prints 't,price\n1,5\n300,6\n' rows a b
}

case_a_long_integer_that_becomes_a_double_is_rounded() {
    table a 39089837499752854 id:i64
    exits 0 job convert --column-types id:double a
    says rounded
    table month=02/a 9007199254740992 id:i64
    prints 'month,count\n2,1\n' job group --strict -p by=month --column-types id:double,month:int32 month=02
    never_says warning
}

case_durations_as_times_of_day_sort_by_value() {
    need_python pandas fastparquet
    "$python" -c 'import pandas as p
p.DataFrame({"td": p.to_timedelta([192, 1.5, 25], unit="h")}).to_parquet("a.parquet", engine="fastparquet")'
    prints 'td\n01:30:00\n25:00:00\n192:00:00\n' job sort --strict -p key=td a.parquet
}

run_cases
