# tests/: unit/ one a source, simulation/, cluster/ real mpirun, scenarios/ text,
# fuzz/, bench/, house/ the tree and what it installs. A unit test is one file tests/unit/test_NAME.c and one line here.
unit_tests += tests/unit/test_recover
unit_tests += tests/unit/test_background
unit_tests += tests/unit/test_bytes
unit_tests += tests/unit/test_child
unit_tests += tests/unit/test_codec
unit_tests += tests/unit/test_compress_policy
unit_tests += tests/unit/test_copies
unit_tests += tests/unit/test_counters
unit_tests += tests/unit/test_split_points
unit_tests += tests/unit/test_decimal
unit_tests += tests/unit/test_datapath
unit_tests += tests/unit/test_table
unit_tests += tests/unit/test_driven
unit_tests += tests/unit/test_crc32c
unit_tests += tests/unit/test_events
unit_tests += tests/unit/test_examples
tests_unit_test_examples_LDFLAGS = $(kernel_host_ldflags)
tests_unit_test_examples_LDADD = $(LDADD) $(ZLIB_LIBS)
unit_tests += tests/unit/test_fetch
unit_tests += tests/unit/test_findings
unit_tests += tests/unit/test_folds
unit_tests += tests/unit/test_fs
unit_tests += tests/unit/test_fs_mem
unit_tests += tests/unit/test_registry
unit_tests += tests/unit/test_gen
unit_tests += tests/unit/test_hosts
unit_tests += tests/unit/test_json
unit_tests += tests/unit/test_json_reader
unit_tests += tests/unit/test_kernel
tests_unit_test_kernel_LDFLAGS = $(kernel_host_ldflags) -Wl,--wrap=trm_declared_begin
unit_tests += tests/unit/test_kernel_identity
unit_tests += tests/unit/test_key_order
unit_tests += tests/unit/test_file_calls
tests_unit_test_file_calls_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=trm_clock_now_ns,--wrap=unlinkat
unit_tests += tests/unit/test_launched
unit_tests += tests/unit/test_launch
tests_unit_test_launch_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=trm_mpirun_init,--wrap=trm_mpirun_start,--wrap=trm_mpirun_end_guard
tests_unit_test_launch_LDFLAGS += -Wl,--wrap=trm_mpirun_remove_files,--wrap=trm_hosts_ask,--wrap=trm_terminal_look
tests_unit_test_launch_LDFLAGS += -Wl,--wrap=trm_clock_now_ns,--wrap=poll,--wrap=__poll_chk
tests_unit_test_launch_LDFLAGS += -Wl,--wrap=kill,--wrap=waitid,--wrap=waitpid
unit_tests += tests/unit/test_mpirun
tests_unit_test_mpirun_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=trm_transport_mpi_version,--wrap=trm_transport_mpi_has_ulfm
tests_unit_test_mpirun_LDFLAGS += -Wl,--wrap=trm_ask,--wrap=dladdr,--wrap=dlsym,--wrap=execv,--wrap=trm_machine_quota,--wrap=fork
unit_tests += tests/unit/test_leader
tests_unit_test_leader_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=calloc
unit_tests += tests/unit/test_rank
tests_unit_test_rank_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=trm_clock_now_ns,--wrap=ppoll,--wrap=__ppoll_chk
unit_tests += tests/unit/test_pipes
tests_unit_test_pipes_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=fork,--wrap=poll
unit_tests += tests/unit/test_each_command
tests_unit_test_each_command_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=trm_run_command
unit_tests += tests/unit/test_run_command
tests_unit_test_run_command_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=trm_launch,--wrap=trm_rank_run,--wrap=poll
tests_unit_test_run_command_LDFLAGS += -Wl,--wrap=trm_metrics_begin,--wrap=trm_metrics_end,--wrap=trm_kernel_open
EXTRA_DIST += tests/unit/command_case.h
unit_tests += tests/unit/test_linear
unit_tests += tests/unit/test_control
unit_tests += tests/unit/test_mpi_version
unit_tests += tests/unit/test_named_inputs tests/unit/test_program
unit_tests += tests/unit/test_neighbours
unit_tests += tests/unit/test_pool
unit_tests += tests/unit/test_pool_life
unit_tests += tests/unit/test_deadline
unit_tests += tests/unit/test_drain
unit_tests += tests/unit/test_leaderless
unit_tests += tests/unit/test_pool_wire
unit_tests += tests/unit/test_epochs
unit_tests += tests/unit/test_node
unit_tests += tests/unit/test_coordinator
unit_tests += tests/unit/test_parallel
unit_tests += tests/unit/test_params
unit_tests += tests/unit/test_options
unit_tests += tests/unit/test_outlet
unit_tests += tests/unit/test_progress
unit_tests += tests/unit/test_relay
unit_tests += tests/unit/test_report
unit_tests += tests/unit/test_row
unit_tests += tests/unit/test_run
unit_tests += tests/unit/test_scratch
unit_tests += tests/unit/test_state_dir
unit_tests += tests/unit/test_state_clear
EXTRA_DIST += tests/unit/one_failure.h
one_failure_ldflags = $(AM_LDFLAGS) -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=strdup,--wrap=free
unit_tests += tests/unit/test_state_faults
tests_unit_test_state_faults_LDFLAGS = $(one_failure_ldflags)
unit_tests += tests/unit/test_input_faults
tests_unit_test_input_faults_LDFLAGS = $(one_failure_ldflags) -Wl,--wrap=pread,--wrap=trm_input_file_open
unit_tests += tests/unit/test_epochs_faults
tests_unit_test_epochs_faults_LDFLAGS = $(one_failure_ldflags)
unit_tests += tests/unit/test_plan_splits
tests_unit_test_plan_splits_LDFLAGS = $(one_failure_ldflags)
unit_tests += tests/unit/test_publish
tests_unit_test_publish_LDFLAGS = $(one_failure_ldflags)
unit_tests += tests/unit/test_status_file
tests_unit_test_status_file_LDFLAGS = $(one_failure_ldflags)
unit_tests += tests/unit/test_submission
unit_tests += tests/unit/test_job_status
unit_tests += tests/unit/test_shuffle
unit_tests += tests/unit/test_sim
unit_tests += tests/unit/test_skipped
tests_unit_test_skipped_LDFLAGS = $(kernel_host_ldflags)
tests_unit_test_skipped_LDADD = $(LDADD) $(ZLIB_LIBS)
unit_tests += tests/unit/test_sort
unit_tests += tests/unit/test_task
unit_tests += tests/unit/test_sample
unit_tests += tests/unit/test_task_failures
unit_tests += tests/unit/test_task_api tests/unit/test_driver tests/unit/test_stage
unit_tests += tests/unit/test_task_faults
tests_unit_test_task_faults_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=strdup,--wrap=free
unit_tests += tests/unit/test_reader_faults
tests_unit_test_reader_faults_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=pread,--wrap=trm_input_file_open
EXTRA_DIST += tests/unit/small_program.h tests/unit/open_descriptors.h
unit_tests += tests/unit/test_unacked
unit_tests += tests/unit/test_master
unit_tests += tests/unit/test_master_copies
unit_tests += tests/unit/test_master_deadline
unit_tests += tests/unit/test_master_failures
unit_tests += tests/unit/test_master_ranks
unit_tests += tests/unit/test_master_twice
unit_tests += tests/unit/test_master_outputs
unit_tests += tests/unit/test_master_health
unit_tests += tests/unit/test_master_life
unit_tests += tests/unit/test_master_orders
unit_tests += tests/unit/test_master_reports
unit_tests += tests/unit/test_master_runs
unit_tests += tests/unit/test_master_memory
unit_tests += tests/unit/test_table_history
tests_unit_test_master_memory_LDFLAGS = $(nth_call_ldflags)
tests_unit_test_table_history_LDFLAGS = $(nth_call_ldflags)
EXTRA_DIST += tests/unit/timed_master.h
unit_tests += tests/unit/test_worker
EXTRA_DIST += tests/unit/hand_worker.h
hand_worker_ldflags = $(AM_LDFLAGS) -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=strdup,--wrap=free
hand_worker_ldflags += -Wl,--wrap=trm_scratch_is_tight,--wrap=trm_scratch_abandon
unit_tests += tests/unit/test_worker_orders
tests_unit_test_worker_orders_LDFLAGS = $(hand_worker_ldflags)
unit_tests += tests/unit/test_worker_data
tests_unit_test_worker_data_LDFLAGS = $(hand_worker_ldflags) -Wl,--wrap=geteuid
unit_tests += tests/unit/test_wire
unit_tests += tests/unit/test_environment
unit_tests += tests/unit/test_executor
tests_unit_test_executor_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=fork,--wrap=socketpair,--wrap=eventfd,--wrap=calloc
tests_unit_test_executor_LDFLAGS += -Wl,--wrap=trm_clock_wall_ms,--wrap=trm_clock_cpu_ns,--wrap=trm_clock_queued_ns
tests_unit_test_executor_LDFLAGS += -Wl,--wrap=trm_timed_fs_times,--wrap=trm_topology_cores,--wrap=trm_topology_limit
tests_unit_test_executor_LDFLAGS += -Wl,--wrap=trm_machine_quota,--wrap=trm_machine_memory_bytes,--wrap=send,--wrap=trm_clock_now_ns
unit_tests += tests/unit/test_executor_parts
tests_unit_test_executor_parts_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=munmap,--wrap=getpagesize,--wrap=syscall
tests_unit_test_executor_parts_LDFLAGS += -Wl,--wrap=trm_kernel_open_kept,--wrap=trm_plan_load,--wrap=trm_task_run
unit_tests += tests/unit/test_topology
tests_unit_test_topology_LDADD = $(LDADD) $(HWLOC_LIBS)
tests_unit_test_topology_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=hwloc_get_cpubind,--wrap=hwloc_set_cpubind \
	-Wl,--wrap=hwloc_get_proc_cpubind,--wrap=hwloc_set_membind
unit_tests += tests/unit/test_total
unit_tests += tests/unit/test_part_writer
unit_tests += tests/unit/test_plan
tests_unit_test_plan_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=trm_input_file_read
unit_tests += tests/unit/test_metadata
unit_tests += tests/unit/test_reader
unit_tests += tests/unit/test_reduce_inputs

# Kernels, good and bad, for the tests to load: test_kernel_flags make them shared objects.
test_kernel_flags = $(AM_LDFLAGS) -module -avoid-version -rpath /nowhere
check_LTLIBRARIES += tests/kernels/kernel_good.la
tests_kernels_kernel_good_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/kernels/kernel_gate.la
tests_kernels_kernel_gate_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/kernels/kernel_slow.la
tests_kernels_kernel_slow_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/kernels/kernel_spill.la
tests_kernels_kernel_spill_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/kernels/kernel_poison.la
tests_kernels_kernel_poison_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/kernels/kernel_sweep.la tests/kernels/kernel_sweep_parts.la
tests_kernels_kernel_sweep_la_LDFLAGS = $(test_kernel_flags)
tests_kernels_kernel_sweep_parts_la_SOURCES = tests/kernels/kernel_sweep.c
tests_kernels_kernel_sweep_parts_la_CPPFLAGS = $(AM_CPPFLAGS) -DSWEEP_PARTS
tests_kernels_kernel_sweep_parts_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/kernels/kernel_outputs.la tests/kernels/kernel_program.la tests/kernels/kernel_driver.la
tests_kernels_kernel_driver_la_LDFLAGS = $(test_kernel_flags)
tests_kernels_kernel_outputs_la_LDFLAGS = $(test_kernel_flags)
tests_kernels_kernel_program_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/kernels/kernel_whole.la
tests_kernels_kernel_whole_la_LDFLAGS = $(test_kernel_flags)
check_PROGRAMS += tests/kernels/own_program
tests_kernels_own_program_LDADD = libtrireme.la
check_PROGRAMS += tests/kernels/own_driver
tests_kernels_own_driver_SOURCES = tests/kernels/kernel_driver.c
tests_kernels_own_driver_CFLAGS = $(AM_CFLAGS)
tests_kernels_own_driver_LDADD = libtrireme.la
check_LTLIBRARIES += tests/kernels/kernel_bad.la
tests_kernels_kernel_bad_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/kernels/kernel_wrong.la
tests_kernels_kernel_wrong_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/kernels/kernel_old.la
tests_kernels_kernel_old_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/kernels/kernel_nothing.la
tests_kernels_kernel_nothing_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/kernels/kernel_unresolved.la
tests_kernels_kernel_unresolved_la_LDFLAGS = $(test_kernel_flags)
EXTRA_DIST += tests/unit/temp_tree.h tests/unit/task_tree.h tests/unit/hand_master.h
EXTRA_DIST += tests/unit/broken_listing.h
EXTRA_DIST += tests/unit/pool_under_test.h tests/unit/datapath_case.h
EXTRA_DIST += tests/unit/plain_rows.h tests/unit/task_case.h tests/unit/task_model.h
unit_tests += tests/unit/test_replog
unit_tests += tests/unit/test_replog_raft
tests_unit_test_replog_raft_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=malloc
EXTRA_DIST += tests/unit/nth_call.h tests/unit/own_dir.h tests/unit/sort_case.h
nth_call_ldflags = $(AM_LDFLAGS) -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=strdup,--wrap=free
unit_tests += tests/unit/test_collector
tests_unit_test_collector_LDFLAGS = $(nth_call_ldflags)
unit_tests += tests/unit/test_merge
tests_unit_test_merge_LDFLAGS = $(nth_call_ldflags)
unit_tests += tests/unit/test_run_format
tests_unit_test_run_format_LDFLAGS = $(nth_call_ldflags)
unit_tests += tests/unit/test_replog_faults
tests_unit_test_replog_faults_LDFLAGS = $(nth_call_ldflags)
unit_tests += tests/unit/test_threads
tests_unit_test_threads_LDFLAGS = $(nth_call_ldflags) -Wl,--wrap=pthread_create,--wrap=eventfd \
	-Wl,--wrap=pthread_cond_wait,--wrap=pthread_cond_timedwait
unit_tests += tests/unit/test_transport_mpi
tests_unit_test_transport_mpi_LDFLAGS = $(nth_call_ldflags) -Wl,--wrap=trm_clock_now_ns
tests_unit_test_transport_mpi_CPPFLAGS = $(AM_CPPFLAGS) $(MPI_CFLAGS)
tests_unit_test_transport_mpi_LDADD = $(LDADD) $(MPI_LIBS)
tests_unit_test_bytes_LDFLAGS = $(nth_call_ldflags)
tests_unit_test_reduce_inputs_LDFLAGS = $(nth_call_ldflags)
tests_unit_test_json_reader_LDFLAGS = $(nth_call_ldflags)
unit_tests += tests/unit/test_pmix_deaths
tests_unit_test_pmix_deaths_CPPFLAGS = $(AM_CPPFLAGS) $(PMIX_CFLAGS)
tests_unit_test_pmix_deaths_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=dlsym
unit_tests += tests/unit/test_diag
unit_tests += tests/unit/test_fs_calls
tests_unit_test_fs_calls_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=pread,--wrap=pwrite,--wrap=read,--wrap=write \
	-Wl,--wrap=open,--wrap=openat,--wrap=fstat,--wrap=ftruncate,--wrap=fallocate,--wrap=fcntl,--wrap=flock \
	-Wl,--wrap=rename,--wrap=link,--wrap=unlink,--wrap=unlinkat,--wrap=mkdir,--wrap=fsync,--wrap=fdatasync \
	-Wl,--wrap=sync_file_range,--wrap=fdopendir,--wrap=lstat,--wrap=statvfs,--wrap=geteuid,--wrap=trm_clock_now_ns
unit_tests += tests/unit/test_wal
unit_tests += tests/unit/test_wal_damage
unit_tests += tests/unit/test_wal_states
EXTRA_DIST += tests/unit/wal_files.h
unit_tests += tests/unit/test_paxos
unit_tests += tests/simulation/paxos_explore
unit_tests += tests/simulation/paxos_random
unit_tests += tests/simulation/wal_crash
unit_tests += tests/unit/test_raft
tests_unit_test_raft_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc
unit_tests += tests/unit/test_raft_log
unit_tests += tests/unit/test_raft_message

# Scenarios: scripts in tests/scenarios, played by one program.
check_PROGRAMS += tests/simulation/scenario_run
TESTS += tests/simulation/scenario_run
EXTRA_DIST += tests/scenarios
unit_tests += tests/simulation/master_sim
tests_simulation_master_sim_SOURCES = tests/simulation/master_world.h tests/simulation/master_check.c
tests_simulation_master_sim_SOURCES += tests/simulation/master_launch.c tests/simulation/master_sim.c
# The same with real workers, whose pools are simulated.
unit_tests += tests/simulation/worker_sim
tests_simulation_worker_sim_SOURCES = $(tests_simulation_master_sim_SOURCES)
tests_simulation_worker_sim_SOURCES += tests/simulation/worker_pool.c tests/simulation/worker_pool.h
tests_simulation_worker_sim_SOURCES += tests/simulation/worker_rank.c
tests_simulation_worker_sim_CPPFLAGS = $(AM_CPPFLAGS) -DREAL_WORKERS
tests_simulation_worker_sim_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=lstat,--wrap=stat

# What loads kernels that call the library: they shall find the one that is linked in here, and what they call of it
# shall be there, though nothing else calls it.
kernel_host_ldflags = $(AM_LDFLAGS) -export-dynamic -Wl,-u,trm_emit
# Raft, simulated: histories with faults over the real log (SIM_HISTORIES, SIM_PROCESSES).
unit_tests += tests/simulation/raft_sim
tests_simulation_raft_sim_SOURCES = tests/simulation/raft_world.h
tests_simulation_raft_sim_SOURCES += tests/simulation/raft_chaos.c tests/simulation/raft_check.c
tests_simulation_raft_sim_SOURCES += tests/simulation/raft_client.c tests/simulation/raft_disk.c
tests_simulation_raft_sim_SOURCES += tests/simulation/raft_machine.c tests/simulation/raft_node.c
tests_simulation_raft_sim_SOURCES += tests/simulation/raft_sim.c tests/simulation/raft_world.c

# The whole control plane, simulated: launches of jobs over the real log (PLANE_HISTORIES, SIM_PROCESSES).
unit_tests += tests/simulation/plane_sim
tests_simulation_plane_sim_SOURCES = tests/simulation/plane_world.h
tests_simulation_plane_sim_SOURCES += tests/simulation/plane_chaos.c tests/simulation/plane_check.c
tests_simulation_plane_sim_SOURCES += tests/simulation/plane_launch.c tests/simulation/plane_output.c
tests_simulation_plane_sim_SOURCES += tests/simulation/plane_process.c tests/simulation/plane_second.c
tests_simulation_plane_sim_SOURCES += tests/simulation/plane_sim.c
tests_simulation_plane_sim_SOURCES += tests/simulation/plane_world.c

# `make soak` runs SOAK_HISTORIES from seed SOAK_FIRST on and tells how far it is; stopped, it goes
# on from the seed that it has named last.
SOAK_FIRST = 1
SOAK_HISTORIES = 1000000
.PHONY: soak
soak: tests/simulation/raft_sim
	SIM_PROGRESS=1 ./tests/simulation/raft_sim $(SOAK_FIRST) $(SOAK_HISTORIES)

# … and `make soak-plane` those of the control plane.
PLANE_SOAK_HISTORIES = 100000
.PHONY: soak-plane
soak-plane: tests/simulation/plane_sim
	SIM_PROGRESS=1 ./tests/simulation/plane_sim $(SOAK_FIRST) $(PLANE_SOAK_HISTORIES)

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

# Benchmarks: built with `make tests/bench/bench_NAME`, not by the test suite.
EXTRA_PROGRAMS += tests/bench/bench_datapath
EXTRA_PROGRAMS += tests/bench/bench_log
EXTRA_PROGRAMS += tests/bench/bench_master
tests_bench_bench_master_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=free
EXTRA_PROGRAMS += tests/bench/bench_raft
EXTRA_PROGRAMS += tests/bench/bench_kernel
tests_bench_bench_kernel_LDFLAGS = $(kernel_host_ldflags)

# What whole jobs are measured against: hand-written, without the library; checked by the
# test suite.
check_PROGRAMS += tests/bench/count_two
tests_bench_count_two_LDADD =
check_PROGRAMS += tests/bench/radix_two
tests_bench_radix_two_LDADD =
check_PROGRAMS += tests/bench/rank_two
tests_bench_rank_two_LDADD =
check_PROGRAMS += tests/bench/peak_memory
tests_bench_peak_memory_LDADD =
check_PROGRAMS += tests/bench/empty_mpi
tests_bench_empty_mpi_CPPFLAGS = $(AM_CPPFLAGS) $(MPI_CFLAGS)
tests_bench_empty_mpi_LDADD = $(MPI_LIBS)
check_LTLIBRARIES += tests/bench/kernel_empty.la
tests_bench_kernel_empty_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/bench/kernel_paced.la
tests_bench_kernel_paced_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/bench/kernel_textrank.la
tests_bench_kernel_textrank_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/bench/kernel_steps.la
tests_bench_kernel_steps_la_LDFLAGS = $(test_kernel_flags)

# What docs/performance.md shows; tests/bench/bench.sh says how to measure less.
EXTRA_DIST += tests/bench/bench.sh tests/bench/bench_failover.sh
bench_needs = $(bin_PROGRAMS) $(kernel_LTLIBRARIES) tests/bench/kernel_empty.la tests/bench/kernel_paced.la tests/bench/kernel_textrank.la
bench_needs += tests/bench/count_two$(EXEEXT) tests/bench/radix_two$(EXEEXT) tests/bench/rank_two$(EXEEXT)
bench_needs += tests/bench/kernel_steps.la tests/bench/peak_memory$(EXEEXT) tests/bench/empty_mpi$(EXEEXT)
bench_needs += tests/bench/bench_raft$(EXEEXT) tests/bench/bench_log$(EXEEXT)
bench: $(bench_needs)
	@srcdir='$(srcdir)' builddir=. CC='$(CC)' $(srcdir)/tests/bench/bench.sh
.PHONY: bench

# Fuzz targets: with --enable-fuzz (clang) they are fuzzers; else the test suite runs
# them over drawn inputs (fuzz_main.c). A target is tests/fuzz/fuzz_NAME.c and two lines.
fuzz_targets =
fuzz_targets += tests/fuzz/fuzz_codec
tests_fuzz_fuzz_codec_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_environment
tests_fuzz_fuzz_environment_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_run
tests_fuzz_fuzz_run_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_pool
tests_fuzz_fuzz_pool_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_identity
tests_fuzz_fuzz_identity_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_json
tests_fuzz_fuzz_json_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_paxos
tests_fuzz_fuzz_paxos_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_raft
tests_fuzz_fuzz_raft_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_scenario
tests_fuzz_fuzz_scenario_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_reduce_inputs
tests_fuzz_fuzz_reduce_inputs_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_snapshot
tests_fuzz_fuzz_snapshot_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_wal
tests_fuzz_fuzz_wal_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_plan
tests_fuzz_fuzz_plan_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_reader
tests_fuzz_fuzz_reader_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_table
tests_fuzz_fuzz_table_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_wire
tests_fuzz_fuzz_wire_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_kernel_note
tests_fuzz_fuzz_kernel_note_LDFLAGS = $(fuzz_ldflags)
EXTRA_DIST += tests/fuzz/fuzz_main.c tests/fuzz/corpus
if FUZZ
fuzz_ldflags = $(AM_LDFLAGS) -fsanitize=fuzzer
noinst_PROGRAMS += $(fuzz_targets)
else
fuzz_ldflags = $(AM_LDFLAGS)
check_PROGRAMS += $(fuzz_targets)
TESTS += $(fuzz_targets)
quick_tests += $(fuzz_targets)
endif

if HAVE_CMOCKA
check_PROGRAMS += $(unit_tests)
TESTS += $(unit_tests)
quick_tests += $(unit_tests)
endif

# Tests see the inside: they link the whole of it, not the installed library.
# What tests share is in libtrm_support.
check_LTLIBRARIES += libtrm_support.la
libtrm_support_la_SOURCES =
libtrm_support_la_SOURCES += tests/support/fs_mem.c tests/support/fs_mem.h tests/support/fs_mem_internal.h
libtrm_support_la_SOURCES += tests/support/fs_mem_crash.c tests/support/fs_mem_store.c
libtrm_support_la_SOURCES += tests/support/fs_view.c tests/support/fs_view.h
libtrm_support_la_SOURCES += tests/support/histories.c tests/support/histories.h
libtrm_support_la_SOURCES += tests/support/replog_mem.c tests/support/replog_mem.h
libtrm_support_la_SOURCES += tests/support/sim_copies.c tests/support/sim_runs.c tests/support/sim_runs.h
libtrm_support_la_SOURCES += tests/support/sim_driver.c tests/support/sim_driver.h
libtrm_support_la_SOURCES += tests/support/sim_tasks.c tests/support/sim_tasks.h
libtrm_support_la_SOURCES += tests/support/sim_worker.c tests/support/sim_worker.h tests/support/sim_worker_self.h
libtrm_support_la_SOURCES += tests/support/transport_mem.c tests/support/transport_mem.h
libtrm_support_la_SOURCES += tests/support/sim_net.c tests/support/sim_net.h tests/support/sim_queue.c tests/support/sim_queue.h
libtrm_support_la_SOURCES += tests/support/pool_wait.h tests/support/draw.h tests/support/one_job.h
libtrm_support_la_SOURCES += tests/support/pack.c tests/support/pack.h
libtrm_support_la_LIBADD = $(ZLIB_LIBS) $(format_libs)
libtrm_support_la_SOURCES += tests/support/linear.c tests/support/linear.h
libtrm_support_la_SOURCES += tests/support/paxos_codec.c tests/support/paxos_codec.h
libtrm_support_la_SOURCES += tests/support/whole_job.c tests/support/whole_job.h
libtrm_support_la_SOURCES += tests/simulation/scenario.h tests/simulation/scenario_expect.c
libtrm_support_la_SOURCES += tests/simulation/scenario_log.c tests/simulation/scenario_network.c
libtrm_support_la_SOURCES += tests/simulation/scenario_words.c
libtrm_support_la_SOURCES += tests/simulation/scenario_world.c
if !FUZZ
libtrm_support_la_SOURCES += tests/fuzz/fuzz_main.c
endif
LDADD = libtrm_support.la libtrm.la $(CMOCKA_LIBS)

# Real mpirun, whole processes: a script each, which says what it has skipped.
check_PROGRAMS += tests/cluster/transport_stress tests/cluster/transport_stalled
tests_cluster_transport_stalled_CPPFLAGS = $(AM_CPPFLAGS) $(MPI_CFLAGS)
tests_cluster_transport_stalled_LDADD = $(LDADD) $(MPI_LIBS)
# Those that wait longest start first.
cluster_scripts = tests/cluster/slurm.sh tests/cluster/hostile.sh tests/cluster/waits.sh tests/cluster/replicas.sh
cluster_scripts += tests/cluster/hung.sh tests/cluster/mounts.sh tests/cluster/transport.sh

# Faults by seeded schedules, on real mpirun: a dozen in the test suite, all by `make soak-chaos`.
check_PROGRAMS += tests/cluster/chaos
tests_cluster_chaos_SOURCES = tests/cluster/chaos.c tests/cluster/chaos.h tests/cluster/chaos_check.c
tests_cluster_chaos_SOURCES += tests/cluster/chaos_faults.c tests/cluster/chaos_hosts.c
tests_cluster_chaos_SOURCES += tests/cluster/chaos_jobs.c tests/cluster/chaos_log.c
tests_cluster_chaos_SOURCES += tests/cluster/chaos_look.c tests/cluster/chaos_play.c
tests_cluster_chaos_SOURCES += tests/cluster/chaos_play.h tests/cluster/chaos_schedule.c
EXTRA_DIST += tests/kernels/paced.h
dist_check_SCRIPTS = tests/cluster/chaos_hosts.sh
chaos_kernels = tests/kernels/kernel_chain.la tests/kernels/kernel_rounds.la tests/kernels/kernel_join.la tests/kernels/kernel_sort.la tests/kernels/kernel_words.la
check_LTLIBRARIES += $(chaos_kernels)
tests_kernels_kernel_chain_la_LDFLAGS = $(test_kernel_flags)
tests_kernels_kernel_rounds_la_LDFLAGS = $(test_kernel_flags)
tests_kernels_kernel_join_la_LDFLAGS = $(test_kernel_flags)
tests_kernels_kernel_sort_la_LDFLAGS = $(test_kernel_flags)
tests_kernels_kernel_words_la_LDFLAGS = $(test_kernel_flags)
CHAOS_SOAK_FIRST = 1
CHAOS_SOAK_COUNT = 200
soak-chaos: $(bin_PROGRAMS) $(kernel_LTLIBRARIES) $(chaos_kernels) tests/cluster/chaos$(EXEEXT) tests/support/hostile_fs.la
	srcdir='$(srcdir)' ./tests/cluster/chaos -s 0 $(CHAOS_SOAK_FIRST) $(CHAOS_SOAK_COUNT)
	srcdir='$(srcdir)' ./tests/cluster/chaos -s 50 $(CHAOS_SOAK_FIRST) $(CHAOS_SOAK_COUNT)
	srcdir='$(srcdir)' ./tests/cluster/chaos -s 10 -e 3 $(CHAOS_SOAK_FIRST) $(CHAOS_SOAK_COUNT)
.PHONY: soak-chaos

# The tests of the consensus core and of the log: scripts/coverage measures them, and
# scripts/mutate expects each planted bug to be caught by one of them.
consensus_tests = tests/unit/test_wal tests/unit/test_wal_damage tests/unit/test_wal_states
consensus_tests += tests/unit/test_paxos tests/unit/test_raft tests/unit/test_raft_log tests/unit/test_raft_message
consensus_tests += tests/unit/test_replog tests/unit/test_replog_raft tests/simulation/wal_crash
consensus_tests += tests/simulation/paxos_explore tests/simulation/paxos_random
consensus_tests += tests/simulation/scenario_run tests/simulation/raft_sim
# … and those of the job table, launches and the master for the bugs that are called plane-….
plane_tests = tests/unit/test_table tests/unit/test_state_dir tests/unit/test_state_clear tests/unit/test_epochs
plane_tests += tests/unit/test_master tests/unit/test_master_copies tests/unit/test_master_outputs
plane_tests += tests/unit/test_master_ranks tests/unit/test_master_twice tests/unit/test_recover tests/unit/test_driven
plane_tests += tests/simulation/master_sim tests/simulation/worker_sim tests/simulation/plane_sim
.PHONY: list-consensus-tests list-plane-tests
list-consensus-tests:
	@echo $(consensus_tests)
list-plane-tests:
	@echo $(plane_tests)
EXTRA_DIST += scripts/coverage scripts/mutate tests/mutations
# What has threads, for the thread sanitizer; what a build without the optional libraries changes.
threaded_tests = tests/unit/test_background tests/unit/test_replog tests/unit/test_replog_raft tests/unit/test_crc32c
codec_tests = tests/unit/test_codec tests/unit/test_run tests/unit/test_part_writer tests/unit/test_plan tests/unit/test_reader

include tests/interface/Makefile.inc

# The house itself: the floors, the planted bugs, the installed library.
dist_check_SCRIPTS += tests/house/floors.sh
TESTS += tests/house/floors.sh
dist_check_SCRIPTS += tests/house/mutations.sh
TESTS += tests/house/mutations.sh
dist_check_SCRIPTS += tests/house/help.sh
TESTS += tests/house/help.sh
dist_check_SCRIPTS += tests/house/links.sh
TESTS += tests/house/links.sh
dist_check_SCRIPTS += tests/house/installed.sh
TESTS += tests/house/installed.sh
dist_check_SCRIPTS += tests/house/glibc.sh tests/house/distributions.sh
TESTS += tests/house/glibc.sh tests/house/distributions.sh
cluster_scripts += tests/cluster/baselines.sh
include tests/releases/Makefile.inc
EXTRA_DIST += tests/cluster/lib.sh tests/support/sanitizers.sh tests/support/mpi_leaks.supp
cluster_scripts += tests/cluster/examples.sh
cluster_scripts += tests/cluster/stream.sh tests/cluster/each.sh tests/cluster/pipes.sh
cluster_scripts += tests/cluster/bad_input.sh tests/cluster/failover.sh tests/cluster/hosts.sh tests/cluster/jobs.sh
cluster_scripts += tests/cluster/data_sets.sh tests/cluster/driver.sh tests/cluster/outputs.sh tests/cluster/poison.sh tests/cluster/stragglers.sh
cluster_scripts += tests/cluster/inputs.sh
cluster_scripts += tests/cluster/deaths.sh tests/cluster/edges.sh tests/cluster/failed.sh tests/cluster/gone.sh
cluster_scripts += tests/cluster/develop.sh tests/cluster/program.sh
cluster_scripts += tests/cluster/explain.sh tests/cluster/report.sh tests/cluster/watch.sh tests/cluster/metrics.sh
cluster_scripts += tests/cluster/crash.sh tests/cluster/given.sh tests/cluster/log_command.sh tests/cluster/relaunch.sh
cluster_scripts += tests/cluster/sbatch.sh
cluster_scripts += tests/cluster/mpis.sh tests/cluster/environment.sh
cluster_scripts += tests/cluster/recipes.sh tests/cluster/operations.sh tests/cluster/pages.sh
# The command once more, with MPICH, for mpis.sh: its own transport_mpi.c stands before that of the library.
if HAVE_MPICH
check_PROGRAMS += tests/cluster/trireme_mpich
tests_cluster_trireme_mpich_SOURCES = tool/main.c runtime/transport_mpi.c
tests_cluster_trireme_mpich_CPPFLAGS = $(AM_CPPFLAGS) $(MPICH_CFLAGS)
tests_cluster_trireme_mpich_LDFLAGS = $(kernel_host_ldflags) -Wl,--as-needed
tests_cluster_trireme_mpich_LDADD = $(MPICH_LIBS) libtrm.la
endif
check_PROGRAMS += tests/cluster/committed tests/cluster/hold_lock
tests_cluster_hold_lock_LDADD =
check_LTLIBRARIES += tests/support/crash_at.la
tests_support_crash_at_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/support/hostile_fs.la
tests_support_hostile_fs_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/support/finalize_seen.la
tests_support_finalize_seen_la_LDFLAGS = $(test_kernel_flags)
check_PROGRAMS += tests/cluster/read_log
tests_cluster_read_log_LDADD =
EXTRA_DIST += tests/support/hosts.sh tests/support/probe.sh tests/support/slurm.sh tests/support/steps.sh tests/support/recipes.py tests/support/watch.py tests/support/metrics.py tests/support/trace.py tests/support/browser.py
mostlyclean-local: # what slurm.sh has unpacked, and the pictures of report.sh
	rm -rf slurm-packages slurm-packages.log tests/cluster/report-pages
dist_check_SCRIPTS += $(cluster_scripts)
# `scripts/test --full` runs these with Open MPI 5, too (scripts/in-debian13).
cluster_tests = tests/cluster/chaos $(cluster_scripts)
