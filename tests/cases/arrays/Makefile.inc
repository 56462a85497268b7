# Cases of array files and collapse.
cluster_scripts += tests/cases/arrays/collapse.sh tests/cases/arrays/conventions.sh
cluster_scripts += tests/cases/arrays/grids.sh
cluster_scripts += tests/cases/arrays/sets.sh
EXTRA_DIST += tests/cases/arrays/beside_xarray.py
cluster_scripts += tests/cases/arrays/climate.sh tests/cases/arrays/meanings.sh
cluster_scripts += tests/cases/arrays/describe.sh
EXTRA_DIST += tests/cases/arrays/climate_peers.py
EXTRA_DIST += tests/cases/arrays/array_files.sh
cluster_scripts += tests/cases/arrays/results.sh
EXTRA_DIST += tests/cases/arrays/cut_outputs.py
cluster_scripts += tests/cases/arrays/whole_rows.sh tests/cases/arrays/kept_batches.sh tests/cases/arrays/numerics.sh
EXTRA_DIST += tests/cases/arrays/matrix_files.sh tests/cases/arrays/matrix_printer.c tests/cases/arrays/batch_digest.c
cluster_scripts += tests/cases/arrays/dates.sh
