/* Collector internals, shared by collector.c (adding) and collector_spill.c (spilling). */
#ifndef TRM_WORKERS_COLLECTOR_SELF_H
#define TRM_WORKERS_COLLECTOR_SELF_H

#include "jobs/model/split_points.h"
#include "workers/sort/collector.h"
#include "workers/sort/fold_table.h"
#include "workers/sort/key.h"
#include "workers/sort/sort.h"

/* A pair larger than the arena size divided by this is spilled on its own. */
#define TRM_COLLECTOR_PAIR_SHARE 4u
/* Word-sized copies may write this many bytes past the end of a pair. */
#define TRM_COLLECTOR_SLACK 16u

typedef enum trm_collector_partitioning {
    TRM_COLLECTOR_ONE = 0, /* one partition */
    TRM_COLLECTOR_BY_HASH,
    TRM_COLLECTOR_BY_SORTING /* sorted together, partitioned when written */
} trm_collector_partitioning;

struct trm_collector {
    /* Hot fields, used for every pair. */
    trm_fold_table *table;   /* of the current data set; NULL: buffer the pairs */
    uint8_t *pairs;          /* where the next pair goes */
    trm_sort_entry *entries; /* the newest; they grow down from the arena's end */
    size_t count, count_max; /* buffered pairs; the limit that forces a spill */
    trm_collector_partitioning partitioning;
    bool begun;
    uint32_t first_partition;   /* of the current data set */
    const trm_key_order *order; /* key encoding of the current data set */
    size_t pair_bytes_max;
    uint64_t value_bytes_max;
    uint64_t records_in, bytes_in;

    trm_collector_options options; /* data_sets is at least 1 */
    trm_fold_table *tables;        /* by data set; used only if it has a fold */
    trm_arena arena;               /* memory for buffered pairs */
    trm_run_writer *writer;
    uint8_t *waiting; /* with a combiner: the pair that triggered the spill */
    char *path;
    uint32_t task, attempt, spills;
    uint64_t sort_ns;
    const char *scratch_dir; /* NULL: spills are never merged */
    uint32_t chunks;         /* runs moved to scratch_dir for merging */
    uint32_t chunk_spills;   /* in the run that is open */
};

static inline trm_sort_entry *trm_collector_entries_end(const trm_collector *self)
{
    return (trm_sort_entry *)(self->arena.base +
                              self->arena.bytes / sizeof(trm_sort_entry) * sizeof(trm_sort_entry));
}

/* Total number of partitions in all data sets. */
static inline uint32_t trm_collector_partitions(const trm_collector *self)
{
    return self->options.partitions * self->options.data_sets;
}

/* The partition under which a pair with this key is sorted; 0 for globally sorted output. */
static inline uint32_t trm_collector_partition(const trm_collector *self, const void *key, size_t key_len)
{
    const trm_collector_options *o = &self->options;
    return self->partitioning == TRM_COLLECTOR_BY_HASH
               ? trm_key_partition(key, trm_key_group_len(self->order, key, key_len), o->partitions) +
                     self->first_partition
               : self->first_partition;
}

/* collector_spill.c: these write the pairs or the table as one spill and clear them. They do nothing if there
 * is no data. */
trm_status trm_collector_spill_pairs(trm_collector *self, trm_err *err);
trm_status trm_collector_spill_table(trm_collector *self, trm_err *err); /* of the current data set */
/* Opens the partition's segment of the present spill. */
trm_status trm_collector_open_segment(trm_collector *self, uint32_t partition, trm_err *err);

/* collector_merge.c. A run that reaches spills_max spills, or this many segments, becomes a chunk in
 * scratch_dir before the next spill. */
#define TRM_COLLECTOR_SEGMENTS_MAX (16u * 1024u)
trm_status trm_collector_set_aside(trm_collector *self, trm_err *err);
/* Merges all chunks into one run, which stays open. Uses the arena. */
trm_status trm_collector_merge_chunks(trm_collector *self, trm_err *err);
void trm_collector_drop_chunks(trm_collector *self);

/* Writes one pair, straight from the caller, as a spill of its own. */
trm_status trm_collector_spill_pair(trm_collector *self, const void *key, size_t key_len, const void *value,
                                    size_t value_len, trm_err *err);

#endif
