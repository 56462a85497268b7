# tool/: the command, and a rank's main loop. All but main.c is in the library, for programs that are jobs.
bin_PROGRAMS += trireme
trireme_SOURCES = tool/main.c
# The program finds the library from its own place: in the build directory, and in an installed tree that was
# moved. If it named libtrireme.la, libtool would write the absolute path of the library into it.
trireme_LDADD = .libs/libtrireme.so
trireme_DEPENDENCIES = libtrireme.la
trireme_LDFLAGS = $(AM_LDFLAGS) -Wl,--allow-shlib-undefined
trireme_LDFLAGS += -Wl,-rpath,'$$ORIGIN/.libs' -Wl,-rpath,'$$ORIGIN/'`$(relative)='$(bindir)' '$(libdir)'`
libtrm_la_SOURCES += tool/ask.c tool/ask.h
libtrm_la_SOURCES += tool/commands.c tool/commands.h
libtrm_la_SOURCES += tool/crash.c tool/crash.h
libtrm_la_SOURCES += tool/explain.c tool/explain.h
libtrm_la_SOURCES += tool/findings.c tool/findings.h tool/findings_self.h tool/findings_failed.c tool/findings_slow.c
libtrm_la_SOURCES += tool/history.c tool/history.h
libtrm_la_SOURCES += tool/report.c tool/report.h
# The page of `trireme report`, as the numbers of its bytes.
EXTRA_DIST += tool/report.html
CLEANFILES += tool/report_page.inc
tool/report_page.inc: tool/report.html
	@$(MKDIR_P) tool
	$(AM_V_GEN)od -An -v -tu1 $(srcdir)/tool/report.html | sed 's/[0-9][0-9]*/&,/g' >$@.new && mv $@.new $@
$(libtrm_la_OBJECTS): | tool/report_page.inc
libtrm_la_SOURCES += tool/find_mpirun.c tool/find_mpirun.h
libtrm_la_SOURCES += tool/registry.c tool/registry.h
libtrm_la_SOURCES += tool/control.c tool/control.h
libtrm_la_SOURCES += tool/deadline.c tool/each_command.c tool/deadline.h tool/each_command.h
libtrm_la_SOURCES += tool/drain.c tool/drain.h
libtrm_la_SOURCES += tool/leaderless.c tool/leaderless.h
libtrm_la_SOURCES += tool/platform.h
libtrm_la_SOURCES += tool/kernels.c tool/kernels.h
libtrm_la_SOURCES += tool/help.c tool/help.h
libtrm_la_SOURCES += tool/usage.c tool/usage.h
libtrm_la_SOURCES += tool/hosts.c tool/hosts.h
libtrm_la_SOURCES += tool/launch.c tool/launch.h
libtrm_la_SOURCES += tool/launch_hosts.c tool/launch_hosts.h
libtrm_la_SOURCES += tool/launched.c tool/launched.h
libtrm_la_SOURCES += tool/leader.c tool/leader.h
libtrm_la_SOURCES += tool/leader_files.c tool/leader_files.h
libtrm_la_SOURCES += tool/log.c tool/log.h tool/logs.c tool/logs.h
libtrm_la_SOURCES += tool/metrics.c tool/metrics.h
libtrm_la_SOURCES += tool/mpi_version.c tool/mpi_version.h
libtrm_la_SOURCES += tool/mpirun.c tool/mpirun.h
libtrm_la_SOURCES += tool/neighbours.c tool/neighbours.h
libtrm_la_SOURCES += tool/node.c tool/node.h
libtrm_la_SOURCES += tool/coordinator.c tool/coordinator.h
libtrm_la_SOURCES += tool/options.c tool/options.h
libtrm_la_SOURCES += tool/arguments.c tool/arguments.h
libtrm_la_SOURCES += tool/launch_options.h
libtrm_la_SOURCES += tool/outlet.c tool/outlet.h
libtrm_la_SOURCES += tool/preparation.c tool/preparation.h
libtrm_la_SOURCES += tool/pipes.c tool/pipes.h
libtrireme_la_SOURCES += tool/program.c
libtrm_la_SOURCES += tool/progress.c tool/progress.h
libtrm_la_SOURCES += tool/rank.c tool/rank.h tool/rank_exec.c tool/rank_exec.h
libtrm_la_SOURCES += tool/relay.c tool/relay.h
libtrm_la_SOURCES += tool/run_command.c tool/run_command.h
libtrm_la_SOURCES += tool/sbatch.c tool/sbatch.h
libtrm_la_SOURCES += tool/sbatch_options.c tool/sbatch_options.h
libtrm_la_SOURCES += tool/new.c tool/new.h
libtrm_la_SOURCES += tool/test_command.c tool/test_command.h tool/trial.c tool/trial.h
libtrm_la_SOURCES += tool/job_status.c tool/job_status.h
libtrm_la_SOURCES += tool/status_command.c tool/status_command.h tool/report_command.c tool/report_command.h
libtrm_la_SOURCES += tool/trace.c tool/trace.h
libtrm_la_SOURCES += tool/terminal.c tool/terminal.h tool/watch.c tool/watch.h tool/watchdog.c tool/watchdog.h
libtrm_la_SOURCES += tool/gen.c tool/gen.h tool/gen_random.h
libtrm_la_SOURCES += tool/gen_records.c tool/gen_records.h tool/gen_text.c tool/gen_text.h
