#!/bin/sh
# Which GPUs commands get. There are none here: only their names, a made-up topology and stand-ins for a driver.
# shellcheck disable=SC2016,SC2030,SC2031
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"
unset CUDA_VISIBLE_DEVICES ROCR_VISIBLE_DEVICES HIP_VISIBLE_DEVICES ZE_AFFINITY_MASK GPU_DEVICE_ORDINAL
unset NVIDIA_VISIBLE_DEVICES ZE_FLAT_DEVICE_HIERARCHY SLURM_JOB_ID SLURM_JOB_GPUS SLURM_STEP_GPUS PBS_JOBID LSB_JOBID
ln -s "$srcdir/tests/cases/farm/hold_gpus.sh" "$work/bin/hold_gpus"
variable=CUDA_VISIBLE_DEVICES shown='' within=''

# get 'WORD…' OPTION…: a farm runs one command per word at once, and they have these values of $variable, or of $shown.
get() {
    wanted=$1
    shift
    rm -f arrived
    # shellcheck disable=SC2046,SC2086
    exits 0 $within trireme each --unwatched=arrived "$@" "hold_gpus $(echo "$wanted" | wc -w) $variable '${shown:-\$$variable}'" ::: $(seq 12)
    got=$(LC_ALL=C sort -u "$work/stdout" | xargs)
    [ "$got" = "$wanted" ] || wrong "'$got', not '$wanted'"
}

none() {
    # shellcheck disable=SC2086
    exits 5 $within trireme each --gpus 1 true ::: a
    says 'this host has 0'
}

package() { # CPUSET NUMBER TYPE BUS…
    sets="cpuset=\"$1\" complete_cpuset=\"$1\" nodeset=\"0x1\" complete_nodeset=\"0x1\" os_index=\"$2\"" type=$3
    shift 3
    echo "<object type=\"Package\" $sets><object type=\"Core\" $sets><object type=\"PU\" $sets/></object>"
    for bus; do
        echo "<object type=\"PCIDev\" pci_busid=\"0000:$bus:00.0\" pci_type=\"$type [0000:0000] a1\" pci_link_speed=\"0.0\"/>"
    done
    echo '</object>'
}

# cards TYPE: two packages of one core. The first two cards on the bus are near the second, and the third near the first.
nvidia='0302 [10de:20b0]'
cards() {
    [ ! -e /proc/driver/nvidia ] || skip_case 'this machine has a real driver'
    all='os_index="0" cpuset="0x3" complete_cpuset="0x3" nodeset="0x1" complete_nodeset="0x1"'
    cat >topology.xml <<XML
<?xml version="1.0" encoding="UTF-8"?>
<topology version="2.0">
<object type="Machine" $all allowed_cpuset="0x3" allowed_nodeset="0x1">
<object type="NUMANode" $all local_memory="1073741824"/>
$(package 0x1 0 "$1" 81)
$(package 0x2 1 "$1" 01 02)
</object></topology>
XML
    unset HWLOC_COMPONENTS HWLOC_PLUGINS_BLACKLIST
    export HWLOC_XMLFILE="$PWD/topology.xml"
}

program() { # NAME TEXT
    printf '#!/bin/sh\n%s\n' "$2" >"$1"
    chmod +x "$1"
}

# Farms then run with ./dev and ./devices in place of the machine's.
container() {
    mkdir -p dev/dri dev/shm devices
    touch dev/null dev/urandom
    program enter 'mount --bind /dev/null dev/null && mount --bind /dev/urandom dev/urandom && mount --rbind dev /dev &&
        mount --bind devices /sys/bus/pci/devices && exec "$@"'
    within='unshare --mount ./enter'
    $within true 2>/dev/null || skip_case 'this user cannot make mount namespaces, or there is no PCI bus'
}

case_listed_devices_are_divided() {
    export CUDA_VISIBLE_DEVICES=4,GPU-b,6,7,9
    get '4,GPU-b 6,7' --gpus 2
    get 4 --gpus 1 -j 1
    exits 5 trireme each --gpus 6 true ::: a
    says 'this host has 5'
    echo a >in
    prints '4,GPU-b,6,7,9\n' trireme run --gpus 5 --map 'printenv CUDA_VISIBLE_DEVICES' in -o -
}

case_ranks_divide_the_list_of_their_host() {
    export CUDA_VISIBLE_DEVICES=4,GPU-b,6,7,9
    get '4 6 7 9 GPU-b' --gpus 1 --ranks 2 -v
    never_says warning
    get 4,GPU-b,6,7 --gpus 4 --ranks 2
}

case_only_ranks_with_the_same_list_divide_it() {
    program bind 'case ${OMPI_COMM_WORLD_LOCAL_RANK:-$MPI_LOCALRANKID} in 1) list=2,3,4 ;; *) list=0,1 ;; esac
        CUDA_VISIBLE_DEVICES=$list "$@"'
    get '0 1 2 3 4' --gpus 1 --ranks 3 -v --mpirun-option "$PWD/bind"
    never_says warning
}

case_hip_counts_among_the_devices_of_rocr() {
    variable=ROCR_VISIBLE_DEVICES shown='$ROCR_VISIBLE_DEVICES:$HIP_VISIBLE_DEVICES$GPU_DEVICE_ORDINAL'
    export ROCR_VISIBLE_DEVICES=2,3,GPU-c,5
    HIP_VISIBLE_DEVICES=2,3 get '5:0 GPU-c:0' --gpus 1
    GPU_DEVICE_ORDINAL=1,3 get '3,5:0,1' --gpus 2
    HIP_VISIBLE_DEVICES='' get '2,3: GPU-c,5:' --gpus 2
    HIP_VISIBLE_DEVICES=-1 none
}

case_narrowing_one_of_slurms_lists_narrows_all() {
    variable=ROCR_VISIBLE_DEVICES
    export CUDA_VISIBLE_DEVICES=1,2,3 ROCR_VISIBLE_DEVICES=1,2,3 GPU_DEVICE_ORDINAL=1,2,3
    CUDA_VISIBLE_DEVICES=3 get 3 --gpus 1
    ROCR_VISIBLE_DEVICES=2,3 get '2 3' --gpus 1
    HIP_VISIBLE_DEVICES=1 get 2 --gpus 1
}

case_each_is_near_its_cores() {
    cards "$nvidia"
    shown='$TRIREME_SLOT:$CUDA_VISIBLE_DEVICES'
    get '1:2 2:0 3:1' --gpus 1
    CUDA_VISIBLE_DEVICES=0,2 get '1:2 2:0' --gpus 1
    CUDA_VISIBLE_DEVICES=0,1 SLURM_STEP_GPUS=1,2 get '1:1 2:0' --gpus 1 # as under Slurm's cgroups
}

case_intel_counts_tiles() {
    variable=ZE_AFFINITY_MASK
    ZE_AFFINITY_MASK=1.0,1.1 get 1.0,1.1 --gpus 2
    cards '0380 [8086:0bd5]'
    shown='$ZE_AFFINITY_MASK:$ZE_ENABLE_PCI_ID_DEVICE_ORDER'
    get '0,1:1 2,3:1 4,5:1' --gpus 2
    ZE_FLAT_DEVICE_HIERARCHY=COMPOSITE get '0:1 1:1 2:1' --gpus 1
    cards '0380 [8086:0bda]'
    get '0:1 1:1 2:1' --gpus 1
}

case_a_container_has_what_it_asked_for() {
    cards "$nvidia"
    NVIDIA_VISIBLE_DEVICES=GPU-abc get 0 --gpus 1
    NVIDIA_VISIBLE_DEVICES=none none
}

case_nvidia_smi_knows_best() {
    cards "$nvidia"
    export PATH="$PWD:$PATH" NVIDIA_VISIBLE_DEVICES=void
    program nvidia-smi "cat '$PWD/listed'"
    printf 'GPU %s: NVIDIA A100 (UUID: GPU-%s)\n' 0 a 1 b >listed
    get '0 1' --gpus 1
    printf '  MIG 3g.20gb     Device  %s: (UUID: MIG-%s)\n' 0 c 1 d >>listed
    get 'GPU-a MIG-c MIG-d' --gpus 1
}

case_only_cards_with_a_device_file_count() {
    container
    cards "$nvidia"
    touch dev/nvidia2
    mkdir dev/nvidia1 # cannot be opened
    get 0 --gpus 1
    cards '0380 [1002:740c]'
    for bus in 01 02 81; do mkdir -p "devices/0000:$bus:00.0/drm/renderD1$bus"; done
    touch dev/dri/renderD102 dev/dri/renderD181
    variable=ROCR_VISIBLE_DEVICES
    get '0 1' --gpus 1
}

case_a_batch_job_takes_unnamed_devices_only_with_the_whole_host() {
    cards "$nvidia"
    PBS_JOBID=1 NCPUS=1 none
    PBS_JOBID=1 NCPUS=2 get '0 1 2' --gpus 1
    [ -z "${TRM_TEST_FULL:-}" ] || LSB_JOBID=1 LSB_MCPU_HOSTS="$(hostname) 1 " none
}

run_cases
