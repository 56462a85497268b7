#!/bin/sh
# The state, attempts, use and output of single commands.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"

figure() { trireme status --json -c "$1" | sed "s/.*\"$2\":\([0-9]*\).*/\1/"; }
between() { [ "$1" -le "$2" ] && [ "$2" -le "$3" ] || wrong "$2 is not between $1 and $3"; }

case_rows_follow_the_values_and_not_the_sizes() {
    submit --colsep , --cores '{1}' 'echo out{2}; echo err >&2; exit {2}' ::: 1,0 9,1 1,7
    submit --after 1 true
    serve -j 2
    exits 0 trireme status -c 1
    tells "COMMAND 1.1 done 1 [0-9.]+ s .* $(uname -n) echo out0.* 1.2 queued - - - - - echo out1.* 1.3 failed .*exit 7 .status 7. \$"
    exits 0 trireme status -c 1.3 --json
    tells '^\{"id":1,"number":3,"state":"failed",.*"attempts":\[\{"attempt":1,"outcome":"failed","status":7,"signal":0,[^{]*$'
    prints 'out7\n' trireme logs -c 1.3 --follow
    holds "$work/err" 'err\n'
    prints '' trireme logs -c 2
    says 'its state is waiting'
    exits 4 trireme status
    exits 0 trireme explain
    tells "failed: 1.3 'echo out7"
    exits 0 trireme report

    for bad in 0 1.0 1. .1 1.1.1 1x all '' 1.4 3 99999999999999999999; do exits 2 trireme status -c "$bad"; done
    exits 2 trireme logs -c 1
    says 'has 3 commands'
    exits 2 trireme logs -c 1.1 --attempt 2
    exits 2 trireme logs --follow
    exits 3 trireme status -c 1 .
    for file in q/output/*/*; do echo damaged >"$file"; done
    exits 3 trireme logs -c 1.3
}

case_output_is_followed_from_before_the_start_to_the_end() {
    submit 'printf one; gate a; echo two; gate b; seq 100000'
    submit echo next
    start trireme logs -c 1 --follow >followed
    reader=$job
    start trireme serve -j 1 --idle 0
    eventually grep -q one followed
    row '^1.1 +running +1 ' 1
    prints one trireme logs -c 1.1
    : >a
    eventually grep -q two followed
    : >b
    ends 0 $reader
    ends 0 "$job"
    { echo onetwo && seq 100000; } | cmp - followed
}

case_a_cancelled_command_keeps_its_output() {
    submit 'trap "echo cleaned; exit" TERM; echo begun; gate a'
    start trireme serve -j 1 --idle 0
    eventually test -e a.began
    trireme cancel 1
    ends 0 "$job"
    prints 'begun\ncleaned\n' trireme logs -c 1
    says 'attempt 1 did not finish: cancelled'
}

case_interrupted_attempts_are_listed_printed_and_explained() {
    submit 'echo try $TRIREME_ATTEMPT; gate a'
    start trireme logs -c 1 --follow >followed
    reader=$job
    for attempt in 1 2; do
        start trireme serve -j 1
        eventually grep -q "try $attempt" followed
        kill "$job"
        ends 4 "$job"
    done
    exits 0 trireme explain
    tells "Command 1.1, 'echo try.*', was interrupted 2 times.*its allocation ended"
    : >a
    serve
    ends 0 $reader
    holds followed 'try 1\ntry 2\ntry 3\n'
    prints 'try 2\n' trireme logs -c 1 --attempt 2
    exits 0 trireme status -c 1
    tells '1.1 done 3 .* gate a 2 .*its allocation ended. 1 .*its allocation ended'
    trireme explain | exits 1 grep interrupted
}

case_a_retry_is_shown_with_its_own_output() {
    submit --retries 2 'echo try $TRIREME_ATTEMPT; gate $TRIREME_ATTEMPT; false'
    start trireme serve -j 1 --idle 0
    eventually row 'running +1 ' 1
    touch 1
    eventually test -e 2.began
    row 'running +2 ' 1
    touch 2
    prints 'try 2\n' trireme logs -c 1 --follow
    ends 0 "$job"
}

case_repeats_are_named_and_missing_history_is_not_guessed() {
    submit --colsep , --cores '{1}' 'echo {2}' ::: 1,kept 9,large
    submit test -e mended
    serve -j 1
    : >mended
    exits 0 trireme repair 2
    exits 0 trireme status -c 2
    says '2 was repeated as'
    for _ in $(seq 130); do submit true; done
    serve -j 2
    exits 0 trireme clean
    exits 3 trireme status -c 2
    says removed
    prints 'kept\n' trireme logs -c 1.1
    rm q/log/1
    exits 0 trireme status -c 1
    tells '1.1 unknown .* 1.2 queued'
    exits 0 trireme explain
}

case_a_farm_shows_running_and_earlier_commands() {
    : >a
    exits 0 trireme each -o out 'echo {}; exec >&- 2>&-; gate {}' ::: a
    start trireme each -o out 'echo {}; exec >&- 2>&-; gate {}' ::: a b
    eventually row '^2 +running' all out
    row '^1 +done' 1 out
    prints 'a\n' trireme logs -c 1 out
    prints 'b\n' trireme logs -c 2 out
    : >b
    ends 0 "$job"
}

# Each of two processes has 60 MiB of its own, and they share another 60.
case_use_is_summed_over_processes_and_sizes_are_suggested() {
    need_python os
    cat >use.py <<'END'
import os, time
shared = b"x" * (60 << 20)
child = os.fork()
own = b"y" * (60 << 20)
while time.process_time() < 0.2:
    pass
os.system("gate a")
if child:
    os.wait()
END
    submit --cores 4 --memory 1G "$python" use.py
    submit true
    start trireme serve -j 4 --idle 0
    eventually row ' (1[89]|2[0-9])[0-9](\.[0-9])? MB' 1
    : >a
    ends 0 "$job"
    between 170000 "$(figure 1 peak_kib)" 230000
    between 400 "$(figure 1 cpu_ms)" 20000
    between 0 "$(figure 2 peak_kib)" 3000
    between 0 "$(figure 2 cpu_ms)" 300
    exits 0 trireme explain
    tells '`--cores [12]` fits'
    tells 'reserves 1024 MiB.*`--memory (256|320)M` fits'
}

case_all_agree_on_a_cancelled_submission_whose_holder_is_dead() {
    submit 'echo begun; gate a'
    start trireme serve -j 1
    eventually row running 1
    rank=$(rank_of a)
    kill -STOP "$job" "$rank"
    trireme cancel 1
    prints 'running\n' trireme queue --word 1
    kill -9 "$job" "$rank" || :
    ends 137 "$job"
    shows '^1 +cancelled'
    row '^1.1 +cancelled' 1
    prints 'failed\n' trireme queue --word 1
    exits 1 timeout "$JOB_SECONDS" trireme wait 1
    exits 1 timeout "$JOB_SECONDS" trireme wait
    prints 'begun\n' trireme logs -c 1 --follow
    exits 0 trireme submit --again 1
}

case_an_id_in_the_wrong_place_gets_a_remedy() {
    submit echo ::: a b
    exits 3 trireme status 1
    says 'trireme status -c 1'
    exits 2 trireme cancel 1.2
    says 'no ID of a whole submission'
    row queued 1.2
}

case_the_last_of_several_repeats_is_named() {
    submit true
    for _ in 1 2; do
        trireme cancel 1
        last=$(trireme repair 1)
    done
    exits 0 trireme logs -c 1
    says "and last as $last"
}

run_cases
