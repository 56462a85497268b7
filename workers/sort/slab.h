/* Merge internals: puts the records of sorted segments in order, a few thousand at a time.
 *
 *     segment 0   ▒▒▒▒▒▒▒▒░░░│        ░ the segment's *window*: the next keys of its present block
 *     segment 1   ▒▒▒▒▒▒▒▒│           ▒ the *slab*: all keys up to the *bound*, the smallest key that
 *     segment 2     ▒▒▒▒▒▒░░░░░░│       ends a window
 *
 * A slab is sorted in the cache by the bytes in which its keys differ, so the cost of a record hardly depends
 * on the number of segments or on how much of a key its neighbours share. Consecutive records with the same
 * key have one entry. A heap of the segments' first keys finds those that take part, so segments with
 * different ranges of keys cost nothing. Equal keys come in segment order. */
#ifndef TRM_WORKERS_SLAB_H
#define TRM_WORKERS_SLAB_H

#include "workers/runs/run_reader.h"
#include "workers/sort/sort.h"

#define TRM_SLAB_KEYS 4096u     /* divided among the windows, if there is memory */
#define TRM_SLAB_WINDOW_MIN 32u /* unless the segment has fewer records */
/* The memory for one key of a window. */
#define TRM_SLAB_KEY_BYTES (sizeof(trm_sort_key) + 2 * sizeof(trm_sort_entry))

typedef struct trm_merge_file {
    trm_file *file;
    uint32_t users; /* cursors still reading it; 0: closed */
} trm_merge_file;

typedef struct trm_merge_cursor {
    trm_segment_reader reader;
    trm_merge_file *file; /* NULL: everything is read */
    uint32_t source;      /* the caller's number of the segment */
    uint8_t data;         /* as in trm_segment_at */
    trm_sort_key *window;
    uint32_t room, count; /* of the window */
    uint32_t taken;       /* keys of the window that are in the slab */
} trm_merge_cursor;

typedef struct trm_slabs {
    /* The unread entries of the slab. One with 0 records is a record larger than a block: it comes last, and
     * cursor `bound` reads its value. */
    trm_sort_entry *at, *end;
    uint8_t *base; /* of all places */
    trm_merge_cursor *cursors;
    uint32_t count;
    uint32_t bound; /* the cursor whose window ended the slab, or that failed */
    /* `count` numbers of cursors. Those that wait form a heap at the start, and those of the slab follow;
     * the others have ended. */
    uint32_t *order;
    uint32_t waiting, taking;
    trm_sort_entry *entries; /* twice the room of all windows */
    uint8_t *last_key;       /* of the previous slab; TRM_KEY_BYTES_MAX */
    size_t last_key_len;     /* SIZE_MAX: none */
} trm_slabs;

/* Begins after the caller has set base, cursors, count, order, entries and last_key. Reads nothing. */
void trm_slabs_begin(trm_slabs *self);
/* Makes the next slab, which is not empty, and invalidates the records of the last. Returns TRM_EOF at the
 * end, also on later calls, or the error of cursor `bound`. */
trm_status trm_slabs_next(trm_slabs *self, trm_err *err);

/* Fills a cursor's window, and drops its file once the whole segment is in memory. */
trm_status trm_merge_cursor_fill(trm_merge_cursor *self, uint8_t *base, trm_err *err);
/* Drops a cursor's reference to its file. */
void trm_merge_cursor_release(trm_merge_cursor *self);

#endif
