#!/bin/sh
# The files that jobs on arrays write, also under --where.
# shellcheck source=tests/cases/arrays/array_files.sh
. "${srcdir:-.}/tests/cases/arrays/array_files.sh"
# shellcheck source=tests/cases/outputs/with_peers.sh
. "$srcdir/tests/cases/outputs/with_peers.sh"

collapse() { trireme run collapse "$@"; }
compile_putter() { compile_kernel putter <"$srcdir/tests/cases/outputs/box_putter.c"; }
copy() { trireme run ./putter.so -p copy=v -p 'arrays=int x like v' "$@"; }

# stations FILE DAYS
stations() {
    netcdf "$1" nc4 'dimensions: site = 3; time = 2; n = 2; variables: int v(site, time); string site(site);
        double time(time), ends(time, n); time:units = "days since 2000-01-01"; time:bounds = "ends";
        int height(site); v:coordinates = "height"; data: site = "a", "b", "c"; height = 7, 8, 9;
        v = 1, 2, 3, 4, 5, _;'" time = $2; ends = ${2%,*}, ${2%,*}.5, ${2#*,}, ${2#*,}.5;"
}

case_every_destination_gets_the_same_bytes() {
    stations a.nc '0, 40'
    for suffix in nc npy; do
        format=netcdf columns=max_v,count_v
        [ $suffix = nc ] || format=npy columns=value.max_v,value.count_v
        set -- -p over=time -p by=time.month -p max=v -p count=v a.nc
        exits 0 collapse "$@" -o plain.$suffix
        exits 0 under_mpirun run collapse "$@" -o under.$suffix
        exits 0 collapse "$@" --format "$format" --state state-$suffix -o $suffix
        exits 0 collapse "$@" --format "$format" -o -
        for file in under.$suffix $suffix/part-00000 "$work/stdout"; do cmp plain.$suffix "$file"; done
        exits 0 trireme run --map cat --columns "$columns" plain.$suffix -o -
        sed 1d "$work/stdout" | cut -d, -f3- >cells
        holds cells '1,1\n3,1\n5,1\n2,1\n4,1\n,0\n'
    done
}

case_parquet_has_the_types_of_the_result() {
    [ -e "$modules/write_parquet.so" ] || skip_case 'built without Parquet'
    [ "$sanitized" = 0 ] || skip_case 'a sanitizer cannot follow a module that gets its own C library'
    need_python pyarrow
    stations a.nc '0, 70'
    exits 0 collapse -p over=time -p by=time.year,time.season -p mean=v -p count=v --where site=c a.nc -o x.parquet
    prints "[[2000, 2000], ['DJF', 'MAM'], ['c', 'c'], [5.0, None], [1, 0]]\n" \
        "$python" -c 'import pyarrow.parquet as p; print([*p.ParquetFile("x.parquet").read().to_pydict().values()])'
}

case_a_result_outside_the_frame_gets_advice() {
    stations a.nc '0, 40'
    set -- --strict -p over=time -p max=v a.nc
    exits 0 collapse "$@" -o undated.nc
    says "'max_v' without the axis 'time'.*-p cf"
    exits 0 collapse "$@" -p by=time.month -o renamed.nc
    says "'max_v' in place of 'v'.*-p cf"
    exits 0 collapse "$@" -p cf -o framed.nc
    never_says note
    exits 0 collapse "$@" -o bare.npy
    never_says note
}

case_a_cut_keeps_labels_and_indexes() {
    stations a.nc '0, 40'
    prints 'site,sum_v\nb,7\nc,5\n' collapse -p over=time -p sum=v --where site!=a a.nc -o -
    { npy_header '|u1' '2, 4' && printf '\1\2\3\4\5\6\7\10'; } >a.npy
    prints 'dim_0,dim_1,sum_value\n1,1,6\n1,3,8\n' \
        collapse -p over=none -p sum=value --where dim_0=1 --where 'dim_1>0' --where dim_1!=2 a.npy -o -
}

case_a_file_with_strings_can_be_opened_again() {
    stations a.nc '0, 40'
    stations b.nc '80, 100'
    prints 'time,sum_v\n80,9\n100,6\n' collapse -p over=site -p sum=v --where 'time.month>2' a.nc b.nc -o -
}

case_a_cut_that_leaves_nothing_names_the_cause() {
    stations a.nc '0, 40'
    exits 3 collapse -p sum=v --where time.month=9 a.nc -o sum.nc
    says 'no array to write.*--where'
    compile_putter
    exits 1 copy --where time.month=9 a.nc -o copy.nc
    says 'note: .*--where'
    never_says memory
}

case_cuts_and_masks_give_what_cut_files_give() {
    netcdf probe.nc nc4 ''
    need_python xarray netCDF4
    compile_putter
    exits 0 "$python" "$srcdir/tests/cases/arrays/cut_outputs.py" 0 7
}

run_cases
