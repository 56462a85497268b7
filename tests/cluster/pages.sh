#!/bin/sh
# The commands on the pages that have no test of their own: each block behind "<!-- run -->" is run as it stands there, in a
# directory that has files of the names and forms that the pages speak of. TRM_TEST_PAGES chooses some pages.
# shellcheck source=tests/cluster/lib.sh
. "${srcdir:-.}/tests/cluster/lib.sh"
# shellcheck source=tests/support/steps.sh
. "$srcdir/tests/support/steps.sh"
# shellcheck source=tests/support/page_inputs.sh
. "$srcdir/tests/support/page_inputs.sh"
PATH=$builddir:$PATH
sed "s|^includedir=.*|includedir=$srcdir/jobs|" "$builddir/trireme.pc" >"$work/trireme.pc"
export PKG_CONFIG_PATH="$work${PKG_CONFIG_PATH:+:$PKG_CONFIG_PATH}"

cd "$srcdir/docs" || exit 1
# A section that is named here begins in a new directory.
sections() { for section in $2; do echo "$1#$section"; done; }
all_pages="cluster/launching.md#-from-your-own-mpi-program cluster/batch-systems.md cluster/failures.md cluster/monitoring.md
    data/inputs.md#-looking-at-files data/outputs.md#-parquet-and-array-files kernels/batches.md#batches kernels/numerics.md
    reference/warnings.md ../cli/queue/README.md#worked-examples commands/each.md commands/streaming.md commands/upkeep.md
    commands/queue.md#-snakemake-on-a-queue tools/sort.md tools/join.md tools/group.md $(sections tools/rows.md 'top distinct grep sample')
    $(sections ../examples/README.md "$(sed -n 's/^## \([a-z_]*\)$/\1/p' ../examples/README.md)")
    $(sections ../examples/arrays/README.md 'all-pairs-with-openmp logistic-regression-in-a-driver')"
for page in ${TRM_TEST_PAGES:-$all_pages}; do
    page=$srcdir/docs/$page
    name=$(page_name "$page")
    mkdir "$work/$name" && cd "$work/$name" && inputs && steps . "$page" || exit 1
    for step in step-*; do
        [ -e "$step" ] || continue
        name="$(basename "$page"): $(grep -m 1 . "$step" | cut -c 1-70)"
        if grep -q 'import numpy' "$step" && ! python3 -c 'import numpy' 2>/dev/null; then
            skip "$name" 'there is no numpy'
            continue
        fi
        timeout -k 60 $((4 * JOB_SECONDS)) sh -e "$step" >"$work/stdout" 2>"$work/err"
        status=$?
        case $status in
        0) pass "$name" ;;
        77) skip "$name" 'its tool is missing' ;;
        *) fail "$name" "exit status $status" ;;
        esac
    done
done
nothing_left 'after all'
finish
