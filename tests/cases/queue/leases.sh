#!/bin/sh
# A replaced attempt does nothing more, and a shared pause costs no attempt.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"

needs_minutes() {
    [ -n "${TRM_TEST_FULL:-}" ] || skip_case 'it needs TRM_TEST_FULL'
    JOB_SECONDS=200
}

# The first attempt waits in a session of its own, and would remove the result on any signal that it can catch.
# The second notes the states of the first and of its child, for the reason given at is_paused.
submit_tidy_command() {
    cat >tidy <<'END'
trap 'rm -f result; exit 1' TERM HUP
[ -e a.began ] || gate a
ps -o state= -p "$(cat a.began)" --ppid "$(cat a.began)" >first
echo $TRIREME_ATTEMPT >result
END
    submit -- setsid --wait sh tidy
}

began_once() { ! has_lines "$1.began" 2 || wrong "$1 was restarted"; }

check_replaced() {
    eventually is_gone "$(gated a)"
    # shellcheck disable=SC2086
    kill $started
    wait
    holds result '2\n'
    grep -q T first || wrong "the first attempt was not paused: $(cat first)"
}

case_a_silent_rank_pauses_its_command_and_later_kills_it() {
    submit_tidy_command
    start trireme serve -n 3 --executors 1
    eventually has_lines a.began 1
    rank=$(rank_of a)
    kill -STOP "$rank"
    exits 0 timeout "$JOB_SECONDS" trireme wait
    kill -CONT "$rank"
    check_replaced
}

case_a_paused_command_goes_on_with_a_new_lease() {
    submit 'gate a; echo finished'
    start trireme serve -n 1 --executors 1 --idle 0
    eventually has_lines a.began 1
    rank=$(rank_of a)
    kill -STOP "$rank"
    eventually is_paused a
    touch a
    kill -CONT "$rank"
    ends 0 "$job"
    prints 'finished\n' trireme wait --print 1
    began_once a
}

# A shell with job control would take its stopped child for finished, and `script` stops itself with its child.
case_parents_do_not_notice_a_pause() {
    command -v script >/dev/null || skip_case 'it needs script'
    echo 'for i in $(seq 30); do bash -c "set -m; gate a; echo \$? >>statuses" & done; wait' >shells
    submit sh shells
    submit -- script -qefc 'gate b; echo woken; gate c'
    start timeout "$JOB_SECONDS" trireme serve -n 1 --executors 2 --idle 0
    eventually has_lines a.began 30
    eventually has_lines b.began 1
    rank=$(rank_of a)
    kill -STOP "$rank"
    eventually is_paused a b
    touch a b
    kill -CONT "$rank"
    eventually has_lines statuses 30
    prints '0\n' sort -u statuses
    eventually grep -q ^woken typescript
    touch c
    ends 0 "$job"
    exits 0 trireme wait
}

case_a_dead_executor_leaves_no_process_in_another_session() {
    submit 'echo $PPID >executor; [ -e a.began ] || setsid --wait gate a; gate b'
    submit gate c
    start trireme serve -j 2 --idle 0
    eventually test -s a.began -a -s c.began
    kill -9 "$(cat executor)"
    eventually has_lines b.began 1
    eventually is_gone "$(gated a)"
    touch b c
    ends 0 "$job"
    exits 0 trireme wait
}

case_the_next_allocation_waits_for_the_commands_of_a_killed_launcher() {
    submit 'trap "gate tidying" TERM; [ -e first ] || { echo $$ >first; gate a; }; ! kill -0 $(cat first)'
    start trireme serve -j 1
    eventually has_lines a.began 1
    kill -9 "$job"
    serve
    exits 0 trireme wait
}

case_a_wrong_clock_evicts_nobody() {
    [ "$sanitized" != 1 ] || skip_case 'a sanitizer must be loaded first'
    compile_kernel ahead <<'END'
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t clock, struct timespec *out)
{
    int result = (int)syscall(SYS_clock_gettime, clock, out);
    out->tv_sec += clock == CLOCK_REALTIME ? 3600 : 0;
    return result;
}
END
    submit gate a
    submit true
    start trireme serve -j 1 --idle 0
    eventually has_lines a.began 1
    exits 0 env LD_PRELOAD="$PWD/ahead.so" trireme cancel 2
    touch a
    ends 0 "$job"
    exits 0 trireme wait 1
    began_once a
}

# The allocation's calls on the queue hang while the file `hang` names it.
start_hanging() {
    start env LD_PRELOAD="$builddir/tests/support/.libs/hostile_fs.so" TRM_HOSTILE_UNDER="$PWD/q" TRM_HOSTILE_MS=0 \
        TRM_HOSTILE_HANG="$PWD/hang" trireme serve -j 1 "$@"
}

case_an_allocation_without_the_log_pauses_before_its_eviction() {
    needs_minutes
    submit_tidy_command
    start_hanging
    eventually has_lines a.began 1
    echo "* $PWD/q" >hang
    start trireme serve -j 1 --idle 1h
    exits 0 timeout "$JOB_SECONDS" trireme wait
    rm hang
    check_replaced
    says 'has lost its commands to others'
}

case_a_shared_pause_of_five_minutes_costs_nothing() {
    needs_minutes
    submit --restarts 0 'gate {}; echo {}' ::: a b
    for name in a b; do
        start_hanging --idle 0
        eventually has_lines $name.began 1
    done
    echo "* $PWD/q" >hang
    touch a
    sleep 300
    rm hang
    touch b
    for job in $started; do ends 0 "$job"; done
    prints 'a\nb\n' trireme wait --print 1
}

case_an_idle_allocation_stays_for_the_work_of_a_dead_one() {
    needs_minutes
    needs_other_host
    submit gate a
    start unshare --mount sh -c "$other_host" sh trireme serve -j 1
    eventually has_lines a.began 1
    kill_tree "$job"
    ends 137 "$job"
    touch a
    serve
    prints 'success\n' trireme queue --word 1
}

run_cases
