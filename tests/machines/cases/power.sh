# shellcheck shell=bash disable=SC2154,SC2016,SC2086
# Machines lose their power, their way to the file server, or its space. The server keeps a dead host's locks: NFS 4 for 90 seconds,
# and NFS 3 until that host boots again.

case_leader_loses_power() {
    close_gate
    start head "trireme run --host n3,n1,n2 $gated"
    await_gate
    power_off "$(leader_host)"
    await_message 'was elected leader'
    open_gate
    ends_with 0
    says 'done in'
    is_right
    on head 'trireme status out | tee /dev/stderr | grep -q "failovers: [1-9]"; trireme explain out | grep -i "lost\|leader"'
}

case_own_mpirun_ends_after_a_lost_host() {
    close_gate
    start n1 "$mpirun run $gated"
    await_gate
    power_off n3
    open_gate
    await_message 'ended with status 0, but mpirun waits'
    within 30 on n1 '! kill -0 $(cat /tmp/job) 2>/dev/null'
    is_right
}

case_dead_worker_holds_lock() {
    close_gate
    start n1 "trireme run --host n1,n2,n3 $gated"
    await_gate
    power_off n3
    await 'grep -qr rank_lost out/.trireme --include "events*"'
    on n1 'kill $(cat /tmp/job)'
    ends_with 4
    open_gate
    on n1 "trireme run $gated"
    is_right
}

case_dead_leader_holds_lock() {
    close_gate
    start n3 "trireme run $gated"
    await_gate
    power_off n3
    open_gate
    start n1 "trireme run $gated"
    ends_with 0
    says 'host n3'
    is_right
}

case_dead_farm_holds_lock() {
    local farm="trireme each -o out 'echo {}; [ {} -lt 4 ] || $at_gate' ::: 1 2 3 4 5 6"
    close_gate
    start n3 "$farm"
    await '[ -e gate/waits ]'
    power_off n3
    open_gate
    on n1 "$farm; cat out/part-* | cmp - <(seq 6)"
}

# The second job has the same epoch, tasks and attempts, and so the same names for its files.
case_suspended_launch_changes_nothing() {
    local sums='find out -type f ! -name ".nfs*" | sort | xargs cksum' before
    close_gate
    start n3 "trireme run $gated"
    await_gate
    on n3 'pkill -STOP "^trireme"'
    on n1 'seq 5 >other; trireme run --overwrite --map cat --reduce count other -o out'
    before=$(on_server "$sums")
    open_gate
    on n3 'pkill -CONT "^trireme"'
    ends_with 5
    says 'has taken over'
    [ "$(on_server "$sums")" = "$before" ]
}

case_leader_cut_off_from_the_server() {
    local host
    close_gate
    start n1 "mpirun --bind-to none --host n1,n2,n3 trireme run ${gated/--speculate off/}"
    await_gate
    host=$(leader_host)
    as_root "$host" 'ip route add blackhole 10.77.0.10'
    open_gate
    await '[ -e out/_SUCCESS ]'
    as_root "$host" 'ip route flush type blackhole'
    ends_with 0
    is_right
}

# NFS reports a full disk only when a file is closed or synced.
case_full_export() {
    close_gate
    start n1 "$mpirun run $gated"
    await_gate
    as_root head 'fallocate -l $(($(stat -f -c "%a * %S" /export) + 50000000)) /export/filler'
    open_gate
    await_message 'No space left'
    as_root head 'rm /export/filler'
    wait $job || on n1 "$mpirun run $gated"
    is_right
}

case_server_reboots() {
    local queue
    close_gate
    start n1 "$mpirun run $gated"
    await_gate
    on n2 "trireme submit --queue q 'echo {}; mktemp ran.XXXXXX >/dev/null; sleep 1' ::: \$(seq 30)
        trireme serve --queue q --host n2,n3 --idle 0" &
    queue=$!
    await 'ls | grep -q ran'
    on head 'touch gate/open'
    power_off head
    power_on head
    ends_with 0
    is_right
    wait $queue
    on n2 'trireme wait --queue q --print | cmp - <(seq 30); [ $(ls ran.* | wc -l) = 30 ]'
}

# ---- A loop, whose result depends on every round ----

loop='kmeans points --tasks 3 --partitions 3 -p k=30 -p rounds=60 -p precision=-1'

# The real machine computes the reference.
prepare_loop() {
    local points='BEGIN { for (i = 1; i <= 3000; i++) print i * i % 1009 "\t" i * i * i % 997 }'
    on head "awk '$points' >points"
    wanted=$(cd "$cluster/logs" && awk "$points" >points && "$software/trireme/bin/trireme" run -q $loop -o - | LC_ALL=C sort)
}

loop_is_right() { [ "$(on_server '[ -e out/_SUCCESS ]; LC_ALL=C sort out/part-*')" = "$wanted" ]; }

lose_everything() {
    power_off $guests
    power_on $guests
    for_each "$nodes" as_root '/init clear_tmp'
}

case_all_lose_power() {
    local farm="trireme each --host n2,n3 -o runs 'echo {}; [ {} -lt 10 ] || $at_gate' ::: \$(seq 20)"
    prepare_loop
    close_gate
    on n2 "$farm" &
    await '[ -e gate/waits ]'
    start n1 "$mpirun run $loop -o out"
    await_message 'round ([6-9]|[1-5][0-9]):'
    lose_everything
    open_gate
    start n2 "$farm"
    on n1 "$mpirun run $loop -o out"
    ends_with 0
    loop_is_right
    on_server 'cat runs/part-* | cmp - <(seq 20)'
}

# Four seeds in a row cut a worker, the leader, the server and all. mpirun runs on a host without the first rank.
case_seeded_cut() {
    local command="trireme run --host n1,n2,n3 $loop -o out" victims=(all n3 n1 head) hosts=(n1 head head n1)
    local victim=${victims[seed % 4]} round=$((1 + RANDOM % 10)) delay=0.$((RANDOM % 10))
    prepare_loop
    start "${hosts[seed % 4]}" "$command"
    await_message "round $round:"
    sleep $delay # moves the cut within the round
    never_says 'done in'
    say "cutting the power of $victim"
    case $victim in
    all) lose_everything && start n1 "$command" ;;
    head) power_off head && power_on head ;;
    *) power_off "$victim" ;;
    esac
    ends_with 0
    loop_is_right
}
