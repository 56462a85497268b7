# m4/: how configure finds libraries. trm_library.sh explains the links.
EXTRA_DIST += m4/trm_library.sh
run_links = $(pkglibdir)/links
if HAVE_RUN_LINKS
libtrireme_la_LDFLAGS += -Wl,-rpath,'$$ORIGIN/$(PACKAGE)/links' -Wl,-rpath,'$$ORIGIN/../build-links/run'
endif

install-run-links: uninstall-run-links
if HAVE_RUN_LINKS
	$(MKDIR_P) "$(DESTDIR)$(run_links)"
	cp -P build-links/run/* "$(DESTDIR)$(run_links)"
endif
uninstall-run-links:
	rm -rf "$(DESTDIR)$(run_links)"
.PHONY: install-run-links uninstall-run-links

distclean-local:
	rm -rf build-links
