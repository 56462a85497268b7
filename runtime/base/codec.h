/* Compression in zlib's format (RFC 1950) or in zstd's, a block at a time.
 *
 * zlib is always available. If configure found libdeflate (HAVE_LIBDEFLATE), it does the same work two to
 * three times as fast. Each can read the other's output.
 */
#ifndef TRM_RUNTIME_BASE_CODEC_H
#define TRM_RUNTIME_BASE_CODEC_H

#include "runtime/base/status.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* How bytes are compressed; these values are stored on disk. */
typedef enum trm_codec_id { TRM_CODEC_NONE = 0, TRM_CODEC_ZLIB = 1, TRM_CODEC_ZSTD = 2 } trm_codec_id;

#define TRM_CODEC_LEVEL_MIN 1
#define TRM_CODEC_LEVEL_MAX 9
/* The most that one codec allocates, at any level. */
#define TRM_CODEC_MEMORY_BYTES (1024u * 1024u)

typedef enum trm_codec_backend {
    TRM_CODEC_BACKEND_BEST = 0, /* libdeflate when it is there, else zlib */
    TRM_CODEC_BACKEND_ZLIB = 1  /* zlib in any case */
} trm_codec_backend;

typedef struct trm_codec trm_codec;

/* A codec that compresses at `level` (TRM_CODEC_LEVEL_MIN … MAX, asserted) and decompresses
 * anything. One thread at a time. The caller owns it; TRM_ENOMEM. */
trm_status trm_codec_create(trm_codec **out, trm_codec_backend backend, int level, trm_err *err);
void trm_codec_destroy(trm_codec *self); /* NULL is fine */

/* Compresses `raw_len` bytes into `out`. Returns the stored length, or 0 when it would not
 * fit into `out_bytes`: give less room than the raw bytes take, and 0 means that the block
 * does not shrink. */
size_t trm_codec_compress(trm_codec *self, const void *raw, size_t raw_len, void *out, size_t out_bytes);

/* Decompresses into exactly `raw_len` bytes. TRM_ECORRUPT when `stored` is not one whole
 * stream of that length with the right Adler-32; what `out` holds is undefined then. `stored`
 * may be anything at all. */
trm_status trm_codec_decompress(trm_codec *self, const void *stored, size_t stored_len, void *out,
                                size_t raw_len, trm_err *err);

/* The same two for zstd's fastest level. Its frames have no checksum. */
size_t trm_codec_compress_zstd(trm_codec *self, const void *raw, size_t raw_len, void *out, size_t out_bytes);
trm_status trm_codec_decompress_zstd(trm_codec *self, const void *stored, size_t stored_len, void *out,
                                     size_t raw_len, trm_err *err);

/* One of the two pairs, by its id. */
static inline size_t trm_codec_compress_as(trm_codec *self, trm_codec_id id, const void *raw, size_t raw_len,
                                           void *out, size_t out_bytes)
{
    return (id == TRM_CODEC_ZSTD ? trm_codec_compress_zstd : trm_codec_compress)(self, raw, raw_len, out,
                                                                                 out_bytes);
}

static inline trm_status trm_codec_decompress_as(trm_codec *self, trm_codec_id id, const void *stored,
                                                 size_t stored_len, void *out, size_t raw_len, trm_err *err)
{
    return (id == TRM_CODEC_ZSTD ? trm_codec_decompress_zstd : trm_codec_decompress)(self, stored, stored_len,
                                                                                     out, raw_len, err);
}

/* "libdeflate" or "zlib". */
const char *trm_codec_backend_name(const trm_codec *self);

#endif
