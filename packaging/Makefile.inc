# packaging/: how clusters install it. packaging/README.md says how to use each.
EXTRA_DIST += packaging/modulefile.in packaging/trireme.def
EXTRA_DIST += packaging/spack/spack_repo/trireme/repo.yaml
EXTRA_DIST += packaging/spack/spack_repo/trireme/packages/trireme/package.py

# Its name is the version: `module load trireme/VERSION`.
modulefiledir = $(datadir)/modulefiles/trireme
modulefile_DATA = packaging/$(VERSION)
CLEANFILES += packaging/$(VERSION)
packaging/$(VERSION): packaging/modulefile.in Makefile
	$(AM_V_GEN)$(MKDIR_P) packaging && $(relocate) -e 's|@modules@|$(build_modules)|' \
	    -e "s|@to_prefix@|`$(relative)='$(modulefiledir)' '$(prefix)'`|" $(srcdir)/packaging/modulefile.in >$@

# For find_package(Trireme).
cmakedir = $(libdir)/cmake/Trireme
cmake_DATA = packaging/cmake/TriremeConfig.cmake packaging/cmake/TriremeConfigVersion.cmake
cmake_templates = packaging/cmake/TriremeConfig.cmake.in packaging/cmake/TriremeConfigVersion.cmake.in
CLEANFILES += $(cmake_DATA)
EXTRA_DIST += $(cmake_templates)
$(cmake_DATA): $(cmake_templates) Makefile
	$(AM_V_GEN)$(MKDIR_P) packaging/cmake && $(relocate) \
	    -e "s|@to_prefix@|`$(relative)='$(cmakedir)' '$(prefix)'`|" $(srcdir)/$@.in >$@

# Completion: one file for both shells, each of which wants a name of its own.
bashcompletiondir = $(datadir)/bash-completion/completions
zshcompletiondir = $(datadir)/zsh/site-functions
EXTRA_DIST += packaging/completion
install-data-local: install-tool-sources install-run-links
	$(MKDIR_P) "$(DESTDIR)$(bashcompletiondir)" "$(DESTDIR)$(zshcompletiondir)"
	$(INSTALL_DATA) $(srcdir)/packaging/completion "$(DESTDIR)$(bashcompletiondir)/trireme"
	$(INSTALL_DATA) $(srcdir)/packaging/completion "$(DESTDIR)$(zshcompletiondir)/_trireme"
uninstall-local: uninstall-tool-sources uninstall-run-links
	rm -f "$(DESTDIR)$(bashcompletiondir)/trireme" "$(DESTDIR)$(zshcompletiondir)/_trireme"

# `make portable`: one directory, packed, to be copied into a home directory on a cluster. It brings the libraries
# that a cluster may lack; MPI is the cluster's.
portable = trireme-$(VERSION)-$(host_cpu)
portable: all
	rm -rf portable.tmp $(portable)
	$(MAKE) install DESTDIR="$(abs_builddir)/portable.tmp"
	rm -rf "portable.tmp$(run_links)"
	mv "portable.tmp$(prefix)" $(portable)
	rm -rf portable.tmp
	LD_PRELOAD=libjansson.so.4 ldd .libs/libtrireme.so | awk '/libhwloc|libjansson|libdeflate|libisal|libzstd|liblzma|libbz2/ { print $$3 }' | \
	    xargs cp -L -t $(portable)/`$(relative)='$(prefix)' '$(libdir)'`
	tar -cJf $(portable).tar.xz $(portable)
	@echo "$(portable).tar.xz needs `objdump -T $(portable)/lib*/*.so* | grep -o 'GLIBC_[0-9.]*' | sort -Vu | tail -n 1`" \
	    "or later, and `objdump -p .libs/libtrireme.so | awk '/NEEDED.*mpi/ { print $$2 }'`"
.PHONY: portable
CLEANFILES += $(portable).tar.xz

# `make deb`: the installed tree can be moved, so it goes to /usr whatever the prefix is.
EXTRA_DIST += packaging/make-deb
deb: all
	rm -rf deb.tmp
	$(MAKE) install DESTDIR="$(abs_builddir)/deb.tmp"
	$(srcdir)/packaging/make-deb "deb.tmp$(prefix)" $(VERSION)
	rm -rf deb.tmp
.PHONY: deb
CLEANFILES += trireme_$(VERSION)_*.deb

# `make conda`: a channel in the directory conda, with a package for each MPI.
# rattler-build would take an earlier tarball of the same name from its cache.
EXTRA_DIST += packaging/conda/recipe.yaml packaging/conda/variants.yaml
conda: dist
	rm -rf conda/src_cache
	TRIREME_VERSION=$(VERSION) TRIREME_TARBALL="$(abs_builddir)/$(distdir).tar.xz" MAKEFLAGS= rattler-build build \
	    --recipe $(srcdir)/packaging/conda --channel conda-forge --output-dir conda $(CONDA_FLAGS)
.PHONY: conda

clean-local:
	rm -rf deb.tmp portable.tmp $(portable) site conda
