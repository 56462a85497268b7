# Cases of Parquet and of formats that users add.
cluster_scripts += tests/cases/parquet/parquet_files.sh tests/cases/parquet/parquet_jobs.sh tests/cases/parquet/own_formats.sh
EXTRA_DIST += tests/cases/parquet/with_parquet.sh tests/cases/parquet/write_bam.c
if HAVE_PARQUET
check_PROGRAMS += tests/cases/parquet/write_parquet
endif
tests_cases_parquet_write_parquet_SOURCES = tests/cases/parquet/write_parquet.cpp
tests_cases_parquet_write_parquet_CXXFLAGS = $(TRM_PLAIN_FLAGS) $(PARQUET_CFLAGS)
# conda's libparquet needs a newer libstdc++ than the linker sees, and finds it when it is loaded.
tests_cases_parquet_write_parquet_LDFLAGS = -Wl,--allow-shlib-undefined
tests_cases_parquet_write_parquet_LDADD = $(PARQUET_LIBS)
