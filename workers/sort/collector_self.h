/* Collector internals, shared by collector.c (adding) and collector_spill.c (spilling). */
#ifndef TRM_WORKERS_COLLECTOR_SELF_H
#define TRM_WORKERS_COLLECTOR_SELF_H

#include "jobs/model/stages/split_points.h"
#include "workers/sort/collector.h"
#include "workers/sort/pair_buffer.h"
#include "workers/sort/vector_growth.h"

/* A pair larger than its data set's share of the arena divided by this is spilled on its own. */
#define TRM_COLLECTOR_PAIR_SHARE 4u

struct trm_collector {
    trm_pair_buffer *buffer;   /* of the current data set */
    trm_vector_table *vectors; /* takes its place; or NULL */
    bool begun;
    uint32_t first_partition;   /* of the current data set */
    const trm_key_order *order; /* key encoding of the current data set */
    size_t pair_bytes_max;
    uint64_t value_bytes_max;

    trm_collector_options options;             /* data_sets is at least 1 */
    trm_pair_buffer *buffers;                  /* by data set */
    uint32_t *ends;                            /* in a spill, by partition: the end of its entries */
    trm_vector_table tables[TRM_OUTPUTS_MAX];  /* by data set, in the arena of its buffer; zero if unused */
    trm_vector_growth growth[TRM_OUTPUTS_MAX]; /* of those tables */
    trm_elastic_arena doubled;                 /* of the first buffer; all zero unless it has moved */
    trm_fold trial_fold; /* an open row at the length of its first value, while that is in the buffer */
    bool on_trial;
    trm_collector_paths paths;
    trm_pair_trace traces[TRM_OUTPUTS_MAX]; /* of the last spills */
    trm_run_writer *writer;
    uint8_t *waiting; /* with a combiner: the pair that triggered the spill */
    char *path;
    uint32_t task, attempt, spills;
    uint64_t sort_ns;
    const char *scratch_dir; /* NULL: spills are never merged */
    uint32_t chunks;         /* runs moved to scratch_dir for merging */
    uint32_t chunk_spills;   /* in the run that is open */
};

/* Total number of partitions in all data sets. */
static inline uint32_t trm_collector_partitions(const trm_collector *self)
{
    return self->options.partitions * self->options.data_sets;
}

/* collector_spill.c: writes the pairs of the current data set, if any, as one spill and forgets them. */
trm_status trm_collector_spill(trm_collector *self, trm_err *err);
/* Makes sure that a run is open and takes one more spill. */
trm_status trm_collector_begin_spill(trm_collector *self, trm_err *err);
/* The partition, among those of all data sets, of an encoded key of the current one. */
uint32_t trm_collector_partition_of(const trm_collector *self, const void *key, size_t key_len);
/* Opens the partition's segment of the present spill. */
trm_status trm_collector_open_segment(trm_collector *self, uint32_t partition, trm_err *err);

/* Bytes that end every key, and that the sort leaves out. */
size_t trm_collector_suffix(const trm_collector *self);
/* Writes sorted entries of the buffer's records to the open segment, folded or combined. `pair_bytes` is the
 * size of an average record. */
trm_status trm_collector_write_sorted(trm_collector *self, trm_sort_entry *entries, size_t count,
                                      size_t pair_bytes, trm_err *err);

/* collector_bins.c: writes the segments of a spill whose pairs are in bins. *kept is the number of records
 * that a fold has left. */
trm_status trm_collector_write_bins(trm_collector *self, size_t *kept, trm_err *err);

/* collector_vectors.c: trm_collector_add and trm_collector_spill for a data set with a vector table. The
 * spill does not empty the table. */
trm_status trm_collector_add_vector(trm_collector *self, const void *key, size_t key_len, const void *value,
                                    size_t len, trm_err *err);
trm_status trm_collector_spill_vectors(trm_collector *self, trm_err *err);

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
