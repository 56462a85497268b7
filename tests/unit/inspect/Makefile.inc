# The unit tests of inspect/.
inspect_tests =
inspect_tests += tests/unit/inspect/test_findings
inspect_tests += tests/unit/inspect/test_report
inspect_tests += tests/unit/inspect/test_command_bars
inspect_tests += tests/unit/inspect/test_job_status

unit_tests += $(inspect_tests)
check-inspect:
	@$(MAKE) check-one T='$(inspect_tests)'
.PHONY: check-inspect
