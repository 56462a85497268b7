unit_tests += tests/simulation/paxos_explore
unit_tests += tests/simulation/paxos_random
unit_tests += tests/simulation/wal_crash

# Scenarios: scripts in tests/scenarios, played by one program.
check_PROGRAMS += tests/simulation/scenario_run
all_tests += tests/simulation/scenario_run
EXTRA_DIST += tests/scenarios
unit_tests += tests/simulation/master_sim
tests_simulation_master_sim_SOURCES = tests/simulation/master_world.h tests/simulation/master_check.c
tests_simulation_master_sim_SOURCES += tests/simulation/master_launch.c tests/simulation/master_sim.c
tests_simulation_master_sim_SOURCES += tests/simulation/master_costly.c tests/simulation/master_costly.h
tests_simulation_master_sim_SOURCES += tests/simulation/master_properties.c

# The same with real workers, whose pools are simulated.
unit_tests += tests/simulation/worker_sim
tests_simulation_worker_sim_SOURCES = $(tests_simulation_master_sim_SOURCES)
tests_simulation_worker_sim_SOURCES += tests/simulation/worker_pool.c tests/simulation/worker_pool.h
tests_simulation_worker_sim_SOURCES += tests/simulation/worker_rank.c
tests_simulation_worker_sim_CPPFLAGS = $(AM_CPPFLAGS) -DREAL_WORKERS
tests_simulation_worker_sim_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=trm_shared_stat,--wrap=trm_shared_stat_unrecorded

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
tests_simulation_plane_sim_SOURCES += tests/simulation/plane_process.c tests/simulation/plane_second.c tests/simulation/plane_tail.c
tests_simulation_plane_sim_SOURCES += tests/simulation/plane_sim.c
tests_simulation_plane_sim_SOURCES += tests/simulation/plane_world.c

# Several allocations on one queue (QUEUE_HISTORIES, SIM_PROCESSES).
unit_tests += tests/simulation/queue_sim
tests_simulation_queue_sim_SOURCES = tests/simulation/queue_world.h tests/simulation/violation.h
tests_simulation_queue_sim_SOURCES += tests/simulation/queue_check.c tests/simulation/queue_launch.c tests/simulation/queue_leases.c
tests_simulation_queue_sim_SOURCES += tests/simulation/queue_process.c tests/simulation/queue_rank.c
tests_simulation_queue_sim_SOURCES += tests/simulation/queue_sim.c tests/simulation/queue_upkeep.c tests/simulation/queue_users.c
tests_simulation_queue_sim_LDFLAGS = $(AM_LDFLAGS) -Wl,--wrap=trm_clock_entropy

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

# The election of a farm's output writer (FARM_HISTORIES, SIM_PROCESSES).
unit_tests += tests/simulation/farm/farm_sim
tests_simulation_farm_farm_sim_SOURCES = tests/simulation/farm/farm_world.h
tests_simulation_farm_farm_sim_SOURCES += tests/simulation/farm/farm_check.c tests/simulation/farm/farm_hosts.c
tests_simulation_farm_farm_sim_SOURCES += tests/simulation/farm/farm_launches.c tests/simulation/farm/farm_sim.c
tests_simulation_farm_farm_sim_LDFLAGS = $(AM_LDFLAGS) $(farm_stand_ins)
farm_stand_ins = -Wl,--wrap=trm_replace_is_switching
farm_stand_ins += -Wl,--wrap=trm_fs_posix,--wrap=trm_fs_retrying,--wrap=trm_clock_entropy,--wrap=trm_clock_now_ns
farm_stand_ins += -Wl,--wrap=trm_clock_wall_ms,--wrap=trm_deadline_of_batch_job,--wrap=poll,--wrap=trm_stop_is_pending
farm_stand_ins += -Wl,--wrap=getpid,--wrap=trm_machine_identity,--wrap=trm_machine_pidfd,--wrap=kill
farm_stand_ins += -Wl,--wrap=trm_queue_member_launch,--wrap=access,--wrap=trm_state_in_use,--wrap=trm_state_dir_hold
farm_stand_ins += -Wl,--wrap=trm_saved_identity_load,--wrap=trm_each_read_counts,--wrap=trm_farm_repair_check
farm_stand_ins += -Wl,--wrap=trm_farm_repair_prepare,--wrap=trm_farm_watch_begin,--wrap=trm_farm_watch_end
