/* The in-memory part of the log: the entries after a snapshot. Tracks which of them have been handed out
 * for writing and which are durable. No I/O.
 *
 *     base          durable        handed        last
 *      │              │              │             │
 *   ───┴──────────────┴──────────────┴─────────────┘
 *   gone   on the disk   being written   not taken yet
 */
#ifndef TRM_RUNTIME_CONSENSUS_RAFT_LOG_H
#define TRM_RUNTIME_CONSENSUS_RAFT_LOG_H

#include "runtime/consensus/raft.h"

/* Limit on tracked disk writes in flight. Further writes are merged into the newest. */
#define RAFT_LOG_WRITES_MAX 64u

/* Once write `sequence` is durable, so are all entries up to `last`. */
typedef struct raft_log_write {
    uint64_t sequence;
    uint64_t last;
} raft_log_write;

typedef struct raft_log {
    trm_raft_entry *slots;
    size_t capacity;
    size_t head; /* the entry `base_index + 1` is slots[head] */
    size_t len;
    uint64_t base_index; /* index of the last compacted entry */
    uint64_t base_term;
    size_t bytes; /* of payloads, and of slots in use */
    uint64_t handed;
    uint64_t durable;
    raft_log_write writes[RAFT_LOG_WRITES_MAX];
    uint32_t writes_len;
} raft_log;

void raft_log_init(raft_log *self, uint64_t base_index, uint64_t base_term);
void raft_log_close(raft_log *self);

static inline uint64_t raft_log_last(const raft_log *self)
{
    return self->base_index + self->len;
}
/* base_index < index <= last. */
static inline const trm_raft_entry *raft_log_at(const raft_log *self, uint64_t index)
{
    return &self->slots[self->head + (size_t)(index - self->base_index - 1)];
}
/* base_index <= index <= last. */
static inline uint64_t raft_log_term(const raft_log *self, uint64_t index)
{
    return index == self->base_index ? self->base_term : raft_log_at(self, index)->term;
}
/* Whether the entry is known to be of this term: false also when it is not in memory. */
bool raft_log_has(const raft_log *self, uint64_t index, uint64_t term);
/* An entry's contribution to `bytes`. */
static inline size_t raft_log_cost(size_t len)
{
    return len + sizeof(trm_raft_entry);
}

/* Reserves slots for `more` entries after the last, so that appending empty entries cannot fail. */
trm_status raft_log_reserve(raft_log *self, size_t more, trm_err *err);
/* Copies the consecutive `entries` into the log, replacing everything from the first one's index on (Raft
 * paper, figure 2, AppendEntries rules 3 and 4). On TRM_ENOMEM the log is unchanged. */
trm_status raft_log_put(raft_log *self, const trm_raft_entry *entries, size_t len, trm_err *err);
/* Forgets the entries up to `index` <= durable. */
void raft_log_compact(raft_log *self, uint64_t index);
/* Discards all entries. The log continues after the given entry, which a durable snapshot covers. */
void raft_log_reset(raft_log *self, uint64_t index, uint64_t term);

/* The last index <= `index` (and >= base_index) whose term is not above `term`; base_index
 * when there is none. */
uint64_t raft_log_find_term(const raft_log *self, uint64_t index, uint64_t term);
/* The last TRM_RAFT_CONFIG at or before `index`; NULL: none in memory. */
const trm_raft_entry *raft_log_find_config(const raft_log *self, uint64_t index);

/* Hands out the entries not yet handed out, as part of write `sequence`. Returns their number. */
size_t raft_log_hand_out(raft_log *self, uint64_t sequence, const trm_raft_entry **out);
/* All writes up to `sequence` are durable. Returns whether `durable` has moved. */
bool raft_log_written(raft_log *self, uint64_t sequence);

#endif
