#!/bin/sh
# two_hosts.sh COMMAND…: runs a benchmark while two hosts with an unlimited link exist, if they can be made.
# It gets their list for --host in BENCH_HOSTS, and in BENCH_ON_FIRST a program that runs its arguments on the first.
set -u
builddir=$BENCH_BUILD
# shellcheck source=tests/bench/shuffle_hosts.sh
. "$(dirname "$0")/shuffle_hosts.sh"
if hosts_start 2 0 2>"$work/err"; then
    export BENCH_HOSTS="$list" BENCH_ON_FIRST="$work/on-first"
fi
"$@"
