# shellcheck shell=bash disable=SC2154,SC2034,SC2016
# Jobs and assertions that the cases share. `set -e` overlooks `! COMMAND` and all but the last command of `A && B`.

mpirun='mpirun --bind-to none --host n1,n2,n3 trireme'

wrong() {
    say "wrong: $*"
    exit 1
}

# on_server COMMAND: in the case's directory on the server's own disk, so that no client's cache matters or changes.
on_server() { directory=/export${directory#/nfs} on head "$1"; }

# eventually COMMAND…: gives up early if the job of `start` has ended.
eventually() {
    local end=$((SECONDS + 400))
    until "$@"; do
        [ $SECONDS -lt $end ] || wrong "never: $*"
        [ -z "${job:-}" ] || kill -0 "$job" 2>/dev/null || end=0
        sleep 0.2
    done
}

await() { eventually on_server "sleep 1; $1"; }

# start GUEST COMMAND: in the background, as $job. Its messages also go to the file $said.
said=$cluster/logs/said
start() {
    : >"$said"
    (set -o pipefail && on "$1" "echo \$\$ >/tmp/job; exec $2" 2>&1 | tee "$said") &
    job=$!
}

ends_with() {
    local status=0
    wait $job || status=$?
    [ $status = "$1" ] || wrong "status $status, not $1"
}

says() { grep -Eq -e "$1" "$said" || wrong "does not say: $1"; }
never_says() { ! grep -Eq -e "$1" "$said" || wrong "says: $1"; }
await_message() { eventually grep -Eq -e "$1" "$said"; }

# What the nodes have sent since `/init shape_rdma`.
rdma_bytes() { for_each "$nodes" on 'tc -s qdisc show dev eth0' | awk '/netem/ { getline; sum += $2 } END { print sum + 0 }'; }

# ---- A job of 12 maps, of which the last six wait at a gate. A listing is never stale. ----

at_gate='until touch gate/waits; ls gate | grep -q open; do sleep 3; done'
gated="--unwatched=gate --tasks 12 --speculate off --map 'cat; [ \$TRIREME_TASK -lt 6 ] || $at_gate' --reduce count in -o out"

close_gate() { on head 'mkdir gate; seq 1200 >in'; }
await_gate() { await '[ -e gate/waits ] && grep -qs "\"event\":\"task\"" out/.trireme/events.jsonl'; }
open_gate() { on_server 'touch gate/open'; }
is_right() { on_server '[ -e out/_SUCCESS ]; cat out/part-* | sort -n | cmp - <(seq -f "%g	1" 1200)'; }

leader_host() { on_server 'trireme status out' | sed -n 's/.*leader.* on \(n[0-9]\).*/\1/p'; }
other_than() { if [ "$1" = n3 ]; then say n2; else say n3; fi; }

# A rank is the parent of its supervisor.
rank_pid='$(ps -o ppid= -p $(pgrep -xo trireme-pool))'
kill_rank() { on "$1" "kill -9 $rank_pid"; }
