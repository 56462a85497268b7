# One Makefile. Every folder names its own files in its Makefile.inc.
ACLOCAL_AMFLAGS = -I m4
AM_CPPFLAGS = -I$(srcdir) -I$(srcdir)/jobs -I$(builddir)
AM_CFLAGS = $(TRM_CFLAGS) $(HWLOC_CFLAGS) $(ZLIB_CFLAGS) $(LIBDEFLATE_CFLAGS) $(LIBZSTD_CFLAGS) $(LIBLZMA_CFLAGS)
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
TESTS = $(cluster_tests)
unit_tests =
quick_tests =

# Everything, for the library, the command and the tests alike. The installed
# library shows what trireme.h declares and nothing else.
format_libs = $(LIBZSTD_LIBS) $(LIBLZMA_LIBS) $(LIBBZ2_LIBS)
libtrm_la_SOURCES =
libtrm_la_CPPFLAGS = $(AM_CPPFLAGS) $(MPI_CFLAGS) $(PMIX_CFLAGS)
libtrm_la_LIBADD = $(MPI_LIBS) $(HWLOC_LIBS) $(ZLIB_LIBS) $(LIBDEFLATE_LIBS) $(format_libs)
libtrireme_la_SOURCES =
libtrireme_la_LIBADD = libtrm.la
libtrireme_la_LDFLAGS = $(AM_LDFLAGS) -version-info 0:0:0 -no-undefined -Wl,-rpath,'$$ORIGIN'

include runtime/Makefile.inc
include jobs/Makefile.inc
include scheduler/Makefile.inc
include workers/Makefile.inc
include tool/Makefile.inc
include examples/Makefile.inc
include packaging/Makefile.inc
include tests/Makefile.inc

EXTRA_DIST += trireme.pc.in autogen.sh .clang-format .editorconfig .ci/run
dist_doc_DATA = README.md NEWS.md LICENSE
# Where the links in README find them.
nobase_dist_doc_DATA += CONTRIBUTING.md docs/architecture.md docs/clusters.md docs/events.md docs/kernels.md docs/operations.md docs/recipes.md docs/running.md docs/tutorial.md

# The manual: made from what the program prints for --help, and from the header.
command_pages = docs/trireme.1 docs/trireme-each.1 docs/trireme-explain.1 docs/trireme-gen.1 docs/trireme-help.1
command_pages += docs/trireme-jobs.1 docs/trireme-log.1 docs/trireme-logs.1 docs/trireme-new.1 docs/trireme-report.1
command_pages += docs/trireme-run.1 docs/trireme-sbatch.1 docs/trireme-status.1 docs/trireme-test.1 docs/trireme-version.1
man_MANS = $(command_pages) docs/trireme.h.3
CLEANFILES += $(man_MANS)
EXTRA_DIST += docs/man1.awk docs/man3.awk
$(command_pages): trireme$(EXEEXT) docs/man1.awk
	@$(MKDIR_P) docs
	$(AM_V_GEN)command=`basename $@ .1 | sed 's/trireme-*//'` && $(AWK) -v program=./trireme -v command=$$command \
	    -v date=`date -r $(srcdir)/tool/help.c +%F` -f $(srcdir)/docs/man1.awk >$@.new && mv $@.new $@
docs/trireme.h.3: jobs/trireme.h docs/man3.awk
	@$(MKDIR_P) docs
	$(AM_V_GEN)$(AWK) -v date=`date -r $(srcdir)/jobs/trireme.h +%F` -f $(srcdir)/docs/man3.awk $(srcdir)/jobs/trireme.h >$@.new && mv $@.new $@
EXTRA_DIST += scripts/demo scripts/test scripts/lib.sh scripts/check-includes scripts/in-debian13 scripts/clusters-table

# A test that hangs is a test that fails.
TEST_LIMIT = 1800
LOG_COMPILER = timeout
AM_LOG_FLAGS = -k 20 $(TEST_LIMIT)

# The tests that are one process each and take seconds: what the sanitizers see.
check-unit:
	$(MAKE) check TESTS='$(quick_tests)'
.PHONY: check-unit
