# shellcheck shell=sh disable=SC2034,SC2154 # lib.sh has $work, and who sources this uses what it sets
# Three hosts for a script with a real mpirun, made of network namespaces: sourced after tests/cluster/lib.sh.
#
#   hosts_start                  makes them; they go when the script ends
#   on_first_host COMMAND…       becomes COMMAND there: in the background, or in ( )
#   $all_hosts                   for `trireme run`: five ranks, the last one alone on its host
#   on_host N COMMAND…           the same on host N
#   pids_of_host N               the processes there
#   host_lose N                  as in a power cut: its peers get no word, and nobody can log in again
#
# Before hosts_start, a script may set $host_numbers, and $host_setup: shell code that each login runs in its own
# mount namespace. on_cluster.sh does so.
#
# Addresses are 10.77.0.N, names hostN. $interfaces says how Open MPI's ranks find each other.
# Open MPI 5 gives its own host one rank only if --host names it by its address.
all_hosts='-n 5 --host localhost:2,10.77.0.2:2,10.77.0.3:1'
interfaces=include=10.77.0.0/24
host_numbers='1 2 3'
host_setup=:
hosts_id=$$

host_name() { echo "trm-$hosts_id-$1"; }
pids_of_host() { ip netns pids "$(host_name "$1")" 2>/dev/null; }

# All stop first, so that none can react to another's death.
host_remove() {
    for host_signal in STOP KILL; do
        pids_of_host "$1" | while read -r pid; do kill -s $host_signal "$pid" 2>/dev/null; done
    done
    ip netns delete "$(host_name "$1")" 2>/dev/null
}

host_lose() { ip -n "$(host_name switch)" link set "port$1" down && host_remove "$1"; }

hosts_remove() {
    for h in $host_numbers; do host_remove "$h"; done
    ip netns delete "$(host_name switch)" 2>/dev/null
}

# One namespace a host, veth pairs into a bridge in a namespace of its own. In place of ssh there is an agent: each
# host has a name of its own, by which ranks know who shares one, and a directory of its own for Open MPI, whose
# daemons believe that they are on one host.
hosts_start() {
    trap 'hosts_remove; clean_up' EXIT
    switch=$(host_name switch)
    ip netns add "$switch" && ip -n "$switch" link add bridge type bridge && ip -n "$switch" link set bridge up || return 1
    for h in $host_numbers; do
        host=$(host_name $h)
        mkdir -p "$work/ompi$h"
        ip netns add "$host" && ip -n "$host" link set lo up &&
            ip -n "$switch" link add "port$h" type veth peer name eth0 netns "$host" &&
            ip -n "$switch" link set "port$h" master bridge up && ip -n "$host" addr add "10.77.0.$h/24" dev eth0 &&
            ip -n "$host" link set eth0 up || return 1
    done
    cat >"$work/in-place-of-ssh" <<AGENT
#!/bin/sh
[ "\$1" != -x ] || shift # hydra says so to ssh
host=\${1##*.}
shift
# ssh passes no environment on: mpirun must be told what the ranks need. Only the tests' own variables stay.
unset \$(env | grep -o '^TRIREME_[A-Z_]*' | grep -vx 'TRIREME_TEST_ID\|TRIREME_STRICT')
exec unshare --uts --mount ip netns exec "$(host_name '')\$host" env OMPI_MCA_orte_tmpdir_base="$work/ompi\$host" \
    PRTE_MCA_prte_tmpdir_base="$work/ompi\$host" sh -c "hostname host\$host; mount -t tmpfs tmpfs /dev/shm; $host_setup; \$*"
AGENT
    chmod +x "$work/in-place-of-ssh"
}

on_first_host() { on_host 1 "$@"; }

on_host() {
    h=$1
    shift
    exec unshare --uts ip netns exec "$(host_name "$h")" sh -c "hostname host$h && $host_setup"' && exec "$@"' sh \
        env OMPI_MCA_btl=tcp,self "OMPI_MCA_btl_tcp_if_$interfaces" \
        OMPI_MCA_plm_rsh_agent="$work/in-place-of-ssh" OMPI_MCA_orte_tmpdir_base="$work/ompi$h" \
        OMPI_MCA_orte_keep_fqdn_hostnames=1 OMPI_MCA_oob_tcp_if_include=10.77.0.0/24 \
        PRTE_MCA_plm_ssh_agent="$work/in-place-of-ssh" PRTE_MCA_prte_tmpdir_base="$work/ompi$h" \
        PRTE_MCA_prte_keep_fqdn_hostnames=1 PRTE_MCA_prte_if_include=10.77.0.0/24 \
        HYDRA_LAUNCHER_EXEC="$work/in-place-of-ssh" HYDRA_IFACE=eth0 "$@"
}
