/* Finds the offsets at which a compressed file can be split. This works for BGZF (bgzip, samtools,
 * --gzip), whose gzip members hold up to 64 KiB and store their length in the header, and for multi-frame
 * zstd (pzstd, or concatenated files).
 *
 * The scan follows the chain of block headers, so it never mistakes data for a block. Each block also
 * gives its uncompressed size, so record offsets are known wherever reading starts. This takes one pass
 * over the file, and decompresses only zstd frames that omit their size. It also decompresses files whose
 * lines must be counted, for records of N lines. */
#ifndef TRM_JOBS_BLOCKS_H
#define TRM_JOBS_BLOCKS_H

#include "jobs/plan.h"

#define TRM_BLOCKS_UNKNOWN UINT64_MAX

/* Whether a block of BGZF begins so; `len` of at least 16 bytes are enough. */
bool trm_block_begins(const uint8_t *head, size_t len);

/* `at`: `count` places inside the file, in order, in the space of all files of the plan. Each is moved to the
 * block that begins there, or to the next one, and unpacked[i] becomes what the blocks before it hold, in
 * bytes, or TRM_BLOCKS_UNKNOWN; behind the last block, or where the file is damaged, to the file's end. Any
 * thread. */
void trm_blocks_find(const trm_plan_file *file, uint64_t *at, uint64_t *unpacked, uint32_t count);

typedef struct trm_blocks_held {
    uint64_t bytes, newlines;
} trm_blocks_held;

/* Unpacks the blocks in [*at, end) of the file, adds what they hold to *held, and moves *at behind them. With
 * `lines` it stops at the first block that begins in the last line of a record of so many: a reader that
 * skips a line there is at a record. Any thread. TRM_EINPUT, TRM_EIO, TRM_ENOMEM. */
trm_status trm_blocks_measure(const trm_plan_file *file, uint64_t *at, uint64_t end, uint32_t lines,
                              trm_blocks_held *held, trm_err *err);

#endif
