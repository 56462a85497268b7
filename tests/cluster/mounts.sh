#!/bin/sh
# A mount is bad from the start on the host of rank 0, which prepares the job, or on another host.
# Needs root and `ip`.
. "${srcdir:-.}/tests/cluster/lib.sh"
default_timeouts # a rank whose files hang falls silent
if [ "$sanitized" = 1 ]; then
    echo "skipped: a sanitizer wants to be preloaded first"
    exit 77
fi
needs_namespaces
# shellcheck source=tests/support/hosts.sh
. "$srcdir/tests/support/hosts.sh"
hosts_start 2>"$work/err" || { echo "skipped: $(head -1 "$work/err")"; exit 77; }
export TRM_HOSTILE_HANG="$work/hang"
yes 'a b c' | head -400 >"$work/input"
printf '%s\t400\n' a b c >"$work/want"

# bad WHO PATH CODE ARGUMENT…: the job ends with CODE. Now and then Open MPI's daemons do not find each other, which
# costs a relaunch.
bad() {
    rm -rf "$work/out"
    echo "$1 $2" >"$work/hang"
    code=$3
    shift 3
    # shellcheck disable=SC2086
    (on_first_host timeout -k 60 "$JOB_SECONDS" "$trireme" run $all_hosts --relaunch 4 --executors 1 --io-timeout 10s \
        --split-size 120 --partitions 3 "$@" wordcount "$work/input" -o "$work/out" </dev/null 2>"$work/err")
    got=$?
    [ $got = "$code" ] || { fail "$name" "exit status $got, not $code"; return 1; }
    no_process_left || { fail "$name" "$why"; return 1; }
}
says() { # COUNT PATTERN
    [ "$(grep -Ec "$2" "$work/err")" = "$1" ] || { fail "$name" "does not say $1 times: $2"; return 1; }
}
handed_over() { says "${1:-1}" 'rank 0 cannot prepare the job, so rank 2 on another host will try'; }
is_right() {
    parts "$work/out" | sort | cmp -s - "$work/want" || { fail "$name" 'the result is wrong'; return 1; }
    says 0 'error: ' && pass "$name"
}

name='the input hangs on the first host'
bad @host1 "$work/input" 0 && handed_over && is_right

name='the input hangs on all hosts'
bad '*' "$work/input" 5 && handed_over && says 1 'error: .*has not answered for 10 s' && pass "$name"

export TRM_HOSTILE_STALE=1
name='the input is stale on the first host'
bad @host1 "$work/input" 0 && handed_over && says 1 "warning: input .*cannot be read: Stale" && is_right

name='the output is stale on the first host, and one rank votes'
bad @host1 "$work/out" 0 --voters 1 && handed_over && is_right

name='the input is stale on all hosts'
bad '*' "$work/input" 5 && handed_over && says 1 'error: .*Stale' &&
    if [ -e "$work/out" ]; then fail "$name" 'the output directory was made'; else pass "$name"; fi

name='the output is not mounted on the second host'
mkdir "$work/mount"
cp "$work/in-place-of-ssh" "$work/ssh"
sed -i "s|hostname host\$host;|& [ \$host != 2 ] \|\| mount --bind $work/below $work/mount;|" "$work/in-place-of-ssh"
mkdir "$work/below"
: >"$work/hang"
# shellcheck disable=SC2086
(on_first_host timeout -k 60 "$JOB_SECONDS" "$trireme" run $all_hosts --executors 1 --split-size 120 --max-attempts 1 \
    wordcount "$work/input" -o "$work/mount/out" </dev/null 2>"$work/err") || fail "$name" "exit status $?"
mv "$work/ssh" "$work/in-place-of-ssh"
rm -rf "$work/out" && mv "$work/mount/out" "$work/out"
if rmdir "$work/below"; then
    says 2 'does not exist on this host, .* is its file system mounted' && is_right
else
    fail "$name" 'files were made under the mount point'
fi

name='no relaunch is allowed'
bad @host1 "$work/input" 5 --relaunch 0 && handed_over 0 && says 1 'error: .*Stale' && pass "$name"

finish
