#!/bin/sh
# The files of a source as a set, and variables that --beside reads from other files.
# shellcheck source=tests/cases/arrays/array_files.sh
. "${srcdir:-.}/tests/cases/arrays/array_files.sh"

group() { trireme run group --partitions 1 "$@" -o -; }
collapse() { trireme run collapse "$@" -o -; }

# steps FILE VARIABLE TIMES VALUES [CHANGE]: a series at one place. CHANGE is for sed.
steps() {
    netcdf "$1" nc3 "$(echo "dimensions: time = unlimited; x = 1; variables: double time(time), x(x), $2(time, x);
        time:units = \"days since 2000-01-01\"; data: x = 5; time = $3; $2 = $4;" | sed "${5:-}")"
}

case_every_job_stops_at_a_repeated_step() {
    steps a.nc v 0,2 1,2
    steps b.nc v 0,1 4,8 s/01-01/01-03/
    steps between.nc v 1,4 16,32
    for tasks in 1 5; do
        prints 'count\n4\n' group --tasks $tasks --allow overlap a.nc b.nc
        exits 3 group --tasks $tasks a.nc b.nc
        says "a\.nc.*b\.nc' share 1 of.*allow overlap"
    done
    exits 3 trireme run --map cat a.nc b.nc -o -
    says 'allow overlap'
    exits 0 group --strict --where 'time!=2000-01-03' a.nc b.nc
    exits 0 group --strict a.nc between.nc
    steps hour.nc v 0.041666666666666664 1
    steps same.nc v 36524.041666666664 1 s/2000/1900/
    exits 3 group hour.nc same.nc
    says 'allow overlap'
}

case_only_files_out_of_order_are_surveyed() {
    for day in 1 2 3 4; do steps $day.nc v $day 1; done
    cp 3.nc copy.nc
    exits 0 trireme run group --strict --tasks 4 [1-4].nc -o ordered
    exits 1 test -e ordered/.trireme/surveys
    exits 0 trireme run group --strict --tasks 4 4.nc 3.nc 2.nc 1.nc -o out
    prints '0\n' ls out/.trireme/surveys
    exits 3 trireme run group --tasks 4 1.nc 2.nc 3.nc 4.nc copy.nc -o out --overwrite
    says '3\.nc.*copy\.nc.*allow overlap'
}

# wrf FILE VARIABLE MINUTE LATITUDE
wrf() {
    netcdf "$1" nc3 "dimensions: Time = 1; y = 1; variables: float XTIME(Time), XLAT(Time, y), $2(Time, y);
        XTIME:units = \"minutes since 2000-01-01\"; $2:coordinates = \"XLAT XTIME\"; data: XTIME = $3; XLAT = $4; $2 = 1;"
}

case_time_may_be_an_auxiliary_coordinate() {
    wrf a.nc T2 0 10
    wrf b.nc T2 60 10
    wrf nest.nc T2 0 60
    exits 0 collapse --strict -p over=Time -p sum=T2 a.nc b.nc
    cp a.nc again.nc
    exits 3 collapse -p over=Time -p sum=T2 a.nc b.nc again.nc
    says "along 'XTIME'.*allow overlap"
    exits 3 group -p by=Time -p sum=T2 a.nc b.nc
    says "name 'XTIME'.*allow merged-times"
    exits 0 group --strict -p by=XTIME -p sum=T2 a.nc b.nc
    exits 3 collapse -p over=Time -p sum=T2 a.nc nest.nc
    says "'XLAT' has other values"
    never_says overlap
}

case_time_may_be_a_scalar() {
    for day in 1 2; do
        netcdf $day.nc nc3 "dimensions: y = 1; variables: int time, v(y); v:coordinates = \"time\"; data: time = $day; v = 1;"
    done
    exits 3 collapse -p over=y -p sum=v 1.nc 2.nc
    says 'by=time.*allow merged-times'
    exits 0 collapse --strict -p sum=v 1.nc 2.nc
    cp 2.nc again.nc
    exits 3 group -p sum=v 1.nc 2.nc again.nc
    says 'allow overlap'
}

case_the_first_file_hides_no_direction() {
    steps a.nc v 0 1
    steps b.nc v 1 1 's/data:/v:positive = "up"; &/'
    exits 3 group -p sum=v a.nc b.nc
    says "'positive'.*allow grids-differ"
}

case_jobs_on_rows_take_tiles() {
    steps a.nc v 0,1 1,2
    steps b.nc v 0,1 4,8 's/x = 5/x = 6/'
    steps finer.nc v 2 4,8 's/x = 5/x = 4.5, 5.5/; s/x = 1/x = 2/'
    prints 'x,count,max_v\n5,2,2\n6,2,8\n' group --strict -p by=x -p max=v a.nc b.nc
    cp b.nc again.nc
    exits 3 group -p max=v b.nc a.nc again.nc
    says 'allow overlap'
    exits 3 group -p max=v a.nc finer.nc
    exits 3 collapse -p max=v a.nc b.nc
    says "coordinate of axis 'x'"
}

winds() {
    steps u1.nc u 0,1 1,2
    steps u2.nc u 2 3
    steps v1.nc v 0 10
    steps v2.nc v 0,24 20,30 's/days since 2000-01-01/hours since 2000-01-02/'
}

case_a_kernel_reads_two_series_side_by_side() {
    winds
    compile_kernel product <<'END'
static int map(trm_task *task, const trm_batch *batch)
{
    for (size_t i = 0; i < batch->rows; i++) {
        uint64_t product = batch->column[0].f64[i] * batch->column[1].f64[i];
        trm_emit(task, "uv", 2, &product, sizeof product);
    }
    return 0;
}
TRM_JOB(product, .in = {{.map_batch = map, .fields = "v,u", .value = "u", .fold = trm_sum}});
END
    exits 3 trireme run ./product.so u?.nc -o -
    says "has no variable 'v'.*--beside"
    prints 'uv\t140\n' trireme run ./product.so --strict u?.nc --beside 'v?.nc' -o -
    exits 0 trireme test ./product.so u?.nc --beside 'v?.nc'
    prints 'time,x,u,v\n2,5,3,30\n' trireme run top -p n=1 -p field=v u?.nc --beside 'v?.nc' -o -
}

case_files_beside_belong_to_the_job() {
    winds
    exits 0 trireme run group -p sum=v u?.nc --beside 'v?.nc' -o out
    exits 0 trireme run group -p sum=v u?.nc --beside 'v?.nc' -o out
    steps v1.nc v -1,0 5,11
    exits 3 trireme run group -p sum=v u?.nc --beside 'v?.nc' -o out
    says 'v1\.nc.*has changed'
}

case_files_beside_must_cover_the_input() {
    winds
    exits 3 group -p sum=u,v u?.nc --beside v2.nc
    says 'no single cell at time=2000-01-01T00:00:00'
    prints 'count,sum_u,sum_v\n2,5,50\n' group -p sum=u,v u?.nc --beside v2.nc --where 'time>2000-01-01'
    exits 3 group -p sum=u,v u?.nc --beside v1.nc --beside v2.nc
    says 'adds no variable'
    echo text >v.txt
    exits 3 group -p sum=u,v u?.nc --beside 'v*'
    says 'holds no arrays'
}

case_a_series_beside_must_fit_together() {
    winds
    while IFS='|' read -r time change wanted message; do
        steps v3.nc v "$time" 40 "$change"
        exits "$wanted" group -p sum=u,v u?.nc --beside 'v?.nc'
        says "$message"
    done <<'END'
0||3|order of time
2||3|overlap in time
3|s/x = 5/x = 6/|3|the axis 'x'
3|s/data:/v:units = "knots"; &/|3|the unit of 'v'
3|s/data:/time:calendar = "noleap"; &/|3|the calendar
END
}

case_auxiliary_coordinates_beside_are_compared() {
    wrf u.nc U 0 10
    wrf v.nc V 0 10
    wrf later.nc V 60 10
    wrf north.nc V 0 11
    exits 0 group --strict -p sum=U,V u.nc --beside v.nc
    exits 3 group -p sum=U,V u.nc --beside later.nc
    says "'XTIME' differs"
    exits 3 group -p sum=U,V u.nc --beside north.nc
    says "'XLAT' differs"
    netcdf bare.nc nc3 'dimensions: y = 1; variables: int V(y); data: V = 1;'
    exits 0 group -p sum=U,V u.nc --beside bare.nc
    says "by index along 'y'"
}

case_finer_steps_beside_are_doubted() {
    steps u.nc u 0,1 1,2
    steps v1.nc v 0,0.5,1 1,2,4
    steps v2.nc v 1.5 8
    for files in v1.nc 'v?.nc'; do
        prints 'sum_v\n5\n' collapse -p sum=v u.nc --beside "$files" --allow grids-differ
        exits 3 collapse -p sum=v u.nc --beside "$files"
        says 'cells between'
    done
}

case_a_job_with_an_old_reading_of_arrays_is_refused() {
    command -v python3 >/dev/null || skip_case 'python3 is not installed'
    cdl='dimensions: time = 1; variables: double time(time); ubyte v(time); v:_Unsigned = "false"; data: time = 0.1; v = 254;'
    netcdf a.nc nc5 "$cdl"
    netcdf b.nc nc5 "$(echo "$cdl" | sed s/double/float/)"
    compile_kernel rows <<'END'
#include <unistd.h>
static int map(trm_task *task, const trm_record *record)
{
    if (strstr(record->path, "/b.nc") && getenv("STOPS")) {
        while (access("out/part-00000", F_OK) != 0)
            usleep(10000);
        return trm_fail(task, "not yet");
    }
    trm_emit(task, "row", 3, record->data, record->len);
    return 0;
}
TRM_JOB(rows, .in = {{.map = map, .fields = "v"}});
END
    set -- trireme run ./rows.so --executors 2 --tasks 2 --allow overlap a.nc b.nc
    exits 1 env STOPS=1 "$@" -o out
    python3 -B "$srcdir/tests/support/date_back.py" out 0.3.0
    exits 3 "$@" -o out
    says 'arrays has been corrected'
    exits 0 "$@" -o out --overwrite
    holds out/part-00001 'row\t0.1,-2\n'
    python3 -B "$srcdir/tests/support/date_back.py" out 0.3.0
    exits 3 "$@" -o out
    says 'arrays has been corrected.*old-result'
}

case_variables_beside_agree_with_xarray() {
    [ -e "$modules/hdf5.so" ] || skip_case 'built without HDF5'
    need_python xarray netCDF4
    "$python" -B "$srcdir/tests/cases/arrays/beside_xarray.py" "${TRM_TEST_SEED:-1}" 2>"$work/err" ||
        wrong "$(tail -n 9 "$work/err")"
}

case_a_file_without_the_variable_is_passed_over() {
    steps a.nc v 0 1
    steps none.nc u 1 2
    steps c.nc v 2 4
    cp none.nc nil.nc
    cp a.nc again.nc
    prints 'count,sum_v\n2,5\n' group -p sum=v --absent-as-null --strict none.nc c.nc nil.nc a.nc
    exits 3 group -p sum=v --absent-as-null --tasks 3 a.nc none.nc again.nc
    says 'allow overlap'
    netcdf land.nc nc3 'dimensions: x = 1; variables: double x(x), land(x); data: x = 5; land = 1;'
    prints 'sum_v\n5\n' collapse -p sum=v --absent-as-null --beside land.nc --where land=1 a.nc none.nc c.nc
}

case_a_counter_without_units_is_no_time() {
    for step in 1,0 2,0 3,1; do
        netcdf "${step%,*}.nc" nc3 "dimensions: time_counter = 1; variables: int time_counter(time_counter), t(time_counter), v(time_counter);
            t:units = \"days since 2000-01-01\"; v:coordinates = \"t\"; data: t = ${step%,*}; time_counter = ${step#*,}; v = 1;"
    done
    exits 0 group --strict -p sum=v 1.nc 2.nc
    exits 0 group --strict -p by=time_counter -p sum=v 1.nc 3.nc
    exits 3 group -p by=time_counter -p sum=v 1.nc 2.nc
    says "name 't'.*allow merged-times"
    cp 1.nc again.nc
    exits 3 group -p sum=v 1.nc again.nc
    says "along 't'.*allow overlap"
}

run_cases
