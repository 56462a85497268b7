#!/bin/sh
# --rule, and the rules of stored jobs.
# shellcheck source=tests/cases/tables/table_jobs.sh disable=SC2016
. "${srcdir:-.}/tests/cases/tables/table_jobs.sh"

to_stdout() { trireme run --partitions 1 -o - "$@"; }

# chooses RULE DEFAULT-OUTPUT OTHER-OUTPUT COMMAND…: the default's note names the rule.
chooses() {
    rule=$1 by_default=$2 other=$3
    shift 3
    prints "$by_default" "$@"
    says "note: .*rule $rule"
    prints "$other" "$@" --rule "$rule"
    never_says "rule $rule"
}

make_array() { printf '\223NUMPY\1\0\70\0%s\n\1\2' "{'descr': '|u1', 'fortran_order': False, 'shape': (2,)}" >a.npy; }

date_back() { python3 -B "$srcdir/tests/support/date_back.py" out 0.2.0; }

case_column_numbers() {
    printf '0,1,2\na,1,100\nb,9,1\n' >in
    chooses column-numbers=positions '0,1,2\na,1,100\n' '0,1,2\nb,9,1\n' table top -p field=2 -p n=1 in
    printf 'k,r\na,1\nb,2\n' >in
    chooses column-numbers=positions 'k,r\na,1\nb,2\n' 'k,r\nb,2\na,1\n' table sort -p key=r in
}

case_repeated_header() {
    printf 'w,l\na,b\nw,l\n' >in
    chooses repeated-header=keep 'w,l\na,b\n' 'w,l\na,b\nw,l\n' table sort in
    never_says warning
    chooses repeated-header=keep 'count\n1\n' 'count\n2\n' table group in
    chooses repeated-header=keep 'a,b\n' 'a,b\nw,l\n' plain --reduce cat --header in
}

case_empty_rows() {
    printf 'q1,q2\ny,n\n,\n,\n#hpc\n' >in
    chooses empty-rows=keep 'q1,count\ny,1\n' 'q1,count\n,2\n#hpc,1\ny,1\n' table group -p by=q1 in
}

case_marked_rows() {
    printf 'a;1\n# a;700\na;3\n' >in
    chooses marked-rows=skip '# a\t700.00\t1\na\t2.00\t2\n' 'a\t2.00\t2\n' plain mean in
}

case_nan() {
    printf 'a\tnan\na\t1\n' >in
    chooses nan=number 'a\t1\n' 'a\tnan\n' plain --reduce sum in
    chooses nan=number 'a\t1.00\t1\n' 'a\tnan\t2\n' plain mean in
    prints '2\t1\n' plain group --rule nan=number -p sum=2 in
}

case_written_numbers() {
    printf 'k;v\na;1,5\na;2,25\n' >in
    chooses written-numbers=plain 'count;sum_v\n2;3,75\n' 'count;sum_v\n2;3.75\n' table group --decimal , -p sum=v in
    chooses written-numbers=plain 'count;mean_v\n2;1.8750\n' 'count;mean_v\n2;1.875\n' table group -p mean=v in
    exits 0 table group -p sum=v in
    never_says warning
}

case_sort_text() {
    printf 'k,v\na,3\nb,none\nc,-1\n' >in
    set -- to_stdout sort --records csv --header -p key=v:n in --skip-bad-records=5
    exits 3 "$@"
    prints 'k,v\nc,-1\nb,none\na,3\n' "$@" --rule sort-text=keep
    prints 'k,v\nc,-1\na,3\n' "$@" --rule sort-text=bad
}

case_a_list_in_another_column_puts_a_point_in_doubt() {
    printf 'a\t1.250\t12,5\nb\t30\t20,17\n' >in
    exits 3 plain top -p field=2 -p n=1 in
    says 'with --decimal'
    prints 'b\t30\t20,17\n' plain top -p field=2 -p n=1 in --strict --allow decimal-mark
    { yes "$(sed 1d in)" | head -n 300 && cat in; } >late
    exits 3 plain group -p sum=2 late
    prints '302\t9031.25\n' plain group --decimal . -p sum=2 late
    tr '\t' ';' <in >semicolons
    exits 1 plain group -p sum=2 --separator ';' semicolons
    prints '2;31.25\n' plain group --decimal . -p sum=2 --separator ';' semicolons
}

case_binary_input() {
    make_array
    chooses binary-input=bytes '0\n' '1\n' trireme run --map 'grep -ac NUMPY || :' a.npy -o -
}

case_map_gets_the_bytes_of_a_format_without_rows() {
    printf '%-80s%-2800s' 'SIMPLE  =                    T' 'OBJECT' >a.fits
    gzip -k a.fits
    for file in a.fits a.fits.gz; do
        exits 3 trireme run --map 'fold -w80 | grep -ac ^OBJECT' $file -o -
        prints '1\n' trireme run --map 'fold -w80 | grep -ac ^OBJECT' $file -o - --rule binary-input=bytes
        exits 3 plain wordcount $file
    done
}

case_small_input() {
    seq 3000 | tee a b c >d
    set -- trireme run -n 1 --executors 2 --map 'echo $TRIREME_TASK' -o -
    prints '0\n' "$@" a
    prints '0\n1\n' "$@" --tasks 2 a
    prints '0\n0\n1\n1\n' "$@" --records file a b c d
}

case_a_file_that_the_command_writes_makes_no_other_job() {
    echo x | tee in >stat.txt
    echo 'cat; echo ran >>$1' >m.sh
    set -- env S=stat.txt trireme run --map 'sh m.sh $S' in -o out
    exits 0 "$@"
    exits 0 "$@"
    says 'done already'
    echo later >>stat.txt
    exits 3 "$@"
    exits 0 "$@" --rule changed-file=warn
    says 'note: .*has changed'
}

case_group_counts_a_pair_for_each_row() {
    seq 2000 | cut -c 1 >few
    seq 100000 | sed p >many
    for file in few many; do
        exits 0 trireme run group -p by=1 $file -o $file.out
        grep -q "\"map_records_out\": *$(wc -l <$file)," $file.out/_SUCCESS
    done
}

case_a_wrong_rule_is_refused() {
    for rule in nan nan=1 'nan=number,' none=1; do
        exits 2 plain mean --rule "$rule" in
        says 'nan=number'
    done
}

case_other_rules_make_another_job() {
    printf 'a\tnan\n' >in
    exits 0 trireme run mean --rule nan=number,marked-rows=skip in -o out
    exits 3 trireme run mean in -o out
    says 'it has --rule .*nan=number'
    exits 0 trireme run --strict mean --rule nan=number,marked-rows=skip in -o out
    exits 0 trireme run mean --overwrite in -o out
    exits 3 trireme run mean --rule nan=number in -o out
}

# Two tasks, of which the second fails until the file `go` exists.
sum_in_two_tasks() {
    [ -e in ] || printf 'aa\tnan\naa\t1\nb\tnan\nb\t1\n' >in
    echo '[ $TRIREME_TASK = 0 ] || [ -e go ] && cat' >m.sh
    trireme run -n 1 --executors 1 --tasks 2 --scratch . --map 'sh m.sh' --reduce sum in -o out "$@"
}

case_a_job_of_0_2_resumes_by_its_rules() {
    exits 1 sum_in_two_tasks --rule nan=number
    date_back
    touch go
    exits 3 sum_in_two_tasks
    says 'nan=number.*old-result'
    exits 0 sum_in_two_tasks --allow old-result
    holds out/part-00000 'aa\tnan\nb\tnan\n'
}

case_removed_rules_and_defaults_are_refused() {
    seq 3 >in
    for rule in doubtful-points=decimal join-column=first small-input=cut; do
        exits 2 plain mean --rule $rule in
        says "${rule%=*} no longer exists: "
    done
    for command in 'run -o out' test; do
        # shellcheck disable=SC2086
        exits 2 env TRIREME_DEFAULTS=0.1 trireme $command wordcount in
        says 'TRIREME_DEFAULTS no longer'
    done
    [ ! -e out ]
}

case_a_job_without_work_takes_other_rules() {
    printf 'a;1.250;12,5\n' >in
    exits 1 trireme run mean in -o out
    exits 0 trireme run mean --decimal . --rule nan=number in -o out
}

case_a_stored_job_on_a_binary_file_stays_done() {
    make_array
    set -- trireme run --map 'grep -ac NUMPY || :' a.npy -o out
    exits 0 "$@" --rule binary-input=bytes
    date_back
    exits 3 "$@"
    exits 0 "$@" --rule binary-input=bytes --allow old-result
    says 'done already'
    holds out/part-00000 '1\n'
    exits 0 "$@" --overwrite
    holds out/part-00000 '0\n'
}

case_files_that_were_added_later_stop_the_job() {
    mkdir in
    seq 4 | sed 's/^/a\t/' >in/a
    exits 1 sum_in_two_tasks
    touch go in/b
    exits 3 sum_in_two_tasks
    says 'added after it began.*grown-input'
    exits 0 sum_in_two_tasks --allow grown-input
}

run_cases
