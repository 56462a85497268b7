#!/bin/sh
# Tables as lists of values.
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"

rows() { # TEXT OPTION…
    printf '%b' "$1" >table
    shift
    trireme each --dry-run "$@" 'p {2} {1}' :::: table
}

case_cells_reach_the_commands_as_they_were_saved() {
    printf '"name",n,note\n"a,b",1,"say ""hi"""\n" two\nlines", 2 ,\n' >table
    set -- --csv --header : "printf '[%s]' {name} {n} {note} {x}" :::: table ::: x 0,5
    wanted='[a,b][1][say "hi"][0,5][ two\nlines][2][][0,5]'
    prints "$wanted" trireme each "$@"
    submit --cores '{n}' "$@"
    serve -j 2
    prints "$wanted" trireme wait --print
}

case_a_backslash_in_a_later_column_is_kept() {
    printf '%s\n' 'a,C:\new' | prints 'C:\\new\n' trireme each --csv 'echo {2};'
}

case_every_way_of_saving_gives_the_same_commands() {
    for text in 'a,1\nb,2' 'a;1\r\nb;2\r\n' 'a\t1\nb\t2\r' '\0357\0273\0277"a","1"\n\n  \nb,2\n\n' 'sep=|\na|1\nb|2\n' \
        '\0377\0376a\0000,\00001\0000\n\0000b\0000,\00002\0000'; do
        prints 'p 1 a\np 2 b\n' rows "$text" --csv
    done
}

case_rows_that_are_no_cases_get_no_command() {
    prints 'p 1 a\n' rows 'x,y\n,\nx,y\na,1\n' --csv --header :
    says 'note: rows whose cells are all empty'
    says 'note: rows that repeat the header'
    prints 'p 1 a\n' rows 'a,1\n,\n' --csv -r
}

case_a_malformed_table_is_refused_with_its_line() {
    exits 3 rows '"a\nb",1\nc\n' --csv
    says 'table, line 3: the number of columns is 1, but 2'
    exits 3 rows 'a,1\nb,"2\n' --csv
    says 'line 2: column 2 has no closing quote'
    exits 3 rows 'a,1\0\n' --csv
    exits 3 rows 'a;1,5\n' --csv
    says 'choose with --colsep'
    exits 0 rows 'a;1,5\n' --csv --colsep ';'
    exits 2 rows 'a,1\n' --csv --colsep ', *'
    exits 2 rows 'a,1\n' --csv -0
    exits 2 trireme each --csv echo ::: a,b
}

case_a_split_table_stops_at_empty_and_short_rows() {
    for row in ',' b '"b\nc",2'; do
        exits 3 rows "a,1\n$row\n" --colsep ,
        says 'row 2 of the table is empty or lacks columns \(1 in all\).*--allow short-row'
    done
    exits 3 rows 'x,y\n,\n' --colsep , --header : -r
    exits 0 rows 'a,1\nb,\n\n' --colsep , -r
    printf 'a,1\nb\n' | exits 0 trireme each --dry-run --colsep , echo
}

case_a_name_without_a_header_stops_the_farm() {
    printf 'site,dose\nHalle,1\n' >named.csv
    exits 3 trireme each --csv 'echo {site}' :::: named.csv
    says 'if the first row has the names'
    exits 0 trireme each --csv "echo {1} \${HOME} | awk '{print}'" :::: named.csv
}

case_a_mistyped_name_of_any_form_stops_the_farm() {
    printf 'Case name,T-max,Größe,dose,rate.1\nA,5,6,7,8\n' >named.csv
    set -- trireme each --dry-run --csv --header :
    for name in 'Case title' T-min ' T-max ' rate.2 Grüße 'dose(mg)'; do
        exits 3 "$@" "echo {T-max} >'{$name}.txt'" :::: named.csv
        says 'no column for'
    done
    for own in "awk '{print dose}'" "awk '{print \$name}'" "echo '\${x-y}' '{a..c}' '{a,b}' 'a{9}' '{ }'" \
        "awk '/#/ { next } {n--} { print }'" "sed '/x/{s/a/b/p}'" "echo '{sys.argv[1]}'"; do
        exits 0 "$@" "echo {Case name} {Größe} | $own" :::: named.csv
    done
    exits 3 "$@" "echo '{dsoe}' '{T-min}'" :::: named.csv
    says 'no column for \{dsoe\}'
}

case_an_unknown_name_is_answered_with_the_columns() {
    { seq -s , -f 'column%g' 99 && seq -s , 99; } >wide.csv
    exits 2 trireme each --csv --header : echo '{colum}' :::: wide.csv
    says "it has 'column1', 'column2', .*', and more\. Check"
}

case_a_name_of_two_columns_stops_the_farm() {
    printf 'a,b,a\n1,2,3\n' >twice.csv
    exits 3 trireme each --csv --header : 'echo {a}' :::: twice.csv
    says 'columns 1 and 3'
    prints '1 2 3\n' trireme each --csv --header : 'echo {1} {b} {3}' :::: twice.csv
}

case_the_case_of_a_name_counts_only_where_it_tells_columns_apart() {
    printf 'DOSE,Rate,rate,T\n1,2,3,4\n' >named.csv
    prints '1 2 3\n' trireme each --csv --header : 'echo {dose} {Rate} {rate}' :::: named.csv
    exits 2 trireme each --csv --header : 'echo {t}' :::: named.csv
    exits 3 trireme each --csv --header : 'echo "{doze}"' :::: named.csv
}

run_cases
