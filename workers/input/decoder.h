/* Decompresses input. A table of formats puts each format's library behind one call.
 *
 * A file may hold any number of consecutive members (frames, streams), followed by the padding that its
 * format allows: zeros in gzip and bzip2, zeros in multiples of four in xz, skippable frames in zstd. Damage,
 * truncation and other trailing bytes give TRM_EINPUT with name and offset. So does a file that needs too
 * much memory to decompress, as those from `xz -9` and `zstd --ultra --long` may.
 */
#ifndef TRM_WORKERS_DECODER_H
#define TRM_WORKERS_DECODER_H

#include "jobs/plan/input_file.h"

/* Memory that any decoder may use beyond its executor's share: enough for files from gzip, bzip2, `xz -6` and
 * `zstd -19`. */
#define TRM_DECODER_BYTES_MIN (10u << 20)

/* The source of compressed bytes. `read` behaves like trm_input_stream_read. */
typedef struct trm_decoder_source {
    const char *path;       /* for messages */
    uint64_t offset;        /* starting file offset; a member begins there */
    uint64_t next;          /* file offset where the next reader starts; 0: none */
    uint64_t next_unpacked; /* uncompressed bytes between `offset` and `next` */
    trm_status (*read)(void *context, void *out, size_t room, size_t *got, trm_err *err);
    void *context;
} trm_decoder_source;

typedef struct trm_decoder trm_decoder;

/* Begins a file. *self is NULL, or a decoder of any format to reuse; the caller owns it even after a failure.
 * The memory limit is the larger of `memory_bytes` and TRM_DECODER_BYTES_MIN. Can fail with TRM_ENOMEM. */
trm_status trm_decoder_begin(trm_decoder **self, trm_compression format, const trm_decoder_source *source,
                             uint64_t memory_bytes, trm_err *err);
/* Reads up to `room` uncompressed bytes. *got is short only at the end of the input, and 0 after that. */
trm_status trm_decoder_read(trm_decoder *self, void *out, size_t room, size_t *got, trm_err *err);
/* Call after reading at least one byte past source->next. Returns TRM_EINPUT unless a member begins there,
 * after exactly source->next_unpacked uncompressed bytes. This ensures that adjacent readers neither lose nor
 * repeat data, even if the file's headers are wrong. */
trm_status trm_decoder_check(const trm_decoder *self, trm_err *err);
void trm_decoder_destroy(trm_decoder *self); /* accepts NULL */

#endif
