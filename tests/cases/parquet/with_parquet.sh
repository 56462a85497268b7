# shellcheck shell=sh disable=SC2154
# What the cases of Parquet share. Sourced in place of cases.sh.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"
grep -q 'HAVE_PARQUET 1' "$builddir/config.h" || { echo 'skipped: built without libparquet' && exit 77; }

write_parquet() { "$builddir/tests/cases/parquet/write_parquet" "$@"; }

# rows ARGUMENT…: prints the inputs as CSV, in their order.
rows() { trireme run -q grep -p pattern=^ "$@" -o -; }
