#!/bin/sh
# Valid ranges, and files that are compared by what their coordinates and units mean.
# shellcheck source=tests/cases/arrays/array_files.sh
. "${srcdir:-.}/tests/cases/arrays/array_files.sh"

collapse() { trireme run collapse "$@" -o -; }

case_a_range_counts_what_only_it_removes() {
    for variable in 'float v(n); v:valid_min = 0.f' 'short v(n); v:valid_min = 0s' \
        'short v(n); v:add_offset = 0.; v:valid_min = 0.'; do
        netcdf a.nc nc3 "dimensions: n = 5; variables: $variable; v:missing_value = -9, -8, -8; data: v = -9, -8, -1, -2, 7;"
        prints 'sum_v\n7\n' collapse -p sum=v a.nc
        says 'note: .*at least 2 values.*valid_min=0'
        prints 'sum_v\n4\n' collapse -p sum=v --valid-range off --strict a.nc
    done
    exits 0 trireme run collapse -p sum=v a.nc -o out
    exits 3 trireme run collapse -p sum=v --valid-range off a.nc -o out
}

case_bytes_have_the_sign_that_their_attributes_state() {
    netcdf a.nc nc4 'dimensions: n = 3; variables: byte a(n); a:valid_range = 0s, 255s; a:_FillValue = -6b;
        ubyte b(n); b:_Unsigned = "false"; b:_FillValue = 254ub; data: a = 10, -56, -6; b = 255, 254, 3;'
    prints 'sum_a,sum_b\n210,2\n' collapse -p sum=a,b a.nc
}

# pairs CDL: each line of the input has a change to both files, one to the second, a status and a message.
pairs() {
    while IFS='|' read -r both second wanted message; do
        netcdf a.nc nc4 "$(echo "$1" | sed "$both")"
        netcdf b.nc nc4 "$(echo "$1" | sed "$both; $second")"
        exits "$wanted" collapse -p over=none -p sum="${2:-v}" a.nc b.nc
        if [ -n "$message" ]; then says "$message"; else never_says '(warning|note).*input'; fi
    done
}

plain='dimensions: y = 2; x = 2; variables: double y(y), x(x), v(y, x), z(y, x); v:coordinates = "z";
    y:units = "degrees_north"; v:units = "kg m-2 s-1"; data: y = 0.1, 5; x = 0.2, 7; z = 0.3, 1, 2, 3; v = 1, 2, 3, 4;'

case_round_off_is_no_other_grid() {
    pairs "$plain" <<'END'
|s/0\.2/0.2001/|3|coordinate of axis 'x'
s/0.2, 7/1, 900000000/|s/900000000/900000001/|3|coordinate of axis 'x'
|s/0\.[123]/&00000000000001/g|0|
END
    holds "$work/stdout" 'y,x,sum_v\n0.1,0.2,2\n0.1,7,4\n5,0.2,6\n5,7,8\n'
}

case_a_unit_has_several_spellings() {
    pairs "$plain" <<'END'
|s,kg m-2 s-1,kg/sec/m^2,; s/degrees_north/degree_N/|0|
|s,kg m-2 s-1,kg/m2 s,|3|the unit of
|s/s-1/s/|3|the unit of
s,kg m-2 s-1,kg/kg,|s/kg/mol/g|3|the unit of
END
}

case_fluxes_of_other_directions_stop_the_job() {
    echo 's/v:units/v:positive = "up"; &/|s/up/down/|3|direction of' | pairs "$plain"
}

case_other_hybrid_levels_stop_the_job() {
    pairs 'dimensions: lev = 1; x = 1; variables: int lev(lev), a(lev), ps(x), v(lev, x); lev:formula_terms = "a: a ps: ps";
        data: lev = 1; a = 2; ps = 3; v = 4;' <<'END'
|s/ps = 3/ps = 9/|0|
|s/a = 2/a = 9/|3|'a' has other values
END
}

case_coordinates_in_groups_are_compared() {
    pairs 'dimensions: t = 1; y = 2; group: geo { variables: int lat(y); data: lat = 10, 11; }
        group: g { variables: int y(y), v(t, y); v:coordinates = "../geo/lat"; data: y = 20, 21; v = 1, 2; }' g/v <<'END'
|s/10, 11/50, 51/|3|'geo/lat' has other values
|s/20, 21/50, 51/|3|'y' has other values
s,/geo/,/none/,||0|names no array
END
}

series='dimensions: time = 2; variables: double time(time), v(time); int start; time:units = "s since start";
    data: start = 5; time = 0.1, 0.2; v = 1, 2;'

case_an_origin_of_time_may_be_an_array() {
    echo "|s/start = 5/start = 6/|3|'start' has other values" | pairs "$series"
}

case_times_as_floats_and_doubles_are_the_same_steps() {
    netcdf a.nc nc3 "$series"
    netcdf b.nc nc3 "$(echo "$series" | sed s/double/float/)"
    netcdf c.nc nc3 "$(echo "$series" | sed 's/double/float/; s/0.2/0.3/')"
    prints 'time,count\n0.1,2\n0.2,2\n' trireme run group -p by=time --partitions 1 --allow overlap a.nc b.nc -o -
    exits 3 trireme run group -p by=time --allow overlap a.nc c.nc -o -
    says 'one step would count as two'
}

run_cases
