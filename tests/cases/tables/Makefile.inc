# Cases of the jobs that read tables.
