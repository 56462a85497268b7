#!/bin/sh
# Kernels write arrays as NetCDF and .npy: docs/kernels/typed-data.md.
# shellcheck source=tests/cases/arrays/array_files.sh
. "${srcdir:-.}/tests/cases/arrays/array_files.sh"
# shellcheck source=tests/cases/outputs/with_peers.sh
. "$srcdir/tests/cases/outputs/with_peers.sh"
# shellcheck source=tests/support/steps.sh
. "$srcdir/tests/support/steps.sh"

compile_kernel "$work/putter" <"$srcdir/tests/cases/outputs/box_putter.c"
putter() { trireme run "$work/putter.so" "$@"; }
need_netcdf() { netcdf probe.nc nc4 ''; }
dumps() { ncdump "$1" | tr -d ' \t\n' | grep -Fq "$2" || wrong "$1 lacks $2: $(ncdump "$1")"; }

# Uneven boxes over 700 × 900 cells, in no order, and without a few.
boxes() {
    awk -v name="$1" 'BEGIN { srand(1); for (i = 0; i < 700; i += h) { h = 1 + int(rand() * 90); if (i + h > 700) h = 700 - i
        for (j = 0; j < 900; j += w) { w = 1 + int(rand() * 900); if (j + w > 900) w = 900 - j
            if (++n % 7 || i + h == 700) print rand(), name, i, h, j, w } } }' | sort | cut -d ' ' -f 2-
}

case_boxes_in_any_order_give_the_arrays() {
    need_netcdf
    need_python xarray netCDF4
    { boxes a && boxes b && boxes c; } >in
    set -- in --split-size 200 -p "arrays=double a(time, j=900); int b(time, j); float c(time, j); a:range = 1, 2; :title = 'x; y'"
    exits 0 putter "$@" -o classic.nc
    exits 0 putter "$@" -p chunks=time=64,j=70 -p reduces -o chunked.nc
    exits 0 putter "$@" -o mixed.npy
    exits 0 "$python" - <<'END'
import numpy as np, xarray as xr
want = np.full((700, 900), np.nan)
for i, h, j, w in np.loadtxt("in", int, usecols=(1, 2, 3, 4)):
    want[i:i + h, j:j + w] = np.add.outer(1000 * np.arange(i, i + h), np.arange(j, j + w))
assert np.isnan(want).any()
for got in map(xr.open_dataset, ("classic.nc", "chunked.nc")):
    assert got.title == "x; y" and list(got.a.range) == [1, 2]
    for name in "abc":
        np.testing.assert_array_equal(got[name], want)
assert got.c.encoding["chunksizes"] == (64, 70)
got = np.load("mixed.npy")
assert got.dtype == [("a", "f8"), ("b", "i4"), ("c", "f4")]
np.testing.assert_array_equal([got["a"], np.where(got["b"] == -2147483647, np.nan, got["b"]), got["c"]], [want] * 3)
END
}

case_the_bytes_are_the_same_after_a_crash_under_mpirun_and_in_a_pipe() {
    { boxes a && echo a 700 5000 0 900; } >in
    set -- in -p 'arrays=float a(i, j=900)'
    exits 0 putter "$@" -o plain.npy
    prints 'count,max_value\n5130000,5699899\n' trireme run group -p max=value plain.npy -o -
    touch die
    exits 0 putter "$@" -p reduces -n 2 --partitions 5 -o crashed.npy
    [ ! -e die ]
    exits 0 under_mpirun run "$work/putter.so" "$@" --split-size 100 -o under.npy
    exits 0 putter "$@" --format npy -o -
    for file in crashed.npy under.npy "$work/stdout"; do cmp plain.npy "$file"; done
}

case_a_cell_written_twice_keeps_the_old_output() {
    echo old >x.nc
    printf 'a 0 3 0 70\na 2 2 69 2\n' >in
    for bytes in 11 1M; do
        exits 1 putter in --split-size $bytes -p 'arrays=float a(i, j=99)' --overwrite -o x.nc
        says 'the cell a\[i=2, j=69\] was written twice'
        holds x.nc 'old\n'
    done
}

case_mistakes_get_a_sentence() {
    printf 'a 0 1 0 2\na 1 1 0 3\n' >in
    while IFS='|' read -r code arrays more message; do
        # shellcheck disable=SC2086
        exits "$code" putter in -p "arrays=$arrays" -o x.npy --overwrite $more </dev/null
        says "$message"
    done <<'END'
3|real a(i)||needs float, double or int at "real
3|float a(i, j=3)|-p chunks=k=2|no array of the output has the axis 'k'
3|float a(i, j=3); int b(j)||different axes
3|float a(a, j)||named like an axis
1|float b(i, j)||no array 'a'
1|float a(i=1, j=3)||from index 1 along 'i', which has only 1
1|float a(i, j)|--tasks 1|every box must span it
1|float a(i, j)|--split-size 10|2 cells in one task and 3 in another
2|float a(i, j)|--format parquet|writes arrays
END
    [ ! -e x.npy ]
}

case_without_a_format_cells_are_lines() {
    echo a 1 1 0 2 >in
    prints 'a\t1\t0\t1000\na\t1\t1\t1001\n' putter in -p 'arrays=float a(i, j)' -o -
    exits 0 trireme test "$work/putter.so" in -p 'arrays=float a(i, j)'
}

# series FILE ORIGIN TIMES BOUNDS VALUES
series() {
    netcdf "$1" nc4 "dimensions: time = 2; at = 2; nv = 2; variables: double time(time), ends(time, nv), lat(at); string at(at);
        int crs; crs:radius = 6.5; time:units = \"days since 2000-01-$2\"; time:bounds = \"ends\";
        short t(time, at); t:scale_factor = 0.5; t:units = \"K\"; t:coordinates = \"lat\"; t:grid_mapping = \"crs\";
        data: at = \"Oslo\", \"Bergen\"; lat = 59, 60; time = $3; ends = $4; t = $5;"
}

case_axes_are_joined_by_their_coordinates() {
    series a.nc 02 0,2 0,1,2,3 2,4,6,8
    series b.nc 01 0,2 0,1,2,3 10,12,14,16
    for chunks in '' at=1; do
        exits 0 putter a.nc b.nc -p copy=t -p 'arrays=float x like t' -p chunks=$chunks --strict --overwrite -o x.nc
        says 'cells_per_step +2$'
        for text in 'x=5,6,1,2,7,8,3,4;' 'time=-1,0,1,2;' 'ends=-1,0,0,1,1,2,2,3;' time=UNLIMITED 'at="Oslo","Bergen"' \
            lat=59,60 'x:units="K";x:coordinates="lat";x:grid_mapping="crs"' crs:radius=6.5; do dumps x.nc "$text"; done
    done
    series c.nc 01 3,4 3,4,4,5 1,1,1,1
    exits 1 putter --allow overlap a.nc c.nc -p copy=t -p 'arrays=float x like t' -o y.nc
    says 'x\[time=1, at=0\] was written twice'
}

case_files_without_coordinates_follow_each_other() {
    { npy_header '|u1' '1, 2' && printf ab; } >1.npy
    { npy_header '|u1' '1, 2' && printf cd; } >2.npy
    exits 0 putter 1.npy 2.npy -p copy=value -p 'arrays=int x like value' -o x.npy
    { npy_header '<i4' '2, 2, ' && printf '%s\000\000\000' a b c d; } | cmp - x.npy
}

case_the_histogram_of_the_manual_stops_at_counters_and_notes_text() {
    steps . "$srcdir/docs/kernels/typed-data.md#writing-arrays"
    compile_kernel sky <sky.c
    sed 's/double .stars = trm_vector_f64/uint64_t *stars = trm_vector_u64/; s/"\*f"/"*u"/' sky.c | compile_kernel counters
    printf 'ra\tdec\n3.5\t-88\n3\t-87.5\n' >in
    exits 0 trireme run ./sky.so --strict --header in -o sky.npy
    prints 'dim_0,dim_1,value\n2,3,2\n' trireme run -q top -p n=1 -p field=value sky.npy -o -
    exits 3 trireme run ./counters.so --header in -o zeros.npy
    says 'look like integers'
    exits 2 trireme run ./sky.so --header in -o sky.zarr
    exits 0 trireme run ./sky.so --header in -o sky.out
    says 'written as text'
    exits 0 trireme run ./sky.so --strict --header in -o -
}

case_the_climatology_of_the_examples_prints_what_its_page_shows() {
    need_netcdf
    follow_page ../examples/arrays/README.md#a-monthly-climatology
}

case_the_anomaly_of_the_manual_agrees_with_xarray_and_opens_in_cdo_and_nco() {
    need_netcdf
    need_python xarray netCDF4
    for tool in cdo ncra; do command -v $tool >/dev/null || skip_case "no $tool"; done
    steps . "$srcdir/examples/arrays/README.md#anomalies-as-netcdf"
    compile_kernel anomaly <anomaly.c
    exits 0 "$python" - "$work/putter.so" <<'END'
import numpy as np, pandas as pd, subprocess, sys, xarray as xr
def run(command): subprocess.run(command, shell=True, check=True)
values = np.random.default_rng(1).normal(288, 5, (90, 7, 11)).astype("f4")
values[::3, 2:4, 5] = np.nan
sst = xr.DataArray(values, [("time", pd.date_range("2001-01-01", periods=90, freq="9D")), ("lat", np.arange(60., -10, -10), {"units": "degrees_north"}),
                            ("lon", np.arange(11.), {"units": "degrees_east"})], name="sst", attrs={"units": "K"})
for name, part in ("b", sst[:50]), ("a", sst[50:]):
    part.to_netcdf(f"sst_{name}.nc", encoding={"sst": {"chunksizes": (8, 3, 4)}})
want = (sst.groupby("time.month") - sst.groupby("time.month").mean()).drop_vars("month")
run("trireme run ./anomaly.so sst_*.nc --split-size 4K -o classic.nc")
run(f"trireme run '{sys.argv[1]}' classic.nc -p copy=anomaly -p 'arrays=float x like anomaly' -p chunks=lat=3,lon=3 -o chunked.nc")
for file, name in ("classic.nc", "anomaly"), ("chunked.nc", "x"):
    got = xr.load_dataset(file)[name]
    xr.testing.assert_allclose(got, want, atol=1e-3)
    assert got.units == "K"
    for tool in "cdo -s timmean -seldate,2001-01-01,2001-03-31", "ncra -O -d time,0,9":
        run(f"{tool} {file} mean.nc")
        np.testing.assert_allclose(xr.load_dataset("mean.nc")[name][0], want[:10].mean("time"), atol=1e-3)
END
}

case_a_kernel_that_writes_the_bytes_itself_keeps_them() {
    compile_kernel raw <<'END'
TRM_PARAM(const char *, format, "own", "");
static int map(trm_task *task, const trm_record *line) { return trm_emitf(task, "", 0, "%s", format), 0; }
TRM_JOB(raw, .in = {{.map = map}}, .out = {{.format = TRM_RAW}});
END
    echo a >in
    exits 0 trireme run ./raw.so in -o x.parquet
    holds x.parquet/part-00000 own
    exits 0 trireme run ./raw.so in --single -o x.npy
    holds x.npy own
    exits 0 trireme run ./raw.so in --format netcdf -o x.nc
    holds x.nc netcdf
}

case_text_is_no_array_file() {
    echo a >in
    exits 2 trireme run wordcount in --single -o x.npy
    says 'writes a table'
}

# station FILE NAME PLACE TIME [CHANGE]: one value, at a place that the coordinate NAME gives. CHANGE is for sed.
station() {
    netcdf "$1" nc3 "$(echo "dimensions: at = 1; time = 1; variables: double $2(at), time(time), v(at, time);
        v:coordinates = \"$2\"; data: $2 = $3; time = $4; v = $4;" | sed "${5:-}")"
}
copy() { putter -p copy=v -p 'arrays=float x like v' --overwrite -o x.nc "$@"; }

case_files_without_cells_add_no_coordinates() {
    station a.nc at 10 1
    station b.nc at 20 2
    station none.nc at 30 3 's/\<v\>/u/g'
    exits 0 copy a.nc b.nc --where at=20
    dumps x.nc 'x=2;at=20;time=2;'
    exits 0 copy a.nc none.nc b.nc --absent-as-null
    dumps x.nc 'x=1,_,_,2;at=10,20;time=1,2;'
}

case_cells_do_not_get_the_place_or_time_of_another_file() {
    station a.nc lat 10 1
    station later.nc lat 10 2
    station elsewhere.nc lat 20 2
    exits 0 copy a.nc later.nc --strict
    dumps x.nc 'x=1,2;time=1,2;lat=10;'
    exits 0 copy a.nc elsewhere.nc
    dumps x.nc 'x=1,_,_,2;time=1,2;}'
    for day in 1 2; do station $day.nc start $day $day 's/data:/start:units = "days since 2000-01-01"; &/'; done
    exits 0 copy 1.nc 2.nc
    says "lacks 'start'"
    dumps x.nc 'x=1,2;time=1,2;}'
}

case_steps_along_an_axis_of_space_stop_the_job() {
    for day in 1 2; do
        netcdf $day.nc nc3 "dimensions: y = 1; variables: int time, v(y); v:coordinates = \"time\"; data: time = $day; v = 1;"
    done
    exits 3 copy 1.nc 2.nc
    says "along 'y'.*allow merged-times"
    exits 0 copy 1.nc 1.nc --allow overlap
}

case_other_coordinates_in_a_group_are_neither_cut_nor_written() {
    for lat in 1 5; do
        netcdf $lat.nc nc4 "dimensions: time = 1; lat = 2;
            group: g { variables: double lat(lat), v(time, lat); data: lat = ${lat}0, ${lat}1; v = 1, 2; }"
    done
    exits 3 putter 1.nc 5.nc -p copy=g/v -p 'arrays=float x like g/v' -o x.nc
    says "'lat' is 50, not 10"
    exits 3 trireme run collapse -p over=time -p sum=g/v --where 'lat>10' 1.nc 5.nc -o -
    says "'lat' is 50, not 10"
}

case_a_note_names_all_that_is_lost() {
    netcdf a.nc nc3 'dimensions: Time = 1; y = 1; variables: float XTIME(Time), XLAT(Time, y), y(y), v(Time, y);
        v:coordinates = "XLAT XTIME"; y:compress = "a b"; data: XTIME = 0; XLAT = 1; y = 0; v = 1;'
    exits 0 copy a.nc a.nc --allow overlap
    says "lacks 'compress'.*'XLAT'.*'XTIME'"
    dumps x.nc 'floaty(y);data'
}

run_cases
