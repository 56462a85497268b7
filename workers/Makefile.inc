# workers/: who does it: crew, data path, shuffle.

libtrm_la_SOURCES += workers/executor/board.c workers/executor/board.h
libtrm_la_SOURCES += workers/executor/diagnosis.c
libtrm_la_SOURCES += workers/executor/executor.c workers/executor/executor.h
libtrm_la_SOURCES += workers/executor/executor_job.c
libtrm_la_SOURCES += workers/executor/shared_plan.c workers/executor/shared_plan.h
libtrm_la_SOURCES += workers/executor/executor_start.c
libtrm_la_SOURCES += workers/executor/pool.c workers/executor/pool.h
libtrm_la_SOURCES += workers/executor/pool_self.h
libtrm_la_SOURCES += workers/executor/pool_start.c
libtrm_la_SOURCES += workers/executor/pool_wire.c workers/executor/pool_wire.h
libtrm_la_SOURCES += workers/executor/slots.c workers/executor/slots.h
libtrm_la_SOURCES += workers/executor/supervisor.c workers/executor/supervisor.h

include workers/input/Makefile.inc

libtrm_la_SOURCES += workers/runs/compress_policy.c workers/runs/compress_policy.h
libtrm_la_SOURCES += workers/runs/reduce_inputs.c workers/runs/reduce_inputs.h
libtrm_la_SOURCES += workers/runs/record.h workers/runs/run.h
libtrm_la_SOURCES += workers/runs/run_columns.c workers/runs/run_columns.h
libtrm_la_SOURCES += workers/runs/run_format.c workers/runs/run_format.h
libtrm_la_SOURCES += workers/runs/run_pack.c workers/runs/run_pack.h
libtrm_la_SOURCES += workers/runs/run_reader.c workers/runs/run_reader.h
libtrm_la_SOURCES += workers/runs/run_store.c workers/runs/run_store.h
libtrm_la_SOURCES += workers/runs/run_writer.c workers/runs/run_writer.h
libtrm_la_SOURCES += workers/runs/scratch.c workers/runs/scratch.h
libtrm_la_SOURCES += workers/runs/timed_fs.c workers/runs/timed_fs.h

libtrm_la_SOURCES += workers/shuffle/copies.c workers/shuffle/copies.h
libtrm_la_SOURCES += workers/shuffle/fetch.c workers/shuffle/fetch.h
libtrm_la_SOURCES += workers/shuffle/fetch_file.c workers/shuffle/fetch_file.h
libtrm_la_SOURCES += workers/shuffle/fetch_pack.c workers/shuffle/fetch_self.h workers/shuffle/fetch_table.c
libtrm_la_SOURCES += workers/shuffle/fetch_serve.c workers/shuffle/fetch_serve.h
libtrm_la_SOURCES += workers/shuffle/fetch_window.c workers/shuffle/fetch_window.h
libtrm_la_SOURCES += workers/shuffle/recover.c workers/shuffle/recover.h
libtrm_la_SOURCES += workers/shuffle/sender.c workers/shuffle/sender.h
libtrm_la_SOURCES += workers/shuffle/shuffle.c workers/shuffle/shuffle.h
libtrm_la_SOURCES += workers/shuffle/shuffle_packs.c workers/shuffle/shuffle_self.h
libtrm_la_SOURCES += workers/shuffle/packer.c workers/shuffle/packer.h

libtrm_la_SOURCES += workers/sort/arena.c workers/sort/arena.h
libtrm_la_SOURCES += workers/sort/collector.c workers/sort/collector.h
libtrm_la_SOURCES += workers/sort/collector_merge.c
libtrm_la_SOURCES += workers/sort/collector_self.h
libtrm_la_SOURCES += workers/sort/collector_spill.c
libtrm_la_SOURCES += workers/sort/pair_buffer.c workers/sort/pair_buffer.h
libtrm_la_SOURCES += workers/sort/folds.c workers/sort/folds.h
libtrm_la_SOURCES += workers/sort/group.c workers/sort/group.h
libtrm_la_SOURCES += workers/sort/group_out.h
libtrm_la_SOURCES += workers/sort/key.c workers/sort/key.h
libtrm_la_SOURCES += workers/sort/key_order.c workers/sort/key_order.h
libtrm_la_SOURCES += workers/sort/merge.c workers/sort/merge.h
libtrm_la_SOURCES += workers/sort/merge_plan.c
libtrm_la_SOURCES += workers/sort/merge_self.h
libtrm_la_SOURCES += workers/sort/slab.c workers/sort/slab.h
libtrm_la_SOURCES += workers/sort/sort.c workers/sort/sort.h

libtrm_la_SOURCES += workers/task/attempt.h
libtrm_la_SOURCES += workers/task/input_table.c workers/task/input_table.h
libtrm_la_SOURCES += workers/task/table_layout.c workers/task/table_numbers.c workers/task/table_output.c
libtrm_la_SOURCES += workers/task/table_sources.c workers/task/table_emit.c
libtrm_la_SOURCES += workers/task/table_warnings.c
libtrm_la_SOURCES += workers/task/other_header.c
libtrm_la_SOURCES += workers/task/driver_task.c
libtrm_la_SOURCES += workers/task/kernel.c workers/task/kernel.h
libtrm_la_SOURCES += workers/task/kernel_note.c workers/task/kernel_note.h
libtrm_la_SOURCES += workers/task/key_sample.c
libtrm_la_SOURCES += workers/task/map_pairs.c
libtrm_la_SOURCES += workers/task/map_task.c
libtrm_la_SOURCES += workers/task/part_writer.c workers/task/part_writer.h
libtrm_la_SOURCES += workers/task/printed_result.c workers/task/printed_result.h
libtrm_la_SOURCES += workers/task/reduce_task.c
libtrm_la_SOURCES += workers/task/row_mistakes.c workers/task/row_mistakes.h
libtrm_la_SOURCES += workers/task/sample_task.c
libtrm_la_SOURCES += workers/task/scan_task.c
libtrm_la_SOURCES += workers/task/small_runs.c workers/task/small_runs.h
libtrm_la_SOURCES += workers/task/side_cache.c workers/task/side_cache.h
libtrm_la_SOURCES += workers/task/side_cursor.c
libtrm_la_SOURCES += workers/task/side_file.h
libtrm_la_SOURCES += workers/task/side_task.c
libtrm_la_SOURCES += workers/task/skipped.c workers/task/skipped.h
libtrm_la_SOURCES += workers/task/split_task.c
libtrm_la_SOURCES += workers/task/task_about.c
libtrm_la_SOURCES += workers/task/task_api.c
libtrm_la_SOURCES += workers/task/task_context.c workers/task/task_context.h
libtrm_la_SOURCES += workers/task/task_inputs.c
libtrm_la_SOURCES += workers/task/task_parts.c
libtrm_la_SOURCES += workers/task/task_run.c
libtrm_la_SOURCES += workers/task/task_warnings.c

libtrm_la_SOURCES += workers/worker/unacked.c workers/worker/unacked.h
libtrm_la_SOURCES += workers/worker/worker.c workers/worker/worker.h
libtrm_la_SOURCES += workers/worker/worker_end.c
libtrm_la_SOURCES += workers/worker/worker_files.c
libtrm_la_SOURCES += workers/worker/worker_parts.c
libtrm_la_SOURCES += workers/worker/worker_orders.c
libtrm_la_SOURCES += workers/worker/worker_self.h
