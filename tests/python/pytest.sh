#!/bin/sh
# Runs pytest on this directory, with the build's command. Arguments go to pytest. TRM_TEST_PACKAGE replaces python/.
# shellcheck source=tests/cases/queue/queue.sh
. "${srcdir:-.}/tests/cases/queue/queue.sh"
unset TRIREME_QUEUE PYTHONDONTWRITEBYTECODE PYTHONUNBUFFERED
python=${TRM_PYTHON:-/usr/bin/python3}
"$python" -c 'import cloudpickle, numpy, pytest' || { echo "skipped: $python lacks cloudpickle, numpy or pytest"; exit 77; }

cp -R "${TRM_TEST_PACKAGE:-$srcdir/python}" "$work" # so that its bytecode is kept, but not among the sources
chmod -R u+w "$work/python"
export TRM_TEST_SANITIZED="$sanitized"
PYTHONPATH=$work/python JOB_SECONDS=$JOB_SECONDS "$python" -B -m pytest -q -rpfs -p no:cacheprovider --basetemp "$work/cases" \
    "$srcdir/tests/python" "$@" >"$work/report" 2>&1 || fail pytest "exit status $?"
sed '/^PASSED /d; s/^SKIPPED /skipped: /' "$work/report"
skipped=$(grep -c '^SKIPPED ' "$work/report")
passed=$(grep -c '^PASSED ' "$work/report")
nothing_left 'after all'
finish
