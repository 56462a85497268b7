/* Watches the other allocations of a queue, and says when one has lost its lease.
 *
 * An allocation renews its lease with every entry. Its commands run only while its last entry is younger than
 * TRM_LEASE_RUN_MS, and others evict it after they have observed TRM_LEASE_MS of silence. A watcher that
 * could not use the log itself gives all others time to write again, so that a pause which they share evicts
 * nobody. */
#ifndef TRM_JOBS_QUEUE_QUEUE_PATROL_H
#define TRM_JOBS_QUEUE_QUEUE_PATROL_H

#include "jobs/queue/queue_table.h"
#include "runtime/base/array.h"

#define TRM_LEASE_RENEW_MS 20000u
#define TRM_LEASE_RUN_MS 100000u
#define TRM_LEASE_MS 120000u

typedef TRM_VEC(struct trm_watched_allocation) trm_watched_allocations;

/* Zero it to begin. */
typedef struct trm_queue_patrol {
    /* Every other allocation that holds commands was alive at this time or later. */
    uint64_t alive_ns;

    /* Private. */
    uint64_t looked_ns;
    trm_watched_allocations watched;
} trm_queue_patrol;

/* Call after each successful use of the log, which began at `now_ns`. Returns an allocation to evict, or 0.
 */
uint64_t trm_queue_patrol_look(trm_queue_patrol *self, const trm_queue_table *table, uint64_t own,
                               uint64_t now_ns, uint64_t wall_ms);
void trm_queue_patrol_close(trm_queue_patrol *self);

/* Whether an allocation may be evicted without being watched. Clocks may be wrong, so a long silence is
 * enough only if it had reached its time limit, or if it holds nothing that could start again. */
bool trm_queue_is_expendable(const trm_queue_table *table, const trm_queue_allocation *allocation,
                             uint64_t wall_ms);

#endif
