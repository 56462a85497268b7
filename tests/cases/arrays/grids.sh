#!/bin/sh
# Arrays that place the cells of others: compared between files, read beside them, and kept in a result.
# shellcheck source=tests/cases/arrays/array_files.sh
. "${srcdir:-.}/tests/cases/arrays/array_files.sh"

collapse() { trireme run collapse "$@" -o -; }

# stations FILE DAY [SED]
stations() {
    netcdf "$1" nc3 "$(echo 'dimensions: time = 1; site = 2; n = 2;
        variables: int time(time); char name(site, n); float lat(site); lat:bounds = "edges"; int edges(site, n);
        int level, start; start:units = "days since 2000-01-01";
        char crs; crs:grid_mapping_name = "conic"; crs:standard_parallel = 30., 60.;
        int v(time, site); v:coordinates = "name lat level start"; v:grid_mapping = "crs";
        data: name = "A", "B"; lat = 0.1, 50; edges = 0, 9, 9, 70; level = 850; v = 1, 100;' \
        "time = $2; start = $2;" | sed "${3:-}")"
}

case_files_with_other_places_are_refused() {
    stations a.nc 0
    while IFS='|' read -r change message; do
        stations b.nc 1 "$change"
        exits 3 collapse -p over=time -p mean=v a.nc b.nc
        says "b\.nc.*$message"
    done <<'END'
s/"A", "B"/"B", "A"/|'name' differs
s/0.1, 50/0.1, 51/|'lat' differs
s/30., 60./30., 45./|standard_parallel
s/conic/polar/|mapping 'crs'
END
}

case_a_scalar_that_differs_or_a_lacking_coordinate_stops_the_job() {
    stations a.nc 0
    stations b.nc 1 s/850/500/
    exits 3 collapse -p over=time -p mean=v a.nc b.nc
    says "'level' has other values.*--allow grids-differ"
    exits 3 trireme run group -p by=start -p sum=v a.nc b.nc -o -
    prints_sorted '500,2,101\n850,2,101\nlevel,count,sum_v\n' trireme run group -p by=level -p sum=v a.nc b.nc -o -
    stations b.nc 1 s/lat/y/g
    exits 3 collapse -p over=time -p mean=v a.nc b.nc
    says 'only one of the inputs'
}

case_a_job_that_reads_the_places_may_have_them_in_any_order() {
    stations a.nc 0
    stations b.nc 1 's/"A", "B"/"B", "A"/; s/0.1, 50/50, 0.1/; s/1, 100/100, 1/'
    prints 'name,count,sum_v\nA,2,2\nB,2,200\n' trireme run group -p by=name -p sum=v --partitions 1 ./*.nc -o -
    exits 3 collapse -p over=time -p mean=v -p weight=lat a.nc b.nc
}

case_places_along_the_first_axis_matter_only_if_it_is_kept() {
    stations a.nc 0 's/time, site/site, time/'
    stations b.nc 1 's/time, site/site, time/; s/"A", "B"/"B", "C"/'
    exits 3 collapse -p over=time -p mean=v a.nc b.nc
    says "b\.nc.*auxiliary coordinates along 'site'"
    prints 'name,count,sum_v\nA,1,1\nB,2,101\nC,1,100\n' trireme run group -p by=name -p sum=v --partitions 1 ./*.nc -o -
}

# square FILE [SED]
square() {
    netcdf "$1" nc3 "$(echo 'dimensions: time = 1; y = 2; x = 2;
        variables: double time(time); time:units = "days since 2001-01-01"; time:bounds = "ends"; int ends(time, x);
        int x(x); x:positive = "up"; int z(time, y, x); z:units = "m"; int v(time, y, x); v:coordinates = "z";
        data: time = 0.1; x = 0, 1; z = 1, 2, 3, 4; v = 1, 3, 1, 3;' | sed "${2:-}")"
}

case_equal_numbers_may_mean_other_places() {
    while IFS='|' read -r both second wanted message; do
        square a.nc "$both"
        square b.nc "$both; $second"
        exits "$wanted" collapse -p over=none -p mean=v a.nc b.nc
        says "$message"
    done <<'END'
|s/z(time, y, x)/z(time, x, y)/|3|'z' differs
|s/"m"/"km"/|3|'z' has other values or units
|s/"up"/"down"/|3|direction of 'x'
|s/2001/2000/; s/0.1;/366.1;/; s/3, 4/3, 5/|3|'z' differs
s/double time.*//; s/time = 0.1;//|s/3, 4/3, 5/|3|other auxiliary coordinates
s/bounds = "ends"/calendar = "mars"/|s/mars/moon/|3|calendar
END
}

case_converted_times_agree_but_their_bounds_do_not() {
    square a.nc
    square b.nc 's/2001/2000/; s/0.1;/366.1;/'
    prints 'time,sum_v\n0.1,16\n' collapse -p over=x,y -p sum=v --allow overlap a.nc b.nc
    exits 3 collapse -p over=x -p sum=ends a.nc b.nc
    says 'unit of the bounds'
}

case_a_cosine_needs_latitudes() {
    square a.nc 's/positive = "up"/units = "Radians"/'
    collapse -p mean=v -p 'weight=cos(x)' a.nc | grep -q '^1\.7015'
    exits 3 collapse -p mean=v -p 'weight=cos(y)' a.nc
    says "'y'.*has no coordinates"
}

case_netcdf_keeps_the_grid() {
    stations a.nc 0
    stations b.nc 1 's/float/double/'
    exits 0 trireme run collapse -p over=time -p sum=v --format netcdf a.nc b.nc -o out
    never_says 'result lacks'
    ncdump out | tr -d ' \n' >"$work/err"
    for line in 'sum_v:coordinates="namelat";' 'sum_v:grid_mapping="crs"' 'crs:standard_parallel=30.,60.;' \
        'lat:bounds="edges"' 'name="A","B";' 'edges=0,9,9,70;' 'sum_v=2,200;'; do
        says "$line"
    done
    stations c.nc 0 's/lat(site)/lat(time, site)/'
    exits 0 trireme run collapse -p over=time -p sum=v --format netcdf c.nc -o moving
    says "lacks 'lat'"
    ncdump moving | grep -q 'level = 850'
}

case_fields_in_floats_and_doubles_are_combined_cell_by_cell() {
    for type in double float; do
        netcdf $type.nc nc3 "dimensions: y = 1; x = 2; variables: $type y(y), x(x), v(y, x); data: y = .1; x = .2, .3; v = 1, 2;"
    done
    prints 'y,x,sum_v\n0.1,0.2,2\n0.1,0.3,4\n' collapse -p over=none -p sum=v ./*.nc
    never_says warning
}

case_means_take_weights() {
    netcdf a.nc nc4 'dimensions: t = 2; lat = 3; variables: int lat(lat), area(lat), v(t, lat);
        data: lat = -60, 0, 60; area = 1, 3, _; v = 8, 4, 2, _, 1, 4;'
    prints 't,mean_v,sum_v\n0,5,14\n1,1,5\n' collapse -p over=lat -p mean=v -p sum=v -p weight=area a.nc
    exits 0 collapse -p over=lat -p mean=v -p 'weight=cos(lat)' a.nc
    never_says warning
    [ "$(awk -F, 'NR > 1 { printf "%g ", $2 }' "$work/stdout")" = '4.5 2 ' ]
    exits 3 collapse -p mean=v a.nc
    says 'weight=cos.lat.*--allow no-weights'
    never_says 'reduce task'
    prints 'mean_v\n3.8\n' collapse -p mean=v --allow no-weights a.nc
    netcdf town.nc nc3 'dimensions: lat = 2; variables: double lat(lat), v(lat); data: lat = 50, 50.25; v = 1, 2;'
    prints 'mean_v\n1.5\n' collapse -p mean=v town.nc
    says 'note: .*count alike'
    exits 3 collapse -p sum=v,area a.nc
    says "'area'.*other axes"
}

# w is too large to be held whole, and has its axes in another order.
case_a_broadcast_array_follows_every_piece() {
    netcdf a.nc nc3 "dimensions: t = 1; y = 500; x = 501; variables: byte v(t, y, x); double w(x, y);
        data: w = $(seq -s, 0 250499);"
    nccopy -k nc4 -M 0 -c v:1,300,300 -c w:70,90 a.nc b.nc
    exits 0 trireme run grep -p pattern=. --columns w,v a.nc b.nc -o -
    awk -F, '$4 == $3 * 500 + $2 { right++ } END { exit right != 501000 }' "$work/stdout"
}

run_cases
