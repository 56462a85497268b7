"""Seeded series with other splits, chunks, units of time and orders of axes give what xarray gives."""
import os
import subprocess
import sys

import numpy as np
import xarray as xr

ROUNDS = 4
rng = np.random.default_rng(int(sys.argv[1]))


def rearranged(array: xr.DataArray) -> xr.DataArray:
    if rng.random() < 0.5:
        array = array.isel(lat=slice(None, None, -1))
    if rng.random() < 0.5:
        array = array.isel(lon=rng.permutation(array.sizes["lon"]))
    return array.transpose(*(array.dims[i] for i in rng.permutation(array.ndim)))


def write(array: xr.DataArray, name: str, path: str) -> None:
    encoding: dict = {name: {"chunksizes": [int(rng.integers(n // 4, n)) + 1 for n in array.shape]}}
    if "time" in array.dims:
        units = f"{rng.choice(['days', 'hours'])} since {rng.integers(1900, 2001)}-01-01"
        encoding["time"] = {"units": units, "dtype": "f8"}
    array.to_dataset(name=name).to_netcdf(path, encoding=encoding)


def write_series(array: xr.DataArray, name: str) -> None:
    steps = np.arange(array.sizes["time"])
    cuts = np.sort(rng.choice(steps[1:], rng.integers(5), replace=False))
    for number, part in enumerate(np.split(steps, cuts)):
        write(array.isel(time=part), name, f"{name}_{number}.nc")


def play() -> None:
    time = np.datetime64("2000-01-01", "ns") + np.arange(30) * np.timedelta64(7, "h")
    axes = [("time", time), ("lat", np.linspace(-80, 80, 90)), ("lon", np.arange(130) * 0.7)]
    u, v = (xr.DataArray(rng.random((30, 90, 130)), axes) for _ in range(2))
    area, land = (xr.DataArray(rng.random((90, 130)), axes[1:]) for _ in range(2))
    v = v.where(v > 0.1)
    u = u[rng.integers(3):, rng.integers(3):, rng.integers(3):].assign_attrs(cell_measures="area: area")
    write_series(u, "u")
    write_series(rearranged(v), "v")
    write(rearranged(area), "area", "area.nc")
    write(rearranged(land.assign_coords(lat=land.lat.astype("f4"))), "land", "land.nc")
    both = xr.merge([{"u": u}, {"v": v}], join="inner").where(land > 0.5)
    both = both.where(both.u > 0.3).sel(lat=slice(-50, None))
    expected = both.weighted(area).mean(["lat", "lon"])
    for weight in ["area", "@size"]:
        command = (f"trireme run collapse -p over=lat,lon -p mean=u,v -p weight={weight} u_*.nc --strict "
                   "--beside v_*.nc --beside area.nc --beside land.nc --where land>0.5 --where u>0.3 "
                   f"--where lat>=-50 --tasks {rng.integers(1, 6)} -o -")
        lines = subprocess.check_output(command.split(), text=True).splitlines()
        found = np.loadtxt(lines[1:], delimiter=",", usecols=(1, 2))
        np.testing.assert_allclose(found.T, [expected.u, expected.v], rtol=1e-11, err_msg=command)


for turn in range(ROUNDS):
    os.mkdir(str(turn))
    os.chdir(str(turn))
    play()
    os.chdir("..")
