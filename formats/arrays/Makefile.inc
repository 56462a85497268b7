# HDF5 and NetCDF-4, classic NetCDF, and .npy.
# At -O2 gcc vectorises few loops unless it is told to. A fused multiply-add would round differently on some hosts.
vector_cflags = $(AM_CFLAGS) -ftree-vectorize -fno-trapping-math -ffp-contract=off
noinst_LTLIBRARIES += formats/libarrays.la
formats_libarrays_la_SOURCES = formats/arrays/array_file.c formats/arrays/array_file.h
formats_libarrays_la_SOURCES += formats/arrays/boxes.c formats/arrays/boxes.h
formats_libarrays_la_SOURCES += formats/arrays/broadcast.c formats/arrays/broadcast.h
formats_libarrays_la_SOURCES += formats/arrays/cells.c formats/arrays/cells.h
formats_libarrays_la_SOURCES += formats/arrays/conventions.c formats/arrays/conventions.h
formats_libarrays_la_SOURCES += formats/arrays/coordinates.c formats/arrays/coordinates.h
formats_libarrays_la_SOURCES += formats/arrays/labels.c formats/arrays/labels.h
formats_libarrays_la_SOURCES += formats/arrays/flat_file.c formats/arrays/flat_file.h
formats_libarrays_la_SOURCES += formats/arrays/pieces.c formats/arrays/pieces.h
formats_libarrays_la_CFLAGS = $(vector_cflags)

format_LTLIBRARIES += formats/npy.la
formats_npy_la_SOURCES = formats/arrays/npy_header.c formats/arrays/npy_header.h
formats_npy_la_SOURCES += formats/arrays/npy.c
formats_npy_la_LDFLAGS = $(format_ldflags)
formats_npy_la_LIBADD = formats/libarrays.la

if HAVE_NETCDF
format_LTLIBRARIES += formats/netcdf.la
endif
formats_netcdf_la_SOURCES = formats/arrays/netcdf_layout.c formats/arrays/netcdf_layout.h
formats_netcdf_la_SOURCES += formats/arrays/netcdf_classic.c
formats_netcdf_la_CFLAGS = $(AM_CFLAGS) $(NETCDF_CFLAGS)
formats_netcdf_la_LDFLAGS = $(format_ldflags)
formats_netcdf_la_LIBADD = formats/libarrays.la $(NETCDF_LIBS)

if HAVE_HDF5
format_LTLIBRARIES += formats/hdf5.la
endif
formats_hdf5_la_SOURCES = formats/arrays/hdf5_file.c formats/arrays/hdf5_file.h
formats_hdf5_la_SOURCES += formats/arrays/deflated.c formats/arrays/deflated.h
formats_hdf5_la_SOURCES += formats/arrays/hdf5_attributes.c formats/arrays/hdf5_chunks.c
formats_hdf5_la_SOURCES += formats/arrays/hdf5_list.c formats/arrays/hdf5_types.c
# The header of a parallel libhdf5 includes MPI's.
formats_hdf5_la_CFLAGS = $(vector_cflags) $(HDF5_CFLAGS) $(MPI_CFLAGS)
formats_hdf5_la_LDFLAGS = $(format_ldflags)
formats_hdf5_la_LIBADD = formats/libarrays.la $(HDF5_LIBS) $(LIBDEFLATE_LIBS) $(ZLIB_LIBS)

# Only the writer of NetCDF-4 needs a library.
writer_sources = formats/arrays/writers/stored_cells.h
format_LTLIBRARIES += formats/write_npy.la formats/write_netcdf.la
formats_write_npy_la_SOURCES = formats/arrays/writers/npy_writer.c $(writer_sources)
formats_write_npy_la_LDFLAGS = $(format_ldflags)
formats_write_netcdf_la_SOURCES = formats/arrays/writers/netcdf_writer.c $(writer_sources)
formats_write_netcdf_la_CFLAGS = $(vector_cflags)
formats_write_netcdf_la_LDFLAGS = $(format_ldflags)
if HAVE_NETCDF
format_LTLIBRARIES += formats/write_netcdf4.la
endif
formats_write_netcdf4_la_SOURCES = formats/arrays/writers/netcdf4_writer.c $(writer_sources)
formats_write_netcdf4_la_CFLAGS = $(vector_cflags) $(NETCDF_CFLAGS)
formats_write_netcdf4_la_LDFLAGS = $(format_ldflags)
formats_write_netcdf4_la_LIBADD = $(NETCDF_LIBS)
