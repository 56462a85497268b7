#!/bin/sh
# Kernels that call MPI, and commands and kernels that start their own mpirun.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"
export OMPI_MCA_rmaps_base_oversubscribe=1 PRTE_MCA_rmaps_default_mapping_policy=:oversubscribe
export OMPI_MCA_mpi_yield_when_idle=1
launch() { timeout "$JOB_SECONDS" "$@"; }
needs() { command -v "$1" >/dev/null || skip_case "there is no $1"; }

case_a_kernel_may_start_a_world_of_one() {
    needs mpicc
    [ "$sanitized" = 0 ] || skip_case "a sanitizer would report the MPI that is never finalized"
    CC=mpicc compile_kernel world <<'END'
#include <mpi.h>
static int map(trm_task *task, const trm_record *line)
{
    int started, ranks, own = atoi(line->data), sum;
    MPI_Initialized(&started);
    if (!started)
        MPI_Init(NULL, NULL);
    MPI_Comm_size(MPI_COMM_WORLD, &ranks);
    MPI_Allreduce(&own, &sum, 1, MPI_INT, MPI_SUM, MPI_COMM_WORLD);
    trm_emitf(task, line->data, line->len, "%d of %d", sum, ranks);
    return 0;
}
TRM_JOB(world, .in = {{.map = map, .task_records = 1}});
END
    seq 4 >in
    alone='1\t1 of 1\n2\t2 of 1\n3\t3 of 1\n4\t4 of 1\n'
    prints "$alone" launch trireme test ./world.so in
    prints "$alone" launch trireme run --strict --executors 2 ./world.so in -o -
    prints "$alone" launch trireme run --strict -n 2 ./world.so in -o -
    prints "$alone" launch "$mpirun" -n 2 trireme run --strict ./world.so in -o -
}

case_a_task_with_its_own_process_may_finalize() {
    needs mpicc
    [ "$sanitized" = 0 ] || skip_case "a sanitizer would report the leaks of MPI"
    CC=mpicc compile_kernel whole <<'END'
#include <mpi.h>
static int map(trm_task *task, const trm_record *line)
{
    int ranks;
    MPI_Init(NULL, NULL);
    MPI_Comm_size(MPI_COMM_WORLD, &ranks);
    trm_emitf(task, line->data, line->len, "%d", ranks);
    return MPI_Finalize();
}
TRM_JOB(whole, .in = {{.map = map, .task_records = 1}}, .new_process = true);
END
    seq 3 >in
    prints '1\t1\n2\t1\n3\t1\n' launch "$mpirun" -n 2 trireme run --executors 1 ./whole.so in -o -
    never_says failed
}

case_the_mpirun_of_a_task_stays_on_its_cores() {
    last=$(sed -n 's/^Cpus_allowed_list:.*[^0-9]\([0-9]*\)$/\1/p' /proc/self/status)
    [ "$(nproc)" -gt 1 ] || skip_case 'there is only one core'
    cat >cores <<END
#!/bin/sh
"$mpirun" -n 1 "\$@" grep Cpus_allowed_list /proc/self/status </dev/null | cut -f 2
END
    chmod +x cores
    compile_kernel starts <<'END'
static int map(trm_task *task, const trm_record *line)
{
    return system("./cores --bind-to none >found") != 0;
}
TRM_JOB(starts, .in = {{.map = map}});
END
    echo a >in
    prints "$last\n" launch taskset -c "$last" trireme each './cores; : {}' ::: a
    prints "$last\n" launch taskset -c "$last" trireme run --map './cores --bind-to none' in -o -
    exits 0 launch taskset -c "$last" trireme run ./starts.so in -o -
    holds found "$last\n"
}

case_the_recipe_gives_each_rank_one_thread() {
    prints '1\n1\n' launch trireme each --cores 2 "OMP_NUM_THREADS=1 $mpirun -n 2 printenv {}" ::: OMP_NUM_THREADS
}

# ---- Stops ----

compile_member() {
    needs "$1"
    "$1" "$srcdir/tests/cases/hosts/mpi_member.c" -o member
}
# begin_member MPICC ARGUMENT…: returns when both ranks of the member run.
begin_member() {
    compile_member "$1"
    shift
    start timeout --foreground "$JOB_SECONDS" trireme "$@"
    eventually has_lines began 2
}
stop_cleanly() {
    kill -TERM "$job"
    ends 4 "$job"
    holds saved '1\n1\n'
    holds finalized '1\n1\n'
}

case_a_member_has_time_to_save_at_a_stop() {
    begin_member mpicc each -o out "$mpirun -n 2 ./member; : {}" ::: a
    stop_cleanly
}

case_so_has_a_member_with_mpich() {
    begin_member mpicc.mpich each -o out 'mpiexec.hydra -n 2 ./member; : {}' ::: a
    stop_cleanly
}

case_so_has_the_program_of_a_map_command() {
    echo a >in
    begin_member mpicc run -o out --map "exec $mpirun -n 2 ./member" in
    stop_cleanly
}

# On a busy host, the time may be up before the ranks have begun.
case_a_member_has_time_to_save_after_its_timeout() {
    compile_member mpicc
    for limit in 2s 8s 30s; do
        rm -rf out began saved
        exits 1 launch trireme each -o out --timeout $limit "$mpirun -n 2 ./member; : {}" ::: a
        if has_lines saved 2; then break; fi
    done
    holds saved '1\n1\n'
}

case_a_member_has_time_to_save_if_a_batch_system_signals_all() {
    begin_member mpicc each -o out "echo \$\$ >mpirun.pid; : {}; exec $mpirun -n 2 ./member" ::: a
    its_mpirun=$(cat mpirun.pid)
    # shellcheck disable=SC2046
    kill -TERM "$job" "$(parent_of "$its_mpirun")" "$its_mpirun" $(pgrep -P "$its_mpirun")
    ends 4 "$job"
    holds saved '1\n1\n'
}

case_a_member_that_ignores_the_stop_is_killed() {
    begin_member mpicc each -o out "$mpirun -n 2 ./member {}; :" ::: stubborn
    kill -TERM "$job"
    ends 4 "$job"
}

run_cases
