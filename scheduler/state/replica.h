/* A rank's own copy of the job table: it follows the replicated log.
 *
 *     log ─ next ─▶ table            (snapshots of the table go the other way, to bound the log)
 *                     ▲
 *                     └── the master, while this rank leads
 *
 * Every voter and learner keeps one, so that whichever leads next has the table already. Control
 * loop: one thread. */
#ifndef TRM_SCHEDULER_STATE_REPLICA_H
#define TRM_SCHEDULER_STATE_REPLICA_H

#include "jobs/table/table.h"
#include "runtime/replog/replog.h"

typedef struct trm_replica trm_replica;
/* Called after `item` was applied to the replica's table, or failed to apply and set `health`. */
typedef void (*trm_replica_observer_cb)(void *context, const trm_replica *replica,
                                        const trm_replog_item *item);

struct trm_replica {
    trm_replog *log; /* borrowed */
    trm_table table;
    uint64_t applied; /* index of the last applied item */
    trm_status
        health; /* TRM_OK, or why the table cannot follow the log any more (ECORRUPT, EVERSION, ENOMEM) */
    trm_err why;
    /* Set by the master; NULL if there is no master or its job has not begun. */
    const trm_table_watch *watch;
    /* Set by the master; called before the whole table is replaced, which invalidates all pointers into
     * it. */
    void (*restoring)(void *context);
    void *context;
    trm_replica_observer_cb observer; /* NULL: none */
    void *observer_context;
};

void trm_replica_init(trm_replica *self, trm_replog *log);
/* No master may be attached. The log stays open. */
void trm_replica_close(trm_replica *self);
/* Steps the log and applies a bounded number of commands. Returns whether it made progress, and lowers
 * *wake_ns to the deadline for the next call. A master calls this from its own step; without a master, the
 * control loop must call it. */
bool trm_replica_step(trm_replica *self, uint64_t now_ns, uint64_t *wake_ns);
/* Applies all available items (the log's contents when it was opened) without stepping the log. Returns
 * TRM_OK, or `health` with the reason in `err`. */
trm_status trm_replica_catch_up(trm_replica *self, trm_err *err);

/* On the leader: the index up to which the log outlives this launch. Compare it with `applied`. */
uint64_t trm_replica_stable(const trm_replica *self);

#endif
