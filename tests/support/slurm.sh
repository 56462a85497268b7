# shellcheck shell=sh
# A Slurm of two hosts, n1 and n2, for tests: Debian's packages are only unpacked, hosts are network namespaces.
# Each has four stand-in GPUs. Sourced by a script that is root.
#
#   slurm_isolate SCRIPT DIR   runs SCRIPT again in namespaces of its own, and ends what it has left behind. DIR keeps
#                              the packages. Exits with 77 and says why where that cannot be had.
#   slurm_start DIR            starts the daemons, with all that they write below DIR; sets PATH and SLURM_CONF.
#                              False: they do not come up, and $why says why.
# shellcheck disable=SC2034

slurm_packages='slurmctld slurmd slurm-client slurm-wlm-basic-plugins'

slurm_skip() {
    echo "skipped: $*"
    exit 77
}

# With what they need, if it is not installed. apt's own lists are too old now and then, or were removed.
slurm_fetch() {
    # shellcheck disable=SC2086
    apt-get install -qq -y --download-only --no-install-recommends -o Debug::NoLocking=1 \
        -o Dir::Cache::archives="$1/archives" "$2" "$3" $slurm_packages
}

slurm_unpack() {
    [ ! -e "$1/unpacked" ] || return 0
    command -v apt-get >/dev/null 2>&1 || { echo 'there is no apt-get' && return 1; }
    rm -rf "$1"
    mkdir -p "$1/root/usr/lib" "$1/archives/partial" "$1/lists/partial"
    slurm_fetch "$1" -o Acquire::Retries=1 || {
        apt-get update -qq -o Debug::NoLocking=1 -o Dir::State::lists="$1/lists" &&
            slurm_fetch "$1" -o Dir::State::lists="$1/lists"
    } || return 1
    for package in "$1"/archives/*.deb; do
        [ ! -e "$package" ] || dpkg -x "$package" "$1/root" || return 1
    done
    rm -rf "$1/archives" "$1/lists"
    : >"$1/unpacked"
}

slurm_isolate() {
    [ -z "${SLURM_ROOT:-}" ] || return 0
    [ "$(id -u)" = 0 ] || slurm_skip 'the hosts of Slurm are made of network namespaces, which needs root'
    for tool in ip unshare nsenter flock script; do
        command -v $tool >/dev/null 2>&1 || slurm_skip "there is no $tool command (Debian: iproute2, util-linux, bsdutils)"
    done
    unshare --mount --net --uts --pid --fork --mount-proc true 2>/dev/null || slurm_skip 'this machine makes no namespaces'
    # Several tests may start at once.
    (flock 1 && slurm_unpack "$2") >>"$2.log" 2>&1 ||
        slurm_skip "Debian's packages of Slurm cannot be had: $(tail -n 1 "$2.log")"
    SLURM_ROOT=$2/root
    export SLURM_ROOT
    exec unshare --mount --net --uts --pid --fork --kill-child --mount-proc sh "$1"
}

slurm_network() {
    mount -t tmpfs tmpfs /run && ip link set lo up && hostname head &&
        ip link add bridge type bridge && ip addr add 10.79.0.100/24 dev bridge && ip link set bridge up || return 1
    printf '127.0.0.1 localhost\n10.79.0.100 head\n10.79.0.1 n1\n10.79.0.2 n2\n' >/run/hosts
    mount --bind /run/hosts /etc/hosts || return 1
    for host in 1 2; do
        ip netns add n$host && ip -n n$host link set lo up && ip link add port$host type veth peer name eth0 netns n$host &&
            ip link set port$host master bridge up && ip -n n$host addr add 10.79.0.$host/24 dev eth0 &&
            ip -n n$host link set eth0 up || return 1
    done
}

slurm_configure() {
    cat >"$1/slurm.conf" <<CONF
ClusterName=trireme
SlurmctldHost=head(10.79.0.100)
AuthType=auth/none
CredType=cred/none
SlurmUser=root
PluginDir=$(dirname "$(find "$SLURM_ROOT/usr/lib" /usr/lib -name auth_none.so 2>/dev/null | head -n 1)")
StateSaveLocation=$1/state
SlurmdSpoolDir=$1/%n
TmpFS=$1/%n
SlurmctldPidFile=$1/slurmctld.pid
SlurmdPidFile=$1/%n.pid
SlurmctldLogFile=$1/slurmctld.log
SlurmdLogFile=$1/%n.log
ProctrackType=proctrack/linuxproc
TaskPlugin=task/none
SelectType=select/cons_tres
SelectTypeParameters=CR_Core
MpiDefault=pmix
SchedulerParameters=batch_sched_delay=0
SlurmdParameters=config_overrides
LaunchParameters=use_interactive_step
GresTypes=gpu
NodeName=n1 NodeAddr=10.79.0.1 CPUs=32 RealMemory=2000 Gres=gpu:a100:4
NodeName=n2 NodeAddr=10.79.0.2 CPUs=32 RealMemory=2000 Gres=gpu:a100:4
PartitionName=all Nodes=ALL Default=YES State=UP
CONF
    for gpu in 0 1 2 3; do ln -s /dev/null "$1/gpu$gpu"; done
    echo "Name=gpu Type=a100 File=$1/gpu[0-3]" >"$1/gres.conf"
    # Newer ones want systemd for their cgroups.
    case $(sinfo --version) in *' 2'[0-3].*) ;; *) echo CgroupPlugin=disabled >"$1/cgroup.conf" ;; esac
}

# slurm_program DIR NAME. Debian calls it NAME-wlm; newer ones run under their own name only.
slurm_program() { ln -sf "$(command -v "$2-wlm" || command -v "$2")" "$1/$2"; }

slurm_start_host() { # DIR NAME
    env -u TRIREME_TEST_ID nsenter --net="/run/netns/$2" unshare --uts sh -c 'hostname "$0" && exec "$@"' "$2" \
        "$1/slurmd" -D -d "$1/slurmstepd" >"$1/$2.out" 2>&1 &
}

slurm_start() {
    libraries=$(find "$SLURM_ROOT/usr/lib" -name '*.so*' -printf '%h\n' | sort -u | tr '\n' ':')
    PATH=$SLURM_ROOT/usr/bin:$SLURM_ROOT/usr/sbin:$PATH
    LD_LIBRARY_PATH=$libraries${LD_LIBRARY_PATH:-}
    SLURM_CONF=$1/slurm.conf
    export PATH LD_LIBRARY_PATH SLURM_CONF
    mkdir -p "$1/state" "$1/n1" "$1/n2"
    slurm_network 2>"$1/network.log" || { why=$(tail -n 1 "$1/network.log") && return 1; }
    slurm_configure "$1"
    for daemon in slurmctld slurmd slurmstepd; do slurm_program "$1" $daemon; done
    # The daemons are no processes of a job.
    env -u TRIREME_TEST_ID "$1/slurmctld" -D >"$1/slurmctld.out" 2>&1 &
    controller=$!
    for host in n1 n2; do slurm_start_host "$1" $host; done
    for _ in $(seq 600); do
        [ "$(sinfo -h -N -t idle -o %N 2>"$1/sinfo.log" | wc -l)" != 2 ] || return 0
        kill -0 $controller 2>/dev/null || break # sinfo waits for seconds each time
        sleep 0.1
    done
    why="the hosts are not ready: $(cat "$1/sinfo.log" "$1"/*.out | tail -n 3 | tr '\n' ' ')"
    return 1
}
