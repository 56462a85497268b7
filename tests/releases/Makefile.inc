# tests/releases/: jobs that earlier releases finished or began, the scripts that store them, and the last manual.
# stored_jobs.sh must start early, so tests/cluster/Makefile.inc lists it.
EXTRA_DIST += tests/releases/jobs.txt tests/releases/make-stored-jobs tests/releases/place.sh
EXTRA_DIST += tests/releases/1d356ee.tar.xz tests/releases/8e393cf.tar.xz tests/releases/9ba0ea7.tar.xz
cluster_scripts += tests/releases/last_manual.sh
EXTRA_DIST += tests/releases/broken_examples.txt
EXTRA_DIST += tests/support/page_inputs.sh
cluster_scripts += tests/releases/stored_farms.sh
cluster_scripts += tests/releases/stored_readings.sh
cluster_scripts += tests/releases/failed_imports.sh
EXTRA_DIST += tests/releases/readings.sh tests/releases/9ba0ea7-readings.tar.xz tests/releases/0.6.0-readings.tar.xz
EXTRA_DIST += tests/releases/make-stored-farms tests/releases/8e393cf-farms.tar.xz tests/releases/9ba0ea7-farms.tar.xz
cluster_scripts += tests/releases/stored_stores.sh
EXTRA_DIST += tests/releases/make-stored-stores tests/releases/0.6.0-stores.tar.xz
cluster_scripts += tests/releases/stored_queues.sh
EXTRA_DIST += tests/releases/make-stored-queues
EXTRA_DIST += tests/releases/0.3.0.tar.xz tests/releases/0.3.0-farms.tar.xz tests/releases/0.3.0-queues.tar.xz
EXTRA_DIST += tests/releases/0.4.0.tar.xz tests/releases/0.4.0-farms.tar.xz tests/releases/0.4.0-queues.tar.xz
EXTRA_DIST += tests/releases/0.5.0.tar.xz tests/releases/0.5.0-farms.tar.xz tests/releases/0.5.0-queues.tar.xz
EXTRA_DIST += tests/releases/0.6.0.tar.xz tests/releases/0.6.0-farms.tar.xz tests/releases/0.6.0-queues.tar.xz
EXTRA_DIST += tests/releases/0.7.0.tar.xz tests/releases/0.7.0-farms.tar.xz tests/releases/0.7.0-queues.tar.xz
EXTRA_DIST += tests/releases/list.sh
EXTRA_DIST += tests/releases/last-checked
