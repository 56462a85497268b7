#!/bin/sh
# Whether, where and when a command runs again.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"

# interrupt GATE COUNT: serves until the gate has been reached so often in all.
interrupt() {
    start trireme serve -j 1
    eventually has_lines "$1.began" "$2"
    kill "$job"
    ends 4 "$job"
}

case_retries_and_restarts_have_their_own_numbers() {
    submit --retries 3 'echo $TRIREME_ATTEMPT >>numbers; [ $(wc -l <numbers) != 2 ] || gate a; false'
    interrupt a 1
    serve
    holds numbers '1\n2\n3\n4\n'
    exits 1 trireme wait
}

case_a_farm_knows_its_attempts() {
    prints '2\n' trireme each --retries 2 'echo $TRIREME_ATTEMPT; [ $TRIREME_ATTEMPT = {} ]' ::: 2
}

case_without_restarts_only_the_running_command_fails() {
    seq 40 | submit --restarts 0 '[ {} != 20 ] || gate a; echo {} >>ran' || return
    start trireme serve -j 1
    eventually has_lines a.began 1
    kill_tree "$job"
    ends 137 "$job"
    touch a
    serve -j 1
    seq 40 | grep -vx 20 | cmp - ran
    exits 1 trireme wait --print 1
    says 'interrupted, and --restarts allows no further start'
    exits 0 trireme status -c 1.20
    tells '1.20 failed 1 .*its allocation was killed'
}

case_restarts_count_across_allocations() {
    submit --restarts 1 gate a || return
    interrupt a 1
    prints 'running\n' trireme queue --word 1
    interrupt a 2
    prints 'failed\n' trireme queue --word 1
}

case_a_bad_number_of_restarts_is_refused() {
    for number in -1 1001 never ''; do
        exits 2 trireme submit --restarts "$number" true
        says 'write a number from 0 to 1000'
    done
}

case_a_command_that_never_ends_lets_others_pass() {
    submit 'sleep 1.2; gate a' # only an attempt of a second or more counts
    submit touch short
    interrupt a 1
    interrupt a 2
    [ ! -e short ]
    interrupt a 3
    [ -e short ]
}

# Keeps a healthy allocation busy until the file `busy` exists.
start_healthy() {
    submit gate busy
    start trireme serve -j 1 --idle 0
    eventually has_lines busy.began 1
}

case_a_host_without_the_directory_leaves_the_commands_to_others() {
    needs_other_host
    start_healthy
    mkdir -p mounted/here
    (cd mounted/here && seq 30 | submit --queue ../../q 'echo $TRIREME_ATTEMPT >>ran; : {}')
    exits 0 unshare --mount sh -c 'mount -t tmpfs none mounted && trireme serve -j 2 --idle 0'
    says "$(hostname) cannot enter .*mounted/here"
    exits 0 trireme explain
    tells "could not start: $(hostname) "
    touch busy
    ends 0 "$job"
    exits 0 trireme wait
    yes 1 | head -n 30 | cmp - mounted/here/ran
}

case_a_directory_that_no_host_has_fails_its_commands() {
    start_healthy
    mkdir gone
    id=$(cd gone && trireme submit --queue ../q echo ::: a b c)
    rmdir gone
    start trireme serve -j 1
    eventually grep -q 'cannot enter' "$work/err"
    touch busy
    exits 1 timeout "$JOB_SECONDS" trireme wait --print "$id"
    says "the host is $(hostname)"
    kill "$job"
    wait
}

has_failed_attempts() { [ "$(trireme status -c "$1" --json | grep -c '"outcome": *"failed"')" = "$2" ]; }

case_an_idle_allocation_stays_for_a_retry_that_nobody_takes() {
    start_healthy
    healthy=$job
    id=$(trireme submit --retries 2 '! mkdir tried')
    start trireme serve -j 1 --idle 0
    eventually has_failed_attempts "$id" 1
    kill "$healthy"
    ends 4 "$healthy"
    touch busy
    ends 0 "$job"
    prints 'success\n' trireme queue --word "$id"
}

case_retries_leave_a_host_where_all_fails() {
    start_healthy
    id=$(seq 6 | trireme submit --env serve --retries 2 'echo $TRIREME_ATTEMPT >>ran; [ -z "$BROKEN" ] && : {}')
    start env BROKEN=1 trireme serve -j 2 --idle 0
    eventually has_failed_attempts "$id" 6
    touch busy
    for job in $started; do ends 0 "$job"; done
    exits 0 trireme wait
    prints '1\n2\n' uniq ran
}

case_a_batch_job_with_an_empty_queue_is_not_requeued() {
    exits 0 trireme serve -j 1 --idle 1h --time-left 30s
}

case_many_waiting_sizes_hide_no_work_that_fits() {
    seq 601 900 | submit --memory '{}M' 'gate a; : {}'
    submit touch small
    start trireme serve -j 2 --memory 1G --idle 0
    eventually test -e small
    trireme cancel 1
    ends 0 "$job"
}

run_cases
