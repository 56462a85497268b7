# The unit tests of formats/. They load the modules that the build has made.
formats_tests = tests/unit/formats/test_npy
EXTRA_tests_unit_formats_test_npy_DEPENDENCIES = formats/npy.la
if HAVE_HDF5
formats_tests += tests/unit/formats/test_hdf5
if HAVE_NETCDF
formats_tests += tests/unit/formats/test_netcdf
endif
endif
tests_unit_formats_test_hdf5_CFLAGS = $(AM_CFLAGS) $(HDF5_CFLAGS) $(MPI_CFLAGS)
tests_unit_formats_test_hdf5_LDADD = $(LDADD) $(HDF5_LIBS)
EXTRA_tests_unit_formats_test_hdf5_DEPENDENCIES = formats/hdf5.la
tests_unit_formats_test_netcdf_CFLAGS = $(AM_CFLAGS) $(NETCDF_CFLAGS)
tests_unit_formats_test_netcdf_LDADD = $(LDADD) $(NETCDF_LIBS)
EXTRA_tests_unit_formats_test_netcdf_DEPENDENCIES = formats/hdf5.la formats/netcdf.la
EXTRA_DIST += tests/unit/formats/array_case.h

unit_tests += $(formats_tests)
check-formats:
	@$(MAKE) check-one T='$(formats_tests)'
.PHONY: check-formats
