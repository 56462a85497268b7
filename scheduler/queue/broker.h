/* The dealer's file work. One *exchange* follows the queue's log, evicts silent allocations, appends at most
 * one entry of its own, and sums up what the dealer must know. It is a work item, which the dealer submits
 * again and again, and may touch only in between.
 *
 * A failed exchange keeps the request's results and returns for the next one. The answer also tells if a
 * later leader has joined, or if others have evicted this allocation. */
#ifndef TRM_SCHEDULER_QUEUE_BROKER_H
#define TRM_SCHEDULER_QUEUE_BROKER_H

#include "jobs/queue/queue.h"
#include "jobs/queue/queue_patrol.h"
#include "runtime/os/background.h"
#include "scheduler/queue/placer.h"

/* Adjacent commands of one submission and size. */
typedef struct trm_lot {
    trm_queue_ref first;
    uint32_t count;
    uint64_t list;
    trm_needs needs;
    int32_t priority;
    uint32_t seconds;           /* expected of each */
    uint32_t attempt, failures; /* its number; of the earlier attempts */
    trm_placement placement;
    uint8_t halts_on;
} trm_lot;
typedef TRM_VEC(trm_lot) trm_lots;

typedef struct trm_exchange_request {
    uint64_t now_ns, wall_ms;
    uint32_t seconds;            /* left for a command */
    trm_queue_profile ranks;     /* its deadline, hosts, cores and shapes */
    trm_writer results, returns; /* with attempts; those not held are dropped. Emptied by success */
    trm_writer claims, lanes;
    trm_working_ranks hosts;
    trm_needs room; /* no rank has more that is free */
    uint32_t deaths_max;
    bool awaits_ranks;     /* a rank that has not resynced may still run what an earlier leader gave it */
    uint64_t known;        /* commands that the dealer still has */
    bool reconciles;       /* salvage or return all that the allocation holds, except `kept` */
    trm_int_map kept;      /* command → its attempt */
    trm_int_map accounted; /* as for trm_queue_salvage */
} trm_exchange_request;

enum { TRM_STOPPED_SOON = 1, TRM_STOPPED_NOW };

typedef struct trm_exchange_answer {
    trm_status status; /* TRM_EFENCED: a later leader has joined. The rest is set only with TRM_OK */
    trm_err err;
    bool wrote, has_news;
    bool was_evicted;         /* nothing that the dealer has is held any more */
    bool holds_unknown;       /* the allocation may hold other commands than the dealer knows of */
    trm_lots lots;            /* newly claimed */
    trm_placed_offers offers; /* the first that fit a rank, by priority and age */
    bool has_late;            /* commands would fit, but not into the time */
    bool awaits_host;         /* as in trm_placer */
    bool has_work;            /* any submission is unfinished */
    trm_int_map unheld;       /* those of `kept` whose attempt is not held */
    trm_int_map stopped;      /* ID → TRM_STOPPED_…, of those that have claims */
    uint32_t halt_margin;     /* the least of those that have claims */
    uint32_t allocations;
    uint64_t others_alive_ns; /* as in trm_queue_patrol */
    bool has_held_back;       /* commands are held only because of `awaits_ranks` */
    trm_queue_summary farm;
} trm_exchange_answer;

typedef struct trm_broker {
    trm_work work;
    trm_exchange_request request;
    trm_exchange_answer answer;
} trm_broker;

/* `farm`: the only submission to claim for, or 0. `fs` and `path` must outlive the work item. NULL: no
 * memory. */
trm_broker *trm_broker_create(trm_fs *fs, const char *path, trm_queue_writer by, uint64_t farm);

#endif
