#!/bin/sh
# docs/kernels/recipes.md and examples/recipes/README.md to the letter: each block is run as it stands there, in a directory
# with inputs of its own, and what it writes is held against what a few lines of Python make of the same inputs.
# shellcheck source=tests/cluster/lib.sh
. "${srcdir:-.}/tests/cluster/lib.sh"
# shellcheck source=tests/support/steps.sh
. "$srcdir/tests/support/steps.sh"
command -v python3 >/dev/null 2>&1 || { echo 'skipped: there is no python3'; exit 77; }
PATH=$builddir:$PATH
sed "s|^includedir=.*|includedir=$srcdir/jobs|" "$builddir/trireme.pc" >"$work/trireme.pc"
export PATH PKG_CONFIG_PATH="$work${PKG_CONFIG_PATH:+:$PKG_CONFIG_PATH}"

cat "$srcdir/docs/kernels/recipes.md" "$srcdir/examples/recipes/README.md" >"$work/recipes.md" || exit 1
mkdir "$work/page" && steps "$work/page" "$work/recipes.md" && cd "$work/page" || exit 1
cp "$srcdir/tests/support/recipes.py" "$work/recipes.py"
python3 "$work/recipes.py" make || exit 1
for step in step-*; do
    name="$(grep -m 1 trireme "$step" | cut -c 1-60)…"
    timeout -k 60 $((4 * JOB_SECONDS)) sh -e "$step" >"$work/stdout" 2>"$work/err" ||
        { fail "$name" "exit status $?"; continue; }
    if python3 "$work/recipes.py" "$step" 2>>"$work/err"; then pass "$name"; else fail "$name" 'another result'; fi
done
nothing_left 'after all'
finish
