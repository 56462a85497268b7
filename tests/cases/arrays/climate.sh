#!/bin/sh
# collapse by periods, with the sizes of cells, and in the CF frame.
# shellcheck source=tests/cases/arrays/array_files.sh
. "${srcdir:-.}/tests/cases/arrays/array_files.sh"

collapse() { trireme run collapse "$@" -o -; }
rounded() { collapse "$@" >exact && awk -F, 'NR > 1 { printf "%.4g ", $NF }' exact; }

# dumps FILE TEXT…: without blanks, ncdump shows each.
dumps() {
    ncdump "$1" | tr -d ' \t\n' >"$work/err"
    shift
    for text; do says "$text"; done
}

# months FILE YEAR VALUES [SED]: January and February.
months() {
    netcdf "$1" nc3 "$(echo "dimensions: time = 2; n = 2; variables: double time(time), ends(time, n), v(time);
        time:units = \"days since $2-01-01\"; time:bounds = \"ends\"; v:units = \"mm/day\";
        data: time = 15, 45; ends = 0, 31, 31, 59; v = $3;" | sed "${4:-}")"
}

case_periods_span_files_with_other_origins() {
    months a.nc 2002 '1, 10'
    months b.nc 2001 '3, _'
    prints 'time.month,mean_v,sd_v\n1,2,1.4142135623730951\n2,10,\n' \
        collapse --strict -p by=time.month -p mean=v -p sd=v a.nc b.nc
    prints 'time.season,time.year,sum_v\nDJF,2001,3\nDJF,2002,11\n' collapse -p by=time.season,time.year -p sum=v a.nc b.nc
    exits 0 trireme run collapse -p by=time.month -p mean=v a.nc b.nc -o cycle.nc
    dumps cycle.nc UNLIMITED 'time=-351,-320;' 'time_bnds=-365,31,-334,59;' 'month=1,2;' 'mean_v=2,10;' \
        'climatology="time_bnds"' time:meanwithinyearstime:meanoveryears
    exits 0 trireme run collapse -p over=none -p max=mean_v cycle.nc -o kept.nc
    dumps kept.nc 'climatology="time_bnds"' withinyears
    exits 0 trireme run collapse -p max=mean_v cycle.nc -o gone.nc
    dumps gone.nc '"time:meantime:meantime:maximum"' Conventions
}

case_periods_name_their_doubts() {
    months a.nc 2001 '1, 2' 's/15, 45/31, 59/'
    cp a.nc b.nc
    exits 3 collapse -p by=time.month -p mean=v a.nc
    says 'dates middle'
    exits 3 collapse -p by=time.month -p mean=v --dates middle a.nc b.nc
    says 'allow overlap'
    exits 3 collapse -p by=date.month -p mean=v a.nc
    says "no axis 'date'"
    exits 2 collapse -p by=time.week -p mean=v a.nc
    says 'by takes time.year'
}

case_the_frame_keeps_the_bounds_of_a_series() {
    months a.nc 2001 '1, 2' 's/15, 45/31, 59/'
    months b.nc 2002 '3, 4' 's/15, 45/31, 59/'
    exits 0 trireme run collapse -p over=none -p max=v a.nc b.nc -o bare.nc
    says 'add -p cf'
    exits 0 trireme run collapse --strict -p over=none -p max=v -p cf a.nc b.nc -o series.nc
    dumps series.nc UNLIMITED 'time_bnds=0,31,31,59,365,396,396,424;v=1,2,3,4;'
    exits 0 trireme run collapse -p min=v -p max=v -p cf a.nc b.nc -o one.nc
    dumps one.nc 'time_bnds=0,424;min_v=1;max_v=4;'
}

case_months_weigh_by_their_bounds() {
    months a.nc 2001 '0, 59'
    months b.nc 2002 '0, 59' 's/days/hours/; s/31/744/g; s/59; v/1416; v/'
    prints '29.5 ' rounded -p mean=v a.nc
    says "note: .*along 'time' differ.*@size"
    exits 0 trireme run collapse --strict -p mean=v -p integral=v -p weight=@size a.nc b.nc -o out.nc
    dumps out.nc 'mean_v=28;integral_v=3304;' 'integral_v:units="\(mm/day\)days"'
    months c.nc 2001 '0, 59' 's/time:bounds/time:note/; s/15, 45/15, 35/'
    exits 3 collapse -p mean=v -p weight=@size c.nc
    says "does not state the sizes.*'time'"
}

case_a_cosine_does_not_suit_uneven_latitudes() {
    netcdf a.nc nc3 'dimensions: lat = 3; n = 2; variables: float lat(lat), ends(lat, n), v(lat); lat:bounds = "ends";
        data: lat = 0.5, 1.5, 6; ends = 0, 1, 1, 2, 2, 10; v = 30, 30, 20;'
    prints '26.68 ' rounded -p mean=v -p 'weight=cos(lat)' --allow no-weights a.nc
    exits 3 collapse -p mean=v -p 'weight=cos(lat)' a.nc
    says @size
    prints '22.01 ' rounded --strict -p mean=v -p weight=@size a.nc
}

case_the_cells_of_the_globe_add_up_to_its_area() {
    netcdf a.nc nc3 'dimensions: lat = 3; lon = 3; n = 2; variables: int lat(lat), lon(lon), ends(lon, n), v(lat, lon);
        lon:bounds = "ends"; data: lat = 90, 0, -90; lon = 0, 120, 240; ends = 300, 60, 60, 180, 180, 300;
        v = 1, 1, 1, 1, 1, 1, 1, 1, 1;'
    prints '5.101e+14 ' rounded -p integral=v -p weight=@size a.nc
}

case_a_measure_may_lie_in_another_file() {
    start='dimensions: c = 2; variables: int c(c), lat(c), v(c); v:coordinates = "lat"; v:cell_measures = "area: area";'
    netcdf a.nc nc3 "$start int area(c); data: c = 5, 6; v = 1, 3; area = 10, 30;"
    netcdf b.nc nc3 "$start data: c = 5, 6; v = 1, 3;"
    netcdf wide.nc nc4 'dimensions: c = 3; variables: int c(c), area(c); data: c = 4, 5, 6; area = 7, 10, 30;'
    netcdf other.nc nc3 'dimensions: c = 2; variables: int c(c), area(c); data: c = 6, 7; area = 30, 10;'
    exits 3 collapse -p mean=v a.nc
    says "would ignore 'area'"
    prints '4 ' rounded -p mean=v -p sum=v -p weight=area a.nc
    says 'note: .*-p integral'
    prints 'mean_v,integral_v\n2.5,100\n' collapse --strict -p mean=v -p integral=v -p weight=@size a.nc
    exits 3 collapse -p mean=v -p weight=@size b.nc
    says "'area'.*--beside"
    prints '2.5 ' rounded --strict -p mean=v -p weight=@size b.nc --beside wide.nc
    exits 3 collapse -p mean=v -p weight=@size:area b.nc --beside other.nc
    says 'no single cell at c=5'
}

case_cells_keep_their_sizes_and_bounds_in_a_cut() {
    months a.nc 2001 '1, 2'
    months b.nc 2002 '3, 4'
    exits 0 trireme run collapse -p by=time.year -p integral=v -p weight=@size --where time.month=2 a.nc b.nc -o out.nc
    dumps out.nc 'time_bnds=31,59,396,424;' 'integral_v=56,112;'
    netcdf c.nc nc3 'dimensions: lat = 3; lon = 2; variables: int lat(lat), lon(lon), v(lat, lon);
        data: lat = 60, 0, -60; lon = 0, 180; v = 1, 1, 1, 1, 1, 1;'
    prints '1.275e+14 ' rounded -p integral=v -p weight=@size --where 'lat!=0' --where lon=180 c.nc
    netcdf area.nc nc3 'dimensions: lat = 3; lon = 2; variables: int lat(lat), lon(lon), area(lat, lon);
        data: lat = 60, 0, -60; lon = 0, 180; area = 1, 2, 4, 8, 16, 32;'
    prints '40 ' rounded -p integral=v -p weight=@size:area --where 'lat<60' --where lon=180 c.nc --beside area.nc
}

case_a_box_across_the_edge_of_the_grid_keeps_its_place() {
    netcdf a.nc nc3 'dimensions: lon = 4; n = 2; variables: double lon(lon), ends(lon, n), v(lon); lon:bounds = "ends";
        data: lon = 45, 135, 225, 315; ends = 0, 90, 90, 180, 180, 270, 270, 360; v = 1, 2, 4, 8;'
    exits 0 trireme run collapse -p sum=v -p cf --where 'lon>-90' --where 'lon<90' a.nc -o out.nc
    dumps out.nc 'lon=0;' 'lon_bnds=-90,90;' 'v=9;'
}

peers() {
    netcdf probe.nc nc4 ''
    need_python netCDF4 xarray
    exits 0 "$python" "$srcdir/tests/cases/arrays/climate_peers.py" "$@"
}

case_random_jobs_agree_with_xarray() { peers xarray 0 12; }

case_cdo_and_nco_agree_and_take_the_results() {
    command -v cdo >/dev/null || skip_case 'CDO is not installed'
    command -v ncdiff >/dev/null || skip_case 'NCO is not installed'
    peers tools 0 1
}

case_files_of_one_month_differ_in_size() {
    months jan.nc 2001 0 's/= 2; n/= 1; n/; s/, 45//; s/, 31, 59//'
    months feb.nc 2001 59 's/= 2; n/= 1; n/; s/15, //; s/0, 31, //'
    prints '29.5 ' rounded -p mean=v jan.nc feb.nc
    says "note: .*along 'time' differ.*@size"
    prints '28 ' rounded --strict -p mean=v -p weight=@size jan.nc feb.nc
    exits 0 collapse --strict -p mean=v -p by=time.month jan.nc feb.nc
    exits 0 collapse --strict -p mean=v jan.nc
}

case_hours_that_floats_round_down_stop_the_job() {
    months rounded.nc 2001 '1, 2' 's/double/float/; s/15, 45/15, 45.083333333/'
    months exact.nc 2001 '1, 2' 's/double/float/; s/15, 45/15, 45.25/'
    for job in 'collapse -p by=time.hour' 'group -p by=time.hour' 'group --where time.hour>=2'; do
        # shellcheck disable=SC2086
        set -- $job -p sum=v -o -
        exits 3 trireme run "$@" rounded.nc
        says 'as floats.*--allow time-stamps'
        exits 0 trireme run "$@" --strict exact.nc
    done
    exits 0 collapse --strict -p by=time.day -p sum=v rounded.nc
}

run_cases
