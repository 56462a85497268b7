/* Reads runs (format in run.h): the index, slices for other hosts, and the records of a segment.
 *
 * The reader checks every length and every block's checksum. A damaged or truncated file gives
 * TRM_ECORRUPT with its path and offset; a missing one gives TRM_ELOST.
 */
#ifndef TRM_WORKERS_RUN_READER_H
#define TRM_WORKERS_RUN_READER_H

#include "runtime/base/bytes.h"
#include "runtime/base/codec.h"
#include "workers/runs/compress_policy.h"
#include "workers/runs/run.h"

/* ---- The index ------------------------------------------------------------ */

typedef struct trm_run_index {
    uint32_t task, attempt; /* of the map that wrote it; task TRM_RUN_PACK: of several */
    uint32_t partitions;
    uint32_t first, last; /* the partitions that the file holds */
    uint32_t count;
    trm_segment *segments; /* by partition, map task and spill; from malloc */
} trm_run_index;

/* Loads a run's index entries for partitions [first, last), in one to three reads. If first == last, loads
 * only the run's identity. Checks that every segment lies within the file. The caller closes `self`. Errors:
 * TRM_ELOST, TRM_ECORRUPT, TRM_EVERSION, TRM_ENOMEM, TRM_EIO. */
trm_status trm_run_index_load(trm_run_index *self, trm_fs *fs, const char *path, uint32_t first,
                              uint32_t last, trm_err *err);
/* The same for an open file; `path` is for messages. */
trm_status trm_run_index_read(trm_run_index *self, trm_file *file, const char *path, uint32_t first,
                              uint32_t last, trm_err *err);
void trm_run_index_close(trm_run_index *self);
/* Writes up to `max` segments of partitions [first, last) to `out`, omitting the first `skip`. Returns the
 * total number after `skip`. The entries borrow `path`. */
size_t trm_run_index_segments(const trm_run_index *self, const char *path, uint32_t first, uint32_t last,
                              size_t skip, trm_segment_at *out, size_t max);

/* ---- Slices for other hosts ------------------------------------------------ */

/* Some partitions of a run as one byte range with random access. The index is in memory; the rest is read
 * directly from the run. The bytes [0, total_bytes) form a run when written to a file in the receiver's
 * store. Borrows nothing after open. */
typedef struct trm_run_slice {
    uint32_t task, attempt, partitions; /* of the run */
    uint64_t total_bytes;               /* index included; never 0 */
    uint64_t tail_at;                   /* where the index begins */
    trm_writer tail;
    struct trm_run_piece {
        uint64_t at;     /* offset in the slice */
        uint64_t offset; /* offset in the run */
        uint64_t bytes;
    } * pieces; /* adjacent segments are one piece */
    uint32_t pieces_count;
} trm_run_slice;

/* Opens a slice with partitions [first, last) of the run `file`; `path` is for messages. Errors: as
 * trm_run_index_read. */
trm_status trm_run_slice_open(trm_run_slice *self, trm_file *file, const char *path, uint32_t first,
                              uint32_t last, trm_err *err);
void trm_run_slice_close(trm_run_slice *self);
/* Sets *in_run to where the slice's byte at `offset` lies in the run, and returns how many lie there
 * together. Returns 0 for a byte of the index. */
uint64_t trm_run_slice_locate(const trm_run_slice *self, uint64_t offset, uint64_t *in_run);
/* Reads exactly `len` bytes at `offset`; asserts offset + len ≤ total_bytes. The receiver verifies the
 * checksums. Errors: TRM_ECORRUPT if the file has shrunk, TRM_EIO. */
trm_status trm_run_slice_read(const trm_run_slice *self, trm_file *file, uint64_t offset, void *out,
                              size_t len, trm_err *err);

/* ---- The records of a segment ----------------------------------------------- */

/* State shared by one thread's readers: the codec and a buffer for a stored block. */
typedef struct trm_block_reader {
    trm_codec *codec;
    trm_compress_policy *policy; /* receives decompression timings; may be NULL */
    uint64_t (*now_ns)(void);    /* may be NULL */
    uint8_t *stored;             /* TRM_RUN_BLOCK_HEADER_BYTES + TRM_RUN_BLOCK_BYTES, twice */
    uint64_t stored_bytes_read;
} trm_block_reader;
#define TRM_BLOCK_READER_BYTES                                                                               \
    (2u * (TRM_RUN_BLOCK_HEADER_BYTES + TRM_RUN_BLOCK_BYTES) + TRM_CODEC_MEMORY_BYTES)

trm_status trm_block_reader_init(trm_block_reader *self, trm_compress_policy *policy,
                                 uint64_t (*now_ns)(void), trm_err *err);
void trm_block_reader_close(trm_block_reader *self);

/* Iterates over a segment. When trm_segment_next returns TRM_OK, `key` is valid, and so is `value` unless
 * `spread` is set. A spread record is larger than a block: trm_segment_value returns its value in pieces.
 * Unread pieces are skipped, but still verified. */
typedef struct trm_segment_reader {
    const uint8_t *key, *value;
    size_t key_len;
    uint64_t value_len;
    const uint8_t *record; /* the stored record; invalid if spread */
    bool spread;
    /* Private. */
    const uint8_t *at, *end; /* the unread part of the block */
    uint64_t value_left;     /* of a spread value */
    uint64_t records_left;   /* of the segment, for the check at its end */
    uint64_t offset, offset_end;
    uint64_t announced;             /* the file system has been asked to read up to here */
    const uint8_t *begin;           /* of the block */
    const uint8_t *bins, *bins_end; /* its list, from the next bin on */
    size_t stored_guess;            /* expected stored size, from the previous block */
    bool packed;                    /* the previous block was compressed */
    uint8_t *buffer;
    size_t buffer_bytes;
    trm_file *file;
    trm_block_reader *shared;
    const trm_segment_at *source;
} trm_segment_reader;

/* The buffer size that a segment needs: enough to read its largest block. */
size_t trm_segment_buffer_bytes(const trm_segment *segment);
/* Borrows everything. `file` is source->path opened for reading. Reads nothing yet. */
void trm_segment_reader_init(trm_segment_reader *self, const trm_segment_at *source, trm_file *file,
                             trm_block_reader *shared, uint8_t *buffer, size_t buffer_bytes);
trm_status trm_segment_next_slow(trm_segment_reader *self, trm_err *err);
/* Advances to the next record; returns TRM_EOF after the last. Key and value are valid until the next call of
 * this function or trm_segment_value. Reading 16 bytes past either is safe: the buffer is padded. */
static inline trm_status trm_segment_next(trm_segment_reader *self, trm_err *err)
{
    const uint8_t *at = self->at;
    size_t left = (size_t)(self->end - at);
    if (__builtin_expect(left >= 2 && !((at[0] | at[1]) & 0x80) && !self->value_left, 1)) {
        size_t key_len = at[0], value_len = at[1];
        if (__builtin_expect(key_len + value_len <= left - 2 && self->records_left, 1)) {
            self->record = at;
            self->key = at + 2;
            self->key_len = key_len;
            self->value = at + 2 + key_len;
            self->value_len = value_len;
            self->at = at + 2 + key_len + value_len;
            self->spread = false;
            self->records_left--;
            return TRM_OK;
        }
    }
    return trm_segment_next_slow(self, err);
}
/* The unread part of the present block, for a caller that parses and checks many records at once. */
typedef struct trm_segment_rest {
    const uint8_t *at, *end;
    uint64_t records; /* left in the segment */
} trm_segment_rest;
static inline trm_segment_rest trm_segment_rest_of(const trm_segment_reader *self)
{
    return (trm_segment_rest){self->at, self->end, self->records_left};
}
static inline void trm_segment_skip_to(trm_segment_reader *self, trm_segment_rest rest)
{
    self->at = rest.at;
    self->records_left = rest.records;
}
/* For such a caller: where the block's next bin begins, or else the block's end. Not checked against `at`. */
static inline const uint8_t *trm_segment_next_bin(const trm_segment_reader *self)
{
    if (self->bins == self->bins_end || trm_load_u32(self->bins) >= (size_t)(self->end - self->begin))
        return self->end;
    return self->begin + trm_load_u32(self->bins);
}
/* Takes that bin from the list, and returns its number of records, which is not checked. */
static inline uint32_t trm_segment_enter_bin(trm_segment_reader *self)
{
    self->bins += TRM_RUN_BIN_ENTRY_BYTES;
    return (uint32_t)(self->bins[-2] | self->bins[-1] << 8);
}
/* At the end of a block: reads the next into `buffer`, which takes the place of the reader's. If `spread` is
 * then set, it has also advanced to that record. Returns TRM_EOF after the last block. */
trm_status trm_segment_next_block(trm_segment_reader *self, uint8_t *buffer, trm_err *err);
/* Gets the next piece of a spread value, which is never empty and is valid until the next call. Returns
 * TRM_EOF after the last. The first call invalidates the key, so copy that first. */
trm_status trm_segment_value(trm_segment_reader *self, const uint8_t **piece, size_t *len, trm_err *err);

#endif
