#!/bin/sh
# A file server whose every sync takes longer than an election timeout: jobs are slow, but finish in their first launch.
# With TRM_TEST_FULL a sync takes five seconds; otherwise all times are a tenth of that.
# shellcheck source=tests/cluster/lib.sh
. "${srcdir:-.}/tests/cluster/lib.sh"
[ "$sanitized" = 0 ] || { echo 'skipped: a sanitizer must be loaded first' && exit 77; }
sync_ms=500 election=100ms
[ -z "${TRM_TEST_FULL:-}" ] || sync_ms=5000 election=1s
seq 100 >"$work/input"

for ranks in 1 3 5; do
    mkdir "$work/$ranks" "$work/scratch/$ranks"
    TMPDIR=$work/scratch/$ranks TRM_HOSTILE_UNDER=$work/$ranks TRM_HOSTILE_SYNC_MS=$sync_ms timeout -k 60 $((120 + sync_ms / 5)) \
        "$trireme" run -n $ranks --executors 1 --relaunch 0 --election-timeout $election wordcount "$work/input" \
        -o "$work/$ranks/out" 2>"$work/$ranks/err" &
    set -- "$@" $!
done
for ranks in 1 3 5; do
    name="$ranks ranks with syncs of $sync_ms ms"
    wait "$1"
    status=$?
    shift
    cp "$work/$ranks/err" "$work/err"
    words=$(parts "$work/$ranks/out" | wc -l)
    if [ $status = 0 ] && [ "$words" = 100 ]; then pass "$name"; else fail "$name" "status $status, $words words"; fi
done
finish
