/* How files fit together along the axes that join them. Maps emit notes of what each file covers. These sort
 * before all tiles, and by coordinate, so reduce finds an overlap by comparing neighbours. */
#ifndef TRM_COLLAPSE_COVERAGE_H
#define TRM_COLLAPSE_COVERAGE_H

#include "tile.h"

/* What a file has of an axis, as big-endian words that sort in the direction of the first file's axis. */
typedef struct span {
    uint64_t begin, digest, end, size;
} span;

/* `over` is the parameter. */
void coverage_begin(trm_task *task, const char *over);

/* For map, once per batch. Returns the spans of its file, by axis, for the axes that join files. */
const span *coverage_note(trm_task *task, const trm_batch *batch);

/* For reduce, with each key below SECTION_AXES. Refuses files that cannot be joined along a kept axis. The
 * reader warns of steps that count twice. */
void coverage_check(trm_task *task, const void *key, size_t key_len);

/* After those keys, in the only partition: returns the size of the result's axis `k` over all files. */
uint64_t coverage_size(size_t k);
bool coverage_has_several_files(void);

#endif
