#!/bin/sh
# Commands that a rank of another MPI program starts.
# shellcheck disable=SC2016
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"
# shellcheck source=tests/support/steps.sh
. "$srcdir/tests/support/steps.sh"
export OMPI_MCA_rmaps_base_oversubscribe=1 PRTE_MCA_rmaps_default_mapping_policy=:oversubscribe

# compile_caller MPICC OPTION…: `./caller COMMAND` runs it on the last rank.
compile_caller() {
    command -v "$1" >/dev/null || skip_case "there is no $1"
    "$@" "$srcdir/tests/cases/farm/calling_rank.c" -o caller
    echo a a >text
}
launch() { timeout "$JOB_SECONDS" "$@"; }

case_the_page_works() {
    compile_caller mpicc
    steps . "$srcdir/docs/cluster/launching.md#from-your-own-mpi-program"
    exits 0 launch sh -e step-*
}

case_ranks_farms_and_background_jobs_start() {
    compile_caller mpicc
    prints 'a\t2\nb\n' launch mpirun -n 2 ./caller 'trireme run -n 2 wordcount text -o - && trireme each echo ::: b'
    prints 'a\t2\n' launch mpirun -n 1 ./caller '( (gate orphan; exec trireme run wordcount text -o -) & ) | { touch orphan; cat; }'
    prints 'a\t2\n' launch ./caller 'trireme run wordcount text -o -'
}

case_a_submitted_command_is_no_rank() {
    compile_caller mpicc
    exits 0 launch mpirun -n 2 ./caller 'trireme submit trireme run wordcount text -o -'
    serve
    prints 'a\t2\n' trireme wait --print 1
}

case_the_caller_may_use_MPICH() {
    compile_caller mpicc.mpich
    prints 'a\t2\n' launch mpiexec.hydra -n 2 ./caller 'trireme run wordcount text -o -'
}

case_a_wrapper_that_only_loads_MPI_still_starts_ranks() {
    compile_caller mpicc -DONLY_WRAPS -pthread -Wl,--no-as-needed
    exits 0 launch mpirun -n 2 ./caller 'trireme run wordcount text -o out'
    prints '2\n' jq '.ranks | length' out/.trireme/status.json
}

run_cases
