# The unit tests of rank/.
rank_tests =
rank_tests += tests/unit/rank/test_registry
rank_tests += tests/unit/rank/test_leader
tests_unit_rank_test_leader_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=calloc
rank_tests += tests/unit/rank/test_rank
tests_unit_rank_test_rank_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=trm_clock_now_ns,--wrap=ppoll,--wrap=__ppoll_chk
rank_tests += tests/unit/rank/test_roll_call
rank_tests += tests/unit/rank/test_control
rank_tests += tests/unit/rank/test_neighbours
rank_tests += tests/unit/rank/test_drain
rank_tests += tests/unit/rank/test_leaderless
rank_tests += tests/unit/rank/test_node
rank_tests += tests/unit/rank/test_coordinator
rank_tests += tests/unit/rank/test_progress

unit_tests += $(rank_tests)
check-rank:
	@$(MAKE) check-one T='$(rank_tests)'
.PHONY: check-rank
