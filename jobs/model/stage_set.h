/* A set of stages, as a bitmap. A pass over its members skips 64 other stages at a time. */
#ifndef TRM_JOBS_MODEL_STAGE_SET_H
#define TRM_JOBS_MODEL_STAGE_SET_H

#include "jobs/model/stage.h"

typedef struct trm_stage_set {
    uint64_t word[TRM_STAGES_MAX / 64 + 1];
} trm_stage_set;

static inline void trm_stage_set_add(trm_stage_set *self, uint32_t stage)
{
    self->word[stage / 64] |= UINT64_C(1) << stage % 64;
}

static inline void trm_stage_set_remove(trm_stage_set *self, uint32_t stage)
{
    self->word[stage / 64] &= ~(UINT64_C(1) << stage % 64);
}

static inline bool trm_stage_set_has(const trm_stage_set *self, uint32_t stage)
{
    return self->word[stage / 64] >> stage % 64 & 1;
}

/* Returns the lowest member in [first, end), or `end` if there is none. */
static inline uint32_t trm_stage_set_next(const trm_stage_set *self, uint32_t first, uint32_t end)
{
    for (uint32_t at = first; at < end; at = (at | 63) + 1) {
        uint64_t bits = self->word[at / 64] >> at % 64;
        if (bits) {
            at += (uint32_t)__builtin_ctzll(bits);
            return at < end ? at : end;
        }
    }
    return end;
}

/* Moves *stage to the highest member below it. Returns false if there is none. */
static inline bool trm_stage_set_previous(const trm_stage_set *self, uint32_t *stage)
{
    for (uint32_t end = *stage; end; end = (end - 1) & ~63u) {
        uint64_t bits = self->word[(end - 1) / 64] << (63 - (end - 1) % 64);
        if (bits) {
            *stage = end - 1 - (uint32_t)__builtin_clzll(bits);
            return true;
        }
    }
    return false;
}

static inline void trm_stage_set_unite(trm_stage_set *self, const trm_stage_set *other)
{
    for (size_t i = 0; i < sizeof self->word / sizeof self->word[0]; i++)
        self->word[i] |= other->word[i];
}

/* Encodes the members below `end` as distances from the one before, about a byte each; 0 ends the list. */
static inline void trm_stage_set_encode(const trm_stage_set *self, uint32_t end, trm_writer *out)
{
    for (uint32_t from = 0, stage; (stage = trm_stage_set_next(self, from, end)) < end; from = stage + 1)
        trm_put_varint(out, stage + 1 - from);
    trm_put_varint(out, 0);
}

/* Adds the decoded members. Marks `in` failed if one is not below `end`. */
static inline void trm_stage_set_decode(trm_stage_set *self, uint32_t end, trm_reader *in)
{
    for (uint32_t from = 0, step; (step = (uint32_t)trm_get_varint_max(in, end - from)); from += step)
        trm_stage_set_add(self, from + step - 1);
}

#endif
