# The unit tests of kernels/.
kernels_tests =
kernels_tests += tests/unit/kernels/test_examples
tests_unit_kernels_test_examples_LDFLAGS = $(kernel_host_ldflags)
tests_unit_kernels_test_examples_LDADD = $(LDADD) $(ZLIB_LIBS)
kernels_tests += tests/unit/kernels/test_grep_filter
tests_unit_kernels_test_grep_filter_SOURCES = tests/unit/kernels/test_grep_filter.c kernels/grep/grep_filter.c
tests_unit_kernels_test_grep_filter_CFLAGS = $(AM_CFLAGS)
kernels_tests += tests/unit/kernels/test_grep_search
tests_unit_kernels_test_grep_search_SOURCES = tests/unit/kernels/test_grep_search.c $(grep_search_sources)
tests_unit_kernels_test_grep_search_CFLAGS = $(AM_CFLAGS) $(LIBHS_CFLAGS)
if FUZZ
# Hyperscan throws exceptions, and this build's sanitizer looks for the C++ library only at the start.
tests_unit_kernels_test_grep_search_LDADD = $(LDADD) -lstdc++
else
tests_unit_kernels_test_grep_search_LDADD = $(LDADD)
endif

unit_tests += $(kernels_tests)
check-kernels:
	@$(MAKE) check-one T='$(kernels_tests)'
.PHONY: check-kernels
