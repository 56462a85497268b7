#!/bin/sh
# Seeded conditions give what DuckDB, pyarrow and xarray give. TRM_TEST_SEED chooses others.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# beside SCRIPT MODULE PACKAGE…
beside() {
    script=$srcdir/tests/cases/filters/$1
    [ -e "$builddir/formats/.libs/$2.so" ] || skip_case "built without $2"
    shift 2
    need_python "$@"
    "$python" -B "$script" "${TRM_TEST_SEED:-1}" 2>"$work/err" || wrong "$(tail -n 3 "$work/err")"
}

case_tables_agree_with_duckdb() { beside where_duckdb.py parquet duckdb pyarrow; }

case_pages_without_a_match_are_not_read() { beside needles_pyarrow.py parquet pyarrow; }

case_lists_agree_with_pyarrow() {
    compile_kernel lists <"$srcdir/tests/cases/filters/list_printer.c"
    beside lists_pyarrow.py parquet pyarrow
}

case_arrays_agree_with_xarray() { beside where_xarray.py hdf5 xarray netCDF4; }

run_cases
