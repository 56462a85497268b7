# The unit tests of jobs/.
jobs_tests =
jobs_tests += tests/unit/jobs/test_number_text
jobs_tests += tests/unit/jobs/test_counters
jobs_tests += tests/unit/jobs/test_split_points
jobs_tests += tests/unit/jobs/test_table
jobs_tests += tests/unit/jobs/test_driven
jobs_tests += tests/unit/jobs/test_kernel_identity
jobs_tests += tests/unit/jobs/test_launched
jobs_tests += tests/unit/jobs/test_named_inputs
jobs_tests += tests/unit/jobs/test_params
jobs_tests += tests/unit/jobs/test_queue_files
jobs_tests += tests/unit/jobs/test_queue_upkeep
jobs_tests += tests/unit/jobs/test_queue_table
jobs_tests += tests/unit/jobs/test_queue_fields
jobs_tests += tests/unit/jobs/test_queue_patrol
jobs_tests += tests/unit/jobs/test_code_version
jobs_tests += tests/unit/jobs/test_command_names
jobs_tests += tests/unit/jobs/test_row
jobs_tests += tests/unit/jobs/test_shell_tokens
jobs_tests += tests/unit/jobs/test_input_faults
tests_unit_jobs_test_input_faults_LDFLAGS = $(one_failure_ldflags) -Wl,--wrap=pread,--wrap=trm_shared_open
jobs_tests += tests/unit/jobs/test_plan_splits
tests_unit_jobs_test_plan_splits_LDFLAGS = $(one_failure_ldflags)
jobs_tests += tests/unit/jobs/test_stage
jobs_tests += tests/unit/jobs/test_task_sizes
jobs_tests += tests/unit/jobs/test_update
jobs_tests += tests/unit/jobs/test_partition_set
jobs_tests += tests/unit/jobs/test_table_history
tests_unit_jobs_test_table_history_LDFLAGS = $(nth_call_ldflags)
jobs_tests += tests/unit/jobs/test_wire
jobs_tests += tests/unit/jobs/test_total
jobs_tests += tests/unit/jobs/test_plan
jobs_tests += tests/unit/jobs/test_stage_set
jobs_tests += tests/unit/jobs/test_values
jobs_tests += tests/unit/jobs/test_metadata

unit_tests += $(jobs_tests)
check-jobs:
	@$(MAKE) check-one T='$(jobs_tests)'
.PHONY: check-jobs
unit_tests += tests/unit/jobs/test_job_rules
unit_tests += tests/unit/jobs/test_warnings
