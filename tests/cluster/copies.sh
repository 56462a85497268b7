#!/bin/sh
# Each installed source compiles as docs/examples/index.md says, and gives the bundled job's result.
# shellcheck source=tests/cases/cases.sh
. "${srcdir:-.}/tests/cases/cases.sh"

installed=$work/installed
copies=$work/copies
mkdir "$copies"
make -s -C "$builddir" install-tool-sources install-nobase_dist_docDATA install-includeHEADERS \
    docdir="$installed" includedir="$installed/include" >/dev/null || exit 99
# Optimising all of them would take a minute.
recipe=$(sed -n '/^    cc .*group/{s/-O2/-Werror=implicit-function-declaration/; s/\$(.*)/-Iinclude/; s|kernels/.*\.so|"$@"|; p}' \
    "$srcdir/docs/examples/index.md")
for source in "$installed"/examples/*.c "$installed"/kernels/*.c "$installed"/kernels/*/; do
    name=$(basename "$source" .c)
    if [ -d "$source" ]; then set -- "$source"*.c; else set -- "$source"; fi
    (cd "$installed" && sh -c "${recipe:?}" sh "$@" -o "$copies/${name%_lines}.so") 2>"$work/err" || fail "$name" 'it does not compile'
done

# agrees OUTPUT JOB ARGUMENT…
agrees() {
    output=$1 name=$2
    shift 2
    exits 0 trireme run --overwrite "$name" "$@" -o "bundled-$output"
    exits 0 trireme run --overwrite "$copies/$name.so" "$@" -o "$output"
    cmp "bundled-$output" "$output" || wrong "the copy of $name writes another $output"
}

case_the_commands_of_the_manual() {
    export srcdir builddir work JOB_SECONDS
    PYTHONPATH="$srcdir/tests/support" python3 -B "$srcdir/tests/cluster/copies.py" "$copies" 2>"$work/err"
}

# tests/cluster/pages.sh runs the commands of the README.
case_the_commands_of_the_index_are_those_of_the_readme() {
    sed -n 's/.*| `\(trireme run .*\)` |$/\1/p' "$srcdir/docs/examples/index.md" >commands
    [ -s commands ] || wrong 'the index has no commands'
    ! grep -vxFf "$srcdir/examples/README.md" commands >"$work/err" || wrong 'the README lacks a command of the index'
}

case_an_empty_text_is_no_null() {
    grep -q 'HAVE_PARQUET 1' "$builddir/config.h" || skip_case 'built without Parquet'
    need_python pyarrow
    "$python" -c 'import pyarrow as a, pyarrow.parquet as p; p.write_table(a.table({"s": ["x", "", None], "n": [1, 2, 3]}), "in.parquet")'
    agrees out.parquet distinct -p field=s in.parquet
    agrees out.parquet top -p field=n in.parquet
    agrees out.parquet sort -p key=s in.parquet
    agrees out.parquet group -p by=s in.parquet
    agrees out.parquet sample -p n=3 in.parquet
    agrees out.parquet join left=in.parquet right=in.parquet
}

case_the_name_of_an_array_chooses_its_format() {
    grep -q 'HAVE_NETCDF 1' "$builddir/config.h" || skip_case 'built without NetCDF'
    echo 'netcdf in { dimensions: y = 2, x = 2; variables: double v(y, x); data: v = 1, 2, 3, 4; }' | ncgen -o in.nc
    agrees out.nc collapse -p mean=v -p over=y in.nc
    agrees out.npy collapse -p mean=v -p over=y in.nc
}

run_cases
