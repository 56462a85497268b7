# docs/: the pages that are installed, and the manual pages.
dist_doc_DATA = README.md NEWS.md LICENSE
# Where the links in README find them.
nobase_dist_doc_DATA += CONTRIBUTING.md docs/architecture.md docs/install.md docs/events.md docs/kernels.md docs/operations.md docs/recipes.md docs/running.md docs/tutorial.md
nobase_dist_doc_DATA += docs/log-format.md docs/consensus.md docs/mutations.md
nobase_dist_doc_DATA += docs/examples/wordcount.md docs/examples/grep.md docs/examples/invertedindex.md
nobase_dist_doc_DATA += docs/examples/teragen.md docs/examples/terasort.md docs/examples/teravalidate.md
nobase_dist_doc_DATA += docs/examples/distinct.md docs/examples/join.md docs/examples/mean.md docs/examples/top.md docs/examples/stream.md docs/examples/each.md
nobase_dist_doc_DATA += docs/examples/sort.md docs/examples/sessions.md docs/examples/sample.md docs/examples/suggest.md
nobase_dist_doc_DATA += docs/examples/pagerank.md docs/examples/kmeans.md docs/examples/components.md docs/examples/matmul.md
nobase_dist_doc_DATA += docs/examples/pagerank_blocked.md
nobase_dist_doc_DATA += docs/performance.md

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
