# A crash at every call of the commit path (tests/cluster/crash.sh): half an hour.
.PHONY: soak-crash
soak-crash: $(bin_PROGRAMS) $(kernel_LTLIBRARIES) tests/support/crash_at.la tests/support/hostile_fs.la tests/cluster/committed$(EXEEXT)
	CRASH_EACH=all srcdir='$(srcdir)' $(srcdir)/tests/cluster/crash.sh

# Jobs on a file system that fails now and then (tests/cluster/hostile.sh).
HOSTILE_SOAK_SEEDS = 100
.PHONY: soak-hostile
soak-hostile: $(bin_PROGRAMS) $(kernel_LTLIBRARIES) tests/support/hostile_fs.la
	HOSTILE_SEEDS=$(HOSTILE_SOAK_SEEDS) srcdir='$(srcdir)' $(srcdir)/tests/cluster/hostile.sh

# All cluster scripts with up to 50 ms for each file call. They mostly wait, so -j8 suits two cores.
.PHONY: soak-slow
soak-slow:
	TRM_TEST_SLOW_MS=50 JOB_SECONDS=600 $(MAKE) check TESTS='$(cluster_scripts)' TEST_LIMIT=7200

# Real mpirun, whole processes: a script each, which says what it has skipped.
check_PROGRAMS += tests/cluster/transport_stress tests/cluster/transport_stalled tests/cluster/transport_survivors
tests_cluster_transport_stalled_CPPFLAGS = $(AM_CPPFLAGS) $(MPI_CFLAGS)
tests_cluster_transport_stalled_LDADD = $(LDADD) $(MPI_LIBS)

# Those that wait longest start first.
cluster_scripts = tests/cluster/slurm.sh tests/cluster/hostile.sh tests/cluster/waits.sh tests/cluster/replicas.sh
cluster_scripts += tests/cluster/hung.sh tests/cluster/mounts.sh tests/cluster/transport.sh
cluster_scripts += tests/cluster/crash.sh tests/cluster/jobs.sh tests/cluster/relaunch.sh tests/cluster/mpis.sh
cluster_scripts += tests/releases/stored_jobs.sh

# Every bundled job against every fault, on the cluster profile. The whole matrix outlasts the usual limit.
cluster_scripts += tests/cluster/matrix.sh tests/cluster/profile.sh
matrix_log = tests/cluster/matrix.sh.log
$(matrix_log): TEST_LIMIT = 7200
check_LTLIBRARIES += tests/cluster/task_gate.la
tests_cluster_task_gate_la_LDFLAGS = $(test_kernel_flags)
EXTRA_DIST += tests/cluster/matrix.py tests/cluster/matrix_faults.py tests/cluster/matrix_jobs.py tests/cluster/matrix_page.sh
EXTRA_DIST += tests/support/on_cluster.sh tests/support/cluster_launch.py

# Faults by seeded schedules, on real mpirun: a dozen in the test suite, all by `make soak-chaos`.
check_PROGRAMS += tests/cluster/chaos
tests_cluster_chaos_SOURCES = tests/cluster/chaos.c tests/cluster/chaos.h tests/cluster/chaos_check.c
tests_cluster_chaos_SOURCES += tests/cluster/chaos_faults.c tests/cluster/chaos_hosts.c
tests_cluster_chaos_SOURCES += tests/cluster/chaos_jobs.c tests/cluster/chaos_log.c
tests_cluster_chaos_SOURCES += tests/cluster/chaos_look.c tests/cluster/chaos_play.c
tests_cluster_chaos_SOURCES += tests/cluster/chaos_play.h tests/cluster/chaos_schedule.c
dist_check_SCRIPTS = tests/cluster/chaos.sh tests/cluster/chaos_hosts.sh
CHAOS_SOAK_FIRST = 1
CHAOS_SOAK_COUNT = 200
soak-chaos: $(bin_PROGRAMS) $(kernel_LTLIBRARIES) formats/npy.la $(chaos_kernels) tests/cluster/chaos$(EXEEXT) tests/support/hostile_fs.la
	srcdir='$(srcdir)' ./tests/cluster/chaos -s 0 $(CHAOS_SOAK_FIRST) $(CHAOS_SOAK_COUNT)
	srcdir='$(srcdir)' ./tests/cluster/chaos -s 50 $(CHAOS_SOAK_FIRST) $(CHAOS_SOAK_COUNT)
	srcdir='$(srcdir)' ./tests/cluster/chaos -s 10 -e 3 $(CHAOS_SOAK_FIRST) $(CHAOS_SOAK_COUNT)
	srcdir='$(srcdir)' $(srcdir)/tests/cluster/queue_chaos.sh $(CHAOS_SOAK_FIRST) $(CHAOS_SOAK_COUNT)
.PHONY: soak-chaos
cluster_scripts += tests/cluster/queue_chaos.sh
EXTRA_DIST += tests/cluster/queue_faults.py
EXTRA_DIST += tests/cluster/lib.sh tests/support/ports.sh tests/support/patient.c tests/support/sanitizers.sh tests/support/mpi_leaks.supp
cluster_scripts += tests/cluster/examples.sh
cluster_scripts += tests/cluster/files.sh
EXTRA_DIST += tests/cluster/file_forms.py tests/cluster/file_cases.py tests/cluster/file_tables.py tests/cluster/file_jobs.py
cluster_scripts += tests/cluster/stream.sh tests/cluster/each.sh tests/cluster/pipes.sh
cluster_scripts += tests/cluster/bad_input.sh tests/cluster/failover.sh tests/cluster/hosts.sh
cluster_scripts += tests/cluster/data_sets.sh tests/cluster/driver.sh tests/cluster/long_loop.sh tests/cluster/outputs.sh tests/cluster/poison.sh tests/cluster/stragglers.sh
cluster_scripts += tests/cluster/inputs.sh tests/cluster/file_systems.sh tests/cluster/slow_link.sh
cluster_scripts += tests/cluster/deaths.sh tests/cluster/edges.sh tests/cluster/failed.sh tests/cluster/gone.sh
cluster_scripts += tests/cluster/develop.sh tests/cluster/program.sh
cluster_scripts += tests/cluster/explain.sh tests/cluster/report.sh tests/cluster/watch.sh tests/cluster/metrics.sh
cluster_scripts += tests/cluster/given.sh tests/cluster/log_command.sh
cluster_scripts += tests/cluster/like_parallel.sh tests/cluster/sweeps.sh
cluster_scripts += tests/cluster/local.sh
cluster_scripts += tests/cluster/networks.sh tests/cluster/environment.sh
cluster_scripts += tests/cluster/sbatch.sh tests/cluster/launchers.sh
cluster_scripts += tests/cluster/slurm_gpus.sh
cluster_scripts += tests/cluster/slurm_queue.sh
EXTRA_DIST += tests/cluster/slurm_launchers.sh tests/support/pals_mpiexec.sh
cluster_scripts += tests/cluster/recipes.sh tests/cluster/operations.sh tests/cluster/pages.sh

# The command once more, with MPICH, for mpis.sh: its own transport_mpi*.c stand before those of the library.
if HAVE_MPICH
check_PROGRAMS += tests/cluster/trireme_mpich
tests_cluster_trireme_mpich_SOURCES = cli/main.c runtime/mpi/transport_mpi.c runtime/mpi/transport_mpi_exit.c runtime/mpi/transport_mpi_probe.c
tests_cluster_trireme_mpich_SOURCES += runtime/mpi/transport_mpi_attach.c
tests_cluster_trireme_mpich_CPPFLAGS = $(AM_CPPFLAGS) $(MPICH_CFLAGS)
tests_cluster_trireme_mpich_LDFLAGS = $(kernel_host_ldflags) -Wl,--as-needed -Wl,-u,trm_private_farm_map $(uninstalled_run_path)
tests_cluster_trireme_mpich_LDADD = $(MPICH_LIBS) libtrm.la
endif
check_PROGRAMS += tests/cluster/committed tests/cluster/hold_lock
tests_cluster_hold_lock_LDADD =
check_PROGRAMS += tests/cluster/read_log
tests_cluster_read_log_LDADD =
mostlyclean-local: # what slurm.sh has unpacked, and the pictures of report.sh
	rm -rf slurm-packages slurm-packages.log tests/cluster/report-pages
cluster_scripts += tests/cluster/slow_syncs.sh
cluster_scripts += tests/cluster/fabrics.sh
EXTRA_DIST += tests/support/conda_mpi.sh
cluster_scripts += tests/cluster/copies.sh
EXTRA_DIST += tests/cluster/copies.py
