# Cases of outputs in the formats that their names choose.
cluster_scripts += tests/cases/outputs/named_outputs.sh
cluster_scripts += tests/cases/outputs/array_outputs.sh tests/cases/outputs/table_outputs.sh
EXTRA_DIST += tests/cases/outputs/with_peers.sh tests/cases/outputs/round_trips.py tests/cases/outputs/box_putter.c
