/* Brings saved runs back from the checkpoint into the ranks' stores, for outputs.h.
 *
 *     added ─▶ waits for a rank ─▶ transfer (transfers.h) ─▶ restored, or unreadable: a warning
 *                     ▲                   │
 *                     └───────────────────┘ the rank is lost, or fails and another one may not
 *
 * The master first looks for the run in the bundles.
 * If no rank has room for a run, the job fails and keeps its checkpoint. */
#ifndef TRM_SCHEDULER_MASTER_RESTORES_H
#define TRM_SCHEDULER_MASTER_RESTORES_H

#include "scheduler/master/data/transfers.h"
#include "scheduler/state/run_bundles.h"

typedef struct trm_restores {
    trm_transfers transfers;
    trm_events *events;
    trm_writer waiting;      /* trm_transfer */
    trm_bundle_work *search; /* in progress, or with runs that still need a rank; or NULL */
    uint32_t failed_searches;
    uint32_t next_rank;                        /* for runs whose preferred rank cannot take them */
    uint32_t restored;                         /* since the last event */
    uint8_t has_failed[TRM_RANKS_MAX / 8 + 1]; /* a bit per rank; this bounds the retries */
    bool has_warned, has_announced;
} trm_restores;

/* Borrows its arguments. */
void trm_restores_init(trm_restores *self, const trm_turn *turn, trm_events *events, trm_ranks *ranks);
void trm_restores_close(trm_restores *self);
/* The task must stay committed until its answer. Running out of memory ends this master. */
void trm_restores_add(trm_restores *self, uint32_t task);
typedef enum trm_restore_outcome {
    TRM_RESTORE_UNKNOWN, /* there was no such request */
    TRM_RESTORE_OPEN,
    TRM_RESTORE_DONE,      /* the caller moves the run to `from` */
    TRM_RESTORE_UNREADABLE /* the caller gives the run up */
} trm_restore_outcome;
trm_restore_outcome trm_restores_answered(trm_restores *self, uint32_t from, const trm_transferred *answer);
void trm_restores_step(trm_restores *self, uint64_t *wake_ns);

#endif
