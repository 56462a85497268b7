#!/bin/sh
# The job collapse.
# shellcheck source=tests/cases/arrays/array_files.sh
. "${srcdir:-.}/tests/cases/arrays/array_files.sh"

collapse() { trireme run collapse "$@" -o -; }

# climate FILE KIND DAY TIMES VALUES: times count from that day.
climate() {
    netcdf "$1" "$2" "dimensions: time = unlimited; lat = 3;
        variables: double time(time); time:units = \"days since 2000-01-$3\"; float lat(lat);
        lat:units = \"degrees_north\"; lat:bounds = \"edges\";
        float tas(time, lat); tas:units = \"K\"; tas:cell_methods = \"area: mean\";
        data: time = $4; lat = 10, 10, -5; tas = $5;"
}

# The later file comes first by name.
series() {
    climate a.nc nc4 03 0 '8, 1, _'
    climate b.nc nc3 01 '0, 1' '1, _, _, 3, -2, _'
}

case_aggregates_leave_out_missing_values() {
    series
    prints 'lat,mean_tas,sum_tas,min_tas,max_tas,count_tas\n10,4,12,1,8,3\n10,-0.5,-1,-2,1,2\n-5,,,,,0\n' \
        collapse -p over=time -p mean=tas -p sum=tas -p min=tas -p max=tas -p count=tas ./*.nc
    never_says warning
    prints '["sum_tas"]\n["11"]\n' collapse -p sum=tas --format json ./*.nc
}

case_files_are_joined_in_the_order_of_time() {
    series
    prints 'time,max_tas\n-2,1\n-1,3\n0,8\n' collapse -p over=lat -p max=tas ./*.nc
    says "'time' counts days since 2000-01-03"
    never_says inputs
    prints 'time,max_tas\n-2,1\n-1,3\n0,8\n' collapse -p over=lat -p max=tas --skip-bad-records ./*.nc
    climate c.nc nc3 01 '5, 5, 4' '1, 1, 1, 2, 2, 2, 3, 3, 3'
    climate d.nc nc3 01 9 '4, 4, 4'
    prints 'time,max_tas\n9,4\n5,1\n5,2\n4,3\n' collapse -p over=lat -p max=tas c.nc d.nc
    mv d.nc 0.nc
    exits 0 collapse -p over=lat -p max=tas 0.nc c.nc
    says "not in the order of 'time'"
}

case_netcdf_has_coordinates_and_attributes() {
    series
    exits 0 trireme run collapse -p over=time -p mean=tas -p count=tas --format netcdf ./*.nc -o out
    ncdump out >"$work/err"
    for line in 'lat = 10, 10, -5 ;' 'mean_tas = 4, -0.5, _ ;' 'count_tas = 3, 2, 0 ;' 'lat:units = "degrees_north"' \
        'mean_tas:units = "K"' 'count_tas:units = "1"' 'mean_tas:cell_methods = "area: mean time: mean"'; do
        says "$line"
    done
    never_says bounds
    exits 0 trireme run collapse -p over=lat -p max=tas ./*.nc -o joined.nc
    ncdump joined.nc >"$work/err"
    says 'time = -2, -1, 0 ;'
    says 'max_tas = 1, 3, 8 ;'
}

case_npy_has_the_shape_of_the_result() {
    { npy_header '|u1' '2, 1, 2' && printf '\1\2\1\0'; } >a.npy
    { npy_header '<f8' '1, 2, ' && printf '\0\0\0\0\0\0\0\100\0\0\0\0\0\0\0\100'; } >wanted
    exits 0 trireme run collapse -p over=dim_0 -p sum=value --format npy a.npy -o out
    cmp out wanted
}

case_files_that_differ_are_refused() {
    series
    while IFS='|' read -r change message; do
        ncdump b.nc | sed "$change" | ncgen -o c.nc
        exits 3 collapse -p over=time -p mean=tas a.nc c.nc
        says "c\.nc.*$message"
    done <<'END'
s/10, -5/10, -6/|coordinate of axis 'lat'
s/lat = 3/lat = 6/|size of axis 'lat'
s/lat/y/g|place of 'lat'
s/degrees_north/radians/|radians
s/"K"/"degC"/|degC
s/time:units/time:calendar = "360_day"; &/|360_day
s/tas(time, lat)/tas(time)/|number of axes
s/tas/pr/|no variable 'tas'
END
}

case_a_kept_axis_must_have_the_same_labels() {
    start='dimensions: t = 1; site = 2; n = 4; variables: int v(t, site);'
    netcdf a.nc nc3 "$start"' char site(site, n); data: v = 1, 2; site = "Oslo", "Rio";'
    netcdf b.nc nc4 "$start"' string site(site); data: v = 1, 2; site = "Oslo", "Rio";'
    netcdf c.nc nc4 "$start"' char site(site, n); data: v = 1, 2; site = "Rio", "Oslo";'
    prints 'site,sum_v\nOslo,2\nRio,4\n' collapse -p over=t -p sum=v a.nc b.nc
    exits 0 trireme run collapse -p over=t -p sum=v a.nc b.nc --format netcdf -o out
    ncdump out | tr -d ' \n' >"$work/err"
    says 'site="Oslo","Rio";sum_v=2,4;'
    exits 3 collapse -p over=t -p sum=v a.nc c.nc
    says "c\.nc.*label.*'Rio', not 'Oslo'"
}

case_labels_of_the_first_axis_may_differ_unless_it_is_kept() {
    start='dimensions: site = 2; x = 1; variables: int v(site, x); string site(site); data:'
    netcdf a.nc nc4 "$start"' v = 1, 2; site = "Oslo", "Rio, RJ";'
    netcdf b.nc nc4 "$start"' v = 4, 8; site = "Bonn", "Oslo";'
    prints 'site,sum_v\nOslo,1\n"Rio, RJ",2\n' collapse -p over=x -p sum=v a.nc
    exits 3 collapse -p over=x -p sum=v a.nc b.nc
    says "b\.nc.*-p by=site"
    prints 'site,count,sum_v\nBonn,1,4\nOslo,2,9\n"Rio, RJ",1,2\n' \
        trireme run group -p by=site -p sum=v --partitions 1 a.nc b.nc -o -
    cp a.nc c.nc
    prints 'x,sum_v\n0,6\n' collapse -p over=site -p sum=v --allow overlap a.nc c.nc
    exits 3 collapse -p over=site -p sum=v a.nc c.nc
    says 'count twice'
}

case_files_that_overlap_stop_the_job() {
    series
    climate c.nc nc3 02 0 '1, 2, 3'
    exits 3 collapse -p over=time -p mean=tas ./*.nc
    says "b\.nc.*c\.nc.*count twice"
    exits 3 collapse -p over=lat -p max=tas --allow overlap ./*.nc
    says "b\.nc.*c\.nc.*overlap along 'time'"
    cp a.nc c.nc
    prints 'time,sum_tas\n0,18\n' collapse -p over=lat -p sum=tas --allow overlap a.nc c.nc
    exits 3 collapse -p over=lat -p sum=tas a.nc c.nc
    says 'count twice'
}

case_an_array_with_gaps_is_refused() {
    for n in 1 2; do
        netcdf $n.nc nc3 "dimensions: run = 1; time = 1; x = 1; variables: int run(run), time(time), v(run, time, x);
            data: run = $n; time = $n; v = $n;"
    done
    prints 'run,time,sum_v\n1,1,1\n2,2,2\n' collapse -p over=x -p sum=v ./*.nc
    exits 3 collapse -p over=x -p sum=v --format npy ./*.nc
    says gaps
}

case_files_without_coordinates_continue_only_a_collapsed_axis() {
    { npy_header '|u1' '1, 2' && printf '\1\2'; } | tee a.npy >b.npy
    prints 'dim_1,sum_value\n0,2\n1,4\n' collapse -p over=dim_0 -p sum=value ./*.npy
    never_says warning
    prints 'dim_0,dim_1,sum_value\n0,0,2\n0,1,4\n' collapse -p over=none -p sum=value --partitions 3 ./*.npy
    never_says warning
    exits 3 collapse -p over=dim_1 -p sum=value ./*.npy
    says "a\.npy.*b\.npy.*no coordinates"
}

case_mistakes_name_their_remedy() {
    { npy_header '>i8' '1,' && printf '\1\0\0\0\0\0\0\1'; } >a.npy
    exits 3 collapse -p max=value a.npy
    says 'would be rounded.*value:double'
    prints 'max_value\n7.205759403792794e+16\n' collapse -p max=value --column-types value:double a.npy
    exits 0 collapse -p mean=value a.npy
    exits 3 collapse -p over=time -p max=value a.npy
    says "no axis 'time'.*dim_0.*over=none"
    printf 'a,b\n1,2\n' >a.csv
    exits 3 collapse -p max=a --header a.csv
    says 'job group'
}

case_the_pages_show_what_their_commands_print() {
    netcdf probe.nc nc4 ''
    for page in kernels/typed-data.md#reading-arrays tools/collapse.md data/arrays.md data/filters.md; do follow_page $page; done
}

# In Fortran's order, batches lie across tiles.
case_any_axes_agree_with_awk() {
    value='(i * 7 + j * j + k * 13) % 89 + 33'
    I='for (i = 0; i < 5; i++)' J='for (j = 0; j < 9; j++)' K='for (k = 0; k < 2100; k++)'
    { npy_header '|u1' '5, 9, 2100' && awk "BEGIN { $I $J $K printf \"%c\", $value }"; } >c.npy
    { npy_header '|u1' '5, 9, 2100' True && awk "BEGIN { $K $J $I printf \"%c\", $value }"; } >f.npy
    while IFS='|' read -r over kept outer inner; do
        awk -v OFS=, "BEGIN { $outer { s = 0; m = 999; $inner { v = $value; s += v; if (v < m) m = v }
            print $kept, s, m } }" >wanted
        for file in c.npy f.npy; do
            exits 0 collapse -p over="$over" -p sum=value -p min=value --split-size 40K $file
            sed 1d "$work/stdout" | cmp - wanted
        done
    done <<END
dim_0|j, k|$J $K|$I
dim_1|i, k|$I $K|$J
dim_2|i, j|$I $J|$K
dim_0,dim_2|j|$J|$I $K
END
}

case_the_result_may_exceed_the_memory() {
    [ "${TRM_TEST_FULL:-}" = 1 ] || skip_case 'only with TRM_TEST_FULL=1'
    { npy_header '|u1' '2, 20000000' && head -c 40000000 /dev/zero | tr '\0' '\1'; } >a.npy
    exits 0 trireme run collapse --memory 64M -p over=dim_0 -p sum=value --format npy a.npy -o out
    prints 'sum_value,min_value,count_value\n40000000,2,20000000\n' collapse -p sum=value -p min=value -p count=value out
}

run_cases
