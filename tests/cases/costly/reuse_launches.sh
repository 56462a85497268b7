#!/bin/sh
# Several launches run one command with --reuse, and any may die.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"
# shellcheck source=tests/cases/costly/reuse_lib.sh
. "$srcdir/tests/cases/costly/reuse_lib.sh"

# Record 1 waits until the file `open` exists.
gated_build() {
    build
    seq 12 >in
    echo '[ $1 != 1 ] || until [ -e open ]; do sleep 0.05; done' >hook
}

# in_background NAME COMMAND…: sets $pid.
in_background() {
    log=$1.log
    shift
    "$@" >"$log" 2>&1 &
    pid=$!
}
ends_with() {
    status=0
    wait "$2" || status=$?
    [ $status = "$1" ] || wrong "status $status, not $1: $(cat ./*.log)"
}
each_once() { sort -n calls | cmp -s - in || wrong "the calls were: $(xargs <calls)"; }

line='run ./k.so in --executors 1 --reuse kept --unwatched=hook --unwatched=open --unwatched=later -o out'

# shellcheck disable=SC2086
start_two() {
    gated_build
    in_background first trireme $line
    first=$pid
    until_true was_called 1
    in_background second "$@" trireme $line
    second=$pid
    until_true has_stored 11
}

case_a_second_launch_helps_and_both_end_with_the_output() {
    start_two
    trireme status out >"$work/stdout" || :
    grep -q 'holds an output, and has claimed 1$' "$work/stdout" || wrong "$(cat "$work/stdout")"
    grep -q ' helps, ' "$work/stdout" || wrong "$(cat "$work/stdout")"
    touch open
    ends_with 0 $first
    ends_with 0 $second
    each_once
    [ "$(cat ./*.log | grep -c 'done in')" = 1 ] || wrong "not published once: $(cat ./*.log)"
    prints '' find kept -name out
    is_fresh
}

case_a_helper_under_mpirun_publishes_after_the_owner_has_stopped() {
    start_two "${MPIRUN:-mpirun}" --oversubscribe -n 2
    kill $first
    ends_with 4 $first
    touch open
    ends_with 0 $second
    is_fresh
}

# shellcheck disable=SC2086
case_a_helper_may_stop() {
    start_two
    kill $second
    ends_with 4 $second
    touch open
    ends_with 0 $first
    each_once
    is_fresh
}

# shellcheck disable=SC2086
case_a_launch_publishes_nothing_once_a_later_one_has_another_list() {
    gated_build
    in_background first trireme $line
    first=$pid
    until_true was_called 1
    echo 13 >>in
    echo '[ $1 != 13 ] || until [ -e later ]; do sleep 0.05; done' >>hook
    in_background second trireme $line
    until_true was_called 13
    until_true eval 'trireme status out | grep -q "helps, with other records"'
    claims=$(cksum <kept/launches/1/claims)
    for _ in 1 2; do # the second new claims follow a whole round
        until_true eval '[ "$(cksum <kept/launches/1/claims)" != "$claims" ]'
        # shellcheck disable=SC2034 # until_true reads it
        claims=$(cksum <kept/launches/1/claims)
    done
    touch open
    ends_with 4 $first
    [ ! -e out/_SUCCESS ] || wrong "the earlier list is published"
    touch later
    ends_with 0 $pid
    is_fresh
}

# shellcheck disable=SC2086
case_a_helper_leaves_a_later_result_alone() {
    start_two
    kill -STOP $second # its ranks go on
    kill $first
    ends_with 4 $first
    touch open
    seq 2 13 >other
    exits 0 trireme run ./k.so other --reuse kept -o out
    parts out >newer
    kill -CONT $second
    ends_with 4 $second
    parts out | cmp - newer
}

case_a_helper_is_done_once_its_own_job_is_published() {
    start_two
    mkdir new
    (srcdir=$(cd "$srcdir" && pwd) && cd new && build -DVALUE=1)
    mv new/k.so .
    touch open
    ends_with 0 $first
    ends_with 0 $second
}

# A claim from 1970 stands for an owner that is suspended, or whose clock is behind.
# shellcheck disable=SC2086
start_silent_owner() {
    gated_build
    in_background first "$@" trireme $line
    first=$pid
    until_true was_called 1
    mkdir kept/launches/1/claims.new
    python3 - <<'END'
path = "kept/launches/1/claims"
body = bytearray(open(path, "rb").read()[:-4])
body[8:16] = (1).to_bytes(8, "little")
crc = 0xffffffff
for byte in body:
    crc ^= byte
    for _ in range(8):
        crc = crc >> 1 ^ 0x82f63b78 * (crc & 1)
open(path, "wb").write(body + (crc ^ 0xffffffff).to_bytes(4, "little"))
END
    trireme status out >"$work/stdout" || :
    ! grep -q 'holds an output' "$work/stdout" || wrong "the owner is not silent"
}

case_a_silent_owner_is_helped_through_any_link() {
    start_silent_owner
    ln -s . link
    in_background second trireme run ./k.so in --executors 2 --reuse kept -o link/out
    until_true has_stored 11
    touch open
    ends_with 0 $first
    ends_with 0 $pid
    is_fresh
}

# A frozen owner keeps its lock, as a dead host does on NFS 3.
# shellcheck disable=SC2086
freeze_owner_on_other_host() {
    needs_other_host
    start_silent_owner unshare --mount sh -c "$other_host" sh
    until_true test -s out/.trireme/status.json
    frozen=$(tree_of $first)
    kill -STOP $frozen 2>/dev/null || :
    # shellcheck disable=SC2064
    trap "kill -CONT $(echo $frozen | xargs) 2>/dev/null || :" EXIT
    touch open
}

# shellcheck disable=SC2086
case_a_helper_takes_the_output_from_a_dead_host() {
    freeze_owner_on_other_host
    exits 0 trireme $line
    says 'so this one helps it'
    cksum out/part-* out/_SUCCESS >published
    kill -CONT $frozen 2>/dev/null || :
    ends_with 5 $first
    cksum out/part-* out/_SUCCESS | cmp - published
    is_fresh
}

# shellcheck disable=SC2086
case_a_helper_that_is_stopped_leaves_a_suspended_owner_its_output() {
    freeze_owner_on_other_host
    in_background second trireme $line
    until_true grep -q 'taking over if it stays silent' second.log
    kill $pid
    ends_with 4 $pid
    kill -CONT $frozen 2>/dev/null || :
    ends_with 0 $first
    is_fresh
}

# shellcheck disable=SC2086
case_a_launch_that_died_while_starting_blocks_nobody() {
    needs_other_host
    build
    seq 4 >in
    printf '#!/bin/sh\ntouch starting; exec sleep 600\n' >slow
    chmod +x slow
    # shellcheck disable=SC2086
    in_background first unshare --mount sh -c "$other_host" sh trireme $line -n 2 --mpirun "$PWD/slow"
    until_true test -e starting
    # shellcheck disable=SC2046
    kill -9 $(tree_of $pid)
    # shellcheck disable=SC2086
    exits 0 trireme $line
    says 'helps it'
    each_once
    is_fresh
}

# shellcheck disable=SC2086
case_a_launch_with_an_appended_list_leaves_a_claimed_case_alone() {
    gated_build
    in_background first trireme $line
    first=$pid
    until_true was_called 1
    echo 13 >>in
    in_background second trireme $line
    until_true was_called 13
    touch open
    wait $first || :
    ends_with 0 $pid
    each_once
    is_fresh
}

# shellcheck disable=SC2086
case_a_helper_that_wants_another_form_publishes_it() {
    gated_build
    in_background first trireme $line
    first=$pid
    until_true was_called 1
    in_background second trireme $line --gzip
    until_true has_stored 11
    touch open
    wait $first || :
    ends_with 0 $pid
    prints '12\n' sh -c 'zcat out/part-* | wc -l'
}

case_launches_that_start_together_share_the_tasks() {
    build
    seq 60 >in
    pids=
    for name in a b c; do in_background $name trireme $line && pids="$pids $pid"; done
    for pid in $pids; do ends_with 0 $pid; done
    each_once
    is_fresh
}

# shellcheck disable=SC2086
case_a_new_leader_keeps_the_running_tasks() {
    gated_build
    in_background first trireme $line -n 3 --election-timeout 1s
    until_true has_stored 11
    kill -9 "$(jq .leader_pid out/.trireme/status.json)"
    until_true grep -q 'was elected leader' first.log
    touch open
    ends_with 0 $pid
    [ "$(wc -l <calls)" -le 13 ] || wrong "the calls were: $(xargs <calls)"
    is_fresh
}

# Prints a step for each line: an edit of the list, a record at which the launch is killed, and damage.
draw_steps() {
    awk -v seed="$1" 'BEGIN { srand(seed); for (i = 0; i < 7; i++) print int(rand() * 5), int(rand() * 15) + 1, int(rand() * 4), int(rand() * 1000) }'
}

damage() {
    file=$(find kept -type f -size +0 | sort | awk -v n="$2" '{ all[NR] = $0 } END { print all[n % NR + 1] }')
    at=$(($2 % $(wc -c <"$file")))
    case $1 in
    0) truncate -s $at "$file" ;;
    1) printf '\377' | dd of="$file" bs=1 seek=$at conv=notrunc 2>/dev/null ;;
    esac
}

# shellcheck disable=SC2086
case_random_edits_deaths_and_damage_give_the_fresh_result() {
    build
    seq 15 >in
    echo "seed ${TRM_TEST_SEED:=1} (TRM_TEST_SEED)"
    draw_steps "$TRM_TEST_SEED" >steps
    while read -r edit place harm number; do
        case $edit in
        0) sed -i "${place}d" in ;;
        1) sed -i "${place}p" in ;;
        2) sed -i "${place}s/$/$number/" in ;;
        3) tac in >reversed && mv reversed in ;;
        esac
        seq "${number}1" "${number}3" >>in
        if [ $((number % 2)) = 0 ]; then
            echo "[ \$1 != ${number}2 ] || { touch reached; exec sleep 100; }" >hook
            in_background killed trireme $line </dev/null
            until_true test -e reached
            kill -9 $pid
            ends_with 137 $pid
            rm reached hook
            no_process_left || wrong "$why"
        fi
        [ ! -e kept ] || damage "$harm" "$number"
        exits 0 job </dev/null
        is_fresh </dev/null
    done <steps
}

run_cases
