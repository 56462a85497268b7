#!/bin/sh
# The cluster profile (tests/support/on_cluster.sh) is what it claims to be. Otherwise the matrix would pass too easily.
# shellcheck source=tests/cluster/lib.sh
. "${srcdir:-.}/tests/cluster/lib.sh"
needs_namespaces
on_cluster=$srcdir/tests/support/on_cluster.sh
export CLUSTER_SCRATCH="$work/local"

# prints NAME LINES COMMAND…: in any order.
prints() {
    name=$1 want=$2
    shift 2
    got=$(timeout "$JOB_SECONDS" "$on_cluster" "$@" </dev/null 2>"$work/err" | sort | xargs)
    if [ "$got" = "$want" ]; then pass "$name"; else fail "$name" "'$got', not '$want'"; fi
}

prints 'each of four hosts sees only its own scratch' 'host1 host2 host3 host4' \
    "$mpirun" -n 4 sh -c 'touch "$TMPDIR/$(hostname)" && ls "$TMPDIR"'
prints 'the next allocation has empty scratch, and 1 GB per core' '1024 1024 1024 1024' \
    "$mpirun" --bind-to none -n 4 sh -c 'ls "$TMPDIR"; echo $(($(grep MemAvailable /proc/meminfo | tr -cd 0-9) / 1024 / $(nproc)))'
prints 'a lost host refuses logins' 'host1 host3' \
    sh -c '"$0" --lose 2; for h in 1 2 3; do "$OMPI_MCA_plm_rsh_agent" 10.77.0.$h hostname; done' "$on_cluster"
finish
