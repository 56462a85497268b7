# Cases of launchers, devices and the environment.
cluster_scripts += tests/cases/hosts/starting.sh
cluster_scripts += tests/cases/hosts/under_mpirun.sh tests/cases/hosts/under_mpich.sh
cluster_scripts += tests/cases/hosts/shared_files.sh
cluster_scripts += tests/cases/hosts/rank_variables.sh
cluster_scripts += tests/cases/hosts/mpi_in_tasks.sh
EXTRA_DIST += tests/cases/hosts/mpi_member.c
