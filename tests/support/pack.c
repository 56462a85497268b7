/* See pack.h. */
#include "config.h"

#include "tests/support/pack.h"

#include <assert.h>
#include <string.h>
#include <zlib.h>
#include <zstd.h>
#if HAVE_LIBLZMA
#include <lzma.h>
#endif
#if HAVE_LIBBZ2
#include <bzlib.h>
#endif

static size_t pack_gzip(const void *bytes, size_t len, void *out, size_t room)
{
    z_stream stream = {0};
    bool is_small = len < 128; /* then clearing the usual 256 KB would be nearly all the work */
    int result =
        deflateInit2(&stream, 6, Z_DEFLATED, (is_small ? 9 : 15) + 16, is_small ? 2 : 8, Z_DEFAULT_STRATEGY);
    assert(result == Z_OK);
    stream.next_in = (Bytef *)(uintptr_t)bytes;
    stream.avail_in = (uInt)len;
    stream.next_out = out;
    stream.avail_out = (uInt)room;
    result = deflate(&stream, Z_FINISH);
    assert(result == Z_STREAM_END);
    deflateEnd(&stream);
    return room - stream.avail_out;
}

/* In blocks of a few bytes, which bgzip would not make, and an empty one. */
static size_t pack_bgzf(const void *bytes, size_t len, void *out, size_t room)
{
    uint8_t *to = out;
    size_t used = 0, at = 0;
    for (bool last = false; !last; at += TRM_TEST_BLOCK_BYTES) {
        last = at >= len;
        size_t held = last ? 0 : len - at < TRM_TEST_BLOCK_BYTES ? len - at : TRM_TEST_BLOCK_BYTES;
        uint8_t member[256];
        size_t packed = pack_gzip((const uint8_t *)bytes + at, held, member, sizeof member) + 8;
        assert(packed <= room - used);
        memcpy(to + used, "\x1f\x8b\x08\x04\0\0\0\0\0\xff\x06\0BC\x02\0", 16);
        to[used + 16] = (uint8_t)(packed - 1);
        to[used + 17] = 0;
        memcpy(to + used + 18, member + 10, packed - 18);
        used += packed;
    }
    return used;
}

static size_t pack_zstd(const void *bytes, size_t len, void *out, size_t room)
{
    ZSTD_CCtx *context = ZSTD_createCCtx();
    assert(context);
    ZSTD_CCtx_setParameter(context, ZSTD_c_checksumFlag, 1);
    size_t packed = ZSTD_compress2(context, out, room, bytes, len);
    assert(!ZSTD_isError(packed));
    ZSTD_freeCCtx(context);
    return packed;
}

#if HAVE_LIBLZMA
static size_t pack_xz(const void *bytes, size_t len, void *out, size_t room)
{
    size_t packed = 0;
    lzma_ret result = lzma_easy_buffer_encode(0, LZMA_CHECK_CRC64, NULL, bytes, len, out, &packed, room);
    assert(result == LZMA_OK);
    return packed;
}
#endif

#if HAVE_LIBBZ2
static size_t pack_bzip2(const void *bytes, size_t len, void *out, size_t room)
{
    unsigned packed = (unsigned)room;
    int result = BZ2_bzBuffToBuffCompress(out, &packed, (char *)(uintptr_t)bytes, (unsigned)len, 1, 0, 0);
    assert(result == BZ_OK);
    return packed;
}
#endif

size_t trm_test_pack(trm_compression format, const void *bytes, size_t len, void *out, size_t room)
{
    switch (format) {
    case TRM_GZIP:
        return pack_gzip(bytes, len, out, room);
    case TRM_BGZF:
        return pack_bgzf(bytes, len, out, room);
    case TRM_ZSTD:
        return pack_zstd(bytes, len, out, room);
#if HAVE_LIBLZMA
    case TRM_XZ:
        return pack_xz(bytes, len, out, room);
#endif
#if HAVE_LIBBZ2
    case TRM_BZIP2:
        return pack_bzip2(bytes, len, out, room);
#endif
    default:
        return 0;
    }
}
