/* Finds the offsets at which a compressed file can be split. This works for BGZF (bgzip, samtools,
 * --gzip), whose gzip members hold up to 64 KiB and store their length in the header, and for multi-frame
 * zstd (pzstd, or concatenated files).
 *
 * Following the chain of headers from the start of the file never mistakes data for a block. The planner does
 * that for zstd, whose frames are large. The headers of BGZF are so close that it would read the whole file,
 * so scan tasks follow them, each from a guess that is confirmed later (workers/input/scan.h). */
#ifndef TRM_JOBS_PLAN_BLOCKS_H
#define TRM_JOBS_PLAN_BLOCKS_H

#include "jobs/plan/plan.h"

/* `at` holds `count` ascending offsets inside the file, counted across all files of the plan. For zstd,
 * rounds each up to the start of a frame, and sets unpacked[i] to the uncompressed bytes before it, or to
 * TRM_UNPACKED_UNKNOWN if a frame omits its size. Offsets past the last frame's start, or past damage, move
 * to the end of the file. For BGZF, leaves `at` as it is, and all of `unpacked` is unknown. Any thread. */
void trm_blocks_find(const trm_plan_file *file, uint64_t *at, uint64_t *unpacked, uint32_t count);

#define TRM_BLOCKS_NONE UINT64_MAX

/* Consecutive BGZF blocks. */
typedef struct trm_blocks_span {
    uint64_t from, to; /* offsets in the file */
    uint64_t held;     /* uncompressed bytes, according to the trailers */
} trm_blocks_span;

/* Follows the BGZF headers of `file`, open as `fd`, from span->from to the first block that begins at or
 * after `end`, and completes *span. If there is none, or the chain breaks first, span->to is the file's size.
 *
 * With `guess`, first moves span->from forward to what looks like a block, or to TRM_BLOCKS_NONE. Compressed
 * data can look like that too. Any thread. Errors: TRM_EIO, TRM_ENOMEM. */
trm_status trm_blocks_follow(trm_blocks_span *span, const trm_plan_file *file, int fd, uint64_t end,
                             bool guess, trm_err *err);

#endif
