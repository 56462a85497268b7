#!/bin/sh
# One rule for dates in --where, group and collapse, and the weights of a mean over land.
# shellcheck source=tests/cases/arrays/array_files.sh
. "${srcdir:-.}/tests/cases/arrays/array_files.sh"

collapse() { trireme run collapse "$@" -o -; }
group() { trireme run group --partitions 1 "$@" -o -; }
needs_zones() { [ -e /usr/share/zoneinfo/Europe/Berlin ] || skip_case 'tzdata is not installed'; }

# series FILE TIMES VALUES [UNIT]
series() {
    netcdf "$1" nc3 "dimensions: time = unlimited; variables: double time(time), v(time);
        time:units = \"${4:-days} since 2001-01-01\"; data: time = $2; v = $3;"
}

# The values 1 to 24, each dated at the end of its month.
dated_at_the_end() {
    netcdf a.nc nc3 "dimensions: time = 24; n = 2; variables: double time(time), ends(time, n), v(time);
        time:units = \"days since 2001-01-01\"; time:bounds = \"ends\"; time:calendar = \"360_day\";
        data: time = $(seq -s , 30 30 720); ends = 0, $(seq 30 30 690 | sed 's/.*/&,&,/') 720; v = $(seq -s , 24);"
}

case_steps_dated_at_their_end_stop_or_take_their_middle() {
    dated_at_the_end
    exits 3 collapse -p mean=v --where time.month=1 a.nc
    says 'give --dates middle$'
    prints 'mean_v\n18\n' collapse -p mean=v --where time.month=1 --allow time-stamps a.nc
    exits 3 group -p by=time.year -p mean=v a.nc
    says 'dates middle'
    prints 'mean_v\n18.5\n' collapse -p mean=v --where 'time>2002-01-01' a.nc
    set -- --strict --dates middle -p mean=v a.nc
    prints 'mean_v\n7\n' collapse --where time.month=1 "$@"
    prints 'time.year,mean_v\n2001,6.5\n2002,18.5\n' collapse -p by=time.year "$@"
    prints_sorted '2001,12,6.5\n2002,12,18.5\ntime.year,count,mean_v\n' group -p by=time.year "$@"
    series b.nc 0 1
    exits 3 collapse --dates middle -p mean=v b.nc
    says 'no axis of time with bounds'
}

case_a_shift_gives_whole_winters() {
    dated_at_the_end
    prints 'time.year,time.season,sum_v\n2001,DJF,3\n2002,DJF,39\n2003,DJF,24\n' \
        collapse --dates middle,+1month -p by=time.year,time.season --where time.season=DJF -p sum=v a.nc
    prints 'count,sum_v\n6,75\n' group --dates middle,+3months --where time.year=2002 --where 'time.month<=6' -p sum=v a.nc
    exits 2 collapse --dates +1day -p sum=v a.nc
}

case_a_zone_dates_arrays_and_text_alike() {
    needs_zones
    series a.nc '1992, 1993, 2014' '1, 2, 4' hours # summer time begins at the second
    printf 'time,v\n2001-03-25T00:00Z,1\n2001-03-25 03:00,2\n2001-03-25 22:00:00 UTC,4\n' >a.csv
    prints 'time.day,time.hour,sum_v\n25,1,1\n25,3,2\n26,0,4\n' collapse --dates Europe/Berlin -p by=time.day,time.hour -p sum=v a.nc
    for input in a.nc 'a.csv --records csv --header' 'a.csv --records csv --header --column-types time:utc(3)'; do
        # shellcheck disable=SC2086
        prints 'time.hour,count,sum_v\n3,1,2\n' \
            group --dates Europe/Berlin -p by=time.hour -p sum=v --where 'time>=2001-03-25T03:00' --where 'time<2001-03-26' $input
    done
    exits 2 group --dates Europe/Berlim a.nc
    says 'no time zone'
}

case_times_are_dated_in_their_own_zone() {
    needs_zones
    need_python pandas pyarrow
    [ -e "$modules/parquet.so" ] || skip_case 'built without Parquet'
    "$python" -c 'import pandas as p; d = p.DataFrame({"t": p.date_range("2024-01-01", periods=3, freq="MS", tz="Europe/Berlin")})
d.to_parquet("a.parquet"); d.to_csv("a.csv")'
    for input in a.parquet a.csv; do
        set -- --records csv --header $input
        prints 't.year,count\n2024,3\n' group -p by=t.year --where 't>=2024-01-01' "$@"
        prints 'count\n2\n' group --where 't>=2024-01-01T00:00Z' "$@"
        prints_sorted '2023,1\n2024,2\nt.year,count\n' group --dates UTC -p by=t.year "$@"
        exits 3 trireme run convert --column-types 't:timestamp(3)' "$@" -o -
        says 'or --dates UTC$'
        prints 't.year,count\n2024,3\n' group --strict --dates Europe/Berlin -p by=t.year --where 't>=2024-01-01' "$@"
    done
}

case_a_whole_day_is_local() {
    needs_zones
    series a.nc '1990, 1991, 2013, 2014' '1, 2, 4, 8' hours # that day has 23 hours
    prints 'sum_v\n6\n' collapse --dates Europe/Berlin -p sum=v --where time=2001-03-25 a.nc
}

case_an_auxiliary_time_has_periods_and_no_overlap() {
    for n in 1 2; do
        netcdf $n.nc nc3 "dimensions: time_counter = 1; x = 2; variables: double time_counter(time_counter), t(time_counter), v(time_counter, x);
            t:units = \"days since 2001-0$n-01\"; v:coordinates = \"t\"; data: time_counter = 0; t = 15; v = $n, $n;"
    done
    prints 'mean_v\n1.5\n' collapse --strict -p mean=v ./?.nc
    prints 't.month,sum_v\n1,2\n2,4\n' collapse --strict -p by=t.month -p sum=v ./?.nc
    exits 3 collapse -p over=x -p max=v ./?.nc
    says 'by=t.year.*--allow merged-times'
    cp 1.nc 3.nc
    exits 3 collapse -p by=t.month -p sum=v ./?.nc
    says 'allow overlap'
}

case_collapse_writes_dates() {
    series a.nc '0.5, 31' '1, 2'
    prints 'time,max_v\n2001-01-01 12:00:00,1\n2001-02-01 00:00:00,2\n' collapse -p over=none -p max=v -p dates a.nc
    never_says warning
    prints 'time,max_v\n2001-01-01,1\n2001-02-01,2\n' collapse -p over=none -p max=v -p dates --column-types time:date a.nc
    exits 2 trireme run collapse -p over=none -p max=v -p dates a.nc -o out.nc
    says 'is for tables'
    prints 'time,max_v\n0.5,1\n31,2\n' collapse --strict -p over=none -p max=v --column-types 'time:timestamp(3)' a.nc
    says 'note: .*p dates'
    netcdf b.nc nc3 'dimensions: time = 1; variables: double time(time), v(time);
        time:units = "days since 2001-01-01"; time:calendar = "360_day"; data: time = 59.5; v = 1;'
    prints 'time,max_v\n2001-02-30 12:00:00,1\n' collapse -p over=none -p max=v -p dates b.nc
    netcdf c.nc nc3 'dimensions: time = 1; variables: double time(time), v(time);
        time:units = "months since 2001-01-01"; data: time = 2; v = 1;'
    prints 'time,max_v\n2,1\n' collapse -p over=none -p max=v -p dates c.nc
    says 'give no dates'
}

case_weights_multiply_and_a_fixed_field_repeats() {
    grid='lat = 2; variables: double time(time), lat(lat); time:units = "days since 2001-01-01"; double'
    netcdf a.nc nc3 "dimensions: time = 2; $grid v(time, lat), area(lat); data: time = 5, 6; lat = 0, 60; v = 1, 6, 3, 8; area = 2, 1;"
    netcdf land.nc nc3 "dimensions: time = 1; $grid land(time, lat); land:units = \"%\"; data: time = 0; lat = 0, 60; land = 0.125, 1;"
    for weight in area,land land,@size:area; do
        prints 'time,mean_v\n5,5\n6,7\n' collapse -p over=lat -p mean=v -p weight=$weight a.nc --beside land.nc
        says 'note: .*used for all times'
    done
    exits 3 collapse -p mean=v -p weight=land a.nc --beside land.nc
    says 'weight=@size,land'
}

case_a_month_weighs_its_days() {
    series a.nc '0, 31, 59' '1, 10, 100'
    prints 'integral_v\n3411\n' collapse --strict -p integral=v -p weight=@size a.nc
    series b.nc '15.5, 45, 74.5' '1, 10, 100'
    prints 'integral_v\n3411\n' collapse -p integral=v -p weight=@size b.nc
    series days.nc "$(seq -s , 0 364)" "$(yes 1, | head -n 364) 1"
    exits 0 trireme run collapse -p by=time.year,time.month -p mean=v -p cf days.nc -o months.nc
    prints 'integral_v\n365\n' collapse -p integral=v -p weight=@size months.nc
}

case_an_auxiliary_time_takes_its_middle_everywhere() {
    netcdf a.nc nc3 'dimensions: step = 2; n = 2; variables: int t(step), ends(step, n), v(step, n);
        t:units = "days since 2001-01-01"; t:bounds = "ends"; data: t = 31, 59; ends = 0, 31, 31, 59; v = 1, 2, 4, 8;'
    exits 3 group -p by=t.month -p sum=v a.nc
    says 'dates middle'
    prints_sorted '1,2,3\n2,2,12\nt.month,count,sum_v\n' group --strict --dates middle -p by=t.month -p sum=v a.nc
    prints 't.month,sum_v\n1,3\n2,\n' collapse --strict --dates middle -p by=t.month --where t.month=1 -p sum=v a.nc
}

case_netcdf_keeps_true_dates_and_bounds() {
    needs_zones
    series a.nc "$(seq -s , 0.5 365)" "$(yes 1, | head -n 364) 1"
    exits 0 trireme run collapse -p by=time.month --dates +3months -p sum=v a.nc -o shifted.nc
    prints 'max_sum_v\n28\n' collapse -p max=sum_v --where time.month=2 shifted.nc
    exits 0 trireme run collapse -p by=time.hour -p sum=v a.nc -o cycle.nc
    ncdump cycle.nc | grep -q '0.5, 364.5 ;'
    exits 0 trireme run collapse -p by=time.year,time.month --dates Asia/Tokyo -p mean=v a.nc -o months.nc
    prints 'integral_mean_v\n365\n' collapse -p integral=mean_v -p weight=@size months.nc
}

case_a_zone_has_a_name_or_an_offset() {
    needs_zones
    need_python pandas pyarrow
    [ -e "$modules/parquet.so" ] || skip_case 'built without Parquet'
    "$python" -c 'import pandas as p
for name, zone in ("berlin", "Europe/Berlin"), ("fixed", "+01:00"):
    p.DataFrame({"t": p.date_range("2024-12-30 12:00", periods=4, tz=zone)}).to_parquet(name + ".parquet", row_group_size=1)'
    prints 't.year,count\n2024,2\n2025,2\n' group --strict -p by=t.year berlin.parquet
    prints 't.month,count\n1,2\n' group --strict -p by=t.month --where 't>=2025-01-01' fixed.parquet
    prints 'count\n2\n' group --strict --where t.year=2025 berlin.parquet
    exits 0 trireme run --strict convert --column-types t:date berlin.parquet -o -
    for input in berlin.parquet fixed.parquet; do
        prints 't.hour,count\n12,4\n' group -p by=t.hour $input
        prints 'count\n2\n' group --where 't>=2025-01-01 11:30' $input # in UTC, the bounds would exclude a row
    done
    exits 3 env TZDIR="$PWD" trireme run group -p by=t.hour berlin.parquet -o -
    says 'Europe/Berlin.*this host lacks'
}

case_records_that_count_anew_at_later_times_do_not_overlap() {
    for axis in record time; do
        for n in 1 3; do
            netcdf $n.nc nc3 "dimensions: $axis = 2; x = 1; variables: double $axis($axis), t($axis), v($axis, x);
                t:units = \"days since 2001-01-01\"; v:coordinates = \"t\"; data: $axis = 0, 1; t = $n, $((n + 1)); v = 1, 2;"
        done
        prints 'count,sum_v\n4,6\n' group --strict -p sum=v 1.nc 3.nc
        exits 0 collapse --strict -p over=$axis -p sum=v 3.nc 1.nc
        exits 3 group --strict -p by=$axis -p sum=v 1.nc 3.nc
        exits 3 collapse --strict -p over=x -p sum=v 1.nc 3.nc
        exits 3 group --strict -p by=$axis -p max=t 1.nc 3.nc
        netcdf between.nc nc3 "dimensions: $axis = 2; x = 1; variables: double $axis($axis), t($axis), v($axis, x);
            t:units = \"days since 2001-01-01\"; v:coordinates = \"t\"; data: $axis = 2, 3; t = 2.25, 2.5; v = 1, 2;"
        exits 3 group --strict -p by=$axis -p sum=v 1.nc between.nc 3.nc
        cp 1.nc again.nc
        exits 3 group --strict -p sum=v 1.nc 3.nc again.nc
        says overlap
    done
}

case_snapshots_on_an_axis_with_bounds_have_their_own_dates() {
    for method in point:0 mean:3; do
        netcdf a.nc nc3 "dimensions: time = 2; two = 2; variables: double time(time), bounds(time, two), v(time);
            time:units = \"days since 2001-01-01\"; time:bounds = \"bounds\"; v:cell_methods = \"time: ${method%:*}\";
            data: time = 31, 59; bounds = 0, 31, 31, 59; v = 1, 2;"
        exits "${method#*:}" group --strict -p by=time.month -p sum=v a.nc
    done
}

case_only_a_share_of_the_area_needs_the_sizes_of_cells() {
    for weight in people:0 sftlf:3; do
        name=${weight%:*}
        netcdf a.nc nc3 "dimensions: lat = 2; variables: double lat(lat), v(lat), $name(lat);
            lat:units = \"degrees_north\"; $name:units = \"%\"; data: lat = 0, 60; v = 1, 2; $name = 50, 50;"
        exits "${weight#*:}" collapse --strict -p over=lat -p mean=v -p weight="$name" a.nc
    done
}

case_a_unit_of_time_that_is_not_understood_is_named() {
    netcdf a.nc nc3 'dimensions: time = 1; variables: double time(time), v(time);
        time:units = "days since 19500101T000000Z"; data: time = 1; v = 1;'
    exits 3 group -p by=time --column-types 'time:timestamp(3)' a.nc
    says "unit 'days since 19500101T000000Z'"
}

run_cases
