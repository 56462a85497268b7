# docs/: the pages that are installed, and the manual pages.
dist_doc_DATA = README.md NEWS.md LICENSE
# Where the links in README find them.
nobase_dist_doc_DATA += CONTRIBUTING.md
nobase_dist_doc_DATA += docs/batch-systems.md
nobase_dist_doc_DATA += docs/compatibility.md docs/earlier-news.md
nobase_dist_doc_DATA += docs/column-types.md docs/concepts.md docs/start.md docs/other-tools.md
nobase_dist_doc_DATA += docs/debugging.md docs/describe.md
nobase_dist_doc_DATA += docs/each.md
nobase_dist_doc_DATA += docs/queue.md docs/reference/queue-rules.md
nobase_dist_doc_DATA += docs/one-command.md
nobase_dist_doc_DATA += docs/command-resources.md
nobase_dist_doc_DATA += docs/attempts.md
nobase_dist_doc_DATA += docs/clean.md docs/repair.md
nobase_dist_doc_DATA += docs/snakemake.md
nobase_dist_doc_DATA += docs/environment.md
nobase_dist_doc_DATA += docs/events.md
nobase_dist_doc_DATA += docs/failures.md docs/checkpoints.md
nobase_dist_doc_DATA += docs/inputs.md
nobase_dist_doc_DATA += docs/file-formats.md docs/batches.md docs/arrays.md docs/own-formats.md docs/vectors.md
nobase_dist_doc_DATA += docs/reference/array-rules.md
nobase_dist_doc_DATA += docs/install.md
nobase_dist_doc_DATA += docs/kernels.md
nobase_dist_doc_DATA += docs/fields.md docs/filters.md docs/numerics.md
nobase_dist_doc_DATA += docs/languages.md
nobase_dist_doc_DATA += docs/launching.md
nobase_dist_doc_DATA += docs/network.md
nobase_dist_doc_DATA += docs/monitoring.md
nobase_dist_doc_DATA += docs/failover.png docs/ranks.svg
nobase_dist_doc_DATA += docs/outputs.md docs/typed-outputs.md
nobase_dist_doc_DATA += docs/performance.md
nobase_dist_doc_DATA += docs/porting.md
nobase_dist_doc_DATA += docs/programs.md
nobase_dist_doc_DATA += docs/from-mpi.md
nobase_dist_doc_DATA += docs/python.md docs/reference/python-rules.md
nobase_dist_doc_DATA += docs/recipes.md
nobase_dist_doc_DATA += docs/resources.md
nobase_dist_doc_DATA += docs/streaming.md
nobase_dist_doc_DATA += docs/troubleshooting.md
nobase_dist_doc_DATA += docs/tutorial.md
nobase_dist_doc_DATA += docs/examples/README.md
nobase_dist_doc_DATA += docs/examples/collapse.md docs/examples/montecarlo.md docs/examples/boxes.md docs/examples/trajectory.md
nobase_dist_doc_DATA += docs/costly.md docs/examples/screen.md docs/examples/ensemble.md
nobase_dist_doc_DATA += docs/examples/components.md
nobase_dist_doc_DATA += docs/examples/convert.md
nobase_dist_doc_DATA += docs/examples/distinct.md
nobase_dist_doc_DATA += docs/examples/grep.md
nobase_dist_doc_DATA += docs/examples/invertedindex.md
nobase_dist_doc_DATA += docs/examples/join.md
nobase_dist_doc_DATA += docs/examples/group.md
nobase_dist_doc_DATA += docs/examples/kmeans.md docs/examples/logistic.md
nobase_dist_doc_DATA += docs/examples/matmul.md
nobase_dist_doc_DATA += docs/examples/mean.md
nobase_dist_doc_DATA += docs/examples/pagerank.md
nobase_dist_doc_DATA += docs/examples/pagerank_blocked.md
nobase_dist_doc_DATA += docs/examples/sample.md
nobase_dist_doc_DATA += docs/examples/sessions.md
nobase_dist_doc_DATA += docs/examples/sort.md
nobase_dist_doc_DATA += docs/examples/suggest.md
nobase_dist_doc_DATA += docs/examples/teragen.md
nobase_dist_doc_DATA += docs/examples/terasort.md
nobase_dist_doc_DATA += docs/examples/teravalidate.md
nobase_dist_doc_DATA += docs/examples/top.md
nobase_dist_doc_DATA += docs/examples/wordcount.md
nobase_dist_doc_DATA += docs/reference/command-rules.md docs/reference/file-rules.md docs/reference/kernel-rules.md
nobase_dist_doc_DATA += docs/internals/roles.md
nobase_dist_doc_DATA += docs/internals/architecture.md
nobase_dist_doc_DATA += docs/internals/benchmarks.md
nobase_dist_doc_DATA += docs/internals/launcher.md
nobase_dist_doc_DATA += docs/internals/platforms.md
nobase_dist_doc_DATA += docs/internals/recovery.md
nobase_dist_doc_DATA += docs/internals/sizing.md
nobase_dist_doc_DATA += docs/internals/variables.md
nobase_dist_doc_DATA += docs/internals/versions.md
nobase_dist_doc_DATA += docs/internals/consensus.md
nobase_dist_doc_DATA += docs/internals/control-plane.md
nobase_dist_doc_DATA += docs/internals/formats.md
nobase_dist_doc_DATA += docs/internals/queue-design.md
nobase_dist_doc_DATA += docs/internals/queue-upkeep.md
nobase_dist_doc_DATA += docs/internals/testing.md
nobase_dist_doc_DATA += docs/internals/machines.md docs/internals/shared-files.md

nobase_dist_doc_DATA += docs/warnings.md
warnings-page: trireme$(EXEEXT)
	{ sed '/^<!-- written by/q' $(srcdir)/docs/warnings.md && ./trireme help warnings; } >warnings.new
	mv warnings.new $(srcdir)/docs/warnings.md
.PHONY: warnings-page

# The sources that the pages link to, besides those of examples/. The tools' lists of sources overlap, and
# install(1) refuses a file that is named twice, hence the patterns. kernels/stream compiles only within the tree.
nobase_dist_doc_DATA += jobs/trireme.h jobs/trireme_format.h
tool_folders = kernels kernels/collapse kernels/grep kernels/group kernels/join
install-tool-sources:
	for folder in $(tool_folders); do $(MKDIR_P) "$(DESTDIR)$(docdir)/$$folder" && \
	    $(INSTALL_DATA) $(srcdir)/$$folder/*.[ch] "$(DESTDIR)$(docdir)/$$folder" || exit 1; done
uninstall-tool-sources:
	for folder in $(tool_folders); do rm -f "$(DESTDIR)$(docdir)/$$folder"/*.[ch]; done
.PHONY: install-tool-sources uninstall-tool-sources

# The manual: made from what the program prints for --help, and from the header.
command_pages = docs/trireme.1 docs/trireme-each.1 docs/trireme-explain.1 docs/trireme-gen.1 docs/trireme-help.1
command_pages += docs/trireme-jobs.1 docs/trireme-log.1 docs/trireme-logs.1 docs/trireme-new.1 docs/trireme-report.1
command_pages += docs/trireme-run.1 docs/trireme-sbatch.1 docs/trireme-status.1 docs/trireme-test.1 docs/trireme-version.1
command_pages += docs/trireme-cancel.1 docs/trireme-queue.1 docs/trireme-serve.1 docs/trireme-submit.1 docs/trireme-wait.1
command_pages += docs/trireme-clean.1 docs/trireme-repair.1
command_pages += docs/trireme-describe.1
man_MANS = $(command_pages) docs/trireme.h.3
CLEANFILES += $(man_MANS)
EXTRA_DIST += docs/man1.awk docs/man3.awk
$(command_pages): trireme$(EXEEXT) docs/man1.awk
	@$(MKDIR_P) docs
	$(AM_V_GEN)command=`basename $@ .1 | sed 's/trireme-*//'` && $(AWK) -v program=./trireme -v command=$$command \
	    -v date=`date -r $(srcdir)/cli/args/help.c +%F` -f $(srcdir)/docs/man1.awk >$@.new && mv $@.new $@
docs/trireme.h.3: jobs/trireme.h docs/man3.awk
	@$(MKDIR_P) docs
	$(AM_V_GEN)$(AWK) -v date=`date -r $(srcdir)/jobs/trireme.h +%F` -f $(srcdir)/docs/man3.awk $(srcdir)/jobs/trireme.h >$@.new && mv $@.new $@
