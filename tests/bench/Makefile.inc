# Benchmarks: built with `make tests/bench/bench_NAME`, not by the test suite.
EXTRA_PROGRAMS += tests/bench/bench_datapath
EXTRA_PROGRAMS += tests/bench/bench_log
EXTRA_PROGRAMS += tests/bench/bench_master
tests_bench_bench_master_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=free
EXTRA_PROGRAMS += tests/bench/bench_raft
EXTRA_PROGRAMS += tests/bench/bench_kernel
tests_bench_bench_kernel_LDFLAGS = $(kernel_host_ldflags)

# What whole jobs are measured against: hand-written, without the library; checked by the
# test suite.
check_PROGRAMS += tests/bench/count_two
tests_bench_count_two_LDADD =
check_PROGRAMS += tests/bench/radix_two
tests_bench_radix_two_LDADD =
check_PROGRAMS += tests/bench/rank_two
tests_bench_rank_two_LDADD =
check_PROGRAMS += tests/bench/peak_memory
tests_bench_peak_memory_LDADD =
check_PROGRAMS += tests/bench/empty_mpi
tests_bench_empty_mpi_CPPFLAGS = $(AM_CPPFLAGS) $(MPI_CFLAGS)
tests_bench_empty_mpi_LDADD = $(MPI_LIBS)
check_LTLIBRARIES += tests/bench/kernel_empty.la
tests_bench_kernel_empty_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/bench/kernel_paced.la
tests_bench_kernel_paced_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/bench/kernel_textrank.la
tests_bench_kernel_textrank_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/bench/kernel_steps.la
tests_bench_kernel_steps_la_LDFLAGS = $(test_kernel_flags)

# What docs/performance.md shows; tests/bench/bench.sh says how to measure less.
EXTRA_DIST += tests/bench/bench.sh tests/bench/bench_failover.sh
bench_needs = $(bin_PROGRAMS) $(kernel_LTLIBRARIES) tests/bench/kernel_empty.la tests/bench/kernel_paced.la tests/bench/kernel_textrank.la
bench_needs += tests/bench/count_two$(EXEEXT) tests/bench/radix_two$(EXEEXT) tests/bench/rank_two$(EXEEXT)
bench_needs += tests/bench/kernel_steps.la tests/bench/peak_memory$(EXEEXT) tests/bench/empty_mpi$(EXEEXT)
bench_needs += tests/bench/bench_raft$(EXEEXT) tests/bench/bench_log$(EXEEXT)
bench: $(bench_needs)
	@srcdir='$(srcdir)' builddir=. CC='$(CC)' $(srcdir)/tests/bench/bench.sh
.PHONY: bench
