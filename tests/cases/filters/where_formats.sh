#!/bin/sh
# --where and parts of dates on arrays, and on the tables of modules.
# shellcheck source=tests/cases/arrays/matrix_files.sh
. "${srcdir:-.}/tests/cases/arrays/matrix_files.sh"

rows() { trireme run -q grep -p pattern=^ "$@" -o -; }

# year YEAR: January, February and December, on three latitudes.
year() {
    netcdf "$1.nc" nc4 "dimensions: time = 3; lat = 3; nv = 2; variables: double time(time), edges(lat, nv); float lat(lat);
        int v(time, lat), land(lat); v:coordinates = \"land\";
        time:units = \"days since $1-01-01\"; time:calendar = \"360_day\"; lat:bounds = \"edges\";
        data: time = 0, 59, 330.5; lat = 10.1, 20.1, 30.1; edges = 5, 15, 15, 25, 25, 35; land = 1, 0, 1;
        v = 1, 2, 3, 4, 5, 6, 7, 8, $1;"
}

case_a_module_without_bounds_is_filtered() {
    ${CC:-cc} -fPIC -shared -I"$srcdir/jobs" "$srcdir/tests/cases/filters/counting_format.c" -o old.so
    mkdir -p t/m=01 t/m=02 t/m=10
    seq 100 | tee t/m=01/a.n t/m=02/closed.n >t/m=10/a.n
    set -- --file-format .n=./old.so --where 'm!=2' --where 'n>997.5' t
    prints 'n,m\n998,01\n999,01\n998,10\n999,10\n' rows "$@"
    set -- "$(kernel_of matrix_printer)" -p fields=n --tasks 4 "$@" -o -
    prints '0\t998\n1\t999\n2\t998\n3\t999\n' trireme run -q "$@"
    prints '0\t998\n2\t998\n3\t999\n' trireme run -q -p bad=1 --skip-bad-records "$@"
}

case_tasks_share_the_pieces_that_may_match() {
    { echo '#define HAS_BOUNDS' && cat "$srcdir/tests/cases/filters/counting_format.c"; } | compile_kernel new
    head -c 4000 /dev/zero >a.n
    prints '9\n10\n10\n10\n' trireme run -q --file-format .n=./new.so --map 'grep -c ^5' --tasks 4 --where 'n>500' --where 'n<540' a.n -o -
}

case_an_axis_is_cut_and_a_variable_masks() {
    year 2000
    prints 'time.month,time.day,v\n2,30,4\n' rows --columns time.month,time.day,v --where lat=10.1 --where time=2000-02-30 2000.nc
    prints 'time.hour,v\n12,\n12,\n12,2000\n' rows --columns time.hour,v --where land=1 --where 'v>7' --where 'time>59' 2000.nc
    prints_sorted 'DJF,9,2036\ntime.season,count,sum_v\n' trireme run -q group -p by=time.season -p sum=v 2000.nc -o -
    exits 3 rows --where 'time<=2000-12-31' 2000.nc
    says 'a calendar without that day'
    exits 3 rows --where 'lat>north' 2000.nc
    says "'lat' of input .* holds numbers"
    exits 3 rows --where 'lon>1' 2000.nc
    says "has no variable 'lon'"
}

case_a_condition_with_more_axes_needs_its_column() {
    year 2000
    set -- trireme run -q group -p by=time.month -p sum=land --where 'v>2' 2000.nc -o -
    exits 3 "$@"
    says 'different axes: .*axes of v, list it and .* in --columns'
    prints_sorted '1,1,1\n12,3,2\n2,3,2\ntime.month,count,sum_land\n' "$@" --columns time.month,land,v
    exits 3 trireme run collapse -p over=lat -p sum=land -p max=v --where 'v>2' 2000.nc -o -
    says 'the job group'
    exits 3 trireme run group -p sum=v --where 'edges>2' 2000.nc -o -
    says 'separate jobs$'
    exits 3 trireme run group -p by=time -p sum=land --where land=1 2000.nc -o -
    says 'separate jobs$'
}

# Only the stations a and b are ever hot.
stations() {
    netcdf a.nc nc4 'types: int(*) list; dimensions: time = 2; station = 3; level = 1; variables: string name(station);
        double height(station), tas(time, station), ta(time, level, station), top(level, station), thaw(time, station);
        list ragged(time, station); thaw:units = "days since 2000-01-01";
        data: name = "a", "b", "c"; height = 1, 10, 100; tas = 35, 1, 1, 36, 31, 1; thaw = 0, 40, 0, 0, 0, 40;'
}

case_repeating_is_advised_only_where_it_works() {
    stations
    set -- trireme run -q group -p sum=height a.nc -o -
    exits 3 "$@" --where 'tas>30' --where 'ta>0'
    says 'axes of ta, list it'
    exits 3 "$@" --where thaw.month=2
    says 'axes of thaw, list it'
    prints 'count,sum_height\n2,110\n' "$@" --where thaw.month=2 --columns height,thaw
    for other in 'top>0' 'ragged>0'; do
        exits 3 "$@" --where 'tas>30' --where "$other"
        never_says 'to repeat'
    done
    exits 3 trireme run "$(kernel_of matrix_printer)" -p fields=top --where 'ta>0' a.nc -o -
    says 'separate jobs$'
}

case_a_tool_counts_only_the_cells_that_match() {
    stations
    set -- --where 'tas>30' a.nc -o -
    prints_sorted 'a,2\nb,1\nname,count\n' trireme run group -p by=name --columns name,tas "$@"
    prints_sorted '0,1\n1,2\ntime,count\n' trireme run group -p by=time --skip-bad-records "$@" --columns time,tas
    prints_sorted 'a,2,2\nb,1,10\nname,count,sum_height\n' \
        trireme run group -p by=name -p sum=height --columns name,height,tas "$@"
    prints 'time,count\n1,1\n' trireme run group -p by=time --columns time,tas,name --where name=b --where time=1 a.nc -o -
    prints 'station,count_tas\n0,2\n1,1\n2,0\n' trireme run collapse -p over=time -p count=tas "$@"
    exits 0 trireme run sort --columns name,tas "$@"
    [ "$(wc -l <"$work/stdout")" = 7 ]
}

case_a_kernel_stops_at_a_mask_that_changes_nothing() {
    stations
    exits 3 trireme run "$(kernel_of matrix_printer)" -p fields=top --columns top,ta --where 'ta>0' a.nc -o -
    says "'ta>0' would have no effect.*name 'ta'"
}

case_a_mask_may_serve_only_one_job_of_a_program() {
    stations
    compile_kernel both <<'END'
static int map(trm_task *task, const trm_batch *batch) { return trm_emitf(task, "", 0, "%zu", batch->rows), 0; }
TRM_JOB(cells, .in = {{.map_batch = map, .fields = "time"}}, .out = {{.file = "cells"}});
TRM_JOB(hot, .in = {{.map_batch = map, .fields = "tas"}}, .out = {{.file = "hot"}});
END
    exits 0 trireme run ./both.so --strict --columns time,tas --where 'tas>30' a.nc -o out
    exits 2 trireme run ./both.so --single --columns time,tas a.nc -o one
    says 'without --single'
}

case_the_result_has_the_axes_and_bounds_that_remain() {
    for n in 2000 2001 2002 2003; do year $n; done
    exits 0 trireme run collapse -p over=none -p max=v --format netcdf --single 200?.nc -o out.nc \
        --where 'time>=2002-01-01' --where 'time.month!=2' --where 'lat!=20.1'
    ncdump out.nc | tr -d ' \n\t' >"$work/err"
    says 'dayssince2002-01-01'
    says 'time=0,330.5,360,690.5;'
    says 'edges=5,15,25,35;'
    says '=1,3,7,2002,1,3,7,2003;'
    exits 3 rows --where 'time>5' 200?.nc
    says 'different units: give a date'
    prints 'time,lat,v\n' rows --columns v --where time.year=1999 200?.nc
}

case_months_of_360_days_and_utc_have_dates() {
    netcdf a.nc nc3 'dimensions: t = 2; variables: double t(t), u(t); t:units = "months since 1960-01-01";
        t:calendar = "360_day"; u:units = "hours since 2000-02-28"; u:calendar = "utc"; data: t = 0.5, 13.5; u = 0, 25;'
    prints 't.year,t.month,t.day,u.day\n1961,2,16,29\n' rows --columns t.year,t.month,t.day,u.day --where 't>1961-01-01' a.nc
}

case_a_year_is_not_taken_for_a_number_of_days() {
    year 2000
    exits 3 rows --where 'time<2001' 2000.nc
    says 'compare its .year'
    exits 3 rows --where 'time<20010101' 2000.nc
    exits 0 rows --where 'time<2001.0' 2000.nc
}

# selects: each line of the input has the values of v that remain in a.nc, and the conditions.
selects() {
    while IFS='|' read -r wanted one other third; do
        exits 0 rows --columns "v" --where "$one" --where "${other:-$one}" --where "${third:-$one}" a.nc </dev/null
        got=$(sed '1d; s/.*,//' "$work/stdout" | tr -d '\n')
        [ "$got" = "$wanted" ] || wrong "$one $other $third leave $got, not $wanted"
    done
}

case_longitudes_wrap_around() {
    for type in float double; do
        netcdf a.nc nc3 "dimensions: x = 5; variables: $type x(x), v(x); x:units = \"degrees_east\";
            data: x = 0, 5, 180, 350.1, 355; v = 1, 2, 3, 4, 5;"
        selects <<'END'
1245|x>=-9.9|x<40
125|x>-9.9|x<40
145|x>=350|x<364
124|x>=-10|x<40|x!=355
4|x=-9.9
1235|x!=-9.9
125|x>=-5
345|x>=180|x<=360
END
    done
    netcdf a.nc nc3 'dimensions: lon = 4; variables: double lon(lon), v(lon); data: lon = -175, -5, 5, 175; v = 1, 2, 3, 4;'
    printf '14|lon>170|lon<190\n2|lon>300\n' | selects
    exits 3 rows --columns v --where 'lon>170' --where 'lon<-170' a.nc
    says 'write the second as 190'
    netcdf a.nc nc3 'dimensions: cell = 4; variables: double lon(cell), v(cell); data: lon = 355, 100, 5, _; v = 1, 2, 3, 4;'
    echo '13|lon>=-10|lon<=10' | selects
    exits 3 rows --columns v --where 'lon>350' --where 'lon<10' a.nc
    says 'write the second as 370'
}

case_a_date_covers_its_day_in_an_array() {
    for times in 'double t(t); t:units = "days since 2000-01-01"; data: t = 0.99, 1, 1.99, 1.99999999999' \
        'int t(n); t:units = "hours since 2000-01-01"; data: t = 23, 24, 47, 48' \
        'string t(t); data: t = "2000-01-01 23:00", "2000-01-02", "2000-01-02 23:00", "2000-01-03 00:00+01:00"'; do
        case $times in int*) axis=n ;; *) axis=t ;; esac
        netcdf a.nc nc4 "dimensions: $axis = 4; variables: int v($axis); $times; v = 1, 2, 3, 4;"
        selects <<'END'
123|t<=2000-01-02
23|t=2000-01-02
14|t!=2000-01-02
4|t>2000-01-02
1|t<2000-01-02
12|t<=2000-01-02T00:00
END
    done
    { npy_header '<M8[s]' 2, && printf '\177\121\1\0\0\0\0\0\200\121\1\0\0\0\0\0'; } >a.npy # 86399 and 86400
    prints 'count\n1\n' trireme run group --where 'value<=1970-01-01' a.npy -o -
    printf 't\n2000-01-02 06:00\n2000-01-02\n' >a.csv
    prints 't\n2000-01-02\n' rows --header --where 't<=2000-01-02' a.csv
}

case_a_matrix_loses_rows_and_columns() {
    numbers 4 3 >table
    as_npy table a.npy
    as_npy table b.npy True
    set -- --where 'dim_0>0' --where 'dim_0!=2' --where 'dim_1!=1'
    prints '0\t3\t5\n1\t9\t11\n2\t3\t5\n3\t9\t11\n' trireme run -q "$(kernel_of matrix_printer)" "$@" a.npy b.npy -o -
    prints 'dim_0,sum_value\n1,8\n3,20\n' trireme run -q collapse -p over=dim_1 -p sum=value "$@" a.npy -o -
    exits 0 trireme test collapse -p sum=value "$@" a.npy
    grep -qx 28 "$work/stdout"
}

case_later_rounds_get_the_same_rows() {
    [ -r /proc/self/io ] || skip_case 'this system does not count reads'
    numbers 5000 3 >table
    as_npy table a.npy
    for input in 'table --where 2>3000' 'a.npy --where dim_0>=1000 --where value!=9000'; do
        # shellcheck disable=SC2086
        exits 0 trireme run -n 1 --executors 1 --tasks 1 "$(kernel_of batch_digest)" -p asks=lmmmlm $input -o out --overwrite
        awk '$1 in seen && seen[$1] != $2 { printf "(differs)" } { seen[$1] = $2; printf "%d", ($3 > 0) }' out/part-* >reads
        exits 0 grep -x '11[01]010' reads # a cache of the first round that falls short is filled again
        grep -Eq '"map_records_in": *24000[^0-9]' out/_SUCCESS
    done
}

run_cases
