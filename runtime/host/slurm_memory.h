/* The memory limit in Slurm's variables, which Slurm may enforce without cgroups.
 *
 * sbatch passes the submitter's variables on, and Slurm replaces only the one that the new job asks by, and
 * none for --mem=0. So a job that was submitted from another may have the limit of that one. */
#ifndef TRM_RUNTIME_HOST_SLURM_MEMORY_H
#define TRM_RUNTIME_HOST_SLURM_MEMORY_H

#include <stddef.h>
#include <stdint.h>

/* Returns the least limit for this host, or UINT64_MAX. `setting` gets its variable, as "NAME=VALUE". */
uint64_t trm_slurm_memory_bytes(char *setting, size_t setting_bytes);

/* Asks scontrol, if any of the variables is set, and removes those that are not this job's. All stay if it
 * does not answer within five seconds. Call it before any thread exists. */
void trm_slurm_memory_forget_inherited(void);

#endif
