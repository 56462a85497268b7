/* Collector internals, shared by collector.c (adding) and collector_spill.c (spilling). */
#ifndef TRM_WORKERS_COLLECTOR_SELF_H
#define TRM_WORKERS_COLLECTOR_SELF_H

#include "jobs/split_points.h"
#include "workers/sort/collector.h"
#include "workers/sort/fold_table.h"
#include "workers/sort/key.h"
#include "workers/sort/sort.h"

/* A pair that takes more than this share of the arena is a spill of its own. */
#define TRM_COLLECTOR_PAIR_SHARE 4u
/* Bytes that may be written after a pair's end by copies in whole words. */
#define TRM_COLLECTOR_SLACK 16u

typedef enum trm_collector_partitioning {
    TRM_COLLECTOR_ONE = 0, /* one partition */
    TRM_COLLECTOR_BY_HASH,
    TRM_COLLECTOR_BY_SORTING /* sorted as a whole, cut when written */
} trm_collector_partitioning;

struct trm_collector {
    /* Hot: what every pair touches. */
    trm_fold_table *table;   /* of the data set that pairs are added to; NULL: they are kept */
    uint8_t *pairs;          /* where the next pair goes */
    trm_sort_entry *entries; /* the newest; they grow down from the arena's end */
    size_t count, count_max; /* with one more there would be no room */
    trm_collector_partitioning partitioning;
    bool begun;
    uint32_t first_partition;   /* of that data set … */
    const trm_key_order *order; /* … and how its keys are kept */
    size_t pair_bytes_max;
    uint64_t value_bytes_max;
    uint64_t records_in, bytes_in;

    trm_collector_options options; /* with one data set at least */
    trm_fold_table *tables;        /* by data set; used are those with a fold */
    trm_arena arena;               /* of the pairs that are kept */
    trm_run_writer *writer;
    uint8_t *waiting; /* with a combiner: the pair for which a spill makes room */
    char *path;
    uint32_t task, attempt, spills;
    uint64_t sort_ns;
    const char *scratch_dir; /* NULL: spills are never merged */
    uint32_t chunks;         /* runs of spills that are set aside there */
    uint32_t chunk_spills;   /* in the run that is open */
};

static inline trm_sort_entry *trm_collector_entries_end(const trm_collector *self)
{
    return (trm_sort_entry *)(self->arena.base +
                              self->arena.bytes / sizeof(trm_sort_entry) * sizeof(trm_sort_entry));
}

/* Of all data sets. */
static inline uint32_t trm_collector_partitions(const trm_collector *self)
{
    return self->options.partitions * self->options.data_sets;
}

/* The partition of a key that a pair is sorted with; 0 where the whole is sorted. */
static inline uint32_t trm_collector_partition(const trm_collector *self, const void *key, size_t key_len)
{
    const trm_collector_options *o = &self->options;
    return self->partitioning == TRM_COLLECTOR_BY_HASH
               ? trm_key_partition(key, trm_key_group_len(self->order, key, key_len), o->partitions) +
                     self->first_partition
               : self->first_partition;
}

/* collector_spill.c: each writes what is there as one spill and forgets it; nothing when there is nothing. */
trm_status trm_collector_spill_pairs(trm_collector *self, trm_err *err);
trm_status trm_collector_spill_table(trm_collector *self, trm_err *err); /* the one that is turned to */
/* Opens the partition's segment of the present spill. */
trm_status trm_collector_open_segment(trm_collector *self, uint32_t partition, trm_err *err);

/* collector_merge.c. A run with so many spills, or segments, is set aside before the next spill … */
#define TRM_COLLECTOR_SEGMENTS_MAX (16u * 1024u)
trm_status trm_collector_set_aside(trm_collector *self, trm_err *err);
/* … and in the end all that were are merged into one, which stays open. Uses the arena. */
trm_status trm_collector_merge_chunks(trm_collector *self, trm_err *err);
void trm_collector_drop_chunks(trm_collector *self);

/* Writes one pair, straight from the caller, as a spill of its own. */
trm_status trm_collector_spill_pair(trm_collector *self, const void *key, size_t key_len, const void *value,
                                    size_t value_len, trm_err *err);

#endif
