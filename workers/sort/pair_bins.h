/* Scatters records into bins, by partition and by range of keys, while they are still in the cache. The pairs
 * of a group (key_order.h) share a bin, and keep their order.
 *
 *     [ staged records │ bins │ tree │ chunks → … ]
 *
 * The first staged records are the sample that chooses the ranges. A bin is a list of chunks. */
#ifndef TRM_WORKERS_PAIR_BINS_H
#define TRM_WORKERS_PAIR_BINS_H

#include "workers/sort/key_ranges.h"
#include "workers/sort/key.h"

/* Unless a record needs more. With an odd number of lines, the ends of bins use all sets of the cache. */
#define TRM_PAIR_CHUNK_BYTES (17ul * 64)

/* All offsets count from the first staged record. */
typedef struct trm_pair_bin {
    uint32_t at, end; /* the free part of its last chunk */
    uint32_t records;
    uint32_t first, last; /* chunks; 0: none */
    uint32_t bytes;       /* in closed chunks */
} trm_pair_bin;

/* Its records follow it. */
typedef struct trm_pair_chunk {
    uint32_t next, bytes;
} trm_pair_chunk;

typedef struct trm_pair_bins {
    uint8_t *base;
    trm_pair_bin *bin; /* by partition and range */
    uint32_t count;    /* 0: not open */
    uint32_t partitions;
    trm_dealing dealing;
    size_t tail;
    size_t staging_bytes; /* the room for staged records */
    size_t used, capacity;
    size_t records, bytes, record_bytes_max;
    trm_key_ranges ranges;
} trm_pair_bins;

typedef struct trm_pair_bins_options {
    uint8_t *base;       /* aligned */
    size_t capacity;     /* at most TRM_SORT_BYTES_MAX, with 256 more bytes of slack */
    size_t wanted_bytes; /* of the records that will come */
    uint32_t partitions; /* by hash */
    trm_dealing dealing;
    size_t tail; /* of every key */
} trm_pair_bins_options;

/* Chooses bins for records like the `count` staged ones, which end at `end` and have room for their sort
 * entries. False: the records are in order already, or too few, or memory is short; they are unchanged. */
bool trm_pair_bins_open(trm_pair_bins *self, const trm_pair_bins_options *options, uint8_t *end,
                        size_t count);
/* The most that the next staged records may take, each counted with two sort entries. */
size_t trm_pair_bins_room(const trm_pair_bins *self);
/* Copies the staged records, which end at `end`, to their bins. */
void trm_pair_bins_scatter(trm_pair_bins *self, const uint8_t *end);
/* Closes all chunks. Returns room for two sort entries per record. */
trm_sort_entry *trm_pair_bins_finish(trm_pair_bins *self);

static inline trm_pair_chunk *trm_pair_bins_chunk(const trm_pair_bins *self, uint32_t offset)
{
    return (trm_pair_chunk *)(self->base + offset);
}

#endif
