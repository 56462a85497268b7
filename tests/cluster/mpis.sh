#!/bin/sh
# What the launcher promises, with every MPI that is here: ranks and leaders die one after another, a job that is
# stopped stays stopped, mpirun is lost and started again, and the mpirun that is taken is that of the program's
# own MPI, whatever stands first on the PATH.
. "${srcdir:-.}/tests/cluster/lib.sh"
LC_ALL=C
export LC_ALL
gate=$work/gate
yes 'a line of some words' | head -60 >"$work/input"

is_waiting() { [ -e "$gate.waiting" ]; }
ranks() { tr '{' '\n' <"$work/out/.trireme/status.json" | sed -n 's/.*"pid": *\([0-9]*\).*/\1/p' | sort -u; }
dead_are_no_voters() {
    tr '{' '\n' <"$work/out/.trireme/status.json" | grep '"voter": *true' | sed 's/.*"pid": *\([0-9]*\).*/\1/' |
        while read -r p; do kill -0 "$p" 2>/dev/null || echo "$p"; done | grep -q . && return 1
    return 0
}
on= # what starts the launcher: nothing, or on_first_host
launch() { # ARGUMENT…: in the background; $job is the launcher, ended by `await` and `ended` if it hangs
    $on "$trireme" run --executors 1 --split-size 21 --partitions 3 --election-timeout 500ms --speculate off \
        -p gate="$gate" -p after=30 "$@" "$kernels/kernel_gate.so" "$work/input" -o "$work/out" \
        >"$work/stdout" 2>"$work/err" &
    job=$!
}
# start ARGUMENT…: a job that waits at its gate; $leader leads
start() {
    rm -rf "$work/out" "$gate" "$gate.waiting"
    launch "$@"
    old=
    await 'the job reaches its gate' is_waiting && await 'somebody leads' has_other_leader && leader=$pid && return
    fail "$name" "$why"
    kill -9 "$job"
    wait "$job"
    return 1
}
lose_leader() {
    old=$leader
    kill -9 "$leader"
    await 'another rank leads' has_other_leader && leader=$pid && await 'the dead vote no more' dead_are_no_voters && return
    fail "$name" "$why"
    kill -9 "$job"
    wait "$job"
    return 1
}
# ended CODE RELAUNCHES
ended() {
    await 'the end' false
    kill -0 "$job" 2>/dev/null && kill -9 "$job"
    wait "$job"
    got=$?
    [ $got -eq "$1" ] || { fail "$name" "exit status $got, not $1"; return 1; }
    again=$(grep -c 'relaunching in' "$work/err")
    [ "$again" -eq "$2" ] || { fail "$name" "mpirun was started again $again times, not $2"; return 1; }
    no_process_left || { fail "$name" "$why"; return 1; }
}
# done_after RELAUNCHES: the gate opens, and the result is there.
done_after() {
    : >"$gate"
    ended 0 "$1" && nothing_left "$name" || return 1
    total=$(parts "$work/out" | awk '{n += $2} END {print n}')
    [ "$total" = 300 ] || { fail "$name" "$total words, not 300"; return 1; }
    held
}
held() { # $name, as docs/clusters.md lists it
    pass "$name"
    echo "tried: $("$trireme" version | sed 's/.*, with //') | trireme run | ${name#*: } | held"
}
# Nothing but what the launcher itself says.
quiet() { ! grep -v '^trireme\(\[[0-9]*\]\)*: ' "$work/err" | grep -q . || fail "$name: it is quiet" 'there is noise'; }

# over_hosts MPI: the same over TCP, and a host that is lost with all that runs there.
over_hosts() {
    on=on_first_host
    name="$1: three hosts: one leader after another dies"
    # shellcheck disable=SC2086
    start $all_hosts && lose_leader && lose_leader && lose_leader && done_after 0

    name="$1: three hosts: one of them is lost"
    # shellcheck disable=SC2086
    if start $all_hosts; then
        rm -f "$gate.waiting"
        pids_of_host 3 | while read -r p; do kill -9 "$p" 2>/dev/null; done
        await 'the next launch' is_waiting || fail "$name" "$why"
        done_after 1
    fi
    on=
}

# all_of MPI: $trireme is built with it; $other is the mpirun of another one, or empty.
all_of() {
    name="$1: a rank that does not lead dies"
    if start -n 4; then
        kill -9 "$(ranks | grep -v "^$leader\$" | tail -1)"
        await 'the dead vote no more' dead_are_no_voters
        done_after 0 && quiet
    fi
    name="$1: one leader after another dies"
    start -n 5 && lose_leader && lose_leader && lose_leader && done_after 0 && quiet

    name="$1: every rank is told to go, after one has died"
    if start -n 4; then
        kill -9 "$(ranks | grep -v "^$leader\$" | tail -1)"
        await 'the dead vote no more' dead_are_no_voters
        for p in $(ranks); do kill -TERM "$p" 2>/dev/null; done
        ended 4 0 && held && quiet
    fi
    name="$1: … and the same command goes on"
    launch -n 3
    done_after 0

    name="$1: a person stops the job"
    if start -n 3; then
        kill -TERM "$job"
        ended 4 0 && held && quiet
    fi

    name="$1: mpirun is killed"
    if start -n 3; then
        rm -f "$gate.waiting"
        kill -9 "$(ps -o pid= --ppid "$job" | tr -d ' ' | head -1)"
        await 'the next launch' is_waiting || fail "$name" "$why"
        done_after 1
    fi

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
    timeout 60 env PATH="$work/module" "$trireme" run wordcount "$work/input" -o "$work/out" 2>"$work/err"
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
trireme=$builddir/tests/cluster/trireme_mpich
if [ "$sanitized" = 1 ]; then
    skip 'MPICH' 'what it leaks itself is not known, as it is of Open MPI'
elif [ -x "$trireme" ] && [ -n "$hydra" ]; then
    other=$open
    all_of 'MPICH'
else
    skip 'MPICH' 'it is not here beside the other MPI (Debian: mpich, libmpich-dev)'
fi
finish
