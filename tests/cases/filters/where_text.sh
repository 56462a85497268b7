#!/bin/sh
# --where and parts of dates on tables of text.
# shellcheck source=tests/cases/arrays/matrix_files.sh
. "${srcdir:-.}/tests/cases/arrays/matrix_files.sh"

csv() { trireme run -q --records csv --header "$@" -o -; }
ids() { csv --map 'cut -d, -f1' "$@" >kept && grep -v id kept | paste -sd' '; }

sales() {
    printf '%s\n' id,day,town,price a,2000-10-31,Oslo,10 b,2000-02-01T06:30,Bonn,9.5 c,,Oslo,NA \
        'd,2000-12-31 23:30-01:00,"A, B",1e2' >sales.csv
}

case_the_constant_decides_how_cells_compare() {
    sales
    prints 'a d\n' ids --where 'price >= 10' sales.csv
    prints 'b d\n' ids --where 'price!=10.0' sales.csv
    prints 'a b c\n' ids --where 'town!="A, B"' sales.csv
    prints 'b c\n' ids --where 'price>"5"' sales.csv
    prints 'd\n' ids --where 'town==A, B' --where 'day<2001-01-01' sales.csv
    prints 'd\n' ids --where 'town==A, B' --where 'day>=2001-01-01' --dates UTC sales.csv
    prints 'b\n' ids --where day.season=DJF --where 2.hour=6 sales.csv
    printf 'id,n\na,9007199254740992\nb,9007199254740993\nc,X\n' >large.csv
    prints 'a c\n' ids --where 'n!=9007199254740993' large.csv
}

case_each_file_has_its_own_dialect() {
    printf 'k,x\na,1.5\na,1\n' >1.csv
    printf 'x;k\r\n1,75;b\r\n1,25;b\r\n2,5;b\r\n' >2.csv
    prints_sorted 'a,1\nb,2\nk,count\n' csv group -p by=k --where 'x>=1.5' 1.csv 2.csv
}

case_lines_blocks_and_batches_agree_with_awk() {
    awk 'BEGIN { for (i = 0; i < 30000; i++) print i "\t" i * 7919 % 100 }' >table
    awk '$2 < 30 && $1 != 100' table >kept
    set -- --where '2<30' --where '1!=100' --tasks 3 table -o -
    gives kept trireme run -q --map cat "$@"
    gives kept trireme run -q grep -p pattern=. "$@"
    gives kept trireme run -q sort -p key=1n "$@"
    awk '{ print NR - 1 "\t" $0 }' kept >numbered
    gives numbered trireme run -q "$(kernel_of matrix_printer)" "$@"
}

case_a_block_has_a_header_and_a_separator() {
    printf 'k;x\r\na;1\r\n\r\nb;2' >table
    prints 'b;2\n' trireme run -q --map 'grep -v x' --header --separator ';' --where x=2 table -o -
}

case_mistakes_get_one_sentence_and_the_output_stays() {
    sales
    set -- trireme run group -p by=town --records csv --header sales.csv -o out
    exits 0 "$@" --where 'price>9'
    never_says no-matches
    cat out/part-* >before
    exits 2 "$@" --where price
    says 'write it as in'
    exits 2 csv group --where 'town!=Oslo,Bonn' sales.csv
    says 'no list'
    exits 2 "$@" --where 'price>1 and price<3'
    says 'one comparison.* no "and"'
    exits 3 "$@" --overwrite --where 'cost>1'
    says "--where 'cost>1': input .* has no column 'cost'"
    exits 1 "$@" --overwrite --where 'price>ten'
    says 'the constant is no number'
    cat out/part-* | cmp - before
    exits 0 "$@" --overwrite --where price=ten
    says 'nothing in the input matches'
    exits 2 trireme run --map cat --records file --where 1=1 sales.csv -o -
    says 'reads other records'
}

case_other_conditions_make_another_job() {
    seq 3 >table
    exits 0 trireme run sort --where '1>1' table -o out
    exits 0 trireme run sort --where '1>1' table -o out
    exits 3 trireme run sort --where '1>2' table -o out
    says 'belongs to another job'
}

case_a_cell_that_cannot_be_compared_is_a_bad_record() {
    printf 'k,x\na,1\na,5\na,oops\na,7\n' >a.csv
    exits 1 csv group -p by=k --where 'x>2' a.csv
    says 'line 4.*cannot compare "oops"'
    prints 'k,count\na,2\n' csv group -p by=k --where 'x>2' --skip-bad-records a.csv
    prints 'k,count\na,2\n' csv group -p by=k --where 'x!=oops' --where 'x>2' a.csv
}

case_a_condition_may_name_its_input() {
    printf 'k,x\n1,1\n2,2\n3,3\n4,4\n' >l.csv
    printf 'k,y\n1,1\n2,2\n3,3\n4,4\n' >r.csv
    for way in unsorted=false unsorted; do
        prints 'k,x,y\n3,3,3\n' csv join -p $way left=l.csv right=r.csv --where 'left.x>1' --where 'right.y<4' --where 'k!=2'
    done
    exits 3 csv join left=l.csv right=r.csv --where 'x>1'
    says 'INPUT.COLUMN'
}

case_parts_of_dates_are_fields() {
    sales
    prints_sorted ',,1\n2000,DJF,2\n2000,SON,1\nday.year,day.season,count\n' csv group -p by=day.year,day.season sales.csv
    prints 'id,day,town,price\nb,2000-02-01T06:30,Bonn,9.5\na,2000-10-31,Oslo,10\n' csv sort -p key=day.month --where 'id<c' sales.csv
    printf 'm,name\n10,October\n' >months.csv
    prints 'day.month,id,day,town,price,name\n10,a,2000-10-31,Oslo,10,October\n' csv join -p left-field=day.month -p right-field=m left=sales.csv right=months.csv
    exits 1 csv group -p by=town.year sales.csv
    says "'town.year' needs a date"
    printf 'day,day.year\n2000-01-01,7\n' >real.csv
    prints 'day.year,count\n7,1\n' csv group -p by=day.year --where day.year=7 real.csv
}

run_cases
