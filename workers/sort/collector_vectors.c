/* Collects the pairs of a data set in a vector table, and spills it. */
#include "workers/sort/collector_self.h"

#include <assert.h>

trm_status trm_collector_spill_vectors(trm_collector *self, trm_err *err)
{
    trm_vector_table *table = self->vectors;
    if (!table->count)
        return TRM_OK;
    trm_sort_entry *sorted = trm_vector_table_sort(table);
    for (size_t i = 0; i < table->count; i++) {
        const trm_vector_entry *entry = trm_vector_table_at(table, sorted[i].key);
        if (trm_load_u64((const uint8_t *)entry->value + entry->len) != TRM_VECTOR_GUARD)
            return trm_vector_refuse_overrun(entry, err);
        sorted[i].prefix = trm_collector_partition_of(self, entry->key, entry->key_len);
    }
    trm_sort_prefixes(sorted, sorted + table->count, table->count); /* stable, so keys stay in order */
    trm_status status = trm_collector_begin_spill(self, err);
    for (size_t i = 0; i < table->count && status == TRM_OK; i++) {
        const trm_vector_entry *entry = trm_vector_table_at(table, sorted[i].key);
        if (i == 0 || sorted[i].prefix != sorted[i - 1].prefix)
            status = trm_collector_open_segment(self, (uint32_t)sorted[i].prefix, err);
        if (status == TRM_OK)
            status =
                trm_run_writer_put(self->writer, entry->key, entry->key_len, entry->value, entry->len, err);
    }
    self->spills++;
    return status;
}

static trm_vector_growth *growth_of(trm_collector *self)
{
    return &self->growth[self->vectors - self->tables];
}

/* Sets *out to a new entry, or to NULL if not even an empty table of the largest size takes it. An empty
 * table grows to that size, so this takes at most two turns. */
static trm_status insert_after_spill(trm_collector *self, trm_vector_entry **out, const void *key,
                                     size_t key_len, size_t len, trm_err *err)
{
    do {
        trm_status status = trm_collector_spill_vectors(self, err);
        if (status == TRM_OK)
            status = trm_vector_growth_renew(growth_of(self), self->vectors, err);
        if (status != TRM_OK)
            return status;
        *out = trm_vector_table_insert(self->vectors, key, key_len, len);
    } while (!*out && !trm_vector_growth_has_ended(growth_of(self)));
    return TRM_OK;
}

static const trm_fold *fold_of(const trm_collector *self)
{
    return self->options.fold[self->vectors - self->tables];
}

static void count_pair(trm_collector *self, size_t bytes)
{
    self->buffer->pairs_spilled++;
    self->buffer->bytes_in += bytes;
}

/* Sets *out to the key's entry, or to NULL. */
static trm_status find(trm_collector *self, trm_vector_entry **out, const void *key, size_t key_len,
                       size_t len, trm_err *err)
{
    assert(trm_row_fits(&fold_of(self)->row, len));
    *out = trm_vector_table_find(self->vectors, key, key_len);
    if (*out && (*out)->len != len)
        return trm_fold_refuse_lengths((*out)->len, len, err);
    return TRM_OK;
}

/* Returns false if there is no room to align the value. A user's fold needs that room whatever the value's
 * address is, so that addresses decide no spill. */
static bool fold_into(trm_collector *self, const trm_vector_entry *entry, const void *value)
{
    const trm_fold *fold = fold_of(self);
    void *spare = trm_vector_table_spare(self->vectors, entry->len);
    if (!spare && fold->op == TRM_FOLD_OP_CALL)
        return false;
    trm_fold_vector(fold, entry->value, value, entry->len, spare);
    return true;
}

static bool is_in_table(trm_collector *self, const void *bytes)
{
    trm_arena arena = growth_of(self)->arena.current;
    return (uintptr_t)bytes - (uintptr_t)arena.base < arena.bytes;
}

/* Like insert_after_spill, for a pair that the kernel emits from one of its vectors: growth would unmap it.
 */
static trm_status insert_in_place(trm_collector *self, trm_vector_entry **out, const void *key,
                                  size_t key_len, size_t len, trm_err *err)
{
    trm_status status = trm_collector_spill_vectors(self, err);
    trm_vector_table_clear(self->vectors);
    *out = trm_vector_table_insert(self->vectors, key, key_len, len);
    return status;
}

trm_status trm_collector_add_vector(trm_collector *self, const void *key, size_t key_len, const void *value,
                                    size_t len, trm_err *err)
{
    trm_vector_entry *found, *fresh = NULL;
    trm_status status = find(self, &found, key, key_len, len, err);
    if (status != TRM_OK)
        return status;
    if (found && fold_into(self, found, value)) {
        count_pair(self, key_len + len);
        return TRM_OK;
    }
    if (!found)
        fresh = trm_vector_table_insert(self->vectors, key, key_len, len);
    if (!fresh && (is_in_table(self, key) || is_in_table(self, value)))
        status = insert_in_place(self, &fresh, key, key_len, len, err);
    else if (!fresh)
        status = insert_after_spill(self, &fresh, key, key_len, len, err);
    if (status != TRM_OK)
        return status;
    if (!fresh) /* many data sets share the arena */
        return trm_collector_spill_pair(self, key, key_len, value, len, err);
    if (len)
        memmove(fresh->value, value, len);
    count_pair(self, key_len + len);
    return TRM_OK;
}

trm_status trm_collector_vector(trm_collector *self, void **out, const void *key, size_t key_len, size_t len,
                                trm_err *err)
{
    trm_vector_entry *entry;
    assert(self->vectors && key_len <= TRM_KEY_BYTES_MAX);
    trm_status status = find(self, &entry, key, key_len, len, err);
    if (status != TRM_OK)
        return status;
    if (entry) {
        *out = entry->value;
        return TRM_OK;
    }
    entry = trm_vector_table_insert(self->vectors, key, key_len, len);
    if (!entry)
        status = insert_after_spill(self, &entry, key, key_len, len, err);
    if (status != TRM_OK)
        return status;
    assert(entry); /* an empty table takes half of its arena */
    trm_fold_identity(fold_of(self), entry->value, len);
    count_pair(self, key_len + len);
    *out = entry->value;
    return TRM_OK;
}
