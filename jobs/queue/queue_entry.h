/* An entry of a queue's log. Its parts are all optional, and take effect together, in the order of the
 * struct.
 *
 * Lists stay encoded: a trm_reader stands for borrowed bytes, and each `_next` takes one item from a copy of
 * it, or returns false at the end or if the reader has failed. */
#ifndef TRM_JOBS_QUEUE_QUEUE_ENTRY_H
#define TRM_JOBS_QUEUE_QUEUE_ENTRY_H

#include "jobs/model/commands/needs.h"
#include "jobs/queue/queue_log.h"
#include "jobs/queue/queue_result.h"

#define TRM_QUEUE_GROUPS_MAX 4096u /* sizes in a submission */
#define TRM_QUEUE_TEXT_BYTES 512u
#define TRM_QUEUE_NOTE_BYTES 256u
#define TRM_QUEUE_SHAPES_MAX 16u

static inline trm_reader trm_queue_bytes(const trm_writer *list)
{
    trm_reader in = {0};
    if (list->len)
        trm_reader_init(&in, list->data, list->len);
    return in;
}

/* The next commands of a list, which have one size. */
typedef struct trm_queue_group {
    uint32_t count;
    trm_needs needs;
} trm_queue_group;

enum { TRM_HALT_ON_FAILURE = 1, TRM_HALT_ON_SUCCESS = 2 };

typedef struct trm_queue_halt {
    uint32_t count; /* so many results stop the submission; 0: none do */
    uint8_t on;     /* which results count */
    bool now;       /* running commands are stopped too */
} trm_queue_halt;

static inline bool trm_queue_halt_counts(unsigned on, const trm_queue_result *result)
{
    return on & (trm_queue_succeeded(result) ? TRM_HALT_ON_SUCCESS : TRM_HALT_ON_FAILURE);
}

/* What the table keeps of a request. */
typedef struct trm_queue_terms {
    uint64_t list; /* the token that names its list; never 0 */
    int32_t priority;
    uint32_t takes_s; /* 0: not given */
    trm_queue_halt halt;
    uint32_t starts_max; /* so many interruptions fail a command; 0: none do. Stored as a field */
} trm_queue_terms;

typedef struct trm_queue_request {
    trm_queue_terms terms;
    trm_reader groups;
    trm_reader after;                /* varints: twice an ID, plus 1 if it need not succeed */
    trm_queue_key once;              /* zeros: none */
    char text[TRM_QUEUE_TEXT_BYTES]; /* for people */
    uint64_t repeats;                /* the submission whose commands without a success it has; 0: none */
    bool is_repair;                  /* TRM_LINK_REPAIR (upkeep/queue_past.h) */
    uint64_t parent; /* one of its commands has submitted this with a key and a dependency; 0: none */
} trm_queue_request;

typedef struct trm_queue_removal {
    uint64_t id;
    trm_queue_key once;
} trm_queue_removal;

/* Who writes for an allocation. Its launcher has epoch and term 0. */
typedef struct trm_queue_writer {
    uint64_t allocation; /* random; 0: the entry concerns none */
    uint64_t epoch, term;
} trm_queue_writer;

/* What an allocation says of itself. */
typedef struct trm_queue_profile {
    char label[96];                /* "Slurm job 8812" */
    uint64_t boot, processes, pid; /* of its launcher (runtime/host/machine.h) */
    bool writes_output;            /* it writes a farm's output */
    uint64_t deadline_ms;          /* since 1970; 0: none */
    uint32_t hosts, cores;
    uint32_t shapes;                       /* 0: its ranks have not started */
    trm_needs shape[TRM_QUEUE_SHAPES_MAX]; /* of its largest ranks */
} trm_queue_profile;

/* Asks for the oldest free commands of one size and priority. */
typedef struct trm_queue_claim {
    trm_needs needs;
    int32_t priority;
    uint32_t seconds; /* leaves out commands that are expected to take longer */
    uint32_t count;
} trm_queue_claim;

typedef struct trm_queue_entry {
    uint64_t wall_ms;
    trm_reader removals; /* of ended submissions */
    trm_reader retires;  /* varints: allocations that may never join again, unless they have joined by now */
    trm_reader cancels;  /* varints: IDs */
    trm_queue_request request; /* present if it has a list */
    trm_reader note;           /* a farm's state, of which the table keeps the latest */
    trm_reader remarks;        /* results outside any submission, which only a farm reads */

    trm_queue_writer by;
    bool joins;
    trm_queue_profile profile; /* if it joins */
    trm_reader results;
    trm_reader attempts; /* results with a cause; their commands are free again */
    trm_reader returns;  /* varints: references to commands that have not begun */
    trm_reader claims;
    trm_reader lanes; /* varints: the lane of each claim (queue_table.h); any further claims have lane 0 */
    uint64_t evicts;  /* not 0: anyone removes the allocation, whose last entry this must be */
} trm_queue_entry;

void trm_queue_entry_encode(const trm_queue_entry *self, trm_writer *out);
/* Checks every list too. `self` then borrows the bytes. */
bool trm_queue_entry_decode(trm_queue_entry *self, trm_reader in);

/* As trm_queue_log_read, with decoded entries. */
typedef trm_status trm_queue_entry_visitor(void *context, uint64_t number, const trm_queue_entry *entry,
                                           trm_err *err);
trm_status trm_queue_entries_read(const trm_queue_dir *dir, uint64_t first, uint64_t last,
                                  trm_queue_entry_visitor *visit, void *context, trm_err *err);

bool trm_queue_number_next(uint64_t *out, trm_reader *in);
void trm_queue_group_encode(const trm_queue_group *self, trm_writer *out);
bool trm_queue_group_next(trm_queue_group *self, trm_reader *in);
void trm_queue_removal_encode(const trm_queue_removal *self, trm_writer *out);
bool trm_queue_removal_next(trm_queue_removal *self, trm_reader *in);
void trm_queue_claim_encode(const trm_queue_claim *self, trm_writer *out);
bool trm_queue_claim_next(trm_queue_claim *self, trm_reader *in);
void trm_queue_terms_encode(const trm_queue_terms *self, trm_writer *out);
void trm_queue_terms_decode(trm_queue_terms *self, trm_reader *in);
void trm_queue_profile_encode(const trm_queue_profile *self, trm_writer *out);
void trm_queue_profile_decode(trm_queue_profile *self, trm_reader *in);
/* Whether one of the allocation's ranks is large enough. */
bool trm_queue_profile_holds(const trm_queue_profile *self, trm_needs needs);

#endif
