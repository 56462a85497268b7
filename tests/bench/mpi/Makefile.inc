# The section `mpi`. The plain programs are compiled with the flags of the kernels, -fPIC included.
EXTRA_PROGRAMS += tests/bench/mpi/plain
tests_bench_mpi_plain_SOURCES = tests/bench/mpi/plain_jobs.c tests/bench/mpi/plain_jobs.h tests/bench/mpi/plain_main.c
tests_bench_mpi_plain_SOURCES += tests/bench/mpi/plain_loops.c tests/bench/mpi/plain_sort.c tests/bench/mpi/plain_words.c
tests_bench_mpi_plain_SOURCES += tests/bench/mpi/logistic_step.h
tests_bench_mpi_plain_CFLAGS = $(AM_CFLAGS) $(MPI_CFLAGS) -fPIC
tests_bench_mpi_plain_LDADD = $(MPI_LIBS) -lm
check_LTLIBRARIES += tests/bench/mpi/logistic_rows.la tests/bench/mpi/logistic_pairs.la tests/bench/mpi/count_calls.la
tests_bench_mpi_logistic_pairs_la_LDFLAGS = $(test_kernel_flags)
tests_bench_mpi_logistic_pairs_la_LIBADD = -lm
tests_bench_mpi_logistic_rows_la_LDFLAGS = $(test_kernel_flags)
tests_bench_mpi_logistic_rows_la_LIBADD = -lm
tests_bench_mpi_count_calls_la_LDFLAGS = $(test_kernel_flags)
tests_bench_mpi_count_calls_la_CFLAGS = $(AM_CFLAGS) -U_FORTIFY_SOURCE
bench_needs += tests/bench/mpi/plain$(EXEEXT) tests/bench/mpi/logistic_pairs.la tests/bench/mpi/count_calls.la
bench_needs += tests/bench/mpi/logistic_rows.la
EXTRA_DIST += tests/bench/peers/compare_mpi.py

# The section `rounds`.
rounds_modules = tests/bench/mpi/model_loop.la tests/bench/mpi/large_fold.la tests/bench/mpi/count_sends.la
check_LTLIBRARIES += $(rounds_modules)
tests_bench_mpi_model_loop_la_LDFLAGS = $(test_kernel_flags)
tests_bench_mpi_large_fold_la_LDFLAGS = $(test_kernel_flags)
tests_bench_mpi_count_sends_la_LDFLAGS = $(test_kernel_flags)
tests_bench_mpi_count_sends_la_CFLAGS = $(AM_CFLAGS) $(MPI_CFLAGS)
tests_bench_mpi_count_sends_la_LIBADD = $(MPI_LIBS)
bench_needs += $(rounds_modules)
EXTRA_DIST += tests/bench/peers/count_rounds.py
