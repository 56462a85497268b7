# shellcheck shell=bash disable=SC2154,SC2034
# `scripts/cluster bench`: what the settings that survive a death cost a shuffle over Soft-RoCE. Sourced.
# Soft-RoCE moves every packet in software, so this cannot show what a network card saves a connected transport.
# shellcheck source=tests/machines/jobs.sh
. "$machines/jobs.sh"

for_each "$guests" as_root '/init clean_up'
directory=$(on head 'mktemp -d ~/bench.XXXXXX')
on_server 'seq 24000 | awk "{ printf \"%05d\\t%04089d\\n\", \$1, \$1 }" >in'

# The job's own time, which leaves out the start of MPI.
milliseconds_with() {
    on n1 "rm -rf out; mpirun --bind-to none --host n1,n2 trireme run -q --network $1 --compress none --tasks 8 --map cat --reduce 'wc -c' in -o out" >&2
    on_server 'cat out/.trireme/events.jsonl' | awk -F '[:,]' 'NR == 1 { began = $4 } /"event":"end"/ { print $4 - began }'
}

median() { printf '%s\n' "$@" | sort -n | sed -n "$((($# + 1) / 2))p"; }

milliseconds_with auto >/dev/null # warms the caches
auto=() fast=()
for _ in 1 2 3 4 5; do
    auto+=("$(milliseconds_with auto)")
    fast+=("$(milliseconds_with fast)")
done
on_server 'rm -r in out'
say '| | ms of five runs |' '| --- | --- |' "| \`--network auto\` (UD) | ${auto[*]} |" "| \`--network fast\` (RC) | ${fast[*]} |" ''
awk -v auto="$(median "${auto[@]}")" -v fast="$(median "${fast[@]}")" 'BEGIN { printf "- The ratio of the medians is %.2f.\n", auto / fast }'
