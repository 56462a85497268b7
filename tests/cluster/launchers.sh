#!/bin/sh
# PALS, Flux and LSF, none of which Debian has: stand-ins do what their documentation says, around real ranks. And the
# warning of a launch that leaves most of its cores idle.
. "${srcdir:-.}/tests/cluster/lib.sh"
# shellcheck source=tests/support/probe.sh
. "$srcdir/tests/support/probe.sh"
cd "$work" || exit 1
full() { [ -n "${TRM_TEST_FULL:-}" ]; }

# ---- LSF: at the run limit every process of the job gets SIGUSR2 ------------------------------------------------

no_task_runs() { ! own_processes | grep -q ' trireme-x'; }
lsf() {
    name="$1: SIGUSR2 stops the job cleanly" on='env LSB_JOBID=1' started_by='trireme run in a stand-in for LSF'
    start -n 2 || return
    # No task may finish or fail after the signal, however late the ranks act on it.
    # shellcheck disable=SC2046
    kill -USR2 $(own_processes | awk '$2 == "trireme-pool" { print $1 }')
    await 'the tasks are ended' no_task_runs || fail "$name" "$why"
    # shellcheck disable=SC2046
    kill -USR2 $(own_processes | cut -d ' ' -f 1) 2>/dev/null
    ended 4 0 || return
    ! grep -q 'before the job confirmed' err || { fail "$name" 'the stop was not clean'; return; }
    nothing_failed "$name" || return
    launch -n 2
    done_after 0
}
lsf 'the MPI of the build'

name='a launch on one host of a large allocation says so'
idle() { # PAIRS ARGUMENT…
    pairs=$1
    shift
    rm -rf out
    LSB_JOBID=1 LSB_MCPU_HOSTS=$pairs "$trireme" run "$@" wordcount input -o out 2>err || fail "$name" 'the job failed'
    grep -c 'warning: the job uses [0-9]* of the [0-9]* cores' err
}
[ "$(idle 'a 1 b 1 c 1' -n 1)" = 1 ] && [ "$(idle 'a 1' -n 1)" = 0 ] && pass "$name" || fail "$name" 'it does not, or always'

# ---- Flux: tasks are not bound, and no variable has their number on the host ------------------------------------

name='ranks under Flux divide the memory of their host'
cat >as_flux <<'SCRIPT'
#!/bin/sh
export FLUX_TASK_LOCAL_ID="${OMPI_COMM_WORLD_LOCAL_RANK:-$MPI_LOCALRANKID}" FLUX_JOB_SIZE=2 FLUX_JOB_NNODES=1
unset OMPI_COMM_WORLD_LOCAL_RANK OMPI_COMM_WORLD_LOCAL_SIZE MPI_LOCALRANKID MPI_LOCALNRANKS
SLURM_MEM_PER_NODE=1000 exec "$@"
SCRIPT
chmod +x as_flux
rm -rf out
OMPI_MCA_rmaps_base_oversubscribe=1 PRTE_MCA_rmaps_default_mapping_policy=:oversubscribe timeout -k 5 "$JOB_SECONDS" \
    "$mpirun" --bind-to none -n 2 ./as_flux "$trireme" run --executors 1 --report-bindings wordcount input -o out 2>err
mib=350
[ "$(stat -f -c %T "$TMPDIR")" != tmpfs ] || mib=175 # scratch takes half
[ "$(grep -c "1 executor with $mib MiB" err)" = 2 ] && pass "$name" || fail "$name" 'they do not'

# The shell of a Flux job passes the signal on to each process group that it has started.
name='Flux: SIGALRM stops the job cleanly' started_by='a stand-in for flux run'
on="env OMPI_MCA_rmaps_base_oversubscribe=1 PRTE_MCA_rmaps_default_mapping_policy=:oversubscribe $mpirun -n 2"
if start; then
    # shellcheck disable=SC2046
    kill -ALRM $(own_processes | awk '$2 == "trm-keeper" { print $1 }') $(ranks)
    ended 4 0 && if grep -q 'before the job confirmed' err; then fail "$name" 'the stop was not clean'; else held; fi
fi

name='trireme run says that it uses one host of a Flux allocation' started_by='trireme run in a stand-in for flux batch'
mkdir flux
printf '#!/bin/sh\n[ "$*" = "getattr size" ] && echo 3\n' >flux/flux
chmod +x flux/flux
on="env FLUX_URI=local:///none PATH=$work/flux:$PATH"
if start; then
    kill -ALRM "$job"
    ended 4 0 && if grep -q "only one of this Flux allocation's 3 hosts.*flux run -N 3" err; then held; else fail "$name" 'it does not'; fi
fi

# ---- PALS under OpenPBS -----------------------------------------------------------------------------------------

use_mpich || finish
! full || lsf MPICH
hide_mpiruns
ln -s "$srcdir/tests/support/pals_mpiexec.sh" "$no_mpirun/mpiexec"
printf 'a\nb\nc\n' >nodes
on="env PATH=$no_mpirun HYDRA=$(command -v mpiexec.hydra) PALS_LOG=$work/pals PBS_JOBID=1 PBS_NODEFILE=$work/nodes"
started_by='trireme run with a stand-in for PALS'

name='PALS: the leader dies, and then the job is stopped'
if full && start && lose_leader; then
    kill -TERM $job
    ended 4 '[01]' && [ "$(sort -u pals)" = '3 1 a,b,c' ] && ! grep -q 'before the job confirmed' err && held ||
        fail "$name" "the stop was not clean, or the ranks were $(cat pals)"
    name='PALS: … and the same command goes on'
    launch
    done_after 0
fi

name='PALS: a farm, whose commands are not ranks'
printf 'a\na\nb\nb\n' >nodes
[ "$($on "$trireme" each 'echo {} ${PALS_RANKID:-}' ::: x y 2>err | xargs)" = 'x y' ] && [ "$(tail -n 1 pals)" = '4 2 a,b' ] &&
    held || fail "$name" "another result, or the ranks were $(tail -n 1 pals)"
if full; then
    name='PALS: pipes'
    [ "$($on "$trireme" run wordcount - -o - <input 2>err | awk '{n += $2} END {print n}')" = 300 ] && held || fail "$name" 'another result'
    name='PALS: mpiexec is killed'
    start && kill -9 "$(mpirun_of $job)" && done_after 1
fi
finish
