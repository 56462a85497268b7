# The unit tests of launcher/.
launcher_tests =
launcher_tests += tests/unit/launcher/test_hosts
launcher_tests += tests/unit/launcher/test_launch
tests_unit_launcher_test_launch_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=trm_mpirun_init,--wrap=trm_mpirun_start,--wrap=trm_mpirun_end_guard
tests_unit_launcher_test_launch_LDFLAGS += -Wl,--wrap=trm_mpirun_remove_files,--wrap=trm_hosts_ask,--wrap=trm_terminal_look
tests_unit_launcher_test_launch_LDFLAGS += -Wl,--wrap=trm_clock_now_ns,--wrap=poll,--wrap=__poll_chk
tests_unit_launcher_test_launch_LDFLAGS += -Wl,--wrap=kill,--wrap=waitid,--wrap=waitpid,--wrap=trm_record_read
launcher_tests += tests/unit/launcher/test_launch_hosts
tests_unit_launcher_test_launch_hosts_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=trm_machine_quota
launcher_tests += tests/unit/launcher/test_ranks_per_host
launcher_tests += tests/unit/launcher/test_mpirun
tests_unit_launcher_test_mpirun_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=trm_transport_mpi_version,--wrap=trm_transport_mpi_has_ulfm
tests_unit_launcher_test_mpirun_LDFLAGS += -Wl,--wrap=trm_ask,--wrap=dladdr,--wrap=dlsym,--wrap=execv,--wrap=fork
launcher_tests += tests/unit/launcher/test_pipes
tests_unit_launcher_test_pipes_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=fork,--wrap=poll
launcher_tests += tests/unit/launcher/test_deadline
launcher_tests += tests/unit/launcher/test_outlet
launcher_tests += tests/unit/launcher/test_relay
launcher_tests += tests/unit/launcher/test_wake_ranks
tests_unit_launcher_test_wake_ranks_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=kill

unit_tests += $(launcher_tests)
check-launcher:
	@$(MAKE) check-one T='$(launcher_tests)'
.PHONY: check-launcher
