# The unit tests of scheduler/.
scheduler_tests =
scheduler_tests += tests/unit/scheduler/test_broker tests/unit/scheduler/test_dealer
scheduler_tests += tests/unit/scheduler/test_queue_placement
scheduler_tests += tests/unit/scheduler/test_events
scheduler_tests += tests/unit/scheduler/test_epochs
scheduler_tests += tests/unit/scheduler/test_state_dir
tests_unit_scheduler_test_state_dir_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=poll
scheduler_tests += tests/unit/scheduler/test_state_clear
scheduler_tests += tests/unit/scheduler/test_lock_holder
tests_unit_scheduler_test_lock_holder_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=poll,--wrap=__poll_chk
tests_unit_scheduler_test_lock_holder_LDFLAGS += -Wl,--wrap=trm_machine_boot_id,--wrap=trm_clock_wall_ms
scheduler_tests += tests/unit/scheduler/test_state_faults
tests_unit_scheduler_test_state_faults_LDFLAGS = $(one_failure_ldflags)
scheduler_tests += tests/unit/scheduler/test_epochs_faults
tests_unit_scheduler_test_epochs_faults_LDFLAGS = $(one_failure_ldflags)
scheduler_tests += tests/unit/scheduler/test_publish
tests_unit_scheduler_test_publish_LDFLAGS = $(one_failure_ldflags)
scheduler_tests += tests/unit/scheduler/test_status_file
tests_unit_scheduler_test_status_file_LDFLAGS = $(one_failure_ldflags)
scheduler_tests += tests/unit/scheduler/test_submission
scheduler_tests += tests/unit/scheduler/test_master
scheduler_tests += tests/unit/scheduler/test_master_bad_hosts
scheduler_tests += tests/unit/scheduler/test_master_retries
scheduler_tests += tests/unit/scheduler/test_master_copies
scheduler_tests += tests/unit/scheduler/test_master_deadline
scheduler_tests += tests/unit/scheduler/test_master_failures
scheduler_tests += tests/unit/scheduler/test_master_ranks
scheduler_tests += tests/unit/scheduler/test_master_twice
scheduler_tests += tests/unit/scheduler/test_master_outputs
scheduler_tests += tests/unit/scheduler/test_master_health
scheduler_tests += tests/unit/scheduler/test_master_life
scheduler_tests += tests/unit/scheduler/test_master_orders
scheduler_tests += tests/unit/scheduler/test_master_reports
scheduler_tests += tests/unit/scheduler/test_master_runs
scheduler_tests += tests/unit/scheduler/test_master_checkpoints
scheduler_tests += tests/unit/scheduler/test_master_silence
scheduler_tests += tests/unit/scheduler/test_team_order
scheduler_tests += tests/unit/scheduler/test_state_sweeper
scheduler_tests += tests/unit/scheduler/test_master_memory
tests_unit_scheduler_test_master_memory_LDFLAGS = $(nth_call_ldflags)

unit_tests += $(scheduler_tests)
check-scheduler:
	@$(MAKE) check-one T='$(scheduler_tests)'
.PHONY: check-scheduler
