/* The bytes of the write-ahead log: segments, records, snapshots. No I/O.
 * runtime/wal/README.md specifies them.
 *
 * The seed and the chain make a record valid at only one position of one segment, so stale data from an
 * earlier use of the file is never accepted. `synced` is the segment's durable length when the record was
 * written. A valid record after a bad one thus shows whether the bad one had been durable (damage) or not
 * (a crash).
 */
#ifndef TRM_RUNTIME_WAL_WAL_FORMAT_H
#define TRM_RUNTIME_WAL_WAL_FORMAT_H

#include "runtime/wal/wal.h"

#define WAL_HEADER_BYTES 100u
#define WAL_RECORD_HEADER_BYTES 24u
#define WAL_SNAPSHOT_HEADER_BYTES 56u
#define WAL_SEGMENT_BYTES_MAX (1u << 30)
/* The largest valid index, so that arithmetic on decoded values cannot overflow. */
#define WAL_INDEX_MAX (1ull << 62)

typedef enum wal_record_type {
    WAL_ENTRIES = 1,    /* u64 first index, then entries: varint term, u8 type, blob payload */
    WAL_HARD_STATE = 2, /* u64 term, u64 vote, u64 commit */
    WAL_TRUNCATE = 3,   /* u64 first index to discard */
    WAL_RESET = 4       /* u64 index, u64 term: discard all, continue after this entry */
} wal_record_type;

typedef struct wal_header {
    uint64_t log_id;
    uint64_t sequence;
    uint64_t capacity;
    uint64_t first_index;   /* of the next entry when the segment was begun */
    uint64_t previous_term; /* of the entry before it */
    trm_wal_hard_state hard;
    uint64_t previous_end;   /* where the segment before ends, 0 for the first */
    uint32_t previous_chain; /* the crc of its last record */
    uint32_t seed;           /* set by encode and decode */
} wal_header;

typedef struct wal_record {
    size_t at; /* offset in the segment */
    uint8_t type;
    uint32_t crc;
    uint32_t chain;
    uint32_t number;
    uint32_t synced;
    const uint8_t *payload;
    uint32_t len;
} wal_record;

static inline uint64_t wal_round_up(uint64_t value, uint64_t to)
{
    return (value + to - 1) / to * to;
}

/* Fills a whole block and sets header->seed. */
void wal_header_encode(wal_header *header, uint8_t out[TRM_WAL_BLOCK_BYTES]);
/* TRM_ECORRUPT, TRM_EVERSION; the message does not name the file. */
trm_status wal_header_decode(wal_header *out, const uint8_t *bytes, size_t len, trm_err *err);

/* Fills in the position-dependent fields of a batch's records: crc, chain, number, synced and the seed bits.
 * Advances *chain and *number past the batch. */
void wal_stamp(uint8_t *records, size_t len, uint32_t seed, uint32_t synced, uint32_t *chain,
               uint32_t *number);
/* Reads the record at `at` in a batch that this process built. Returns the offset of the next one. */
size_t wal_batch_record(const uint8_t *records, size_t len, size_t at, wal_record *out);

/* An iterator over the records of an untrusted segment. */
typedef struct wal_cursor {
    const uint8_t *bytes;
    size_t len;
    size_t at;
    uint32_t seed;
    uint32_t chain;
    uint32_t number;
} wal_cursor;

void wal_cursor_init(wal_cursor *self, const uint8_t *bytes, size_t len, uint32_t seed);
/* Gets the next valid record in the chain. False: there is none at self->at, which is the start of a block if
 * everything before it is intact. */
bool wal_cursor_next(wal_cursor *self, wal_record *out);

typedef struct wal_remains {
    size_t begun;       /* 1 if there is an unfinished write at the cursor */
    size_t synced_max;  /* largest `synced` in valid records after the cursor; 0: none */
    size_t observer_at; /* offset of the record with synced_max */
    size_t end;         /* end of the last valid record after the cursor; 0: none */
} wal_remains;
/* Scans the rest of the segment, from where the cursor stopped. */
void wal_cursor_remains(const wal_cursor *self, wal_remains *out);

void wal_snapshot_encode(uint8_t out[WAL_SNAPSHOT_HEADER_BYTES], uint64_t log_id,
                         const trm_wal_snapshot *meta, uint32_t content_crc);
/* Decodes and checks a whole snapshot file; out->config points into `bytes`. */
trm_status wal_snapshot_decode(trm_wal_snapshot *out, uint64_t *log_id, const uint8_t *bytes, size_t len,
                               trm_err *err);

#endif
