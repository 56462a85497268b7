/* See disk_lag.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "runtime/replog/disk_lag.h"

#include "runtime/base/clock.h"

#include <string.h>

typedef struct trm_unsynced_update {
    uint64_t sequence, added_ns;
    trm_log_position last; /* zero: it has no entries */
    size_t bytes;
} unsynced;

void trm_disk_lag_close(trm_disk_lag *self)
{
    TRM_VEC_CLOSE(&self->unsynced);
    trm_int_map_close(&self->peers);
}

bool trm_disk_lag_add(trm_disk_lag *self, const trm_raft_update *update, bool awaits_disk, uint64_t now_ns)
{
    unsynced added = {.sequence = update->persist_sequence, .added_ns = now_ns};
    for (size_t i = 0; i < update->entries_len; i++) {
        added.last = (trm_log_position){update->entries[i].index, update->entries[i].term};
        added.bytes += update->entries[i].len;
    }
    TRM_PUSH(&self->unsynced, added);
    self->unsynced_bytes += added.bytes;
    self->newest = added.sequence;
    if (awaits_disk || self->unsynced_bytes > TRM_LAG_BYTES_MAX)
        self->awaited = added.sequence;
    return !self->unsynced.failed;
}

/* Never asks while a sync is under way, unless something waits: snapshots are written in the gaps. */
bool trm_disk_lag_take_sync(trm_disk_lag *self, uint64_t now_ns, uint64_t *wake_ns)
{
    if (self->awaited <= self->requested) {
        if (self->newest == self->synced || self->synced < self->requested)
            return false;
        if (now_ns < self->sync_ns) {
            *wake_ns = self->sync_ns < *wake_ns ? self->sync_ns : *wake_ns;
            return false;
        }
    }
    self->requested = self->newest;
    self->sync_ns = now_ns + TRM_LAG_SYNC_MS * TRM_NS_PER_MS;
    return true;
}

bool trm_disk_lag_synced(trm_disk_lag *self, uint64_t sequence)
{
    const unsynced *all = self->unsynced.at;
    size_t done = 0;
    bool has_moved = false;
    for (; done < self->unsynced.count && all[done].sequence <= sequence; done++) {
        self->unsynced_bytes -= all[done].bytes;
        self->synced = all[done].sequence;
        if (!all[done].last.index)
            continue;
        self->durable = all[done].last;
        has_moved = true;
    }
    self->unsynced.count -= done;
    if (done)
        memmove(self->unsynced.at, all + done, self->unsynced.count * sizeof *all);
    return has_moved;
}

uint64_t trm_disk_lag_persisted(const trm_disk_lag *self, uint64_t now_ns)
{
    if (!self->unsynced.count || self->synced < self->awaited)
        return self->synced;
    return now_ns > self->unsynced.at->added_ns + TRM_LAG_MS_MAX * TRM_NS_PER_MS ? self->synced
                                                                                 : self->newest;
}

/* Without memory the report is lost, like any message. */
void trm_disk_lag_hear(trm_disk_lag *self, uint64_t node, trm_log_position durable)
{
    if (durable.term > self->term) {
        trm_int_map_close(&self->peers);
        self->term = durable.term;
    }
    if (durable.term == self->term && durable.index > trm_int_map_get(&self->peers, node + 1))
        trm_int_map_put(&self->peers, node + 1, durable.index);
}

static bool has_majority(const trm_disk_lag *self, const trm_raft_members *members, uint64_t index)
{
    uint32_t have = 0;
    for (uint32_t i = 0; i < members->count; i++)
        have +=
            members->member[i].voter && trm_int_map_get(&self->peers, members->member[i].node + 1) >= index;
    return 2 * have > trm_raft_members_voters(members);
}

/* As for a commit, only entries of the leader's term are counted (thesis 3.6.2). */
void trm_disk_lag_count(trm_disk_lag *self, const trm_raft_members *members, uint64_t term,
                        uint64_t committed)
{
    for (uint32_t i = 0; i < members->count && term == self->term && self->stable < committed; i++) {
        uint64_t index = trm_int_map_get(&self->peers, members->member[i].node + 1);
        if (index > self->stable && has_majority(self, members, index))
            self->stable = index < committed ? index : committed;
    }
}
