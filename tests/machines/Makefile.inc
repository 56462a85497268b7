# tests/machines/: the virtual cluster of scripts/cluster, and its cases.
EXTRA_DIST += scripts/cluster tests/machines
