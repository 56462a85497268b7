/* What the cells of an array's new axes cover, over all files: each period, each step of a record axis, and
 * in the CF frame each collapsed axis as a whole. Maps emit notes, which reduce gathers before the header. */
#ifndef TRM_COLLAPSE_INTERVALS_H
#define TRM_COLLAPSE_INTERVALS_H

#include "tile.h"

#define PLACE_WORDS 3u

typedef struct interval {
    uint64_t place[PLACE_WORDS]; /* as in a tile's key, padded with zeros */
    double first, last;          /* the least and the greatest coordinate */
    double lower, upper;         /* likewise of the bounds; NaN if a file has none */
} interval;

void intervals_begin(void); /* once per task */
/* Whether the result needs them for this axis of the input. */
bool intervals_apply(size_t a);

/* For map: notes that `count` of the batch's steps along the axis, from its step `from`, go to this place. */
void intervals_note(trm_task *task, const trm_batch *batch, size_t a, const uint64_t place[PLACE_WORDS],
                    size_t from, size_t count);
/* For reduce: returns false unless the key is such a note. Refuses the input if they exceed the memory. */
bool intervals_take(trm_task *task, const void *key, size_t key_len);

/* After all notes, in the order of the result. */
const interval *intervals_of(size_t a);
size_t intervals_count(size_t a);

#endif
