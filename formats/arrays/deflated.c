#include "config.h"

#include "deflated.h"

#include <zlib.h>
#if HAVE_LIBDEFLATE
#include <libdeflate.h>
#endif

bool deflated_expand(void *out, size_t out_len, const void *in, size_t in_len)
{
#if HAVE_LIBDEFLATE
    struct libdeflate_decompressor *state = libdeflate_alloc_decompressor();
    if (state) {
        enum libdeflate_result result = libdeflate_zlib_decompress(state, in, in_len, out, out_len, NULL);
        libdeflate_free_decompressor(state);
        return result == LIBDEFLATE_SUCCESS;
    }
#endif
    uLongf len = out_len;
    return uncompress(out, &len, in, in_len) == Z_OK && len == out_len;
}

LOOPS void interleave(uint8_t *restrict out, const uint8_t *restrict in, size_t count, size_t bytes,
                      size_t plane)
{
    for (size_t i = 0; i < count; i++) {
#pragma GCC unroll 8
        for (size_t byte = 0; byte < bytes; byte++)
            out[i * bytes + byte] = in[byte * plane + i];
    }
}

LOOPS void unshuffle(uint8_t *out, const uint8_t *in, size_t count, size_t bytes, size_t plane)
{
    if (bytes == 2)
        interleave(out, in, count, 2, plane);
    else if (bytes == 4)
        interleave(out, in, count, 4, plane);
    else if (bytes == 8)
        interleave(out, in, count, 8, plane);
    else
        interleave(out, in, count, bytes, plane);
}

WIDE_VECTORS static void unshuffle_wide(uint8_t *out, const uint8_t *in, size_t count, size_t bytes,
                                        size_t plane)
{
    unshuffle(out, in, count, bytes, plane);
}

void deflated_unshuffle(uint8_t *out, const uint8_t *in, size_t count, size_t cell_bytes, size_t plane_cells)
{
    if (HAS_WIDE_VECTORS())
        unshuffle_wide(out, in, count, cell_bytes, plane_cells);
    else
        unshuffle(out, in, count, cell_bytes, plane_cells);
}
