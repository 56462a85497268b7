# One Makefile. Every folder names its own files in its Makefile.inc.
ACLOCAL_AMFLAGS = -I m4
AM_CPPFLAGS = -I$(srcdir) -I$(srcdir)/jobs -I$(builddir)
AM_CFLAGS = $(TRM_CFLAGS) $(LIBDEFLATE_CFLAGS) $(LIBZSTD_CFLAGS) $(LIBLZMA_CFLAGS) $(LIBBZ2_CFLAGS) $(LIBISAL_CFLAGS)
AM_CFLAGS += $(HWLOC_CFLAGS) $(ZLIB_CFLAGS) $(JANSSON_CFLAGS) $(CMOCKA_CFLAGS) $(JUMP_CFLAGS)
AM_LDFLAGS = $(TRM_LDFLAGS)
AM_DEFAULT_SOURCE_EXT = .c

kerneldir = $(pkglibdir)/kernels
pkgconfigdir = $(libdir)/pkgconfig
pkgconfig_DATA = trireme.pc
# An installed tree can be moved: its files find each other by relative paths. `$(relative)=FROM TO` prints one.
relative = realpath -ms --relative-to
relocate = sed -e 's|@version@|$(VERSION)|' -e "s|@to_bindir@|`$(relative)='$(prefix)' '$(bindir)'`|"
relocate += -e "s|@to_includedir@|`$(relative)='$(prefix)' '$(includedir)'`|"
relocate += -e "s|@to_libdir@|`$(relative)='$(prefix)' '$(libdir)'`|" -e "s|@to_mandir@|`$(relative)='$(prefix)' '$(mandir)'`|"
relocate += -e "s|@to_pythonsitedir@|`$(relative)='$(prefix)' '$(pythonsitedir)'`|"
trireme.pc: trireme.pc.in Makefile
	$(AM_V_GEN)$(relocate) -e "s|@to_prefix@|`$(relative)='$(pkgconfigdir)' '$(prefix)'`|" $(srcdir)/trireme.pc.in >$@

bin_PROGRAMS =
lib_LTLIBRARIES = libtrireme.la
kernel_LTLIBRARIES =
noinst_LTLIBRARIES = libtrm.la
noinst_PROGRAMS =
check_PROGRAMS =
check_LTLIBRARIES =
EXTRA_PROGRAMS =
EXTRA_DIST =
nobase_dist_doc_DATA =
CLEANFILES = trireme.pc
all_tests = $(cluster_tests)
TESTS = $(all_tests)
unit_tests =
quick_tests =

# Everything, for the library, the command and the tests alike. The installed
# library shows what libtrireme.map lists and nothing else.
format_libs = $(LIBISAL_LIBS) $(LIBZSTD_LIBS) $(LIBLZMA_LIBS) $(LIBBZ2_LIBS)
libtrm_la_SOURCES =
libtrm_la_CPPFLAGS = $(AM_CPPFLAGS) $(MPI_CFLAGS) $(PMIX_CFLAGS)
libtrm_la_LIBADD = $(MPI_LIBS) $(HWLOC_LIBS) $(ZLIB_LIBS) $(LIBDEFLATE_LIBS) $(format_libs)
libtrireme_la_SOURCES =
libtrireme_la_LIBADD = libtrm.la
# The soname stays, so that compiled kernels and programs load. A release that adds to the interface raises the first
# and the last number.
libtrireme_la_LDFLAGS = $(AM_LDFLAGS) -version-info 6:0:6 -no-undefined -Wl,-rpath,'$$ORIGIN'
# With .new_process, each task's process would bind the same functions again at their first call.
libtrireme_la_LDFLAGS += -Wl,-z,now
libtrireme_la_LDFLAGS += -Wl,--version-script=$(srcdir)/libtrireme.map
libtrireme_la_LDFLAGS += -Wl,--build-id
EXTRA_libtrireme_la_DEPENDENCIES = libtrireme.map

include runtime/Makefile.inc
include jobs/Makefile.inc
include scheduler/Makefile.inc
include workers/Makefile.inc
include workers/checkpoint/Makefile.inc
include inspect/Makefile.inc
include launcher/Makefile.inc
include rank/Makefile.inc
include cli/Makefile.inc
include kernels/Makefile.inc
include kernels/collapse/Makefile.inc
include formats/Makefile.inc
include examples/Makefile.inc
include examples/formats/Makefile.inc
include python/Makefile.inc
include m4/Makefile.inc
include packaging/Makefile.inc
include docs/Makefile.inc
include tests/Makefile.inc
# Test programs contain the library's code, so they too must find a site's codecs (m4/trm_library.sh).
LDADD += $(uninstalled_run_path)

EXTRA_DIST += libtrireme.map trireme.pc.in autogen.sh .clang-format .clang-tidy .editorconfig .ci/run .github/workflows/ci.yml
EXTRA_DIST += scripts/demo scripts/test scripts/lint scripts/lib.sh scripts/stages.sh scripts/check-includes scripts/in-debian13
EXTRA_DIST += scripts/test-aarch64 scripts/suites.sh scripts/checksums scripts/core-includes.txt

# Nobody links to kernels and formats: only the shared objects stay. Without bytecode, every task would compile the Python package.
install-data-hook:
	for la in $(kernel_LTLIBRARIES); do rm -f "$(DESTDIR)$(kerneldir)/$${la##*/}"; done
	for la in $(format_LTLIBRARIES); do rm -f "$(DESTDIR)$(formatdir)/$${la##*/}"; done
	$(PYTHON) -m compileall -q -d "$(pythonpackagedir)" "$(DESTDIR)$(pythonpackagedir)"
uninstall-hook:
	rm -rf "$(DESTDIR)$(pythonpackagedir)/__pycache__"
	for la in $(kernel_LTLIBRARIES); do so=$${la##*/}; rm -f "$(DESTDIR)$(kerneldir)/$${so%.la}.so"; done
	for la in $(format_LTLIBRARIES); do so=$${la##*/}; rm -f "$(DESTDIR)$(formatdir)/$${so%.la}.so"; done

# A test that hangs is a test that fails.
TEST_LIMIT = 1800
LOG_COMPILER = timeout
AM_LOG_FLAGS = -k 20 $(TEST_LIMIT)

# Builds and runs only the unit tests T, after what any of them may load: make check-one T=tests/unit/jobs/test_row
check-one: $(kernel_LTLIBRARIES) $(format_LTLIBRARIES) $(check_LTLIBRARIES)
	@test -n '$(T)' || { echo 'name a test: make check-one T=tests/unit/LAYER/test_NAME'; exit 2; }
	@$(MAKE) $(T)
	@$(MAKE) check-TESTS TESTS='$(T)' check_PROGRAMS= check_LTLIBRARIES=

# The same for whole jobs T, which also need the product and the programs P.
check-whole: all $(check_LTLIBRARIES)
	@$(MAKE) $(P) $(T)
	@$(MAKE) check-TESTS TESTS='$(T)' check_PROGRAMS= check_LTLIBRARIES=

# All tests at once, those of timers too. Load shows real faults, but also fails good code, so this is no gate.
soak-crowded:
	@$(MAKE) -k -j$$((5 * `nproc`)) check
.PHONY: check-one check-whole soak-crowded
