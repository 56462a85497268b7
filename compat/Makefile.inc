# compat/: runs kernels and programs of interface 1 on top of trireme.h.
libtrm_la_SOURCES += compat/interface1.h compat/interface1_self.h compat/interface1_job.c compat/interface1_task.c
libtrm_la_SOURCES += compat/interface1_folds.c compat/interface1_params.c compat/rebind.c compat/rebind.h

# Sources of interface 1 include <trireme.h>: `pkg-config --cflags trireme-1` selects this one.
interface1dir = $(includedir)/trireme-1
nodist_interface1_HEADERS = compat/include/trireme.h
pkgconfig_DATA += trireme-1.pc
EXTRA_DIST += compat/trireme1.h compat/trireme-1.pc.in
CLEANFILES += compat/include/trireme.h trireme-1.pc
compat/include/trireme.h: compat/trireme1.h
	@$(MKDIR_P) compat/include
	$(AM_V_GEN)cat $(srcdir)/compat/trireme1.h >$@
trireme-1.pc: compat/trireme-1.pc.in Makefile
	$(AM_V_GEN)$(relocate) -e "s|@to_prefix@|`$(relative)='$(pkgconfigdir)' '$(prefix)'`|" $(srcdir)/compat/trireme-1.pc.in >$@
