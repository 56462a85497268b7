/* Writes a run (format in run.h): segments in order, each record once, large writes.
 *
 * Records are laid straight into the output buffer, compressed there block by block as the policy says,
 * and written TRM_RUN_WRITE_BYTES at a time. One writer serves one run after another; no malloc or lock
 * per record.
 */
#ifndef TRM_WORKERS_RUN_WRITER_H
#define TRM_WORKERS_RUN_WRITER_H

#include "jobs/protocol/partition_set.h"
#include "runtime/base/codec.h"
#include "workers/runs/compress_policy.h"
#include "workers/runs/record.h"
#include "workers/runs/run.h"

#define TRM_RUN_WRITE_BYTES (512u * 1024u)
/* A writer's heap use, including its codec but not the index (TRM_RUN_INDEX_ENTRY_BYTES per segment, twice
 * that while it is written). */
#define TRM_RUN_WRITER_BYTES (TRM_RUN_WRITE_BYTES + 2u * TRM_RUN_BLOCK_BYTES + TRM_CODEC_MEMORY_BYTES)

typedef struct trm_run_writer trm_run_writer;

typedef struct trm_run_totals {
    uint64_t file_bytes; /* 0: there is no file */
    uint64_t records;
    uint64_t raw_bytes, stored_bytes; /* of all segments */
    uint32_t segments;
    uint32_t spills;
    uint32_t checksum; /* of the records in their order, however they are compressed; 0 unless asked for */
    trm_partition_set partitions; /* valid until the writer finishes another run, or is destroyed */
} trm_run_totals;

/* Borrows `fs`, `policy` (NULL: never compress) and `now_ns` (a clock such as
 * trm_clock_now_ns; NULL: nothing is measured), which must outlive it. TRM_ENOMEM. */
trm_status trm_run_writer_create(trm_run_writer **out, trm_fs *fs, trm_compress_policy *policy,
                                 uint64_t (*now_ns)(void), trm_err *err);
void trm_run_writer_use_checksums(trm_run_writer *self); /* for trm_run_totals, from the next run on */
/* Aborts a run that is open. NULL is fine. */
void trm_run_writer_destroy(trm_run_writer *self);

/* Starts a new file at `path` (copied), replacing any existing one. The writer must have no file open. Leaves
 * no file on failure. */
trm_status trm_run_writer_open(trm_run_writer *self, const char *path, uint32_t task, uint32_t attempt,
                               uint32_t partitions, trm_err *err);
/* Starts a segment. Segments must come in (spill, partition) order; empty ones are omitted. `remote` tells
 * the policy that another host reads the partition. */
trm_status trm_run_writer_segment(trm_run_writer *self, uint32_t spill, uint32_t partition, bool remote,
                                  trm_err *err);
/* Appends a pair to the segment; keys must not decrease (not checked). */
trm_status trm_run_writer_put(trm_run_writer *self, const void *key, size_t key_len, const void *value,
                              size_t value_len, trm_err *err);

/* Space in the open block, for a caller that lays out many records itself. */
typedef struct trm_run_space {
    uint8_t *at, *end; /* TRM_COPY_SLACK bytes after the end may be overwritten too */
    uint32_t records;  /* laid out so far */
    size_t record_bytes_max;
} trm_run_space;
/* Gets space for at least one record of `len` bytes, at most TRM_RUN_BLOCK_BYTES. The caller lays out that
 * record and any others that fit, and commits before any other call. */
trm_status trm_run_writer_reserve(trm_run_writer *self, size_t len, trm_run_space *out, trm_err *err);
void trm_run_writer_commit(trm_run_writer *self, const trm_run_space *space);
/* The same for a bin (run.h) of `len` bytes, within the limits of bins. `record_bytes_max` may be too high.
 */
trm_status trm_run_writer_reserve_bin(trm_run_writer *self, size_t len, trm_run_space *out, trm_err *err);
void trm_run_writer_commit_bin(trm_run_writer *self, const trm_run_space *space);

/* Starts a record whose value comes in pieces. Before anything else, the caller must pass `value_len` bytes
 * to trm_run_writer_put_value, in any number of calls. */
trm_status trm_run_writer_put_key(trm_run_writer *self, const void *key, size_t key_len, uint64_t value_len,
                                  trm_err *err);
trm_status trm_run_writer_put_value(trm_run_writer *self, const void *piece, size_t len, trm_err *err);
/* Ends the last segment, writes index and footer, closes the file (it is not synced: a run
 * that is lost is made again). On failure the file is removed. `totals` may be NULL. */
trm_status trm_run_writer_finish(trm_run_writer *self, trm_run_totals *totals, trm_err *err);
/* Closes and removes the open file, if any. Call it after any function above fails, except open and
 * finish. */
void trm_run_writer_abort(trm_run_writer *self);
bool trm_run_writer_is_open(const trm_run_writer *self);
uint32_t trm_run_writer_segments(const trm_run_writer *self); /* finished segments of the open file */

#endif
