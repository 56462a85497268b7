#!/bin/sh
# What keeps scripts that run at the same time from disturbing each other.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"

takes_ports='. "$srcdir/tests/support/ports.sh"; echo "$OMPI_MCA_btl_tcp_port_min_v4" >"$0.port"'
export srcdir

case_scripts_that_run_together_have_different_ports() {
    for script in a b; do
        start sh -c "$takes_ports; gate $script" $script
        eventually test -s $script.began
    done
    echo "$first_port" >own.port
    [ "$(sort -u ./*.port | wc -l)" = 3 ] || wrong "the first ports are $(cat ./*.port | xargs)"
    touch a b
    wait
}

lock_of() { readlink "/proc/$1/fd"/* | grep -F "$port_locks"; }
holder_of() { pgrep -f "^tail --pid=$1 "; }

case_a_killed_script_frees_its_ports_although_its_job_lives() {
    start sh -c "$takes_ports; gate a; :" a
    eventually test -s a.began
    eventually holder_of "$job" >holder
    prints "$port_locks/$(cat a.port)\n" lock_of "$(cat holder)"
    exits 1 lock_of "$(gated a)"
    kill -9 "$job"
    ends 137 "$job" 2>/dev/null
    job=$(gated a)
    eventually is_gone "$(cat holder)"
    touch a
}

case_only_launches_of_several_ranks_get_the_long_timeout() {
    ${CC:-cc} -DREAL_COMMAND='"/bin/echo"' "$srcdir/tests/support/patient.c" -o shown
    prints "run $TRM_TEST_PATIENCE -n 3 a\n" ./shown run -n 3 a
    prints "each $TRM_TEST_PATIENCE\n" env PMI_SIZE=2 ./shown each
    prints 'run -n 1 a\n' ./shown run -n 1 a
    prints 'sbatch -n 3 a\n' ./shown sbatch -n 3 a
    tests_a_timer
    prints 'run -n 3 a\n' ./shown run -n 3 a
}

run_cases
