# Cases of arrays as values.
cluster_scripts += tests/cases/values/aggregates.sh
cluster_scripts += tests/cases/values/science_examples.sh
cluster_scripts += tests/cases/values/typed_groups.sh
cluster_scripts += tests/cases/values/vectors.sh
EXTRA_DIST += tests/cases/values/vector_model.c
