/* Shared by dealer.c (exchanges and the end), dealer_orders.c (what ranks hold), dealer_leases.c and
 * dealer_plan.c (what runs where). */
#ifndef TRM_SCHEDULER_QUEUE_DEALER_SELF_H
#define TRM_SCHEDULER_QUEUE_DEALER_SELF_H

#include "runtime/base/clock.h"
#include "scheduler/queue/broker.h"
#include "scheduler/queue/dealer.h"

#define RATES_MAX 16u
#define RATE_PERIODS 3u

/* Sums of needs. Room is negative on a rank that has commands in advance. */
typedef struct amount {
    int64_t cores, memory_mib, gpus;
} amount;

static inline void amount_add(amount *self, trm_needs needs, int64_t times)
{
    self->cores += needs.cores * times;
    self->memory_mib += needs.memory_mib * times;
    self->gpus += needs.gpus * times;
}

/* An order, until it is acknowledged. */
typedef struct deal {
    trm_lot lot; /* of one command */
    uint32_t task, attempt, rank;
    uint64_t since_ns;
    uint8_t halts_on;  /* as in its order; after its report: it has made its rank pause */
    uint8_t stopped;   /* TRM_STOPPED_…: what its rank has been told */
    bool is_adopted;   /* an earlier leader gave it, so its priority is unknown */
    bool is_displaced; /* the allocation no longer holds its command for it */
    bool is_reported;
    bool is_unchecked;            /* adopted, and no reconciliation has begun since */
    bool counts;                  /* its result counts towards a halt */
    struct deal *next, *previous; /* on its rank, oldest first; after its report, only `next` in a batch */
} deal;

typedef TRM_VEC(struct trm_dealer_message) dealer_outbox;

typedef struct dealer_rank {
    trm_needs capacity;
    amount used;
    int32_t gpus_refused; /* its free shares are on fewer devices than this; 0: not known */
    deal *first, *last;
    uint32_t dealt;
    uint32_t host;          /* trm_queue_host_key */
    uint64_t leased_ns;     /* when its last lease was sent; 0: none was */
    uint64_t checked_after; /* it gets no lease before so many reconciliations are done */
    bool has_resynced, has_warned;
    uint8_t lost_to;   /* trm_queue_cause; not 0: its commands are taken back when its lease has ended */
    bool has_strays;   /* it may still have commands that were taken back */
    uint32_t pauses;   /* unacknowledged results that have made it pause */
    uint32_t faults;   /* in a row */
    uint64_t pause_ns; /* it gets no order before this */
    uint64_t mean_us;  /* of its recent commands; 0: unknown */
    bool has_finished; /* a command */
    bool is_accounted; /* all that it has finished will be reported */
    dealer_outbox outbox;
} dealer_rank;

/* How many commands of one size have ended in the last periods. */
typedef struct dealer_rate {
    trm_needs needs;
    uint32_t ended[RATE_PERIODS];
} dealer_rate;

struct trm_dealer {
    trm_dealer_config config;
    trm_dealer_status status;
    uint64_t now_ns, wall_ms;
    uint64_t shortest_ns; /* of the commands that have ended here; 0: none has */
    uint32_t seconds;     /* left for a command */
    bool has_begun, has_work, is_plan_due, is_stock_sorted, is_out_of_memory;

    dealer_rank *rank;
    trm_u32_vec senders; /* the ranks with an outbox */
    trm_writer frame;
    trm_int_map deals;  /* by task and attempt */
    trm_int_map losses; /* trm_queue_ref → how often a file has failed it */
    uint32_t next_task;
    uint64_t displaced; /* of status.dealt */

    trm_lots stock;
    trm_placed_offers offers;
    trm_int_map stopped;
    uint32_t halt_margin, counted; /* as in the last answer; results since then that count */
    dealer_rate rate[RATES_MAX];
    TRM_VEC(struct open_rank) open; /* the plan's ranks */
    uint64_t plan_ns, replan_ns, period_ns;

    /* For the next exchange. */
    trm_writer results, returns, claims, lanes;
    deal *reported, *recording; /* whose results are in `results`; in the broker's request */
    bool is_claim_urgent, has_idle_cores;
    bool must_reconcile, is_reconciling;

    trm_broker *broker;
    uint32_t allocations;
    uint64_t exchanged_ns, wrote_ns, news_ns, busy_ns;
    uint64_t failing_ns;                  /* since when exchanges fail; 0: the last has worked */
    uint64_t reconciliations, reconciled; /* begun; the number of the last that has worked */
    uint64_t joined_ns;                   /* 0: it has not yet */
    uint64_t expiry_ns;                   /* when to look at the leases of lost ranks */
    bool awaits_ranks, has_held_back;     /* as in an exchange */
};

/* dealer_orders.c */
void dealer_deal(trm_dealer *self, uint32_t rank, const trm_lot *lot); /* its first command */
void dealer_stock(trm_dealer *self, const trm_lot *lot);
void dealer_return(trm_dealer *self, trm_queue_ref first, uint32_t count);
/* Acknowledges `recording`, and stops the orders that the answer rules out. */
void dealer_settle(trm_dealer *self, const trm_exchange_answer *answer);
bool dealer_send(trm_dealer *self);
void dealer_post(trm_dealer *self, uint32_t rank, trm_wire_type type, trm_order order);
/* Ends all of a rank's attempts with its `lost_to`. */
void dealer_take_back(trm_dealer *self, uint32_t rank);

/* dealer_leases.c */
void dealer_lease(trm_dealer *self, uint32_t rank); /* if one is due and allowed */
void dealer_leases_step(trm_dealer *self, uint64_t *wake_ns);

/* dealer_plan.c */
void dealer_count_ended(trm_dealer *self, trm_needs needs);
void dealer_next_period(trm_dealer *self);
/* Deals from the stock, returns its surplus, and sets `claims`, `is_claim_urgent` and `has_idle_cores`. */
void dealer_plan(trm_dealer *self);

#endif
