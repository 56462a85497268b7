# shellcheck shell=sh disable=SC2154
# What the cases of typed outputs share. Sourced after cases.sh.
export OMPI_MCA_rmaps_base_oversubscribe=1 PRTE_MCA_rmaps_default_mapping_policy=:oversubscribe OPENBLAS_NUM_THREADS=1

under_mpirun() { timeout -k 10 "$JOB_SECONDS" "$mpirun" -n 2 "$trireme" "$@"; }
