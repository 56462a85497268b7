#!/bin/sh
# Which lines of a table are rows, and which column a parameter means.
# shellcheck source=tests/cases/tables/table_jobs.sh
. "${srcdir:-.}/tests/cases/tables/table_jobs.sh"

case_a_repeated_header_is_no_row() {
    printf 'town,n\nBonn,1\ntown,n\ntown,3\n"town","n"\nUlm,2\n\357\273\277town,n\r\ntown,n' >in
    for size in 5 1M; do
        prints 'town,n\nBonn,1\nUlm,2\ntown,3\n' table sort -p key=town --split-size $size in
        says 'repeats its header.*left out'
    done
    prints 'count,sum_n\n3,6\n' table group -p sum=n in
    printf 'k\tv\na\t1\nk\tv\na\t2\n' >tsv
    prints 'a\t3\n' plain --header --reduce sum tsv
}

case_a_row_that_may_equal_the_header_stops_the_job() {
    printf 'word\na\nword\n' >words
    prints 'word\na\nword\n' table sort words --allow header-as-data
    exits 3 table sort words
    says 'may be data'
    printf '0,1\n0,1\n' >numbers
    prints 'count\n1\n' table group numbers --allow header-as-data
}

case_a_name_beats_a_sort_letter() {
    printf 'word,n,r,0\npear,3,b,20\nfig,1,c,3\nplum,2,a,100\n' >in
    prints 'word,n,r,0\nfig,1,c,3\nplum,2,a,100\npear,3,b,20\n' table sort -p key=n in
    prints 'word,n,r,0\nplum,2,a,100\npear,3,b,20\nfig,1,c,3\n' table sort -p key=r in
    prints 'word,n,r,0\nplum,2,a,100\npear,3,b,20\nfig,1,c,3\n' table sort -p key=0:nr in
    printf 'n\n10\n9\n' >first
    prints 'n\n9\n10\n' table sort -p key=n first
}

case_a_name_beats_a_position_but_not_a_default() {
    printf 'site,0,1,2\nx,5,60,700\ny,6,60,1\n' >in
    prints 'count,sum_2\n2,701\n' table group -p sum=2 in
    says '2 means the column of that name'
    prints '0\n5\n6\n' table distinct -p field=0 -p lines in
    prints 'site,0,1,2\nx,5,60,700\n' table top -p n=1 -p field=2 in
    prints 'site,0,1,2\ny,6,60,1\n' table top -p n=1 in
    exits 0 trireme run top --records csv --header -p n=1 -p field=2 in -o out
    holds out/part-* 'site,0,1,2\nx,5,60,700\n'
    exits 3 trireme run top --records csv --header -p n=1 in -o out
}

case_other_names_are_matched_by_position() {
    printf 'id,jan\na,1\n' >jan
    printf 'id,feb\nb,2\n' >feb
    printf 'mar,id\n3,c\n' >mar
    prints 'id,jan\nb,2\na,1\n' trireme run sort -p key=2nr --records csv --header jan feb -o - \
        --allow columns-by-position
    exits 3 table sort -p key=2nr jan feb
    says 'only positions'
    exits 3 table top -p field=jan jan feb
    exits 3 table top jan mar
    says 'skip-lines 1'
}

case_csv_as_one_column_is_noticed() {
    printf 'id,x\n1,a\n1,b\n' >in
    exits 3 plain group --header -p by=1 in
    says "one column.*','"
    exits 3 plain sort -p key=2 in
    says 'one column'
    exits 0 plain group -p by=1 --separator '\t' in
    never_says warning
    printf 'Smith, Ann\nBob\n' >names
    exits 0 plain group -p by=1 names
    never_says warning
}

case_other_formats_are_named() {
    printf '{"k":"a","v":1}\n{"k":"a","v":2}\n' >json
    exits 3 plain group -p by=1 json
    says 'JSON Lines.*--map'
    exits 3 table group -p by=k json
    says 'JSON Lines'
    exits 1 plain top json
    says 'JSON Lines'
    printf 'PAR1\025\004\nPAR1' >parquet
    exits 3 plain group parquet
    says 'Parquet'
    printf 'k,t\na,"say \\"hi\\""\n' >escaped
    exits 1 table group -p by=k escaped
    says 'Spark'
}

case_a_row_may_begin_like_a_comment() {
    printf '# name;value\n# of cores;8\nb;3\n%% free;2\n# end; bye\n' >in
    prints '# of cores\t8.00\t1\n% free\t2.00\t1\nb\t3.00\t1\n' plain mean --split-size 9 in
    printf '# From\tTo\na\t# b\n# b\ta\n' >links
    prints '# b\t1.000000000\na\t1.000000000\n' plain pagerank -p rounds=1 links
    says 'begins with a comment that has the fields of a row'
    printf '# From\tTo\n1\t2\n# From\tTo\n2\t1\n' >snap
    prints '1\t1.000000000\n2\t1.000000000\n' plain pagerank -p rounds=1 snap
    never_says warning
}

case_counts_do_not_depend_on_aggregates() {
    printf '# title\nk,v\na,\nb,0\n,\n# end\n' >in
    prints 'k,count,sum_v,max_v\na,1,,\nb,1,0,0\n' table group -p by=k -p sum=v -p max=v in
    prints 'k,count\na,1\nb,1\n' table group -p by=k in
    says 'empty rows.*left out'
}

case_no_rows_count_as_0() {
    echo k,v >in
    prints 'count,sum_v\n0,\n' table group -p sum=v in
    : >empty
    prints '0\n' trireme run group empty -o -
}

case_a_count_drops_no_line_in_silence() {
    printf '#tag\n#tag\nfoo bar\n' >words
    prints_sorted '#tag 2\nfoo 1\n' plain group --separator ' ' -p by=1 words
    printf '#a\nx\ty\n' >in
    prints '1\n' plain group in
    says 'comments at the start'
}

case_only_an_exact_name_beats_sort_letters() {
    printf 'Nr,x\n9,a\n10,b\n2,c\n' >in
    prints 'Nr,x\n10,b\n9,a\n2,c\n' table sort -p key=nr in
}

case_a_file_without_the_header_is_refused() {
    printf 'k,v\na,1\n' >one
    printf 'b,2\nc,3\n' >two
    exits 3 trireme run --records csv --header group -p sum=2 one two -o -
    says 'different columns'
}

case_join_follows_a_name() {
    printf 'id,x\n1,a\n' >l
    printf 'name,id\np,1\n' >r
    prints 'id,x,name\n1,a,p\n' table join -p left-field=id left=l right=r
    prints 'id,x,id\n' table join -p left-field=id -p right-field=1 left=l right=r
    printf 'id,boss\n1,\n2,1\n' >staff
    exits 3 table join -p left-field=boss left=staff right=staff
    says "'boss' or 'id': choose with -p right-field"
    prints 'boss,id,boss\n1,2,\n' table join -p left-field=boss -p right-field=id left=staff right=staff
}

case_join_warns_if_nothing_matches() {
    seq 20 >l
    seq -f %.1f 20 >r
    prints '' trireme run join --partitions 3 left=l right=r -o -
    says 'no key of left matches'
    echo 7 >>r
    prints '7\n' trireme run join --partitions 3 left=l right=r -o -
    never_says warning
}

case_join_takes_several_columns() {
    printf 'a,b,x\n1,23,p\n12,3,q\n' >l
    printf 'y,b,a\nr,3,12\n' >r
    prints 'a,b,x,y\n1,23,p,\n12,3,q,r\n' table join -p left-field=a,b -p left-outer left=l right=r
    exits 1 table join -p left-field=a,b -p right-field=a left=l right=r
    says 'equally many'
    : >empty
    prints 'a,b,y\n12,3,r\n' table join -p left-field=a,b -p right-outer left=empty right=r
}

case_distinct_splits_a_line_into_columns() {
    printf 'a\tb\n' >in
    prints '["a","b"]\n' plain distinct -p lines --format json in
}

run_cases
