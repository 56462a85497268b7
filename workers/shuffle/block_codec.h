/* Compresses the payload of a BLOCK for a slow link, and restores it. Scratch has the same bytes on both
 * sides, so their checksums cover this too. For file threads. */
#ifndef TRM_WORKERS_SHUFFLE_BLOCK_CODEC_H
#define TRM_WORKERS_SHUFFLE_BLOCK_CODEC_H

#include "runtime/base/codec.h"

/* All zero at first. It takes memory only once it is used. */
typedef struct trm_block_codec {
    trm_codec *codec;
    uint8_t *buffer;
} trm_block_codec;

/* Compresses in place, and returns the new length. 0: the bytes stay, because they hardly shrink or memory is
 * short. */
size_t trm_block_codec_compress(trm_block_codec *self, trm_codec_id id, uint8_t *bytes, size_t len);
/* Points *bytes, which has `len` compressed bytes, at the `raw_len` original ones until the next call.
 * TRM_ECORRUPT, TRM_ENOMEM. */
trm_status trm_block_codec_restore(trm_block_codec *self, trm_codec_id id, const uint8_t **bytes, size_t len,
                                   size_t raw_len, trm_err *err);
void trm_block_codec_close(trm_block_codec *self);

#endif
