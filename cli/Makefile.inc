# cli/: the command. All but main.c and load_hook.c is in the library, for programs that are jobs.
bin_PROGRAMS += trireme
trireme_SOURCES = cli/main.c cli/load_hook.c
# The program finds the library from its own place: in the build directory, and in an installed tree that was
# moved. If it named libtrireme.la, libtool would write the absolute path of the library into it.
trireme_LDADD = .libs/libtrireme.so
trireme_DEPENDENCIES = libtrireme.la
trireme_LDFLAGS = $(AM_LDFLAGS) -Wl,--allow-shlib-undefined
trireme_LDFLAGS += -Wl,-rpath,'$$ORIGIN/.libs' -Wl,-rpath,'$$ORIGIN/'`$(relative)='$(bindir)' '$(libdir)'`
libtrireme_la_SOURCES += cli/program.c

libtrm_la_SOURCES += cli/commands.c cli/commands.h

libtrm_la_SOURCES += cli/args/arguments.c cli/args/arguments.h
libtrm_la_SOURCES += cli/args/borrowed_options.c cli/args/borrowed_options.h
libtrm_la_SOURCES += cli/args/declared_help.c cli/args/declared_help.h
libtrm_la_SOURCES += cli/args/farm_options.c cli/args/farm_options.h
libtrm_la_SOURCES += cli/args/help.c cli/args/help.h
libtrm_la_SOURCES += cli/args/kernels.c cli/args/kernels.h
libtrm_la_SOURCES += cli/args/option_values.c cli/args/option_values.h
libtrm_la_SOURCES += cli/args/job_options/host_rows.c
libtrm_la_SOURCES += cli/args/job_options/launch_rows.c
libtrm_la_SOURCES += cli/args/job_options/option_readers.c
libtrm_la_SOURCES += cli/args/job_options/option_rows.h
libtrm_la_SOURCES += cli/args/job_options/result_rows.c
libtrm_la_SOURCES += cli/args/options.c cli/args/options.h
libtrm_la_SOURCES += cli/args/options_implied.c cli/args/options_implied.h
libtrm_la_SOURCES += cli/args/queue_options.c cli/args/queue_options.h
libtrm_la_SOURCES += cli/args/sbatch_options.c cli/args/sbatch_options.h
libtrm_la_SOURCES += cli/args/usage.c cli/args/usage.h

libtrm_la_SOURCES += cli/describe/describe_command.c cli/describe/describe_command.h
libtrm_la_SOURCES += cli/describe/describe_print.c cli/describe/describe_print.h
libtrm_la_SOURCES += cli/describe/describe_text.c cli/describe/describe_text.h
libtrm_la_SOURCES += cli/describe/describe_typed.c cli/describe/describe_typed.h
libtrm_la_SOURCES += cli/describe/describers.c cli/describe/describers.h
libtrm_la_SOURCES += cli/describe/description.c cli/describe/description.h
libtrm_la_SOURCES += cli/describe/text_guesses.c cli/describe/text_guesses.h

libtrm_la_SOURCES += cli/describe/cell_types.c cli/describe/cell_types.h
libtrm_la_SOURCES += cli/develop/gen.c cli/develop/gen.h
libtrm_la_SOURCES += cli/develop/gen_random.h
libtrm_la_SOURCES += cli/develop/gen_records.c cli/develop/gen_records.h
libtrm_la_SOURCES += cli/develop/gen_text.c cli/develop/gen_text.h
libtrm_la_SOURCES += cli/develop/new.c cli/develop/new.h
libtrm_la_SOURCES += cli/develop/test_command.c cli/develop/test_command.h
libtrm_la_SOURCES += cli/develop/trial.c cli/develop/trial.h

libtrm_la_SOURCES += cli/develop/result_difference.c cli/develop/result_difference.h
libtrm_la_SOURCES += cli/develop/shared_writes.c cli/develop/shared_writes.h
libtrm_la_SOURCES += cli/develop/steady_files.c cli/develop/steady_files.h
libtrm_la_SOURCES += cli/query/campaign_commands.h cli/query/cases_command.c cli/query/clean_output.c
libtrm_la_SOURCES += cli/query/campaign_view.c cli/query/campaign_view.h
libtrm_la_SOURCES += cli/query/reuse_status.c cli/query/reuse_status.h
libtrm_la_SOURCES += cli/query/command_choice.c cli/query/command_choice.h
libtrm_la_SOURCES += cli/query/command_logs.c cli/query/command_logs.h
libtrm_la_SOURCES += cli/query/command_rows.c cli/query/command_rows.h
libtrm_la_SOURCES += cli/query/explain.c cli/query/explain.h
libtrm_la_SOURCES += cli/query/log.c cli/query/log.h
libtrm_la_SOURCES += cli/query/logs.c cli/query/logs.h
libtrm_la_SOURCES += cli/query/queue_status.c cli/query/queue_status.h
libtrm_la_SOURCES += cli/query/report_command.c cli/query/report_command.h
libtrm_la_SOURCES += cli/query/status_command.c cli/query/status_command.h
libtrm_la_SOURCES += cli/query/watch.c cli/query/watch.h

libtrm_la_SOURCES += cli/run/default_store.c cli/run/default_store.h
libtrm_la_SOURCES += cli/run/reuse_member.c cli/run/reuse_member.h
libtrm_la_SOURCES += cli/run/campaign_election.c cli/run/campaign_election.h cli/run/owner_election.h
libtrm_la_SOURCES += cli/run/reuse_output.c cli/run/reuse_output.h
libtrm_la_SOURCES += cli/run/crash.c cli/run/crash.h
libtrm_la_SOURCES += cli/run/queue_member.c cli/run/queue_member.h
libtrm_la_SOURCES += cli/run/run_command.c cli/run/run_command.h
libtrm_la_SOURCES += cli/run/command_digest.c cli/run/command_digest.h
libtrm_la_SOURCES += cli/run/run_line.c cli/run/run_line.h
libtrm_la_SOURCES += cli/run/under_mpirun.c cli/run/under_mpirun.h
libtrm_la_SOURCES += cli/run/sbatch.c cli/run/sbatch.h
libtrm_la_SOURCES += cli/run/sbatch_serve.c cli/run/sbatch_serve.h
libtrm_la_SOURCES += cli/run/serve_options.c cli/run/serve_options.h
libtrm_la_SOURCES += cli/run/kernel_probe.c cli/run/kernel_probe.h

libtrm_la_SOURCES += cli/farm/each_command.c cli/farm/each_command.h
libtrm_la_SOURCES += cli/farm/farm.h
libtrm_la_SOURCES += cli/farm/farm_election.c cli/farm/farm_election.h
libtrm_la_SOURCES += cli/farm/upgrade/farm_import.c cli/farm/upgrade/farm_import.h
libtrm_la_SOURCES += cli/farm/farm_join.c cli/farm/farm_join.h
libtrm_la_SOURCES += cli/farm/farm_launch.c cli/farm/farm_launch.h
libtrm_la_SOURCES += cli/farm/farm_time.c cli/farm/farm_time.h
libtrm_la_SOURCES += cli/farm/upgrade/farm_log.c cli/farm/upgrade/farm_log.h
libtrm_la_SOURCES += cli/farm/farm_output.c cli/farm/farm_output.h
libtrm_la_SOURCES += cli/lists/header_doubts.c cli/lists/header_doubts.h
libtrm_la_SOURCES += cli/lists/farm_pieces.c cli/lists/farm_pieces.h
libtrm_la_SOURCES += cli/farm/farm_plan.c cli/farm/farm_plan.h
libtrm_la_SOURCES += cli/farm/farm_repair.c cli/farm/farm_repair.h
libtrm_la_SOURCES += cli/farm/farm_setting.c cli/farm/farm_setting.h
libtrm_la_SOURCES += cli/farm/farm_space.c cli/farm/farm_space.h
libtrm_la_SOURCES += cli/lists/farm_separators.c cli/lists/farm_separators.h
libtrm_la_SOURCES += cli/lists/farm_shell.c cli/lists/farm_shell.h
libtrm_la_SOURCES += cli/farm/farm_successes.c cli/farm/farm_successes.h
libtrm_la_SOURCES += cli/lists/farm_template.c cli/lists/farm_template.h
libtrm_la_SOURCES += cli/lists/farm_table.c cli/lists/farm_table.h
libtrm_la_SOURCES += cli/args/temporary_place.c cli/args/temporary_place.h
libtrm_la_SOURCES += cli/lists/farm_values.c cli/lists/farm_values.h
libtrm_la_SOURCES += cli/lists/farm_variables.c cli/lists/farm_variables.h
libtrm_la_SOURCES += cli/farm/farm_watch.c cli/farm/farm_watch.h
libtrm_la_SOURCES += cli/farm/farm_work.c cli/farm/farm_work.h
libtrm_la_SOURCES += cli/farm/farm_warnings.c cli/farm/farm_warnings.h
libtrm_la_SOURCES += cli/farm/upgrade/old_farm.c cli/farm/upgrade/old_farm.h
libtrm_la_SOURCES += cli/farm/upgrade/old_formats.c cli/farm/upgrade/old_formats.h
libtrm_la_SOURCES += cli/parent.c cli/parent.h

libtrm_la_SOURCES += cli/queue/cancel_command.c
libtrm_la_SOURCES += cli/queue/list_command.c
libtrm_la_SOURCES += cli/queue/queue_arguments.c cli/queue/queue_arguments.h
libtrm_la_SOURCES += cli/queue/queue_commands.h
libtrm_la_SOURCES += cli/queue/queue_results.c cli/queue/queue_results.h
libtrm_la_SOURCES += cli/queue/queue_wait.c cli/queue/queue_wait.h
libtrm_la_SOURCES += cli/queue/serve_command.c
libtrm_la_SOURCES += cli/queue/clean_command.c cli/queue/repair_command.c
libtrm_la_SOURCES += cli/queue/submit_again.c cli/queue/submit_again.h
libtrm_la_SOURCES += cli/queue/submit_command.c
libtrm_la_SOURCES += cli/queue/submit_doubts.c cli/queue/submit_doubts.h
libtrm_la_SOURCES += cli/queue/submit_list.c cli/queue/submit_list.h
libtrm_la_SOURCES += cli/queue/submit_sizes.c cli/queue/submit_sizes.h
libtrm_la_SOURCES += cli/queue/wait_command.c
libtrm_la_SOURCES += cli/args/output_format.c cli/args/output_format.h
libtrm_la_SOURCES += cli/args/kernel_path.c
libtrm_la_SOURCES += cli/args/reuse_options.c cli/args/reuse_options.h
libtrm_la_SOURCES += cli/args/trailing_options.c cli/args/trailing_options.h
