# shellcheck shell=bash disable=SC2154,SC2086
# Powers the guests on and off, and runs commands in them. Sourced by scripts/cluster, with $cluster as the directory of
# their disks. The guests' only network is a bridge in a namespace that has no other device.

nodes='n1 n2 n3'
guests="head $nodes"
image=$cluster/image
software=$cluster/software # /opt in every guest
namespace=trireme-$(cksum <<<"$cluster" | cut -d ' ' -f 1)
running=/run/$namespace # the path of a socket must be short
boot_seconds=600
mount_options=vers=${TRM_CLUSTER_NFS:-4.2}

number_of() { if [ "$1" = head ]; then echo 10; else echo "1${1#n}"; fi; }
in_namespace() { nsenter --net="/run/netns/$namespace" "$@"; }
is_up() { [ -e "/run/netns/$namespace" ]; }
is_on() { [ -e "$running/$1.pid" ] && grep -qsF "$running/$1.pid" "/proc/$(cat "$running/$1.pid")/cmdline"; }
is_off() { ! is_on "$1"; }

# within SECONDS COMMAND…: repeats the command until it succeeds.
within() {
    local end=$((SECONDS + $1))
    until "${@:2}"; do
        [ $SECONDS -lt $end ] || return 1
        sleep 0.5
    done
}

# for_each GUESTS FUNCTION [ARGUMENT…]: at the same time, with the guest as the first argument.
for_each() {
    local guest process processes=() status=0
    for guest in $1; do
        "$2" "$guest" "${@:3}" &
        processes+=($!)
    done
    for process in "${processes[@]}"; do wait "$process" || status=1; done
    return $status
}

# log_in USER GUEST [COMMAND]
log_in() {
    in_namespace ssh -F none -i "$image/key" -o IdentitiesOnly=yes -o BatchMode=yes -o LogLevel=quiet -o StrictHostKeyChecking=no \
        -o UserKnownHostsFile=/dev/null -o ControlMaster=auto -o ControlPersist=yes -o ControlPath="$running/$1@$2" \
        "$1@10.77.0.$(number_of "$2")" "${@:3}"
}

# on GUEST [COMMAND]: as the ordinary user, in $directory and with `set -e`. Without COMMAND, it reads a script.
on() {
    local script=${2:-$(cat)}
    log_in user "$1" "set -e; cd ${directory:-.}; ${environment:-:}; $script" </dev/null
}

as_root() { log_in root "$1" "$2" </dev/null; }

# set_clock GUEST [SECONDS AHEAD]. The first login is slow, so it comes before the time is taken.
set_clock() { as_root "$1" : && as_root "$1" "date -s @$(date -d "${2:-0} seconds" +%s.%N) >/dev/null"; }
mount_home() { as_root "$1" "/init mount_home $mount_options"; }
mount_software() { as_root "$1" "/init mount_software ${software@Q}"; }

start_slurm() {
    for_each "$guests" as_root '/init start_slurm' && within 180 on head '[ "$(sinfo -h -o %t)" = idle ]'
}

# The guests lose their memory, and send no last packet.
power_off() {
    local guest user
    for guest; do is_off "$guest" || kill -9 "$(cat "$running/$guest.pid")"; done
    for guest; do
        for user in root user; do ssh -F none -O exit -S "$running/$user@$guest" none 2>/dev/null || :; done
        within 60 is_off "$guest"
    done
}

# Each guest has room for one more core, which it never uses. If a machine can have only one, QEMU 7.2 leaves out the
# memory barriers that virtio needs, and a network card may stop sending for good.
boot() {
    local number khz cores=${TRM_CLUSTER_CORES:-1}
    number=$(number_of "$1")
    khz=$(awk '/^bogomips/ { printf "%d", $3 * 500; exit }' /proc/cpuinfo) # a busy machine spoils the guest's own measurement
    : >"$cluster/$1.console"
    in_namespace qemu-system-x86_64 -accel tcg,tb-size=512 -cpu Westmere -smp "$cores,maxcpus=$((cores + 1))" -m 1536 \
        -nodefaults -display none -no-reboot -daemonize -pidfile "$running/$1.pid" -serial "file:$cluster/$1.console" \
        -kernel "$image/kernel" -initrd "$cluster/initrd" \
        -append "console=ttyS0 quiet panic=-1 mitigations=off norandmaps init_on_alloc=0 cryptomgr.notests no_timer_check
                 tsc=reliable tsc_early_khz=$khz ipv6.disable_ipv6=1 nr_cpus=$cores name=$1 number=$number" \
        -drive "file=$cluster/$1.disk,if=virtio,cache=unsafe" -device virtio-rng-pci \
        -virtfs "local,path=$software,mount_tag=software,security_model=none,readonly=on" \
        -netdev "tap,id=net,ifname=$1,script=no,downscript=no" \
        -device "virtio-net-pci,netdev=net,romfile=,rx_queue_size=1024,mac=52:54:00:00:00:$number" || return
    within $boot_seconds grep -qE 'guest is up|Kernel panic' "$cluster/$1.console" && set_clock "$1" && mount_software "$1" && return
    say "$1 has not booted. Its console says:" "$(tail -n 20 "$cluster/$1.console")" >&2
    return 1
}

power_on() { for_each "$*" boot && for_each "$*" mount_home; }

power_on_the_rest() {
    local guest off=
    for guest in $guests; do is_on $guest || off="$off $guest"; done
    power_on $off
}

pack_initrd() (
    cd "$image/initrd" || exit
    cp "$machines/guest-init" .
    printf '#!/busybox sh\nexec /busybox sh /guest-init find_disk\n' >init
    chmod 755 init guest-init
    find . | ./busybox cpio -o -H newc >"$cluster/initrd" 2>/dev/null
)

# Boots all guests on fresh disks. Needs `set -e`.
cluster_up() {
    local guest
    pack_initrd
    mkdir -p "$running"
    ip netns add "$namespace"
    ip -n "$namespace" link add switch address 52:54:00:00:00:01 up type bridge
    ip -n "$namespace" address add 10.77.0.1/24 dev switch
    for guest in $guests; do
        ip -n "$namespace" tuntap add $guest mode tap
        ip -n "$namespace" link set $guest mtu 4200 master switch up
        qemu-img create -q -f qcow2 -F raw -b "$image/disk" "$cluster/$guest.disk"
    done
    power_on $guests
}

cluster_down() {
    power_off $guests
    ! is_up || ip netns delete "$namespace"
    rm -rf "$running" "$cluster"/*.disk
}
