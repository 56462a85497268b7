#!/bin/sh
# The cluster profile: runs a command in a new allocation of four hosts. Needs root; run it in the build directory.
#
#   on_cluster.sh COMMAND…       such as `trireme run …`, `mpirun -n 4 trireme run …` or `bash`
#   on_cluster.sh --lose N       cuts the power of host N
#   on_cluster.sh --pids N       lists its processes
#
# Hosts 1 to 4 have two cores each, report 1 GB per core, and have an empty $TMPDIR that no other host sees. They
# share all other files. mpirun uses them by default; $CLUSTER_HOSTS names them for --host.
#
#   CLUSTER_SLOTS     ranks per host; 1
#   CLUSTER_FROM      the host that runs the command; 5, a login host without ranks, so that mpirun outlives any
#                     other. A batch script would run on 1
#   CLUSTER_SCRATCH   the directory on which each host mounts its scratch; another one in each allocation
#   CLUSTER_MBIT      what each host can send; no limit
#   CLUSTER_ID        for --lose and --pids: the process id of the allocation's on_cluster.sh. The command inherits it
#
# The exit status is the command's, or 77 if this machine cannot make the hosts.
set -u
# shellcheck source=tests/support/hosts.sh
. "$(dirname "$0")/hosts.sh"
cores_per_host=2
kib_per_core=1048576
compute_hosts='1 2 3 4'
login_host=5
keepalive_seconds=7200 # after which TCP gives up an idle connection

case ${1:---help} in
--lose)
    hosts_id=${CLUSTER_ID:?}
    host_lose "$2"
    exit
    ;;
--pids)
    hosts_id=${CLUSTER_ID:?}
    pids_of_host "$2"
    exit
    ;;
-*)
    sed -n '2,/^set/{/^set/d; s/^# \{0,1\}//; p}' "$0"
    exit 2
    ;;
esac

# cores_of N: hosts take the allowed cores in turn, and share them if there are too few.
cores_of() {
    awk -v host="$1" -v each=$cores_per_host '$1 == "Cpus_allowed_list:" {
        ranges = split($2, range, ",")
        for (r = 1; r <= ranges; r++) {
            ends = split(range[r], end, "-")
            for (core = end[1]; core <= end[ends]; core++) allowed[count++] = core
        }
        for (i = 0; i < each && i < count; i++) list = list "," allowed[((host - 1) * each + i) % count]
        print substr(list, 2)
    }' /proc/self/status
}

describe_hosts() {
    kib=$(($(taskset -c "$(cores_of 1)" nproc) * kib_per_core))
    sed -E "s/^(MemTotal|MemFree|MemAvailable):.*/\1: $kib kB/" /proc/meminfo >"$work/meminfo"
    for h in $host_numbers; do
        mkdir -p "$work/disks/host$h"
        cores_of "$h" >"$work/cores-host$h"
    done
    for h in $compute_hosts; do echo "10.77.0.$h slots=${CLUSTER_SLOTS:-1}"; done >"$work/hostfile"
    cat >"$work/setup" <<SETUP
read -r this_host </proc/sys/kernel/hostname
read -r its_cores <"$work/cores-\$this_host"
mount --bind "$work/disks/\$this_host" "$scratch" || exit 255
mount --bind "$work/meminfo" /proc/meminfo || exit 255
taskset -pc "\$its_cores" \$\$ >/dev/null || exit 255
export TMPDIR="$scratch" TRIREME_KERNEL_DIR="${TRIREME_KERNEL_DIR:-$builddir/kernels/.libs}"
SETUP
}

# A real ssh hears nothing of a power cut. An agent that died with its host would tell mpirun at once.
keep_logins_open() {
    mv "$work/in-place-of-ssh" "$work/login"
    cat >"$work/in-place-of-ssh" <<AGENT
#!/bin/sh
[ "\$1" != -x ] || shift
is_up() { ip -n "$(host_name switch)" link show "port\${1##*.}" up 2>/dev/null | grep -q .; }
is_up "\$1" || exit 255
"$work/login" "\$@"
status=\$?
is_up "\$1" || exec sleep $keepalive_seconds
exit \$status
AGENT
    chmod +x "$work/in-place-of-ssh"
}

limit_links() {
    [ -n "${CLUSTER_MBIT:-}" ] || return 0
    for h in $compute_hosts; do
        tc -n "$(host_name "$h")" qdisc add dev eth0 root tbf rate "${CLUSTER_MBIT}mbit" burst 16k latency 200ms || return 1
    done
}

builddir=$(cd "${builddir:-.}" && pwd) || exit 1
work=$(mktemp -d) || exit 1
clean_up() { rm -rf "$work"; }
trap 'exit 1' INT TERM HUP
scratch=$(realpath -m "${CLUSTER_SCRATCH:-$work/scratch}")
host_numbers="$login_host $compute_hosts" # mpirun goes first at the end, so that nothing is relaunched
host_setup=". '$work/setup'"
if ! { hosts_start && limit_links; } 2>"$work/err"; then
    echo "skipped: cannot make hosts of network namespaces: $(head -n 1 "$work/err")" >&2
    exit 77
fi
mkdir -p "$scratch"
describe_hosts
keep_logins_open

CLUSTER_HOSTS=$(sed 's/ slots=/:/' "$work/hostfile" | paste -sd ,)
export CLUSTER_HOSTS CLUSTER_ID=$$ PATH="$builddir:$PATH" OMPI_ALLOW_RUN_AS_ROOT=1 OMPI_ALLOW_RUN_AS_ROOT_CONFIRM=1
export OMPI_MCA_orte_default_hostfile="$work/hostfile" PRTE_MCA_prte_default_hostfile="$work/hostfile"
echo "$CLUSTER_HOSTS" | tr , '\n' >"$work/hydra-hostfile"
export HYDRA_HOST_FILE="$work/hydra-hostfile"
# Open MPI 4 would bind the ranks of all hosts to the same cores.
export OMPI_MCA_rtc=^hwloc

# A shell runs its traps only while the command is in the background, where it would lose its input and Ctrl-C.
exec 3<&0
on_host "${CLUSTER_FROM:-$login_host}" env --default-signal=INT,QUIT "$@" <&3 3<&- &
wait $!
