# kernels/: bundled jobs that are features of the product. They are installed, so that `trireme run NAME` finds
# them. Like users' kernels they are not linked with the library: they are given the one that loads them.
kernel_ldflags = $(AM_LDFLAGS) -module -avoid-version
# TRM_BUNDLED_SYMBOL of jobs/model/identity/kernel_identity.h; any value but 0 will do.
kernel_ldflags += -Wl,--defsym=trm_bundled_kernel=1
kernel_LTLIBRARIES += kernels/convert.la
kernels_convert_la_SOURCES = kernels/convert.c
kernels_convert_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += kernels/distinct.la
kernels_distinct_la_SOURCES = kernels/distinct.c kernels/fields.h kernels/long_keys.h
kernels_distinct_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += kernels/each.la
kernels_each_la_SOURCES = kernels/each.c
kernels_each_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += kernels/grep.la
grep_search_sources = kernels/grep/grep_filter.c kernels/grep/grep_filter.h kernels/grep/grep_hyperscan.c kernels/grep/grep_hyperscan.h
grep_search_sources += kernels/grep/grep_search.c kernels/grep/grep_search.h kernels/grep/grep_translate.c kernels/grep/grep_translate.h
kernels_grep_la_SOURCES = kernels/grep/grep.c $(grep_search_sources)
kernels_grep_la_CFLAGS = $(AM_CFLAGS) $(LIBHS_CFLAGS)
kernels_grep_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += kernels/group.la
kernels_group_la_SOURCES = kernels/group/group_rows.c kernels/group/extremes.h kernels/fields.h kernels/field_values.h kernels/exact_column.h
kernels_group_la_SOURCES += kernels/group/group_map.c kernels/group/group_output.c kernels/group/group_plan.c kernels/group/group_plan.h
kernels_group_la_SOURCES += kernels/group/group_sums.h kernels/group/group_table.c kernels/group/group_table.h
kernels_group_la_SOURCES += kernels/group/group_compact.c kernels/group/group_compact.h kernels/group/key_index.c kernels/group/key_index.h
kernels_group_la_SOURCES += kernels/group/group_decimals.c kernels/group/group_decimals.h kernels/group/group_typed.c
kernels_group_la_LDFLAGS = $(kernel_ldflags)
kernels_group_la_LIBADD = -lm
kernel_LTLIBRARIES += kernels/join.la
kernels_join_la_SOURCES = kernels/join/join.c kernels/fields.h kernels/join/join_hash.h kernels/join/join_keys.h kernels/join/join_scratch.h
kernels_join_la_SOURCES += kernels/join/join_lookup.c kernels/join/join_lookup.h kernels/join/join_pairs.c kernels/join/join_pairs.h
kernels_join_la_SOURCES += kernels/join/join_numbers.h
kernels_join_la_SOURCES += kernels/join/join_shares.c kernels/join/join_shares.h kernels/join/join_table.c kernels/join/join_table.h
kernels_join_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += kernels/sort.la
kernels_sort_la_SOURCES = kernels/sort_lines.c kernels/fields.h kernels/long_keys.h kernels/sort_key.h kernels/sort_typed.h
kernels_sort_la_SOURCES += kernels/cell_times.h kernels/sort_decimal.h
kernels_sort_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += kernels/stream.la
kernels_stream_la_SOURCES = kernels/stream/stream.c kernels/stream/stream_files.h
kernels_stream_la_SOURCES += kernels/stream/stream_headers.c kernels/stream/stream_headers.h kernels/stream/header_echo.h
kernels_stream_la_SOURCES += kernels/stream/stream_reducers.c kernels/stream/stream_reducers.h kernels/stream/csv_cells.h
# The library does not export these.
kernels_stream_la_SOURCES += jobs/commands/child_program.c jobs/commands/shell_tokens.c runtime/base/clock.c
kernels_stream_la_SOURCES += jobs/commands/mpiruns.c jobs/commands/pipelines.c runtime/os/process_tree.c
kernels_stream_la_LDFLAGS = $(kernel_ldflags)
kernel_LTLIBRARIES += kernels/top.la
kernels_top_la_SOURCES = kernels/top.c kernels/fields.h kernels/field_values.h kernels/exact_column.h
kernels_top_la_LDFLAGS = $(kernel_ldflags)
