/* See siphash.h. */
#include "runtime/base/siphash.h"

#include "runtime/base/bytes.h"

typedef struct sip {
    uint64_t v0, v1, v2, v3;
} sip;

static inline uint64_t rotate(uint64_t word, unsigned bits)
{
    return word << bits | word >> (64 - bits);
}

static inline void run_rounds(sip *self, unsigned rounds)
{
    for (unsigned i = 0; i < rounds; i++) {
        self->v0 += self->v1;
        self->v2 += self->v3;
        self->v1 = rotate(self->v1, 13) ^ self->v0;
        self->v3 = rotate(self->v3, 16) ^ self->v2;
        self->v0 = rotate(self->v0, 32) + self->v3;
        self->v2 += self->v1;
        self->v1 = rotate(self->v1, 17) ^ self->v2;
        self->v3 = rotate(self->v3, 21) ^ self->v0;
        self->v2 = rotate(self->v2, 32);
    }
}

static inline void absorb(sip *self, uint64_t word)
{
    self->v3 ^= word;
    run_rounds(self, 2);
    self->v0 ^= word;
}

static uint64_t squeeze(sip *self)
{
    run_rounds(self, 4);
    return self->v0 ^ self->v1 ^ self->v2 ^ self->v3;
}

trm_hash trm_hash_more(trm_hash so_far, const void *bytes, size_t len)
{
    sip self = {so_far.low ^ 0x736f6d6570736575u, so_far.high ^ 0x646f72616e646f6du ^ 0xee,
                so_far.low ^ 0x6c7967656e657261u, so_far.high ^ 0x7465646279746573u};
    const uint8_t *all = bytes;
    size_t at = 0;
    for (; len - at >= 8; at += 8)
        absorb(&self, trm_load_u64(all + at));
    uint64_t last = (uint64_t)len << 56;
    for (unsigned shift = 0; at < len; at++, shift += 8)
        last |= (uint64_t)all[at] << shift;
    absorb(&self, last);

    trm_hash hash;
    self.v2 ^= 0xee;
    hash.low = squeeze(&self);
    self.v1 ^= 0xdd;
    hash.high = squeeze(&self);
    return hash;
}

trm_hash trm_hash_text(trm_hash so_far, const char *text)
{
    return trm_hash_more(so_far, text, text ? strlen(text) : 0);
}
