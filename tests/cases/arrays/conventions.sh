#!/bin/sh
# NetCDF files as jobs see them: the same in the classic formats and in NetCDF-4.
# shellcheck source=tests/cases/arrays/array_files.sh
. "${srcdir:-.}/tests/cases/arrays/array_files.sh"

rows() { trireme run --max-attempts 1 grep -p pattern=. "$@" -o -; }

# reads_as ROWS CDL. ncgen narrows 64-bit integers in CDF-5, so nccopy makes that file.
reads_as() {
    netcdf 4.nc nc4 "$2"
    nccopy -k nc5 4.nc 5.nc
    prints "$1" rows 4.nc
    never_says warning
    prints "$1" rows 5.nc
    never_says warning
}

case_fill_values_and_ranges_are_missing() {
    reads_as 'n,a,b,c,d,e\n0,,,,-127,\n1,,1,0,0,9007199254740992\n2,3,2,,1,3\n' 'dimensions: n = 3;
        variables: float a(n); a:missing_value = 1e20, -1.; int b(n); short c(n); c:valid_range = 0s, 9s; byte d(n);
        int64 e(n); e:_FillValue = 9007199254740993LL;
        data: a = 1e20, -1, 3; b = _, 1, 2; c = -1, 0, 10; d = -127, 0, 1; e = _, 9007199254740992LL, 3;'
}

case_packed_values_are_unpacked() {
    reads_as 'n,a,b,c\n0,,,200\n1,101.5,254,\n' 'dimensions: n = 2;
        variables: short a(n); a:scale_factor = .5; a:add_offset = 100.; a:_FillValue = 2s;
        byte b(n); b:_Unsigned = "true"; b:_FillValue = -1b;
        short c(n); c:add_offset = 500.f; c:valid_range = 150.f, 350.f;
        data: a = 2, 3; b = -1, -2; c = -300, 200;'
}

case_characters_are_text_and_bounds_are_left_out() {
    reads_as 'x,name,len\n5,ab,1\n3,"c,d",2\n' 'dimensions: x = 2; len = 3;
        variables: double x(x); x:bounds = "edges"; double edges(x, len); char name(x, len); int len(x);
        data: x = 5, 3; name = "ab", "c,d"; len = 1, 2;'
}

case_labels_follow_their_cells_through_many_batches() {
    netcdf a.nc nc3 "dimensions: id = 5000; n = 6; variables: char id(id, n); int v(id);
        data: id = $(seq -s, -f '"s%g"' 5000); v = $(seq -s, 5000);"
    prints "id,v\n$(seq 5000 | sed 's/.*/s&,&/')\n" rows a.nc
}

case_a_group_uses_the_axes_above_it() {
    netcdf a.nc nc4 'dimensions: t = unlimited; variables: int t(t); data: t = 7, 8;
        group: g { dimensions: x = 1; variables: string s(t, x); data: s = "one"; }'
    prints 't,g/x,g/s\n7,0,one\n8,0,\n' rows a.nc
}

case_times_get_the_units_of_the_first_file() {
    start='dimensions: t = 1; variables: int v(t), t(t); t:calendar = "noleap"; t:units ='
    netcdf a.nc nc3 "$start"' "days since 2000-01-01"; data: t = 1; v = 7;'
    netcdf b.nc nc4 "$start"' "hours since 2001-01-01 06:00"; data: t = 6; v = 8;'
    prints 't,v\n1,7\n365.5,8\n' rows a.nc b.nc
}

case_the_largest_variable_leads_unless_one_is_named() {
    netcdf a.nc nc3 'dimensions: x = 1; y = 2; variables: int small(x), large(y); data: small = 5; large = 6, 7;'
    prints 'y,large\n0,6\n1,7\n' rows a.nc
    says "without 'small'"
    prints 'x,small\n0,5\n' rows --columns small a.nc
    never_says warning
    exits 3 rows --columns small,large a.nc
    says 'different axes'
}

case_a_coordinate_is_never_rounded() {
    netcdf a.nc nc4 'dimensions: id = 1; variables: int64 id(id); int v(id); data: id = 9007199254740993LL;'
    exits 3 rows a.nc
    says "a\.nc.*9007199254740993"
}

case_a_truncated_file_is_named() {
    for kind in nc3 nc4; do
        netcdf a.nc $kind 'dimensions: t = unlimited; variables: float v(t); data: v = 1, 2;'
        cp a.nc b.nc
        truncate -s -4 b.nc
        exits 3 rows a.nc b.nc
        says "b\.nc' cannot be read.*truncated"
    done
}

run_cases
