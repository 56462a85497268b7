# shellcheck shell=bash disable=SC2154
# Makes the disk from which all guests boot. Sourced by scripts/cluster.
#
# Debian's packages are only unpacked, which is several times as fast as installing them. guest-init does the little
# that their installation scripts would have done.

guest_packages='bash dash coreutils diffutils findutils grep gzip mawk sed tar hostname util-linux mount libc-bin netbase
    ncurses-base less nano busybox-static kmod procps strace iproute2 openssh-server nfs-kernel-server slurmd slurmctld
    slurm-client munge openmpi-bin mpich ucx-utils ibverbs-providers libdeflate0 libisal2 libzstd1 liblzma5 libbz2-1.0
    libjansson4 gcc libc6-dev pkgconf python3 python3-cloudpickle'
guest_modules='virtio_net virtio_rng 9pnet_virtio 9p nfsv3 nfsv4 nfsd crc32_generic rdma_rxe rdma_ucm sch_prio sch_netem cls_u32'
boot_modules='virtio_pci virtio_blk crc32c_generic ext4'

# An empty record of installed packages makes apt fetch all dependencies.
download_packages() (
    set -e
    mkdir -p "$1/partial" "$1/lists/partial"
    cd "$1"
    : >status
    apart=(-qq -o Dir::State::status="$1/status" -o Dir::State::lists="$1/lists" -o Dir::Cache="$1" -o Dir::Cache::archives="$1"
        -o Debug::NoLocking=1 -o Acquire::Retries=3)
    apt-get "${apart[@]}" update
    # shellcheck disable=SC2086
    apt-get "${apart[@]}" install -y --download-only --no-install-recommends $guest_packages
    apt-get "${apart[@]}" download "$(apt-cache "${apart[@]}" depends linux-image-amd64 | sed -n 's/.*Depends: //p')"
)

# Into the working directory.
unpack_packages() {
    mkdir -p dev proc sys run tmp root nfs export var/{tmp,log} usr/{bin,sbin,lib,lib64}
    ln -s usr/{bin,sbin,lib,lib64} .
    # shellcheck disable=SC2016
    find "$1" -name '*.deb' -print0 | xargs -0 -n 1 -P "$(cores)" \
        bash -o pipefail -c 'dpkg-deb --fsys-tarfile "$0" | tar -x --keep-directory-symlink --exclude=./usr/share/{doc,man,locale}'
    local link
    for link in mawk:awk gcc:cc orterun:mpirun; do ln -sf "${link%:*}" "usr/bin/${link#*:}"; done
    for link in usr/sbin/slurm*-wlm; do ln -sf "/$link" "${link%-wlm}"; done
    # They take seconds to load, and are for hardware that no guest has.
    rm -f usr/lib/*/hwloc/* usr/lib/*/openmpi/lib/*/mca_*_{psm,psm2,ofi}.so
    chroot . ldconfig
}

# module_files MODULES: with those that they need, in the order of loading.
module_files() {
    # shellcheck disable=SC2086
    chroot . modprobe -S "$(ls lib/modules)" -aD $1 | awk '$1 == "insmod" && !seen[$2]++ { print "." $2 }'
}

take_kernel() {
    local file order=10
    chroot . depmod "$(ls lib/modules)"
    mv boot/vmlinuz-* "$image/kernel"
    mkdir -p "$image"/initrd/{dev,new}
    cp bin/busybox "$image/initrd"
    for file in $(module_files "$boot_modules"); do cp "$file" "$image/initrd/$((order++)).ko"; done
    module_files "$guest_modules" >"$image/modules"
    find ./lib/modules -name '*.ko' | grep -vxFf "$image/modules" | xargs rm
}

image_recipe() { cksum <"$machines/image.sh"; }
image_is_current() { [ "$(cat "$image/ready" 2>/dev/null)" = "$(image_recipe)" ]; }

# Needs `set -e`.
make_image() {
    umask 022
    rm -rf "$image"
    mkdir -p "$image/tree"
    download_packages "$image/packages"
    cd "$image/tree" || exit
    unpack_packages "$image/packages"
    take_kernel
    ssh-keygen -q -t ed25519 -N '' -C cluster -f "$image/key"
    cp "$image"/key{,.pub} etc/ssh
    mke2fs -q -t ext4 -E lazy_itable_init=0 -d . "$image/disk" 8G
    cd "$image" || exit
    rm -rf tree packages
    image_recipe >ready
}
