# tests/libraries/: real scientific libraries in kernels. They are large, so only `.ci/run libraries` runs this.
EXTRA_DIST += tests/libraries/libraries.sh tests/libraries/plain.sh
EXTRA_DIST += tests/libraries/both_ways.h tests/libraries/gsl_walk.c tests/libraries/lammps_melt.c
