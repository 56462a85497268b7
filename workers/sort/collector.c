#include "workers/sort/collector_self.h"

#include <assert.h>
#include <limits.h>
#include <stdlib.h>

#define WAITING_BYTES (TRM_KEY_BYTES_MAX + TRM_COMBINE_VALUE_BYTES_MAX)

static void choose_partitioning(trm_collector *self)
{
    const trm_collector_options *o = &self->options;
    if (o->partitions == 1)
        self->partitioning = TRM_COLLECTOR_ONE;
    else
        self->partitioning = o->split_points ? TRM_COLLECTOR_BY_SORTING : TRM_COLLECTOR_BY_HASH;
    assert(!o->split_points || o->split_points->partitions == o->partitions);
}

static void release(trm_collector *self)
{
    trm_run_writer_destroy(self->writer);
    free(self->tables);
    free(self->waiting);
    free((char *)(uintptr_t)self->scratch_dir);
    free(self);
}

/* Tables and pairs have equal shares of the arena. */
static void share_arena(trm_collector *self)
{
    const trm_collector_options *o = &self->options;
    uint32_t tables = 0;
    for (uint32_t i = 0; i < o->data_sets; i++)
        tables += o->fold[i] != NULL;
    size_t share =
        o->arena.bytes / (tables + (tables < o->data_sets)) / TRM_ARENA_PAGE_BYTES * TRM_ARENA_PAGE_BYTES;
    self->arena = (trm_arena){o->arena.base, tables ? share : o->arena.bytes};
    uint8_t *at = o->arena.base + (tables < o->data_sets ? share : 0);
    for (uint32_t i = 0; i < o->data_sets; i++) {
        if (!o->fold[i])
            continue;
        trm_fold_table_init(&self->tables[i], (trm_arena){at, share}, o->fold[i], o->seed);
        at += share;
    }
}

trm_status trm_collector_create(trm_collector **out, const trm_collector_options *options, trm_err *err)
{
    assert(options->arena.bytes >= TRM_COLLECTOR_BYTES_MIN);
    assert(options->partitions > 0 && options->partitions <= TRM_PARTITIONS_MAX);
    assert(!options->fold[0] || !options->combine);
    trm_collector *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for a collector");
    self->options = *options;
    self->options.spills_max = options->spills_max ? options->spills_max : TRM_COLLECTOR_SPILLS_MAX;
    self->options.data_sets = options->data_sets ? options->data_sets : 1;
    self->value_bytes_max = trm_value_bytes_max(options->record_bytes_max, options->merge_bytes);
    choose_partitioning(self);
    self->scratch_dir = options->scratch_dir ? strdup(options->scratch_dir) : NULL;
    self->waiting = options->combine ? malloc(WAITING_BYTES) : NULL;
    self->tables = calloc(self->options.data_sets, sizeof *self->tables);
    trm_status status =
        trm_run_writer_create(&self->writer, options->fs, options->policy, options->now_ns, err);
    if (status == TRM_OK && (!self->tables || (options->scratch_dir && !self->scratch_dir) ||
                             (options->combine && !self->waiting)))
        status = trm_err_set(err, TRM_ENOMEM, "no memory for a collector");
    if (status != TRM_OK) {
        release(self);
        return status;
    }
    share_arena(self);
    self->pair_bytes_max = self->arena.bytes / TRM_COLLECTOR_PAIR_SHARE;
    *out = self;
    return TRM_OK;
}

void trm_collector_destroy(trm_collector *self)
{
    if (!self)
        return;
    trm_collector_abort(self);
    release(self);
}

void trm_collector_turn_to(trm_collector *self, uint32_t data_set)
{
    assert(data_set < self->options.data_sets);
    self->first_partition = data_set * self->options.partitions;
    self->order = self->options.order[data_set];
    self->table = self->options.fold[data_set] ? &self->tables[data_set] : NULL;
}

uint32_t trm_collector_source(const trm_collector *self)
{
    return self->options.source;
}

static void forget_pairs(trm_collector *self)
{
    self->pairs = self->arena.base;
    self->entries = trm_collector_entries_end(self);
    self->count = 0;
    for (uint32_t i = 0; i < self->options.data_sets; i++)
        if (self->options.fold[i])
            trm_fold_table_begin(&self->tables[i]);
}

void trm_collector_abort(trm_collector *self)
{
    trm_run_writer_abort(self->writer);
    trm_collector_drop_chunks(self);
    free(self->path);
    self->path = NULL;
    self->begun = false;
    forget_pairs(self);
}

trm_status trm_collector_begin(trm_collector *self, const char *path, uint32_t task, uint32_t attempt,
                               trm_err *err)
{
    trm_collector_abort(self);
    if (strlen(path) >= PATH_MAX)
        return trm_err_set(err, TRM_ELIMIT, "a path is too long: %s", path);
    self->path = strdup(path);
    if (!self->path)
        return trm_err_set(err, TRM_ENOMEM, "no memory for a collector");
    self->task = task;
    self->attempt = attempt;
    self->spills = 0;
    self->count_max = self->options.pairs_first ? self->options.pairs_first : UINT32_MAX;
    self->records_in = self->bytes_in = self->sort_ns = 0;
    trm_collector_turn_to(self, 0);
    self->begun = true;
    return TRM_OK;
}

static trm_status merge_spills(trm_collector *self, trm_err *err)
{
    trm_status status = trm_collector_set_aside(self, err);
    if (status == TRM_OK)
        status = trm_collector_merge_chunks(self, err);
    share_arena(self); /* the merge overwrote the arena */
    return status;
}

static trm_status spill_rest(trm_collector *self, trm_collector_stats *done, trm_err *err)
{
    trm_status status = trm_collector_spill_pairs(self, err);
    for (uint32_t i = 0; i < self->options.data_sets && status == TRM_OK; i++) {
        trm_collector_turn_to(self, i);
        if (!self->table)
            continue;
        status = trm_collector_spill_table(self, err);
        done->records_in += self->table->pairs_in;
        done->bytes_in += self->table->bytes_in;
    }
    return status;
}

trm_status trm_collector_finish(trm_collector *self, trm_collector_stats *stats, trm_err *err)
{
    assert(self->begun);
    trm_collector_stats done = {.records_in = self->records_in, .bytes_in = self->bytes_in};
    trm_status status = spill_rest(self, &done, err);
    done.sort_ns = self->sort_ns;
    uint32_t spills = self->spills;
    if (status == TRM_OK && self->chunks)
        status = merge_spills(self, err);
    if (status == TRM_OK && trm_run_writer_is_open(self->writer))
        status = trm_run_writer_finish(self->writer, &done.run, err);
    done.run.spills = spills;
    trm_collector_abort(self);
    if (status == TRM_OK)
        *stats = done;
    return status;
}

/* ---- Adding ---------------------------------------------------------------------- */

__attribute__((noinline, cold)) static trm_status over_limit(const trm_collector *self, size_t key_len,
                                                             size_t value_len, trm_err *err)
{
    if (key_len > TRM_KEY_BYTES_MAX)
        return trm_err_set(err, TRM_ERECORD, "a key of %zu bytes was emitted, the limit is %u", key_len,
                           TRM_KEY_BYTES_MAX);
    return trm_value_refuse(value_len, self->options.record_bytes_max, err);
}

static inline bool within_limits(const trm_collector *self, size_t key_len, size_t value_len)
{
    return key_len <= TRM_KEY_BYTES_MAX && value_len <= self->value_bytes_max;
}

static trm_status fold_pair(trm_collector *self, const void *key, size_t key_len, const void *value,
                            size_t value_len, trm_err *err)
{
    trm_fold_table *table = self->table;
    if (table->waits && key_len <= TRM_FOLD_KEY_INLINE)
        return trm_fold_table_wait(table, key, key_len, trm_load_u64(value))
                   ? TRM_OK
                   : trm_collector_settle(self, err);
    trm_status status = trm_fold_table_add(table, key, key_len, value);
    if (status != TRM_AGAIN)
        return status;
    status = trm_collector_spill_table(self, err);
    if (status != TRM_OK)
        return status;
    status = trm_fold_table_add(table, key, key_len, value);
    if (status != TRM_AGAIN)
        return status;
    self->records_in++; /* a long key, for which a small table has no room */
    self->bytes_in += key_len + value_len;
    return trm_collector_spill_pair(self, key, key_len, value, value_len, err);
}

static trm_status keep_pair(trm_collector *self, const void *key, size_t key_len, const void *value,
                            size_t value_len, trm_err *err);

/* Copies the pair before spilling, because it is in user memory that the combiner may overwrite. If the value
 * is too large to copy, spills without combining. */
__attribute__((noinline)) static trm_status keep_after_spill(trm_collector *self, const void *key,
                                                             size_t key_len, const void *value,
                                                             size_t value_len, trm_err *err)
{
    trm_combine_cb combine = self->options.combine;
    if (value_len > TRM_COMBINE_VALUE_BYTES_MAX) {
        self->options.combine = NULL;
    } else if (combine) {
        memcpy(self->waiting, key, key_len);
        key = self->waiting;
        if (value_len)
            memcpy(self->waiting + key_len, value, value_len);
        value = self->waiting + key_len;
    }
    trm_status status = trm_collector_spill_pairs(self, err);
    self->options.combine = combine;
    self->count_max = self->count_max < UINT32_MAX / 2 ? self->count_max * 2 + 1 : UINT32_MAX;
    if (status != TRM_OK)
        return status;
    return key_len + value_len > self->pair_bytes_max
               ? trm_collector_spill_pair(self, key, key_len, value, value_len, err)
               : keep_pair(self, key, key_len, value, value_len, err);
}

static inline bool has_room(const trm_collector *self, size_t len)
{
    size_t room = (size_t)((const uint8_t *)self->entries - self->pairs);
    return room >= len + (self->count + 2) * sizeof(trm_sort_entry) && self->count < self->count_max;
}

static inline void copy_key(uint8_t *to, const void *key, size_t key_len)
{
    if (__builtin_expect(key_len <= 16, 1)) {
        trm_key16 k = trm_key16_load(key, key_len);
        trm_store_u64(to, k.low);
        trm_store_u64(to + 8, k.high);
    } else {
        memcpy(to, key, key_len);
    }
}

static trm_status keep_pair(trm_collector *self, const void *key, size_t key_len, const void *value,
                            size_t value_len, trm_err *err)
{
    uint32_t partition = trm_collector_partition(self, key, key_len);
    size_t pair_bytes = key_len + value_len + TRM_RUN_RECORD_HEAD_BYTES_MAX + TRM_COLLECTOR_SLACK;
    if (__builtin_expect(!has_room(self, pair_bytes) || key_len + value_len > self->pair_bytes_max, 0))
        return keep_after_spill(self, key, key_len, value, value_len, err);
    uint8_t *at = self->pairs;
    uint64_t place = (uint64_t)(at - self->arena.base);
    at = trm_varint_store(trm_varint_store(at, key_len), value_len);
    copy_key(at, key, key_len);
    at += key_len;
    if (value_len == 8)
        trm_store_u64(at, trm_load_u64(value));
    else if (value_len)
        memcpy(at, value, value_len);
    self->pairs = at + value_len;
    self->entries--;
    *self->entries =
        (trm_sort_entry){trm_key_prefix(key, key_len), (uint64_t)partition << TRM_SORT_PLACE_BITS | place};
    self->count++;
    return TRM_OK;
}

trm_status trm_collector_add(trm_collector *self, const void *key, size_t key_len, const void *value,
                             size_t value_len, trm_err *err)
{
    assert(self->begun);
    if (__builtin_expect(!within_limits(self, key_len, value_len), 0))
        return over_limit(self, key_len, value_len, err);
    if (self->table) {
        if (value_len != self->table->fold->bytes)
            return trm_err_set(err, TRM_EREFUSED,
                               "a value of %zu bytes was emitted, but the numbers of its row take %zu",
                               value_len, self->table->fold->bytes);
        return fold_pair(self, key, key_len, value, value_len, err);
    }
    self->records_in++;
    self->bytes_in += key_len + value_len;
    return keep_pair(self, key, key_len, value, value_len, err);
}

trm_fold_table *trm_collector_table(trm_collector *self)
{
    return self->table && self->table->waits ? self->table : NULL;
}
