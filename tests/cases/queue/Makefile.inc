# Cases of a queue.
cluster_scripts += tests/cases/queue/mounts.sh
cluster_scripts += tests/cases/queue/gpu_shares.sh
cluster_scripts += tests/cases/queue/limits.sh
cluster_scripts += tests/cases/queue/attempts.sh
cluster_scripts += tests/cases/queue/leases.sh
cluster_scripts += tests/cases/queue/inspecting.sh
cluster_scripts += tests/cases/queue/one_command.sh
cluster_scripts += tests/cases/queue/full_disk.sh
cluster_scripts += tests/cases/queue/timeouts.sh
cluster_scripts += tests/cases/queue/snakemake.sh
cluster_scripts += tests/cases/queue/serving.sh
cluster_scripts += tests/cases/queue/submitting.sh
cluster_scripts += tests/cases/queue/cleaning.sh
cluster_scripts += tests/cases/queue/purges.sh
cluster_scripts += tests/cases/queue/repairing.sh
cluster_scripts += tests/cases/queue/submit_stops.sh
EXTRA_DIST += tests/cases/queue/queue.sh
