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
for page in ${TRM_TEST_PAGES:- launching.md inputs.md batches.md numerics.md outputs.md batch-systems.md failures.md monitoring.md warnings.md compatibility.md attempts.md each.md command-resources.md queue.md one-command.md repair.md clean.md streaming.md examples/*.md}; do
    ! grep -q 'run if ncgen' "$srcdir/docs/$page" || continue # tests/cases/arrays runs it, if the modules are built
    [ "$page" != examples/convert.md ] || continue # typed_text.sh does, if Parquet is
    page=$srcdir/docs/$page
    name=$(basename "$page" .md)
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
