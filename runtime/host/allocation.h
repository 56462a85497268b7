/* The hosts that a batch system has given to this job, as its environment describes them.
 *
 *   Slurm    SLURM_JOB_NODELIST "n[01-03,7],gpu1", with SLURM_JOB_CPUS_PER_NODE and SLURM_TASKS_PER_NODE
 *            "64(x4),32". The tasks count only if the job has asked for some (SLURM_NTASKS or
 *            SLURM_NTASKS_PER_NODE): otherwise Slurm repeats the CPUs there.
 *   OpenPBS  the file PBS_NODEFILE: a host's name on one line per slot
 *   LSF      LSB_MCPU_HOSTS "a 4 b 2": each host with its slots */
#ifndef TRM_RUNTIME_OS_ALLOCATION_H
#define TRM_RUNTIME_OS_ALLOCATION_H

#include <stddef.h>
#include <stdint.h>

#define TRM_ALLOCATION_HOSTS_MAX 65536u
#define TRM_ALLOCATION_NAME_BYTES 256u

typedef enum trm_batch_system {
    TRM_BATCH_NONE,
    TRM_BATCH_SLURM,
    TRM_BATCH_PBS,
    TRM_BATCH_LSF
} trm_batch_system;

typedef struct trm_allocated_host {
    char *name;
    uint32_t cpus;  /* cores or hardware threads; 0: the batch system does not say */
    uint32_t slots; /* the ranks that the job has asked for; 0: it has not */
} trm_allocated_host;

typedef struct trm_allocation { /* zero-initialise */
    trm_batch_system system;
    trm_allocated_host *hosts;
    uint32_t count, room;
} trm_allocation;

/* The batch system in whose allocation this process runs. */
trm_batch_system trm_allocation_system(void);

/* Writes a name for people, such as "Slurm job 17", or else "process 4 on HOST". */
void trm_allocation_label(char *out, size_t bytes);

/* Reads the environment, and may read a file. There are no hosts outside an allocation, if its description is
 * malformed, or without memory. Close `self` in any case. */
void trm_allocation_read(trm_allocation *self);
void trm_allocation_close(trm_allocation *self);

/* These add the hosts of a text in one of the formats above. They return false if the text is malformed or
 * has too many hosts, or without memory; some hosts may have been added by then. */
bool trm_allocation_add_slurm(trm_allocation *self, const char *list);
bool trm_allocation_add_pbs(trm_allocation *self, const char *lines);
bool trm_allocation_add_lsf(trm_allocation *self, const char *pairs);

/* Returns item `index`, from 0, of a Slurm list of counts; 0 if there is none or `list` is NULL. */
uint32_t trm_slurm_count_at(const char *list, uint32_t index);
/* In a step on only some of the job's hosts, sets SLURM_TASKS_PER_NODE to one for each host of the job. Open
 * MPI pairs that list with the job's hosts, and fails on one that is left without a task. */
void trm_slurm_cover_all_hosts(void);

/* Returns the cores that the job has on host `index`; 0 if that is unknown. `cores_here` is the number of
 * cores of the calling host. It stands for each host of OpenPBS and LSF, which start a job on one of them,
 * and tells whether Slurm counts hardware threads. */
uint32_t trm_allocation_cores(const trm_allocation *self, uint32_t index, uint32_t cores_here);

#endif
