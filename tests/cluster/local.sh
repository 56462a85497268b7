#!/bin/sh
# Jobs without -n: one rank with all cores, and no mpirun.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/lib.sh"
cd "$work" || exit 1
unset SLURM_JOB_ID PBS_JOBID LSB_JOBID PE_HOSTFILE FLUX_URI
seq 4000 >numbers
sort numbers >sorted

# An mpirun that only leaves a mark.
mkdir bin
printf '#!/bin/sh\n: >"%s/mpirun-ran"\nexit 9\n' "$work" >bin/mpirun
chmod +x bin/mpirun
real_path=$PATH
PATH=$work/bin:$PATH

check() {
    name=$1 why='see its messages'
    shift
    if "$@"; then nothing_left "$name" && pass "$name"; else fail "$name" "$why"; fi
}

runs_alone() {
    run_job "$name" 0 sort --partitions 7 numbers --single -o single && cmp single sorted &&
        "$trireme" each 'echo {} ${TRIREME_LOCAL:-}' -o farm ::: a : 2>err && [ "$(parts farm | xargs)" = 'a :' ] &&
        [ ! -e mpirun-ran ] && [ "$(grep -c rank_ready farm/.trireme/events.jsonl)" = 1 ]
}
check 'run and each start no mpirun' runs_alone

uses_mpirun() {
    rm -rf mpirun-ran asked
    env "$1" "$trireme" run sort numbers -o asked ${2:+"$2"} 2>err
    [ -e mpirun-ran ]
}
check '-n starts mpirun' uses_mpirun A=1 -n1
check '--host starts mpirun' uses_mpirun A=1 --host=localhost
check 'an allocation starts mpirun' uses_mpirun LSB_JOBID=1
PATH=$real_path

limited() (
    # shellcheck disable=SC3045
    ulimit -v 1000000
    run_job "$name" 0 sort numbers -o limited && parts limited | cmp - sorted
)
[ "$sanitized" != 0 ] || check 'the default memory fits ulimit -v' limited

# --- Stopped while its last map waits ----------------------------------------------------------------
waits='awk "1; \$1 == 4000 { exit 1 }" || { touch waiting; until [ -e gate ]; do sleep 0.05; done; }'
gated() { "$@" --map "cd sync; $waits" --reduce count --split-size 4K numbers -o out; }
start() { exec "$trireme" run "$@" 2>err; }
has_progress() { [ -e sync/waiting ] && [ "$(events task)" -ge 3 ] && [ -n "$(field leader_pid)" ]; }
begin() {
    rm -rf out sync && mkdir sync
    gated start &
    job=$!
    await 'the last map waits' has_progress
}
is_right() {
    why='a wrong result, or a map ran twice'
    parts out | cut -f 1 | sort | cmp -s - sorted && [ "$(done_of map)" = 5 ]
}

# stopped SIGNAL STATUS [OPTION]: of the launcher; the same command then resumes the job.
stopped() {
    begin || return 1
    kill "-$1" "$job"
    wait "$job"
    why="exit status $?"
    [ "$why" = "exit status $2" ] && no_process_left && : >sync/gate &&
        gated run_job "$name" 0 ${3:+"$3"} && is_right
}
check 'SIGTERM stops it, and several ranks resume it' stopped TERM 4 -n3
check 'a killed launcher takes the rank with it' stopped KILL 137

rank_dies() {
    begin || return 1
    kill -9 "$(field leader_pid)"
    : >sync/gate
    wait "$job" && grep -q 'the rank was killed by signal 9' err && parts out | cut -f 1 | sort | cmp -s - sorted
}
check 'a killed rank is relaunched' rank_dies
finish
