#!/bin/sh
# `mpirun -n N trireme …`, with no other option. TRM_TEST_COMMAND and MPIRUN name another build and its mpirun.
# shellcheck disable=SC2016,SC2086
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"
# shellcheck source=tests/support/hosts.sh
. "$srcdir/tests/support/hosts.sh"
[ -z "${TRM_TEST_COMMAND:-}" ] || [ "$sanitized" = 0 ] || { echo "skipped: this MPI's own leaks are not known"; exit 77; }
trireme=${TRM_TEST_COMMAND:-$trireme}
export OMPI_MCA_rmaps_base_oversubscribe=1 PRTE_MCA_rmaps_default_mapping_policy=:oversubscribe
tests_a_timer # an election timeout of 300 ms, so that a lost host is soon noticed
no_hosts=$(needs_namespaces) && { hosts_start 2>"$work/err" || no_hosts=$(head -1 "$work/err"); }
on=exec where='-n 3'
held='--executors 1 --split-size 2 --election-timeout 300ms --speculate off in --map'

# Becomes mpirun. Each process notes its pid in keeper.RANK.
become() {
    seq 6 >in
    $on timeout --foreground -k 10 "$JOB_SECONDS" "$mpirun" $where env TRIREME_KERNEL_DIR="$TRIREME_KERNEL_DIR" PATH="$PATH" \
        sh -c 'echo $$ >keeper.${OMPI_COMM_WORLD_RANK:-$PMI_RANK}; exec "$@"' sh "$trireme" "$@"
}
under() { (become "$@"); }
over_hosts() {
    [ -z "$no_hosts" ] || skip_case "$no_hosts"
    unset PRTE_MCA_rmaps_default_mapping_policy # Open MPI 5 would put all ranks on the first host
    on=on_first_host where=$all_hosts
}
rank() {
    for child in $(pgrep -P "$(cat "keeper.$1")"); do
        ! pgrep -x -P "$child" trireme-pool >/dev/null || echo "$child"
    done
}
# begin COUNT ARGUMENT…: returns when so many commands wait in `gate open`.
begin() {
    waiting=$1
    shift
    start become "$@" >printed
    eventually has_lines open.began "$waiting"
}
ends_with() {
    : >open
    ends "$1" "$job"
}
says_once() { [ "$(grep -ac -e "$1" "$work/err")" = 1 ] || wrong "not said once: $1"; }
leaves_no_files() { prints '' find . -name '.trireme-*' -o -name '.*.trireme' -o -name '.*.stdin'; }
full_only() { [ -n "${TRM_TEST_FULL:-}" ] || skip_case 'it waits for timeouts'; }
all='1\n2\n3\n4\n5\n6\n'

case_a_worker_dies() {
    begin 3 run $held 'gate open; cat' -o out
    holds "/proc/$(cat keeper.2)/comm" 'trm-keeper\n'
    eventually grep -qs "\"pid\": *$(rank 2)," out/.trireme/status.json
    kill -9 "$(rank 2)"
    ends_with 0
    prints "$all" parts out
}

case_the_leader_dies_on_several_hosts_and_the_result_is_printed() {
    over_hosts
    begin 5 run $held 'gate open; cat' -o -
    set -- .trireme-*/out
    [ -d "$1" ] || wrong 'the output is where other hosts may not see it'
    kill -9 "$(rank 0)"
    ends_with 0
    holds printed "$all"
    leaves_no_files
}

case_one_file_is_delivered_after_the_death_of_rank_0() {
    begin 3 run $held 'gate open; cat' --single -o file
    kill -9 "$(rank 0)"
    ends_with 0
    holds file "$all"
    exits 3 under run $held cat --single -o file
    says_once 'already exists'
    leaves_no_files
}

case_a_job_fails_after_the_death_of_rank_0() {
    begin 3 run $held 'gate open; false' --single -o file
    kill -9 "$(rank 0)"
    ends_with 1
}

case_refusals_keep_their_status() {
    exits 3 under run wordcount missing -o out
    exits 2 under each --halt bogus echo ::: a
    says_once 'error: '
}

case_keepers_pass_on_a_request_to_stop() {
    begin 3 run $held 'gate open; cat' -o out
    cat keeper.* | xargs kill -TERM
    ends 4 "$job"
}

case_a_suspended_rank_does_not_keep_mpirun() {
    full_only
    begin 3 run $held 'gate open; cat' -o out
    kill -STOP "$(rank 2)"
    ends_with 0
}

case_an_earlier_result_does_not_hide_the_death_of_the_only_voter() {
    where='-n 2'
    seq 6 >in
    exits 0 trireme run $held cat -o out
    begin 2 run $held 'gate open; cat' -o out --overwrite
    kill -9 "$(rank 0)"
    ends_with 5
}

case_all_ranks_die() {
    full_only
    begin 3 run $held 'gate open; cat' -o out
    kill -9 "$(rank 0)" "$(rank 1)" "$(rank 2)"
    ends_with 5
    says 'no leader'
}

case_a_rank_that_cannot_start_ends_the_launch() {
    printf '#!/bin/sh\n[ "${OMPI_COMM_WORLD_RANK:-$PMI_RANK}" != 1 ] || export TRIREME_PACKED=damaged\nexec "$@"\n' >spoil
    where='-n 2 sh spoil'
    exits 5 under run $held cat -o out
}

case_any_bytes_pass_through_the_pipes() {
    { seq 3000 && printf 'a\r\n\004\377\t\n'; } >bytes
    exits 0 under run --map cat --rule binary-input=bytes - -o - --gzip <bytes
    gzip -d <"$work/stdout" | cmp - bytes
    leaves_no_files
}

case_an_array_is_a_file_unless_it_is_a_directory_already() {
    [ -z "${TRM_TEST_COMMAND:-}" ] || export TRIREME_FORMAT_DIR="$builddir/formats/.libs"
    printf '\223NUMPY\001\000\166\000%-117s\n\001\002\003\004' "{'descr': '|u1', 'fortran_order': False, 'shape': (2, 2), }" >a.npy
    mkdir old.npy
    exits 0 under run collapse -p sum=value a.npy -o new.npy
    exits 0 under run collapse -p sum=value a.npy -o old.npy
    cmp new.npy old.npy/part-*
}

case_a_program_of_its_own_delivers_one_file() {
    [ -z "${TRM_TEST_COMMAND:-}" ] || skip_case 'it is built with the other MPI'
    trireme=$builddir/tests/kernels/own_program
    exits 0 under in --partitions 1 --single -o file
    exits 0 "$trireme" in --partitions 1 -o -
    cmp file "$work/stdout"
}

case_each_runs_every_command_once() {
    seq 6 >values
    prints "$all" under each 'echo {} >>ran; echo {}$PMI_RANK$PMIX_RANK$TRIREME_KEEPER' <values
    prints "$all" sort ran
    leaves_no_files
}

case_each_survives_rank_0_and_is_then_done() {
    begin 3 each --executors 1 -o out 'gate open; echo {}' :::: in
    kill -9 "$(rank 0)"
    ends_with 0
    prints "$all" parts out
    exits 0 under each --executors 1 -o out 'gate open; echo {}' :::: in
    says_once 'done already'
    leaves_no_files
}

case_each_writes_the_output_of_a_farm_that_it_has_joined() {
    start trireme each -j 1 -o out 'gate {}; echo {}' ::: first open
    writer=$job
    eventually has_lines first.began 1
    begin 1 each --executors 1 -o out 'gate {}; echo {}' ::: first open
    kill "$writer"
    ends 4 "$writer"
    : >first
    ends_with 0
    prints 'first\nopen\n' parts out
}

case_serve_survives_rank_0() {
    submit 'gate open; echo {} >>ran' ::: 1 2 3 4 5 6
    begin 3 serve --executors 1 --idle 0
    kill -9 "$(rank 0)"
    eventually has_died
    ends_with 0
    says_once serving
    prints "$all" sort ran
}
has_died() { ! xargs kill -0 <open.began 2>/dev/null; }

case_processes_may_differ_only_in_the_resources_of_a_job() {
    printf '#!/bin/sh\nexec "$@" "r${OMPI_COMM_WORLD_RANK:-$PMI_RANK}"\n' >add_rank
    where='-n 2 sh add_rank'
    exits 5 under each 'echo {} >>ran' :::
    says 'process 1 has other arguments'
    [ ! -e ran ] || wrong 'a command has run'
    mkdir r0 r1
    prints "$all" under run --map cat in -o - --scratch
    printf '#!/bin/sh\nn=$((${OMPI_COMM_WORLD_RANK:-$PMI_RANK} + 1))\nexec "$@" --executors $n --memory=${n}G\n' >add_size
    where='-n 2 sh add_size'
    prints "$all" under run --map cat in -o -
}

case_a_server_does_not_ignore_the_scratch_of_other_processes() {
    printf '#!/bin/sh\nexec "$@" "r${OMPI_COMM_WORLD_RANK:-$PMI_RANK}"\n' >add_rank
    where='-n 2 sh add_rank'
    mkdir r0 r1
    exits 5 under serve --idle 0 --scratch
    says 'process 1 has other arguments'
}

case_the_input_of_other_processes_gets_a_warning() {
    printf '#!/bin/sh\nexec "$@" <in\n' >feed
    where='-n 2 sh feed'
    prints "$all" under run --map cat - -o -
    says_once 'standard input of process 1 is ignored'
}

case_a_pipe_may_outlast_the_start_timeout() {
    full_only
    { sleep 15 && seq 6; } | prints "$all" under run --start-timeout 10s --map cat - -o -
}

case_nobody_waits_for_a_first_process_that_has_gone() {
    printf '#!/bin/sh\n[ "${OMPI_COMM_WORLD_RANK:-$PMI_RANK}" != 0 ] || exit 0\nexec "$@"\n' >not_first
    where='-n 2 sh not_first'
    exits 5 under each --start-timeout 100ms echo ::: a
}

case_a_process_that_never_comes_is_reported() {
    printf '#!/bin/sh\n[ "${OMPI_COMM_WORLD_RANK:-$PMI_RANK}" != 0 ] || exec "$@"\n' >only_first
    where='-n 2 sh only_first'
    exits 5 under each --start-timeout 100ms echo ::: a
    says 'only 1 of 2 processes'
    leaves_no_files
}

# ---- Ten ranks on a host: 0, 3 and 6 are working ranks ----

# begin_teams: returns when ten of twenty commands wait.
begin_teams() {
    where='-n 10'
    seq 10 29 >twenty
    begin 10 run --voters 3 --executors 1 --split-size 3 --speculate off twenty -o out \
        --map 'echo $TRIREME_SLOT >>slots; gate open; cat'
    eventually grep -qs lends_to out/.trireme/status.json
}
teams_end() {
    ends_with 0
    parts out | cmp - twenty
}

case_surplus_ranks_lend_their_cores() {
    begin_teams
    prints "$(seq 10)\n" sort -n slots
    prints '4\n' pgrep -c -P "$(pgrep -x -P "$(rank 6)" trireme-pool)" '^trireme-x'
    exits 0 trireme status --json out
    [ "$(grep -o lends_to "$work/stdout" | wc -l)" = 7 ]
    exits 0 trireme status out
    tells '4 ready, lends its cores to rank 3'
    teams_end
    never_says 'gone|silent|regist'
}

# Its two lenders take up commands of their own.
working_rank_ends() {
    begin_teams
    kill "-$2" "$(rank "$1")"
    eventually has_lines open.began 12
    teams_end
}
case_a_working_rank_dies_and_its_lenders_work() { working_rank_ends 3 KILL; }
case_a_leading_rank_dies_and_its_lenders_work() { working_rank_ends 0 KILL; }

case_the_lenders_of_a_suspended_working_rank_end_quietly() {
    full_only
    begin_teams
    kill -STOP "$(rank 3)"
    teams_end
    never_says 'too few voters'
}

case_a_lender_dies() {
    begin_teams
    kill -9 "$(rank 4)"
    eventually grep -q 'rank 4 .* had no tasks' "$work/err"
    teams_end
}

case_teams_stop_and_resume() {
    begin_teams
    cat keeper.* | xargs kill -TERM
    ends 4 "$job"
    never_says 'gone|silent'
    rm open.began
    begin_teams
    teams_end
}

case_teams_keep_the_status_of_a_refusal_and_of_a_failure() {
    where='-n 10'
    exits 3 under run wordcount missing -o out
    says_once 'error: '
    exits 1 under run $held false -o out
}

run_cases
