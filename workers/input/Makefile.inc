# workers/input/: from the bytes of input files to records and batches.
libtrm_la_SOURCES += workers/input/byte_search.h workers/input/field_copy.h workers/input/plain_row.h
libtrm_la_SOURCES += workers/input/decoder.c workers/input/decoder.h
libtrm_la_SOURCES += workers/input/dialect.c workers/input/dialect.h
libtrm_la_SOURCES += workers/input/file_head.c workers/input/file_head.h
libtrm_la_SOURCES += workers/input/input_stream.c workers/input/input_stream.h
libtrm_la_SOURCES += workers/input/progress_record.h
libtrm_la_SOURCES += workers/input/reader.c workers/input/reader.h
libtrm_la_SOURCES += workers/input/reader_buffer.c
libtrm_la_SOURCES += workers/input/reader_saved.c
libtrm_la_SOURCES += workers/input/reader_science.c
libtrm_la_SOURCES += workers/input/reader_forms.c
libtrm_la_SOURCES += workers/input/reader_self.h
libtrm_la_SOURCES += workers/input/repeated_header.c workers/input/repeated_header.h
libtrm_la_SOURCES += workers/input/row_block.c workers/input/row_block.h workers/input/text_vectors.h
libtrm_la_SOURCES += workers/input/short_numbers.c workers/input/short_numbers.h
libtrm_la_SOURCES += workers/input/scan.c workers/input/scan.h
libtrm_la_SOURCES += workers/input/table_cells.c workers/input/table_cells.h
libtrm_la_SOURCES += workers/input/text_stream.c workers/input/text_stream.h

# One type and unit for a column in all files.
libtrm_la_SOURCES += workers/input/columns/column_survey.c workers/input/columns/column_survey.h
libtrm_la_SOURCES += workers/input/columns/common_type.c workers/input/columns/common_type.h
libtrm_la_SOURCES += workers/input/columns/key_doubts.c workers/input/columns/key_doubts.h
libtrm_la_SOURCES += workers/input/columns/settled_columns.c workers/input/columns/settled_columns.h
libtrm_la_SOURCES += workers/input/columns/time_cast.c workers/input/columns/time_cast.h
libtrm_la_SOURCES += workers/input/columns/type_cast.c workers/input/columns/type_cast.h

libtrm_la_SOURCES += workers/input/columns/cell_values.c workers/input/columns/cell_values.h
# --where, and parts of dates.
libtrm_la_SOURCES += workers/input/filter/axis_cut.c workers/input/filter/axis_cut.h
libtrm_la_SOURCES += workers/input/filter/comparison.h
libtrm_la_SOURCES += workers/input/filter/comparison_constant.c
libtrm_la_SOURCES += workers/input/filter/comparison_values.c
libtrm_la_SOURCES += workers/input/filter/constants.c workers/input/filter/constants.h
libtrm_la_SOURCES += workers/input/filter/date_parts.c workers/input/filter/date_parts.h
libtrm_la_SOURCES += workers/input/filter/file_filter.c workers/input/filter/file_filter.h
libtrm_la_SOURCES += workers/input/filter/filtered_batch.c
libtrm_la_SOURCES += workers/input/filter/hidden_columns.c workers/input/filter/hidden_columns.h
libtrm_la_SOURCES += workers/input/filter/idle_mask.c workers/input/filter/idle_mask.h
libtrm_la_SOURCES += workers/input/filter/row_sieve.c
libtrm_la_SOURCES += workers/input/filter/longitudes.c workers/input/filter/longitudes.h

# The files of arrays as a set, and --beside.
libtrm_la_SOURCES += workers/input/sets/beside_cells.c workers/input/sets/beside_cells.h
libtrm_la_SOURCES += workers/input/sets/beside_file.c workers/input/sets/beside_file.h
libtrm_la_SOURCES += workers/input/sets/beside_match.c workers/input/sets/beside_match.h
libtrm_la_SOURCES += workers/input/sets/beside_series.c workers/input/sets/beside_series.h
libtrm_la_SOURCES += workers/input/sets/beside_tiles.c workers/input/sets/beside_tiles.h
libtrm_la_SOURCES += workers/input/sets/footprint.c workers/input/sets/footprint.h
libtrm_la_SOURCES += workers/input/sets/overlaps.c workers/input/sets/overlaps.h

# Files with a format, and paths.
libtrm_la_SOURCES += workers/input/typed/axis_match.c workers/input/typed/axis_match.h
libtrm_la_SOURCES += workers/input/typed/grid_match.c workers/input/typed/grid_match.h
libtrm_la_SOURCES += workers/input/typed/whole_array.c workers/input/typed/whole_array.h
libtrm_la_SOURCES += workers/input/typed/format_file.c workers/input/typed/format_file.h
libtrm_la_SOURCES += workers/input/typed/format_loader.c workers/input/typed/format_loader.h
libtrm_la_SOURCES += workers/input/typed/hive_path.c workers/input/typed/hive_path.h
libtrm_la_SOURCES += workers/input/plain_numbers.c workers/input/plain_numbers.h
libtrm_la_SOURCES += workers/input/dates/date_doubts.c workers/input/dates/date_doubts.h
libtrm_la_SOURCES += workers/input/typed/range_losses.c workers/input/typed/range_losses.h
libtrm_la_SOURCES += workers/input/typed/time_units.c workers/input/typed/time_units.h
libtrm_la_SOURCES += workers/input/typed/typed_file.c workers/input/typed/typed_file.h
libtrm_la_SOURCES += workers/input/typed/typed_names.c workers/input/typed/typed_names.h
libtrm_la_SOURCES += workers/input/typed/typed_table.c workers/input/typed/typed_table.h
libtrm_la_SOURCES += workers/input/typed/unit_spellings.c workers/input/typed/unit_spellings.h
libtrm_la_SOURCES += workers/input/typed/value_text.c workers/input/typed/value_text.h
libtrm_la_SOURCES += workers/input/reader_paths.c workers/input/reader_typed.c
libtrm_la_SOURCES += workers/input/typed/box_records.c workers/input/typed/box_records.h
libtrm_la_SOURCES += workers/input/source_rules.c workers/input/source_rules.h
libtrm_la_SOURCES += workers/input/record_count.c workers/input/record_count.h
libtrm_la_SOURCES += workers/input/dates/dating.c workers/input/dates/dating.h
libtrm_la_SOURCES += workers/input/dates/step_times.c workers/input/dates/step_times.h
libtrm_la_SOURCES += workers/input/dates/steps.c workers/input/dates/steps.h
libtrm_la_SOURCES += workers/input/record_keys.c workers/input/record_keys.h
libtrm_la_SOURCES += workers/input/text_table/text_column.c workers/input/text_table/text_column.h
libtrm_la_SOURCES += workers/input/text_table/text_table.c workers/input/text_table/text_table.h
