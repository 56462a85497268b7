#!/bin/sh
# random_campaigns.sh [COUNT [PARALLEL]]: seeded campaigns with edits, kills and several launches, against a model.
# TRM_TEST_SEED and TRM_TEST_SEEDS choose the first seed and their number.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

seeds=4
[ -z "${TRM_TEST_FULL:-}" ] || seeds=300
seeds=${1:-${TRM_TEST_SEEDS:-$seeds}} parallel=${2:-1}

case_random_campaigns_equal_their_model() {
    python3 "$srcdir/tests/differential/random_campaigns.py" "${TRM_TEST_SEED:-1}" "$seeds" "$parallel"
}

run_cases
