# Benchmarks: built with `make tests/bench/bench_NAME`, not by the test suite.
EXTRA_PROGRAMS += tests/bench/bench_datapath
EXTRA_PROGRAMS += tests/bench/bench_dealer
EXTRA_PROGRAMS += tests/bench/bench_log
EXTRA_PROGRAMS += tests/bench/bench_master
tests_bench_bench_master_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=free,--wrap=trm_sparse_array_grow
EXTRA_PROGRAMS += tests/bench/bench_raft
EXTRA_PROGRAMS += tests/bench/sort_model
EXTRA_PROGRAMS += tests/bench/bench_kernel
tests_bench_bench_kernel_LDFLAGS = $(kernel_host_ldflags)

# What `make bench` needs.
EXTRA_PROGRAMS += tests/bench/peak_memory tests/bench/peers/digest tests/bench/peers/make_input tests/bench/peers/measure
EXTRA_PROGRAMS += tests/bench/peers/make_table
tests_bench_peak_memory_LDADD =
tests_bench_peers_digest_LDADD =
tests_bench_peers_make_input_LDADD =
tests_bench_peers_make_table_LDADD =
tests_bench_peers_measure_LDADD =
bench_kernels = tests/bench/kernel_empty.la tests/bench/kernel_paced.la tests/bench/kernel_steps.la
bench_kernels += tests/bench/peers/groupsum.la tests/bench/peers/kmers.la tests/bench/peers/stations.la
bench_kernels += tests/bench/peers/largest_two.la tests/bench/peers/median_sd.la tests/bench/peers/regression.la
bench_kernels += tests/bench/kernel_timed_loop.la
check_LTLIBRARIES += $(bench_kernels)
tests_bench_kernel_empty_la_LDFLAGS = $(test_kernel_flags)
tests_bench_kernel_paced_la_LDFLAGS = $(test_kernel_flags)
tests_bench_kernel_timed_loop_la_LDFLAGS = $(test_kernel_flags)
tests_bench_kernel_steps_la_LDFLAGS = $(test_kernel_flags)
tests_bench_peers_groupsum_la_LDFLAGS = $(test_kernel_flags)
tests_bench_peers_kmers_la_LDFLAGS = $(test_kernel_flags)
tests_bench_peers_largest_two_la_LDFLAGS = $(test_kernel_flags)
tests_bench_peers_median_sd_la_LDFLAGS = $(test_kernel_flags)
tests_bench_peers_regression_la_LDFLAGS = $(test_kernel_flags)
tests_bench_peers_stations_la_LDFLAGS = $(test_kernel_flags)

# What docs/reference/performance.md shows; tests/bench/bench.sh says how to measure less.
EXTRA_DIST += tests/bench/bench.sh tests/bench/bench_failover.sh tests/bench/bench_cluster.py
EXTRA_DIST += tests/bench/peers/compare.py tests/bench/peers/workloads.py
EXTRA_DIST += tests/bench/peers/with_polars.py tests/bench/peers/with_spark.py
EXTRA_DIST += tests/bench/peers/compare_frameworks.py tests/bench/peers/with_dask.py
EXTRA_DIST += tests/bench/peers/format_workloads.py tests/bench/peers/make_formats.py tests/bench/peers/with_numpy.py
EXTRA_DIST += tests/bench/peers/compare_formats.py tests/bench/peers/science_workloads.py tests/bench/peers/with_xarray.py
EXTRA_DIST += tests/bench/peers/compare_tables.py tests/bench/peers/table_workloads.py tests/bench/peers/with_polars_tables.py
bench_needs = $(bin_PROGRAMS) $(kernel_LTLIBRARIES) $(format_LTLIBRARIES) $(bench_kernels) tests/bench/peak_memory$(EXEEXT)
bench_needs += tests/bench/peers/digest$(EXEEXT) tests/bench/peers/make_input$(EXEEXT) tests/bench/peers/measure$(EXEEXT)
bench_needs += tests/bench/peers/make_table$(EXEEXT) tests/bench/bench_raft$(EXEEXT) tests/bench/bench_log$(EXEEXT)
bench_needs += tests/bench/kernel_blobs.la tests/bench/shuffle_probe.la tests/bench/plain_mpi$(EXEEXT)
bench_needs += tests/bench/bench_dealer$(EXEEXT)
bench_needs += tests/bench/bench_master$(EXEEXT) tests/bench/sort_model$(EXEEXT)
include tests/bench/mpi/Makefile.inc
include tests/bench/costly/Makefile.inc
bench: $(bench_needs)
	@srcdir='$(srcdir)' builddir=. CC='$(CC)' $(srcdir)/tests/bench/bench.sh
.PHONY: bench

# The shuffle between hosts that are made of network namespaces.
EXTRA_DIST += tests/bench/bench_shuffle.sh tests/bench/bench_costs.sh tests/bench/shuffle_hosts.sh
EXTRA_DIST += tests/bench/two_hosts.sh
EXTRA_DIST += tests/bench/bench_queue.sh tests/bench/python_calls.py tests/bench/python_warm.py tests/bench/watched_farm.py
check_LTLIBRARIES += tests/bench/kernel_blobs.la
tests_bench_kernel_blobs_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/bench/shuffle_probe.la
tests_bench_shuffle_probe_la_LDFLAGS = $(test_kernel_flags)
tests_bench_shuffle_probe_la_CFLAGS = $(AM_CFLAGS) -U_FORTIFY_SOURCE
tests_bench_shuffle_probe_la_LIBADD = -ldl
EXTRA_PROGRAMS += tests/bench/plain_mpi
tests_bench_plain_mpi_CPPFLAGS = $(AM_CPPFLAGS) $(MPI_CFLAGS)
tests_bench_plain_mpi_LDADD = $(MPI_LIBS)
