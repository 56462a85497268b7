/* Finds the hosts that a Slurm job has lost.
 *
 * With --no-kill a job keeps its allocation when a host fails, but its environment still lists that host,
 * and every launcher reads the hosts there. Slurm notices a failure only after SlurmdTimeout, 300 s by
 * default, so its word is not enough before a relaunch. */
#ifndef TRM_LAUNCHER_SLURM_HOSTS_H
#define TRM_LAUNCHER_SLURM_HOSTS_H

#include "launcher/hosts.h"

/* Returns what squeue prints for this job in a `field` such as "%N"; NULL if it does not answer. The caller
 * frees it. */
char *trm_slurm_job_field(const char *field);

/* Marks the hosts that squeue no longer lists for the job. If it does not answer, all stay. */
void trm_slurm_hosts_ask(trm_hosts *hosts);
/* Marks the hosts on which srun cannot start a command. If that is all of them, Slurm itself has failed, and
 * they stay. `signal_fd` and the result are as for trm_hosts_ask. */
bool trm_slurm_hosts_probe(trm_hosts *hosts, const trm_options *options, int signal_fd);

#endif
