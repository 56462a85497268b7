#!/bin/sh
# Each executor has the environment of the rank whose cores it uses. Of ten ranks, 0, 3 and 6 can be working ranks.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"
export OMPI_MCA_rmaps_base_oversubscribe=1 PRTE_MCA_rmaps_default_mapping_policy=:oversubscribe

# Even ranks have EVEN, and odd ones lack it. LARGE takes more than a socket holds.
own_variables='export WORK=w$rank LARGE1=$(seq -s, 20000)$rank LARGE2=$(seq -s, 20000) LARGE3=$(seq -s, 20000)
    [ $((rank % 2)) = 1 ] || export EVEN=e'
shows_them='echo $TRIREME_SLOT $WORK ${EVEN-unset} ${LARGE1##*,} ${OMPI_COMM_WORLD_RANK-}${PMI_RANK-}'
each_has_its_own() {
    sort -n seen >sorted
    holds sorted "$(seq 0 9 | awk '{ print $1 + 1, "w" $1, $1 % 2 ? "unset" : "e", "20000" $1 }')\n"
}

# begin SCRIPT COMMAND…: each rank runs SCRIPT first. Returns when ten of twenty tasks wait in `gate open`.
begin() {
    script=$1
    shift
    seq 10 29 >twenty
    start timeout --foreground -k 10 "$JOB_SECONDS" "$mpirun" -n 10 \
        sh -c "rank=\${OMPI_COMM_WORLD_RANK:-\$PMI_RANK}; $script"'
            exec "$@"' sh "$@" --voters 3 --executors 1 --split-size 3 --speculate off "$PWD/twenty" -o "$PWD/out"
    eventually has_lines open.began 10
}
begin_commands() { begin "$1" trireme run --strict --map "cd '$PWD'; $shows_them >>seen; gate open; cat"; }

# end_with LENDERS
end_with() {
    : >open
    ends 0 "$job"
    parts out | cut -f 1 | cmp - twenty
    [ "$(trireme status --json out | grep -o lends_to | wc -l)" = "$1" ] || wrong "not $1 ranks have lent their cores"
}
says_once() { [ "$(grep -acE -e "$1" "$work/err")" = 1 ] || wrong "not said once: $1"; }

# Its constructor reads WORK, as a library's would.
write_kernel() {
    cat >kernel.c <<END
#include <stdio.h>
#include <stdlib.h>
#include <trireme.h>
static char command[400];
__attribute__((constructor)) static void load(void)
{
    snprintf(command, sizeof command, "WORK=%s; %s >>seen; gate open", getenv("WORK"), "$shows_them");
}
static int map(trm_task *task, const trm_record *line)
{
    trm_emit(task, line->data, line->len, "", 0);
    return system(command) != 0;
}
TRM_JOB(shows, .in = {{.map = map}});
END
}
link_program() {
    [ "$sanitized" = 0 ] || skip_case 'the program would need the sanitizer'
    ${CC:-cc} -I"$srcdir/jobs" "$1" -o program -L"$builddir/.libs" -Wl,-rpath,"$builddir/.libs" -ltrireme
}

case_commands_get_the_variables_of_their_rank() {
    begin_commands "$own_variables"
    each_has_its_own
    end_with 7
    never_says 'differ in'
}

case_a_kernel_gets_them_also_in_a_new_executor() {
    write_kernel
    compile_kernel kernel <kernel.c
    begin "$own_variables" trireme run --strict --max-attempts 20 ./kernel.so
    each_has_its_own
    rm seen
    while read -r executor; do
        until grep -q '^trireme-x' "/proc/$executor/comm"; do executor=$(parent_of "$executor"); done
        echo "$executor"
    done <open.began >executors
    xargs kill -9 <executors
    eventually has_lines open.began 20
    each_has_its_own
    end_with 7
}

case_a_standalone_program_gets_them() {
    write_kernel
    link_program kernel.c
    begin "$own_variables" ./program --strict
    each_has_its_own
    end_with 7
}

case_ranks_in_other_containers_work_alone() {
    unshare --mount true 2>/dev/null || skip_case 'cannot create a mount namespace'
    begin_commands '[ $rank != 5 ] || exec unshare --mount "$@"'
    end_with 6
    says_once 'ranks 3 and 5 differ in their containers'
}

case_ranks_with_other_libraries_work_alone() {
    begin_commands "$own_variables"'; export LD_LIBRARY_PATH=${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}/lib$((rank == 4 || rank == 8))'
    each_has_its_own
    end_with 5
    says_once 'differ in'
    says 'ranks (3 and 4|6 and 8) differ in LD_LIBRARY_PATH, so'
}

case_a_preloaded_library_may_have_read_any_variable() {
    [ "$sanitized" = 0 ] || skip_case 'the sanitizer must be loaded first'
    begin_commands 'export LD_PRELOAD=libm.so.6 WORK=w$((rank == 4))'
    end_with 6
    says_once 'ranks 3 and 4 differ in WORK, which a library in LD_PRELOAD'
}

case_ranks_with_other_limits_directories_or_gpus_work_alone() {
    begin_commands 'case $rank in 1) ulimit -S -s 7000 ;; 4) cd / ;; 7) umask 007 ;; 8) export CUDA_VISIBLE_DEVICES=7 ;; esac'
    end_with 3
    says_once 'differ in'
}

# As Slurm does it: each task has a cgroup and the same variables, but two may not use a device.
case_ranks_that_are_confined_to_other_devices_work_alone() {
    step=/sys/fs/cgroup/devices$(sed -n 's/^[0-9]*:devices://p' /proc/self/cgroup)/step_trireme_test_$$
    mkdir "$step" 2>/dev/null || skip_case 'cannot create a cgroup for devices'
    for task in $(seq 0 9); do mkdir "$step/task_$task"; done
    echo 'c 1:7 rwm' | tee "$step/task_4/devices.deny" >"$step/task_8/devices.deny" # /dev/full
    set +e
    (
        set -e
        begin_commands "echo \$\$ >'$step'/task_\$rank/cgroup.procs; true 2>/dev/null </dev/full || export WORK=denied"
        end_with 5
    )
    status=$?
    set -e
    eventually remove_cgroups
    [ $status = 0 ]
    says_once 'differ in their devices'
}
remove_cgroups() { find "$step" -depth -type d -exec rmdir {} + 2>/dev/null; }

case_the_settings_of_a_lean_start_reach_no_task() {
    unset HWLOC_COMPONENTS
    echo a >in
    prints '0\n' trireme run -q -n 2 --map 'env | grep -cE "^(HWLOC_(COMPONENTS|PLUGINS_PATH)|OMPI_MCA_(coll|osc|op|orte_bound))" || :' in -o -
    prints '0\n' "$mpirun" -n 2 trireme run -q --map 'env | grep -cE "^OMPI_MCA_(coll|osc|op)=" || :' in -o -
}

case_the_user_may_choose_the_component_of_hwloc_that_a_lean_start_skips() {
    [ "$(uname -m)" = x86_64 ] || skip_case 'only x86 has that component'
    echo a >in
    prints 'a\n' env HWLOC_COMPONENTS=x86,stop trireme run -q --map cat in -o -
}

case_a_kernel_that_uses_hwloc_gets_its_plugins() {
    [ "$sanitized" = 0 ] || skip_case 'the sanitizer finds leaks in the plugin'
    unset HWLOC_COMPONENTS HWLOC_PLUGINS_BLACKLIST
    ls /usr/lib/*/hwloc/hwloc_pci.so >/dev/null 2>&1 || skip_case 'hwloc has no plugins here'
    compile_kernel devices <<'END'
#include <dlfcn.h>
static int map(trm_task *task, const trm_record *line)
{
    void *topology;
    int (*init)(void **) = (int (*)(void **))dlsym(dlopen("libhwloc.so.15", RTLD_LAZY), "hwloc_topology_init");
    return init(&topology) || system("grep -q hwloc_pci /proc/$PPID/maps") ? trm_fail(task, "no plugin") : 0;
}
TRM_JOB(devices, .in = {{.map = map}});
END
    echo a >in
    exits 0 trireme run --max-attempts 1 ./devices.so in -o one
    exits 0 trireme run --max-attempts 1 -n 2 ./devices.so in -o two
}

case_trireme_test_sets_the_variables_of_kernels() {
    compile_kernel variables <<'END'
static int map(trm_task *task, const trm_record *line)
{
    char text[32] = "";
    FILE *shell = popen("cd / && f=$(mktemp -p \"${TRIREME_SCRATCH:?}\") && printf %s $TRIREME_SLOT,$OMP_NUM_THREADS", "r");
    trm_emit(task, text, fread(text, 1, sizeof text, shell), "", 0);
    return pclose(shell) != 0;
}
TRM_JOB(variables, .in = {{.map = map}});
END
    echo a >in
    mkdir tmp
    prints '1,1\t\n' env TMPDIR=tmp trireme test ./variables.so in
    prints '1,3\t\n' env TMPDIR=tmp OMP_NUM_THREADS=3 trireme test ./variables.so in
    prints '' ls -A tmp
}

run_cases
