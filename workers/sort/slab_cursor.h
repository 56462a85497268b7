/* Merge internals: a segment that is being read, and its *window*, the keys of its next records.
 *
 * A window takes a bin (run.h) only as a whole. So its keys may be unsorted, but none of them is greater than
 * an unread one. Outside bins, consecutive records with the same key have one entry. An entry with 0 records
 * is a record larger than a block; the cursor's reader has its value. It is alone in its window, so a segment
 * with such records must have no spare buffer. */
#ifndef TRM_WORKERS_SLAB_CURSOR_H
#define TRM_WORKERS_SLAB_CURSOR_H

#include "workers/runs/run_reader.h"
#include "workers/sort/sort.h"

typedef struct trm_merge_file {
    trm_file *file;
    uint32_t users; /* cursors still reading it; 0: closed */
} trm_merge_file;

typedef struct trm_merge_cursor {
    trm_segment_reader reader;
    trm_merge_file *file; /* NULL: everything is read */
    uint8_t *spare;       /* a second buffer, with which a window reaches into the next block; or NULL */
    trm_sort_key *window; /* has room for `wanted` keys and the segment's largest bin */
    uint32_t wanted, count;
    uint32_t source; /* the caller's number of the segment */
    uint8_t data;    /* as in trm_segment_at */
    bool unsorted;   /* the window has keys of a bin */
    bool ended;      /* the window has all that is left */
    uint8_t idle;    /* slabs in a row that took little or nothing from it */
} trm_merge_cursor;

/* Fills the window, and drops the file once the whole segment is in memory. Invalidates the records that are
 * no longer in the window. Places count from `base`. Returns the reader's error. */
trm_status trm_merge_cursor_fill(trm_merge_cursor *self, uint8_t *base, trm_err *err);
/* Sorts the window. `entries` has room for twice its keys. */
void trm_merge_cursor_sort(trm_merge_cursor *self, const uint8_t *base, trm_sort_entry *entries);
/* Returns TRM_ECORRUPT, for a segment whose keys or bins are out of order. */
trm_status trm_merge_cursor_refuse(const trm_merge_cursor *self, trm_err *err);
/* Drops the reference to the file. */
void trm_merge_cursor_release(trm_merge_cursor *self);

#endif
