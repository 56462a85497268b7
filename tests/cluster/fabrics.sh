#!/bin/sh
# MPICH 5 over libfabric, and Intel MPI, on three hosts: a death on one is survived in the same launch. Both run the
# program that was built with Debian's MPICH, whose ABI they share. TRM_TEST_SEEDS sets the deaths for each.
# shellcheck source=tests/cluster/lib.sh
. "${srcdir:-.}/tests/cluster/lib.sh"
default_timeouts # it waits for stuck calls
needs_namespaces
# shellcheck source=tests/support/probe.sh
. "$srcdir/tests/support/probe.sh"
# shellcheck source=tests/support/hosts.sh
. "$srcdir/tests/support/hosts.sh"
# shellcheck source=tests/support/conda_mpi.sh
. "$srcdir/tests/support/conda_mpi.sh"
use_mpich || finish
hosts_start || exit 99
plain_file_system
deaths=2
[ -z "${TRM_TEST_FULL:-}" ] || deaths=10
hosts=10.77.0.1,10.77.0.2,10.77.0.3

use_mpi() {
    prefix=$builddir/mpis/$1
    conda_mpi "$1" "$prefix" || { skip "$1" 'it needs micromamba and conda-forge' && return 1; }
    mkdir "$work/$1"
    ln -s "$prefix/lib/libmpi.so.12" "$work/$1/libmpich.so.12"
    with_mpi="on_first_host env PATH=$prefix/bin:$PATH LD_LIBRARY_PATH=$work/$1:$prefix/lib"
}

held() {
    if grep -q "chosen by $title" "$work/out/.trireme/status.json"; then pass "$name"; else fail "$name" 'another MPI has run'; fi
}

lose_worker() {
    kill -9 "$(ranks | grep -vx "$leader" | tail -n 1)"
    await 'the rank is lost' grep -qs rank_lost "$event_record" || { fail "$name" "$why" && false; }
}

# survives MPI OPTION…: four deaths in a row have each victim under each launcher.
survives() {
    title=$1
    shift
    for death in $(seq "${TRM_TEST_SEEDS:-$deaths}"); do
        victim=leader on=$with_mpi placement='--host 10.77.0.1:1,10.77.0.2:1,10.77.0.3:1' started_by='trireme run'
        [ $((death % 2)) = 1 ] || victim=worker
        [ $((death / 2 % 2)) = 1 ] || on="$with_mpi mpirun -hosts $hosts -ppn 1 -n 3" placement='' started_by=mpirun
        name="$title: a $victim dies under $started_by"
        # shellcheck disable=SC2086
        start $placement "$@" && lose_$victim && done_after 0
    done
}

if use_mpi mpich5; then
    with_mpi="$with_mpi MPIR_CVAR_CH4_NETMOD=ofi FI_PROVIDER=tcp"
    survives 'MPICH 5'
fi

# Each host gets a subnet of its own, as behind routers.
divide_subnet() {
    for h in $host_numbers; do
        ip -n "$(host_name "$h")" addr del "10.77.0.$h/24" dev eth0 && ip -n "$(host_name "$h")" addr add "10.77.0.$h/32" dev eth0 &&
            ip -n "$(host_name "$h")" route add 10.77.0.0/24 dev eth0 || exit 99
    done
}

if use_mpi intel; then
    divide_subnet
    with_mpi="$with_mpi I_MPI_ROOT=$prefix FI_PROVIDER_PATH=$prefix/lib I_MPI_HYDRA_IFACE=eth0"
    with_mpi="$with_mpi I_MPI_HYDRA_BOOTSTRAP=rsh I_MPI_HYDRA_BOOTSTRAP_EXEC=$work/in-place-of-ssh"
    survives Intel --network tcp

    printf '10.77.0.1 slots=3\n10.77.0.2 slots=2\n' >"$work/hostfile"
    for placement in --host=10.77.0.1:3,10.77.0.2:2 --hostfile="$work/hostfile"; do
        name="Intel: the slots of ${placement%%=*} are followed" on=$with_mpi
        start "$placement" && done_after 0 || continue
        [ "$(grep -o '"host":"host[12]"' "$work/out/.trireme/status.json" | tr -dc 12)" = 11122 ] || fail "$name" 'they are not'
    done

    name="Intel: a launch that Trireme's settings keep from starting is repeated without them" on="$with_mpi PSM3_ALLOW_ROUTERS=0"
    start --host $hosts && done_after 1 &&
        { grep -q 'Trireme had set FI_PROVIDER=psm3 .*--network fast' "$work/err" || fail "$name" 'they are not named'; }
    name="Intel: they are also named under mpirun" on="$on mpirun -hosts $hosts -ppn 1 -n 3"
    launch --overwrite
    wait "$job"
    if grep -q 'Trireme had set FI_PROVIDER=psm3' "$work/err"; then pass "$name"; else fail "$name" 'they are not'; fi
fi
finish
