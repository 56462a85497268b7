# docs/: the pages that are installed, and the manual pages.
dist_doc_DATA = README.md NEWS.md LICENSE
# Where the links in README find them.
nobase_dist_doc_DATA += CONTRIBUTING.md
nobase_dist_doc_DATA += docs/concepts.md docs/failover.png docs/index.md docs/install.md docs/on-a-cluster.md
nobase_dist_doc_DATA += docs/other-tools.md docs/ranks.svg docs/tutorial.md
nobase_dist_doc_DATA += docs/cluster/batch-systems.md docs/cluster/failures.md docs/cluster/launching.md
nobase_dist_doc_DATA += docs/cluster/monitoring.md docs/cluster/resources.md docs/cluster/troubleshooting.md
nobase_dist_doc_DATA += docs/commands/each.md docs/commands/python.md docs/commands/queue.md docs/commands/streaming.md
nobase_dist_doc_DATA += docs/commands/upkeep.md
nobase_dist_doc_DATA += docs/data/arrays.md docs/data/filters.md docs/data/inputs.md docs/data/outputs.md
nobase_dist_doc_DATA += docs/data/tables.md
nobase_dist_doc_DATA += docs/examples/index.md
nobase_dist_doc_DATA += docs/internals/architecture.md docs/internals/consensus.md
nobase_dist_doc_DATA += docs/internals/control-plane.md
nobase_dist_doc_DATA += docs/kernels/campaign.md docs/kernels/week.md
nobase_dist_doc_DATA += docs/kernels/batches.md docs/kernels/costly.md docs/kernels/debugging.md docs/kernels/existing-code.md
nobase_dist_doc_DATA += docs/kernels/kernels.md
nobase_dist_doc_DATA += docs/kernels/languages.md docs/kernels/numerics.md docs/kernels/own-formats.md
nobase_dist_doc_DATA += docs/kernels/programs.md docs/kernels/recipes.md docs/kernels/typed-data.md
nobase_dist_doc_DATA += docs/reference/c-interface.md
nobase_dist_doc_DATA += docs/reference/commands.md docs/reference/compatibility.md docs/reference/defaults.md
nobase_dist_doc_DATA += docs/reference/environment.md docs/reference/events.md docs/reference/json.md
nobase_dist_doc_DATA += docs/reference/kernel-rules.md docs/reference/performance.md
nobase_dist_doc_DATA += docs/reference/warnings.md
nobase_dist_doc_DATA += docs/tools/collapse.md docs/tools/group.md docs/tools/join.md docs/tools/rows.md docs/tools/sort.md
# The notes beside the code.
nobase_dist_doc_DATA += cli/describe/README.md cli/farm/README.md cli/lists/README.md cli/queue/README.md
nobase_dist_doc_DATA += formats/README.md formats/arrays/README.md jobs/plan/README.md
nobase_dist_doc_DATA += jobs/queue/README.md jobs/reuse/README.md kernels/collapse/README.md launcher/README.md
nobase_dist_doc_DATA += packaging/README.md python/README.md runtime/host/README.md runtime/mpi/README.md
nobase_dist_doc_DATA += runtime/wal/README.md scheduler/README.md scheduler/state/README.md
nobase_dist_doc_DATA += tests/README.md tests/bench/README.md tests/bench/RESULTS.md tests/scenarios/README.md
nobase_dist_doc_DATA += workers/README.md workers/input/README.md

# The pages that are generated. They are in the repository, so that the manual can be read without a build.
write_reference = $(PYTHON) $(srcdir)/docs/site/write_reference.py
reference: trireme$(EXEEXT)
	{ sed '/^<!-- written by/q' $(srcdir)/docs/reference/warnings.md && ./trireme help warnings; } >page.new
	mv page.new $(srcdir)/docs/reference/warnings.md
	$(write_reference) commands ./trireme >page.new
	mv page.new $(srcdir)/docs/reference/commands.md
	$(write_reference) c-interface $(srcdir)/jobs/trireme.h >page.new
	mv page.new $(srcdir)/docs/reference/c-interface.md
EXTRA_DIST += docs/site/write_reference.py
.PHONY: reference

# bench.md is the saved output of `make bench`.
figures: bench.md
	$(PYTHON) $(srcdir)/docs/site/write_figures.py bench.md $(srcdir)/README.md $(srcdir)/docs/reference/performance.md \
	    $(srcdir)/docs/other-tools.md $(srcdir)/tests/bench/RESULTS.md
EXTRA_DIST += docs/site/write_figures.py
.PHONY: figures

MKDOCS = mkdocs
site:
	@command -v $(MKDOCS) >/dev/null || { echo 'make site needs MkDocs 1.6 and its theme Material: see packaging/README.md'; exit 1; }
	PYTHONDONTWRITEBYTECODE=1 NO_MKDOCS_2_WARNING=1 $(MKDOCS) build --strict -f $(srcdir)/docs/site/mkdocs.yml -d "$(abs_builddir)/site"
EXTRA_DIST += docs/site/mkdocs.yml docs/site/hooks.py docs/site/questions.js docs/site/wide.css
.PHONY: site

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
command_pages += docs/trireme-cases.1 docs/trireme-describe.1
man_MANS = $(command_pages) docs/trireme.h.3
CLEANFILES += $(man_MANS)
EXTRA_DIST += docs/man1.awk docs/man3.awk
if CROSS_COMPILING
# The program cannot run here, so the pages come from the tarball. A clone has only a hint.
$(command_pages):
	@$(MKDIR_P) docs
	$(AM_V_GEN)cat $(srcdir)/docs/man/$(@F) >$@ 2>/dev/null || printf '.TH TRIREME 1\nRun the command with --help.\n' >$@
else
$(command_pages): trireme$(EXEEXT) docs/man1.awk
	@$(MKDIR_P) docs
	$(AM_V_GEN)command=`basename $@ .1 | sed 's/trireme-*//'` && $(AWK) -v program=./trireme -v command=$$command \
	    -v date=`date -r $(srcdir)/cli/args/help.c +%F` -f $(srcdir)/docs/man1.awk >$@.new && mv $@.new $@
endif
dist-hook: $(man_MANS)
	$(MKDIR_P) $(distdir)/docs/man
	cp $(man_MANS) $(distdir)/docs/man
docs/trireme.h.3: jobs/trireme.h docs/man3.awk
	@$(MKDIR_P) docs
	$(AM_V_GEN)$(AWK) -v date=`date -r $(srcdir)/jobs/trireme.h +%F` -f $(srcdir)/docs/man3.awk $(srcdir)/jobs/trireme.h >$@.new && mv $@.new $@
