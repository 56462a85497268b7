# examples/: kernels, each one file and one page (docs/examples/). A kernel is two lines here.
# They are installed, so that `trireme run NAME` finds them. Like users' kernels they are not linked with the
# library: they are given the one that loads them.
kernel_ldflags = $(AM_LDFLAGS) -module -avoid-version
# TRM_BUNDLED_SYMBOL of jobs/kernel_identity.h; any value but 0 will do.
kernel_ldflags += -Wl,--defsym=trm_bundled_kernel=1
kernel_LTLIBRARIES += examples/wordcount.la
examples_wordcount_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += examples/grep.la
examples_grep_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += examples/teragen.la
examples_teragen_la_LDFLAGS = $(kernel_ldflags)
examples_teragen_la_LIBADD = $(ZLIB_LIBS)
kernel_LTLIBRARIES += examples/terasort.la
examples_terasort_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += examples/teravalidate.la
examples_teravalidate_la_LDFLAGS = $(kernel_ldflags)
examples_teravalidate_la_LIBADD = $(ZLIB_LIBS)
kernel_LTLIBRARIES += examples/invertedindex.la
examples_invertedindex_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += examples/sample.la
examples_sample_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += examples/distinct.la
examples_distinct_la_SOURCES = examples/distinct.c examples/fields.h
examples_distinct_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += examples/sessions.la
examples_sessions_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += examples/join.la
examples_join_la_SOURCES = examples/join.c examples/fields.h
examples_join_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += examples/mean.la
examples_mean_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += examples/sort.la
examples_sort_la_SOURCES = examples/sort_lines.c examples/fields.h
examples_sort_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += examples/stream.la
examples_stream_la_SOURCES = examples/stream.c examples/program.h
examples_stream_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += examples/each.la
examples_each_la_SOURCES = examples/each.c examples/program.h examples/shell.h
examples_each_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += examples/suggest.la
examples_suggest_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += examples/kmeans.la
examples_kmeans_la_LDFLAGS = $(kernel_ldflags)
examples_kmeans_la_LIBADD = -lm
kernel_LTLIBRARIES += examples/pagerank.la
examples_pagerank_la_LDFLAGS = $(kernel_ldflags)
examples_pagerank_la_LIBADD = -lm
kernel_LTLIBRARIES += examples/pagerank_blocked.la
examples_pagerank_blocked_la_LDFLAGS = $(kernel_ldflags)
examples_pagerank_blocked_la_LIBADD = -lm
kernel_LTLIBRARIES += examples/components.la
examples_components_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += examples/matmul.la
examples_matmul_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += examples/top.la
examples_top_la_SOURCES = examples/top.c examples/fields.h
examples_top_la_LDFLAGS = $(kernel_ldflags)

# Nobody links to them: only the shared objects stay.
install-data-hook:
	for la in $(kernel_LTLIBRARIES); do rm -f "$(DESTDIR)$(kerneldir)/$${la##*/}"; done
uninstall-hook:
	for la in $(kernel_LTLIBRARIES); do so=$${la##*/}; rm -f "$(DESTDIR)$(kerneldir)/$${so%.la}.so"; done
