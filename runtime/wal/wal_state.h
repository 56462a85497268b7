/* The state that results from applying a log's records in order: the hard state, and the entries with
 * their terms. Replay and writing share this code, so they cannot diverge. No I/O. */
#ifndef TRM_RUNTIME_WAL_WAL_STATE_H
#define TRM_RUNTIME_WAL_WAL_STATE_H

#include "runtime/wal/wal_format.h"

/* Entries from `first` up to the next run have this term. */
typedef struct wal_run {
    uint64_t first;
    uint64_t term;
} wal_run;

typedef struct wal_kept {
    const uint8_t *payload; /* in a segment's bytes */
    uint64_t term;
    uint32_t len;
    uint8_t type;
} wal_kept;

typedef struct wal_state {
    trm_wal_hard_state hard;
    uint64_t base_index; /* entries start after this index */
    uint64_t base_term;
    uint64_t last_index;
    wal_run *runs;
    size_t runs_len;
    size_t runs_capacity;
    bool keep;      /* remember where the payloads are */
    wal_kept *kept; /* the entry `index` is kept[index - kept_base - 1] */
    size_t kept_capacity;
    uint64_t kept_base;
} wal_state;

void wal_state_init(wal_state *self, bool keep);
void wal_state_close(wal_state *self);
/* Begins from the header of the first segment that is read. */
void wal_state_begin(wal_state *self, const wal_header *header);
/* TRM_ECORRUPT: the record is malformed or contradicts earlier ones; the message names no file or offset.
 * TRM_ENOMEM. */
trm_status wal_state_apply(wal_state *self, const wal_record *record, trm_err *err);
/* The term at base_index <= index <= last_index. */
uint64_t wal_state_term_at(const wal_state *self, uint64_t index);
/* Drops the entries that a snapshot up to (index, term) covers. False: the log lacks that entry, so all
 * entries were dropped and the caller must write a reset record. */
bool wal_state_cover(wal_state *self, uint64_t index, uint64_t term);
void wal_state_forget(wal_state *self);

/* An iterator over the entries of a WAL_ENTRIES record. */
typedef struct wal_entries {
    trm_reader reader;
    uint64_t next_index;
} wal_entries;
void wal_entries_init(wal_entries *self, const wal_record *record);
/* Returns false at the end or on malformed data; self->reader tells which. */
bool wal_entries_next(wal_entries *self, trm_wal_entry *out);

#endif
