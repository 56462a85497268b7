# shellcheck shell=bash disable=SC2154,SC2016
# The commands of the manual's page on clusters. Its kernel gets fewer steps, and its last task waits at a gate.
# shellcheck source=tests/support/steps.sh
. "$top/tests/support/steps.sh"

# prepare_page EDIT: compiles the kernel, and edits the batch script with sed.
prepare_page() {
    local page=$cluster/logs/page
    rm -rf "$page"
    mkdir -p "$page/gate" "$page/tests/support"
    cp "$top/tests/support/shown_output.py" "$page/tests/support"
    srcdir=. steps "$page" "$top/docs/on-a-cluster.md"
    sed -i -e '1i #include <stdlib.h>' -e 's/100000000000/100000/' \
        -e "/trm_emitf/i if (rate > 3.8 && system(\"$at_gate\")) return 1;" "$page/scan.c"
    sed -i -e "s/per-node=128/per-node=${TRM_CLUSTER_CORES:-1}/" -e "$1" "$page/job.sh"
    tar -C "$page" -c . | log_in user head "tar -xm -C $directory"
    start_slurm
    step 1
}

step() { on head "sh -e step-0$1"; }

ends_right() {
    await 'sleep 2; ! squeue -h | grep -q .'
    on_server 'cat scan.log; grep -q "reusing [1-5] of 6" scan.log'
    step 6
    on head 'trireme test ./scan.so rates | cmp - out/part-*'
}

follow_page() {
    prepare_page "$1"
    step 2
    await '[ -e gate/waits ] && trireme status out | grep -q "5 of 6" && trireme logs out | grep -q "rate 3.9"'
    step 3
    step 4
    step 5
    open_gate
    ends_right
}

case_under_mpirun() { follow_page ''; }
case_without_mpirun() { follow_page '/^mpirun/d; s/^# trireme/trireme/'; }

case_script_requeues_itself() {
    prepare_page s/3h58m/60s/
    step 2
    await 'sleep 2; squeue -h -o %r | grep -q BeginTime'
    open_gate
    for_each "$nodes" on 'rm -rf /tmp/trireme-*'
    on head 'scontrol update jobid=$(squeue -h -o %i) StartTime=now+2'
    ends_right
}
