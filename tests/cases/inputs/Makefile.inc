# Cases of paths as records, batches and file formats in general.
cluster_scripts += tests/cases/inputs/batches.sh tests/cases/inputs/modules.sh tests/cases/inputs/paths.sh
EXTRA_DIST += tests/cases/inputs/toy_format.c
cluster_scripts += tests/cases/inputs/grep_blocks.sh
cluster_scripts += tests/cases/inputs/job_sources.sh
cluster_scripts += tests/cases/inputs/skipped_names.sh
cluster_scripts += tests/cases/inputs/doubted_results.sh
cluster_scripts += tests/cases/inputs/once_per_host.sh
cluster_scripts += tests/cases/inputs/encodings.sh
cluster_scripts += tests/cases/inputs/science_records.sh
