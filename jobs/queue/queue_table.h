/* A queue's unfinished work: a deterministic function of its log, and so a part of the stored format.
 * jobs/queue/README.md has the states. Others may read the structs, but only these functions change
 * them. They make no file call.
 *
 * An entry that does not fit the table must not be written. If memory runs out, the table is broken, and
 * can only be closed. */
#ifndef TRM_JOBS_QUEUE_QUEUE_TABLE_H
#define TRM_JOBS_QUEUE_QUEUE_TABLE_H

#include "jobs/queue/queue_entry.h"
#include "jobs/queue/queue_summary.h"
#include "jobs/queue/upkeep/queue_past.h"
#include "runtime/base/array.h"
#include "runtime/base/int_heap.h"
#include "runtime/base/int_map.h"

#define TRM_QUEUE_ALLOCATIONS_MAX 1024u
#define TRM_QUEUE_HELD_MAX (1u << 19) /* by one allocation, so that their results fit into an entry */
#define TRM_QUEUE_RECENT_MAX 100u
#define TRM_QUEUE_SINGLES_MAX 1024u /* of a group */
#define TRM_QUEUE_BAD_HOSTS_MAX 8u  /* of a submission */
#define TRM_QUEUE_RESTARTS_MAX 1000u

/* The attempts that an unfinished command has had. Those that were not interrupted have failed. */
typedef struct trm_queue_history {
    uint32_t attempts, interruptions;
    uint32_t deaths;    /* of the interruptions */
    uint32_t longest_s; /* of an interrupted one */
    bool is_single;     /* it is free, and has a lane of its own */
} trm_queue_history;

/* A host that has given a command of a submission back, and has had no success with that submission since. */
typedef struct trm_queue_bad_host {
    uint64_t allocation;
    uint32_t host; /* trm_queue_host_key */
    bool is_unfit; /* it cannot even start them */
} trm_queue_bad_host;

/* The free commands of a group are those from `next` to `end`, those returned, and the singles. */
typedef struct trm_queue_range {
    uint32_t first, next, end;
    uint32_t singles;
    trm_needs needs;
    trm_int_heap returned;
} trm_queue_range;

static inline uint32_t trm_queue_range_free(const trm_queue_range *self)
{
    return self->end - self->next + self->returned.count + self->singles;
}

typedef struct trm_queue_submission {
    trm_queue_summary is;
    trm_queue_terms terms;
    uint32_t held;         /* commands that allocations have claimed */
    uint32_t awaited;      /* dependencies that have not ended */
    uint32_t seconds;      /* expected of a command: --takes, or else about the mean so far */
    bool is_offered;       /* its free commands are in the table's classes */
    trm_int_heap waiters;  /* twice the ID of each that depends on it, plus 1 if it need not succeed */
    trm_int_map histories; /* read it with trm_queue_history_of */
    TRM_VEC(trm_queue_bad_host) bad_hosts;
    uint64_t lane; /* of its free commands, except the singles */
    uint32_t ranges;
    trm_queue_range range[];
} trm_queue_submission;

typedef struct trm_queue_allocation {
    trm_queue_writer by; /* its latest leader */
    trm_queue_profile profile;
    uint64_t last_entry, last_ms;
    uint32_t held;
} trm_queue_allocation;
typedef TRM_VEC(trm_queue_allocation) trm_queue_allocations;

/* Zero it to begin. */
typedef struct trm_queue_table {
    uint64_t applied;        /* the number of the last entry */
    trm_int_map submissions; /* unfinished: ID → trm_queue_submission * */
    trm_int_map active;      /* those of them that have claims */
    trm_int_map holders;     /* trm_queue_ref → allocation */
    trm_int_map failures; /* the IDs that have ended without success, and are neither repeated nor removed */
    trm_queue_past past;
    trm_queue_allocations allocations;       /* in the order in which they joined */
    TRM_VEC(struct trm_queue_class) classes; /* private: the free commands, by priority, size and duration */
    trm_int_heap ending;                     /* private */
    uint64_t ended; /* submissions; number N, from 0, is recent[N % TRM_QUEUE_RECENT_MAX] */
    trm_queue_summary recent[TRM_QUEUE_RECENT_MAX];
    uint64_t succeeded, failed; /* commands, ever */
    uint32_t note_len;
    uint8_t note[TRM_QUEUE_NOTE_BYTES];
    bool is_broken; /* memory has run out: it can only be closed */
} trm_queue_table;

/* Either function may be NULL. */
typedef struct trm_queue_watch {
    void (*claimed)(void *context, const trm_queue_submission *of, trm_needs needs, uint32_t position);
    void (*ended)(void *context, const trm_queue_summary *summary);
    void *context;
} trm_queue_watch;

/* Leaves an empty table. */
void trm_queue_table_close(trm_queue_table *self);

/* Whether `entry` may be the next. TRM_EFENCED: its writer is not the allocation's latest leader, does not
 * hold a command that it names, or evicts one that has written since; or it repeats or removes a submission
 * that has been repeated, or repeats a removed one. TRM_EREFUSED: its allocation is retired. TRM_ELIMIT: too
 * many allocations. TRM_ENOMEM. */
trm_status trm_queue_table_check(const trm_queue_table *self, const trm_queue_entry *entry);
/* Applies an entry that has passed the check. `watch` may be NULL. Returns false if out of memory. */
bool trm_queue_table_apply(trm_queue_table *self, const trm_queue_entry *entry, const trm_queue_watch *watch);

/* These return NULL if there is none. The result is valid until the next entry. */
static inline trm_queue_submission *trm_queue_table_find(const trm_queue_table *self, uint64_t id)
{
    return (trm_queue_submission *)(uintptr_t)trm_int_map_get(&self->submissions, id);
}
trm_queue_allocation *trm_queue_table_allocation(const trm_queue_table *self, uint64_t id);
/* Of an unfinished submission, or one that has ended recently. */
const trm_queue_summary *trm_queue_table_summary(const trm_queue_table *self, uint64_t id);
/* Returns the submission that an item of `after` would wait for now. */
uint64_t trm_queue_table_dependency(const trm_queue_table *self, uint64_t item);
/* Of the last submission of a chain, also after its removal. */
bool trm_queue_table_has_failed(const trm_queue_table *self, uint64_t id);
/* How many more results that count would halt it; UINT32_MAX: none would. */
uint32_t trm_queue_halt_margin(const trm_queue_submission *self);

trm_queue_history trm_queue_history_of(const trm_queue_submission *self, uint32_t position);
/* Returns the history after one more attempt. */
trm_queue_history trm_queue_history_after(trm_queue_history history, const trm_queue_result *attempt);
uint32_t trm_queue_host_key(const char *host); /* never 0 */

/* The free commands of one size, priority and lane. Most are in lane 0. A dealer must be able to pass over
 * the others: a submission with bad hosts has twice its ID as its lane, and a command that has failed, or was
 * interrupted after a second or more, has twice its reference plus 1. */
typedef struct trm_queue_offer {
    uint64_t lane;
    trm_needs needs;
    int32_t priority;
    uint64_t count;
    trm_queue_ref oldest; /* if there are any */
    uint64_t late;        /* further ones, which would take too long */
} trm_queue_offer;

/* Iterates by falling priority, from *at = 0. `seconds`: as in a claim. */
bool trm_queue_table_next_offer(trm_queue_table *self, size_t *at, uint32_t seconds, trm_queue_offer *out);

/* A snapshot begins with the number of unfinished submissions, as a u32, and `applied`, as a varint. */
void trm_queue_table_encode(const trm_queue_table *self, trm_writer *out);
/* Fills an empty table. Returns false, and leaves it empty, if the bytes are malformed or memory runs out. */
bool trm_queue_table_decode(trm_queue_table *self, trm_reader in);

#endif
