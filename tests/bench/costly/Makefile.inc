# The sections `costly`, `campaign` and `cases`.
EXTRA_PROGRAMS += tests/bench/costly/plain_screen
tests_bench_costly_plain_screen_CFLAGS = $(AM_CFLAGS) $(MPI_CFLAGS)
tests_bench_costly_plain_screen_LDADD = $(MPI_LIBS)
costly_kernels = tests/bench/costly/sleeping_screen.la tests/bench/costly/sleeping_member.la tests/bench/costly/sleeping_rounds.la
costly_kernels += tests/bench/costly/campaign_screen.la
check_LTLIBRARIES += $(costly_kernels)
tests_bench_costly_sleeping_screen_la_LDFLAGS = $(test_kernel_flags)
tests_bench_costly_sleeping_member_la_LDFLAGS = $(test_kernel_flags)
tests_bench_costly_sleeping_rounds_la_LDFLAGS = $(test_kernel_flags)
tests_bench_costly_campaign_screen_la_LDFLAGS = $(test_kernel_flags)
bench_needs += tests/bench/costly/plain_screen$(EXEEXT) $(costly_kernels)
EXTRA_DIST += tests/bench/costly/spend.h tests/bench/costly/bench_costly.py
EXTRA_DIST += tests/bench/costly/bench_campaign.py
check_LTLIBRARIES += tests/bench/costly/watched_case.la
tests_bench_costly_watched_case_la_LDFLAGS = $(test_kernel_flags)
bench_needs += tests/bench/costly/watched_case.la
EXTRA_DIST += tests/bench/costly/bench_cases.py
