#!/bin/sh
# Times of files and inputs that count them differently: docs/data/tables.md.
# shellcheck source=tests/cases/arrays/array_files.sh
. "${srcdir:-.}/tests/cases/arrays/array_files.sh"

job() { trireme run "$@" --partitions 1 -o -; }
joined() { job join left=a.nc right=b.nc "$@"; }

# series NAME UNITS 'THREE TIMES' [CALENDAR]: the variable NAME in NAME.nc is 1, 2, 3.
series() {
    netcdf "$1.nc" nc3 "dimensions: time = 3; variables: double time(time); time:units = \"$2\";
        time:calendar = \"${4:-standard}\"; int $1(time); data: time = $3; $1 = 1, 2, 3;"
}

case_join_pairs_equal_times() {
    series a 'days since 2000-01-01' '0, 1, 2'
    series b 'days since 2000-01-02' '0, 1, 2'
    prints 'time,a,b\n1,2,1\n2,3,2\n' joined
    says 'note: .*days since 2000-01-01'
    series a 'days since 1850-01-01' '54786, 54786.041666666664, 54786.083333333336'
    series b 'hours since 2000-01-01' '1, 2, 3'
    prints 'time,a,b\n1,2,1\n2,3,2\n' joined -p unsorted
    series a hours '0, 1, 2'
    series b minutes '1, 2, 60'
    prints 'time,a,b\n60,2,3\n' joined
}

case_converted_times_are_chosen_by_date() {
    series a 'days since 2000-01-01' '0, 1, 2'
    series b 'days since 2000-01-02' '0, 1, 2'
    exits 3 joined --where 'time>=1'
    says 'b\.nc.*give a date'
    prints 'time,a,b\n1,2,1\n2,3,2\n' joined --where 'time>=2000-01-02'
    prints 'time,a,b\n2,3,2\n' joined --where 'left.time>1'
}

case_join_pairs_the_dates_of_two_calendars() {
    series a 'days since 2000-02-28' '0, 1, 2' noleap
    series b 'days since 2000-02-28' '0, 1, 2'
    prints 'time,a,b\n0,1,1\n2,2,3\n' joined
    prints 'time,a,b\n2000-02-28,1,1\n2000-03-01,2,3\n' joined --column-types time:date
    series a 'days since 2000-02-28' '0, 1, 2' 360_day
    exits 3 joined
    says 'time 2 days.*360_day.*does not exist'
    exits 0 joined --where 'time.day<30'
}

case_join_does_not_guess_units() {
    series a 'months since 2000-01-01' '0, 1, 2'
    series b 'months since 2001-01-01' '0, 1, 2'
    exits 3 joined
    says 'cannot be converted'
    exits 0 joined -p left-field=a -p right-field=b
    series a m '0, 1, 2'
    series b km '0, 1, 2'
    exits 3 joined
    says 'allow key-units'
}

case_a_kernel_gets_common_times() {
    compile_kernel days <<'END'
static int map(trm_task *task, const trm_batch *batch)
{
    char line[99];
    const trm_axis *time = batch->axis;
    trm_emit_record(task, line, sprintf(line, "%g %g %g %g %d", *time->at, *batch->whole->at, *batch->column->f64,
        *trm_schema(task, task->source)->axis->at, (int)trm_date_of(task, time->attributes, *time->at).day));
    return 0;
}
TRM_JOB(days, .in = {{.from = "a", .map_batch = map, .fields = "time"}, {.from = "b", .map_batch = map, .fields = "time"}},
        .out = {{.format = TRM_RECORDS}});
END
    series a 'hours since 2000-01-01' '0, 1, 2'
    series b 'days since 2000-01-03' '0, 1, 2'
    prints '0 0 0 0 1\n48 48 48 48 3\n' trireme run ./days.so a=a.nc b=b.nc -o -
    says 'note: .*all in hours since 2000-01-01'
    prints '0 0 0 0 1\n0 0 0 0 3\n' trireme run ./days.so a=a.nc b=b.nc --allow time-units -o -
    prints '0 0 0 0 1\n48 48 48 48 3\n' trireme run ./days.so a=a.nc b=b.nc --common-times --strict -o -
}

case_a_variable_of_times_has_the_units_of_the_first_file() {
    for day in 1 2; do
        netcdf $day.nc nc3 "dimensions: n = 1; variables: int t(n); t:units = \"hours since 2000-01-0$day\"; data: t = 5;"
    done
    prints 'n,t\n0,29\n0,5\n' job top -p field=t 1.nc 2.nc --strict
    says "'t' is written in hours since 2000-01-01"
    prints 'count,max_t\n2,2000-01-02 05:00:00\n' job group -p max=t 1.nc 2.nc --column-types 't:timestamp(3)'
    exits 3 job top -p field=t 1.nc 2.nc --where 't>6'
}

case_a_file_without_the_array_has_no_cells_when_told() {
    series a s '0, 1, 2'
    series b s '0, 1, 2'
    for name in a b; do
        exits 3 job group -p sum=$name a.nc b.nc
        says --absent-as-null
        prints "sum_$name\n6\n" trireme run collapse -p sum=$name a.nc b.nc --absent-as-null -o -
    done
}

run_cases
