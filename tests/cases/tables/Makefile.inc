# Cases of the jobs that read tables.
cluster_scripts += tests/cases/tables/table_columns.sh tests/cases/tables/table_values.sh
cluster_scripts += tests/cases/tables/table_chains.sh
cluster_scripts += tests/cases/tables/blocks.sh
EXTRA_DIST += tests/cases/tables/seeded_blocks.py
EXTRA_DIST += tests/cases/tables/table_jobs.sh tests/cases/tables/seeded_tables.py
cluster_scripts += tests/cases/tables/rules.sh
cluster_scripts += tests/cases/tables/aggregates.sh tests/cases/tables/typed_groups.sh
cluster_scripts += tests/cases/tables/plain_tables.sh
