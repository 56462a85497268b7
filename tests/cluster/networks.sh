#!/bin/sh
# Deaths over Open MPI's other transports, UCX and libfabric, on the loopback device: each is survived or costs one
# relaunch, and the command says which. TRM_TEST_FULL adds the cases that rarely fail.
. "${srcdir:-.}/tests/cluster/lib.sh"
default_timeouts # it waits for stuck calls
LC_ALL=C
export LC_ALL
# shellcheck source=tests/support/probe.sh
. "$srcdir/tests/support/probe.sh"

case $("$trireme" version) in
*'Open MPI 4'*) version=4 ;;
*'Open MPI'*) version=5 ;;
*) echo 'skipped: these settings are for Open MPI' && exit 77 ;;
esac
[ "$sanitized" = 0 ] || { echo 'skipped: UCX and libfabric replace the allocator, as a sanitizer does' && exit 77; }
export UCX_NET_DEVICES=lo UCX_TLS=tcp,self FI_TCP_IFACE=lo FI_PROVIDER='tcp,ofi_rxm' OMPI_MCA_btl_tcp_if_include=lo

# over TRANSPORT: what follows uses it. False if it is not installed.
over() {
    case $1 in
    ucx)
        component='pml: ucx' transport=ucx
        on='env OMPI_MCA_pml=ucx OMPI_MCA_btl=self OMPI_MCA_pml_ucx_tls=any OMPI_MCA_pml_ucx_devices=any'
        ;;
    libfabric)
        component='mtl: ofi' transport='cm (ofi)'
        on='env OMPI_MCA_pml=cm OMPI_MCA_mtl=ofi OMPI_MCA_btl=self OMPI_MCA_opal_common_ofi_provider_include=tcp;ofi_rxm'
        ;;
    esac
    grep -q "MCA $component " "$work/components" || { skip "$1" 'this Open MPI lacks it' && return 1; }
}
ompi_info >"$work/components" 2>&1

# Ranks learn of a death on their own host at once, and stop sending. So each rank claims a host of its own.
cat >"$work/apart" <<'APART'
#!/bin/sh
export OMPI_COMM_WORLD_LOCAL_RANK=0 OMPI_COMM_WORLD_LOCAL_SIZE=1
TRIREME_HOST=host$OMPI_COMM_WORLD_RANK exec "$@"
APART
chmod +x "$work/apart"
own_segments

uses() { # TRANSPORT
    "$trireme" status "$work/out" | grep -qF "  transport $1" || { fail "$name" "the transport is not $1" && return 1; }
}
says() { grep -Eq "$1" "$work/err" || { fail "$name" "does not say: $1" && return 1; }; }
together() { start -n "$@" && uses "$transport"; }
apart() { together "$1" --mpirun-option "$work/apart"; }
is_relaunched() { grep -q 'relaunching' "$work/err"; }
has_noticed() { is_relaunched || dead_are_no_voters; }
lose_follower() {
    kill -9 "$(ranks | grep -v "^$leader\$" | tail -1)"
    await 'the death is noticed' has_noticed || { fail "$name" "$why" && return 1; }
}
lose_leaders() { lose_leader && lose_leader && lose_leader; }

# ends_after RELAUNCHES (a pattern)
ends_after() {
    done_after "$1" && quiet || return
    if [ "$again" = 0 ]; then
        says 'rank [0-9] .*(its tasks are reassigned|continues without it)' && uses "$transport"
    else
        says 'has been stuck' && says 'relaunching over TCP' && uses 'ob1 (sm, tcp)'
    fi
}

# deaths NETWORK PLACEMENT RELAUNCHES
deaths() {
    name="$1: $1, ranks $2: the leader dies"
    $2 4 && lose_leader && ends_after "$3"
    name="$1: $1, ranks $2: a rank that does not lead dies"
    $2 4 && lose_follower && ends_after "$3"
    name="$1: $1, ranks $2: three leaders die in a row"
    $2 5 && lose_leaders && ends_after "$3"
}

if over libfabric; then
    name='libfabric: a death freezes libfabric, and the job goes on over TCP'
    apart 3 && lose_leader && ends_after 1 &&
        { grep -qF '"transport":"ob1 (sm, tcp)"' "$work/out/.trireme/report.html" || fail "$name" 'the report does not name it'; }
fi
if over ucx; then
    name='ucx: the job survives its leader over UCX'
    together 3 && lose_leader && ends_after 0
fi
on=

name='a setting that MPI refuses is named'
echo 'pml = nonsense' >"$work/site.conf"
OMPI_MCA_mca_base_param_files=$work/site.conf run_job "$name" 5 -n 1 --network fast --relaunch 0 wordcount "$work/input" -o "$work/refused" &&
    says "not started with pml=nonsense in $work/site.conf" && pass "$name"

[ -n "${TRM_TEST_FULL:-}" ] || finish

if over ucx; then
    deaths ucx together 0
    deaths ucx apart 0
fi
if [ $version = 4 ] && over ucx; then
    name='ucx: UCX is the default if the site does not leave it out'
    : >"$work/site.conf"
    on="env OMPI_MCA_mca_base_param_files=$work/site.conf OMPI_MCA_pml_ucx_tls=any OMPI_MCA_pml_ucx_devices=any"
    together 3 -v --mpirun-option "$work/apart" && says 'transport: ucx$' && done_after 0

    name='ucx: a fast network that does not start costs one relaunch'
    printf '#!/bin/sh\n[ "$OMPI_COMM_WORLD_RANK" = 0 ] || export OMPI_MCA_pml_ucx_priority=0\nexec "$@"\n' >"$work/unlike"
    chmod +x "$work/unlike"
    start -n 3 --mpirun-option "$work/apart" --mpirun-option "$work/unlike" && uses 'ob1 (sm, tcp)' && done_after 1
fi
if over libfabric; then
    deaths libfabric together '[01]' # a rank may send in the moment before it knows
    deaths libfabric apart 1

    name='libfabric: --network tcp overrides the environment'
    start -n 3 --network tcp && uses 'ob1 (sm, tcp)' && done_after 0

    name='libfabric: a job that is suspended is not taken for stuck'
    if apart 3; then
        suspended=$(ranks)
        # shellcheck disable=SC2086 # numbers, one a word
        kill -STOP $suspended && sleep 8 && kill -CONT $suspended
        done_after 0
    fi
fi
finish
