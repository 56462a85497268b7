# shellcheck shell=sh disable=SC2154
# What the cases of typed outputs share. Sourced after cases.sh.
export OMPI_MCA_rmaps_base_oversubscribe=1 PRTE_MCA_rmaps_default_mapping_policy=:oversubscribe OPENBLAS_NUM_THREADS=1

# need_python MODULE…: sets $python to one that has them. TRM_TEST_PYTHON names a further one.
need_python() {
    for python in "${TRM_TEST_PYTHON:-python3}" python3 /usr/bin/python3; do
        "$python" -c 'import importlib.util as u, sys; sys.exit(not all(map(u.find_spec, sys.argv[1:])))' "$@" 2>/dev/null && return
    done
    skip_case "no Python has $*"
}

under_mpirun() { timeout -k 10 "$JOB_SECONDS" "$mpirun" -n 2 "$trireme" "$@"; }
