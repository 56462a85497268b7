# shellcheck shell=sh
# What the cases of tables share. Sourced.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

# These run a job without ranks, on plain text or on CSV with a header.
plain() { trireme test "$@"; }
table() { plain --records csv --header "$@"; }
