#!/bin/sh
# What the shuffle costs, counted by shuffle_probe.c: bench_costs.sh [files | slices | cpu | movers]…
#
#   files    one host: a sort of 100 MB with 1,000 maps and 4,096 partitions: bytes read from scratch, and opens
#   slices   2 hosts, 20,000 maps with a few KB each: CPU of the threads that call MPI, per slice
#   cpu      2 hosts, 2 GB between them: CPU of those threads and of the whole ranks, beside a plain MPI program's
#   movers   2 hosts with 4 ranks each: the largest share of a host's bytes that passes through one rank
#
# It needs what bench_shuffle.sh needs, and `BENCH_ONLY=shuffle make bench` runs both.
set -u
builddir=$(cd "${builddir:-.}" && pwd)
# shellcheck source=tests/bench/shuffle_hosts.sh
. "$(dirname "$0")/shuffle_hosts.sh"
probe="LD_PRELOAD=$builddir/tests/bench/.libs/shuffle_probe.so PROBE_DIR=$work"

probe_begin() {
    head -c 16 /dev/zero >"$work/counts"
    : >"$work/ranks"
}
count() { od -An -tu8 "$work/counts" | awk -v n="$1" '{ print $n }'; }
sum_of_ranks() { awk -v n="$1" '{ sum += $n } END { printf "%.0f", sum }' "$work/ranks"; }
mpi_ns() { sum_of_ranks 2; }

section_files() {
    "$trireme" gen records --records 1000000 -o "$work/records" 2>"$work/err" || exit 1
    probe_begin
    # shellcheck disable=SC2086
    run env $probe "$trireme" run --executors 64 --compress none --speculate off --partitions 4096 --split-size 100000 \
        terasort "$work/records"
    figure "a sort of 100 MB with 1,000 maps and 4,096 partitions: bytes read from scratch over the data; files opened" \
        "$(ratio "$(count 2)" 100000000); $(count 1)"
}

section_slices() {
    probe_begin
    on_hosts --compress none --tasks 1 -p count=1 "$blobs"
    fixed=$(mpi_ns)
    probe_begin
    on_hosts --compress none --partitions 8 --tasks 20000 -p count=40 -p size=100 "$blobs"
    figure "20,000 slices of 2 KB: microseconds each in the threads that call MPI, scheduling included; files opened" \
        "$(ratio $(($(mpi_ns) - fixed)) 20000000); $(count 1)"
}

section_cpu() {
    warm=7G
    probe_begin
    on_hosts --compress none --speculate off --tasks 64 -p count=7800 "$blobs"
    ours=$(mpi_ns) whole=$(sum_of_ranks 4) bytes=$(status network_bytes) warm=1G
    probe_begin
    on_first mpirun -n 2 --host "$list" --bind-to none "$builddir/tests/bench/plain_mpi" $((bytes / 2 / 262144)) \
        </dev/null || exit 1
    figure "2 hosts, $((bytes / 1000000)) MB: CPU seconds per GB in the threads that call MPI; in the whole ranks" \
        "$(ratio "$ours" "$bytes"); $(ratio "$whole" "$bytes")"
    figure "the same over those of a plain MPI program" "$(ratio "$ours" "$(mpi_ns)"); $(ratio "$whole" "$(sum_of_ranks 4)")"
}

section_movers() {
    probe_begin
    on_hosts --compress none --speculate off --tasks 512 -p count=200 "$blobs"
    share=$(awk '{ host[$1] += $3; if ($3 > most[$1]) most[$1] = $3 }
        END { for (h in host) if (most[h] / host[h] > share) share = most[h] / host[h]
            printf "%.2f", share }' "$work/ranks")
    figure "2 hosts with 4 ranks each: the largest share of a host's bytes that one rank carries" "$share"
}

[ $# -gt 0 ] || set -- files slices cpu movers
for section; do
    case $section in
    files) section_files ;;
    slices | cpu) if hosts_start 2 0 1 "$probe" 2>"$work/err"; then "section_$section"; else no_hosts; fi ;;
    movers) if hosts_start 2 0 4 "$probe" 2>"$work/err"; then section_movers; else no_hosts; fi ;;
    *) echo "no section '$section': there are files, slices, cpu and movers" >&2; exit 2 ;;
    esac
done
