#!/bin/sh
# Whom --timeout ends, and which time it counts.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"
tests_a_timer # commands must begin, or end, within a --timeout of 1 to 3 s

case_a_timeout_is_told_from_a_signal() {
    submit --timeout 0.2 gate a
    submit --timeout 100 'kill -TERM $$'
    submit --timeout 2 --retries 2 'mkdir tried && gate a; exit 7'
    serve -j 3
    row 'failed .*[(]ran out of time[)]$' 1
    row 'failed .*[(]signal 15[)]$' 2
    row 'failed +2 .*[(]status 7[)]$' 3
    trireme status --json -c 1 | grep -q '"signal":15,"timed_out":true'
    trireme status --json -c 2 | grep -q '"signal":15,"timed_out":false'
}

case_a_retry_that_cannot_start_has_not_timed_out() {
    mkdir doomed
    (cd doomed && TRIREME_QUEUE=../q submit --timeout 2 --retries 2 'rmdir ../doomed && exec tail -f /dev/null')
    serve
    row 'failed .*[(]status 127[)]$' 1
}

case_tries_do_not_overlap_in_other_groups_and_sessions() {
    submit --timeout 1 --retries 2 'for old in $(cat a.began); do grep -s "^State:.[^Z]" /proc/$old/status >>alive; done
        setsid gate a & timeout 100 gate a; echo late'
    serve -j 1
    has_lines a.began 3
    holds alive ''
}

case_the_daemon_of_an_earlier_command_is_spared() {
    submit 'setsid gate a >/dev/null 2>&1 & until [ -s a.began ]; do :; done; sleep 0.1'
    submit --timeout 0.2 gate b
    submit 'grep "^State:.[^Z]" /proc/$(cat a.began)/status'
    serve -j 1
    exits 0 trireme wait 3
}

# The third command is the clock: it starts after the suspension, and has the longer timeout.
case_a_suspension_does_not_count() {
    submit --timeout 3 gate a
    submit --timeout 3 gate b
    start trireme serve -j 3 --idle 0
    eventually test -s a.began -a -s b.began
    set -- "$(cat a.began)" "$(parent_of "$(cat b.began)")" "$(cat b.began)"
    kill -STOP "$@"
    trireme submit --wait --timeout 3.5 gate c 2>clock || :
    kill -CONT "$@"
    exits 0 trireme submit --wait true
    touch a b
    ends 0 "$job"
    grep -q 'ran out of time' clock
    exits 0 trireme wait 1 2
}

run_cases
