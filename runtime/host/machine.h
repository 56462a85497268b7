/* This rank's share of its host: its local rank, memory and processors.
 *
 * All values come from the operating system or the launcher's environment. Invalid values count as absent. */
#ifndef TRM_RUNTIME_OS_MACHINE_H
#define TRM_RUNTIME_OS_MACHINE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Gets this rank's index on its host, and the number of ranks there, from the environment of Open MPI, MPICH,
 * PALS, Flux or Slurm. Defaults to (0, 1). The first call may run `flux`. Main thread.
 * Returns the name of the variable that holds the local rank, or "". */
const char *trm_machine_local_rank(uint32_t *local_rank, uint32_t *local_ranks);

#define TRM_MEMORY_ORIGIN_BYTES 48u

typedef struct trm_memory_bound {
    uint64_t bytes;
    char origin[TRM_MEMORY_ORIGIN_BYTES]; /* for messages: "the memory of the cgroup",
                                             "SLURM_MEM_PER_NODE=400" */
    uint64_t without_variables_bytes;     /* what it would be without Slurm's */
} trm_memory_bound;

/* Returns the available memory: the minimum of the host's, the limits of this process's cgroups (version 1 or
 * 2) and, unless Slurm's job has such a limit, of Slurm's variables. 1 GiB if none can be read. */
trm_memory_bound trm_machine_memory(void);
uint64_t trm_machine_memory_bytes(void);

/* The same, with the roots of /proc and /sys/fs/cgroup given: for tests. */
trm_memory_bound trm_machine_memory_at(const char *proc, const char *cgroup);

/* Returns the smallest CPU quota of this process's cgroups (version 1 or 2) in processors, rounded up, at
 * least 1. UINT32_MAX: no quota. For which processors may be used, see topology.h. */
uint32_t trm_machine_quota(void);
uint32_t trm_machine_quota_at(const char *proc, const char *cgroup);

/* Raises the soft limit on open files to the hard limit, at most TRM_FILES_MAX. A rank has a connection to
 * every other rank, and shells default to 1,024. */
#define TRM_FILES_MAX 65536u
void trm_machine_raise_files(void);

/* Restores the signal dispositions that the process started with. UCX, which MPICH and Open MPI 5 may link,
 * installs handlers for SIGHUP (even under nohup) and the fault signals before main. Call this first in
 * main. */
void trm_machine_restore_signals(void);

/* Removes the environment variables for which is_meant("NAME=VALUE") is true. Not thread-safe. */
void trm_machine_forget(bool (*is_meant)(const char *variable));

/* Opens a descriptor that becomes readable when the process exits. Returns -1 and sets errno: ESRCH if the
 * process is gone, ENOSYS before Linux 5.3. */
int trm_machine_pidfd(uint64_t pid);

/* Gets the Linux boot ID; "" if it cannot be read. */
void trm_machine_boot_id(char *out, size_t out_bytes);

/* Gets IDs for this boot and for this PID namespace (a container has its own), because names of hosts and
 * containers need not be unique. 0: unknown. */
void trm_machine_identity(uint64_t *boot, uint64_t *processes);

#endif
