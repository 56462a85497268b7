#!/bin/sh
# Every bundled job against every fault, on the cluster profile. Needs root and `ip`. matrix.py describes the arguments.
# shellcheck source=tests/cluster/lib.sh
. "${srcdir:-.}/tests/cluster/lib.sh"
needs_namespaces
[ "$sanitized" = 0 ] || { echo 'skipped: the task gate cannot be preloaded before a sanitizer'; exit 77; }
"$srcdir/tests/support/on_cluster.sh" true || exit
plain_file_system
export srcdir builddir work JOB_SECONDS
PYTHONPATH=$srcdir/tests/support python3 -B "$srcdir/tests/cluster/matrix.py" "$@"
