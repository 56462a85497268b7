/* Enlarges a vector table whose spills do not pay. See vector_growth.h. */
#include "workers/sort/vector_growth.h"

#define LONG_BYTES 1024u /* spilling a shorter vector costs about as much as reading a record */
#define REPEATS_MAX 2u

void trm_vector_growth_init(trm_vector_growth *self, trm_arena arena, size_t bytes_max)
{
    *self = (trm_vector_growth){0};
    trm_elastic_arena_init(&self->arena, arena, bytes_max);
}

static bool was_sampled(const trm_vector_growth *self, uint64_t hash)
{
    for (uint32_t i = 0; i < self->spills && i < TRM_VECTOR_SPILLS_SAMPLED; i++)
        if (self->sampled[i] == hash)
            return true;
    return false;
}

static void note_spill(trm_vector_growth *self, const trm_vector_table *table)
{
    uint64_t least = UINT64_MAX;
    bool repeats = false;
    const trm_vector_entry *entry = (const trm_vector_entry *)table->entries;
    for (size_t i = 0; i < table->count; i++, entry = trm_vector_entry_after(entry)) {
        if (entry->len < LONG_BYTES)
            continue;
        uint64_t hash = trm_key_hash_seeded(entry->key, entry->key_len, TRM_KEY_HASH_SEED);
        repeats |= was_sampled(self, hash);
        if (hash < least)
            least = hash;
    }
    self->repeats += repeats;
    if (least != UINT64_MAX)
        self->sampled[self->spills++ % TRM_VECTOR_SPILLS_SAMPLED] = least;
}

trm_status trm_vector_growth_renew(trm_vector_growth *self, trm_vector_table *table, trm_err *err)
{
    trm_status status = TRM_OK;
    if (!trm_vector_growth_has_ended(self))
        note_spill(self, table);
    if (table->count == 0 || self->repeats > REPEATS_MAX)
        status = trm_elastic_arena_grow(&self->arena, self->arena.bytes_max, err);
    trm_vector_table_init(table, self->arena.current, table->seed);
    return status;
}
