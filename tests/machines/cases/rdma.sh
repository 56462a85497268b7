# shellcheck shell=bash disable=SC2154,SC2034,SC2016
# Ranks die while Soft-RoCE carries the messages. No case names a transport, unless it plays a site that does.

ucx_gives_up_seconds=35 # its default for UD is 30, and RC gives up sooner

# Two thirds of its 12 MB cross the network. The reduces wait at the gate.
shuffling="--unwatched=gate --tasks 12 --partitions 3 --compress none --speculate off --map cat --reduce 'cat; $at_gate' in -o out"

has_sent() { [ "$(rdma_bytes)" -ge "$1" ]; }

# start_shuffle GUEST LAUNCHER [NETEM]
start_shuffle() {
    on_server 'mkdir gate; seq 12000 | awk "{ printf \"%05d\\t%0993d\\n\", \$1, \$1 }" >in'
    for_each "$nodes" as_root "/init shape_rdma ${3:-}"
    start "$1" "timeout -k 5 400 $2 $shuffling"
}

finish_shuffle() {
    open_gate
    ends_with 0
    on_server '[ -e out/_SUCCESS ]; LC_ALL=C sort out/part-* | cmp - in'
}

finish_in_the_same_launch() {
    finish_shuffle
    never_says 'crashed|relaunching|not survive|talk over TCP|UCX_WARN_UNUSED'
    has_sent 5000000 || wrong "RDMA has carried only $(rdma_bytes) bytes"
    on_server 'grep -q "\"epoch\":1,"  out/.trireme/status.json'
}

# outlast_ucx VICTIM: the time is the fault here, not a way to wait for something.
outlast_ucx() {
    kill_rank "$1"
    sleep $ucx_gives_up_seconds
    finish_in_the_same_launch
}

lose_leader() {
    start_shuffle "$@"
    await_gate
    outlast_ucx "$(leader_host)"
    says 'was elected leader'
}

case_leader_killed() { lose_leader n1 "$mpirun run"; }

case_worker_killed() {
    start_shuffle head 'trireme run --host n1,n2,n3'
    await_gate
    outlast_ucx "$(other_than "$(leader_host)")"
}

# Eight seeds in a row have each combination of victim, launcher and lost packets.
case_seeded_death_in_mid_shuffle() {
    local launchers=("$mpirun run" 'trireme run --host n1,n2,n3') losses=(1% 0%) bytes=$((1000000 + RANDOM * 100)) victim
    start_shuffle n1 "${launchers[seed / 2 % 2]}" "rate 4mbit loss ${losses[seed / 4 % 2]}"
    await '[ -e out/.trireme/status.json ]'
    victim=$(leader_host)
    [ $((seed % 2)) = 1 ] || victim=$(other_than "$victim")
    eventually has_sent $bytes
    kill_rank "$victim"
    say "killed the rank on $victim after $(rdma_bytes) bytes"
    await 'grep -q rank_lost out/.trireme/events.jsonl'
    finish_in_the_same_launch
}

# It also shows that this network gives up on a dead rank, without which the other cases would prove nothing.
case_site_demands_connections() {
    on head 'echo UCX_TLS=rc,sm,self >ucx.conf'
    start_shuffle n1 'trireme run --host n1,n2,n3'
    await_gate
    kill_rank n3
    await_message 'relaunching over TCP'
    finish_shuffle
    says 'crashed'
    [ "$(grep -c 'UCX_TLS=rc,sm,self in ./ucx.conf' "$said")" = 1 ]
}

case_tcp_beside_a_fast_device_is_mentioned() {
    environment="export OMPI_MCA_pml=^ucx"
    start_shuffle n1 "$mpirun run"
    finish_shuffle
    [ "$(grep -c 'talk over TCP.*rxe0.*--network fast' "$said")" = 1 ]
}

case_a_fast_network_that_reaches_nobody_is_left() {
    start_shuffle head 'trireme run --host n1,n2,n3' 'loss 100%'
    finish_shuffle
    says 'cannot be reached over the fast network|MPI has not started'
    says 'relaunching over TCP'
}

# ---- Other MPIs ----

# relink NAME FLAG…: makes /opt/trireme-NAME. Only three sources know MPI, so only those are compiled again.
relink() {
    local build=$cluster/last-build copy=$software/trireme-$1 libraries
    libraries=$(sed -n "s/^dependency_libs='\(.*\)'/\1/p" "$build/libtrm.la" | sed 's/ -lmpi\b//')
    rm -rf "$copy"
    cp -a "$software/trireme" "$copy"
    cp "$build/.libs/libtrm.a" "$cluster/rest.a"
    ar d "$cluster/rest.a" libtrm_la-transport_mpi{,_exit,_probe}.o
    # shellcheck disable=SC2086
    "${CC:-cc}" -O2 -shared -fPIC -I"$source" -I"$build" "$source"/runtime/mpi/transport_mpi*.c -o "$(realpath "$copy/lib/libtrireme.so")" \
        -Wl,--version-script="$source/libtrireme.map" -Wl,--whole-archive "$cluster/rest.a" -Wl,--no-whole-archive \
        "${@:2}" $libraries
    for_each "$guests" mount_software
}

# use_conda_mpi NAME: sets $mpirun, and $trireme. Its UCX has another place for the site's settings.
use_conda_mpi() {
    local prefix=$software/$1
    # shellcheck source=tests/support/conda_mpi.sh
    . "$top/tests/support/conda_mpi.sh"
    conda_mpi "$1" "$prefix" || cannot "$1 needs micromamba and conda-forge"
    on head 'cp /etc/ucx/ucx.conf .'
    relink "$1" -I"$prefix/include" "$prefix/lib/libmpi.so" -Wl,-rpath,"$prefix/lib"
    trireme=/opt/trireme-$1/bin/trireme
    mpirun="$prefix/bin/mpirun --host n1,n2,n3 $trireme"
    environment="PATH=$prefix/bin:\$PATH"
}

case_mpich_5_survives_its_leader() {
    use_conda_mpi mpich5
    lose_leader n1 "$mpirun run"
}

case_open_mpi_5_survives_its_leader() {
    use_conda_mpi openmpi5
    environment="$environment; export OMPI_MCA_pml_ucx_devices=any"
    lose_leader n1 "$mpirun run"
}

case_open_mpi_5_without_uct_survives_its_leader() {
    use_conda_mpi openmpi5
    environment="$environment; export OMPI_MCA_btl=^uct"
    lose_leader n1 "$mpirun run"
    on_server 'grep -q "\"transport\":\"ucx\"" out/.trireme/status.json'
}

# Only the first host gets the variable.
case_open_mpi_5_with_named_devices_survives_a_worker() {
    use_conda_mpi openmpi5
    environment="$environment; export UCX_NET_DEVICES=rxe0:1"
    start_shuffle n1 "$trireme run --host n1,n2,n3"
    await_gate
    outlast_ucx n3
}

case_open_mpi_5_survives_its_leader_under_trireme_run() {
    use_conda_mpi openmpi5
    environment="$environment; export OMPI_MCA_pml_ucx_devices=any"
    lose_leader n1 "$trireme run --host n1,n2,n3"
}

# A run with chunks in its rank's memory has the sticky bit. Those whose name begins with f have been fetched.
has_slice_in_memory() { as_root n2 'find /tmp -name "f*.run" -perm -1000 2>/dev/null' | grep -q .; }

# A job of commands has no pool, so this one is a kernel.
case_slices_arrive_in_memory() {
    local shuffling='./job.so --unwatched=gate --tasks 6 --partitions 3 --compress none --speculate off in -o out'
    on head <<END
cc -shared -fPIC \$(pkg-config --cflags trireme) -include trireme.h -include stdlib.h -x c - -o job.so <<'KERNEL'
static int map(trm_task *task, const trm_record *line)
{
    trm_emit(task, line->data, 5, line->data + 6, line->len - 6);
    return 0;
}
static int await(trm_task *task) { return task->reducing && system("$at_gate"); }
static int pass(trm_task *task, const void *key, size_t len, trm_records *values)
{
    for (const trm_record *one; (one = trm_next(values));)
        trm_emit(task, key, len, one->value, one->len);
    return 0;
}
TRM_JOB(job, .in = {{.map = map}}, .setup = await, .reduce = pass);
KERNEL
END
    start_shuffle n1 "$mpirun run"
    await_gate
    eventually has_slice_in_memory
    finish_in_the_same_launch
}
