"""Writes a Parquet or NetCDF input to standard output, which must be a file.

make_formats.py parquet SEPARATOR NAME:TYPE...      of the text on standard input, with pyarrow's defaults
make_formats.py netcdf LAYOUT STEPS                 tas(time, lat, lon), of which a tenth is missing
make_formats.py wide COLUMNS ROWS                   Parquet of random integers
make_formats.py lines FILE                          the rows of a Parquet result, for digest.c
"""
import shutil
import sys
import tempfile

LATITUDES, LONGITUDES = 180, 360
STEPS_AT_ONCE = 1000


def parquet(separator, *columns):
    import pyarrow.csv as csv
    import pyarrow.parquet as pq
    types = dict(column.split(":") for column in columns)
    table = csv.read_csv(sys.stdin.buffer, csv.ReadOptions(column_names=list(types)),
                         csv.ParseOptions(delimiter=separator), csv.ConvertOptions(column_types=types))
    pq.write_table(table, sys.stdout.buffer)


def wide(columns, rows):
    import numpy as np
    import pyarrow as pa
    import pyarrow.parquet as pq
    random = np.random.default_rng(1)
    table = pa.table({f"c{i}": random.integers(10**15, size=int(rows)) for i in range(int(columns))})
    pq.write_table(table, sys.stdout.buffer)


def lines(path):
    import pyarrow.csv as csv
    import pyarrow.parquet as pq
    for batch in pq.ParquetFile(path).iter_batches():
        csv.write_csv(batch, sys.stdout.buffer, csv.WriteOptions(include_header=False))


def netcdf(layout, steps):
    import netCDF4
    import numpy as np
    steps = int(steps)
    deflated = dict(zlib=True, complevel=1)
    kind, options = {
        "classic": ("NETCDF3_64BIT_OFFSET", {}),
        "netcdf4": ("NETCDF4", dict(chunksizes=(1, LATITUDES, LONGITUDES))),
        "by-step": ("NETCDF4", dict(chunksizes=(1, LATITUDES, LONGITUDES), **deflated)),
        "along-time": ("NETCDF4", dict(chunksizes=(min(steps, STEPS_AT_ONCE), 20, 20), **deflated))}[layout]
    axes = [("time", "days since 2000-01-01", np.arange(steps)), ("lat", "degrees_north", np.arange(LATITUDES) - 89.5),
            ("lon", "degrees_east", np.arange(LONGITUDES) + 0.5)]
    random = np.random.default_rng(1)
    missing = random.random((LATITUDES // 10, LONGITUDES // 10)).repeat(10, 0).repeat(10, 1) < 0.1
    climate = 280 + 20 * np.cos(np.linspace(-1.5, 1.5, LATITUDES, dtype="f4"))[:, None]
    with tempfile.NamedTemporaryFile(dir=".") as file:
        with netCDF4.Dataset(file.name, "w", format=kind) as out:
            for name, units, at in axes:
                out.createDimension(name, None if name == "time" else len(at))  # ncra needs a record dimension
                out.createVariable(name, "f8", (name,)).units = units
            tas = out.createVariable("tas", "f4", ("time", "lat", "lon"), fill_value=1e20, **options)
            tas.units = "K"
            for first in range(0, steps, STEPS_AT_ONCE):
                shape = (min(STEPS_AT_ONCE, steps - first), LATITUDES, LONGITUDES)
                field = (climate + 3 * random.standard_normal(shape, "f4")).round(2)
                field[:, missing] = 1e20
                tas[first:first + len(field)] = field
            for name, _, at in axes:
                out[name][:] = at
        with open(file.name, "rb") as written:
            shutil.copyfileobj(written, sys.stdout.buffer)


globals()[sys.argv[1]](*sys.argv[2:])
