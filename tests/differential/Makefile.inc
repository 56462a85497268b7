# tests/differential/: seeded jobs against independent references.
cluster_scripts += tests/differential/random_jobs.sh
EXTRA_DIST += tests/differential/random_jobs.py tests/differential/random_model.h
EXTRA_DIST += tests/differential/random_job.c tests/differential/random_loop.c
cluster_scripts += tests/differential/random_joins.sh
EXTRA_DIST += tests/differential/random_joins.py
cluster_scripts += tests/differential/lost_host.sh
cluster_scripts += tests/differential/random_campaigns.sh
EXTRA_DIST += tests/differential/random_campaigns.py tests/differential/random_campaign.c
