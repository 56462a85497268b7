# shellcheck shell=sh disable=SC2154
# Writes the files of these cases. Sourced.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"
modules=$builddir/formats/.libs

# netcdf FILE KIND CDL: KIND is nc3, nc5 or nc4.
netcdf() {
    command -v ncgen >/dev/null || skip_case 'ncgen is not installed'
    [ -e "$modules/hdf5.so" ] || skip_case 'built without HDF5'
    [ -e "$modules/netcdf.so" ] || skip_case 'built without NetCDF'
    printf 'netcdf x { %s }\n' "$3" | ncgen -k "$2" -o "$1"
}

# npy_header TYPE SHAPE [True]: the last chooses Fortran's order.
npy_header() {
    printf '\223NUMPY\001\000\166\000%-117s\n' "{'descr': '$1', 'fortran_order': ${3:-False}, 'shape': ($2), }"
}
