# Cases of `trireme each`, and of the other ways to run commands.
cluster_scripts += tests/cases/farm/changes.sh
cluster_scripts += tests/cases/farm/named.sh
cluster_scripts += tests/cases/farm/watched.sh
cluster_scripts += tests/cases/farm/command_lines.sh
cluster_scripts += tests/cases/farm/endings.sh
cluster_scripts += tests/cases/farm/joining.sh
cluster_scripts += tests/cases/farm/pipelines.sh
cluster_scripts += tests/cases/farm/saved.sh
cluster_scripts += tests/cases/farm/shells.sh
cluster_scripts += tests/cases/farm/srun.sh
cluster_scripts += tests/cases/farm/tables.sh
cluster_scripts += tests/cases/farm/stops.sh
cluster_scripts += tests/cases/farm/map_commands.sh tests/cases/farm/from_mpi.sh tests/cases/farm/gpus.sh
EXTRA_DIST += tests/cases/farm/farm.sh tests/cases/farm/calling_rank.c tests/cases/farm/hold_gpus.sh
