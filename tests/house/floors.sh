#!/bin/sh
# The floors hold (scripts/check-includes), and the check would see it if they did not: each
# kind of breach is made in a copy of the sources and must be found there.
set -u
top=$(cd "${srcdir:-.}" && pwd)
"$top/scripts/check-includes" || exit 1

work=$(mktemp -d) || exit 1
trap 'rm -rf "$work"' EXIT
passed=1 failed=0

copy_tree() {
    rm -rf "$work/tree"
    mkdir "$work/tree" || exit 1
    (cd "$top" && cp -r Makefile.am runtime jobs scheduler workers inspect launcher rank cli kernels examples \
        formats tests docs scripts "$work/tree") && chmod -R u+w "$work/tree" || exit 1
}

# breach WHAT FILE LINE: appends the line to the file in the copy.
breach() {
    printf '%s\n' "$3" >>"$work/tree/$2"
    echo "$2 $1" >>"$work/breaches"
}

copy_tree
breach 'may not include' runtime/base/bytes.c '#include "jobs/protocol/wire.h"'
breach 'may not include' jobs/protocol/wire.h '#include "workers/sort/key.h"'
breach 'may not include' workers/sort/key.c '#include "scheduler/master/master.h"'
breach 'may not include' scheduler/master/master.h '#include "workers/executor/pool.h"'
breach 'may not include' workers/sort/key.c '#include "workers/input/reader.h"'
breach 'may not include' workers/shuffle/fetch.h '#include "workers/sort/key.h"'
breach 'is in no component' workers/alone.c '#include "workers/sort/key.h"'
breach 'may not include' jobs/protocol/wire.c '#include "tests/support/fs_mem.h"'
breach 'include cycle' runtime/base/status.h '#include "runtime/base/bytes.h"
#include "runtime/base/diag.h"
#include "runtime/os/fs.h"'
breach 'may not include' runtime/base/json.c '#include "runtime/os/fs.h"'
breach 'may not include' launcher/relay.c '#include "scheduler/master/master.h"'
breach 'may not include' rank/node.c '#include "workers/sort/key.h"'
breach 'may not include' cli/query/logs.c '#include "cli/run/sbatch.h"'
breach 'may not include' kernels/breach2.c '#include "jobs/model/row.h"'
printf 'void f(void)\n{\n    trm_inputs_expand();\n}\n' >>"$work/tree/jobs/plan/plan.c"
echo 'jobs/plan/inputs call cycle' >>"$work/breaches"
breach 'not in the source tree' jobs/protocol/wire.c '#include "jobs/nowhere.h"'
breach 'may not include' examples/breach.c '#include "runtime/os/fs.h"'
breach 'name shared by 2 files' jobs/model/bytes.h ''
breach 'may use MPI' workers/sort/key.c '#include <mpi.h>'
breach 'may use hwloc' workers/sort/key.c '#  include <hwloc.h> /* one look */'
breach 'may use fsync and rename' workers/sort/key.c 'int f(int d) { return fsync (d); }'
breach 'may use fsync and rename' jobs/plan/plan.c 'int f(void) { return rename("/* a", "b"); }'
breach 'in place of stat' jobs/plan/plan.c 'int f(struct stat *s) { return lstat("a", s); }'
breach "in place of a file's time" jobs/plan/plan.c 'long f(struct stat *s) { return s->st_mtime; }'
breach 'in place of the operation refresh' jobs/plan/plan.c 'int f(trm_fs *fs) { return !fs->ops->refresh; }'
breach 'may use the clock' scheduler/master/master.h 'static long f(void) { return time(0); }'
breach 'may not include' formats/parquet/parquet.cpp '#include "runtime/os/fs.h"'
breach 'may not include' workers/input/reader.c '#include "formats/parquet/snappy_block.h"'
breach 'may use libhdf5' workers/input/reader.c '#include <hdf5.h>'
breach 'may use libnetcdf' kernels/top.c '#include <netcdf.h>'
breach 'may use libparquet' formats/arrays/breach.hpp '#include <arrow/api.h>'
breach 'marks as tables' workers/task/attempt.c '#include "workers/task/tables/file_matrix.h"'
breach 'marks as commands' jobs/plan/plan.c '#include "jobs/model/commands/needs.h"'
breach 'marks as commands' workers/executor/slots.c '#include "workers/executor/full_disk.h"'
breach 'remove the line' scripts/core-includes.txt 'jobs/plan/plan.c jobs/model/tables/civil_dates.h'
breach 'marks jobs/gone/' docs/internals/architecture.md '| `jobs/gone/` | tables |'
breach 'does not mark it' scheduler/unmarked.c ''
breach 'unfinished work' workers/sort/key.c '/* TO''DO: later */'
breach 'no Makefile.inc names it' workers/sort/unnamed.h ''
"$top/scripts/check-includes" "$work/tree" >"$work/out" 2>&1 && failed=1
while read -r file what; do
    if grep -F "$file" "$work/out" | grep -qF -- "$what"; then
        passed=$((passed + 1))
    else
        echo "not found in $file: $what"
        failed=$((failed + 1))
    fi
done <"$work/breaches"
[ $failed = 0 ] || cat "$work/out"

# What only looks like a breach is none.
copy_tree
cat >>"$work/tree/workers/sort/key.c" <<'END'
/* #include <mpi.h>, fsync(d), */ // rename(a, b), MPI_Send()
static const char *text = "MPI_Send(\"time(0)\")"; /*
#include "scheduler/master/master.h" */
END
if "$top/scripts/check-includes" "$work/tree" >"$work/out" 2>&1; then
    passed=$((passed + 1))
else
    echo "found, and it is none:"
    cat "$work/out"
    failed=$((failed + 1))
fi
echo "$passed passed, $failed failed"
[ $failed = 0 ]
