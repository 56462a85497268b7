#include "workers/sort/collector_self.h"

#include <assert.h>
#include <limits.h>
#include <stdlib.h>

#define WAITING_BYTES (TRM_KEY_BYTES_MAX + TRM_COMBINE_VALUE_BYTES_MAX)

static void release(trm_collector *self)
{
    trm_run_writer_destroy(self->writer);
    free(self->buffers);
    free(self->ends);
    free(self->waiting);
    free((char *)(uintptr_t)self->scratch_dir);
    free(self);
}

static size_t per_data_set(const trm_collector *self, size_t bytes)
{
    return bytes / self->options.data_sets / TRM_ARENA_PAGE_BYTES * TRM_ARENA_PAGE_BYTES;
}

static trm_arena arena_of(const trm_collector *self, uint32_t data_set)
{
    size_t share = per_data_set(self, self->options.arena.bytes);
    return (trm_arena){self->options.arena.base + data_set * share, share};
}

static void open_table(trm_collector *self, uint32_t data_set)
{
    trm_arena arena = arena_of(self, data_set);
    trm_vector_growth_init(&self->growth[data_set], arena, per_data_set(self, self->options.arena_bytes_max));
    trm_vector_table_init(&self->tables[data_set], arena, self->options.seed);
}

static bool is_wide(const trm_collector *self, uint32_t data_set)
{
    return self->options.fold[data_set] && self->options.fold[data_set]->wide;
}

static void init_buffer(trm_collector *self, uint32_t data_set, const trm_fold *fold)
{
    const trm_collector_options *o = &self->options;
    trm_pair_buffer_options options = {.arena = self->doubled.bytes_max ? self->doubled.current
                                                                        : arena_of(self, data_set),
                                       .fold = fold,
                                       .seed = o->seed,
                                       .partitions = o->partitions,
                                       .hashes = !o->split_points,
                                       .dealing = o->order[data_set]->dealing,
                                       .tail = o->order[data_set]->tail[o->source],
                                       .at_once = o->folds_at_once && fold && fold->op == TRM_FOLD_OP_CALL,
                                       .loops = o->traces != NULL};
    trm_pair_buffer_init(&self->buffers[data_set], &options);
}

static void undo_doubling(trm_collector *self)
{
    if (!self->doubled.bytes_max)
        return;
    trm_elastic_arena_shrink(&self->doubled);
    self->doubled = (trm_elastic_arena){0};
    init_buffer(self, 0, self->options.fold[0]);
    trm_pair_buffer_moved(self->buffers);
}

/* For a buffer that has just spilled. Without memory it stays as large as it was. */
static void double_buffer(trm_collector *self)
{
    const trm_collector_options *o = &self->options;
    if (self->doubled.bytes_max || !o->may_double || !o->may_double(o->combine_context))
        return;
    assert(o->data_sets == 1 && !self->buffers->count);
    trm_elastic_arena_init(&self->doubled, o->arena, o->arena_bytes_max);
    trm_elastic_arena_grow(&self->doubled, 2 * o->arena.bytes, NULL);
    init_buffer(self, 0, o->fold[0]);
    trm_pair_buffer_moved(self->buffers);
}

static void shrink_tables(trm_collector *self)
{
    undo_doubling(self);
    for (uint32_t i = 0; i < self->options.data_sets; i++)
        trm_elastic_arena_shrink(&self->growth[i].arena);
}

static void share_arena(trm_collector *self)
{
    const trm_collector_options *o = &self->options;
    self->pair_bytes_max = arena_of(self, 0).bytes / TRM_COLLECTOR_PAIR_SHARE;
    if (self->pair_bytes_max > TRM_SORT_BYTES_MAX / 2)
        self->pair_bytes_max = TRM_SORT_BYTES_MAX / 2;
    for (uint32_t i = 0; i < o->data_sets; i++)
        init_buffer(self, i, is_wide(self, i) ? NULL : o->fold[i]);
}

trm_status trm_collector_create(trm_collector **out, const trm_collector_options *options, trm_err *err)
{
    assert(options->arena.bytes >= TRM_COLLECTOR_BYTES_MIN);
    assert(options->partitions > 0 && options->partitions <= TRM_PARTITIONS_MAX);
    assert(!options->fold[0] || !options->combine);
    assert(!options->split_points || options->split_points->partitions == options->partitions);
    trm_collector *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for a collector");
    self->options = *options;
    self->options.data_sets = options->data_sets ? options->data_sets : 1;
    if (!options->spills_max)
        self->options.spills_max = TRM_COLLECTOR_SPILLS_MAX * self->options.data_sets;
    self->value_bytes_max = trm_value_bytes_max(options->record_bytes_max, options->merge_bytes);
    self->scratch_dir = options->scratch_dir ? strdup(options->scratch_dir) : NULL;
    self->waiting = options->combine ? malloc(WAITING_BYTES) : NULL;
    self->buffers = malloc(self->options.data_sets * sizeof *self->buffers);
    self->ends = malloc(options->partitions * sizeof *self->ends);
    trm_status status =
        trm_run_writer_create(&self->writer, options->fs, options->policy, options->now_ns, err);
    if (status == TRM_OK && options->has_checksum)
        trm_run_writer_use_checksums(self->writer);
    if (status == TRM_OK && (!self->buffers || !self->ends || (options->scratch_dir && !self->scratch_dir) ||
                             (options->combine && !self->waiting)))
        status = trm_err_set(err, TRM_ENOMEM, "no memory for a collector");
    if (status != TRM_OK) {
        release(self);
        return status;
    }
    share_arena(self);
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
    self->buffer = &self->buffers[data_set];
    self->vectors = self->tables[data_set].buckets ? &self->tables[data_set] : NULL;
}

uint32_t trm_collector_source(const trm_collector *self)
{
    return self->options.source;
}

trm_pair_buffer *trm_collector_buffer(trm_collector *self)
{
    return self->buffer;
}

void trm_collector_abort(trm_collector *self)
{
    trm_run_writer_abort(self->writer);
    trm_collector_drop_chunks(self);
    shrink_tables(self);
    free(self->path);
    self->path = NULL;
    self->begun = false;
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
    self->sort_ns = 0;
    self->on_trial = false;
    self->paths = (trm_collector_paths){0};
    for (uint32_t i = 0; i < self->options.data_sets; i++) {
        trm_pair_trace *traces = self->options.traces;
        trm_pair_buffer_begin(&self->buffers[i], traces ? traces[i] : (trm_pair_trace){0});
        self->traces[i] = (trm_pair_trace){0};
        if (traces)
            traces[i] = self->traces[i]; /* unless the attempt finishes */
        if (self->options.pairs_first && !self->options.fold[i])
            self->buffers[i].count_max = self->options.pairs_first;
        self->tables[i] = (trm_vector_table){0};
        if (is_wide(self, i))
            open_table(self, i);
    }
    trm_collector_turn_to(self, 0);
    self->begun = true;
    return TRM_OK;
}

static trm_status merge_spills(trm_collector *self, trm_err *err)
{
    shrink_tables(self);
    trm_status status = trm_collector_set_aside(self, err);
    return status == TRM_OK ? trm_collector_merge_chunks(self, err) : status;
}

/* The queued pairs may fill the buffer more than once. */
static trm_status settle(trm_collector *self, trm_err *err)
{
    trm_status status = TRM_OK;
    while (status == TRM_OK && !trm_pair_buffer_settle(self->buffer)) {
        const trm_pair_buffer *full = self->buffer;
        bool lacks_room = full->looks_up && (full->limit == full->capacity || full->keys == full->keys_max);
        status = trm_collector_spill(self, err);
        if (status == TRM_OK && lacks_room)
            double_buffer(self);
    }
    return status;
}

static trm_status spill_all(trm_collector *self, trm_err *err)
{
    if (self->vectors)
        return trm_collector_spill_vectors(self, err);
    trm_status status = settle(self, err);
    return status == TRM_OK ? trm_collector_spill(self, err) : status;
}

trm_status trm_collector_use_vectors(trm_collector *self, trm_vector_table **out, trm_err *err)
{
    assert(self->begun && self->options.data_sets == 1 && self->options.fold[0] && !self->options.traces);
    if (!self->vectors) {
        trm_status status = spill_all(self, err);
        if (status != TRM_OK)
            return status;
        undo_doubling(self);
        open_table(self, 0);
        trm_collector_turn_to(self, 0);
    }
    self->on_trial = false;
    *out = self->vectors;
    return TRM_OK;
}

trm_status trm_collector_finish(trm_collector *self, trm_collector_stats *stats, trm_err *err)
{
    assert(self->begun);
    trm_collector_stats done = {0};
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < self->options.data_sets && status == TRM_OK; i++) {
        trm_collector_turn_to(self, i);
        status = spill_all(self, err);
        done.records_in += self->buffer->pairs_spilled;
        done.bytes_in += self->buffer->bytes_in;
    }
    done.sort_ns = self->sort_ns;
    done.paths = self->paths;
    uint32_t spills = self->spills;
    if (status == TRM_OK && self->chunks)
        status = merge_spills(self, err);
    else if (status == TRM_OK && self->options.traces)
        memcpy(self->options.traces, self->traces, self->options.data_sets * sizeof *self->traces);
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

static inline trm_status queue(trm_collector *self, const void *key, size_t key_len, const void *value,
                               trm_err *err)
{
    return trm_pair_buffer_queue(self->buffer, key, key_len, value) ? TRM_OK : settle(self, err);
}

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
    trm_pair_buffer *buffer = self->buffer;
    trm_status status = spill_all(self, err);
    self->options.combine = combine;
    buffer->count_max = buffer->count_max < UINT32_MAX / 2 ? buffer->count_max * 2 + 1 : SIZE_MAX;
    if (status != TRM_OK)
        return status;
    if (key_len + value_len > self->pair_bytes_max)
        return trm_collector_spill_pair(self, key, key_len, value, value_len, err);
    if (buffer->looks_up)
        return queue(self, key, key_len, value, err);
    bool kept = trm_pair_buffer_append(buffer, key, key_len, value, value_len);
    assert(kept);
    return TRM_OK;
}

/* Most open rows have one length throughout. If the first value is short, the buffer therefore takes the
 * pairs until another length comes: with many keys it is several times as fast as the vector table. */
static bool begin_trial(trm_collector *self, size_t value_len)
{
    const trm_collector_options *o = &self->options;
    if (self->buffer->pairs_spilled || o->data_sets > 1 || o->traces || !o->fold[0]->row.open)
        return false;
    if (!value_len || value_len > TRM_FOLD_BYTES_MAX || value_len > self->value_bytes_max)
        return false;
    trm_row row = trm_row_of_length(&o->fold[0]->row, value_len);
    trm_fold_init(&self->trial_fold, o->fold[0]->call, &row);
    init_buffer(self, 0, &self->trial_fold);
    trm_pair_buffer_begin(self->buffer, (trm_pair_trace){0});
    self->tables[0] = (trm_vector_table){0};
    self->vectors = NULL;
    self->on_trial = true;
    return true;
}

trm_status trm_collector_add(trm_collector *self, const void *key, size_t key_len, const void *value,
                             size_t value_len, trm_err *err)
{
    trm_pair_buffer *buffer = self->buffer;
    assert(self->begun);
    if (self->on_trial && value_len != buffer->fold->bytes) {
        trm_status status = trm_collector_use_vectors(self, &self->vectors, err);
        if (status != TRM_OK)
            return status;
    }
    if (self->vectors && key_len <= TRM_KEY_BYTES_MAX && !begin_trial(self, value_len))
        return trm_collector_add_vector(self, key, key_len, value, value_len, err);
    if (__builtin_expect(!within_limits(self, key_len, value_len), 0))
        return over_limit(self, key_len, value_len, err);
    if (buffer->fold && value_len != buffer->fold->bytes)
        return trm_err_set(err, TRM_EREFUSED,
                           "a value of %zu bytes was emitted, but the numbers of its row take %zu", value_len,
                           buffer->fold->bytes);
    if (__builtin_expect(key_len + value_len <= self->pair_bytes_max, 1)) {
        if (buffer->looks_up)
            return queue(self, key, key_len, value, err);
        if (trm_pair_buffer_append(buffer, key, key_len, value, value_len))
            return TRM_OK;
    }
    return keep_after_spill(self, key, key_len, value, value_len, err);
}
