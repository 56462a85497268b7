# shellcheck shell=sh disable=SC2154
# Writes one matrix in each layout. Sourced.
# shellcheck source=tests/cases/arrays/array_files.sh
. "${srcdir:-.}/tests/cases/arrays/array_files.sh"

# numbers ROWS COLUMNS: a table whose cells count from 0.
numbers() {
    awk -v n="$(($1 * $2))" -v c="$2" 'BEGIN { for (i = 0; i < n; i++) printf "%d%s", i, (i + 1) % c ? "\t" : "\n" }'
}

shape_of() { awk 'END { print NR ", " NF }' "$1"; }

# as_npy TABLE FILE [True]: the last chooses Fortran's order.
as_npy() {
    command -v python3 >/dev/null || skip_case 'there is no python3'
    npy_header '<f8' "$(shape_of "$1")" "${3:-}" >"$2"
    python3 -c 'import struct, sys
rows = [[float(cell) for cell in line.split()] for line in sys.stdin]
for row in zip(*rows) if sys.argv[1] else rows:
    sys.stdout.buffer.write(struct.pack("<%dd" % len(row), *row))' "${3:-}" <"$1" >>"$2"
}

# as_netcdf TABLE FILE [CHUNKS]: with chunks it is a compressed HDF5 file.
as_netcdf() {
    kind=nc3 storage=
    [ -z "${3:-}" ] || kind=nc4 storage="v:_ChunkSizes = $3; v:_DeflateLevel = 1;"
    netcdf "$2" $kind "dimensions: dim_0 = $(shape_of "$1" | sed 's/,/; dim_1 =/');
        variables: int v(dim_0, dim_1); $storage data: v = $(tr '\t' '\n' <"$1" | paste -sd,);"
}

# gives FILE COMMAND…: the command prints that file.
gives() {
    wanted_file=$1
    shift
    exits 0 "$@"
    cmp -s "$wanted_file" "$work/stdout" || wrong "$*: $(diff "$wanted_file" "$work/stdout" | head -c 400)"
}

# kernel_of NAME: compiles a source of this folder, once.
kernel_of() {
    [ -e "$work/$1.so" ] || compile_kernel "$work/$1" <"$srcdir/tests/cases/arrays/$1.c"
    echo "$work/$1.so"
}
