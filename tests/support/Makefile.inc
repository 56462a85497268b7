EXTRA_DIST += tests/support/command_case.h
EXTRA_DIST += tests/support/one_failure.h
EXTRA_DIST += tests/support/small_program.h tests/support/open_descriptors.h
EXTRA_DIST += tests/support/timed_master.h
EXTRA_DIST += tests/support/hand_worker.h
EXTRA_DIST += tests/support/temp_tree.h tests/support/task_tree.h tests/support/hand_master.h
EXTRA_DIST += tests/support/broken_listing.h
EXTRA_DIST += tests/support/pool_under_test.h tests/support/datapath_case.h
EXTRA_DIST += tests/support/plain_rows.h tests/support/task_case.h tests/support/task_model.h
EXTRA_DIST += tests/support/fake_dlsym.h tests/support/nth_call.h tests/support/own_dir.h tests/support/sort_case.h
EXTRA_DIST += tests/support/wal_files.h

# Tests see the inside: they link the whole of it, not the installed library.
# What tests share is in libtrm_support.
check_LTLIBRARIES += libtrm_support.la
libtrm_support_la_SOURCES =
libtrm_support_la_SOURCES += tests/support/fs_mem.c tests/support/fs_mem.h tests/support/fs_mem_internal.h
libtrm_support_la_SOURCES += tests/support/fs_mem_crash.c tests/support/fs_mem_store.c
libtrm_support_la_SOURCES += tests/support/fs_view.c tests/support/fs_view.h
libtrm_support_la_SOURCES += tests/support/fs_client.c tests/support/fs_client.h
libtrm_support_la_SOURCES += tests/support/dealer_rig.c tests/support/dealer_rig.h
libtrm_support_la_SOURCES += tests/support/fibers.c tests/support/fibers.h tests/support/file_fiber.h
libtrm_support_la_SOURCES += tests/support/histories.c tests/support/histories.h tests/support/rounds.h
libtrm_support_la_SOURCES += tests/support/replog_mem.c tests/support/replog_mem.h
libtrm_support_la_SOURCES += tests/support/sim_copies.c tests/support/sim_transfers.c tests/support/sim_runs.c tests/support/sim_runs.h
libtrm_support_la_SOURCES += tests/support/sim_driver.c tests/support/sim_driver.h
libtrm_support_la_SOURCES += tests/support/sim_tasks.c tests/support/sim_tasks.h
libtrm_support_la_SOURCES += tests/support/sim_worker.c tests/support/sim_worker.h tests/support/sim_worker_self.h
libtrm_support_la_SOURCES += tests/support/transport_mem.c tests/support/transport_mem.h
libtrm_support_la_SOURCES += tests/support/sim_net.c tests/support/sim_net.h tests/support/sim_queue.c tests/support/sim_queue.h
libtrm_support_la_SOURCES += tests/support/pool_wait.h tests/support/draw.h tests/support/one_job.h
libtrm_support_la_SOURCES += tests/support/pack.c tests/support/pack.h
libtrm_support_la_LIBADD = $(ZLIB_LIBS) $(format_libs)
libtrm_support_la_SOURCES += tests/support/linear.c tests/support/linear.h
libtrm_support_la_SOURCES += tests/support/paxos_codec.c tests/support/paxos_codec.h
libtrm_support_la_SOURCES += tests/support/scanned.h
libtrm_support_la_SOURCES += tests/support/whole_job.c tests/support/whole_job.h
libtrm_support_la_SOURCES += tests/simulation/scenario.h tests/simulation/scenario_expect.c
libtrm_support_la_SOURCES += tests/simulation/scenario_log.c tests/simulation/scenario_network.c
libtrm_support_la_SOURCES += tests/simulation/scenario_words.c
libtrm_support_la_SOURCES += tests/simulation/scenario_world.c
if !FUZZ
libtrm_support_la_SOURCES += tests/fuzz/fuzz_main.c
endif
check_LTLIBRARIES += tests/support/crash_at.la
tests_support_crash_at_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/support/hostile_fs.la
tests_support_hostile_fs_la_SOURCES = tests/support/hostile_fs.c tests/support/hostile_cache.c tests/support/hostile_cache.h
tests_support_hostile_fs_la_LDFLAGS = $(test_kernel_flags)
check_LTLIBRARIES += tests/support/finalize_seen.la
tests_support_finalize_seen_la_LDFLAGS = $(test_kernel_flags)
EXTRA_DIST += tests/support/hosts.sh tests/support/probe.sh tests/support/slurm.sh tests/support/steps.sh tests/support/recipes.py tests/support/watch.py tests/support/metrics.py tests/support/trace.py tests/support/browser.py
EXTRA_DIST += tests/support/shown_output.py
EXTRA_DIST += tests/support/case_texts.py tests/support/date_back.py tests/support/sample_cases.py tests/expected-skips.txt
EXTRA_DIST += tests/support/crc32c.py tests/support/set_took.py
