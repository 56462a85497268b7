"""The workloads in xarray: with_xarray.py JOB OUTPUT INPUT"""
import sys

import xarray


def climatology(tas):
    return tas.groupby("time.month").mean(dtype="f8")


def box(tas):
    chosen = tas.sel(lat=slice(30, 70), lon=slice(10, 70), time=slice("2000-01-02", "2001-01-01"))
    return chosen.mean("time", dtype="f8")


job, output, path = sys.argv[1:]
globals()[job](xarray.open_dataset(path)["tas"]).to_netcdf(output, format="NETCDF3_64BIT")
