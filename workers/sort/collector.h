/* Takes the pairs that a task emits and leaves a run: sorted by (partition, key), combined or
 * folded, spilled whenever its memory is full.
 *
 * General:  [ pairs, as records of run.h → … ← 16-byte index entries ]  the gap
 *           always has room for a second copy of the index, which the sort needs.
 * Fold:     an open-addressing table of (key, accumulator) updated in place; keys of up to
 *           16 bytes and accumulators of up to 8 lie in the slots, the rest behind them.
 *
 * With several data sets, each one with a fold has its own table, and the others share the space for
 * pairs. The arena is divided evenly.
 *
 * No malloc, lock or system call per record; a spill costs a sort and large writes. A pair larger than a
 * quarter of the memory becomes a separate spill, written directly from the caller's memory. The collector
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
struct trm_fold_table;

typedef struct trm_collector_options {
    trm_fs *fs;
    trm_arena arena;     /* the memory of pairs and table: TRM_COLLECTOR_BYTES_MIN or more, the
                              caller's. Besides it only TRM_RUN_WRITER_BYTES are taken. */
    uint32_t partitions; /* 1 … TRM_PARTITIONS_MAX */
    uint32_t data_sets; /* each with so many partitions, one after the other; 0: pairs for a reduce, as one */
    uint64_t record_bytes_max; /* of a value; keys have TRM_KEY_BYTES_MAX */
    uint64_t merge_bytes;      /* of the arena that reduces merge in (trm_value_bytes_max) */
    const trm_key_order *order[TRM_OUTPUTS_MAX]; /* by data set, as which they outlive the pairs … */
    const trm_fold *fold[TRM_OUTPUTS_MAX];       /* … or NULL */
    uint32_t source;                             /* of all pairs */
    const struct trm_split_points
        *split_points;      /* the output is to be sorted as a whole; NULL: partitions by hash */
    trm_combine_cb combine; /* NULL: none; not with a fold */
    void *combine_context;
    bool (*is_remote)(void *context, uint32_t partition); /* for the policy; NULL: all are local */
    void *is_remote_context;
    trm_compress_policy *policy; /* NULL: never compress */
    uint64_t (*now_ns)(void);    /* NULL: nothing is measured */
    uint64_t seed;               /* of the table's hash, anything that users cannot know */
    /* A private directory on the run's file system: a map of many spills merges them there, which takes
     * TRM_MERGE_BYTES more, and a arena of TRM_MERGE_ARENA_BYTES_MIN. Copied. NULL: it never does. */
    const char *scratch_dir;
    uint32_t spills_max; /* of a run before that; 0: TRM_COLLECTOR_SPILLS_MAX */
    /* Without a fold: how many pairs fill the memory the first time, and each time after it twice as many and
     * one, so that a little input calls `combine` as a large one does. 0: as many as there is room for. */
    uint32_t pairs_first;
} trm_collector_options;

typedef struct trm_collector_stats {
    uint64_t records_in, bytes_in; /* added: keys and values */
    uint64_t sort_ns;              /* with now_ns */
    trm_run_totals run;            /* valid after finish; run.file_bytes 0: there is no run */
} trm_collector_stats;

/* Copies the options; what they point to must outlive the collector. TRM_ENOMEM. */
trm_status trm_collector_create(trm_collector **out, const trm_collector_options *options, trm_err *err);
void trm_collector_destroy(trm_collector *self); /* aborts; NULL is fine */

/* The pairs that are added from now on are of that data set; at first of number 0. */
void trm_collector_turn_to(trm_collector *self, uint32_t data_set);

uint32_t trm_collector_source(const trm_collector *self); /* whose pairs it takes */

/* Begins an attempt; what was not finished before is aborted. The file is made by the first
 * spill. `path` is copied; TRM_ELIMIT when it is too long. */
trm_status trm_collector_begin(trm_collector *self, const char *path, uint32_t task, uint32_t attempt,
                               trm_err *err);
/* Adds a pair, whose key is as it is kept (key_order.h); copies both. TRM_ERECORD over a limit, TRM_EREFUSED
 * when the value is not what the fold takes, or what spilling says. After a failure only abort, begin and
 * destroy may be called. Must not be called from combine. */
trm_status trm_collector_add(trm_collector *self, const void *key, size_t key_len, const void *value,
                             size_t value_len, trm_err *err);
/* The short way, for pairs of short keys and 8-byte values between begin and finish: they may come to
 * wait in this table, without a call; when no more may, they must be settled. NULL: the job has no
 * ready-made fold. Settling fails as adding does. */
struct trm_fold_table *trm_collector_table(trm_collector *self);
trm_status trm_collector_settle(trm_collector *self, trm_err *err);
/* Spills the rest and closes the run. When nothing was added there is no file. On failure
 * there is none either. */
trm_status trm_collector_finish(trm_collector *self, trm_collector_stats *stats, trm_err *err);
void trm_collector_abort(trm_collector *self);

#endif
