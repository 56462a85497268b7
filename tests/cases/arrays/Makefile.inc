# Cases of array files and collapse.
cluster_scripts += tests/cases/arrays/collapse.sh tests/cases/arrays/conventions.sh
cluster_scripts += tests/cases/arrays/grids.sh
EXTRA_DIST += tests/cases/arrays/array_files.sh
