#!/bin/sh
# Several hosts, made of network namespaces: what crosses hosts is fetched over MPI, compressed
# when that pays, and the result is the same. A rank of another host that dies does not end the
# job. Needs root and `ip`.
. "${srcdir:-.}/tests/cluster/lib.sh"
LC_ALL=C
export LC_ALL
needs_namespaces

# shellcheck source=tests/support/hosts.sh
. "$srcdir/tests/support/hosts.sh"
hosts_start 2>"$work/err" || { echo "skipped: $(head -1 "$work/err")"; exit 77; }

# over NAME CODE ARGUMENT…: trireme run on all hosts, two ranks each on the first two, one on the
# last. Now and then Open MPI's daemons do not find each other at the begin: that is tried again.
over() {
    what=$1 code=$2
    shift 2
    for try in 1 2 3; do
        start_over "$@"
        grep -q 'ORTE\|unable to reliably start\|status 139' "$work/err" || break
        rm -rf "$work/out"
    done
    # shellcheck disable=SC2254
    case $got in $code) ;; *) fail "$what" "exit status $got, not $code (try $try)"; return 1 ;; esac
}

start_over() {
    # shellcheck disable=SC2086
    (on_first_host timeout -k 5 "$JOB_SECONDS" "$trireme" run $all_hosts "$@" \
        <"${in:-/dev/null}" >"$work/stdout" 2>"$work/err")
    got=$?
}

counter() { sed -n "s/.*\"$1\": *\([0-9]*\).*/\1/p" "$work/out/_SUCCESS" | head -1; }

"$trireme" gen text --bytes 8M --seed 11 -o "$work/text" 2>"$work/err" || { fail 'gen text' 'failed'; finish; }
tr -cs '[:alnum:]' '\n' <"$work/text" | tr '[:upper:]' '[:lower:]' | grep . | sort | uniq -c |
    awk '{print $2 "\t" $1}' | sort >"$work/want"

for how in auto none zlib; do
    rm -rf "$work/out"
    over "compress $how" 0 --compress $how --executors 1 --split-size 512K wordcount -p lower=true "$work/text" -o "$work/out" || continue
    parts "$work/out" | sort | cmp -s - "$work/want" || { fail "compress $how" 'another result than coreutils'; continue; }
    remote=$(counter shuffle_remote_bytes)
    [ "${remote:-0}" -gt 0 ] || { fail "compress $how" 'nothing crossed hosts'; continue; }
    nothing_left "compress $how" && pass "compress $how ($remote bytes between hosts)"
done

what='pipes at a host without a rank'
in=$work/text over "$what" 0 -n 3 --host 10.77.0.2:2,10.77.0.3:1 wordcount -p lower=true - -o - && {
    sort "$work/stdout" | cmp -s - "$work/want" && nothing_left "$what" && pass "$what" || fail "$what" 'another result than coreutils'
}

what='a leader on another host knows the time limit'
over "$what" "[14]" -n 1 --host 10.77.0.2:1 --time-left 30s --map 'sleep 30' "$work/want" -o "$work/late" && # 4 after a slow start
    grep -q 'error: .*time limit' "$work/err" && pass "$what" || fail "$what" 'it does not stop at the limit'
rm -rf "$work/scratch"/trireme-*

# docker makes an interface with the same address on every host, and MPI takes it for a way from one to the other.
# Either all ranks work, or it is said who does not, and what helps: and that does help.
for h in 1 2 3; do
    host=$(host_name "$h")
    ip -n "$host" link add docker0 type bridge && ip -n "$host" addr add 172.17.0.1/16 dev docker0 &&
        ip -n "$host" link set docker0 up || fail 'docker0' 'cannot be made'
done
helps=OMPI_MCA_btl_tcp_if_exclude=lo,docker0
for interfaces in exclude=lo exclude=lo,docker0; do
    what="docker0 on every host, $interfaces"
    rm -rf "$work/out"
    over "$what" 0 --executors 1 --split-size 512K wordcount -p lower=true "$work/text" -o "$work/out" || continue
    parts "$work/out" | sort | cmp -s - "$work/want" || { fail "$what" 'another result than coreutils'; continue; }
    if ! grep -q 'ranks have not registered' "$work/err"; then
        pass "$what"
    elif [ "$interfaces" = exclude=lo ] && grep -q "$helps" "$work/err"; then
        pass "$what: it is said who is missing"
    else
        fail "$what" 'not all ranks work'
    fi
done

# Nobody is left on its host to tell of it. PMIx does, where MPI stands on it; else its silence says it.
title="the only rank of a host dies" interfaces=include=10.77.0.0/24 gate=$work/open
case $("$trireme" version) in *'Open MPI 5'*) reason='its process is gone' ;; *) reason='it is silent' ;; esac
yes 'a line of some words' | head -60 >"$work/lines"
rm -rf "$work/out"
start_over --executors 1 --split-size 21 --partitions 3 -p gate="$gate" -p after=30 "$kernels/kernel_gate.so" "$work/lines" \
    -o "$work/out" &
job=$!
is_waiting() { [ -e "$gate.waiting" ]; }
is_lost() { [ "$(events rank_lost)" -gt 0 ]; }
# The job's record names the process, because a cut-off rank of an earlier job may stay on the host for some seconds.
only_rank() { sed -n 's/.*"event":"rank_ready".*"host":"host3","pid":\([0-9]*\).*/\1/p' "$event_record" 2>/dev/null | tail -1; }
is_ready() { [ -n "$(only_rank)" ]; }
if await 'the job reaches its gate' is_waiting && await 'the rank is ready' is_ready &&
    kill -9 "$(only_rank)" && await 'the rank is lost' is_lost; then
    : >"$gate"
    wait $job
    [ "$(parts "$work/out" | awk '{n += $2} END {print n}')" = 300 ] || fail "$title" 'not 300 words'
    grep '"rank_lost"' "$event_record" | grep -q "$reason" && pass "$title: $reason" || fail "$title" "not because $reason"
else
    : >"$gate"
    wait $job
    fail "$title" "$why"
fi
[ "$failed" -gt 0 ] || echo "tried: $("$trireme" version | sed 's/.*, with //') | trireme run | ranks on three hosts, over TCP | held"

finish
