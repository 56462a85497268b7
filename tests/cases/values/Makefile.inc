# Cases of arrays as values, and of the memory and cores that a kernel gets.
cluster_scripts += tests/cases/values/changed_libraries.sh
cluster_scripts += tests/cases/values/kernel_memory.sh
cluster_scripts += tests/cases/values/leaking_kernels.sh
cluster_scripts += tests/cases/values/linked_libraries.sh
cluster_scripts += tests/cases/values/science_examples.sh
cluster_scripts += tests/cases/values/vectors.sh
EXTRA_DIST += tests/cases/values/memory_holder.c tests/cases/values/vector_model.c
cluster_scripts += tests/cases/values/rounds.sh
cluster_scripts += tests/cases/values/long_loops.sh
cluster_scripts += tests/cases/values/little_room.sh
cluster_scripts += tests/cases/values/runs_in_memory.sh
cluster_scripts += tests/cases/values/divided_loops.sh
cluster_scripts += tests/cases/values/loop_caches.sh
