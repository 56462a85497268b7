/* See pair_blocks.h. In the cache, each padded to 8 bytes:
 *
 *     cached_input · for each block: cached_block · values · ends of the keys · keys */
#include "workers/task/rounds/pair_blocks.h"

#include "workers/task/rounds/shares.h"

#include <assert.h>

#define SHORT_VALUE_BYTES 64u

typedef struct cached_input {
    uint64_t stored_bytes, raw_bytes, blocks;
} cached_input;

typedef struct cached_block {
    uint64_t rows, value_len;
} cached_block;

static size_t in_words(size_t len)
{
    return (len + 7) / 8 * 8;
}

static trm_status no_memory(trm_attempt *attempt)
{
    return trm_err_set(&attempt->err, TRM_ENOMEM, "no memory for a block of pairs");
}

static trm_string key_of(const trm_pair_block *block, size_t row)
{
    uint32_t begin = row ? block->key_end[row - 1] : 0;
    return (trm_string){(const char *)block->keys + begin, block->key_end[row] - begin};
}

/* ---- To the kernel ---- */

static void *room_to_show(trm_pair_blocks *self, size_t len)
{
    trm_writer_reset(&self->shown);
    return trm_writer_extend(&self->shown, len);
}

/* Map may write to its record, so it gets copies. Copies of a fixed size need no call. */
static trm_status call_map(trm_pair_blocks *self, trm_attempt *attempt)
{
    const trm_pair_block block = self->block;
    trm_map_function *const map = trm_shares_map_of(attempt);
    char *value = room_to_show(self, block.value_len + SHORT_VALUE_BYTES + TRM_PAD_BYTES),
         *key = (char *)attempt->rooms->map_key;
    trm_record record = {.key = key, .source = attempt->task.source, .path = ""};
    if (!value)
        return no_memory(attempt);
    for (size_t row = 0; row < block.rows; row++) {
        trm_string stored = key_of(&block, row);
        if (stored.len == 8)
            memcpy(key, stored.data, 8);
        else
            memcpy(key, stored.data, stored.len);
        if (block.value_len <= SHORT_VALUE_BYTES)
            memcpy(value, block.values + row * block.value_len, SHORT_VALUE_BYTES);
        else
            memcpy(value, block.values + row * block.value_len, block.value_len);
        key[stored.len] = value[block.value_len] = 0;
        record.key_len = stored.len;
        record.value = value;
        record.len = block.value_len;
        self->row = row;
        int result = map(&attempt->task, &record);
        if (!trm_attempt_went_well(attempt, result))
            return trm_attempt_refuse(attempt, "map", result);
    }
    return TRM_OK;
}

static bool show_keys(trm_pair_blocks *self, const trm_row *row, trm_column *out)
{
    *out = (trm_column){.name = "key", .u64 = (const void *)self->block.keys};
    if (trm_row_is_one(row, 'u'))
        out->type = TRM_COLUMN_U64;
    if (trm_row_is_one(row, 'i'))
        out->type = TRM_COLUMN_I64;
    if (trm_row_is_one(row, 'f'))
        out->type = TRM_COLUMN_F64;
    if (out->type != TRM_COLUMN_TEXT)
        return true;
    trm_string *text = room_to_show(self, self->block.rows * sizeof *text);
    for (size_t i = 0; text && i < self->block.rows; i++)
        text[i] = key_of(&self->block, i);
    out->text = text;
    return text != NULL;
}

static trm_status call_map_batch(trm_pair_blocks *self, trm_attempt *attempt)
{
    trm_column keys;
    if (!trm_row_is_doubles(&attempt->data->shape.value[0]))
        return trm_err_set(
            &attempt->err, TRM_EREFUSED,
            "map_batch takes a data set only if its values are doubles, as in \"*f\": use .map");
    if (!show_keys(self, &attempt->data->shape.key, &keys))
        return no_memory(attempt);
    trm_batch batch = {.rows = self->block.rows, .column = &keys, .count = 1, .path = ""};
    self->matrix = (trm_matrix){.at = (const void *)self->block.values,
                                .rows = batch.rows,
                                .columns = self->block.value_len / sizeof(double)};
    attempt->pairs_matrix = &self->matrix;
    int result = attempt->job->in[attempt->task.source].map_batch(&attempt->task, &batch);
    attempt->pairs_matrix = NULL;
    return trm_attempt_went_well(attempt, result) ? TRM_OK : trm_attempt_refuse(attempt, "map_batch", result);
}

static trm_status map_block(trm_pair_blocks *self, trm_attempt *attempt)
{
    bool takes_batches = attempt->job->in[attempt->task.source].map_batch;
    trm_status status = takes_batches ? call_map_batch(self, attempt) : call_map(self, attempt);
    attempt->counters.value[TRM_COUNTER_MAP_RECORDS_IN] += self->block.rows;
    if (status == TRM_OK)
        self->block.rows = 0;
    return status;
}

/* ---- From the merge ---- */

static void keep(trm_input_cache *cache, const void *bytes, size_t len)
{
    void *room = trm_input_cache_extend(cache, in_words(len));
    if (room)
        memcpy(room, bytes, len);
}

static trm_status map_gathered(trm_pair_blocks *self, trm_attempt *attempt, cached_input *head)
{
    trm_input_cache *cache = &attempt->env->inputs;
    size_t rows = self->key_ends.len / sizeof(uint32_t), values_len = self->values.len,
           keys_len = self->keys.len;
    if (!trm_writer_extend(&self->values, SHORT_VALUE_BYTES) || !trm_writer_extend(&self->keys, 1))
        return no_memory(attempt);
    assert(rows > 0);
    self->block = (trm_pair_block){rows, values_len / rows, self->values.data, self->keys.data,
                                   (const void *)self->key_ends.data};
    keep(cache, &(cached_block){rows, values_len / rows}, sizeof(cached_block));
    keep(cache, self->values.data, values_len);
    keep(cache, self->key_ends.data, self->key_ends.len);
    keep(cache, self->keys.data, keys_len);
    head->blocks++;
    self->values.len = self->keys.len = self->key_ends.len = 0;
    trm_attempt_show_progress(attempt);
    return map_block(self, attempt);
}

static bool block_takes(const trm_pair_blocks *self, size_t value_len)
{
    size_t rows = self->key_ends.len / sizeof(uint32_t);
    if (rows == TRM_BATCH_ROWS_MAX || self->values.len + self->keys.len >= TRM_PAIR_BLOCK_BYTES)
        return false;
    return self->values.len == rows * value_len;
}

static trm_status gather_group(trm_pair_blocks *self, trm_attempt *attempt, trm_group *group,
                               cached_input *head)
{
    const void *value;
    size_t len;
    trm_status status;
    while ((status = trm_group_next(group, &value, &len, &attempt->err)) == TRM_OK) {
        if (!block_takes(self, len))
            status = map_gathered(self, attempt, head);
        if (status != TRM_OK)
            return status;
        uint64_t *key = attempt->rooms->map_key;
        trm_put_bytes(&self->keys, key,
                      trm_attempt_show_key(key, &attempt->data->order, group->key, group->key_len));
        trm_put_bytes(&self->values, value, len);
        trm_put_u32(&self->key_ends, (uint32_t)self->keys.len);
        if (!trm_writer_ok(&self->key_ends))
            return no_memory(attempt);
    }
    return status == TRM_EOF ? TRM_OK : status;
}

trm_status trm_pair_blocks_map_merge(trm_pair_blocks *self, trm_attempt *attempt)
{
    trm_input_cache *cache = &attempt->env->inputs;
    const uint64_t *counter = attempt->counters.value;
    cached_input *kept = trm_input_cache_extend(cache, sizeof *kept);
    cached_input head = {.stored_bytes = counter[TRM_COUNTER_SHUFFLE_LOCAL_BYTES] +
                                         counter[TRM_COUNTER_SHUFFLE_REMOTE_BYTES],
                         .raw_bytes = counter[TRM_COUNTER_SHUFFLE_RAW_BYTES]};
    trm_group *group;
    trm_status status = TRM_OK;
    while (status == TRM_OK && (status = trm_merge_next(attempt->merge, &group, &attempt->err)) == TRM_OK)
        status = gather_group(self, attempt, group, &head);
    if (status != TRM_EOF)
        return status;
    status = self->key_ends.len ? map_gathered(self, attempt, &head) : TRM_OK;
    if (status != TRM_OK)
        return status;
    if (trm_input_cache_extend(cache, SHORT_VALUE_BYTES))
        *kept = head;
    trm_input_cache_finish(cache);
    return TRM_EOF;
}

/* ---- From the cache ---- */

static const void *take(const uint8_t **at, size_t len)
{
    *at += in_words(len);
    return *at - in_words(len);
}

trm_status trm_pair_blocks_map_cached(trm_pair_blocks *self, trm_attempt *attempt,
                                      const trm_cached_input *input)
{
    const uint8_t *at = input->bytes;
    const cached_input *head = take(&at, sizeof *head);
    trm_pair_block *block = &self->block;
    attempt->counters.value[TRM_COUNTER_SHUFFLE_LOCAL_BYTES] = head->stored_bytes;
    attempt->counters.value[TRM_COUNTER_SHUFFLE_RAW_BYTES] = head->raw_bytes;
    __atomic_store_n(&attempt->board->run_bytes, head->stored_bytes, __ATOMIC_RELAXED);
    for (uint64_t i = 0; i < head->blocks; i++) {
        const cached_block *sizes = take(&at, sizeof *sizes);
        *block = (trm_pair_block){.rows = sizes->rows, .value_len = sizes->value_len};
        block->values = take(&at, block->rows * block->value_len);
        block->key_end = take(&at, block->rows * sizeof *block->key_end);
        block->keys = take(&at, block->key_end[block->rows - 1]);
        __atomic_store_n(&attempt->board->bytes_in, head->stored_bytes * i / head->blocks, __ATOMIC_RELAXED);
        trm_status status = map_block(self, attempt);
        if (status != TRM_OK)
            return status;
    }
    assert(at + SHORT_VALUE_BYTES == input->bytes + input->len);
    return TRM_EOF;
}

/* ---- The end ---- */

void trm_pair_blocks_say_key(const trm_pair_blocks *self, trm_attempt *attempt)
{
    const trm_key_order *order = &attempt->data->order;
    if (!self->block.rows || attempt->job->in[attempt->task.source].map_batch)
        return;
    trm_string key = key_of(&self->block, self->row);
    if (order->plain) {
        memcpy(attempt->rooms->emitted, key.data, key.len);
    } else {
        key.len = trm_key_encode(order, 0, key.data, key.len, self->block.values, attempt->rooms->emitted);
        key.len = trm_key_group_len(order, attempt->rooms->emitted, key.len);
    }
    trm_attempt_say_key(attempt, order, attempt->rooms->emitted, key.len);
}

void trm_pair_blocks_close(trm_pair_blocks *self, trm_attempt *attempt)
{
    attempt->pairs_matrix = NULL;
    trm_writer_close(&self->values);
    trm_writer_close(&self->keys);
    trm_writer_close(&self->key_ends);
    trm_writer_close(&self->shown);
}
