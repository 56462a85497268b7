/* trm_vector and its typed forms: values that a map updates in place, in the collector's vector table. A
 * sample task has no collector, so it has a table of its own, which it empties instead of spilling. */
#include "workers/task/task_context.h"

#include "runtime/base/clock.h"
#include "workers/task/reuse/transcript.h"

#include <assert.h>

#define ANY_TYPE 0

static trm_status check_call(trm_attempt *self, char type, size_t count)
{
    const trm_fold *fold = &self->fold[self->task.source];
    if (self->task.reducing || !self->job->in[self->task.source].fold)
        return trm_err_set(&self->err, TRM_EREFUSED,
                           "trm_vector works only in the map tasks of a source with a .fold: give the source "
                           "one, or use trm_emit");
    if (type != ANY_TYPE && type != fold->only_type)
        return trm_err_set(
            &self->err, TRM_EREFUSED,
            "trm_vector_%c64 was called where the value's row has numbers other than '%c': use "
            "the function for their type, or trm_vector for a mixed row",
            type, type);
    trm_status status = trm_attempt_check_width(self, count);
    if (status == TRM_OK && !trm_row_fits(&fold->row, count * 8))
        return trm_err_set(
            &self->err, TRM_EREFUSED,
            "a vector of %zu numbers was requested, which does not fit the value's row \"%.40s\"", count,
            self->job->in[self->task.source].value);
    return status;
}

void trm_attempt_use_vectors(trm_attempt *self)
{
    trm_status status = self->job->in[self->task.source].fold ? trm_attempt_collect_vectors(self)
                                                              : check_call(self, ANY_TYPE, 0);
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
}

static trm_status open_table(trm_attempt *self)
{
    if (self->mode == TRM_EMIT_SAMPLE) {
        trm_vector_growth_init(&self->sampled_growth, self->arena, self->arena_bytes_max);
        trm_vector_table_init(&self->sampled_vectors, self->arena, trm_clock_entropy());
        self->vectors = &self->sampled_vectors;
        return TRM_OK;
    }
    return self->transcript ? trm_attempt_open_noted_vectors(self) : trm_attempt_collect_vectors(self);
}

static trm_status sample_vector(trm_attempt *self, void **out, const void *key, size_t key_len, size_t len)
{
    trm_vector_entry *entry = trm_vector_table_find(self->vectors, key, key_len);
    if (entry && entry->len != len)
        return trm_fold_refuse_lengths(entry->len, len, &self->err);
    if (!entry) {
        while (!(entry = trm_vector_table_insert(self->vectors, key, key_len, len))) {
            assert(self->vectors->count || !trm_vector_growth_has_ended(&self->sampled_growth));
            trm_status status = trm_vector_growth_renew(&self->sampled_growth, self->vectors, &self->err);
            if (status != TRM_OK)
                return status;
        }
        trm_fold_identity(&self->fold[self->task.source], entry->value, len);
        trm_key_sample_add(&self->sample, key, trm_key_group_len(&self->keys, key, key_len));
    }
    *out = entry->value;
    return TRM_OK;
}

static trm_status find_or_add(trm_attempt *self, void **out, char type, const void *key, size_t key_len,
                              size_t count)
{
    trm_status status = check_call(self, type, count);
    if (status == TRM_OK && !self->vectors)
        status = open_table(self);
    if (status == TRM_OK)
        status = trm_attempt_encode(self, self->task.source, &key, &key_len, NULL, count * 8,
                                    self->rooms->emitted);
    if (status != TRM_OK)
        return status;
    if (key_len > TRM_KEY_BYTES_MAX)
        return trm_err_set(&self->err, TRM_ERECORD, "a key of %zu bytes was emitted, the limit is %u",
                           key_len, TRM_KEY_BYTES_MAX);
    key = memmove(self->rooms->emitted, key, key_len); /* it may lie in a vector, which growth unmaps */
    if (self->mode == TRM_EMIT_SAMPLE)
        return sample_vector(self, out, key, key_len, count * 8);
    if (self->transcript && self->vectors == &self->transcript->vectors)
        return trm_attempt_noted_vector(self, out, key, key_len, count * 8);
    return trm_collector_vector(self->collector, out, key, key_len, count * 8, &self->err);
}

__attribute__((noinline)) static void *vector_checked(trm_attempt *self, char type, const void *key,
                                                      size_t key_len, size_t count)
{
    void *vector = NULL;
    if (self->mode == TRM_EMIT_ENDED)
        trm_called_outside("emitted after its task ended");
    trm_status status = find_or_add(self, &vector, type, key, key_len, count);
    if (status == TRM_AGAIN && self->transcript) {
        status = trm_attempt_spill_noted_vectors(self);
        if (status == TRM_OK)
            status = find_or_add(self, &vector, type, key, key_len, count);
    }
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
    return vector;
}

/* Coordinates are usual keys of vectors, and trm_key_encode_short takes no doubles. */
static inline bool encode_coordinates(const trm_key_order *order, trm_key16 *out, const uint8_t *key,
                                      size_t len)
{
    const trm_row *row = &order->shape->key;
    if (order->ordered || (len != 8 && len != 16) || len / 8 != row->numbers)
        return false;
    const trm_row_piece *first = row->piece, *last = &row->piece[row->pieces - 1];
    *out = (trm_key16){trm_number_encode(first->type, first->descending, trm_load_u64(key)), 0};
    if (len == 16)
        out->high = trm_number_encode(last->type, last->descending, trm_load_u64(key + 8));
    return true;
}

/* Returns NULL for a new key and for an invalid one. */
static inline const trm_vector_entry *find(const trm_attempt *self, const void *key, size_t key_len)
{
    trm_key16 words;
    size_t len;
    if (trm_key_encode_short(&self->keys, self->task.source, key, key_len, &words, &len))
        return trm_vector_table_find_short(self->vectors, words, len);
    if (encode_coordinates(&self->keys, &words, key, key_len))
        return trm_vector_table_find_short(self->vectors, words, key_len);
    if (self->keys.plain)
        return trm_vector_table_find(self->vectors, key, key_len);
    if (!trm_row_fits(&self->shape->key, key_len))
        return NULL;
    len = trm_key_encode(&self->keys, self->task.source, key, key_len, NULL, self->rooms->emitted);
    if (len == TRM_KEY_TOO_LONG)
        return NULL;
    return trm_vector_table_find(self->vectors, self->rooms->emitted, len);
}

static void *vector_of(trm_task *task, const void *key, size_t key_len, size_t count, char type)
{
    trm_attempt *self = (trm_attempt *)task;
    trm_attempt_check_thread(self);
    if (!key_len)
        key = ""; /* it may be NULL */
    if (self->vectors && (type == ANY_TYPE || type == self->fold[task->source].only_type)) {
        const trm_vector_entry *entry = find(self, key, key_len);
        if (entry && entry->len / 8 == count)
            return entry->value;
    }
    return vector_checked(self, type, key, key_len, count);
}

void *trm_vector(trm_task *task, const void *key, size_t key_len, size_t count)
{
    return vector_of(task, key, key_len, count, ANY_TYPE);
}

double *trm_vector_f64(trm_task *task, const void *key, size_t key_len, size_t count)
{
    return vector_of(task, key, key_len, count, 'f');
}

int64_t *trm_vector_i64(trm_task *task, const void *key, size_t key_len, size_t count)
{
    return vector_of(task, key, key_len, count, 'i');
}

uint64_t *trm_vector_u64(trm_task *task, const void *key, size_t key_len, size_t count)
{
    return vector_of(task, key, key_len, count, 'u');
}
