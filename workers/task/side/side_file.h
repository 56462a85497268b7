/* The value (jobs/model/stages/values.h) that holds a data set for a driver, or for all tasks of a job. It
 * stays until the program ends, because a replay or a recomputed task may read it again.
 *
 * It has the partitions in order, in pieces. A piece ends with the partition that fills it, and readers hold
 * one piece at a time.
 *
 *   piece: u32 its bytes · u32 1 if it is the last, else 0 · pairs · u32 magic "TRMK" · u32 its CRC-32C
 *   pair:  u32 key length · u32 value length · key · value, each zero-terminated and padded to 8 bytes
 *
 * A large data set has instead one such value for each task of its stage but the first (trm_stage_gathers).
 * Up to 0.3.0, a side stage had one task and one file per partition: a piece without its first two numbers.
 */
#ifndef TRM_WORKERS_TASK_SIDE_SIDE_FILE_H
#define TRM_WORKERS_TASK_SIDE_SIDE_FILE_H

#include "workers/task/attempt.h"

#define TRM_SIDE_HEAD_BYTES 8u
#define TRM_SIDE_END_BYTES 8u
/* So many fill a piece. A driver keeps one for each cursor that it has not read to the end. */
#define TRM_SIDE_PIECE_BYTES (64ul << 10)
#define TRM_SIDE_PARTITION_BYTES_MAX (64ul << 20)

typedef struct trm_side_piece {
    uint8_t *bytes;      /* from malloc, or in a mapping */
    size_t mapped_bytes; /* 0: from malloc */
    size_t len;
    size_t at, end; /* its unread pairs */
    bool is_last;
} trm_side_piece;

/* The key of the value that a side task writes. */
uint64_t trm_side_key_of_task(const trm_stages *stages, uint32_t task);

typedef struct trm_side_place {
    bool is_known; /* else `value` is zero, and only an earlier release may have left a file */
    trm_value value;
    char path[TRM_FS_PATH_BYTES_MAX]; /* unless the value is listed */
} trm_side_place;

void trm_side_place_find(trm_side_place *out, const trm_executor_env *env, uint32_t task);

/* Whether the whole data set is in the list of values, so that reading it needs no file. */
bool trm_side_is_listed(const trm_executor_env *env, uint32_t stage);

/* A checksum of what a side stage has saved. */
uint32_t trm_side_digest(const trm_executor_env *env, uint32_t stage);

/* Write a piece to `out`, which trm_side_piece_begin resets. */
void trm_side_piece_begin(trm_writer *out, bool has_head);
void trm_side_piece_put(trm_writer *out, const void *key, size_t key_len, const void *value, size_t len);
void trm_side_piece_end(trm_writer *out, bool has_head, bool is_last);

/* Checks `bytes` and `len`, which may be anything, and sets the other fields. Returns whether they are a
 * piece. */
bool trm_side_piece_open(trm_side_piece *self, bool has_head);
/* Reads and opens the piece at `offset`. Sets `self` only on success. Errors: TRM_ELOST, TRM_ECORRUPT,
 * TRM_EIO, TRM_ENOMEM. */
trm_status trm_side_piece_read(trm_side_piece *self, trm_fs *fs, const trm_side_place *from, uint64_t offset,
                               bool has_head, bool may_page_out, trm_err *err);
void trm_side_piece_close(trm_side_piece *self);

/* Frees the memory of a piece that has `mapped_bytes` (page_out.h). */
void trm_side_piece_page_out(const trm_side_piece *self, const trm_side_place *from, uint64_t offset,
                             const char *scratch);

/* Takes the next pair, which must exist. Returns false if it exceeds the piece. */
bool trm_side_piece_next(trm_side_piece *self, trm_record *out);

#endif
