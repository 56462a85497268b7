/* Finds the offsets at which a compressed file can be split. This works for BGZF (bgzip, samtools,
 * --gzip), whose gzip members hold up to 64 KiB and store their length in the header, and for multi-frame
 * zstd (pzstd, or concatenated files).
 *
 * The scan follows the chain of block headers, so it never mistakes data for a block. Each block also
 * gives its uncompressed size, so record offsets are known wherever reading starts. This takes one pass
 * over the file, and decompresses only zstd frames that omit their size. It also decompresses files whose
 * lines must be counted, for records of N lines. */
#ifndef TRM_JOBS_PLAN_BLOCKS_H
#define TRM_JOBS_PLAN_BLOCKS_H

#include "jobs/plan/plan.h"

#define TRM_BLOCKS_UNKNOWN UINT64_MAX

/* `at` holds `count` ascending offsets inside the file, counted across all files of the plan. Rounds each up
 * to the start of a block, and sets unpacked[i] to the uncompressed bytes before it, or TRM_BLOCKS_UNKNOWN.
 * Offsets past the last block's start, or past damage, move to the end of the file. Any thread. */
void trm_blocks_find(const trm_plan_file *file, uint64_t *at, uint64_t *unpacked, uint32_t count);

typedef struct trm_blocks_held {
    uint64_t bytes, newlines;
} trm_blocks_held;

/* Decompresses the blocks in [*at, end) of the file, adds their bytes and newlines to *held, and advances *at
 * past them. If `lines` (per record) is not 0, stops at the first block that starts in a record's last line,
 * so a reader that skips one line there is at a record boundary. Any thread. Errors: TRM_EINPUT, TRM_EIO,
 * TRM_ENOMEM. */
trm_status trm_blocks_measure(const trm_plan_file *file, uint64_t *at, uint64_t end, uint32_t lines,
                              trm_blocks_held *held, trm_err *err);

#endif
