#!/bin/sh
# The cases of under_mpirun.sh, with MPICH.
# shellcheck disable=SC2034
TRM_TEST_COMMAND=$(cd "${builddir:-.}" && pwd)/tests/cluster/trireme_mpich MPIRUN=mpiexec.hydra
[ -x "$TRM_TEST_COMMAND" ] || { echo 'skipped: MPICH is not here beside the other MPI'; exit 77; }
tests_a_timer=yes # the runner looks for this word; under_mpirun.sh says which
export TRM_TEST_COMMAND MPIRUN
exec "${srcdir:-.}/tests/cases/hosts/under_mpirun.sh"
