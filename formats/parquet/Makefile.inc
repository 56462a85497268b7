# formats/parquet/: Parquet, through Arrow's libparquet.
if HAVE_PARQUET
format_LTLIBRARIES += formats/parquet.la
endif
formats_parquet_la_SOURCES = formats/parquet/parquet.cpp formats/parquet/parquet_cursor.hpp formats/parquet/parquet_page_bounds.hpp formats/parquet/parquet_pages.hpp
formats_parquet_la_SOURCES += formats/parquet/parquet_pieces.hpp formats/parquet/parquet_refusal.hpp formats/parquet/parquet_durations.hpp
formats_parquet_la_SOURCES += formats/parquet/parquet_bounds.hpp formats/parquet/parquet_picks.hpp formats/parquet/parquet_lists.hpp
formats_parquet_la_SOURCES += formats/parquet/parquet_snappy.hpp formats/parquet/parquet_types.hpp
formats_parquet_la_SOURCES += formats/parquet/snappy_block.c formats/parquet/snappy_block.h
parquet_sanitizers = $(TRM_LDFLAGS)
formats_parquet_la_CXXFLAGS = $(TRM_PLAIN_FLAGS) $(parquet_sanitizers) $(PARQUET_CFLAGS) -fvisibility-inlines-hidden -ftree-vectorize
formats_parquet_la_CFLAGS = -std=gnu23 $(TRM_PLAIN_FLAGS) $(parquet_sanitizers)
formats_parquet_la_LDFLAGS = -module -avoid-version
formats_parquet_la_LIBADD = $(PARQUET_LIBS)
formats_parquet_la_SOURCES += formats/parquet/parquet_type_names.hpp

if HAVE_PARQUET
format_LTLIBRARIES += formats/write_parquet.la formats/join_parquet.la
endif
formats_write_parquet_la_SOURCES = formats/parquet/parquet_writer.cpp formats/parquet/parquet_stored.hpp
formats_write_parquet_la_CXXFLAGS = $(formats_parquet_la_CXXFLAGS)
formats_write_parquet_la_LDFLAGS = -module -avoid-version
formats_write_parquet_la_LIBADD = $(PARQUET_LIBS)
formats_join_parquet_la_SOURCES = formats/parquet/parquet_joiner.c
formats_join_parquet_la_LDFLAGS = $(format_ldflags)
