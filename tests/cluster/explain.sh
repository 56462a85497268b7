#!/bin/sh
# Real jobs, each slow or failing in its own way: `trireme explain` and `trireme report` both name the cause. Most are slow
# because something sleeps, so the cause stays the same on a busy machine.
# shellcheck source=tests/cluster/lib.sh
. "${srcdir:-.}/tests/cluster/lib.sh"
# shellcheck source=tests/support/hosts.sh
. "$srcdir/tests/support/hosts.sh"
slow=$kernels/kernel_slow.so
plain_file_system # each job is slow for one reason only
own_segments

job() { # NAME CODE ARGUMENT…
    rm -rf "$work/out"
    run_job "$@" -q -o "$work/out"
}
# hostile_job DIRECTORY MS MB_S NAME CODE ARGUMENT…
hostile_job() {
    export LD_PRELOAD="$hostile_fs" TRM_HOSTILE_UNDER="$1" TRM_HOSTILE_MS="$2" TRM_HOSTILE_MB_S="$3" TRM_HOSTILE_CALLS=open,stat
    shift 3
    job "$@"
    ended=$?
    plain_file_system
    return $ended
}
# explained TEXT…: of the job $name in $work/out
explained() {
    "$trireme" explain "$work/out" >"$work/said" 2>"$work/err" && "$trireme" report "$work/out" -o "$work/page.html" 2>"$work/err" ||
        { fail "$name" "exit status $?"; return 1; }
    sed 's/^/    /' "$work/said"
    for text; do
        tr -s '\n ' ' ' <"$work/said" | grep -qF -- "$text" || { fail "$name" "explain does not say '$text'"; return 1; }
        grep -a 'id="data"' "$work/page.html" | grep -qF -- "$text" || { fail "$name" "the page does not say '$text'"; return 1; }
    done
    pass "$name"
}

awk 'BEGIN { for (i = 0; i < 2000; i++) print "k" i % 50, i }' >"$work/lines"
"$trireme" gen records --bytes 30M -o "$work/records" || exit 1

# ---- Jobs that fail ----

printf 'one\ntwo\nbad\n' >"$work/a file"
job 'a bad record' 1 -n 1 --max-attempts 1 "$slow" "$work/a file" &&
    explained 'failed after' 'byte 8' "trireme test KERNEL '$work/a file'" 'trireme logs --task 0' '--skip-bad-records'
name='its message cannot steer the terminal'
for command in explain logs status; do "$trireme" $command "$work/out"; done >"$work/said"
LC_ALL=C grep -q "$(printf '[\033\233\377]')" "$work/said" && fail "$name" "$(cat -v "$work/said")" || pass "$name"
job 'a record that is skipped' 0 -n 1 --skip-bad-records "$slow" "$work/a file" && explained 'skipped 1 bad record'
job 'a command that fails' 1 -n 1 --max-attempts 1 --map false "$work/a file" &&
    explained "trireme test --map COMMAND '$work/a file'" 'If a bad record is the cause'

printf 'one\nloop\n' >"$work/loop"
job 'a kernel that loops' 1 -n 1 --max-attempts 1 --task-timeout 1s "$slow" "$work/loop" &&
    explained '--task-timeout of 1 s' "$work/loop" '--skip-bad-records'

mkdir "$work/small"
if mount -t tmpfs -o size=1m trireme-test "$work/small" 2>/dev/null; then
    job 'a full scratch' '[15]' -n 2 --executors 1 --memory 20M --max-attempts 1 --scratch "$work/small" \
        terasort "$work/records" &&
        explained "$work/small" '--scratch DIR'
else
    skip 'a full scratch' 'no tmpfs can be mounted'
fi

name='a command of each fails'
rm -rf "$work/out"
"$trireme" each 'test {} = 1' -q -n 1 -o "$work/out" ::: 1 2 2>"$work/err"
explained '1 of the commands failed'

# ---- Jobs that are slow ----

awk 'BEGIN { for (i = 0; i < 5000; i++) print (i % 10 ? "the" : "k" i % 70), i }' >"$work/skewed"
job 'a skewed key' 0 -n 1 --executors 2 --partitions 4 -p value_us=400 "$slow" "$work/skewed" &&
    explained "key 'the' has 4500 of" '`.fold`'

job 'too few partitions' 0 -n 1 --executors 4 --partitions 1 -p value_us=600 "$slow" "$work/lines" &&
    explained 'only 1 reduce task' '--partitions 4'

# A slow level, so that it costs more than a fast disk can give back.
job 'compression that does not pay' 0 -n 1 --executors 1 --scratch "$segments" --compress zlib:9 terasort "$work/records" &&
    explained 'Compression does not pay' '--compress zlib'

if [ "$sanitized" = 1 ]; then
    skip 'slow disks and hosts, memory, crashes' 'a sanitizer must be loaded first, and handles memory and crashes itself'
    finish
fi

echo big >"$work/big"
job 'too little memory for the kernel' 1 -n 1 --executors 1 --max-attempts 1 --memory 32M "$slow" "$work/big" && explained '--memory SIZE'

mkdir "$work/disk" "$work/files"
head -c 80000000 /dev/urandom >"$work/records" # compression cannot make up for the disk
hostile_job "$work/disk" 0 60 'a slow scratch' 0 -n 1 --executors 1 --scratch "$work/disk" --memory 32M \
    terasort "$work/records" &&
    explained "scratch directory, '$work/disk', is slow" '--scratch DIR'

hostile_job "$work/disk" 0 60 'too little memory to sort' 0 -n 1 --executors 1 --scratch "$work/disk" --memory 20M \
    --split-size 128M terasort "$work/records" && explained 'too little memory' '--memory SIZE'

split -l 3 -a 4 "$work/lines" "$work/files/"
hostile_job "$work/files" 5 0 'too many small files' 0 -n 2 --executors 1 wordcount "$work/files" &&
    explained 'The input is 667 files of' '`cat`'

# The disk of the third host writes 1 MB/s.
name='one slow host'
if [ "$(id -u)" = 0 ] && hosts_start 2>/dev/null; then
    sed -i "/^exec /i [ \$host != 3 ] || export LD_PRELOAD='$hostile_fs' TRM_HOSTILE_UNDER='$work/disk' TRM_HOSTILE_MS=0 TRM_HOSTILE_MB_S=1" "$work/in-place-of-ssh"
    awk 'BEGIN { for (i = 0; i < 36000; i++) printf "k%d %0990d\n", i, i }' >"$work/long"
    rm -rf "$work/out"
    if (on_first_host timeout -k 60 "$JOB_SECONDS" "$trireme" run -q -n 3 --host 10.77.0.1,10.77.0.2,10.77.0.3 --executors 1 --split-size 1M \
        --partitions 2 --compress none --scratch "$work/disk" -p map_ms=250 "$slow" "$work/long" -o "$work/out") 2>"$work/err"; then
        explained 'on host host3 is slow' '`--host`'
    else
        fail "$name" "exit status $?"
    fi
else
    skip "$name" 'hosts are made of network namespaces, which needs root'
fi

# ---- Trireme itself crashes ----

name='a rank crashes'
rm -rf "$work/out"
# shellcheck disable=SC3045
ulimit -c 0
"$trireme" run -q -n 3 --executors 1 -p gate="$work/gate" "$kernels/kernel_gate.so" "$work/lines" -o "$work/out" 2>"$work/crashed" &
job=$!
old=
await 'the job is at its gate' test -e "$work/gate.waiting" && await 'somebody leads' has_other_leader && kill -SEGV "$pid" || fail "$name" "$why"
: >"$work/gate"
wait $job || fail "$name" "exit status $?"
report=$work/out/.trireme/trireme.crash-$(uname -n)-$pid
sed 's/^/    /' "$report"
for text in '^version  *[0-9]' '^MPI ' '^libraries ' '^command .*--executors 1' 'libtrireme.*0x'; do
    grep -q "$text" "$report" || fail "$name" "the report has no '$text'"
done
grep -qF "$report" "$work/crashed" || fail "$name" "the job does not name the report: $(cat "$work/crashed")"
explained 'crashed on' 'signal 11' "sent by process $$" 'came from outside' "$report"

name="a crash of the user's program is not Trireme's"
CRASH_AT_EXIT=1 "$builddir/tests/kernels/own_program" -q -n 1 "$work/lines" -o "$work/own" 2>"$work/err"
[ $? = 134 ] && ! grep -q crashed "$work/err" && pass "$name" || fail "$name" 'it is, or there was none'

finish
