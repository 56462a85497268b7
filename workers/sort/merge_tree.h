/* Merge internals: cursors over open segments, and the loser tree that finds the smallest key.
 *
 *            champion                 nodes[0]: the overall winner
 *               │
 *            nodes[1]                 nodes[i]: the loser of the match at i
 *           ╱        ╲                cursor c enters at node (c + count) / 2
 *      nodes[2]    nodes[3]
 *      ╱   ╲        ╱   ╲
 *     c0    c1     c2    c3
 *
 * A node carries the first 8 bytes of its key, so that most matches touch nothing else.
 */
#ifndef TRM_WORKERS_MERGE_TREE_H
#define TRM_WORKERS_MERGE_TREE_H

#include "workers/runs/run_reader.h"
#include "workers/sort/key.h"

typedef struct trm_merge_file {
    trm_file *file;
    uint32_t users; /* cursors still reading it; 0: closed */
} trm_merge_file;

typedef struct trm_merge_cursor {
    trm_segment_reader reader;
    trm_merge_file *file; /* NULL: everything is read */
    uint32_t source;      /* the caller's number of the segment */
    uint8_t data;         /* as in trm_segment_at */
    bool ended;
} trm_merge_cursor;

typedef struct trm_merge_node {
    uint64_t prefix;
    uint32_t cursor;
} trm_merge_node;

typedef struct trm_merge_tree {
    trm_merge_cursor *cursors;
    trm_merge_node *nodes; /* `count` of them */
    uint32_t count;        /* at least 1 */
    uint32_t left;         /* cursors that have not ended */
    bool repeats;          /* the champion has the previous key and segment */
} trm_merge_tree;

/* Moves a cursor to its next record. For a data set, overwrites the source number at the end of the key
 * (key_order.h), because the writer could not know the reader's numbering. */
static inline trm_status trm_merge_cursor_next(trm_merge_cursor *self, trm_err *err)
{
    trm_status status = trm_segment_next(&self->reader, err);
    if (__builtin_expect(self->data && status == TRM_OK && self->reader.key_len, 0))
        ((uint8_t *)(uintptr_t)self->reader.key)[self->reader.key_len - 1] = (uint8_t)(self->data - 1);
    return status;
}

/* Plays all matches. Every cursor must be on its first record or have ended. */
void trm_merge_tree_build(trm_merge_tree *self);
/* Moves the champion to its next record and replays its matches. After a failure the tree must not be used,
 * and the champion is the cursor that failed. */
trm_status trm_merge_tree_advance(trm_merge_tree *self, trm_err *err);

static inline trm_merge_cursor *trm_merge_tree_champion(const trm_merge_tree *self)
{
    return &self->cursors[self->nodes[0].cursor];
}

/* Drops a cursor's reference to its file. */
void trm_merge_cursor_release(trm_merge_cursor *self);

#endif
