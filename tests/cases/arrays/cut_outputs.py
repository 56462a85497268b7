"""A job with --where must write what it writes for files that xarray has cut: cut_outputs.py FIRST_SEED END_SEED"""

import operator
import os
import subprocess
import sys

import numpy as np
import xarray as xr

OPERATORS = {"=": operator.eq, "!=": operator.ne, "<": operator.lt, ">": operator.gt}
CUTS = [("time.month", "!=", 2), ("time.season", "=", "DJF"), ("time.year", "!=", 2001), ("time.year", "=", 2002),
        ("time.day", ">", 12), ("lat", "!=", 4), ("lat", ">", 1), ("lat", "=", 9), ("lon", "!=", 1), ("lon", "<", 5)]
MASKS = [("v", ">", 30), ("height", "<", 4)]
COLLAPSES = ["over=time -p by=time.month -p cf", "over=lat,lon -p cf -p weight=@size", "over=time -p weight=@size",
             "over=lon -p by=time.year,time.season -p weight=@size -p integral=v", "over=lon -p weight=height",
             "over=time,lat -p cf -p weight=cos(lat)", "over=none -p cf"]
YEARS = 2001, 2000, 2002  # the first file is not the earliest


def make_year(random, year, shape, has_areas):
    values = random.integers(0, 100, shape).astype("f4")
    values[values < 9] = np.nan
    pattern = np.indices(shape[1:]).sum(0) % 5 + 1.0
    data = xr.Dataset({"v": (("time", "lat", "lon"), values)}, {"height": (("lat", "lon"), pattern)})
    if has_areas:
        data["area"] = ("lat", "lon"), pattern ** 2
        data.v.attrs["cell_measures"] = "area: area"
    for name, at, units in [("time", np.arange(shape[0]) * 17, f"days since {year}-01-01"),
                            ("lat", np.arange(shape[1])[::-1], "degrees_north"),
                            ("lon", np.arange(shape[2]), "degrees_east")]:
        data[name] = name, at.astype("f8"), {"units": units, "bounds": name + "_bnds"}
        data[name + "_bnds"] = (name, "two"), np.stack([at - 0.25, at + (at % 3 + 1) / 4], axis=1)
    return data


def restrict(data, conditions):
    for name, op, constant in conditions:
        column = xr.decode_cf(data)[name]
        matches = OPERATORS[op](column, constant).variable
        if not matches.any() and column.ndim == 1:
            return None
        data = data.isel({column.dims[0]: matches}) if column.ndim == 1 else data.assign(v=data.v.where(matches))
    return data


def run(*words):
    print(*words, file=sys.stderr)
    subprocess.run(["trireme", "run", "-q", *words, "--tasks=5", "--allow=no-weights", "--overwrite", "-o", "out.nc"],
                   check=True)
    return xr.load_dataset("out.nc", decode_times=False)


def compare(job, where):
    found, wanted = run(*job, *where, "whole?.nc"), run(*job, "cut?.nc")
    xr.testing.assert_allclose(found, wanted, rtol=1e-12, atol=1e-9)
    for name in wanted.variables:
        assert found[name].attrs == wanted[name].attrs, name
    return found


def try_seed(seed, random):
    conditions = [CUTS[seed % 5], CUTS[random.integers(5, 8)], CUTS[random.integers(8, 10)], *MASKS[:seed % 3]]
    order, cuts = random.permutation(["time", "lat", "lon"]).tolist(), []
    for number, year in enumerate(YEARS):
        data = make_year(random, year, (21, 60, 90) if seed % 2 else (21, 11, 7), seed % 4 == 1)
        data["v"] = data.v.transpose(*order)
        chunks = [random.integers(size // 3, size + 1) for size in data.v.shape]
        data.to_netcdf(f"whole{number}.nc", encoding={"v": {"chunksizes": chunks}})
        cut = restrict(data, conditions)
        if cut is not None:
            cut.to_netcdf(f"cut{number}.nc")
            cuts.append(xr.decode_cf(cut))
    where = ["--where={}{}{}".format(*one) for one in conditions]
    compare(f"collapse -p mean=v -p sd=v -p count=v -p {COLLAPSES[seed % len(COLLAPSES)]}".split(), where)
    copy = xr.decode_cf(compare(["../putter.so", "-p", "copy=v", "-p", "arrays=float x like v"], where))
    for name, own in ("v", "x"), ("time_bnds", "time_bnds"):
        np.testing.assert_array_equal(copy[own], xr.concat([cut[name] for cut in cuts], "time").sortby("time"))


for seed in range(int(sys.argv[1]), int(sys.argv[2])):
    os.mkdir(str(seed))
    os.chdir(str(seed))
    try_seed(seed, np.random.default_rng(seed))
    os.chdir("..")
