# Cases of --where and of parts of dates.
cluster_scripts += tests/cases/filters/where_text.sh tests/cases/filters/where_formats.sh tests/cases/filters/where_peers.sh
EXTRA_DIST += tests/cases/filters/counting_format.c tests/cases/filters/where_duckdb.py tests/cases/filters/where_xarray.py
EXTRA_DIST += tests/cases/filters/list_printer.c tests/cases/filters/lists_pyarrow.py tests/cases/filters/needles_pyarrow.py
