/* The control plane's dependencies: files, messages, randomness and disk timing. They are function tables,
 * so a simulator can replace them; time is passed in. */
#ifndef TRM_RANK_PLATFORM_H
#define TRM_RANK_PLATFORM_H

#include "jobs/model/identity/task_key.h"
#include "runtime/os/background.h"
#include "jobs/plan/task_sizes.h"
#include "runtime/os/fs.h"
#include "runtime/mpi/transport.h"
#include "scheduler/state/replica.h"

typedef struct trm_platform {
    trm_fs *fs;
    trm_background *background; /* runs blocking file operations; NULL: they run inline */
    trm_transport *transport;
    const char *transport_name;         /* for the status; NULL: the job uses no MPI */
    uint64_t (*entropy)(void *context); /* as trm_clock_entropy */
    uint64_t (*disk_ns)(void *context); /* as in replog_raft.h; NULL: a thread writes this rank's log */
    /* Called for every log item after it is applied; may be NULL. */
    trm_replica_observer_cb observer;
    uint32_t segment_bytes;          /* size of a log's first segment; 0: the default */
    size_t snapshot_bytes;           /* as in replog_raft.h */
    const uint64_t *longest_turn_ns; /* longest control loop iteration; NULL: not measured */
    uint32_t coordinator;            /* the rank that prepares this launch; the same on all ranks */
    uint64_t cores_given;            /* for the coordinator: as in idle_cores.h; 0: unknown */
    trm_status (*read_records)(struct trm_record_cutter *cutter, trm_err *err); /* for trm_capacity */
    trm_status (*read_keys)(const struct trm_record_cutter *of, trm_task_key *out,
                            trm_err *err); /* for --reuse */
    /* Asks for another launch, with `rank` as its coordinator; NULL: there will be none. */
    void (*hand_over)(void *context, uint32_t rank);
    void *context;
} trm_platform;

#endif
