# tests/: each folder lists its own. Here is what several of them share.
one_failure_ldflags = $(AM_LDFLAGS) -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=strdup,--wrap=free
hand_worker_ldflags = $(AM_LDFLAGS) -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=strdup,--wrap=free
hand_worker_ldflags += -Wl,--wrap=trm_scratch_is_tight,--wrap=trm_scratch_abandon

# Kernels, good and bad, for the tests to load: test_kernel_flags make them shared objects.
test_kernel_flags = $(AM_LDFLAGS) -module -avoid-version -rpath /nowhere
nth_call_ldflags = $(AM_LDFLAGS) -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=strdup,--wrap=free

# What loads kernels that call the library: they shall find the one that is linked in here, and what they call of it
# shall be there, though nothing else calls it.
kernel_host_ldflags = $(AM_LDFLAGS) -export-dynamic -Wl,-u,trm_emit,-u,trm_next,-u,trm_field_f64,-u,trm_emit_record,-u,trm_task_partitions,-u,trm_warning
kernel_host_ldflags += -Wl,-u,trm_put,-u,trm_private_pack
kernel_host_ldflags += -Wl,-u,trm_batch_join,-u,trm_column_numbers,-u,trm_vector,-u,trm_batch_matrix
kernel_host_ldflags += -Wl,-u,trm_private_array_of,-u,trm_private_array_streamer
kernel_host_ldflags += -Wl,-u,trm_private_defer_rows,-u,trm_private_pair_keys,-u,trm_private_periods
kernel_host_ldflags += -Wl,-u,trm_take_lines,-u,trm_visit,-u,trm_private_has_rule,-u,trm_private_host_map

include tests/support/Makefile.inc
include tests/kernels/Makefile.inc
include tests/unit/cli/Makefile.inc
include tests/unit/formats/Makefile.inc
include tests/unit/inspect/Makefile.inc
include tests/unit/jobs/Makefile.inc
include tests/unit/kernels/Makefile.inc
include tests/unit/launcher/Makefile.inc
include tests/unit/rank/Makefile.inc
include tests/unit/runtime/Makefile.inc
include tests/unit/scheduler/Makefile.inc
include tests/unit/workers/Makefile.inc
include tests/simulation/Makefile.inc
include tests/fuzz/Makefile.inc
include tests/cluster/Makefile.inc
include tests/cases/Makefile.inc
include tests/machines/Makefile.inc
include tests/libraries/Makefile.inc
include tests/python/Makefile.inc
include tests/differential/Makefile.inc
include tests/house/Makefile.inc
include tests/bench/Makefile.inc
include tests/interface/Makefile.inc
include tests/releases/Makefile.inc

if HAVE_CMOCKA
check_PROGRAMS += $(unit_tests)
all_tests += $(unit_tests)
quick_tests += $(unit_tests)
endif
LDADD = libtrm_support.la libtrm.la $(JANSSON_LIBS) $(CMOCKA_LIBS)
if HAVE_CMOCKA
# Named as an object, because nothing refers to it.
EXTRA_libtrm_support_la_SOURCES = tests/support/case_filter.c
LDADD += tests/support/case_filter.lo
endif

# The tests of the consensus core and of the log: scripts/mutate expects each planted bug to be caught by one of them.
consensus_tests = tests/unit/runtime/test_wal tests/unit/runtime/test_wal_damage tests/unit/runtime/test_wal_states
consensus_tests += tests/unit/runtime/test_paxos tests/unit/runtime/test_raft tests/unit/runtime/test_raft_log tests/unit/runtime/test_raft_message
consensus_tests += tests/unit/runtime/test_replog tests/unit/runtime/test_replog_raft tests/simulation/wal_crash
consensus_tests += tests/simulation/paxos_explore tests/simulation/paxos_random
consensus_tests += tests/simulation/scenario_run tests/simulation/raft_sim

# … and those of the job table, launches and the master for the bugs that are called plane-….
plane_tests = tests/unit/jobs/test_table tests/unit/scheduler/test_state_dir tests/unit/scheduler/test_state_clear tests/unit/scheduler/test_epochs
plane_tests += tests/unit/scheduler/test_master tests/unit/scheduler/test_master_copies tests/unit/scheduler/test_master_outputs
plane_tests += tests/unit/scheduler/test_master_ranks tests/unit/scheduler/test_master_twice tests/unit/workers/test_recover tests/unit/jobs/test_driven
plane_tests += tests/unit/scheduler/test_master_checkpoints tests/unit/scheduler/test_master_silence tests/unit/scheduler/test_master_bad_hosts
plane_tests += tests/unit/scheduler/test_master_retries
plane_tests += tests/unit/runtime/test_disk_lag tests/unit/runtime/test_sync_batch tests/unit/scheduler/test_state_sweeper
plane_tests += tests/simulation/master_sim tests/simulation/worker_sim tests/simulation/plane_sim

# … and those of the queue for queue-….
queue_tests = tests/unit/jobs/test_queue_files tests/unit/jobs/test_queue_table tests/unit/runtime/test_int_map
queue_tests += tests/unit/jobs/test_queue_patrol tests/unit/scheduler/test_queue_placement
queue_tests += tests/unit/jobs/test_queue_upkeep
queue_tests += tests/unit/scheduler/test_broker tests/unit/scheduler/test_dealer tests/simulation/queue_sim
queue_tests += tests/simulation/farm/farm_sim
.PHONY: list-consensus-tests list-plane-tests list-queue-tests
list-queue-tests:
	@echo $(queue_tests)
list-consensus-tests:
	@echo $(consensus_tests)
list-plane-tests:
	@echo $(plane_tests)
.PHONY: coverage
coverage:
	$(srcdir)/scripts/coverage
EXTRA_DIST += scripts/coverage scripts/mutate tests/mutations

# What has threads, for the thread sanitizer; what a build without the optional libraries changes.
threaded_tests = tests/unit/runtime/test_background tests/unit/runtime/test_replog tests/unit/runtime/test_replog_raft tests/unit/runtime/test_crc32c
threaded_tests += tests/unit/runtime/test_parallel tests/unit/runtime/test_threads
# The dealer shares its exchanges with a file thread, which its unit test replaces.
threaded_tests += tests/cases/queue/serving.sh
codec_tests = tests/unit/workers/test_gzip_pieces tests/unit/runtime/test_codec tests/unit/workers/test_run tests/unit/workers/test_part_writer tests/unit/jobs/test_plan tests/unit/workers/test_reader
dist_check_SCRIPTS += $(cluster_scripts)

# `scripts/test --full` runs these with Open MPI 5, too (scripts/in-debian13).
cluster_tests = tests/cluster/chaos.sh $(cluster_scripts)
