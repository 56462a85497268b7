# Cases of columns whose types or units differ between files.
cluster_scripts += tests/cases/columns/column_types.sh tests/cases/columns/column_times.sh
EXTRA_DIST += tests/cases/columns/mixed_types.py
cluster_scripts += tests/cases/columns/typed_text.sh
