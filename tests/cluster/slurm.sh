#!/bin/sh
# A real Slurm of two hosts: the batch script that `trireme sbatch` makes, which is queued again in the middle and
# goes on, and is ended by scancel; shells of srun and salloc, in which `trireme run` is a launcher; ranks that srun
# starts, and copies that are none; ranks and leaders that die in an allocation; and slurm_launchers.sh.
srcdir=${srcdir:-.}
builddir=${builddir:-.}
# shellcheck source=tests/support/slurm.sh
. "$srcdir/tests/support/slurm.sh"
slurm_isolate "$0" "$(cd "$builddir" && pwd)/slurm-packages"
# shellcheck source=tests/cluster/lib.sh
. "$srcdir/tests/cluster/lib.sh"
LC_ALL=C
SHELL=/bin/sh # What salloc starts; nobody has logged in where the tests run.
export LC_ALL SHELL
slurm_start "$work/slurm" || { fail 'a Slurm of two hosts' "$why"; finish; }
# shellcheck source=tests/support/probe.sh
. "$srcdir/tests/support/probe.sh"
slurm="Slurm $(sinfo --version | sed 's/.* //')"
started_by="trireme run in $slurm"

cd "$work" || exit 1
input="it's \$(touch oops) \"x\" & 50%"
yes 'a line of some words' | head -40 >"$input"
printf 'a\t40\nline\t40\nof\t40\nsome\t40\nwords\t40\n' >want

until_true() {
    for _ in $(seq $((JOB_SECONDS * 10))); do
        "$@" && return 0
        sleep 0.1
    done
    why="never: $*"
    return 1
}

# is_right NAME CODE RANKS: the job has ended with CODE, with the right result, and had so many ranks.
is_right() {
    [ "$2" = 0 ] || { fail "$1" "exit status $2"; return 1; }
    parts out | sort | cmp -s - want || { fail "$1" 'another result'; return 1; }
    ranks=$(sed -n 's/.*"event":"launch".*"ranks":\([0-9]*\).*/\1/p' "$event_record" | tail -n 1)
    [ "$ranks" = "$3" ] || { fail "$1" "$ranks ranks, not $3"; return 1; }
    nothing_left "$1" && tried "$1"
}

# ---- Batch ------------------------------------------------------------------------------------------------------

gated() { # ARGUMENT…
    rm -rf out gate gate.waiting
    "$trireme" sbatch "$@" -N 2 -t 1 --split-size 21 --partitions 3 --speculate off --executors 1 -p gate="$work/gate" -p after=20 \
        "$kernels/kernel_gate.so" "$input" -o out
}
state() { scontrol -o show job "$id" | sed -n 's/.*JobState=\([A-Z]*\).*/\1/p'; }
is_state() { [ "$(state)" = "$1" ]; }
is_over() { ! grep -qs 'slurmstep[d]: ' /proc/[0-9]*/cmdline; }
batch_says() { cat ./*-"$id".out >err 2>&1; }

title='a batch job is queued again before its limit, a minute, and goes on'
gated >script 2>err
id=$(sbatch --parsable script 2>>err)
if until_true test -e gate.waiting && until_true is_state PENDING && until_true is_over; then
    scontrol update JobId="$id" StartTime=now+2 # not after two minutes; the hosts refuse it in the same second
    before=$(events task)
    : >gate
    until_true is_state COMPLETED
    batch_says
    is_right "$title" "$(state | sed 's/COMPLETED/0/')" 2
    [ "$(events launch)" = 2 ] || fail "$title" "$(events launch) launches"
    [ "$(events task)" -le $((before + 25)) ] || fail "$title" 'finished tasks were run again'
else
    batch_says
    fail "$title" "$why"
fi

# If Slurm kills the ranks before they record the stop, the job counts as running until its status file is old.
is_resumable() {
    "$trireme" status out >status
    [ $? = 4 ]
}
title='scancel ends a batch job'
id=$(gated --submit 2>err | sed -n 's/^Submitted batch job //p')
if until_true test -e gate.waiting && scancel "$id" && until_true is_state CANCELLED; then
    batch_says
    if ! scontrol -o show job "$id" | grep -q 'Restarts=0'; then fail "$title" 'it was queued again'
    elif ! no_process_left; then fail "$title" "$why"
    elif ! until_true is_resumable; then fail "$title" 'it does not go on'
    else tried "$title"; fi
else
    batch_says
    fail "$title" "$why"
fi

# The first command asks Slurm in its rank, the second in its launcher.
title='a batch job does not take the memory limit of the allocation that has submitted it'
cat >script <<SCRIPT
#!/bin/sh
#SBATCH --exclusive --mem=0
set -- run --report-bindings --executors 1 --overwrite wordcount want -o out
"$mpirun" -n 1 "$trireme" "\$@" && "$trireme" "\$@" -n 1
SCRIPT
id=$(salloc -Q -n 1 --mem=100 sbatch --parsable script 2>err)
until_true is_state COMPLETED
batch_says
if [ "$(grep -c '1 executor with [0-9]\{3,\} MiB' err)" = 2 ]; then tried "$title"; else fail "$title" 'it does'; fi

# ---- Shells -----------------------------------------------------------------------------------------------------

# A script that a person starts in a shell: NAME, then the arguments of `trireme run`.
cat >job <<JOB
#!/bin/sh
name=\$1
shift
rm -rf "$work/out"
timeout -k 5 60 "\$trireme" run --executors 1 "\$@" wordcount "$work/$(printf %s "$input" | sed 's/[$"]/\\&/g')" -o "$work/out" >stdout 2>"$work/\$name.err" </dev/null
echo \$? >"$work/\$name.code"
cp -r "$work/out" "$work/\$name.out"
JOB
chmod +x job
export trireme

# typed COMMAND: what comes on standard input is typed into the shell that COMMAND gives.
typed() { timeout -k 5 "$JOB_SECONDS" script -qec "$1" /dev/null >terminal 2>&1; }
shell_ended() { # NAME RANKS TITLE
    cp "$1.err" err 2>/dev/null || cp terminal err
    rm -rf out
    cp -r "$1.out" out 2>/dev/null
    is_right "$3" "$(cat "$1.code" 2>/dev/null || echo none)" "$2"
}

typed 'srun -n 1 -c 2 --pty bash --norc --noediting' <<'TYPED'
./job one -n 2
./job again
exit
TYPED
shell_ended one 2 'srun --pty bash: two ranks'
shell_ended again 1 'srun --pty bash: a second job'

typed 'srun -N 2 -n 2 --pty bash --norc --noediting' <<'TYPED'
./job two
exit
TYPED
shell_ended two 2 'srun -N 2 -n 2 --pty bash: a rank on each host'

typed 'salloc -N 2 -n 2' <<'TYPED'
./job salloc
exit
TYPED
shell_ended salloc 2 'salloc, with a shell on the first host'

salloc -N 2 -n 2 ./job command >terminal 2>&1
shell_ended command 2 'salloc with a command'

# ---- With each MPI ----------------------------------------------------------------------------------------------

by_srun() { # PLUGIN
    rm -rf out
    timeout -k 5 60 srun --mpi="$1" -N 2 -n 2 "$trireme" run --executors 1 wordcount "$input" -o out >stdout 2>err
    got=$?
}

srun_refused() { # PLUGIN RIGHT-PLUGIN
    title="srun --mpi=$1 is refused in one sentence"
    by_srun "$1"
    if [ $got != 5 ]; then fail "$title" "exit status $got"
    elif [ "$(grep -c '^trireme.*error: ' err)" != 1 ] || ! grep -q -- "--mpi=$2" err; then fail "$title" 'it is not'
    elif [ -e out ]; then fail "$title" 'the job was begun'
    else nothing_left "$title" && tried "$title"; fi
}

leader_dies_under_srun() {
    name='srun --mpi=pmi2: the leader dies' on='srun --mpi=pmi2 -N 2 --ntasks-per-node 2'
    start --voters 3 && lose_leader && done_after 0
    on=
}

# The second process gets its copy of the input only after the first has written the result.
input_comes_late() { # PLUGIN
    title="srun --mpi=$1: no input is left unread"
    rm -f result taken
    cat >late <<'LATE'
if [ "$SLURM_PROCID" = 0 ]; then
    echo a | "$@" >result
else
    { until [ -s result ]; do sleep 0.1; done; seq 100000 && : >taken; } | "$@"
fi
LATE
    timeout -k 5 60 srun --mpi="$1" -N 2 -n 2 sh late "$trireme" run --executors 1 --map cat - -o - </dev/null 2>err
    if [ -e taken ]; then pass "$title"; else fail "$title" 'some is'; fi
}

all_of() { # MPI PLUGIN WRONG-PLUGIN
    started_by="trireme run in $slurm"
    for plugin in "$2" ${TRM_TEST_FULL:+none "$3"}; do
        typed "srun --mpi=$plugin -N 2 -n 4 --pty bash --norc --noediting" <<TYPED
./job $2-$plugin -n 3
exit
TYPED
        shell_ended "$2-$plugin" 3 "srun --mpi=$plugin -N 2 -n 4 --pty bash: three ranks"
    done

    on='salloc --quiet -N 2 --ntasks-per-node 2'
    [ -z "${TRM_TEST_FULL:-}" ] || probe "$1"

    started_by="srun of $slurm"
    title="srun --mpi=$2 starts the ranks"
    by_srun "$2"
    is_right "$title" $got 2
    [ "$(grep -c 'srun may end the job when a rank dies' err)" = "$(echo "$2" | grep -c pmix)" ] ||
        fail "$title" 'it is wrong about whether a rank may die'
    title="srun --mpi=$2: pipes"
    lines=$(seq 500000 | timeout -k 5 60 srun --mpi="$2" -N 2 -n 2 "$trireme" run --executors 1 --map cat - -o - 2>err | wc -l)
    if [ "$lines" = 500000 ]; then tried "$title"; else fail "$title" "$lines lines"; fi
    input_comes_late "$2"
    [ "$2" != pmi2 ] || leader_dies_under_srun
    srun_refused none "$2"
    srun_refused "$3" "$2"
}

case $("$trireme" version) in *'Open MPI'*) all_of 'Open MPI' pmix pmi2 ;; esac
use_mpich && all_of MPICH pmi2 pmix

# shellcheck source=tests/cluster/slurm_launchers.sh
. "$srcdir/tests/cluster/slurm_launchers.sh"

[ ! -e oops ] || fail 'names of files' 'a shell has read one'
finish
