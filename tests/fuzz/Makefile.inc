# Fuzz targets: with --enable-fuzz (clang) they are fuzzers; else the test suite runs
# them over drawn inputs (fuzz_main.c). A target is tests/fuzz/fuzz_NAME.c and two lines.
fuzz_targets =
fuzz_targets += tests/fuzz/fuzz_allocation
tests_fuzz_fuzz_allocation_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_codec
tests_fuzz_fuzz_codec_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_environment
tests_fuzz_fuzz_environment_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_farm
tests_fuzz_fuzz_farm_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_fields
tests_fuzz_fuzz_fields_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_run
tests_fuzz_fuzz_run_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_pool
tests_fuzz_fuzz_pool_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_identity
tests_fuzz_fuzz_identity_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_grep_filter
tests_fuzz_fuzz_grep_filter_SOURCES = tests/fuzz/fuzz_grep_filter.c kernels/grep_filter.c
tests_fuzz_fuzz_grep_filter_CFLAGS = $(AM_CFLAGS)
tests_fuzz_fuzz_grep_filter_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_json
tests_fuzz_fuzz_json_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_paxos
tests_fuzz_fuzz_paxos_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_raft
tests_fuzz_fuzz_raft_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_scenario
tests_fuzz_fuzz_scenario_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_reduce_inputs
tests_fuzz_fuzz_reduce_inputs_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_snapshot
tests_fuzz_fuzz_snapshot_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_wal
tests_fuzz_fuzz_wal_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_plan
tests_fuzz_fuzz_plan_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_reader
tests_fuzz_fuzz_reader_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_table
tests_fuzz_fuzz_table_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_typed
tests_fuzz_fuzz_typed_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_wire
tests_fuzz_fuzz_wire_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_kernel_note
tests_fuzz_fuzz_kernel_note_LDFLAGS = $(fuzz_ldflags)
fuzz_targets += tests/fuzz/fuzz_command_names
tests_fuzz_fuzz_command_names_LDFLAGS = $(fuzz_ldflags)
EXTRA_DIST += tests/fuzz/fuzz_main.c tests/fuzz/corpus
if FUZZ
fuzz_ldflags = $(AM_LDFLAGS) -fsanitize=fuzzer
noinst_PROGRAMS += $(fuzz_targets)
else
fuzz_ldflags = $(AM_LDFLAGS)
check_PROGRAMS += $(fuzz_targets)
all_tests += $(fuzz_targets)
quick_tests += $(fuzz_targets)
endif
