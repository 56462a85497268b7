#!/bin/sh
# The machine that a job is given: signals that whoever started it ignores, few descriptors, launchers of
# another kind, containers, and a quota of processor time.
. "${srcdir:-.}/tests/cluster/lib.sh"
LC_ALL=C
export LC_ALL

yes 'a line of some words' | head -40 >"$work/input"

# start COMMAND…: `trireme run` of a job in the background, $job, until it waits in the middle; COMMAND, if
# there is any, becomes the launcher.
start() {
    rm -f "$work/gate" "$work/gate.waiting"
    "$@" "$trireme" run -n 1 --split-size 21 --speculate off -p gate="$work/gate" -p after=1 "$kernels/kernel_gate.so" \
        "$work/input" -o "$work/out" >"$work/stdout" 2>"$work/err" &
    job=$!
    await 'the middle of the job' test -e "$work/gate.waiting" || { fail "$title" "$why"; return 1; }
}

ended() { # CODE
    wait "$job"
    got=$?
    [ $got -eq "$1" ] || { fail "$title" "exit status $got, not $1"; return 1; }
}

# --- Signals --------------------------------------------------------------------------------------

title='SIGHUP'
start env && {
    kill -HUP "$job"
    ended 4 && no_process_left && pass "$title"
}
# A shell has SIGINT ignored in what its script leaves in the background, as this job is.
title='nohup, and ^C at the script'
start nohup && {
    kill -HUP "$job" && kill -INT "$job" && : >"$work/gate"
    ended 0 && nothing_left "$title" &&
        if grep -q 'stopping' "$work/err"; then fail "$title" 'it was told to stop'; else pass "$title"; fi
}

# As daemons do that do not want to wait for their children, and what they start inherits it.
title='SIGCHLD that is ignored'
if command -v perl >/dev/null 2>&1; then
    timeout -k 5 "$JOB_SECONDS" perl -e '$SIG{CHLD} = "IGNORE"; exec @ARGV' "$trireme" run -n 1 wordcount "$work/input" \
        -o "$work/childless" >"$work/stdout" 2>"$work/err"
    got=$?
    if [ $got -ne 0 ]; then fail "$title" "exit status $got"
    elif grep -q 'does not exit' "$work/err"; then fail "$title" 'mpirun is waited for that is gone'
    else nothing_left "$title" && pass "$title"; fi
else
    skip "$title" 'there is no perl'
fi

# --- Descriptors ----------------------------------------------------------------------------------

# mpirun's last options come before the program: a rank starts by way of the script.
cat >"$work/few" <<'FEW'
#!/bin/sh
ulimit -Sn 26 && exec "$@"
FEW
chmod +x "$work/few"
title='a soft limit of 26 descriptors'
run_job "$title" 0 -n 2 --mpirun-option "$work/few" wordcount "$work/input" -o "$work/few.out" && nothing_left "$title" && pass "$title"

title='a parameter of Open MPI that the launcher would set, too'
run_job "$title" 0 -n 2 --mpirun-option --mca --mpirun-option pml --mpirun-option ob1,cm wordcount "$work/input" -o "$work/mca.out" && pass "$title"

# --- Launchers that do not match ------------------------------------------------------------------

title='copies of the command, made by srun'
rm -rf "$work/copies" && mkdir "$work/copies"
for number in 0 1 2; do
    {
        SLURM_PROCID=$number SLURM_STEP_NUM_TASKS=3 timeout -k 5 "$JOB_SECONDS" "$trireme" run -n 1 wordcount "$work/input" \
            -o "$work/copied" >"$work/copies/out.$number" 2>"$work/copies/err.$number"
        echo $? >"$work/copies/code.$number"
    } &
done
wait
cat "$work"/copies/err.* >"$work/err"
if [ "$(cat "$work"/copies/code.* | tr '\n' ' ')" != '5 5 5 ' ]; then fail "$title" "statuses $(cat "$work"/copies/code.*)"
elif [ "$(grep -c error "$work/err")" != 1 ] || ! grep -q 'srun has started 3 copies.*--mpi=pmi[x2] .for ' "$work/err"; then fail "$title" 'not one sentence'
elif [ -e "$work/copied" ]; then fail "$title" 'the job was begun'
else nothing_left "$title" && pass "$title"; fi

title='an mpirun of another MPI'
for number in 0 1; do
    PMI_RANK=$number PMI_SIZE=2 timeout -k 5 "$JOB_SECONDS" "$trireme" run wordcount "$work/input" -o "$work/alien" \
        >"$work/copies/out.$number" 2>"$work/copies/err.$number"
    echo $? >"$work/copies/code.$number"
done
cat "$work"/copies/err.[01] >"$work/err"
if [ "$(cat "$work"/copies/code.[01] | tr '\n' ' ')" != '5 5 ' ]; then fail "$title" "statuses $(cat "$work"/copies/code.[01])"
elif [ "$(grep -c 'error: ' "$work/err")" != 1 ] || ! grep -q 'has started 2 processes' "$work/err"; then fail "$title" 'not one sentence'
elif [ -e "$work/alien" ]; then fail "$title" 'the job was begun'
else nothing_left "$title" && pass "$title"; fi

# An MPI with a prefix of its own, whose module is not loaded. Its mpirun only leaves a mark.
title='the mpirun beside the library'
mkdir -p "$work/mpi/lib" "$work/mpi/bin"
ln -s "$(ldd "$builddir/.libs/libtrireme.so" | awk '$1 ~ /^libmpi(ch)?\.so/ { print $3 }')" "$work/mpi/lib"
printf '#!/bin/sh\n[ "$1" = --version ] || : >"$0.started"\n' >"$work/mpi/bin/mpirun"
chmod +x "$work/mpi/bin/mpirun"
timeout -k 5 "$JOB_SECONDS" env PATH="$work" LD_LIBRARY_PATH="$work/mpi/lib${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}" \
    "$trireme" run -n 2 wordcount "$work/input" -o "$work/beside" 2>"$work/err"
[ -e "$work/mpi/bin/mpirun.started" ] && pass "$title" || fail "$title" 'it was not started'

# --- Containers -----------------------------------------------------------------------------------

# Each rank has process numbers of its own, and the name of the host: none takes the others for dead.
cat >"$work/contained" <<'CONTAINED'
#!/bin/sh
exec unshare --pid --fork --kill-child --mount-proc sh -c \
    'echo $((100 + 100 * OMPI_COMM_WORLD_RANK)) >/proc/sys/kernel/ns_last_pid; "$@" & wait $!' sh "$@"
CONTAINED
chmod +x "$work/contained"
title='containers of one name'
if unshare --pid --fork --mount-proc true 2>/dev/null; then
    OMPI_MCA_btl=self,tcp OMPI_MCA_btl_tcp_if_include=lo run_job "$title" 0 -n 3 --mpirun-option "$work/contained" wordcount "$work/input" -o "$work/contained.out" &&
        if grep -q 'is gone' "$work/err"; then fail "$title" 'living ranks are taken for dead'
        else nothing_left "$title" && pass "$title"; fi
else
    skip "$title" 'no containers can be made here'
fi

# --- Processors -----------------------------------------------------------------------------------

title='a quota of processor time'
quota=/sys/fs/cgroup/cpu/trireme-$$
if mkdir "$quota" 2>/dev/null && echo 100000 2>/dev/null >"$quota/cpu.cfs_quota_us"; then
    cat >"$work/within" <<WITHIN
#!/bin/sh
echo \$\$ >"$quota/cgroup.procs" && exec "\$@"
WITHIN
    chmod +x "$work/within"
    unset HWLOC_COMPONENTS
    HWLOC_SYNTHETIC='core:8 pu:1' HWLOC_THISSYSTEM=0 timeout -k 5 "$JOB_SECONDS" "$work/within" "$trireme" run -q -n 1 \
        --report-bindings wordcount "$work/input" -o "$work/bound" >"$work/stdout" 2>"$work/err"
    got=$?
    if [ $got -ne 0 ]; then fail "$title" "exit status $got"
    elif ! grep -q '1 of 8 cores, 1 executor with' "$work/err"; then fail "$title" 'there are more executors'
    else nothing_left "$title" && pass "$title"; fi
    no_process_left
    rmdir "$quota"
else
    skip "$title" 'no cgroup can be made here'
fi

finish
