#!/bin/sh
# The shuffle between hosts, as counts and ratios: bench_shuffle.sh [link | share | auto | balance | plan]…
#
#   link      8 hosts at 10 Mbit/s each: time and bytes over those needed, leader changes, lost outputs
#   share     2 hosts at 100 Mbit/s: the share of the link that the job uses, start-up included
#   auto      2 hosts at 40 Mbit/s: the bytes that `--compress auto` sends, over those of zlib
#   balance   one host: the largest part of a sort or a join over the mean
#   plan      one host: the share of an input that rank 0 reads, by the bytes that the kernel counts for its process
#
# Hosts are network namespaces that this script makes and removes, so the first three need root, `ip`, `tc` and
# Open MPI 4. Run it in the build directory, or as `BENCH_ONLY=shuffle make bench`.
set -u
builddir=$(cd "${builddir:-.}" && pwd)
# shellcheck source=tests/bench/shuffle_hosts.sh
. "$(dirname "$0")/shuffle_hosts.sh"

needed() { number shuffle_remote_bytes _SUCCESS; }
link_ms() { echo $(($(needed) * 8 / 1000 / mbit / hosts)); }

# What the interfaces have sent, with the headers of TCP and IP, and all control messages.
wire_bytes() {
    for h in $(seq "$hosts"); do tc -n "$prefix-$h" -s qdisc show dev eth0; done |
        awk '$1 == "Sent" { sum += $2 } END { printf "%.0f", sum }'
}

# Maps go to whichever host is free, so on crowded cores one host may have more to send than the others.
busiest_ms() {
    for h in $(seq "$hosts"); do tc -n "$prefix-$h" -s qdisc show dev eth0; done |
        awk -v mbit="$mbit" '$1 == "Sent" && $2 > most { most = $2 } END { printf "%.0f", most * 8 / 1000 / mbit }'
}

largest_over_mean() {
    wc -c "$out"/part-* | awk -v parts="$1" '$2 != "total" { sum += $1; most = $1 > most ? $1 : most }
        END { printf "%.2f", most * parts / sum }'
}

section_link() {
    on_hosts --compress none --tasks 16 -p count=2000 "$blobs"
    figure "8 hosts at 10 Mbit/s shuffle $(($(needed) / 1000000)) MB: the time over that of evenly loaded links; of the busiest link" \
        "$(ratio "$(status launch_ms)" "$(link_ms)"); $(ratio "$(status launch_ms)" "$(busiest_ms)")"
    figure "the bytes that they send over the necessary ones; with all headers" \
        "$(ratio "$(status network_bytes)" "$(needed)"); $(ratio "$(wire_bytes)" "$(needed)")"
    figure "their changes of leader; lost outputs; speculative tasks" "$(status failovers); $(status outputs_lost); $(status speculated)"
}

section_share() {
    on_hosts --compress none --tasks 64 -p count=800 "$blobs"
    figure "2 hosts at 100 Mbit/s shuffle $(($(needed) / 1000000)) MB: the share of the link in use, the maps' time included" \
        "$(ratio "$(link_ms)" "$(status launch_ms)")"
}

section_auto() {
    awk 'BEGIN { for (i = 0; i < 700000; i++) printf "%08d GET /catalog/items/%d HTTP/1.1 200 Mozilla/5.0 (X11; Linux)\n",
        i * 7919 % 700000, i % 97 }' >"$work/log"
    on_hosts --compress zlib sort "$work/log"
    zlib=$(status network_bytes)
    on_hosts --compress auto sort "$work/log"
    figure "2 hosts at 40 Mbit/s: the bytes that \`--compress auto\` sends, over those of zlib" "$(ratio "$(status network_bytes)" "$zlib")"
}

section_balance() {
    awk 'BEGIN { for (i = 0; i < 2000000; i++) printf "key%09d\t%d\n", i, i }' >"$work/ordered"
    run "$trireme" run --partitions 1024 --split-size 100K sort "$work/ordered"
    figure "the largest part over the mean: ordered input in 1,024 partitions" "$(largest_over_mean 1024)"
    awk 'BEGIN { for (i = 0; i < 500000; i++) printf "%010d%089d\n", i % 2 ? 500000000 : rand() * 1e9, i }' >"$work/hot"
    run "$trireme" run --partitions 16 --split-size 500K terasort "$work/hot"
    figure "the same for \`terasort\`, with half the data under one key, in 16 partitions" "$(largest_over_mean 16)"
    awk 'BEGIN { for (i = 0; i < 1000000; i++) printf "%06d\t%012d\n", i % 2 ? 50000 : rand() * 1e5, i }' >"$work/hot"
    run "$trireme" run --partitions 16 --split-size 200K sort -p key=1 "$work/hot"
    scattered=$(largest_over_mean 16)
    cat "$out"/part-* >"$work/ordered"
    run "$trireme" run --partitions 16 --split-size 200K sort -p key=1 "$work/ordered"
    figure "the same for \`sort\`; if its input is ordered" "$scattered; $(largest_over_mean 16)"
    awk 'BEGIN { for (i = 0; i < 100000; i++) printf "%06d\tname\n", i }' >"$work/names"
    run "$trireme" run --partitions 16 --split-size 200K join "left=$work/hot" "right=$work/names"
    whole=$(largest_over_mean 16)
    run "$trireme" run --partitions 16 --split-size 200K join -p spread=050000 "left=$work/hot" "right=$work/names"
    named=$(largest_over_mean 16)
    run "$trireme" run --partitions 16 --split-size 200K join -p balance "left=$work/hot" "right=$work/names"
    figure "the same for \`join\`; with \`-p spread\`; with \`-p balance\`" "$whole; $named; $(largest_over_mean 16)"
}

# rank_0_share NAME FILE [OPTION…]. The first map notes what its rank has read by then: the input, but also libraries,
# /proc and /sys. So the same job on a single record is subtracted.
rank_0_share() {
    name=$1 file=$2
    shift 2
    for input in "$work/one" "$file"; do
        rm -rf "$work/first"
        least=${bytes:-0}
        run "$trireme" run "$@" --map "sh '$work/note-reads'" "$input"
        bytes=$(sed -n 's/^rchar: //p' "$work/first/io")
    done
    size=$(wc -c <"$file")
    figure "the share of $((size / 1000000)) MB of $name that rank 0 reads before the first map" \
        "$(ratio $((100 * (bytes - least))) "$size")%"
}

section_plan() {
    cat >"$work/note-reads" <<NOTE
if mkdir '$work/first' 2>/dev/null; then
    until grep -qs '"leader_pid"' '$out/.trireme/status.json'; do sleep 0.1; done
    cat "/proc/\$(sed -n 's/.*"leader_pid": *\([0-9]*\).*/\1/p' '$out/.trireme/status.json')/io" >'$work/first/io'
fi
cat >/dev/null
NOTE
    awk 'BEGIN { for (i = 0; i < 1000000; i++) printf "@%d\n%.15f%.15f\n+\n%.15f%.15f\n", i, rand(), rand(), rand(), rand() }' \
        >"$work/reads"
    head -4 "$work/reads" >"$work/one"
    run "$trireme" run --gzip grep -p pattern=. "$work/reads"
    cat "$out"/part-* >"$work/reads.gz"
    rank_0_share FASTQ "$work/reads" --records lines:4
    rank_0_share BGZF "$work/reads.gz"
    rank_0_share 'BGZF FASTQ' "$work/reads.gz" --records lines:4
}

[ $# -gt 0 ] || set -- link share auto balance plan
for section; do
    case $section in
    link) if hosts_start 8 10 2>"$work/err"; then section_link; else no_hosts; fi ;;
    share) if hosts_start 2 100 2>"$work/err"; then section_share; else no_hosts; fi ;;
    auto) if hosts_start 2 40 2>"$work/err"; then section_auto; else no_hosts; fi ;;
    balance) section_balance ;;
    plan) section_plan ;;
    *) echo "no section '$section': there are link, share, auto, balance and plan" >&2; exit 2 ;;
    esac
done
