# The unit tests of runtime/.
runtime_tests =
runtime_tests += tests/unit/runtime/test_allocation
runtime_tests += tests/unit/runtime/test_background
runtime_tests += tests/unit/runtime/test_bytes
runtime_tests += tests/unit/runtime/test_int_map
runtime_tests += tests/unit/runtime/test_child
runtime_tests += tests/unit/runtime/test_codec
runtime_tests += tests/unit/runtime/test_pmix_socket
runtime_tests += tests/unit/runtime/test_decimal
runtime_tests += tests/unit/runtime/test_crc32c tests/unit/runtime/test_siphash
runtime_tests += tests/unit/runtime/test_fs
runtime_tests += tests/unit/runtime/test_fs_mem
runtime_tests += tests/unit/runtime/test_json
runtime_tests += tests/unit/runtime/test_json_reader
runtime_tests += tests/unit/runtime/test_file_calls
tests_unit_runtime_test_file_calls_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=trm_clock_now_ns,--wrap=unlinkat
runtime_tests += tests/unit/runtime/test_leak_check
runtime_tests += tests/unit/runtime/test_linear
runtime_tests += tests/unit/runtime/test_mpi_version
runtime_tests += tests/unit/runtime/test_parallel
runtime_tests += tests/unit/runtime/test_sim
runtime_tests += tests/unit/runtime/test_environment
runtime_tests += tests/unit/runtime/test_topology
tests_unit_runtime_test_topology_LDADD = $(LDADD) $(HWLOC_LIBS)
tests_unit_runtime_test_topology_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=hwloc_get_cpubind,--wrap=hwloc_set_cpubind \
	-Wl,--wrap=hwloc_get_proc_cpubind,--wrap=hwloc_set_membind
runtime_tests += tests/unit/runtime/test_replog
runtime_tests += tests/unit/runtime/test_replog_raft
tests_unit_runtime_test_replog_raft_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=malloc
runtime_tests += tests/unit/runtime/test_replog_faults
tests_unit_runtime_test_replog_faults_LDFLAGS = $(nth_call_ldflags)
runtime_tests += tests/unit/runtime/test_threads
tests_unit_runtime_test_threads_LDFLAGS = $(nth_call_ldflags) -Wl,--wrap=pthread_create,--wrap=eventfd \
	-Wl,--wrap=pthread_cond_wait,--wrap=pthread_cond_timedwait
runtime_tests += tests/unit/runtime/test_transport_mpi
tests_unit_runtime_test_transport_mpi_LDFLAGS = $(nth_call_ldflags) -Wl,--wrap=trm_clock_now_ns
tests_unit_runtime_test_transport_mpi_LDFLAGS += -Wl,--wrap=trm_leak_check_pause,--wrap=trm_leak_check_resume
tests_unit_runtime_test_transport_mpi_CPPFLAGS = $(AM_CPPFLAGS) $(MPI_CFLAGS)
tests_unit_runtime_test_transport_mpi_LDADD = $(LDADD) $(MPI_LIBS)
tests_unit_runtime_test_bytes_LDFLAGS = $(nth_call_ldflags)
runtime_tests += tests/unit/runtime/test_call_watchdog
runtime_tests += tests/unit/runtime/test_network_choice
tests_unit_runtime_test_network_choice_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=trm_transport_mpi_parameter_files
tests_unit_runtime_test_network_choice_LDFLAGS += -Wl,--wrap=trm_transport_mpi_version,--wrap=dlsym,--wrap=glob
runtime_tests += tests/unit/runtime/test_pmix_deaths
tests_unit_runtime_test_pmix_deaths_CPPFLAGS = $(AM_CPPFLAGS) $(PMIX_CFLAGS)
tests_unit_runtime_test_pmix_deaths_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=dlsym
runtime_tests += tests/unit/runtime/test_process_manager
tests_unit_runtime_test_process_manager_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=dlsym,--wrap=trm_child_end
runtime_tests += tests/unit/runtime/test_diag
runtime_tests += tests/unit/runtime/test_fs_calls
tests_unit_runtime_test_fs_calls_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=pread,--wrap=pwrite,--wrap=read,--wrap=write \
	-Wl,--wrap=open,--wrap=openat,--wrap=fstat,--wrap=ftruncate,--wrap=fallocate,--wrap=fcntl,--wrap=flock \
	-Wl,--wrap=renameat,--wrap=link,--wrap=unlink,--wrap=unlinkat,--wrap=mkdir,--wrap=mkdirat,--wrap=fsync,--wrap=fdatasync \
	-Wl,--wrap=sync_file_range,--wrap=fdopendir,--wrap=lstat,--wrap=statvfs,--wrap=statfs,--wrap=geteuid,--wrap=trm_clock_now_ns
runtime_tests += tests/unit/runtime/test_wal
runtime_tests += tests/unit/runtime/test_wal_damage
runtime_tests += tests/unit/runtime/test_wal_states
runtime_tests += tests/unit/runtime/test_paxos
runtime_tests += tests/unit/runtime/test_raft
tests_unit_runtime_test_raft_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc
runtime_tests += tests/unit/runtime/test_raft_log
runtime_tests += tests/unit/runtime/test_sparse_array
runtime_tests += tests/unit/runtime/test_disk_lag
runtime_tests += tests/unit/runtime/test_sync_batch
runtime_tests += tests/unit/runtime/test_raft_message

unit_tests += $(runtime_tests)
check-runtime:
	@$(MAKE) check-one T='$(runtime_tests)'
.PHONY: check-runtime
