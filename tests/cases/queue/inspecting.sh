#!/bin/sh
# What status, explain, report and metrics say of queues and shared farms.
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"

has_status() { trireme status "$1" 2>/dev/null | grep -Eq -e "$2"; }
traces() { # DIR COMMANDS
    exits 0 trireme report --trace trace "$1"
    prints "$2\n" grep -c '"name":"command' trace
}

case_a_queue_says_why_it_waits() {
    submit --cores 3 true
    submit --after 1 true
    submit 'echo "</script><b>" >&2; exit 7'
    exits 4 trireme status q
    tells '^queue: waiting; 0 commands succeeded, 0 failed, 0 running, 3 waiting'
    exits 0 trireme explain q
    tells '2 submissions wait like submission 1: nothing serves the queue; it needs 3 cores.*Submission 2 waits: it runs after 1'

    submit gate open
    start trireme serve -j 1 --idle 0 --metrics metrics
    server=$job
    eventually has_status q '1 failed, 1 running'
    exits 0 trireme status --json q
    tells '"state":"running","commands":\{"done":1,"failed":1,"running":1,"waiting":2\}.*"reason":"size"'
    exits 0 trireme explain q
    tells 'status 7: </script>.*Submission 1 waits: no host has 3 cores'
    exits 0 trireme report q
    has report.html '"running":\[\{"name":"gate open"'
    exits 1 grep '</script><b>' report.html

    start trireme status --watch q >watched
    eventually test -s watched
    : >open
    ends 0 $server
    has metrics 'trireme_queue_submissions_waiting\{[^}]*reason="no-allocation"\} 1 '
    has metrics 'trireme_queue_commands\{[^}]*state="failed"\} 1 '
    trireme cancel 1
    ends 1 $job
    has watched '^queue: running.*queue: failed; 1 command succeeded'
    traces q 2

    echo damaged >q/log/2
    for command in status explain report; do
        exits 3 trireme $command q
        says 'log/2. is damaged'
    done
}

case_a_farm_runs_while_any_allocation_works_on_it() {
    set -- trireme each -j 1 -o out gate ::: a b c
    start "$@"
    first=$job
    eventually test -e a.began
    start "$@"
    eventually test -e b.began
    kill $first
    ends 4 $first
    : >b
    eventually has_status out '1 of 3 done'
    exits 0 trireme status out
    tells "running.*joined by process $job "
    exits 0 trireme explain out
    tells 'has run for.*: 1 command done'

    kill $job
    ends 4 $job
    exits 4 trireme status --json out
    tells '"state":"interrupted".*"commands":\{"total":3,"done":1,"failed":0,"running":0'
    traces out 1

    touch a c
    exits 0 "$@"
    exits 0 trireme explain out
    tells 'The farm took.*: 3 commands, 1 of them in earlier runs'
    has out/.trireme/report.html '"state":"done".*"kind":"map","job":0,"call":0,"tasks":2,'
}

run_cases
