#!/bin/sh
# What the launcher promises, with every MPI that is here: ranks and leaders die one after another, a job that is
# stopped stays stopped, mpirun is lost and started again, and the mpirun that is taken is that of the program's
# own MPI, whatever stands first on the PATH.
. "${srcdir:-.}/tests/cluster/lib.sh"
LC_ALL=C
export LC_ALL
# shellcheck source=tests/support/probe.sh
. "$srcdir/tests/support/probe.sh"

# mpirun nearly always ends with the host, and is relaunched. If it survives, the remaining ranks continue.
goes_on() { is_waiting || [ "$(events lost)" -gt 0 ] || [ "$(events restored)" -gt 0 ]; }

# over_hosts MPI: the same over TCP, and a host that is lost with all that runs there.
over_hosts() {
    on=on_first_host
    name="$1: three hosts: three leaders die in a row"
    # shellcheck disable=SC2086
    start $all_hosts && lose_leader && lose_leader && lose_leader && done_after 0 && quiet

    name="$1: three hosts: one of them is lost"
    # shellcheck disable=SC2086
    if start $all_hosts; then
        rm -f "$gate.waiting"
        pids_of_host 3 | while read -r p; do kill -9 "$p" 2>/dev/null; done
        await 'the job goes on' goes_on || fail "$name" "$why"
        done_after '[01]'
    fi
    on=
}

# Ranks start by way of this script. In the first launch rank 2 never comes, so that the others stay in MPI_Init.
cat >"$work/late" <<LATE
#!/bin/sh
case \${OMPI_COMM_WORLD_RANK:-\$PMI_RANK} in
1) echo \$\$ >"$work/rank1" ;;
2) trap '' USR1 && mkdir "$work/rank2" 2>/dev/null && exec setpriv --pdeathsig KILL sleep 300 ;;
esac
exec "\$@"
LATE
chmod +x "$work/late"
is_starting() { # it has made its executors; under hydra the rank is a child of the process that was started
    [ -s "$work/rank1" ] && [ -e "$work/rank2" ] || return 1
    for starting in $(cat "$work/rank1") $(pgrep -P "$(cat "$work/rank1")"); do
        ! pgrep -x -P "$starting" trireme-pool >/dev/null || return 0
    done
    return 1
}

# all_of MPI: $trireme is built with it; $other is the mpirun of another one, or empty.
all_of() {
    probe "$1"

    name="$1: a person stops the job"
    if start -n 3; then
        kill -TERM "$job"
        ended 4 0 && held && quiet
    fi

    name="$1: nohup, and the terminal is closed" on=nohup
    start -n 1 && kill -HUP "$job" && done_after 0
    on=

    name="$1: mpirun is killed"
    if start -n 3; then
        rm -f "$gate.waiting"
        kill -9 "$(mpirun_of "$job")"
        await 'the next launch' is_waiting || fail "$name" "$why"
        done_after 1
    fi

    name="$1: a rank dies in MPI_Init"
    rm -rf "$work/out" "$work/rank1" "$work/rank2"
    launch -n 3 --mpirun-option "$work/late"
    await 'rank 1 waits for rank 2' is_starting && kill -9 "$starting" || fail "$name" "$why"
    done_after 1

    [ -z "$no_hosts" ] || skip "$1: three hosts" "$no_hosts"
    [ -n "$no_hosts" ] || over_hosts "$1"

    printf 'localhost slots=2 # two of them\n' >"$work/hosts"
    name="$1: a hostfile"
    rm -rf "$work/out"
    run_job "$name" 0 -n 2 --hostfile "$work/hosts" wordcount "$work/input" -o "$work/out" && nothing_left "$name" && held

    printf '#!/bin/sh\nexit 255\n' >"$work/agent" # in place of ssh: no other host answers
    chmod +x "$work/agent"
    name="$1: a host that is not there"
    rm -rf "$work/out"
    OMPI_MCA_plm_rsh_agent=$work/agent PRTE_MCA_plm_ssh_agent=$work/agent HYDRA_LAUNCHER_EXEC=$work/agent \
        run_job "$name" 0 -n 3 --host localhost:2,nowhere.invalid:2 wordcount "$work/input" -o "$work/out" &&
        { grep -q 'do not answer and are left out: nowhere.invalid' "$work/err" || fail "$name" 'it does not say so'; } &&
        nothing_left "$name" && held

    refused "$1: an option that mpirun does not know" 5 'before it had started a rank' --mpirun-option --bogus \
        wordcount "$work/input"
    ! grep -q 'relaunching in' "$work/err" || fail "$1: an option that mpirun does not know" 'relaunching in'

    name="$1: srun without its plugin"
    case $1 in MPICH) plugin=pmi2 ;; *) plugin=pmix ;; esac
    SLURM_PROCID=0 SLURM_STEP_NUM_TASKS=3 timeout 60 "$trireme" run wordcount "$work/input" -o "$work/copied" 2>"$work/err"
    got=$?
    if [ $got = 5 ] && grep -q "error: .* add --mpi=$plugin .for $1 " "$work/err"; then pass "$name"
    else fail "$name" "exit status $got, or the plugin is not named"; fi

    [ -n "$other" ] || return
    refused "$1: the mpirun of another MPI is named" 5 "belongs to .* but this program was built with $1" --mpirun "$other" \
        wordcount "$work/input"
    mkdir -p "$work/module"
    ln -sf "$other" "$work/module/mpirun"
    ln -sf "$other" "$work/module/mpiexec"
    name="$1: the module of another MPI is loaded"
    rm -rf "$work/out"
    PATH=$work/module:$PATH run_job "$name" 0 -n 2 wordcount "$work/input" -o "$work/out" && nothing_left "$name" && held

    name="$1: there is only another MPI's mpirun"
    rm -rf "$work/out"
    timeout 60 env PATH="$work/module" "$trireme" run -n 2 wordcount "$work/input" -o "$work/out" 2>"$work/err"
    got=$?
    if [ $got -ne 5 ] || [ -e "$work/out" ]; then fail "$name" "exit status $got"
    elif ! grep -q "belongs to .*, but this program was built with $1 .* load the module" "$work/err"; then fail "$name" 'it does not say so'
    else held; fi
}

# shellcheck source=tests/support/hosts.sh
. "$srcdir/tests/support/hosts.sh"
no_hosts=$(needs_namespaces) && { hosts_start 2>"$work/err" || no_hosts=$(head -1 "$work/err"); }

open=$(command -v mpirun.openmpi) || open=
hydra=$(command -v mpiexec.hydra) || hydra=
case $("$trireme" version) in
*'Open MPI'*) other=$hydra && all_of 'Open MPI' ;;
*) other=$open && all_of 'MPICH' ;;
esac

# Open MPI 4 and 5 have different launchers, with different options.
case $("$trireme" version) in *'Open MPI 4'*) version=5.0.7 ;; *) version=4.1.4 ;; esac
mkdir "$work/version"
printf '#!/bin/sh\necho "mpirun (Open MPI) %s"\n' $version >"$work/version/mpirun"
chmod +x "$work/version/mpirun"
name="the mpirun of Open MPI $version is first on the PATH"
rm -rf "$work/out"
PATH=$work/version:$PATH run_job "$name" 0 -n 1 wordcount "$work/input" -o "$work/out" && pass "$name"

use_mpich || finish
other=$open
all_of 'MPICH'

cat >"$work/hydra" <<'HYDRA'
#!/bin/sh
printf '\036%s result 4\n' "$TRIREME_LAUNCH" >&2
kill -PIPE $$
HYDRA
chmod +x "$work/hydra"
name='hydra dies of SIGPIPE when the job has stopped'
launch --mpirun "$work/hydra"
ended 4 0 && pass "$name"
finish
