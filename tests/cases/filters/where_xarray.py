"""Cuts and masks three years of arrays, and compares the sums of collapse with xarray's."""
import operator
import random
import subprocess
import sys
from pathlib import Path

import numpy as np
import xarray as xr

rng = random.Random(int(sys.argv[1]))
cells = np.random.default_rng(int(sys.argv[1]))
OPERATORS = {"=": operator.eq, "!=": operator.ne, "<": operator.lt, "<=": operator.le, ">": operator.gt,
             ">=": operator.ge}
DATES = {"use_cftime": True}
if hasattr(xr, "coders"):
    DATES = {"decode_times": xr.coders.CFDatetimeCoder(**DATES)}
SHAPE = 70, 40, 60


def write_year(year, calendar):
    values = cells.integers(0, 100, SHAPE).astype("f4")
    values[values < 5] = np.nan
    time = "time", np.arange(SHAPE[0]) * 121 / 24, {"units": f"days since {year}-01-01", "calendar": calendar}
    axes = {"time": time, "lat": (np.arange(SHAPE[1], 0, -1) / 10).astype("f4"), "lon": np.arange(SHAPE[2])}
    data = xr.Dataset({"v": ([*axes], values), "land": (["lon", "lat"], np.indices(SHAPE[:0:-1]).sum(0) % 5)}, axes)
    data.to_netcdf(f"{year}.nc", encoding={"v": {"chunksizes": [rng.randint(5, size) for size in SHAPE]}})
    return xr.decode_cf(data, **DATES)


def restrict(data, name):
    """Returns a condition that leaves something, and what it leaves."""
    column = data[name]
    value = rng.choice([one for one in column.values.flat[:500] if one == one] or [0])
    op = rng.choice([op for op in OPERATORS if OPERATORS[op](column, value).any() and
                     (name != "time.season" or op in "!=")])
    matches = OPERATORS[op](column, value) & column.notnull()
    left = data.where(matches) if name in data.data_vars else data.isel({column.dims[0]: matches.values})
    return f"--where={name}{op}{value!s}", left


def collapse(*arguments):
    subprocess.run(["trireme", "run", "-q", "collapse", "-p", "sum=v", "--format=netcdf", "--single", "--overwrite",
                    "--tasks=7", *arguments, "-o", "out.nc"], check=True)
    result = xr.load_dataset("out.nc", **DATES)
    return next(one for name, one in result.items() if name in ("v", "sum_v")).fillna(0)


def compare(calendar):
    whole = xr.concat([write_year(year, calendar) for year in (1999, 2000, 2001)], "time", data_vars="minimal")
    whole["time"] = whole.time.dt.round("min")
    for first in "time", "time.month", "time.year", "time.season":
        data, where, over = whole, [], rng.choice(["time", "lon", "lat,lon"])
        for name in first, *rng.sample(["lat", "lon", "time.hour", "v", "land"], 2):
            text, data = restrict(data, name)
            where.append(text)
        found, wanted = collapse("-p", f"over={over}", *where, "????.nc"), data.v.sum(over.split(","))
        if "time" in found.dims:
            found["time"] = found.time.dt.round("min")
        assert found.reset_coords(drop=True).equals(wanted), (calendar, over, where)


def check_skipping():
    data = xr.Dataset({"v": (["step", "x"], np.arange(1.0, 3.0).repeat(1 << 16).reshape(2, -1))})
    data.to_netcdf("damaged.nc", encoding={"v": {"chunksizes": [1, 1 << 16], "fletcher32": True}})
    path = Path("damaged.nc")
    path.write_bytes(path.read_bytes().replace(np.ones(8).tobytes(), b"x" * 64, 1))
    assert collapse("--where=step=1", "damaged.nc") == 2 << 16


compare("standard")
compare(rng.choice(["noleap", "360_day", "julian"]))
check_skipping()
