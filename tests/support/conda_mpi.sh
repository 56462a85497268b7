# shellcheck shell=sh
# MPIs that Debian 12 lacks, from conda-forge. Sourced.

# conda_mpi NAME PREFIX: installs mpich5, openmpi5 or intel there, once. False: it cannot be had.
conda_mpi() {
    [ ! -e "$2/ready" ] || return 0
    [ -z "${TRM_NO_INSTALL:-}" ] && command -v micromamba >/dev/null || return 1
    case $1 in
    mpich5) conda_packages='mpich=5.0.2 ucx=1.22' ;;
    openmpi5) conda_packages='openmpi=5.0.11 ucx=1.22' ;;
    intel) conda_packages=impi_rt=2021.17 ;;
    esac
    rm -rf "$2"
    # shellcheck disable=SC2086
    timeout 600 micromamba create -q -y -p "$2" --override-channels -c conda-forge $conda_packages </dev/null >&2 && : >"$2/ready"
}
