"""Compares collapse with its peers on random files: climate_peers.py xarray|tools FIRST_SEED END_SEED"""

import os
import subprocess
import sys

import numpy as np
import xarray as xr

AXES = ("time", "lat", "lon")
PERIODS = ["month", "year,month", "season", "hour", "month,day", "", "year", "day", "year,season"]


def run(command):
    print(command, file=sys.stderr)
    subprocess.run(command.split(), check=True)


def load(path):
    return xr.load_dataset(path, use_cftime=True)


def make_data(random, offset, shape):
    values = offset + random.normal(size=shape)
    values[random.random(shape) < 0.1] = np.nan
    data = xr.Dataset({"v": (AXES, values)})
    units = ["hours since 1999-11-01", "degrees_north", "degrees_east"]
    for name, size, unit, end in zip(AXES, shape, units, [30000, 80, 100]):
        edges = np.cumsum(1 + random.random(size + 1))
        edges *= end / edges[-1]
        data[name] = (name, (edges[1:] + edges[:-1]) / 2, {"units": unit, "bounds": name + "_bnds"})
        data[name + "_bnds"] = ((name, "two"), np.stack([edges[:-1], edges[1:]], axis=1))
    data.time.attrs["calendar"] = str(random.choice(["standard", "noleap", "360_day"]))
    return data


def write_files(random, data):
    for name, steps in zip("bca", np.array_split(np.arange(data.time.size), 3)):
        part = data.isel(time=steps)
        chunks = [random.integers(size // 3 + 1, size + 1) for size in part.v.shape]
        part.to_netcdf(name + ".nc", encoding={"v": {"chunksizes": chunks}})


def sizes_of(data, axes):
    sizes = xr.ones_like(data.v)
    for name in axes:
        edges = data[name + "_bnds"]
        if name == "lat":
            edges = np.sin(np.radians(edges))
        sizes = sizes * (edges[:, 1] - edges[:, 0])
    return sizes


def check_cells(result, values, weights, over, offset):
    def check(name, wanted):
        own = result[name].squeeze([axis for axis in over if axis in result.dims])
        np.testing.assert_allclose(own.transpose(*wanted.dims), wanted, rtol=0, atol=1e-10 + offset * 1e-13)

    weights = weights.where(values.notnull(), 0)
    weighted = (values - offset).weighted(weights)
    correction = 1 - (weights**2).sum(over) / weights.sum(over) ** 2
    check("mean_v", weighted.mean(over) + offset)
    check("sd_v", np.sqrt(weighted.var(over) / correction.where(values.count(over) > 1)))
    check("max_v", values.max(over))


def compare_with_xarray(seed, random):
    offset = random.choice([0, 1e9])
    data = make_data(random, offset, [(60, 3, 4), (30, 50, 101)][seed % 2])
    data["v"] = data.v.transpose(*random.permutation(AXES).tolist())
    write_files(random, data)
    parts = [part for part in PERIODS[seed % len(PERIODS)].split(",") if part]
    over = ["time" if parts else "lat"] + [axis for axis in AXES[2 - bool(parts):] if random.random() < 0.3]
    weight = random.choice(["", "@size"])
    by = ",".join("time." + part for part in parts)
    run(f"trireme run collapse -q -p over={','.join(over)} -p by={by} -p weight={weight} -p cf={int(seed % 3 > 0)} "
        f"{'' if weight else '--allow no-weights'} -p mean=v -p sd=v -p max=v --tasks 5 a.nc b.nc c.nc -o out.nc")
    result, weights = load("out.nc"), sizes_of(data, over if weight else [])
    if not parts:
        check_cells(result, data.v, weights, over, offset)
        return
    dates = xr.decode_cf(data, use_cftime=True)
    keys = list(zip(*(dates["time." + part].values for part in parts)))
    own_keys = list(zip(*(result.coords[part].values for part in parts)))
    assert sorted(own_keys) == sorted(set(keys))
    assert own_keys == list(zip(*(result["time." + part].values for part in parts)))
    assert result.indexes["time"].is_monotonic_increasing
    for step, key in enumerate(own_keys):
        steps = [own == key for own in keys]
        check_cells(result.isel(time=step), data.v.isel(time=steps), weights.isel(time=steps), over, offset)


def compare_with_tools(seed, random):
    data = make_data(random, 10, (90, 40, 60))
    write_files(random, data)
    data.to_netcdf("all.nc", unlimited_dims=["time"], encoding={"v": {"_FillValue": -999.0}})
    for operator, options, tolerance in [
        ("ymonmean", "over=time -p by=time.month -p mean=v", 1e-6),
        ("yseasstd1", "over=time -p by=time.season -p sd=v", 1e-6),
        ("monmean", "over=time -p by=time.year,time.month -p mean=v", 1e-6),
        ("timmean", "over=time -p mean=v", 1e-6),
        ("fldint", "over=lat,lon -p integral=v -p weight=@size", 1e-3),  # CDO's edges are great circles
    ]:
        run(f"trireme run collapse -q -p cf -p {options} a.nc b.nc c.nc -o {operator}.nc")
        run(f"cdo -s -b F64 div {operator}.nc -{operator} all.nc ratio.nc")
        assert abs(load("ratio.nc").v - 1).max() < tolerance
    values = load("all.nc").v
    run("cdo -s ymonsub all.nc ymonmean.nc anomaly.nc")
    anomaly = values.groupby("time.month") - load("ymonmean.nc").v.swap_dims(time="month").drop_vars("time")
    np.testing.assert_allclose(load("anomaly.nc").v, anomaly, atol=1e-9)
    run("ncrcat timmean.nc timmean.nc twice.nc")
    assert load("twice.nc").time.size == 2
    run("ncwa -a time timmean.nc flat.nc")
    run("ncdiff -v v all.nc flat.nc difference.nc")
    np.testing.assert_allclose(load("difference.nc").v, values - values.mean("time"), atol=1e-9)
    run("ncra ymonmean.nc year.nc")
    np.testing.assert_allclose(load("year.nc").v[0], load("ymonmean.nc").v.mean("time"))


def main():
    compare = {"xarray": compare_with_xarray, "tools": compare_with_tools}[sys.argv[1]]
    for seed in range(int(sys.argv[2]), int(sys.argv[3])):
        print("seed", seed, file=sys.stderr)
        os.mkdir(str(seed))
        os.chdir(str(seed))
        compare(seed, np.random.default_rng(seed))
        os.chdir("..")


main()
