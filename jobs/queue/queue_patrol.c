#include "config.h" /* system extensions, before any header of the system */

#include "jobs/queue/queue_patrol.h"

#include "jobs/queue/queue_salvage.h"
#include "runtime/base/clock.h"

#define MS TRM_NS_PER_MS
#define LOOK_MS 1000u
#define GAP_MS_MAX 15000u /* a longer time between two looks is a pause */
#define PROBATION_MS (2 * TRM_LEASE_RENEW_MS)
#define DYING_MS 6000u /* the commands of a dead launcher have five seconds to clean up */

typedef struct trm_watched_allocation {
    uint64_t allocation, last_entry;
    uint64_t alive_ns; /* 0: it has not been seen alive */
    uint64_t due_ns;   /* of its eviction */
    bool is_fresh;     /* the last look has found this entry */
} watched;

static const watched *find(const trm_queue_patrol *self, uint64_t allocation)
{
    TRM_FOR_EACH (seen, &self->watched)
        if (seen->allocation == allocation)
            return seen;
    return NULL;
}

static watched look_at(const trm_queue_patrol *self, const trm_queue_allocation *other, uint64_t now_ns,
                       uint64_t wall_ms)
{
    const watched *before = find(self, other->by.allocation);
    watched seen = {other->by.allocation, other->last_entry, self->looked_ns, now_ns + TRM_LEASE_MS * MS,
                    true};
    uint64_t probation_ns = now_ns + PROBATION_MS * MS;
    if (before && before->last_entry == other->last_entry) {
        seen.alive_ns = before->alive_ns;
        seen.is_fresh = false;
        if (!before->is_fresh) /* a slow look may have found an entry that was younger than its `now_ns` */
            seen.due_ns = before->due_ns;
    }
    if (!self->looked_ns && trm_queue_seems_dead(other, wall_ms)) {
        seen.due_ns = probation_ns;
        seen.is_fresh = false;
    }
    if (now_ns - self->looked_ns > GAP_MS_MAX * MS && seen.due_ns < probation_ns)
        seen.due_ns = probation_ns;
    trm_queue_life life = trm_queue_life_of(&other->profile);
    if (life == TRM_QUEUE_ALIVE)
        seen.alive_ns = UINT64_MAX;
    if (life == TRM_QUEUE_DEAD)
        seen.alive_ns = 0;
    if (life == TRM_QUEUE_DEAD && seen.due_ns > now_ns + DYING_MS * MS)
        seen.due_ns = now_ns + DYING_MS * MS;
    return seen;
}

uint64_t trm_queue_patrol_look(trm_queue_patrol *self, const trm_queue_table *table, uint64_t own,
                               uint64_t now_ns, uint64_t wall_ms)
{
    const trm_queue_allocation *all = table->allocations.at;
    trm_watched_allocations list = {0}; /* whoever is missing for lack of memory gets a whole lease */
    uint64_t due = 0;
    if (self->looked_ns && now_ns - self->looked_ns < LOOK_MS * MS)
        return 0;
    self->alive_ns = UINT64_MAX;
    for (size_t i = 0; i < table->allocations.count; i++) {
        if (all[i].by.allocation == own)
            continue;
        watched seen = look_at(self, &all[i], now_ns, wall_ms);
        TRM_PUSH(&list, seen);
        if (all[i].held && seen.alive_ns < self->alive_ns)
            self->alive_ns = seen.alive_ns;
        if (now_ns >= seen.due_ns)
            due = seen.allocation;
    }
    TRM_VEC_CLOSE(&self->watched);
    self->watched = list;
    self->looked_ns = now_ns;
    return due;
}

void trm_queue_patrol_close(trm_queue_patrol *self)
{
    TRM_VEC_CLOSE(&self->watched);
}

bool trm_queue_is_expendable(const trm_queue_table *table, const trm_queue_allocation *allocation,
                             uint64_t wall_ms)
{
    trm_int_pair pair;
    if (!trm_queue_seems_dead(allocation, wall_ms))
        return false;
    if (trm_queue_life_of(&allocation->profile) == TRM_QUEUE_DEAD)
        return true;
    uint64_t deadline_ms = allocation->profile.deadline_ms;
    if (deadline_ms && deadline_ms < allocation->last_ms + TRM_LEASE_RENEW_MS)
        return true;
    for (size_t at = 0; trm_int_map_next(&table->holders, &at, &pair);)
        if (pair.value == allocation->by.allocation &&
            trm_queue_table_find(table, trm_queue_ref_id(pair.key))->is.stop < TRM_STOP_CANCEL)
            return false;
    return true;
}
