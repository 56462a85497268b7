/* Lets a node's log run ahead of its disk: decides when to write, and when to tell the Raft core that an
 * update is persisted. docs/internals/consensus.md has the invariants. A node that uses this must never open
 * its log again in the same group.
 *
 * An entry is *durable* on a node that has synced it, and *stable* once it is committed, and durable on a
 * majority. */
#ifndef TRM_RUNTIME_REPLOG_DISK_LAG_H
#define TRM_RUNTIME_REPLOG_DISK_LAG_H

#include "runtime/base/array.h"
#include "runtime/base/bytes.h"
#include "runtime/base/int_map.h"
#include "runtime/consensus/raft.h"

#define TRM_LAG_SYNC_MS 100u /* between syncs that nothing waits for */
/* A node whose disk is further behind than either waits for it. */
#define TRM_LAG_MS_MAX 1000u
#define TRM_LAG_BYTES_MAX (8u << 20)

typedef struct trm_log_position {
    uint64_t index, term;
} trm_log_position;

/* All zero at first. Sequences are those of the core's updates. */
typedef struct trm_disk_lag {
    TRM_VEC(struct trm_unsynced_update) unsynced; /* the updates, oldest first */
    size_t unsynced_bytes;
    uint64_t newest, awaited, requested, synced; /* sequences */
    uint64_t sync_ns; /* the earliest time for the next sync that nothing waits for */
    trm_log_position durable;

    uint64_t term;     /* of `peers` */
    trm_int_map peers; /* by 1 + node: its durable index */
    uint64_t stable;
} trm_disk_lag;

void trm_disk_lag_close(trm_disk_lag *self);

/* Notes an update that was given to the writer. Returns false if out of memory. */
bool trm_disk_lag_add(trm_disk_lag *self, const trm_raft_update *update, bool awaits_disk, uint64_t now_ns);
/* Whether to write and sync now. */
bool trm_disk_lag_take_sync(trm_disk_lag *self, uint64_t now_ns, uint64_t *wake_ns);
/* Returns whether self->durable has moved. */
bool trm_disk_lag_synced(trm_disk_lag *self, uint64_t sequence);
/* The sequence that a node with a sound disk may call persisted. */
uint64_t trm_disk_lag_persisted(const trm_disk_lag *self, uint64_t now_ns);

/* Notes what a node, or this one, has made durable. */
void trm_disk_lag_hear(trm_disk_lag *self, uint64_t node, trm_log_position durable);
/* On the leader of `term`, whose entries up to `committed` are committed: advances self->stable. */
void trm_disk_lag_count(trm_disk_lag *self, const trm_raft_members *members, uint64_t term,
                        uint64_t committed);

#endif
