# shellcheck shell=sh disable=SC2034,SC2120,SC2154 # slurm.sh sources this last, because it takes a host down
# srun as the only launcher, the ranks per host that Trireme chooses, and an allocation that loses a host.
hide_mpiruns
full() { [ -n "${TRM_TEST_FULL:-}" ]; }
only_srun="env PATH=$no_mpirun"
launches() { sed -n 's/.*"event":"launch".*"ranks":\([0-9]*\).*/\1/p' "$event_record" | xargs; }
has_launches() { [ "$(launches)" = "$1" ] || { fail "$name" "launches of $(launches) ranks, not $1"; return 1; }; }
launcher_of() { ps -o ppid= -p "$(own_processes | awk '$2 == "trm-guard" { print $1 }')" | tr -d ' '; }
all_maps_before_gate() { [ -e "$event_record" ] && [ "$(done_of map)" -ge 30 ]; }
no_map_ran_again() { [ "$(done_of map)" -le 60 ] || { fail "$name" "$(done_of map) maps, not 60"; return 1; }; }
# An option that is per rank would switch the choice of ranks off.
launch() {
    $on "$trireme" run --split-size 21 --partitions 4 --election-timeout 500ms --speculate off -p gate="$gate" -p after=30 \
        "$@" "$kernels/kernel_gate.so" "$work/input" -o "$work/out" >"$work/stdout" 2>"$work/err" &
    job=$!
}
give_up() {
    fail "$name" "$why"
    : >"$gate"
    wait "$job"
    return 1
}
# midway: a job whose record has all maps before the gate.
midway() { start && { await 'the maps before the gate are done' all_maps_before_gate || give_up; }; }
# Slurm's MPI plugin may end the step at a death, or let it go on.
is_over_death() { ! kill -0 "$dead" 2>/dev/null && old=$dead && has_other_leader && dead_are_no_voters && ! ranks_are_dead; }
ranks_are_dead() { ranks | grep -vxF "$all_dead" | while read -r p; do kill -0 "$p" 2>/dev/null || echo "$p"; done | grep -q .; }
lose() { # PID
    dead=$1 all_dead=$(printf '%s\n' "${all_dead:-0}" "$1")
    kill -9 "$1"
    await 'the job goes on' is_over_death && leader=$pid || give_up
}
is_relaunched() { [ "$(events launch)" = 2 ]; }
# In a launch of four ranks, the last one, which has maps; its neighbour is the third.
last_rank() { tr '{' '\n' <"$work/out/.trireme/status.json" | sed -n 's/.*"pid": *\([0-9]*\).*/\1/p' | tail -n 1; }
last_rank_has_maps() { grep '"event":"task"' "$event_record" | grep -q '"rank":3[,}]'; }
whole_hosts='salloc --quiet --no-kill -N 2 --ntasks-per-node 1 --exclusive'

# ---- srun -------------------------------------------------------------------------------------------------------

deaths_under_srun() { # MPI
    on="$whole_hosts $only_srun" started_by="trireme run with srun of $slurm"
    name="$1: the job is stopped"
    if midway; then
        has_launches 4
        was_srun=$(own_processes | grep -c ' srun$') was_mpirun=$(own_processes | grep -c ' mpi')
        kill -TERM "$(launcher_of)"
        ended 4 0 && nothing_failed "$name" && quiet &&
            if [ "$was_srun" != 0 ] && [ "$was_mpirun" = 0 ] && ! grep -q 'before the job confirmed' err; then held
            else fail "$name" 'srun was not the launcher, or the stop was not clean'; fi
    fi
    name="$1: the same command goes on, and the last rank dies"
    old=$leader
    launch
    { await 'another launch' is_relaunched && await 'it has a leader' has_other_leader || give_up; } && lose "$(last_rank)" &&
        done_after '[01]' && no_map_ran_again && quiet
    full || return 0

    name="$1: the leader dies"
    start -n 3 && lose "$leader" && done_after '[01]' && quiet
    name="$1: three leaders die in a row"
    start -n 5 --relaunch 3 && lose "$leader" && lose "$leader" && lose "$leader" && done_after '[0-3]' && quiet
    name="$1: srun is killed"
    midway && kill -9 "$(mpirun_of "$(launcher_of)")" && { await 'another launch' is_relaunched || give_up; } &&
        done_after 1 && has_launches '4 4'
}

commands_under_srun() { # MPI
    on="$whole_hosts $only_srun"
    name="$1: pipes"
    $on "$trireme" run wordcount - -o - <"$input" 2>err | sort | cmp -s - want && held && quiet || fail "$name" 'another result'
    name="$1: --single, in a shell of srun with labels"
    rm -f single
    # shellcheck disable=SC2086
    srun --mpi=none -N 1 -n 1 -c 2 $only_srun SLURM_LABELIO=1 "$trireme" run -n 2 wordcount "$input" -o single --single 2>err &&
        sort single | cmp -s - want && held || fail "$name" 'another result'
    name="$1: a site's plugin that does not fit is named"
    $on SLURM_MPI_TYPE=none "$trireme" run wordcount "$input" -o unconnected 2>err
    [ $? = 5 ] && grep -q 'error: .*--mpirun-option=--mpi=.*SLURM_MPI_TYPE' err && held || fail "$name" 'it is not'
    name="$1: the exit status is the job's"
    rm -rf out
    $on "$trireme" run --max-attempts 1 --map false "$input" -o out 2>err
    [ $? = 1 ] && ! grep -q relaunching err && held || fail "$name" 'it is not 1'
    rm -rf out scratch/trireme-*
    name="$1: a farm that is stopped has no failed or truncated commands"
    rm -f "$gate" "$gate.waiting"
    printf '#!/bin/sh\n: >%s.waiting; until [ -e %s ]; do sleep 0.1; done; echo "$1"\n' "$gate" "$gate" >producer
    set -- each -o out 'env --default-signal sh producer {} | cat' ::: 1 2 3 4 5 6
    $on "$trireme" "$@" 2>err &
    job=$!
    await 'a command runs' is_waiting && kill -TERM "$(launcher_of)"
    ended 4 0 && : >"$gate" && $on "$trireme" "$@" 2>err && [ "$(parts out | xargs)" = '1 2 3 4 5 6' ] && held ||
        fail "$name" 'it does not go on'
}

trireme=$builddir/trireme
mpi_of_build=$("$trireme" version | sed 's/.*, with //; s/ [0-9.]*$//')
case $mpi_of_build in *MPICH*) plugin_of_build=pmi2 ;; *) plugin_of_build=pmix ;; esac
deaths_under_srun "$mpi_of_build"
if full; then
    commands_under_srun "$mpi_of_build"
    use_mpich && deaths_under_srun MPICH && commands_under_srun MPICH
    trireme=$builddir/trireme
fi

is_ended() { is_state COMPLETED || is_state FAILED; }
batch() { # COMMAND…: submits a job, and says whether it completes
    id=$("$@" 2>err) && until_true is_ended
    batch_says
    is_state COMPLETED
}

if full; then
    name='a batch script runs a farm with srun, a rank on each host'
    rm -rf out
    "$trireme" sbatch -N 2 each -o out 'echo {}' ::: a b c >script 2>err
    batch env PATH="$no_mpirun" sbatch --parsable script && [ "$(parts out | xargs)" = 'a b c' ] && has_launches 2 && held ||
        fail "$name" 'it has failed, or has another result'

    name='a command of a rank that srun has started is in no step'
    rm -rf out
    srun --mpi="$plugin_of_build" -N 2 -n 2 "$trireme" run --map 'env | grep -c ^SLURM_STEP_ID= || :' "$input" -o out 2>err &&
        [ "$(parts out | sort -u)" = 0 ] && held || fail "$name" 'an MPI program would take itself for a task'
fi

# ---- Several ranks on each host ---------------------------------------------------------------------------------

neighbour_takes_over() { # MPI
    on=$whole_hosts
    name="$1: one of the two ranks of a host dies, and no map runs again"
    midway || return
    last_rank_has_maps || fail "$name" 'the rank has run no map'
    kill -9 "$(last_rank)"
    await 'the rank is lost' grep -q '"rank_lost".*"rank":3[,}]' "$event_record" || fail "$name" "$why"
    done_after 0 && has_launches 4 && no_map_ran_again
}
started_by="trireme run in $slurm"
full && neighbour_takes_over "$mpi_of_build"
full && use_mpich && neighbour_takes_over MPICH
trireme=$builddir/trireme

name='a job without a shuffle has one rank on each host'
rm -rf out
$whole_hosts "$trireme" run --map cat "$input" -o out 2>err && has_launches 2 && held || fail "$name" 'it has not'

# ---- A host is lost ---------------------------------------------------------------------------------------------

# Slurm is not told: it would notice only after minutes. The first host dies, which srun would pick.
host_dies() { # MPI LAUNCHER PREFIX
    name="$1: a relaunch by $2 leaves out a host that has died" on="$whole_hosts --gpus=8 $3"
    midway || return
    # shellcheck disable=SC2046
    kill -9 $(ip netns pids n1) "$(mpirun_of "$(launcher_of)")"
    rm -rf scratch/*.n1.* # Open MPI's files on that host
    done_after 1 && has_launches '4 1' && { grep -q 'left out: n1$' err || fail "$name" 'it does not say so'; }
    slurm_start_host "$work/slurm" n1
    scontrol update NodeName=n1 State=down Reason=test && scontrol update NodeName=n1 State=resume
}
if full; then
    host_dies "$mpi_of_build" mpirun ''
    host_dies "$mpi_of_build" srun "$only_srun"
    use_mpich && host_dies MPICH mpirun ''
    trireme=$builddir/trireme
fi

name='an allocation is kept when Slurm takes a host away'
"$trireme" sbatch -N 2 wordcount input -o out | sed '/^$/q' >script
cat >>script <<'SCRIPT'
scontrol update NodeName=n2 State=down Reason=test
for command in "$@"; do
    rm -rf out
    $command run wordcount input -o out || exit
done
SCRIPT
set -- "$trireme"
! full || set -- "$@" "$only_srun $trireme"
full && use_mpich && set -- "$@" "$trireme" "$only_srun $trireme"
batch sbatch --parsable script "$@" && [ "$(grep -c 'left out: n2$' err)" = $# ] && has_launches 1 && held ||
    fail "$name" 'it has failed, or does not name the host'
