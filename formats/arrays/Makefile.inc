# HDF5 and NetCDF-4, classic NetCDF, and .npy.
