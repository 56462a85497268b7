#!/bin/sh
# Tables and lists as people save them give the right result without an option.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/tables/table_jobs.sh
. "${srcdir:-.}/tests/cases/tables/table_jobs.sh"

case_names_need_no_option() {
    for text in 'town,price\n"Halle, Saale",2\nOslo,N/A\n"Halle, Saale",3\n' \
        '\0357\0273\0277Sales by town,\r\n\r\nTown,Price\r\n"Halle, Saale",2\r\nOslo,#N/A\r\n"Halle, Saale",3' \
        '# run 7\n# town,price\n"Halle, Saale",5\nOslo,\n"Halle, Saale",0\n'; do
        printf '%b' "$text" >in
        trireme run group -p by=town -p sum=price in -o - | prints_sorted '"Halle, Saale",2,5\nOslo,1,\n' sed 1d
    done
    printf 'town\tprice\nHalle, Saale\t2\n' >in
    prints 'town\tcount\tsum_price\nHalle, Saale\t1\t2\n' plain group -p by=town -p sum=price in
}

case_a_row_is_never_taken_for_the_header() {
    printf 'town,price\nBonn,1\nOslo,2\n' >in
    exits 3 plain group -p by=Oslo in
    says "no column 'Oslo'"
    printf 'A,1\ntown,price\nC,3\n' >in
    exits 3 plain group -p by=town -p sum=price in
}

case_numpys_header_shifts_no_column() {
    printf '# T P y\n300 1 0.5\n400 2 0.7\n' >in
    prints_sorted '300 1 1\n400 1 2\nT count mean_P\n' plain group -p by=T -p mean=P in
    prints_sorted '300 1 1\n400 1 2\nT count mean_P\n' plain group -p by=T -p mean=P --header --separator ' ' in
    printf '# P y\n300 1 0.5\n' >in
    prints 'P count\n1 1\n' plain group -p by=P in
}

case_sort_compares_by_value() {
    printf 'v\n10\n9\nNA\n100\n-1.5e0\n007\n7\n' >in
    prints 'v\nNA\n-1.5e0\n7\n007\n9\n10\n100\n' trireme run sort -p key=v -p unique in -o -
    prints 'v\n100\n10\n9\n007\n7\n-1.5e0\nNA\n' plain sort -p key=v:r in
    printf 'id,v\n1,10\n2,9\n' >in
    prints 'id,v\n2,9\n1,10\n' plain sort -p key=v --records csv --header --column-types id:int32 in
    prints 'id,v\n1,10\n2,9\n' plain sort -p key=v --records csv --header --column-types v:text in
    printf 'chr\n10\nX\n9\n' >in
    prints 'chr\n9\n10\nX\n' plain sort -p key=chr in
    printf 'v\n' >empty
    printf 'v\n10\n1.10\n9\n1.1\n9\n' >in
    prints 'v\n1.1\n1.10\n9\n10\n' plain sort -p key=v -p unique empty in
    printf 'v,w\n1,c\n1.00,a\n1,a\n1,a\n' >in
    prints 'v,w\n1,a\n1.00,a\n1,c\n' plain sort -p key=v,w -p unique in
    printf 'at\n10:30\n12:1 Adam\n9:15\n' >in
    prints 'at\n9:15\n10:30\n12:1 Adam\n' plain sort -p key=at in
    { echo v && seq 300 && echo late && echo 0; } >in
    plain sort -p key=v in | prints '0\n300\nlate\n' sed -n '2p;302,$p'
}

case_dates_compare_by_value() {
    printf 'day\n1.2.2024\n31.12.2023\n15.01.2024\n' >in
    prints 'day\n31.12.2023\n15.01.2024\n1.2.2024\n' plain sort -p key=day in
    prints 'count,max_day\n3,1.2.2024\n' plain group -p max=day in
    printf 'day\n2024-03-01T00:30+02:00\n2024-02-29T23:00Z\n' >in
    prints 'count,max_day\n2,2024-02-29T23:00Z\n' plain group -p max=day in
    prints 'day\n2024-03-01T00:30+02:00\n2024-02-29T23:00Z\n' plain sort -p key=day in
    for time in 1/2/2024 1/2/24 15-Jan-2024 '2024-01-15 9:30 PM'; do
        printf 'day\n%s\n' "$time" >in
        exits 3 plain sort -p key=day in
        says 'has no sure order'
        prints "day\n$time\n" plain sort -p key=day --records csv --header --column-types day:text in
    done
    printf 'day,n\n31.12.2023,1\n2024/1/15,2\n1.2.2024,4\n' >in
    plain group -p by=day.year -p sum=n in | prints_sorted '2023,1,1\n2024,2,6\n' sed 1d
    prints 'count,sum_n\n1,4\n' plain group -p sum=n --where 'day>2024-01-31' in
    prints 'count,sum_n\n1,4\n' plain group -p sum=n --where 'day>31.1.2024' in
    printf 'version,n\n6.1.7601,1\n10.0.19041,2\n' >in
    prints 'count,sum_n\n1,1\n' plain group -p sum=n --where version=6.1.7601 in
    prints 'count,sum_n\n1,2\n' plain group -p sum=n --where version=10.0.19041 in
}

case_join_compares_by_value() {
    printf 'x,id\na,1\nb,2\nc,100000\nd,007\ne,0.05\nf,\ng,0\nh,NA\n' >left
    printf 'y,id\np,1.0\nq,2\nr,1e+05\ns,7\nt,5.0e-2\nu,\nv,-0.0\nw,NA\n' >right
    for how in unsorted=false unsorted balance; do
        prints_sorted '0,g,v\n0.05,e,t\n1,a,p\n100000,c,r\n2,b,q\nid,x,y\n' \
            trireme run join left=left right=right -p left-field=id -p $how -o -
    done
    exits 0 trireme run join left=left right=right -p left-field=id -o -
    says 'match by value'
    printf 'id,n\nNA,NA\nNA,1\nZA,2\n' >left
    prints_sorted 'NA,1\nZA,2\nid,n\n' plain join left=left right=left -p left-field=id,n
    printf '1\ta\n' >left
    printf '1.0\tp\n' >right
    prints '' plain join left=left right=right
}

case_a_command_gets_text() {
    printf '\357\273\277a\tx\r\nb\tx' >in
    prints 'x\t2\n' trireme run --map 'cut -f 2' --reduce count in -o -
    prints 'a\tx\nb\tx\n' plain --map cat in
    prints '\0357\0273\0277a\tx\r\nb\tx\n' plain --map cat --rule binary-input=bytes in
    printf 'a\0\r\n' >in
    prints 'a\0\r\n' plain --map cat in
}

case_a_blank_line_is_no_case() {
    printf '\na\r\n\r\n \nb\r\n\n' >in
    prints '<a>\n<b>\n' trireme run --task-records 1 --map 'echo "<$(cat)>"' in -o -
    prints '6\n' trireme run --map 'wc -l' in -o -
    for reading in '0|<a>\n<b>\n' 'TRM_READ_BYTES|<>\n<a\r>\n<\r>\n< >\n<b\r>\n<>\n'; do
        compile_kernel shown <<END
static int map(trm_task *task, const trm_record *line)
{
    trm_emitf(task, "", 0, "<%s>", line->data);
    return 0;
}
TRM_JOB(shown, .key = "", .in = {{.map = map, .task_records = 1, .reading = ${reading%|*}}});
END
        prints "${reading#*|}" trireme run ./shown.so in -o -
    done
}

case_blanks_after_a_delimiter_do_no_harm() {
    for i in $(seq 40); do printf 'm%s\n%-80s\r\n' "$i" ENDMDL; done >in
    for size in 7 100 1M; do
        prints 'ENDMDL\t40\n' trireme run --records 'end:ENDMDL\n' --split-size $size --map 'grep -x ENDMDL || :' \
            --reduce count in -o -
    done
}

case_a_reducer_rounds_no_integer() {
    printf 'a\t9007199254740993\n' >in
    exits 3 plain --reduce max in
    says 'group, which is exact'
}

run_cases
