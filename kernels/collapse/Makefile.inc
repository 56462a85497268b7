# The job collapse. The chaos test links its parts too.
noinst_LTLIBRARIES += kernels/libcollapse.la
kernels_libcollapse_la_SOURCES = kernels/collapse/accumulate.c kernels/collapse/accumulate.h
kernels_libcollapse_la_SOURCES += kernels/collapse/coverage.c kernels/collapse/coverage.h
kernels_libcollapse_la_SOURCES += kernels/collapse/reduction.c kernels/collapse/reduction.h
kernels_libcollapse_la_SOURCES += kernels/collapse/result.h kernels/collapse/result_netcdf.c
kernels_libcollapse_la_SOURCES += kernels/collapse/result_npy.c kernels/collapse/result_table.c
kernels_libcollapse_la_SOURCES += kernels/collapse/scatter.c kernels/collapse/scatter.h
kernels_libcollapse_la_SOURCES += kernels/collapse/tile.c kernels/collapse/tile.h
kernels_libcollapse_la_SOURCES += kernels/collapse/grid.c kernels/collapse/grid.h
kernels_libcollapse_la_SOURCES += kernels/collapse/weights.c kernels/collapse/weights.h
kernels_libcollapse_la_CFLAGS = $(vector_cflags)
kernel_LTLIBRARIES += kernels/collapse.la
kernels_collapse_la_SOURCES = kernels/collapse/collapse.c
kernels_collapse_la_LDFLAGS = $(kernel_ldflags)
kernels_collapse_la_LIBADD = kernels/libcollapse.la
