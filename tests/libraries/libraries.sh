#!/bin/sh
# Kernels that wrap LAMMPS and GSL, against plain programs of the same source. `.ci/run libraries` installs both.
# shellcheck disable=SC2016,SC2086
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"
# shellcheck source=tests/libraries/plain.sh
. "$srcdir/tests/libraries/plain.sh"
export OMPI_MCA_rmaps_base_oversubscribe=1 OMPI_MCA_mpi_yield_when_idle=1
run="trireme run --strict ./kernel.so cases --scratch scratch -o out"
gate='gate=: >waits; until [ -e open ]; do sleep 0.1; done'

prepare() { # SOURCE LIBRARY…
    source=$srcdir/tests/libraries/$1
    shift
    ${CC:-cc} -O2 -w -DPLAIN "$source" "$@" -o plain || skip_case "cannot link $*"
    ${CC:-cc} -O2 -w -fPIC -shared -I"$srcdir/jobs" "$source" "$@" -o kernel.so
    seq 4 >cases
    run_plainly "$PWD/plain"
}
with_lammps() { prepare lammps_melt.c -llammps; }
with_gsl() {
    prepare gsl_walk.c -lgsl -lm
    run="$run --allow open-file" # the flush completes its trajectory
}
is_right() { equals_the_plain_program || wrong 'the kernel differs from the plain program'; }

equals_in_all_forms() {
    for launch in "$run --executors 2" "$mpirun -n 3 $run" "$mpirun -n 3 $run -p forks"; do
        rm -rf out
        exits 0 $launch
        is_right
    done
    exits 0 trireme test ./kernel.so cases
    never_says 'changes when|differs between'
    cmp -s "$work/stdout" wanted.txt || wrong 'the test differs from the plain program'
}

# Each of three ranks holds a task that is one block past its last save.
equals_after_the_leader_dies() {
    seq 3 6 >cases
    rm -r wanted
    run_plainly "$PWD/plain"
    $mpirun -n 3 $run --executors 1 --speculate off -p "$gate" 2>"$work/err" &
    job=$!
    await 'three tasks at the gate' sh -c '[ "$(cat blocks.* 2>/dev/null | grep -c 5)" = 3 ]' || wrong "$why"
    kill -9 "$(jq .leader_pid out/.trireme/status.json)"
    await 'another leader' grep -q 'was elected leader' "$work/err" || wrong "$why"
    : >open
    wait "$job" || wrong 'the job has failed'
    is_right
    [ "$(cat blocks.* | wc -l)" = 29 ] || wrong "$(cat blocks.* | wc -l) blocks, not 28 and one again"
}

case_lammps_equals_the_plain_program() {
    with_lammps
    equals_in_all_forms
}

case_lammps_equals_it_after_the_leader_dies() {
    with_lammps
    equals_after_the_leader_dies
}

case_gsl_equals_the_plain_program() {
    with_gsl
    equals_in_all_forms
}

case_gsl_equals_it_after_the_leader_dies() {
    with_gsl
    equals_after_the_leader_dies
}

run_cases
