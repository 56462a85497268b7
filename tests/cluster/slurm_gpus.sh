#!/bin/sh
# A job uses every GPU that Slurm has given it, and no other, however it asked for them. Each host has four stand-ins.
# shellcheck disable=SC2016,SC2086
srcdir=${srcdir:-.}
builddir=${builddir:-.}
# shellcheck source=tests/support/slurm.sh
. "$srcdir/tests/support/slurm.sh"
slurm_isolate "$0" "$(cd "$builddir" && pwd)/slurm-packages"
# shellcheck source=tests/cases/cases.sh
. "$srcdir/tests/cases/cases.sh"
unset CUDA_VISIBLE_DEVICES ROCR_VISIBLE_DEVICES HIP_VISIBLE_DEVICES ZE_AFFINITY_MASK GPU_DEVICE_ORDINAL
slurm_start "$work/slurm" || { fail 'a Slurm of two hosts' "$why"; finish; }
ln -s "$srcdir/tests/cases/farm/hold_gpus.sh" "$work/bin/hold_gpus"
case $(trireme version) in *MPICH*) plugin=pmi2 ;; *) plugin=pmix ;; esac
all='n1:0 n1:1 n1:2 n1:3 n2:0 n2:1 n2:2 n2:3'
halves='n1:0 n1:1 n2:0 n2:1'
only_full() { [ -n "${TRM_TEST_FULL:-}" ] || skip_case 'only with TRM_TEST_FULL'; }

# batch REQUEST COMMAND: sbatch --wait would look only every few seconds.
batch() {
    rm -f status
    sbatch --quiet -N 2 $1 -o "$work/err" --wrap "timeout $JOB_SECONDS $2; echo \$? >status"
    job=$$
    await 'the batch job ends' test -s status
    holds status '0\n'
}

# uses 'HOST:GPU…' REQUEST COMMAND: a command runs on each of these at once, and on no other.
uses() {
    rm -rf out arrived
    seq 11 34 >in
    echo "exec hold_gpus $(echo "$1" | wc -w) CUDA_VISIBLE_DEVICES '\$SLURMD_NODENAME:\$CUDA_VISIBLE_DEVICES'" >hold
    case $3 in
    *' each'*) batch "$2" "$3 --gpus 1 --unwatched=arrived -o out sh hold :::: in" ;;
    *) batch "$2" "$3 --gpus 1 --split-size 3 --speculate off --unwatched=arrived --map 'sh hold' in -o out" ;;
    esac
    got=$(parts out | sort -u | xargs)
    [ "$got" = "$1" ] || wrong "$2, $3: '$got', not '$1'"
}

case_a_count_per_task_on_unequal_hosts() {
    uses 'n1:0 n1:1 n1:2 n1:3 n2:0' '-n 5 --gpus-per-task=1' 'trireme each --mpirun srun'
}

case_a_total() { uses "$all" '--gpus=8 --exclusive' 'trireme each'; }

case_ranks_that_srun_has_bound() { uses "$halves" '--ntasks-per-node=2 --gpus-per-task=1' "srun --mpi=$plugin trireme run"; }

case_ranks_that_srun_has_bound_in_pairs() {
    only_full
    uses "$all" '--ntasks-per-node=4 --gpus-per-node=4' "srun --mpi=$plugin --gpu-bind=mask_gpu:0x3,0xc trireme run"
}

case_every_request_with_each_launcher() {
    only_full
    for command in 'trireme each' 'trireme each --mpirun srun'; do
        uses "$all" '--ntasks-per-node=4 --gpus-per-task=a100:1' "$command"
        uses 'n1:0 n1:1 n1:2 n1:3 n2:0 n2:1' --gpus=6 "$command"
        uses "$halves" '--gpus=4 --ntasks-per-gpu=1' "$command"
        uses "$halves" '--gpus-per-node=2 --cpus-per-gpu=2 --mem-per-gpu=500' "$command"
        uses "$all" '--gres=gpu:2 --exclusive' "$command"
        uses "$all" --exclusive "$command"
    done
}

case_whole_hosts_from_a_login_host() {
    only_full
    exits 0 salloc -N 2 --exclusive trireme each --unwatched=arrived --gpus 4 "hold_gpus 2 CUDA_VISIBLE_DEVICES" ::: a b c d e f g h
}

case_a_step_on_fewer_hosts() {
    only_full
    uses 'n1:0 n1:1 n1:2 n1:3' '--gpus=8 --exclusive' 'trireme each --mpirun srun -n 1'
    batch '--gpus=8 --exclusive' 'trireme run --executors 1 -n 2 wordcount in -o words'
}

case_the_gpus_of_another_job_are_left_alone() {
    only_full
    other=$(sbatch --parsable -w n2 --gpus=2 --mem=10 --wrap ': >began; exec sleep 600') job=$$
    trap 'scancel "$other"' EXIT
    await 'the other job runs' test -e began
    for program in "$trireme" "$builddir/tests/cluster/trireme_mpich"; do
        [ ! -x "$program" ] || uses 'n1:0 n1:1 n2:2 n2:3' '--gres=gpu:2 --mem=1000' "$program each"
    done
}

run_cases
