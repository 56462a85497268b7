# tests/cases/: small, independent cases that use the command as people do. cases.sh says how to write one.
EXTRA_DIST += tests/cases/cases.sh
include tests/cases/farm/Makefile.inc
include tests/cases/queue/Makefile.inc
include tests/cases/hosts/Makefile.inc
include tests/cases/arrays/Makefile.inc
include tests/cases/columns/Makefile.inc
include tests/cases/filters/Makefile.inc
include tests/cases/inputs/Makefile.inc
include tests/cases/outputs/Makefile.inc
include tests/cases/parquet/Makefile.inc
include tests/cases/values/Makefile.inc
include tests/cases/tables/Makefile.inc
cluster_scripts += tests/cases/kernel_rules.sh
cluster_scripts += tests/cases/option_tables.sh
cluster_scripts += tests/cases/output_places.sh
cluster_scripts += tests/cases/checkpoints.sh tests/cases/time_limits.sh
cluster_scripts += tests/cases/side_data.sh
cluster_scripts += tests/cases/warnings.sh
EXTRA_DIST += tests/cases/warning_names.py
cluster_scripts += tests/cases/costly/record_tasks.sh tests/cases/costly/saving.sh tests/cases/costly/dense.sh
cluster_scripts += tests/cases/costly/exits.sh tests/cases/costly/new_process.sh tests/cases/costly/processes.sh
cluster_scripts += tests/cases/costly/models.sh tests/cases/costly/single_cases.sh tests/cases/costly/steps.sh tests/cases/costly/adopted.sh
cluster_scripts += tests/cases/costly/kept_files.sh tests/cases/costly/saved_files.sh
cluster_scripts += tests/cases/costly/reuse.sh tests/cases/costly/reuse_versions.sh tests/cases/costly/reuse_launches.sh
cluster_scripts += tests/cases/costly/default_store.sh tests/cases/costly/watched_inputs.sh
cluster_scripts += tests/cases/costly/watched_listings.sh
cluster_scripts += tests/cases/costly/conflicts.sh tests/cases/costly/unwatched.sh
EXTRA_DIST += tests/cases/costly/reuse_lib.sh tests/cases/costly/watch_lib.sh
cluster_scripts += tests/cases/costly/names.sh tests/cases/costly/new_columns.sh tests/cases/costly/saved_lists.sh
cluster_scripts += tests/cases/costly/versions.sh tests/cases/costly/repeated_map.sh tests/cases/costly/retries.sh
cluster_scripts += tests/cases/costly/watched_campaigns.sh
