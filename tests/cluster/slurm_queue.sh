#!/bin/sh
# Allocations of a real Slurm share a farm, and serve a queue.
# shellcheck disable=SC2016
srcdir=${srcdir:-.}
builddir=${builddir:-.}
# shellcheck source=tests/support/slurm.sh
. "$srcdir/tests/support/slurm.sh"
slurm_isolate "$0" "$(cd "$builddir" && pwd)/slurm-packages"
# shellcheck source=tests/cases/queue/queue.sh
. "$srcdir/tests/cases/queue/queue.sh"
unset CUDA_VISIBLE_DEVICES ROCR_VISIBLE_DEVICES HIP_VISIBLE_DEVICES ZE_AFFINITY_MASK GPU_DEVICE_ORDINAL
slurm_start "$work/slurm" || { fail 'a Slurm of two hosts' "$why"; finish; }
ln -s "$srcdir/tests/cases/farm/hold_gpus.sh" "$work/bin/hold_gpus"
job=$$

batch() { # ARGUMENT…: sets $id
    id=$(trireme sbatch "$@" | sed -n 's/^Submitted batch job //p')
    ids="${ids:-} $id"
    trap '[ $? = 0 ] || { cat ./*-*.out >>"$work/err"; scancel $ids; }' EXIT
}
has_state() { scontrol -o show job "$1" | grep -Eq "JobState=($2)"; }
completes() {
    eventually has_state "$1" 'COMPLETED|FAILED'
    has_state "$1" COMPLETED || wrong 'the batch job has failed'
}
has_done() { trireme status farm | grep -q " $1 of 12 done"; }
have_begun() { [ "$(find . -maxdepth 1 -name '*.began' | wc -l)" -ge "$1" ]; }
open_gates() { for began in *.began; do : >"${began%.*}"; done; }
count_finished() { trireme each --finished -o farm | sed 's/$/.began/' | xargs grep -c . >>finished; }
has_voters() { [ "$(grep -os '"state":"ready","voter":true' farm/.each/launches/*/.trireme/status.json | wc -l)" = 3 ]; }

case_a_farm_outlives_one_allocation_and_the_leader_of_the_other() {
    # On a busy machine, scancel may reach a command long before its rank.
    set -- --executors 1 --retries 2 -o farm 'gate {} && echo {}' ::: 1 2 3 4 5 6 7 8 9 10 11 12
    batch --submit -c 1 each "$@"
    first=$id
    eventually have_begun 1
    batch --submit -N 2 -c 1 each -n 3 "$@"
    eventually have_begun 4
    open_gates
    eventually has_done 4
    eventually have_begun 8
    count_finished

    scancel "$first"
    eventually has_state "$first" CANCELLED
    exits 0 trireme status farm
    grep -q "joined by Slurm job $id" "$work/stdout"
    open_gates
    eventually has_done '[78]'
    eventually has_voters
    count_finished

    kill -9 "$(sed 's/.*"leader_pid":\([0-9]*\).*/\1/' farm/.each/launches/*/.trireme/status.json)"
    seq 12 | xargs touch
    completes "$id"
    prints "$(seq 12)\n" parts farm
    cut -d: -f1 finished | xargs grep -c . | cmp - finished || wrong 'a finished command has run again'
}

case_a_batch_job_serves_a_queue_with_all_its_GPUs() {
    trireme submit --gpus 2 ": {}; hold_gpus 4 CUDA_VISIBLE_DEVICES '\$SLURMD_NODENAME:\$CUDA_VISIBLE_DEVICES'" ::: a b c d >id
    batch -N 2 --gpus-per-node 4 -t 1:00:00 serve -j 2 --idle 0 --submit
    completes "$id"
    exits 0 trireme status q
    prints_sorted 'n1:0,1\nn1:2,3\nn2:0,1\nn2:2,3\n' trireme wait --print "$(cat id)"
}

# `place NAME` prints its host, cores and GPUs, and waits for the file NAME.
cat >"$work/bin/place" <<'END'
#!/bin/sh
echo "$(hostname) $(grep Cpus_allowed_list /proc/self/status) ${CUDA_VISIBLE_DEVICES:-}"
[ $# = 0 ] || gate "$1"
END
chmod +x "$work/bin/place"

case_srun_stays_on_the_cores_and_GPUs_of_its_command() {
    submit --gpus 1 'place >{#}.own; srun $(echo {}) place open >{#}.step' ::: '' -n1 '--exclusive -N 1 -uc1' '--mem 10'
    batch -N 2 -c 2 --gpus-per-node 4 serve -j 2 --idle 0 --submit
    eventually has_lines open.began 4
    : >open
    completes "$id"
    exits 0 trireme wait
    for number in 1 2 3 4; do holds $number.step "$(cat $number.own)\n"; done
}

case_srun_gets_the_tasks_and_hosts_that_it_asks_for() {
    printf '#!/bin/sh\necho export MINE=yes\n' >prolog
    chmod +x prolog
    submit --cores 2 'hostname >own; srun -n 2 hostname >pair; srun --mpi=pmix -n 2 ./caller "echo once" >mpi
        srun --export=NONE --task-prolog "$PWD/prolog" /usr/bin/printenv MINE SLURM_CPUS_PER_TASK >variables
        export SLURM_OVERLAP=1; srun -N 2 hostname >both; srun -n 4 -c 1 hostname >four; TRIREME_SRUN=job srun hostname >all'
    mpicc "$srcdir/tests/cases/farm/calling_rank.c" -o caller
    batch -N 2 -c 2 serve -j 2 --idle 0 --submit
    completes "$id"
    exits 0 trireme wait --print
    holds pair "$(cat own own)\n"
    holds mpi 'once\n'
    holds variables 'yes\n2\n'
    for file in both four all; do prints 'n1\nn2\n' sort -u $file; done
}

has_ended() { ! grep -qs '^State:.[^Z]' "/proc/$1/status"; }

case_srun_ends_its_step_when_its_command_is_cancelled() {
    submit 'srun gate open; true'
    batch -c 1 serve --submit
    eventually test -s open.began
    exits 0 trireme cancel 1
    eventually has_ended "$(cat open.began)"
    scancel "$id"
    eventually has_state "$id" CANCELLED
}

case_srun_is_not_found_where_Slurm_is_not_on_the_PATH() {
    env PATH="$PWD/nothing" "$(command -v trireme)" submit 'command -v srun || echo none' >id
    batch -c 1 serve --idle 0 --submit
    completes "$id"
    prints 'none\n' trireme wait --print
}

case_srun_in_a_farm_runs_once() {
    set -- each -j 1 -o farm srun echo ::: a b c
    id=$(sbatch --parsable -N 2 -n 4 --gpus 4 -o said -e "$work/err" --wrap "trireme $*")
    completes "$id"
    prints 'a\nb\nc\n' parts farm
    exits 0 trireme "$@"
    says 'done already'
}

case_a_Python_script_uses_all_hosts_of_its_batch_job() {
    python=${TRM_PYTHON:-/usr/bin/python3}
    "$python" -c 'import cloudpickle' 2>/dev/null || skip_case 'there is no cloudpickle'
    cat >hosts.py <<'END'
import os, trireme
def meet(_):
    return os.popen("touch $SLURMD_NODENAME; gate n1; gate n2; printf $SLURMD_NODENAME").read()
print(*sorted(trireme.map(meet, "ab", options=["-j1"])), *trireme.mapreduce(lambda x: [(0, x)], lambda _, v: sum(v), [1, 2]))
END
    id=$(PYTHONPATH=$srcdir/python PYTHONDONTWRITEBYTECODE=1 sbatch --parsable -N 2 -o said -e "$work/err" --wrap "$python hosts.py")
    completes "$id"
    holds said 'n1 n2 (0, 3)\n'
}

case_a_rank_of_another_program_starts_a_farm_on_all_hosts() {
    mpicc "$srcdir/tests/cases/farm/calling_rank.c" -o caller
    echo "trireme each -q -j1 'touch \$SLURMD_NODENAME; gate n1; gate n2; echo {}' ::: a b && rm n1 n2" >farm
    id=$(sbatch --parsable -N 2 -o said -e "$work/err" --wrap "mpirun -n 2 ./caller 'sh farm' && srun --mpi=pmix ./caller 'sh farm'")
    completes "$id"
    holds said 'a\nb\na\nb\n'
}

case_a_step_on_the_last_host_starts_a_farm_on_all_hosts() {
    echo "trireme each -q -j1 'touch \$SLURMD_NODENAME; gate n1; gate n2; echo {}' ::: a b" >farm
    id=$(sbatch --parsable -N 2 -o said -e "$work/err" --wrap 'srun -N 1 -n 1 -w n2 sh farm')
    completes "$id"
    holds said 'a\nb\n'
}

case_a_step_on_the_last_host_starts_the_ranks_that_it_asks_for() {
    echo 'trireme each -q --ranks 2 -j1 echo ::: a b' >farm
    id=$(sbatch --parsable -N 2 -o said -e "$work/err" --wrap 'srun -N 1 -n 1 -w n2 sh farm')
    completes "$id"
    holds said 'a\nb\n'
}

case_a_batch_job_is_queued_again_if_work_remains() {
    [ -n "${TRM_TEST_FULL:-}" ] || skip_case 'only with TRM_TEST_FULL'
    submit true
    submit gate open
    batch -t 1 serve --idle 0 --submit
    eventually test -e open.began
    eventually has_state "$id" PENDING
    exits 4 trireme status q
    : >open
    scontrol update JobId="$id" StartTime=now+2
    completes "$id"
    exits 0 trireme status q
}

run_cases
