/* Merges sorted segments, from any number of files, into one stream of groups: a key with its values.
 *
 *     segments ─┬─ as many as memory and file descriptors allow ──▶ slabs ──▶ groups
 *               └─ too many: neighbours are merged in passes, the smallest first (folded and
 *                  combined on the way), into scratch runs that are removed once read
 *
 * Memory: the arena holds the slab (slab.h) and one or two block buffers per segment. If a value is larger
 * than a block, up to half of the arena is used to assemble it. A wide fold needs room for two values. The
 * merge needs TRM_MERGE_BYTES in addition.
 *
 * Values are streamed, so a key's values need not fit in memory. Equal keys are grouped across all
 * segments. Pairs with equal keys and tails (key_order.h) come in segment order, or as one value if their
 * source has a fold.
 */
#ifndef TRM_WORKERS_MERGE_H
#define TRM_WORKERS_MERGE_H

#include "workers/runs/run_reader.h"
#include "workers/runs/run_writer.h"
#include "workers/sort/arena.h"
#include "workers/sort/folds.h"
#include "workers/sort/group.h"

#define TRM_MERGE_FAN_IN_MAX 512u  /* open segments; also capped at half the fd limit */
#define TRM_MERGE_FAN_IN_MIN 4u    /* lower bound, whatever the fd limit */
#define TRM_MERGE_RECENT_FILES 64u /* kept open besides, for other segments; fewer under a low fd limit */
#define TRM_MERGE_ARENA_BYTES_MIN (1024u * 1024u)
#define TRM_MERGE_BYTES (TRM_BLOCK_READER_BYTES + TRM_RUN_WRITER_BYTES + 256u * 1024u)

#define TRM_MERGE_CURSORS_BYTES_MIN (TRM_MERGE_ARENA_BYTES_MIN / 2) /* enough for a pass */

/* The arena in which a wide fold can merge values of `len` bytes, with any key. */
static inline uint64_t trm_merge_bytes_to_fold(uint64_t len)
{
    return 2 * (len + TRM_KEY_BYTES_MAX + TRM_RUN_RECORD_HEAD_BYTES_MAX) + TRM_MERGE_CURSORS_BYTES_MIN;
}

typedef struct trm_merge trm_merge;

typedef struct trm_merge_options {
    trm_fs *fs;
    trm_arena arena;          /* caller-owned; at least TRM_MERGE_ARENA_BYTES_MIN */
    size_t arena_bytes_max;   /* to which large values may stretch it (elastic_arena.h); 0: they may not */
    const char *scratch_dir;  /* private; where passes put their runs; copied */
    uint64_t value_bytes_max; /* of a value that `combine` emits */
    uint64_t merge_bytes;     /* size of the arena that will merge such a value; 0: of `arena` */
    const trm_key_order *order;
    const trm_fold *fold[TRM_SOURCES_MAX];   /* by source; NULL: none */
    trm_combine_cb combine[TRM_SOURCES_MAX]; /* by source, or NULL; intermediate passes only */
    void *combine_context;
    bool folds_sources; /* all sources have the same fold; if it is wide, a group has one value for all */
    trm_compress_policy *policy; /* for scratch runs; gets decode timings; may be NULL */
    uint64_t (*now_ns)(void);    /* may be NULL */
} trm_merge_options;

typedef struct trm_merge_stats {
    uint64_t records_in;        /* in the input segments */
    uint64_t groups;            /* groups returned */
    uint64_t stored_bytes_read; /* so far, from input segments and scratch runs */
    uint64_t passes;            /* intermediate merges */
    uint64_t pass_stored_bytes; /* written by intermediate merges */
} trm_merge_stats;

/* Copies the options; what they point to must outlive the merge. Serves one reduce after
 * another. TRM_ENOMEM. */
trm_status trm_merge_create(trm_merge **out, const trm_merge_options *options, trm_err *err);
void trm_merge_destroy(trm_merge *self); /* closes; NULL is fine */

/* Begins a merge of `count` segments (copied; their paths are borrowed until close), and runs all passes but
 * the last. `name` (copied), such as "r12.a0", makes its scratch file names unique in the directory. Any
 * failure leaves the merge closed. TRM_ELOST and TRM_ECORRUPT concern an input: see trm_merge_lost. */
trm_status trm_merge_open(trm_merge *self, const char *name, const trm_segment_at *segments, size_t count,
                          trm_err *err);
/* Gets the next group in key order, valid until the next call. Skips unread values of the previous group.
 * Returns TRM_EOF after the last group, or TRM_ELIMIT if a value exceeds the buffer. */
trm_status trm_merge_next(trm_merge *self, trm_group **group, trm_err *err);
/* Takes the pairs of a merge without folds and tails, in order. `some` may take the first of the sorted
 * entries [at, end), if each is one record, and returns the first that it leaves. `one` gets all other pairs.
 */
typedef struct trm_pair_sink {
    const trm_sort_entry *(*some)(void *context, const uint8_t *base, const trm_sort_entry *at,
                                  const trm_sort_entry *end);
    trm_status (*one)(void *context, const void *key, size_t key_len, const void *value, size_t value_len);
    void *context;
} trm_pair_sink;
/* Alternative to reading groups: gives all pairs to `sink`. */
trm_status trm_merge_pass(trm_merge *self, const trm_pair_sink *sink, trm_err *err);
/* Another: writes all pairs, folded or combined, to the open segment of
 * `writer`. */
trm_status trm_merge_write(trm_merge *self, trm_run_writer *writer, trm_err *err);
/* Closes files and removes scratch. Safe in every state. */
void trm_merge_close(trm_merge *self);

/* After TRM_ELOST or TRM_ECORRUPT, returns the unreadable input segment, so that its map can run again, or
 * NULL if a scratch run of this merge failed. Valid until the next open or destroy; the caller owns its
 * path. */
const trm_segment_at *trm_merge_lost(const trm_merge *self);
void trm_merge_stats_get(const trm_merge *self, trm_merge_stats *out);

#endif
