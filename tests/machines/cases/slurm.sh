# shellcheck shell=bash disable=SC2154,SC2016
# Jobs within Slurm's limits of time and memory.

# submit SBATCH-OPTIONS COMMAND: the command prints a script.
submit() {
    start_slurm
    id=$(on head "$2 | sbatch --parsable -o log $1")
}

ends_as() {
    await "sleep 2; ! squeue -h -j $id | grep -q ."
    on_server "cat log; scontrol show job $id | grep JobState=$1"
}

case_requeues_at_its_limit() {
    close_gate
    submit '' "trireme sbatch -N 2 -c 1 -t 1 $gated"
    await "sleep 2; squeue -h -j $id -o %r | grep -q BeginTime"
    open_gate
    for_each "$nodes" on 'rm -rf /tmp/trireme-*'
    on head "scontrol update jobid=$id StartTime=now+2"
    ends_as COMPLETED
    is_right
}

# Each state notes its progress, here in steps, at byte 24.
saved_steps() { on_server 'for state in out/.trireme/trireme.tasks/[01]; do od -An -tu8 -j24 -N8 $state; done | sort -n | sed -n 1p'; }
has_saved_beyond() { [ "$(saved_steps)" -gt "$1" ]; }

requeue_at_limit() {
    await "sleep 2; squeue -h -j $id -o %r | grep -q BeginTime"
    has_saved_beyond "$steps" || wrong "the allocation got no further"
    steps=$(saved_steps)
    for_each "$nodes" on 'rm -rf /tmp/trireme-*'
    on head "scontrol update jobid=$id StartTime=now+2"
}

# time_steps COUNT: sets $took_ms, which includes the launch.
time_steps() {
    took_ms=$(date +%s%3N)
    on n1 "trireme run -q ensemble -p steps=$1 -o -"
    took_ms=$(($(date +%s%3N) - took_ms))
}

# A member gets about 90 seconds of steps, so that it outlasts two allocations and the next save.
case_ensemble_outlasts_limits_and_power_cut() {
    local steps=0 trial=5000000 took_ms launch_ms ensemble
    time_steps 1 # fills the caches
    time_steps 1
    launch_ms=$took_ms
    time_steps $trial
    ensemble="ensemble --tasks 2 -p steps=$((trial * 90000 / (took_ms - launch_ms)))"
    submit '' "trireme sbatch -N 2 -c 1 -t 1 $ensemble -o out"
    requeue_at_limit
    await "squeue -h -j $id -o %T | grep -q RUNNING"
    requeue_at_limit
    eventually has_saved_beyond "$steps"
    power_off n1 n2 n3
    on head "scancel $id"
    on_server 'cat log; [ ! -e out/_SUCCESS ]'
    on head "trireme run --executors 2 $ensemble -o out"
    on_server 'cat out/part-*' | cmp - <(eval "$software/trireme/bin/trireme run -q $ensemble -o -")
}

case_scancel_leaves_five_seconds() {
    on head 'echo "trap \"sleep 4; touch cleaned.\$1; exit 1\" TERM; touch began.\$1; sleep 600 & wait" >work'
    submit '' "trireme sbatch -N 2 -c 1 -t 10 each -o out 'exec sh work {}' ::: 1 2"
    await '[ -e began.1 ] && [ -e began.2 ]'
    on head "scancel $id"
    ends_as CANCELLED
    on_server 'ls cleaned.1 cleaned.2'
}

case_scancel_during_a_checkpoint() {
    local loop='pagerank links --tasks 2 --partitions 2 -p rounds=40 -p precision=-1'
    on_server 'seq 20000 | awk "{ print \$1 \"\\t\" \$1 * 7 % 5003 + 1 }" >links'
    submit '' "trireme sbatch -N 2 -c 1 -t 10 $loop -o out"
    on_server "timeout 300 sh -c 'until [ -e out/.trireme/trireme.checkpoint ]; do sleep 0.1; done'; scancel $id"
    ends_as CANCELLED
    on_server 'grep "saved a checkpoint" log'
    on head "trireme run -q $loop -o wanted" &
    on n3 "trireme run $loop -o out"
    wait $!
    on_server 'diff -r -x .trireme -x _SUCCESS out wanted'
}

case_sorts_beyond_its_memory() {
    on_server 'trireme run teragen -p records=3000000 -o in'
    submit '-N 1 --mem 200M' "printf '#!/bin/sh\ntrireme run terasort in -o out && trireme run teravalidate out -o -\n'"
    ends_as COMPLETED
    on_server '[ $(cat out/part-* | wc -c) = 300000000 ]; rm -r in out'
}
