/* See block_codec.h. */
#include "workers/shuffle/block_codec.h"

#include "jobs/protocol/wire.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#define GAIN_MIN_PART 32u /* of the length */

static bool prepare(trm_block_codec *self)
{
    if (!self->buffer)
        self->buffer = malloc(TRM_FETCH_BLOCK_BYTES);
    if (!self->codec)
        trm_codec_create(&self->codec, TRM_CODEC_BACKEND_BEST, TRM_CODEC_LEVEL_MIN, NULL);
    return self->buffer && self->codec;
}

size_t trm_block_codec_compress(trm_block_codec *self, trm_codec_id id, uint8_t *bytes, size_t len)
{
    assert(id != TRM_CODEC_NONE && len <= TRM_FETCH_BLOCK_BYTES);
    if (!prepare(self))
        return 0;
    size_t stored =
        trm_codec_compress_as(self->codec, id, bytes, len, self->buffer, len - len / GAIN_MIN_PART);
    memcpy(bytes, self->buffer, stored);
    return stored;
}

trm_status trm_block_codec_restore(trm_block_codec *self, trm_codec_id id, const uint8_t **bytes, size_t len,
                                   size_t raw_len, trm_err *err)
{
    assert(id != TRM_CODEC_NONE && raw_len <= TRM_FETCH_BLOCK_BYTES);
    if (!prepare(self))
        return trm_err_set(err, TRM_ENOMEM, "no memory to decompress a fetched block");
    const uint8_t *stored = *bytes;
    *bytes = self->buffer;
    return trm_codec_decompress_as(self->codec, id, stored, len, self->buffer, raw_len, err);
}

void trm_block_codec_close(trm_block_codec *self)
{
    trm_codec_destroy(self->codec);
    free(self->buffer);
    *self = (trm_block_codec){0};
}
