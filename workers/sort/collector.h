/* Takes the pairs that a task emits and leaves a run: sorted by (partition, key), combined or
 * folded, spilled whenever its memory is full.
 *
 * Each data set has an equal share of the arena for its pairs (pair_buffer.h or vector_table.h), and spills
 * on its own.
 *
 * No malloc, lock or system call per record; a spill costs a sort and large writes. A pair larger than a
 * quarter of that share becomes a separate spill, written directly from the caller's memory. The collector
 * rejects pairs that would not fit in a reduce's memory.
 *
 * Each executor creates one collector and reuses it for every attempt, so its memory stays warm.
 */
#ifndef TRM_WORKERS_COLLECTOR_H
#define TRM_WORKERS_COLLECTOR_H

#include "workers/runs/run_writer.h"
#include "workers/sort/arena.h"
#include "workers/sort/folds.h"
#include "workers/sort/group.h"

#define TRM_COLLECTOR_BYTES_MIN (512u * 1024u)
#define TRM_COLLECTOR_SPILLS_MAX 16u

typedef struct trm_collector trm_collector;
struct trm_split_points;
struct trm_pair_buffer;
struct trm_pair_trace;
struct trm_vector_table;

typedef struct trm_collector_options {
    trm_fs *fs;
    /* caller-owned memory for pairs and tables, at least TRM_COLLECTOR_BYTES_MIN; the collector allocates
     * only TRM_RUN_WRITER_BYTES more, a queue per data set and 4 bytes per partition */
    trm_arena arena;
    size_t arena_bytes_max; /* to which large values may stretch it (elastic_arena.h); 0: they may not */
    uint32_t partitions;    /* 1 … TRM_PARTITIONS_MAX */
    /* each has `partitions` consecutive partitions; 0: pairs for a reduce, treated as one */
    uint32_t data_sets;
    uint64_t record_bytes_max;                   /* limit for values; for keys, TRM_KEY_BYTES_MAX */
    uint64_t merge_bytes;                        /* size of a reduce's arena (trm_value_bytes_max) */
    const trm_key_order *order[TRM_OUTPUTS_MAX]; /* by data set; must outlive the pairs */
    const trm_fold *fold[TRM_OUTPUTS_MAX];       /* by data set; NULL: no fold */
    uint32_t source;                             /* of all pairs */
    const struct trm_split_points *split_points; /* for globally sorted output; NULL: partition by hash */
    trm_combine_cb combine;                      /* NULL: none; not with a fold */
    void *combine_context;
    bool (*is_remote)(void *context, uint32_t partition); /* for the policy; NULL: all are local */
    void *is_remote_context;
    trm_compress_policy *policy; /* NULL: never compress */
    uint64_t (*now_ns)(void);    /* NULL: nothing is measured */
    uint64_t seed;               /* hash seed for the table; unpredictable to users */
    /* A private directory on the run's file system, where a map with many spills merges them. Merging needs
     * another TRM_MERGE_BYTES and an arena of at least TRM_MERGE_ARENA_BYTES_MIN. Copied. NULL: never
     * merge. */
    const char *scratch_dir;
    uint32_t spills_max; /* merge above this; 0: TRM_COLLECTOR_SPILLS_MAX per data set */
    /* Without a fold: the number of pairs in the first spill. The limit n becomes 2n + 1 after each spill, so
     * that small inputs exercise `combine` as large ones do. 0: spill when memory is full. */
    uint32_t pairs_first;
    bool leaves_bins;   /* the run is read once, so its merge may as well do the sorting (run.h) */
    bool folds_at_once; /* a user's fold gets each value within its emit, if the table has the key */
    /* For a task of a loop, by data set: what the previous attempt has left in the arena, which a collector
     * with the same options reads and updates (pair_buffer.h). NULL: none. */
    struct trm_pair_trace *traces;
    /* Asked, with combine_context, whether a map's full table may move to an arena twice as large. NULL:
     * never. */
    bool (*may_double)(void *context);
    bool has_checksum; /* for trm_run_totals */
} trm_collector_options;

/* How many spills and bins took the ways that the data chooses. */
typedef struct trm_collector_paths {
    uint32_t spills_in_entries; /* sorted the pairs themselves */
    uint32_t spills_bypassing;  /* had given up the hash table */
    uint32_t spills_replayed;   /* had the pairs and the order of the previous attempt */
    uint32_t bins_sorted, bins_unsorted;
} trm_collector_paths;

typedef struct trm_collector_stats {
    uint64_t records_in, bytes_in; /* pairs added; bytes of their keys and values */
    uint64_t sort_ns;              /* measured only if now_ns is set */
    trm_collector_paths paths;
    trm_run_totals run; /* valid after finish; run.file_bytes 0: there is no run */
} trm_collector_stats;

/* Copies the options; what they point to must outlive the collector. TRM_ENOMEM. */
trm_status trm_collector_create(trm_collector **out, const trm_collector_options *options, trm_err *err);
void trm_collector_destroy(trm_collector *self); /* aborts; NULL is fine */

/* Selects the data set for subsequent pairs; initially 0. */
void trm_collector_turn_to(trm_collector *self, uint32_t data_set);

uint32_t trm_collector_source(const trm_collector *self); /* the source number of its pairs */

/* Begins an attempt, aborting any unfinished one. The first spill creates the file. Copies `path`; returns
 * TRM_ELIMIT if it is too long. */
trm_status trm_collector_begin(trm_collector *self, const char *path, uint32_t task, uint32_t attempt,
                               trm_err *err);
/* Adds a pair, copying the encoded key (key_order.h) and the value. Returns TRM_ERECORD if a limit is
 * exceeded, TRM_EREFUSED if the value has the wrong size for the fold, or the error of a spill. After a
 * failure only abort, begin and destroy may be called. Must not be called from combine. With a vector table,
 * the caller checks that the value fits its row and a merge (trm_merge_bytes_to_fold). */
trm_status trm_collector_add(trm_collector *self, const void *key, size_t key_len, const void *value,
                             size_t value_len, trm_err *err);
/* The buffer of the current data set, for trm_pair_buffer_add_short until the attempt ends. */
struct trm_pair_buffer *trm_collector_buffer(trm_collector *self);
/* Makes the only data set, which has a fold, use a vector table in place of its buffer until the attempt
 * ends. The caller may find keys in *out and change their values. Returns the error of a spill. */
trm_status trm_collector_use_vectors(trm_collector *self, struct trm_vector_table **out, trm_err *err);
/* After that: gets the value of an encoded key, valid until the next pair or vector. A new one is the fold's
 * identity. `len` fits the row and a merge, and `key` is not in the table. Returns TRM_EREFUSED if the key's
 * value has another length, or the error of a spill. */
trm_status trm_collector_vector(trm_collector *self, void **out, const void *key, size_t key_len, size_t len,
                                trm_err *err);
/* Spills the remaining pairs and closes the run. Leaves no file on failure or if nothing was added. */
trm_status trm_collector_finish(trm_collector *self, trm_collector_stats *stats, trm_err *err);
void trm_collector_abort(trm_collector *self);

#endif
