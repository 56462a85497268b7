# shellcheck shell=sh
# shellcheck disable=SC2034,SC2154
# Hosts made of network namespaces, and jobs on them, for the benchmarks of the shuffle. Set $builddir first.
trireme=$builddir/trireme blobs=$builddir/tests/bench/.libs/kernel_blobs.so
export TRIREME_KERNEL_DIR="$builddir/kernels/.libs" LC_ALL=C OMPI_ALLOW_RUN_AS_ROOT=1 OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1
work=$(mktemp -d) || exit 1
prefix=trm-bench-$$ net=10.78.0 hosts=0 out=$work/out

hosts_remove() {
    [ "$hosts" -gt 0 ] || return 0
    for name in $(seq "$hosts") switch; do
        ip netns pids "$prefix-$name" 2>/dev/null | while read -r pid; do kill -9 "$pid" 2>/dev/null; done
        ip netns delete "$prefix-$name" 2>/dev/null
    done
    hosts=0
}
trap 'hosts_remove; rm -rf "$work"' EXIT
trap 'exit 1' INT TERM HUP

# hosts_start COUNT MBIT [RANKS [VARIABLES]]: each host can send that many Mbit/s (0: any), and has that many ranks.
hosts_start() {
    hosts_remove
    hosts=$1 mbit=$2 slots=${3:-1} variables=${4:-} list=localhost:${3:-1} switch=$prefix-switch
    ip netns add "$switch" && ip -n "$switch" link add bridge type bridge && ip -n "$switch" link set bridge up || return 1
    for h in $(seq "$hosts"); do
        mkdir -p "$work/ompi$h"
        [ "$h" = 1 ] || list=$list,$net.$h:$slots
        ip netns add "$prefix-$h" && ip -n "$prefix-$h" link set lo up &&
            ip -n "$switch" link add "port$h" type veth peer name eth0 netns "$prefix-$h" &&
            ip -n "$switch" link set "port$h" master bridge up && ip -n "$prefix-$h" addr add "$net.$h/24" dev eth0 &&
            ip -n "$prefix-$h" link set eth0 up || return 1
        [ "$mbit" = 0 ] || tc -n "$prefix-$h" qdisc add dev eth0 root tbf rate "${mbit}mbit" burst 64k latency 20ms || return 1
    done
    cat >"$work/in-place-of-ssh" <<AGENT
#!/bin/sh
h=\${1##*.}
shift
exec unshare --uts --mount ip netns exec "$prefix-\$h" env $variables OMPI_MCA_orte_tmpdir_base="$work/ompi\$h" \
    sh -c "hostname host\$h; mount -t tmpfs tmpfs /dev/shm; \$*"
AGENT
    cat >"$work/on-first" <<FIRST
#!/bin/sh
exec unshare --uts ip netns exec "$prefix-1" sh -c 'hostname host1 && exec "\$@"' sh env OMPI_MCA_pml=ob1 \
    OMPI_MCA_btl=tcp,self OMPI_MCA_btl_tcp_if_include="$net.0/24" OMPI_MCA_oob_tcp_if_include="$net.0/24" \
    OMPI_MCA_plm_rsh_agent="$work/in-place-of-ssh" OMPI_MCA_plm_rsh_no_tree_spawn=1 \
    OMPI_MCA_orte_tmpdir_base="$work/ompi1" OMPI_MCA_orte_keep_fqdn_hostnames=1 $variables timeout -k 5 400 "\$@"
FIRST
    chmod +x "$work/in-place-of-ssh" "$work/on-first"
}

# Touches $warm bytes of memory first, for the reason that bench.sh gives.
warm=1G
run() {
    rm -rf "$out"
    dd if=/dev/zero of=/dev/null bs="$warm" count=1 iflag=fullblock 2>/dev/null
    "$@" --scratch "$work" -o "$out" </dev/null 2>"$work/err" || { tail -5 "$work/err"; exit 1; }
}

on_first() { "$work/on-first" "$@"; }

on_hosts() { run on_first "$trireme" run -n $((hosts * slots)) --host "$list" --bind none --executors 1 "$@"; }

number() { sed -n "s/.*\"$1\": *\([0-9]*\).*/\1/p" "$out/$2" | head -1; }
status() { number "$1" .trireme/status.json; }
ratio() { awk -v a="$1" -v b="$2" 'BEGIN { printf "%.2f", a / b }'; }
no_hosts() { echo "$section: skipped: cannot make hosts: $(head -1 "$work/err")"; }
figure() { echo "| $1 | $2 |"; } # WHAT VALUE
