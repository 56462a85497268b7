# shellcheck shell=sh disable=SC2034,SC2154 # lib.sh has $work and $trireme
# A job behind a gate, whose ranks are killed or told to go in the middle: sourced after tests/cluster/lib.sh.
on=                      # a command that starts the launcher: on_first_host, salloc
started_by='trireme run'
gate=$work/gate
yes 'a line of some words' | head -60 >"$work/input"

is_waiting() { [ -e "$gate.waiting" ]; }
ranks() { tr '{' '\n' <"$work/out/.trireme/status.json" | sed -n 's/.*"pid": *\([0-9]*\).*/\1/p' | sort -u; }
dead_are_no_voters() {
    tr '{' '\n' <"$work/out/.trireme/status.json" | grep '"voter": *true' | sed 's/.*"pid": *\([0-9]*\).*/\1/' |
        while read -r p; do kill -0 "$p" 2>/dev/null || echo "$p"; done | grep -q . && return 1
    return 0
}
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
# ended CODE RELAUNCHES (a pattern)
ended() {
    await 'the end' false
    kill -0 "$job" 2>/dev/null && kill -9 "$job"
    wait "$job"
    got=$?
    [ $got -eq "$1" ] || { fail "$name" "exit status $got, not $1"; return 1; }
    again=$(grep -Ec "relaunching (over TCP |without Trireme's .*)?in" "$work/err")
    # shellcheck disable=SC2254
    case $again in $2) ;; *) fail "$name" "mpirun was started again $again times, not $2"; return 1 ;; esac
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
tried() { # CASE
    mpi=$("$trireme" version | sed 's/.*, with //')
    pass "$mpi: $1"
    echo "tried: $mpi | $started_by | $1 | held"
}
held() { tried "${name#*: }"; }
# Nothing but what the launcher itself says. After a death on a busy host, a rank of Open MPI 4 may also complain that its
# file of shared memory is gone already.
quiet() {
    ! sed '/^A system call failed during shared memory/,/^---/{/System call: /!d;/unlink/d;}' "$work/err" |
        grep -v -e '^trireme\(\[[0-9]*\]\)*: ' -e '^-*$' -e 'help-opal-shmem-mmap' -e 'help_aggregate' | grep -q . ||
        fail "$name: it is quiet" 'there is noise'
}

# probe MPI: $trireme is built with it.
probe() {
    name="$1: a rank that does not lead dies"
    if start -n 4; then
        kill -9 "$(ranks | grep -v "^$leader\$" | tail -1)"
        await 'the dead vote no more' dead_are_no_voters
        done_after 0 && quiet
    fi
    name="$1: the leader dies"
    start -n 4 && lose_leader && done_after 0 && quiet
    name="$1: three leaders die in a row"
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
}

# From here on $trireme is the one that is built with MPICH. False: there is none.
use_mpich() {
    trireme=$builddir/tests/cluster/trireme_mpich
    [ "$sanitized" != 1 ] || { skip 'MPICH' "this MPI's own leaks are not known"; return 1; }
    [ -x "$trireme" ] && command -v mpiexec.hydra >/dev/null && return
    skip 'MPICH' 'it is not here beside the other MPI (Debian: mpich, libmpich-dev)'
    return 1
}

# hide_mpiruns: $no_mpirun is a PATH with every program but the launchers of MPI.
hide_mpiruns() {
    mkdir "$work/programs"
    for dir in $(echo "$PATH" | tr ':' ' '); do
        cp -sn "$dir"/* "$work/programs" 2>/dev/null
    done
    rm -f "$work"/programs/mpirun* "$work"/programs/mpiexec*
    no_mpirun=$work/programs
}
