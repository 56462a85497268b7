# The unit tests of workers/.
workers_tests =
workers_tests += tests/unit/workers/test_recorder
workers_tests += tests/unit/workers/test_recover
workers_tests += tests/unit/workers/test_compress_policy
workers_tests += tests/unit/workers/test_copies
workers_tests += tests/unit/workers/test_datapath
workers_tests += tests/unit/workers/test_fetch
workers_tests += tests/unit/workers/test_folds
workers_tests += tests/unit/workers/test_pair_buffer
workers_tests += tests/unit/workers/test_kernel
tests_unit_workers_test_kernel_LDFLAGS = $(kernel_host_ldflags) -Wl,--wrap=trm_declared_begin
workers_tests += tests/unit/workers/test_loaded_object
workers_tests += tests/unit/workers/test_key_order
workers_tests += tests/unit/workers/test_program
workers_tests += tests/unit/workers/test_pool
workers_tests += tests/unit/workers/test_pool_life
workers_tests += tests/unit/workers/test_activity
tests_unit_workers_test_activity_LDFLAGS = $(kernel_host_ldflags)
workers_tests += tests/unit/workers/test_pool_wire
workers_tests += tests/unit/workers/test_pooled_fs
workers_tests += tests/unit/workers/test_replay
workers_tests += tests/unit/workers/test_bins
workers_tests += tests/unit/workers/test_run
workers_tests += tests/unit/workers/test_run_columns
workers_tests += tests/unit/workers/test_task_state
tests_unit_workers_test_task_state_LDFLAGS = $(one_failure_ldflags)
workers_tests += tests/unit/workers/test_saved_run
tests_unit_workers_test_saved_run_LDFLAGS = $(one_failure_ldflags)
workers_tests += tests/unit/workers/test_scratch
workers_tests += tests/unit/workers/test_shared_plan
workers_tests += tests/unit/workers/test_host_file
workers_tests += tests/unit/workers/test_shuffle
workers_tests += tests/unit/workers/test_packing
workers_tests += tests/unit/workers/test_skipped
tests_unit_workers_test_skipped_LDFLAGS = $(kernel_host_ldflags)
tests_unit_workers_test_skipped_LDADD = $(LDADD) $(ZLIB_LIBS)
workers_tests += tests/unit/workers/test_sort
workers_tests += tests/unit/workers/test_task
workers_tests += tests/unit/workers/test_sample
workers_tests += tests/unit/workers/test_scan
tests_unit_workers_test_scan_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=pread
tests_unit_workers_test_scan_LDADD = $(LDADD) $(ZLIB_LIBS)
workers_tests += tests/unit/workers/test_task_failures
workers_tests += tests/unit/workers/test_task_api
workers_tests += tests/unit/workers/test_driver
workers_tests += tests/unit/workers/test_task_faults
tests_unit_workers_test_task_faults_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=strdup,--wrap=free
workers_tests += tests/unit/workers/test_reader_faults
tests_unit_workers_test_reader_faults_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=pread,--wrap=trm_shared_open
workers_tests += tests/unit/workers/test_unacked
workers_tests += tests/unit/workers/test_worker
workers_tests += tests/unit/workers/test_worker_orders
tests_unit_workers_test_worker_orders_LDFLAGS = $(hand_worker_ldflags)
workers_tests += tests/unit/workers/test_worker_repeats
tests_unit_workers_test_worker_repeats_LDFLAGS = $(hand_worker_ldflags)
workers_tests += tests/unit/workers/test_worker_data
tests_unit_workers_test_worker_data_LDFLAGS = $(hand_worker_ldflags) -Wl,--wrap=geteuid
workers_tests += tests/unit/workers/test_executor
tests_unit_workers_test_executor_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=fork,--wrap=socketpair,--wrap=eventfd,--wrap=calloc
tests_unit_workers_test_executor_LDFLAGS += -Wl,--wrap=trm_clock_wall_ms,--wrap=trm_clock_cpu_ns,--wrap=trm_clock_queued_ns
tests_unit_workers_test_executor_LDFLAGS += -Wl,--wrap=trm_timed_fs_times,--wrap=trm_topology_cores,--wrap=trm_topology_limit
tests_unit_workers_test_executor_LDFLAGS += -Wl,--wrap=trm_machine_quota,--wrap=trm_machine_memory_bytes,--wrap=trm_fs_posix_is_memory,--wrap=send,--wrap=trm_clock_now_ns
workers_tests += tests/unit/workers/test_executor_parts
tests_unit_workers_test_executor_parts_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=munmap,--wrap=getpagesize,--wrap=syscall
tests_unit_workers_test_executor_parts_LDFLAGS += -Wl,--wrap=trm_kernel_open_kept,--wrap=trm_plan_load,--wrap=trm_task_run
workers_tests += tests/unit/workers/test_part_writer
workers_tests += tests/unit/workers/test_reader
workers_tests += tests/unit/workers/test_reduce_inputs
workers_tests += tests/unit/workers/test_shared_lists
workers_tests += tests/unit/workers/test_side
workers_tests += tests/unit/workers/test_collector
tests_unit_workers_test_collector_LDFLAGS = $(nth_call_ldflags)
workers_tests += tests/unit/workers/test_merge
tests_unit_workers_test_merge_LDFLAGS = $(nth_call_ldflags)
workers_tests += tests/unit/workers/test_run_format
tests_unit_workers_test_run_format_LDFLAGS = $(nth_call_ldflags)
tests_unit_workers_test_reduce_inputs_LDFLAGS = $(nth_call_ldflags)
workers_tests += tests/unit/workers/test_typed_values
workers_tests += tests/unit/workers/test_gzip_pieces
tests_unit_workers_test_gzip_pieces_LDADD = $(LDADD) $(ZLIB_LIBS)

unit_tests += $(workers_tests)
check-workers:
	@$(MAKE) check-one T='$(workers_tests)'
.PHONY: check-workers
