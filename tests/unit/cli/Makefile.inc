# The unit tests of cli/.
cli_tests =
cli_tests += tests/unit/cli/test_gen
cli_tests += tests/unit/cli/test_shell_features
cli_tests += tests/unit/cli/test_run_command
tests_unit_cli_test_run_command_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=trm_launch,--wrap=trm_rank_run,--wrap=poll,--wrap=trm_under_mpirun_launch
tests_unit_cli_test_run_command_LDFLAGS += -Wl,--wrap=trm_metrics_begin,--wrap=trm_metrics_end,--wrap=trm_kernel_open
cli_tests += tests/unit/cli/test_options
cli_tests += tests/unit/cli/test_option_rows
cli_tests += tests/unit/cli/test_farm_election
cli_tests += tests/unit/cli/test_campaign_election

unit_tests += $(cli_tests)
check-cli:
	@$(MAKE) check-one T='$(cli_tests)'
.PHONY: check-cli
