# shellcheck shell=sh
# Gives the script that sources it 64 ports of its own, from $first_port on.
#
# Open MPI listens on the lowest free port. If all scripts began at the same one, a job would get the port of a rank that
# another script has just killed, and with it the connections of that rank's peers.
#
# A range is taken by a lock on a directory, which any user can open. `tail` holds the lock until the script has ended,
# so that no job inherits its descriptor.
port_locks=/tmp/trm-test-ports # not in TMPDIR: all users and checkouts share the ports
mkdir -m 1777 $port_locks 2>/dev/null
for first_port in $(seq 10240 64 31360) none; do # above Slurm's ports, and below those that the kernel hands out
    [ "$first_port" != none ] || { echo "no ports are free: other tests hold all locks in $port_locks, so run fewer at once"; exit 99; }
    mkdir -m 755 "$port_locks/$first_port" 2>/dev/null
    (flock -n 9 && { env -i tail --pid=$$ -f /dev/null >/dev/null 2>&1 & }) 9<"$port_locks/$first_port" && break
done
export OMPI_MCA_btl_tcp_port_min_v4="$first_port" OMPI_MCA_btl_tcp_port_min_v6="$first_port"
