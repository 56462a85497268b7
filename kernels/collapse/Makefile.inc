# The job collapse.
