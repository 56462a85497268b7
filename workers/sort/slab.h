/* Merge internals: puts the records of segments in order, a few thousand at a time.
 *
 *     segment 0   ▒▒▒▒▒▒▒▒░░░│        ░ the segment's window (slab_cursor.h)
 *     segment 1   ▒▒▒▒▒▒▒▒│           ▒ the *slab*: all keys up to the *bound*, the smallest key that
 *     segment 2     ▒▒▒▒░▒░▒░░░░│       ends a window
 *
 * A slab is sorted by the bytes in which its keys differ, so the cost of a record hardly depends on the
 * number of segments or on how much of a key its neighbours share. Equal keys come in segment order.
 *
 * Each slab searches all of an unsorted window, so one that yields little is sorted. A sorted window that
 * yields nothing waits in a heap, so segments with different ranges of keys cost nothing. */
#ifndef TRM_WORKERS_SLAB_H
#define TRM_WORKERS_SLAB_H

#include "workers/sort/slab_cursor.h"
#include "workers/sort/slab_sums.h"

#define TRM_SLAB_KEYS 4096u     /* divided among the windows, if there is memory; bins need more */
#define TRM_SLAB_WINDOW_MIN 32u /* unless the segment has fewer records */
#define TRM_SLAB_PREFETCHED_MAX 124u
/* The memory for one key of a window. */
#define TRM_SLAB_KEY_BYTES (sizeof(trm_sort_key) + 2 * sizeof(trm_sort_entry))

typedef struct trm_slabs {
    /* The unread entries of the slab. One with 0 records is a record larger than a block: it comes last, and
     * cursor `bound` reads its value. */
    trm_sort_entry *at, *end;
    uint8_t *base; /* of all places */
    trm_merge_cursor *cursors;
    uint32_t count;
    uint32_t bound; /* the cursor whose window ended the slab, or that failed */
    /* Each has room for `count` numbers of cursors: those that wait, and in order those of the slab. */
    uint32_t *heap, *active;
    uint32_t waiting, taking;
    trm_sort_entry *entries; /* twice the room of all windows */
    uint8_t *last_key;       /* of the previous slab; TRM_KEY_BYTES_MAX */
    size_t last_key_len;     /* SIZE_MAX: none */
    size_t prefetched;       /* bytes of a record: those of an average one, up to TRM_SLAB_PREFETCHED_MAX */
    trm_slab_sums sums;
} trm_slabs;

/* Begins after the caller has set all pointers from `base` on, and `count`. Reads nothing. */
void trm_slabs_begin(trm_slabs *self);
/* Makes the next slab, which is not empty, and invalidates the records of the last. Returns TRM_EOF at the
 * end, also on later calls, or the error of cursor `bound`. */
trm_status trm_slabs_next(trm_slabs *self, trm_err *err);

#endif
