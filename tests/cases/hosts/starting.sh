#!/bin/sh
# How ranks start, and what their commands inherit.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"
unset SLURM_JOB_ID PBS_JOBID LSB_JOBID PE_HOSTFILE FLUX_URI OMP_NUM_THREADS

ranks_of() { sed -n 's/.*"event":"launch".*"ranks":\([0-9]*\).*/\1/p' "$1/.trireme/events.jsonl"; }

case_an_allocation_without_mpirun_runs_on_this_host() {
    # shellcheck disable=SC2046
    ln -s $(for tool in sed ls dirname; do command -v $tool; done) . # for libtool's script
    ! PATH=$PWD "$trireme" each -n 1 echo ::: a >/dev/null 2>"$work/err" || skip_case "MPI's own mpirun cannot be hidden"
    grep -q 'error: no mpirun' "$work/err" || skip_case "MPI's own mpirun cannot be hidden"
    exits 0 env PATH="$PWD" FLUX_URI=x "$trireme" each -o out echo ::: a
    says 'warning: .*on this host only: no mpirun'
    prints 'a\n' parts out
}

case_variables_of_a_wrapper_reach_commands() {
    mkdir tools
    printf '#!/bin/sh\necho "$NEW $CHANGED $KEPT [$OMPI_COMM_WORLD_RANK$PMI_RANK$TRIREME_WRAPPED$I_MPI_PIN]"\n' >tools/show
    printf '#!/bin/sh\nexport NEW=a CHANGED=b PATH=$PWD/tools:$PATH\nexec %s "$@"\n' "$mpirun" >wrapper
    chmod +x wrapper tools/show
    echo a >in
    prints 'a b c []\n' env CHANGED=old KEPT=c trireme run -n 1 --mpirun ./wrapper --map show in -o -
}

case_one_rank_gives_its_executor_all_threads() {
    trireme version | grep -q 'Open MPI' || skip_case 'this build has another MPI'
    ! grep -qs '^[0-9]' /sys/fs/cgroup/cpu.max /sys/fs/cgroup/cpu/cpu.cfs_quota_us || skip_case 'there is a CPU quota'
    unset HWLOC_COMPONENTS
    export HWLOC_SYNTHETIC='core:2 pu:1'
    exits 0 trireme each --executors 1 -o new 'echo {}$OMP_NUM_THREADS' ::: a
    prints '1\n' ranks_of new
    prints 'a2\n' parts new
}

case_a_suspended_rank_of_a_lost_launch_does_not_stop_the_next() {
    echo a >in
    timeout "$JOB_SECONDS" trireme run -n 1 --map ': >began; until [ -e gate ]; do sleep 0.1; done; cat' in -o "$work/out" 2>"$work/err" &
    job=$! old=''
    await 'the task runs' test -e began
    await 'the leader is known' has_other_leader
    rank=$pid launched_by=$(mpirun_of "$(pgrep -P "$job")")
    # Linux itself continues a group that is already suspended when it loses its parent.
    kill -9 "$launched_by"
    while kill -0 "$launched_by" 2>/dev/null; do sleep 0.01; done
    kill -STOP "$rank" 2>/dev/null || :
    await 'a relaunch' grep -q relaunching "$work/err"
    : >gate
    wait "$job"
    never_says 'still locked'
    prints 'a\n' parts "$work/out"
}

case_the_last_directory_of_scratch_is_made() {
    echo a >in
    prints 'a\t1\n' trireme run --scratch "$PWD/mine" wordcount in -o -
}

case_open_mpi_forwards_the_users_list_of_variables() {
    echo a >in
    export OMPI_MCA_mca_base_env_list='LANG;PATH' LANG=C
    prints 'a\t1\n' trireme run -n 2 wordcount in -o -
}

# On another host, ranks count the time left from their own start. The script plays a slow start there.
case_ranks_that_start_late_stop_before_the_time_limit() {
    printf '#!/bin/sh\nsleep 6\nTRIREME_DEADLINE="999000000000 0 0 other" exec mpirun "$@"\n' >late
    chmod +x late
    echo a >in
    exits 4 trireme run --mpirun ./late -n 1 --time-left 30s --map 'sleep 60' in -o out
    says 'stopping before the time limit'
}

case_a_silent_squeue_is_warned_of() {
    printf '#!/bin/sh\nexit 1\n' >squeue
    chmod +x squeue
    echo a >in
    exits 0 env PATH="$PWD:$PATH" SLURM_JOB_ID=7 OMPI_MCA_ras=^slurm OMPI_MCA_plm=^slurm trireme run --strict -n 1 wordcount in -o out
    says 'squeue has not answered.*--time-left'
}

case_too_many_executors_for_the_open_files_get_the_remedy() {
    echo a >in
    # shellcheck disable=SC3045
    ulimit -n 64
    exits 5 trireme run --executors 40 --memory 40G wordcount in -o out
    says 'raise `ulimit -n`, or lower --executors'
}

run_cases
