#include "config.h"

#include "workers/task/part_codec.h"

#include "runtime/base/bytes.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>
#include <zstd.h>
#if HAVE_LIBLZMA
#include <lzma.h>
#endif
#if HAVE_LIBBZ2
#include <bzlib.h>
#endif

/* Uncompressed size of a gzip block: five per buffer, and even an incompressible one stays within 64 KiB. */
#define BLOCK_BYTES (TRM_PART_BUFFER_BYTES / 5 + 1)
#define PACKED_BYTES (TRM_PART_BUFFER_BYTES + TRM_PART_BUFFER_BYTES / 100 + 600) /* bzip2 needs most */
#define BLOCK_HEAD "\x1f\x8b\x08\x04\0\0\0\0\0\xff\x06\0BC\x02\0" /* followed by the 2-byte block size */
#define BLOCK_HEAD_BYTES 18u
#define ZLIB_HEAD_BYTES 2u
#define ZLIB_END_BYTES 4u

const char trm_bgzf_end[] = BLOCK_HEAD "\x1b\0\3\0\0\0\0\0\0\0\0\0";

/* Each pack function compresses the buffer into one frame or stream; concatenated, these form a valid file.
 * Returns the compressed length, or 0 if out of memory. */
static size_t pack_zstd(trm_part_codec *self, uint8_t *buffer, size_t len)
{
    self->zstd = self->zstd ? self->zstd : ZSTD_createCCtx();
    if (!self->zstd)
        return 0;
    ZSTD_CCtx_setParameter(self->zstd, ZSTD_c_compressionLevel, TRM_PART_ZSTD_LEVEL);
    ZSTD_CCtx_setParameter(self->zstd, ZSTD_c_checksumFlag, 1);
    size_t packed = ZSTD_compress2(self->zstd, self->packed, PACKED_BYTES, buffer, len);
    return ZSTD_isError(packed) ? 0 : packed;
}

#if HAVE_LIBLZMA
static size_t pack_xz(trm_part_codec *self, uint8_t *buffer, size_t len)
{
    lzma_options_lzma options;
    lzma_filter filters[] = {{LZMA_FILTER_LZMA2, &options}, {LZMA_VLI_UNKNOWN, NULL}};
    size_t packed = 0;
    lzma_lzma_preset(&options, LZMA_PRESET_DEFAULT);
    options.dict_size = TRM_PART_BUFFER_BYTES;
    return lzma_stream_buffer_encode(filters, LZMA_CHECK_CRC64, NULL, buffer, len, self->packed, &packed,
                                     PACKED_BYTES) == LZMA_OK
               ? packed
               : 0;
}
#endif

#if HAVE_LIBBZ2
static size_t pack_bzip2(trm_part_codec *self, uint8_t *buffer, size_t len)
{
    unsigned packed = PACKED_BYTES;
    int level = TRM_PART_BUFFER_BYTES / 100000 + 1; /* block size, in units of 100 kB */
    return BZ2_bzBuffToBuffCompress((char *)self->packed, &packed, (char *)buffer, (unsigned)len, level, 0,
                                    0) == BZ_OK
               ? packed
               : 0;
}
#endif

/* Compresses up to BLOCK_BYTES into a gzip member that records its own length (jobs/plan/blocks.h). Returns
 * that length. */
static size_t put_block(trm_part_codec *self, const uint8_t *bytes, size_t len, uint8_t *out)
{
    /* The codec wraps the deflate data in a zlib header and checksum, which are overwritten below. */
    uint8_t *data = out + BLOCK_HEAD_BYTES,
            stored[] = {1, (uint8_t)len, (uint8_t)(len >> 8), (uint8_t)~len, (uint8_t)(~len >> 8)};
    size_t packed = trm_codec_compress(self->codec, bytes, len, data - ZLIB_HEAD_BYTES,
                                       len + sizeof stored + ZLIB_HEAD_BYTES + ZLIB_END_BYTES);
    if (packed) {
        packed -= ZLIB_HEAD_BYTES + ZLIB_END_BYTES;
    } else {
        memcpy(data, stored, sizeof stored);
        memcpy(data + sizeof stored, bytes, len);
        packed = sizeof stored + len;
    }
    size_t all = BLOCK_HEAD_BYTES + packed + 8;
    memcpy(out, BLOCK_HEAD, BLOCK_HEAD_BYTES - 2);
    out[BLOCK_HEAD_BYTES - 2] = (uint8_t)(all - 1);
    out[BLOCK_HEAD_BYTES - 1] = (uint8_t)((all - 1) >> 8);
    trm_store_u32(data + packed, (uint32_t)crc32(0, bytes, (uInt)len));
    trm_store_u32(data + packed + 4, (uint32_t)len);
    return all;
}

static size_t pack_gzip(trm_part_codec *self, uint8_t *buffer, size_t len)
{
    size_t packed = 0;
    for (size_t at = 0; at < len; at += BLOCK_BYTES)
        packed += put_block(self, buffer + at, len - at < BLOCK_BYTES ? len - at : BLOCK_BYTES,
                            self->packed + packed);
    return packed;
}

/* Entries are NULL if the library is missing; the option for such a format is rejected earlier. */
static size_t (*const packers[TRM_PACK_LAST + 1])(trm_part_codec *self, uint8_t *buffer, size_t len) = {
    [TRM_PACK_GZIP] = pack_gzip,
    [TRM_PACK_ZSTD] = pack_zstd,
#if HAVE_LIBLZMA
    [TRM_PACK_XZ] = pack_xz,
#endif
#if HAVE_LIBBZ2
    [TRM_PACK_BZIP2] = pack_bzip2,
#endif
};

trm_status trm_part_codec_prepare(trm_part_codec *self, trm_err *err)
{
    if (self->pack && !self->packed)
        self->packed = malloc(PACKED_BYTES);
    if (self->pack && !self->packed)
        return trm_err_set(err, TRM_ENOMEM, "no memory to write a part");
    return self->pack == TRM_PACK_GZIP && !self->codec
               ? trm_codec_create(&self->codec, TRM_CODEC_BACKEND_BEST, TRM_PART_GZIP_LEVEL, err)
               : TRM_OK;
}

size_t trm_part_codec_pack(trm_part_codec *self, uint8_t *buffer, size_t len)
{
    assert(packers[self->pack]);
    return packers[self->pack](self, buffer, len);
}

void trm_part_codec_close(trm_part_codec *self)
{
    trm_codec_destroy(self->codec);
    ZSTD_freeCCtx(self->zstd);
    free(self->packed);
}
