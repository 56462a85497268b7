#!/bin/sh
# Seeded jobs and loops, whole and with large data, against references that share no code with Trireme.
# TRM_TEST_SEED and TRM_TEST_SEEDS choose the first seed and their number.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

seeds=6
[ -z "${TRM_TEST_FULL:-}" ] || seeds=150
compare() {
    python3 "$srcdir/tests/differential/random_jobs.py" "$srcdir/tests/differential/$1" "${TRM_TEST_SEED:-1}" "${TRM_TEST_SEEDS:-$seeds}"
}

case_random_jobs_equal_their_reference() { compare random_job.c; }
case_random_loops_equal_their_reference() { compare random_loop.c; }

run_cases
