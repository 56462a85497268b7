# jobs/: what is to be done.
include_HEADERS = jobs/trireme.h jobs/trireme_cxx.h jobs/trireme_format.h jobs/trireme_macros.h jobs/trireme_test.h

libtrm_la_SOURCES += jobs/model/calls.c jobs/model/calls.h
libtrm_la_SOURCES += jobs/model/counters.c jobs/model/counters.h
libtrm_la_SOURCES += jobs/model/declared.c jobs/model/declared.h
libtrm_la_SOURCES += jobs/model/exit_code.h
libtrm_la_SOURCES += jobs/model/kernel_identity.c jobs/model/kernel_identity.h
libtrm_la_SOURCES += jobs/model/library_list.h
libtrm_la_SOURCES += jobs/model/manifest.c jobs/model/manifest.h
libtrm_la_SOURCES += jobs/model/metadata.c jobs/model/metadata.h
libtrm_la_SOURCES += jobs/model/names.c jobs/model/names.h
libtrm_la_SOURCES += jobs/model/job_rules.c jobs/model/job_rules.h
libtrm_la_SOURCES += jobs/model/old_defaults.c jobs/model/old_defaults.h
libtrm_la_SOURCES += jobs/model/params.c jobs/model/params.h
libtrm_la_SOURCES += jobs/model/placement.h
libtrm_la_SOURCES += jobs/model/row.c jobs/model/row.h
libtrm_la_SOURCES += jobs/model/shape.c jobs/model/shape.h
libtrm_la_SOURCES += jobs/model/spec.h
libtrm_la_SOURCES += jobs/model/split_points.c jobs/model/split_points.h
libtrm_la_SOURCES += jobs/model/stage.c jobs/model/stage.h
libtrm_la_SOURCES += jobs/model/stage_set.h
libtrm_la_SOURCES += jobs/model/total.c jobs/model/total.h
libtrm_la_SOURCES += jobs/model/update.c jobs/model/update.h
libtrm_la_SOURCES += jobs/model/warning_names.c jobs/model/warning_names.h
libtrm_la_SOURCES += jobs/model/warning_policy.c jobs/model/warning_policy.h
libtrm_la_SOURCES += jobs/model/warnings.c jobs/model/warnings.h
libtrm_la_SOURCES += jobs/model/warnings_json.c jobs/model/warnings_json.h

libtrm_la_SOURCES += jobs/plan/blocks.c jobs/plan/blocks.h
libtrm_la_SOURCES += jobs/plan/input_file.c jobs/plan/input_file.h
libtrm_la_SOURCES += jobs/plan/input_names.c jobs/plan/input_names.h
libtrm_la_SOURCES += jobs/plan/inputs.c jobs/plan/inputs.h
libtrm_la_SOURCES += jobs/plan/plan.c jobs/plan/plan.h
libtrm_la_SOURCES += jobs/plan/plan_build.c
libtrm_la_SOURCES += jobs/plan/plan_codec.c
libtrm_la_SOURCES += jobs/plan/record_begins.c jobs/plan/record_begins.h
libtrm_la_SOURCES += jobs/plan/module_files.c jobs/plan/module_files.h
libtrm_la_SOURCES += jobs/plan/path_tasks.c jobs/plan/path_tasks.h
libtrm_la_SOURCES += jobs/plan/task_sizes.c jobs/plan/task_sizes.h
libtrm_la_SOURCES += jobs/plan/signatures.c jobs/plan/signatures.h
libtrm_la_SOURCES += jobs/plan/stores.c jobs/plan/stores.h
libtrm_la_SOURCES += jobs/plan/typed_sources.c jobs/plan/typed_sources.h
libtrm_la_SOURCES += jobs/plan/input_contents.c
libtrm_la_SOURCES += jobs/plan/starts.c jobs/plan/starts.h
libtrm_la_SOURCES += jobs/plan/stage_layout.c

libtrm_la_SOURCES += jobs/protocol/launch_options.h
libtrm_la_SOURCES += jobs/protocol/launched.c jobs/protocol/launched.h
libtrm_la_SOURCES += jobs/protocol/transfer.c jobs/protocol/transfer.h
libtrm_la_SOURCES += jobs/protocol/wire.c jobs/protocol/wire.h

libtrm_la_SOURCES += jobs/table/command.c jobs/table/command.h
libtrm_la_SOURCES += jobs/table/table.c jobs/table/table.h
libtrm_la_SOURCES += jobs/table/table_calls.c
libtrm_la_SOURCES += jobs/table/table_image.c
libtrm_la_SOURCES += jobs/table/table_runs.c
libtrm_la_SOURCES += jobs/table/table_self.h
libtrm_la_SOURCES += jobs/table/table_use.c
libtrm_la_SOURCES += jobs/model/decimal_digits.c jobs/model/decimal_digits.h
libtrm_la_SOURCES += jobs/model/needs.h
libtrm_la_SOURCES += jobs/model/number_text.c jobs/plan/text_encoding.c jobs/plan/text_encoding.h

libtrm_la_SOURCES += jobs/commands/child_program.c jobs/commands/child_program.h
libtrm_la_SOURCES += jobs/commands/command_files.c jobs/commands/command_files.h
libtrm_la_SOURCES += jobs/commands/command_names.c jobs/commands/command_names.h
libtrm_la_SOURCES += jobs/commands/farm_tasks.h
libtrm_la_SOURCES += jobs/commands/path_search.c jobs/commands/path_search.h
libtrm_la_SOURCES += jobs/commands/shell.h
libtrm_la_SOURCES += jobs/commands/shell_scope.c jobs/commands/shell_scope.h
libtrm_la_SOURCES += jobs/commands/shell_tokens.c jobs/commands/shell_tokens.h

libtrm_la_SOURCES += jobs/farm/farm_names.c jobs/farm/farm_names.h
libtrm_la_SOURCES += jobs/farm/farm_submissions.c jobs/farm/farm_submissions.h
libtrm_la_SOURCES += jobs/farm/farm_stamps.c jobs/farm/farm_stamps.h
libtrm_la_SOURCES += jobs/farm/submitted_files.c jobs/farm/submitted_files.h
libtrm_la_SOURCES += jobs/farm/farm_rules.h

libtrm_la_SOURCES += jobs/queue/queue.c jobs/queue/queue.h
libtrm_la_SOURCES += jobs/queue/queue_dir.c jobs/queue/queue_dir.h
libtrm_la_SOURCES += jobs/queue/queue_entry.c jobs/queue/queue_entry.h
libtrm_la_SOURCES += jobs/queue/queue_environment.c jobs/queue/queue_environment.h
libtrm_la_SOURCES += jobs/queue/queue_list.c jobs/queue/queue_list.h
libtrm_la_SOURCES += jobs/queue/queue_log.c jobs/queue/queue_log.h
libtrm_la_SOURCES += jobs/queue/queue_output.c jobs/queue/queue_output.h
libtrm_la_SOURCES += jobs/queue/queue_recorder.c jobs/queue/queue_recorder.h
libtrm_la_SOURCES += jobs/queue/queue_result.c jobs/queue/queue_result.h
libtrm_la_SOURCES += jobs/queue/queue_salvage.c jobs/queue/queue_salvage.h
libtrm_la_SOURCES += jobs/queue/queue_scan.c jobs/queue/queue_scan.h
libtrm_la_SOURCES += jobs/queue/queue_submit.c jobs/queue/queue_submit.h
libtrm_la_SOURCES += jobs/queue/queue_warnings.c jobs/queue/queue_warnings.h
libtrm_la_SOURCES += jobs/queue/queue_purge.c jobs/queue/queue_purge.h
libtrm_la_SOURCES += jobs/queue/queue_summary.c jobs/queue/queue_summary.h
libtrm_la_SOURCES += jobs/queue/queue_table.c jobs/queue/queue_table.h
libtrm_la_SOURCES += jobs/queue/queue_table_offers.c
libtrm_la_SOURCES += jobs/queue/queue_table_self.h
libtrm_la_SOURCES += jobs/queue/queue_table_snapshot.c

