# The unit tests of kernels/.
kernels_tests =
kernels_tests += tests/unit/kernels/test_examples
tests_unit_kernels_test_examples_LDFLAGS = $(kernel_host_ldflags)
tests_unit_kernels_test_examples_LDADD = $(LDADD) $(ZLIB_LIBS)

unit_tests += $(kernels_tests)
check-kernels:
	@$(MAKE) check-one T='$(kernels_tests)'
.PHONY: check-kernels
