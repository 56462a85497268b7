"""The mean over time in NumPy with netCDF4, and any contender's result as lines for digest.c.

with_numpy.py mean OUTPUT INPUT
with_numpy.py lines RESULT
"""
import sys

import netCDF4
import numpy as np

STEPS = 8  # of a hyperslab that stays in the cache


def mean(output, path):
    """Reads whole chunks, and avoids masked arrays, which are slow."""
    source = netCDF4.Dataset(path)
    source.set_auto_maskandscale(False)
    tas = source["tas"]
    fill = tas._FillValue
    steps, rows, columns = tas.chunking() or (1, *tas.shape[1:])
    steps = max(steps, STEPS)
    if tas.chunking():
        tas.set_var_chunk_cache(0)
    sums, counts = np.zeros(tas.shape[1:]), np.zeros(tas.shape[1:], "i4")
    for t in range(0, tas.shape[0], steps):
        for y in range(0, tas.shape[1], rows):
            for x in range(0, tas.shape[2], columns):
                box = np.s_[y:y + rows, x:x + columns]
                hyperslab = tas[(slice(t, t + steps), *box)]
                valid = hyperslab != fill
                hyperslab *= valid
                sums[box] += hyperslab.sum(0, "f8")
                counts[box] += valid.sum(0, "i2")
    with netCDF4.Dataset(output, "w", format="NETCDF3_64BIT_OFFSET") as out:
        for axis in "lat", "lon":
            out.createDimension(axis, len(source[axis]))
            out.createVariable(axis, "f8", (axis,))[:] = source[axis][:]
        out.createVariable("tas", "f8", ("lat", "lon"), fill_value=fill)[:] = np.ma.divide(sums, counts)


def lines(path):
    """CDO and NCO write floats. In thousands, their rounding is within the tolerance of compare.py."""
    result = netCDF4.Dataset(path)
    means = next(array for name, array in result.variables.items() if name.endswith("tas"))[:].squeeze()
    longitudes = result["lon"][:].tolist()
    latitudes = result["lat"][:].tolist()
    for step, field in enumerate(np.ma.masked_invalid(means).reshape(-1, len(latitudes), len(longitudes))):
        for lat, row in zip(latitudes, field.tolist()):
            for lon, value in zip(longitudes, row):
                if value is not None:
                    print(f"{step},{lat},{lon}\t{value / 1000}")


globals()[sys.argv[1]](*sys.argv[2:])
