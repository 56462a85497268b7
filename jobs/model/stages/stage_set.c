/* See stage_set.h. */
#include "config.h" /* system extensions, before any header of the system */

#include "jobs/model/stages/stage_set.h"

#include <string.h>

static uint64_t word_at(const trm_stage_set *self, uint32_t index)
{
    return self->used[index / 64] >> index % 64 & 1 ? self->word[index] : 0;
}

static void set_word(trm_stage_set *self, uint32_t index, uint64_t bits)
{
    self->word[index] = bits;
    self->used[index / 64] &= ~(UINT64_C(1) << index % 64);
    self->used[index / 64] |= (uint64_t)(bits != 0) << index % 64;
}

/* The first word from `index` on that has members; at least `end` if none lies below that. */
static uint32_t next_word(const trm_stage_set *self, uint32_t index, uint32_t end)
{
    for (; index < end; index = (index | 63) + 1) {
        uint64_t bits = self->used[index / 64] >> index % 64;
        if (bits)
            return index + (uint32_t)__builtin_ctzll(bits);
    }
    return end;
}

/* One more than the last word below `end` that has members, or 0. */
static uint32_t words_end(const trm_stage_set *self, uint32_t end)
{
    for (; end; end = (end - 1) & ~63u) {
        uint64_t bits = self->used[(end - 1) / 64] << (63 - (end - 1) % 64);
        if (bits)
            return end - (uint32_t)__builtin_clzll(bits);
    }
    return 0;
}

void trm_stage_set_clear(trm_stage_set *self)
{
    memset(self->used, 0, sizeof self->used);
}

void trm_stage_set_copy(trm_stage_set *self, const trm_stage_set *from)
{
    trm_stage_set_clear(self);
    trm_stage_set_unite(self, from);
}

void trm_stage_set_add(trm_stage_set *self, uint32_t stage)
{
    set_word(self, stage / 64, word_at(self, stage / 64) | UINT64_C(1) << stage % 64);
}

void trm_stage_set_remove(trm_stage_set *self, uint32_t stage)
{
    set_word(self, stage / 64, word_at(self, stage / 64) & ~(UINT64_C(1) << stage % 64));
}

void trm_stage_set_unite(trm_stage_set *self, const trm_stage_set *other)
{
    for (uint32_t end = words_end(other, TRM_STAGE_SET_WORDS); end; end = words_end(other, end - 1))
        set_word(self, end - 1, word_at(self, end - 1) | other->word[end - 1]);
}

bool trm_stage_set_has(const trm_stage_set *self, uint32_t stage)
{
    return word_at(self, stage / 64) >> stage % 64 & 1;
}

bool trm_stage_set_equals(const trm_stage_set *self, const trm_stage_set *other)
{
    if (memcmp(self->used, other->used, sizeof self->used) != 0)
        return false;
    for (uint32_t end = words_end(self, TRM_STAGE_SET_WORDS); end; end = words_end(self, end - 1))
        if (self->word[end - 1] != other->word[end - 1])
            return false;
    return true;
}

uint32_t trm_stage_set_next(const trm_stage_set *self, uint32_t first, uint32_t end)
{
    for (uint32_t at = first; at < end; at = 64 * next_word(self, at / 64 + 1, (end + 63) / 64)) {
        uint64_t bits = word_at(self, at / 64) >> at % 64;
        if (bits) {
            at += (uint32_t)__builtin_ctzll(bits);
            return at < end ? at : end;
        }
    }
    return end;
}

bool trm_stage_set_previous(const trm_stage_set *self, uint32_t *stage)
{
    for (uint32_t end = *stage; end; end = 64 * words_end(self, (end - 1) / 64)) {
        uint64_t bits = word_at(self, (end - 1) / 64) << (63 - (end - 1) % 64);
        if (bits) {
            *stage = end - 1 - (uint32_t)__builtin_clzll(bits);
            return true;
        }
    }
    return false;
}

void trm_stage_set_encode(const trm_stage_set *self, uint32_t end, trm_writer *out)
{
    for (uint32_t from = 0, stage; (stage = trm_stage_set_next(self, from, end)) < end; from = stage + 1)
        trm_put_varint(out, stage + 1 - from);
    trm_put_varint(out, 0);
}

void trm_stage_set_decode(trm_stage_set *self, uint32_t end, trm_reader *in)
{
    for (uint32_t from = 0, step; (step = (uint32_t)trm_get_varint_max(in, end - from)); from += step)
        trm_stage_set_add(self, from + step - 1);
}
