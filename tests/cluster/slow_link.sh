#!/bin/sh
# Three hosts whose links are far too slow for the job: each byte crosses once, the leader stays, nothing is
# taken for lost, and the commands that inspect the job name the network. Needs root, `ip` and `tc`.
. "${srcdir:-.}/tests/cluster/lib.sh"
tests_a_timer # the election timeout must not expire on a full link
LC_ALL=C
export LC_ALL
needs_namespaces

# shellcheck source=tests/support/hosts.sh
. "$srcdir/tests/support/hosts.sh"
hosts_start 2>"$work/err" || { echo "skipped: $(head -1 "$work/err")"; exit 77; }
for h in 1 2 3; do
    tc -n "$(host_name $h)" qdisc add dev eth0 root tbf rate 2mbit burst 16k latency 200ms 2>"$work/err" ||
        { echo "skipped: tc cannot limit a link: $(head -1 "$work/err")"; exit 77; }
done

"$trireme" gen text --bytes 6M --seed 11 -o "$work/text" 2>"$work/err" || { fail 'gen text' 'failed'; finish; }
sort "$work/text" >"$work/want"

number() { sed -n "s/.*\"$1\": *\([0-9]*\).*/\1/p" "$work/out/$2" | head -1; }
status() { number "$1" .trireme/status.json; }

# sorts NAME ARGUMENT…: now and then Open MPI's daemons do not find each other at the start; that is tried again.
sorts() {
    what=$1
    shift
    for _ in 1 2 3; do
        rm -rf "$work/out"
        (on_first_host timeout -k 5 "$JOB_SECONDS" "$trireme" run -n 3 --host localhost:1,10.77.0.2:1,10.77.0.3:1 \
            --executors 1 --split-size 512K "$@" sort "$work/text" -o "$work/out" </dev/null 2>"$work/err")
        got=$?
        grep -q 'ORTE\|unable to reliably start\|status 139' "$work/err" || break
    done
    [ "$got" = 0 ] || { fail "$what" "exit status $got"; return 1; }
    cat "$work"/out/part-* | cmp -s - "$work/want" || { fail "$what" 'another result than sort(1)'; return 1; }
}

sorts 'a full link' --compress none || finish
# The sampled keys cross too, and are not counted as needed.
needed=$(number shuffle_remote_bytes _SUCCESS) sent=$(status network_bytes)
counts="$sent bytes for $needed, $(status failovers) leader changes, $(status outputs_lost) outputs lost"
if [ "$needed" -gt 1000000 ] && [ "$sent" -ge "$needed" ] && [ "$sent" -le $((needed * 120 / 100)) ] &&
    [ "$(status failovers)" = 0 ] && [ "$(status outputs_lost)" = 0 ]; then
    pass "$what: $counts"
else
    fail "$what" "$counts"
fi

what='status, explain and report name the network'
if "$trireme" status "$work/out" | grep -q 'network .* between hosts; it was the limit' &&
    "$trireme" explain "$work/out" | grep -q 'The network was the limit' &&
    "$trireme" report "$work/out" -o "$work/report.html" 2>"$work/err" &&
    grep -q 'The network was the limit' "$work/report.html"; then
    pass "$what"
else
    fail "$what" 'one of them does not'
fi

if sorts 'auto compresses for a slow link'; then
    packed=$(status network_bytes)
    [ "$packed" -le $((sent * 2 / 3)) ] && pass "$what: $packed bytes" || fail "$what" "$packed bytes of $sent"
fi

for h in 1 2 3; do tc -n "$(host_name $h)" qdisc delete dev eth0 root; done
if sorts 'tiny runs are packed' -v --split-size 12K --partitions 60; then
    grep -q 'packed [0-9]* inputs' "$work/err" && pass "$what" || fail "$what" 'nothing was packed'
fi

finish
