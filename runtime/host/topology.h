/* Cores and NUMA nodes: which of them this process may use, and how to bind to one.
 *
 * The only file that calls hwloc is topology.c. A topology is made once, in the rank,
 * before anything is forked, and holds the set of processors that the process was given
 * (by mpirun, Slurm, a cgroup, taskset) at that moment. Ranks that were all given the same
 * set divide it:
 *
 *     the rank's set   cause                      the rank uses
 *     exclusive        bound by the launcher      all of it
 *     shared by all    launched without binding   slice number local_rank of local_ranks
 *     shared by some   e.g. --bind-to socket      its share by count; executors float on the set,
 *                                                 because the rank cannot tell which ranks share it
 */
#ifndef TRM_RUNTIME_OS_TOPOLOGY_H
#define TRM_RUNTIME_OS_TOPOLOGY_H

#include "runtime/base/status.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

typedef struct trm_topology trm_topology;

/* What a process is bound to. */
typedef enum trm_grain {
    TRM_GRAIN_CORE = 0, /* its own cores; prefers their NUMA node's memory */
    TRM_GRAIN_NUMA = 1, /* the rank's cores on one NUMA node; prefers its memory */
    TRM_GRAIN_NONE = 2  /* all of the rank's processors */
} trm_grain;

#define TRM_PLACE_TEXT_BYTES 192u

/* Reads the machine's topology and this process's CPU set. The caller destroys *out; a child forked before
 * that may keep using its copy. TRM_ELAUNCH, TRM_ENOMEM. */
trm_status trm_topology_create(trm_topology **out, trm_err *err);
void trm_topology_destroy(trm_topology *self); /* NULL is fine */

/* Takes this rank's share, as the table above says. `set_is_shared`: every rank of this host
 * was given the same set (see trm_topology_set_is_shared). At least one core is left. */
void trm_topology_share(trm_topology *self, uint32_t local_rank, uint32_t local_ranks, bool set_is_shared);
/* Limits the rank's core count to its CPU quota, `processors` (at least 1). If that lowers the count,
 * executors are not bound to particular cores: other processes with a quota have the same CPU set, and all
 * would pick the same first cores. Call after trm_topology_share. */
void trm_topology_limit(trm_topology *self, uint32_t processors);
/* Sets the number of processes to bind. If there are more cores than processes, each gets an equal share.
 * Call this last. */
void trm_topology_divide(trm_topology *self, unsigned processes);
/* A rank's cores, for another rank of its host. */
typedef struct trm_core_share {
    unsigned long cpus[128];
    unsigned count, each;
    bool floating;
} trm_core_share;

void trm_topology_lend(const trm_topology *self, trm_core_share *out);
/* Adds as many processes as trm_topology_divide has set, which are bound as the lender would bind them.
 * Returns false if this process may not use those cores, or without memory. */
bool trm_topology_borrow(trm_topology *self, const trm_core_share *share);

/* Whether the launcher (or, without one, the parent) has the same CPU set as this process, which means that
 * it did not bind the ranks. Slurm's daemon is not confined to the job's CPUs, so `trireme run` sets
 * TRM_UNBOUND_VARIABLE when it tells srun not to bind. */
bool trm_topology_set_is_shared(const trm_topology *self);
#define TRM_UNBOUND_VARIABLE "TRIREME_UNBOUND"

/* The name of the process between mpirun and a rank. It must not match `pkill trireme`. */
#define TRM_KEEPER_NAME "trm-keeper"
/* Returns the nearest ancestor of `process` that is a known launcher or its daemon; 0 if there is none. */
pid_t trm_topology_launcher_of(pid_t process);
/* How many cores that launcher may use; at least as many as this process was given. */
unsigned trm_topology_launcher_cores(const trm_topology *self);

/* How many cores this rank has; at least 1. */
unsigned trm_topology_cores(const trm_topology *self);
/* How many cores the machine (or the container) has. */
unsigned trm_topology_machine_cores(const trm_topology *self);

/* Binds the calling process to core (or node) `index`, modulo their number. Ignores a failure to set the
 * memory policy. TRM_ELAUNCH: the system refused the CPU binding. */
trm_status trm_topology_bind(const trm_topology *self, trm_grain grain, unsigned index, trm_err *err);
/* Whether that confines each process to its own share of the cores. */
bool trm_topology_binds_apart(const trm_topology *self, trm_grain grain);
/* Binds the calling process to the places of all the indexes, below `count`, whose bits are in `set`. Memory
 * comes from the node that first touches it. Returns false if that fails. */
bool trm_topology_bind_set(const trm_topology *self, trm_grain grain, const uint64_t *set, unsigned count);
/* Describes the binding that trm_topology_bind chooses: "core 3 (cpus 3,35), NUMA node 1". */
void trm_topology_describe(const trm_topology *self, trm_grain grain, unsigned index, char *out,
                           size_t out_bytes);
#define TRM_GPUS_MAX 64u /* of a host */
typedef enum trm_gpu_vendor {
    TRM_GPU_NVIDIA = 0x10de,
    TRM_GPU_AMD = 0x1002,
    TRM_GPU_INTEL = 0x8086
} trm_gpu_vendor;
typedef struct trm_gpu {
    trm_gpu_vendor vendor;
    unsigned model;      /* its PCI device ID */
    char address[24];    /* on the bus, as Linux writes it: "0000:81:00.0" */
    unsigned first_core; /* the lowest of the cores that are nearest to it */
} trm_gpu;

/* Lists the host's GPUs of one vendor, in the order of the PCI bus, and returns their number. It searches for
 * devices, which is slow. */
unsigned trm_topology_gpus(trm_gpu out[TRM_GPUS_MAX]);

#endif
