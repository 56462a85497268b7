#!/bin/sh
# Collects the commands of a page of the manual for the fault matrix: matrix_page.sh PAGE DIRECTORY
#
# It runs the page with a stand-in for trireme. For each call, DIRECTORY/calls/N gets `arguments`, each ending with
# a NUL and without `-n N`, and `files`, a copy of the working directory before the call. Status 77: a tool is missing.
set -eu
page=$1 work=$2
mkdir -p "$work/calls" "$work/files"
# shellcheck source=tests/support/steps.sh
. "${srcdir:?}/tests/support/steps.sh"
# shellcheck source=tests/support/page_inputs.sh
. "$srcdir/tests/support/page_inputs.sh"
name=$(page_name "$page")

lacks() { echo "there is no $1" && exit 77; }
if page_text "$page" | grep -q 'import numpy'; then python3 -c 'import numpy' 2>/dev/null || lacks numpy; fi
[ "$name" != convert ] || grep -q 'HAVE_PARQUET 1' "${builddir:?}/config.h" || lacks 'Parquet in this build'
if page_text "$page" | grep -q 'run if ncgen'; then
    command -v ncgen >/dev/null || lacks ncgen
    grep -q 'HAVE_NETCDF 1' "${builddir:?}/config.h" || lacks 'NetCDF in this build'
fi

cat >"$work/bin/trireme" <<'STAND_IN'
#!/bin/sh
set -e
call=$CALLS/$(ls "$CALLS" | wc -l)
mkdir "$call"
cp -a . "$call/files"
rm -rf "$call"/files/*/.trireme # the matrix must find only the state of this call
command=$1
shift
[ "${1:-}" != -n ] || shift 2
printf '%s\0' "$command" "$@" >"$call/arguments"
exec "$builddir/trireme" "$command" "$@"
STAND_IN
chmod +x "$work/bin/trireme"
sed "s|^includedir=.*|includedir=$srcdir/jobs|" "$builddir/trireme.pc" >"$work/trireme.pc"
export CALLS="$work/calls" PKG_CONFIG_PATH="$work"

cd "$work/files"
inputs
seq 500 | awk '{ print $1 * 7919 % 65537 "\t" ($1 + 1) * 7919 % 65537 }' >long-path.tsv
unchecked_steps=1
steps . "$page"
for step in step-*; do sh -e "$step"; done
