#!/bin/sh
# Tables that are read by blocks and pairs that pass through bins, on three hosts of which one dies with its runs.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# Rank 0 dies among the first parts. Little memory makes maps use bins early.
run_and_lose_a_host() {
    [ "$sanitized" = 0 ] || skip_case "a preloaded library does not suit the sanitizers"
    cat >host <<'END'
#!/bin/sh
TRIREME_HOST=host${OMPI_COMM_WORLD_RANK:-$PMI_RANK} exec "$@"
END
    chmod +x host
    head -c 65536 /dev/zero >note
    awk 'BEGIN { srand(1); for (i = 0; i < 400000; i++) printf "k%d\t%d\n", rand() * 2000000, i }' >table
    exits 0 env LD_PRELOAD="$builddir/tests/support/.libs/crash_at.so" TRM_CRASH_NOTE="$PWD/note" \
        TRM_CRASH_UNDER="$PWD/out/.trireme/attempts" TRM_CRASH_ROLE=rank0 TRM_CRASH_AT=3 \
        trireme run "$@" table -o out -n 3 --executors 1 --memory 24M --tasks 6 --election-timeout 300ms --mpirun-option "$PWD/host"
    grep -q rank_lost out/.trireme/events* || wrong "no rank has died"
    grep -q host2 out/.trireme/events* || wrong "all ranks were on one host"
}

case_a_sort_keeps_ties_in_order() {
    run_and_lose_a_host sort -p key=1
    LC_ALL=C sort -s -k 1,1 table >want
    cat out/part-* | cmp - want
}

case_sums_of_many_keys_are_exact() {
    run_and_lose_a_host group -p by=1 -p sum=2
    awk '{ n[$1]++; sum[$1] += $2 } END { for (key in n) print key "\t" n[key] "\t" sum[key] }' table | LC_ALL=C sort >want
    LC_ALL=C sort out/part-* | cmp - want
}

run_cases
