#!/bin/sh
# group and top on batches: ranges of columns, many aggregates, sd, and the same result on every way.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

plain() { trireme run "$@" in -o -; }
csv() { plain "$@" --records csv --header; }

case_ranges_go_by_number_or_name_and_a_name_wins() {
    printf 'k,a,b,c,a-b\nx,1,2,3,4\nx,10,20,30,40\n' >in
    prints 'k,count,sum_a,sum_b,min_b,min_c,max_a-b,mean_c,mean_a-b\nx,2,11,22,2,3,40,16.5,22\n' \
        csv group -p by=k -p sum=2-3 -p min=b-c -p max=a-b -p mean=c:a-b
    prints_sorted 'k,a,b,count,sum_c,sum_a-b\nx,1,2,1,3,4\nx,10,20,1,30,40\n' csv group -p by=k:b -p sum='*'
    exits 3 csv group -p sum=c:a
    says "'c:a' runs backwards"
    exits 3 csv group -p sum=2-6
    says "no column '2-6'"
    printf 'a,a-b,b-c,c\n1,2,3,4\n' >in
    exits 3 csv group -p sum=a-b-c
    says 'several ranges'
    printf 'id,1,2,3\nx,5,6,7\n' >in
    prints 'count,sum_1,sum_2,sum_3,max_1,max_2\n1,5,6,7,5,6\n' csv group -p sum=2-4 -p max=1-2
}

case_a_wrong_range_is_refused() {
    printf '1\t2\n' >in
    exits 3 plain top -p field=1-2
    exits 3 plain group -p sum=2-1
    exits 3 plain group -p sum=0-1
    printf 'k,0-4\nx,7\n' >in
    exits 3 csv top -p field=1-2
    prints 'k,0-4\nx,7\n' csv top -p field=0-4
}

case_thousands_of_aggregates() {
    # Each key has the values c - 1, c and c + 1 in column c. The keys do not fit in the map's table.
    awk 'BEGIN { for (r = 0; r < 60; r++) { printf "%d", r % 20; for (c = 2; c <= 1500; c++) printf "\t%d", c + r % 3 - 1; print "" } }' >in
    exits 0 plain group -p by=1 -p sum='*' -p max=2-1500 -p sd=2:1500 --memory 32M
    awk 'NF == 2 + 3 * 1499 { for (c = 2; c <= 1500; c++) good += $(c + 1) == 3 * c && $(c + 1500) == c + 1 && $(c + 2999) == 1 }
         END { exit good != 20 * 1499 }' "$work/stdout"
    exits 0 plain group -p mean="$(seq -s , 2 40)"
    holds "$work/stdout" "60\t$(seq -s '\t' 2 40)\n"
}

case_sd_is_stable_and_needs_two_values() {
    printf 'one\t5\none\tNA\nnone\t\nsame\t0.1\nsame\t0.1\nsame\t0.1\n' >in
    printf 'ns\t170000000000000000%s\n' 1 3 5 >>in
    prints_sorted 'none\t1\t\nns\t3\t2\none\t2\t\nsame\t3\t0\n' plain group -p by=1 -p sd=2
    awk 'BEGIN { for (i = 0; i < 9999; i++) printf "%.6f\n", 1e9 + i / 64 }' >in
    exits 0 plain group -p sd=1 --split-size 30K
    awk '{ exit ($2 * 64 / sqrt(9999 * 10000 / 12) - 1) ^ 2 > 1e-26 }' "$work/stdout"
    awk 'BEGIN { print 0; for (i = 1; i < 40000; i++) print "1000000000.1" }' >in # the first value is a bad origin
    exits 0 plain group -p sd=1
    awk '{ exit ($2 * 200 / 1000000000.1 - 1) ^ 2 > 1e-24 }' "$work/stdout"
}

# Stretches of integers, decimals, doubles, missing values and huge integers; at the end more keys than fit.
write_mixed() {
    awk 'BEGIN {
        srand(1)
        for (i = 0; i < 40000; i++) {
            x = 2000 * rand() - 1000; form = int(i / 2500) % 6
            cell = sprintf(form == 0 ? "%d" : form == 2 ? "%.17g" : form == 4 ? "%.9f" : "%.2f", x)
            if (form == 3 && i % 5 == 0) cell = "NA"
            if (form == 5) cell = sprintf("90071992547409%02d", i % 100)
            print (i < 15000 || i % 4 == 0 ? "a key of over 16 bytes " i % 50 : i) "\t" cell
        }
    }' >in
}

# With much memory the table grows twice; with little it fills up. The sum of "big" exceeds a compact state.
case_compact_states_give_the_same_in_any_table() {
    awk 'BEGIN {
        srand(2)
        for (i = 0; i < 170000; i++) {
            key = int(90000 * rand()); form = int(i / 5000) % 4
            cell = sprintf(form == 0 ? "%d" : form == 1 ? "%.6f" : "%.2f", 2e5 * rand() - 1e5)
            if (form == 3 && i % 900 == 0) cell = "NA"
            print (i >= 150000 ? "big\t500000000" : substr("a key of over 16 bytes", 1, key % 20) key "\t" cell)
        }
    }' >in
    set -- group -p by=1 -p sum=2 -p min=2 -p max=2 -p mean=2 --split-size 10M --partitions 1 --executors 1 -q
    plain "$@" --memory 1G >compact
    grep -q '^big.20000.10000000000000.500000000' compact
    plain "$@" --memory 32M | cmp - compact
    sed -i 's/$/ /' in # no longer plain numbers
    plain "$@" --memory 32M | cmp - compact
}

case_group_gives_the_same_by_column_by_cell_and_by_row() {
    write_mixed
    set -- group -p by=1 -p sum=2 -p min=2 -p max=2 -p mean=2 -p sd=2 --split-size 10M
    plain "$@" -q >columns
    awk -F '\t' 'NR == FNR { n[$1]++; s[$1] += $2; next } { bad += $2 != n[$1] || ($3 - s[$1]) ^ 2 > 1e-18 * $3 ^ 2; rows += $2 }
                 END { exit bad || rows != 40000 }' in columns
    plain "$@" -q --skip-bad-records | cmp - columns
    sed -i 's/$/ /' in # no longer plain numbers
    plain "$@" -q | cmp - columns
}

case_top_keeps_the_earliest_of_equal_rows() {
    write_mixed
    grep -v NA in | LC_ALL=C sort -s -t "$(printf '\t')" -k 2,2nr >sorted
    for n in 0 75 6000 70000; do
        exits 0 plain top -p n=$n --split-size 400K
        head -n $n sorted | cmp - "$work/stdout"
    done
    printf 'a\t-inf\nb\t1\nc\t-inf\n' >in
    prints 'b\t1\na\t-inf\n' plain top -p n=2
}

case_a_failure_names_the_first_bad_row() {
    printf '1\t1\n1\tfirst\nsecond\t1\n' >in
    exits 1 plain group -p sum=1,2
    says 'line 2.*"first"'
}

case_a_range_guesses_nothing() {
    printf 'a\t1\na\t1\t5\n' >ragged
    exits 1 trireme run group -p by=1 -p sum='*' ragged -o -
    says 'has 3 fields'
    printf 'IL\tx\n1\t2\n' >named
    exits 3 trireme run group --header -p sum=IL-2 named -o -
    prints 'count\tsum_IL\tsum_x\n1\t1\t2\n' trireme run group --header -p sum=IL:2 named -o -
    echo 7 | prints '7\t1\n' trireme run group -p by=1 -p sum='*' - -o -
}

# The size of group's table decides the order in which doubles are added.
case_a_resumed_fold_keeps_the_size_of_its_tables() {
    compile_kernel spare <<'END'
static int map(trm_task *task, const trm_record *line)
{
    trm_emit_u64(task, "MiB", 3, trm_task_spare_bytes(task) >> 20);
    return getenv("FAIL") ? trm_fail(task, "as asked") : 0;
}
TRM_JOB(spare, .in = {{.map = map, .value = "u", .fold = trm_sum}});
END
    echo one >text
    set -- trireme run ./spare.so text --executors 1 --unwatched=FAIL
    for memory in 2G:32 400M:32 100M:4; do
        exits 1 env FAIL=1 "$@" -o "out${memory%:*}" --memory 800M
        exits 0 "$@" -o "out${memory%:*}" --memory "${memory%:*}"
        prints "MiB\t${memory#*:}\n" cat "out${memory%:*}/part-00000"
    done
}

run_cases
