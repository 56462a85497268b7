/* This rank's share of its host: its local rank, memory and processors.
 *
 * All values come from the operating system or the launcher's environment. Invalid values count as absent. */
#ifndef TRM_RUNTIME_MACHINE_H
#define TRM_RUNTIME_MACHINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* This rank's number among the ranks of its host, and how many they are, as Open MPI, MPICH,
 * PMIx or Slurm tell it in the environment. (0, 1) when nobody does. Main thread. */
void trm_machine_local_rank(uint32_t *local_rank, uint32_t *local_ranks);

/* Memory that can still be had on this host, in bytes: the smallest of what the machine has
 * available and what the cgroups above this process (version 1 or 2) and Slurm allow.
 * 1 GiB when nothing can be read. */
uint64_t trm_machine_memory_bytes(void);

/* The same, with the roots of /proc and /sys/fs/cgroup given: for tests. */
uint64_t trm_machine_memory_at(const char *proc, const char *cgroup);

/* How many processors the cgroups above this process (version 1 or 2) allow to be busy all the time: the
 * smallest quota, rounded up, at least 1. It says nothing of which: that is topology.h. UINT32_MAX: there
 * is no quota. */
uint32_t trm_machine_quota(void);
uint32_t trm_machine_quota_at(const char *proc, const char *cgroup);

/* Raises this process's soft limit of open files as far as it may, up to TRM_FILES_MAX: a rank has a
 * connection to each of the others, and shells give 1,024. */
#define TRM_FILES_MAX 65536u
void trm_machine_raise_files(void);

/* Gives signals the dispositions with which the process was started. UCX, which MPICH and Open MPI 5 may be
 * linked with, takes SIGHUP (also under nohup) and the signals of faults before main. Call it first in main.
 */
void trm_machine_restore_signals(void);

/* Removes the variables, "NAME=VALUE", that are meant from the environment. For one thread only. */
void trm_machine_forget(bool (*is_meant)(const char *variable));

/* What names this boot of this kernel; "" when it cannot be read. */
void trm_machine_boot_id(char *out, size_t out_bytes);

/* A number for this boot, and one for the space that process numbers are of: a container has its own. Hosts,
 * and containers, may have the same name. 0: it is not known. */
void trm_machine_identity(uint64_t *boot, uint64_t *processes);

#endif
