/* The part of the table (queue_table.h) that knows which submissions were repeated or removed. It outlasts
 * their files, so that a dependency or a key of --once never changes its meaning. No function calls a file.
 *
 * A submission has at most one repeat, so an original and its repeats form a *chain*. */
#ifndef TRM_JOBS_QUEUE_UPKEEP_QUEUE_PAST_H
#define TRM_JOBS_QUEUE_UPKEEP_QUEUE_PAST_H

#include "jobs/queue/queue_entry.h"
#include "runtime/base/array.h"
#include "runtime/base/int_map.h"

/* The values are stored. Each kind is followed by all who follow the one before. */
typedef enum trm_queue_link {
    TRM_LINK_REST,   /* it runs what --halt has left out of a success */
    TRM_LINK_AGAIN,  /* it stands for a failure in --after and in the queue's status */
    TRM_LINK_REPAIR, /* also in `wait ID`, `queue --word` and `cancel` */
    TRM_LINKS
} trm_queue_link;

/* Zero it to begin. */
typedef struct trm_queue_past {
    trm_int_map repeats;             /* ID → TRM_LINKS times the ID of its repeat, plus the link */
    trm_u64_vec removed;             /* ascending: twice an ID, plus 1 if it did not succeed */
    TRM_VEC(trm_queue_removal) keys; /* of those with a key */
    trm_int_map retired;             /* the allocations that may not join again */
} trm_queue_past;

void trm_queue_past_close(trm_queue_past *self);

/* These return false if out of memory. */
bool trm_queue_past_link(trm_queue_past *self, uint64_t id, uint64_t repeat, trm_queue_link link);
/* Takes an entry's `removals`, and drops them from `failures`. */
bool trm_queue_past_remove(trm_queue_past *self, trm_reader removals, trm_int_map *failures);
/* Fills the empty `out`: each repeat → the original of its chain. */
bool trm_queue_past_originals(const trm_queue_past *self, trm_int_map *out);

/* Returns the repeat of `id`, or 0. */
uint64_t trm_queue_past_next(const trm_queue_past *self, uint64_t id);
/* Returns the submission that stands for `id` to one who follows links of the kind `least`. */
uint64_t trm_queue_past_latest(const trm_queue_past *self, uint64_t id, trm_queue_link least);
bool trm_queue_past_is_removed(const trm_queue_past *self, uint64_t id);
bool trm_queue_past_is_removed_failure(const trm_queue_past *self, uint64_t id);
static inline size_t trm_queue_past_count_removed(const trm_queue_past *self)
{
    return self->removed.count;
}
/* Returns the removed submission that had this key, or 0. */
uint64_t trm_queue_past_owner_of(const trm_queue_past *self, trm_queue_key once);

/* Writes nothing for an empty one. Equal states give equal bytes. */
void trm_queue_past_encode(const trm_queue_past *self, trm_writer *out);
/* Fills an empty one. Returns false if the bytes are malformed or memory runs out. */
bool trm_queue_past_decode(trm_queue_past *self, trm_reader in);

#endif
