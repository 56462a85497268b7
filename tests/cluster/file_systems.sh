#!/bin/sh
# File systems as clusters have them: scratch in memory, locks that are local to each host, and locks of dead hosts.
. "${srcdir:-.}/tests/cluster/lib.sh"
LC_ALL=C
export LC_ALL
# shellcheck source=tests/support/probe.sh
. "$srcdir/tests/support/probe.sh"
own_segments

name='scratch in memory fails as a full disk, and the job resumes on a disk'
# The bound is on the growth of the whole tmpfs, so other tests must not free space in it.
mkdir "$work/memory"
if ! mount -t tmpfs -o size=256m trireme-test "$work/memory" 2>/dev/null ||
    [ "$(stat -f -c %T "$work")" = tmpfs ] || [ "$sanitized" = 1 ]; then
    skip "$name" 'it needs a tmpfs of its own, a disk and no sanitizer'
else
    seq -f '%0200.0f' 200000 >"$work/long" # 40 MB, with 64 MiB of memory
    set -- --executors 1 --compress none --max-attempts 1 wordcount "$work/long" -o "$work/out"
    SLURM_MEM_PER_NODE=64 run_job "$name" '[15]' --scratch "$work/memory" "$@" &&
        { grep -q 'scratch is in memory, and has used the 32 MiB' "$work/err" || { fail "$name" 'it does not say so' && false; }; } &&
        SLURM_MEM_PER_NODE=64 run_job "$name" 0 "$@" &&
        if [ "$(parts "$work/out" | wc -l)" = 200000 ]; then pass "$name"; else fail "$name" 'the result is wrong'; fi
fi

# The first launch runs under another boot id. A copy of its lock file has its contents but not its lock.
echo 00000000-0000-0000-0000-000000000000 >"$work/boot"
cat >"$work/elsewhere" <<ELSEWHERE
#!/bin/sh
exec unshare --mount sh -c 'mount --bind "$work/boot" /proc/sys/kernel/random/boot_id && exec "\$@"' sh "\$@"
ELSEWHERE
chmod +x "$work/elsewhere"
start_elsewhere() {
    on=$work/elsewhere
    start || return
    on=
    cp "$work/out/.trireme/lock" "$work/lock" && mv "$work/lock" "$work/out/.trireme/lock"
}
if ! "$work/elsewhere" true 2>/dev/null; then
    skip 'local locks' 'this user cannot make mount namespaces'
    finish
fi

name='local locks: a second launch is refused where locks are local'
if start_elsewhere; then
    timeout "$JOB_SECONDS" "$trireme" run "$TRM_TEST_PATIENCE" --overwrite wordcount "$work/input" -o "$work/out" 2>"$work/second"
    got=$?
    grep -q 'error: another launch is writing .* local to each host' "$work/second" ||
        fail "$name" "exit status $got: $(cat "$work/second")"
    [ "$(grep -c 'waiting about .* on host ' "$work/second")" = 1 ] || fail "$name" 'it does not say once why it waits'
    done_after 0
fi

name='local locks: a launch that has died elsewhere is resumed'
if [ -n "${TRM_TEST_FULL:-}" ] && start_elsewhere; then
    kill -9 "$job" "$leader"
    wait "$job"
    no_process_left || fail "$name" "$why"
    launch
    done_after 0
fi

# hold_lock stands for a file server that keeps the lock of a dead host.
name='a log that stays locked does not keep a job from resuming'
if start -n 3 && kill -TERM "$job" && ended 4 0; then
    mkfifo "$work/release" "$work/held"
    env -u TRIREME_TEST_ID "$builddir/tests/cluster/hold_lock" "$work/out/.trireme/log/e1.r2/lock" <"$work/release" >"$work/held" &
    exec 3>"$work/release"
    read -r _ <"$work/held"
    launch -n 3 3>&-
    done_after 0
    exec 3>&-
fi

# The second job has the same names for its files.
name='a suspended launch that has lost its lock changes nothing when it wakes'
sums() { find "$work/out" -type f | sort | xargs cksum; }
on=$work/elsewhere
if start; then
    suspended=$(own_processes | cut -d ' ' -f 1)
    # shellcheck disable=SC2086 # numbers, one a word
    kill -STOP $suspended
    timeout "$JOB_SECONDS" "$trireme" run wordcount "$0" -o "$work/out" 2>"$work/second"
    [ $? = 5 ] && [ ! -e "$work/out/.trireme/takeover-1" ] || fail "$name" 'a refused job has taken over'
    timeout "$JOB_SECONDS" "$trireme" run --overwrite --partitions 3 wordcount "$0" -o "$work/out" 2>"$work/second" ||
        fail "$name" "$(cat "$work/second")"
    before=$(sums)
    : >"$gate"
    # shellcheck disable=SC2086
    kill -CONT $suspended
    if ended 5 0 && grep -q 'has taken over' "$work/err" && [ "$(sums)" = "$before" ]; then pass "$name"; else fail "$name" 'it has'; fi
fi
finish
