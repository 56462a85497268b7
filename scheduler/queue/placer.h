/* Which of a queue's free commands an allocation should take, and on which hosts. Part of the broker.
 *
 * A host that could not start a submission's command gets no more of them, and a failed command is not
 * retried on a host where its submission has only failed. Both rules hold only while another host could take
 * the command. A command that is interrupted again and again goes behind the others of its priority. */
#ifndef TRM_SCHEDULER_QUEUE_PLACER_H
#define TRM_SCHEDULER_QUEUE_PLACER_H

#include "jobs/queue/queue_table.h"
#include "runtime/base/array.h"

#define TRM_OFFERS_MAX 256u
#define TRM_RETRY_PATIENCE_MS 60000u /* for another host to begin on a submission that has failed here */

typedef struct trm_working_rank {
    uint32_t host; /* trm_queue_host_key */
    trm_needs capacity;
} trm_working_rank;
typedef TRM_VEC(trm_working_rank) trm_working_ranks;

typedef struct trm_placement {
    uint32_t avoids[TRM_QUEUE_BAD_HOSTS_MAX]; /* hosts, and then zeros */
    bool may_move;                            /* its host may give it back */
    bool starts_at_once;                      /* it must not be claimed or dealt in advance */
} trm_placement;

typedef struct trm_placed_offer {
    trm_queue_offer is;
    uint64_t age; /* for trm_goes_before */
    trm_placement placement;
} trm_placed_offer;
typedef TRM_VEC(trm_placed_offer) trm_placed_offers;

/* Zero it, and set the first fields before each use. */
typedef struct trm_placer {
    trm_queue_table *table;
    uint64_t allocation, now_ns;
    const trm_working_ranks *ranks;

    bool awaits_host; /* of the last list: a retry will be offered here unless another host begins */

    trm_int_map waiting; /* private: ID → since when its retries wait for another host */
} trm_placer;

void trm_placer_close(trm_placer *self);
bool trm_placement_allows(const trm_placement *self, uint32_t host);
trm_placement trm_placer_place(const trm_placer *self, trm_queue_ref ref, trm_needs needs);
/* Fills `out` with up to TRM_OFFERS_MAX trm_placed_offer, by precedence. Returns whether further commands
 * would fit, but not into `seconds`. No rank has more than `room` free. */
bool trm_placer_list_offers(trm_placer *self, uint32_t seconds, trm_needs room, trm_placed_offers *out);

/* Whether work of one priority and age goes before another's. */
static inline bool trm_goes_before(int32_t priority, uint64_t age, int32_t other_priority, uint64_t other_age)
{
    return priority != other_priority ? priority > other_priority : age < other_age;
}

#endif
