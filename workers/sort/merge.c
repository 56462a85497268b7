#include "workers/sort/merge_self.h"

#include "workers/sort/group_out.h"
#include "workers/sort/slab_groups.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/resource.h>

#define KEY_SLACK 16u
#define PREFETCH_AHEAD 8 /* entries: their records have left the first-level cache */

/* Leaves half of the file descriptors for the user's kernel. */
static uint32_t fan_in_allowed(void)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) || files.rlim_cur / 2 >= TRM_MERGE_FAN_IN_MAX)
        return TRM_MERGE_FAN_IN_MAX;
    return files.rlim_cur / 2 > TRM_MERGE_FAN_IN_MIN ? (uint32_t)(files.rlim_cur / 2) : TRM_MERGE_FAN_IN_MIN;
}

trm_status trm_merge_create(trm_merge **out, const trm_merge_options *options, trm_err *err)
{
    assert(options->arena.bytes >= TRM_MERGE_ARENA_BYTES_MIN);
    trm_merge *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory for a merge");
    self->options = *options;
    trm_elastic_arena_init(&self->arena, options->arena, options->arena_bytes_max);
    if (!options->merge_bytes || options->merge_bytes > self->arena.bytes_max)
        self->options.merge_bytes = self->arena.bytes_max;
    self->options.scratch_dir = strdup(options->scratch_dir);
    for (uint32_t i = 0; i < TRM_SOURCES_MAX; i++) {
        self->folds |= options->fold[i] != NULL;
        self->folds_wide |= options->fold[i] && options->fold[i]->wide;
    }
    self->key = malloc(TRM_KEY_BYTES_MAX + KEY_SLACK);
    self->last_key = malloc(TRM_KEY_BYTES_MAX + KEY_SLACK);
    self->lost = TRM_MERGE_NOT_AN_INPUT;
    self->fan_in = fan_in_allowed();
    trm_status status = trm_block_reader_init(&self->blocks, options->policy, options->now_ns, err);
    if (status == TRM_OK && (!self->key || !self->last_key || !self->options.scratch_dir))
        status = trm_err_set(err, TRM_ENOMEM, "no memory for a merge");
    if (status != TRM_OK) {
        trm_merge_destroy(self);
        return status;
    }
    *out = self;
    return TRM_OK;
}

void trm_merge_destroy(trm_merge *self)
{
    if (!self)
        return;
    trm_merge_close(self);
    free(self->inputs);
    trm_run_writer_destroy(self->writer);
    trm_block_reader_close(&self->blocks);
    free((char *)(uintptr_t)self->options.scratch_dir);
    free(self->key);
    free(self->last_key);
    free(self);
}

void trm_merge_close_cursors(trm_merge *self)
{
    for (uint32_t i = 0; i < self->slabs.count; i++)
        trm_merge_cursor_release(&self->slabs.cursors[i]);
    self->slabs = (trm_slabs){.last_key = self->last_key};
    self->group.ready = 0;
    self->group.end = self->listed_end = NULL;
    self->group_ended = true;
}

void trm_merge_close(trm_merge *self)
{
    trm_merge_close_cursors(self);
    if (self->writer)
        trm_run_writer_abort(self->writer);
    for (size_t i = 0; i < self->sources_count; i++)
        trm_merge_drop_source(self, &self->sources[i]);
    free(self->sources);
    self->sources = NULL;
    self->sources_count = 0;
    free(self->name);
    self->name = NULL;
    trm_elastic_arena_shrink(&self->arena);
}

const trm_segment_at *trm_merge_lost(const trm_merge *self)
{
    return self->lost == TRM_MERGE_NOT_AN_INPUT ? NULL : &self->inputs[self->lost];
}

void trm_merge_stats_get(const trm_merge *self, trm_merge_stats *out)
{
    *out = self->stats;
    out->stored_bytes_read = self->blocks.stored_bytes_read;
}

/* ---- Cursors --------------------------------------------------------------------- */

/* Records which input is unreadable; returns `status`. */
static trm_status failed_at(trm_merge *self, const trm_merge_source *source, trm_status status)
{
    if (status == TRM_ELOST || status == TRM_ECORRUPT)
        self->lost = source->input;
    return status;
}

static trm_status bound_failed(trm_merge *self, trm_status status)
{
    return status == TRM_EOF
               ? status
               : failed_at(self, &self->sources[self->slabs.cursors[self->slabs.bound].source], status);
}

/* How the cursors use the memory beyond the least that they need. */
typedef struct cursor_extras {
    uint64_t records_per_key; /* of a window, so that all windows end at about the same key */
    bool has_spares;
    size_t record_bytes; /* on average */
} cursor_extras;

static size_t spare_bytes(const trm_segment *segment)
{
    if (segment->blocks < 2 || segment->record_bytes_max > TRM_RUN_BLOCK_BYTES)
        return 0;
    return trm_segment_buffer_bytes(segment);
}

static cursor_extras choose_extras(const trm_merge *self, const trm_merge_source *sources, uint32_t count)
{
    size_t left = trm_merge_cursors_room(self), spares = 0, keys = 0;
    uint64_t records = 0, bytes = 0;
    for (uint32_t i = 0; i < count; i++) {
        assert(left >= trm_merge_cursor_bytes(&sources[i]));
        left -= trm_merge_cursor_bytes(&sources[i]);
        records += sources[i].at.segment.records;
        bytes += sources[i].at.segment.raw_bytes;
        spares += spare_bytes(&sources[i].at.segment);
        keys += sources[i].at.segment.bin_records_max / 2; /* a little more than an average bin */
    }
    if (keys < TRM_SLAB_KEYS)
        keys = TRM_SLAB_KEYS;
    if (keys > left / TRM_SLAB_KEY_BYTES)
        keys = left / TRM_SLAB_KEY_BYTES;
    return (cursor_extras){keys ? records / keys + 1 : UINT64_MAX, spares <= left - keys * TRM_SLAB_KEY_BYTES,
                           bytes / (records + 1)};
}

static void drop_file(trm_merge *self, trm_merge_file *file)
{
    if (file->users && --file->users == 0)
        self->options.fs->ops->close(file->file);
}

/* The files that were opened last, each with a reference. Segments of several packs alternate. */
typedef struct recent_files {
    struct recent_file {
        const char *path;
        trm_merge_file *file;
    } at[TRM_MERGE_RECENT_FILES];
    uint32_t count, room;
} recent_files;

/* Sets *out to the source's open file, which is `spare` if it had to be opened. */
static trm_status share_file(trm_merge *self, recent_files *recent, const trm_merge_source *source,
                             trm_merge_file *spare, trm_merge_file **out, trm_err *err)
{
    trm_fs *fs = self->options.fs;
    struct recent_file found = {source->at.path, spare};
    uint32_t i = 0;
    if (!recent->count || strcmp(recent->at[0].path, found.path) != 0)
        while (i < recent->count && recent->at[i].path != found.path)
            i++;
    if (i < recent->count) {
        found = recent->at[i];
    } else {
        if (i == recent->room)
            drop_file(self, recent->at[i = --recent->count].file);
        *spare = (trm_merge_file){.users = 1};
        trm_status status = fs->ops->open(fs, found.path, TRM_FS_READ, &spare->file, err);
        if (status != TRM_OK) {
            trm_err_wrap(err, "output of map task %u (attempt %u)", source->at.task, source->at.attempt);
            return failed_at(self, source, status);
        }
        recent->count++;
    }
    memmove(recent->at + 1, recent->at, i * sizeof found);
    recent->at[0] = found;
    *out = found.file;
    return TRM_OK;
}

/* arena: [ cursors │ files │ heap │ active │ buffers, window │ buffers, window │ … │ entries ] */
trm_status trm_merge_open_cursors(trm_merge *self, size_t first, uint32_t count, trm_err *err)
{
    trm_slabs *slabs = &self->slabs;
    cursor_extras extras = choose_extras(self, self->sources + first, count);
    recent_files recent = {.room = 1 + self->fan_in * (TRM_MERGE_RECENT_FILES - 1) / TRM_MERGE_FAN_IN_MAX};
    self->group.base = slabs->base = self->arena.current.base;
    slabs->sums.applies = trm_slab_sums_apply(self->options.order, self->options.fold[0]);
    slabs->prefetched =
        extras.record_bytes < TRM_SLAB_PREFETCHED_MAX ? extras.record_bytes : TRM_SLAB_PREFETCHED_MAX;
    slabs->cursors = (trm_merge_cursor *)slabs->base;
    trm_merge_file *files = (trm_merge_file *)(slabs->cursors + count), *file = files;
    slabs->heap = (uint32_t *)(files + count);
    slabs->active = slabs->heap + count;
    uint8_t *at = (uint8_t *)(slabs->active + count);
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < count && status == TRM_OK; i++) {
        const trm_merge_source *source = &self->sources[first + i];
        trm_merge_cursor *cursor = &slabs->cursors[i];
        status = share_file(self, &recent, source, &files[i], &file, err);
        if (status != TRM_OK)
            break;
        size_t bytes = trm_segment_buffer_bytes(&source->at.segment);
        size_t spare = extras.has_spares ? spare_bytes(&source->at.segment) : 0;
        file->users++;
        *cursor =
            (trm_merge_cursor){.file = file,
                               .source = (uint32_t)(first + i),
                               .data = source->at.data,
                               .spare = spare ? at + bytes : NULL,
                               .window = (trm_sort_key *)(at + bytes + spare),
                               .wanted = trm_merge_window_min(source) +
                                         (uint32_t)(source->at.segment.records / extras.records_per_key)};
        slabs->count++;
        trm_segment_reader_init(&cursor->reader, &source->at, file->file, &self->blocks, at, bytes);
        at = (uint8_t *)(cursor->window + cursor->wanted + source->at.segment.bin_records_max);
        status = failed_at(self, source, trm_merge_cursor_fill(cursor, slabs->base, err));
    }
    while (recent.count)
        drop_file(self, recent.at[--recent.count].file);
    slabs->entries = (trm_sort_entry *)at;
    if (status == TRM_OK)
        trm_slabs_begin(slabs);
    return status;
}

/* ---- Entries ---------------------------------------------------------------------- */

/* Makes sure that there is an unread entry, the *next* entry. Returns TRM_EOF at the end. */
static inline trm_status peek(trm_merge *self, trm_err *err)
{
    if (__builtin_expect(self->slabs.at != self->slabs.end, 1))
        return TRM_OK;
    trm_status status = trm_slabs_next(&self->slabs, err);
    return status == TRM_OK ? status : bound_failed(self, status);
}

static inline const uint8_t *key_of(const trm_merge *self, trm_sort_key entry)
{
    return self->slabs.base + entry.place;
}

static inline const uint8_t *record_of(const trm_merge *self, trm_sort_key entry)
{
    return key_of(self, entry) - trm_sort_key_head(entry);
}

static inline uint32_t source_of(const trm_merge *self, trm_sort_key entry)
{
    return trm_key_source(self->options.order, key_of(self, entry), trm_sort_key_len(entry));
}

/* Copies the key of the next entry, which becomes that of the group. */
static inline void take_key(trm_merge *self)
{
    trm_sort_key entry = self->slabs.at->key;
    const uint8_t *key = key_of(self, entry);
    size_t len = trm_sort_key_len(entry);
    if (self->slabs.end - self->slabs.at > PREFETCH_AHEAD)
        __builtin_prefetch(key_of(self, self->slabs.at[PREFETCH_AHEAD].key));
    memcpy(self->key, key, 16);
    if (len > 16)
        memcpy(self->key, key, len);
    self->group.key = self->key;
    self->group.key_len = trm_key_group_len(self->options.order, key, len);
    self->group.source = source_of(self, entry);
}

/* Whether the next entry belongs to the group, as the entry before it does. */
__attribute__((always_inline)) static inline bool continues_group(const trm_merge *self)
{
    const trm_key_order *order = self->options.order;
    trm_sort_key entry = self->slabs.at->key;
    if (trm_sort_key_repeats(entry) || !order->ordered)
        return trm_sort_key_repeats(entry);
    size_t len = trm_key_group_len(order, key_of(self, entry), trm_sort_key_len(entry));
    return len == self->group.key_len && trm_key_same(key_of(self, entry), self->key, len);
}

/* Reassembles the value, larger than a block, of the entry that was read last. Overwrites its key. */
static trm_status assemble_value(trm_merge *self, const void **value, size_t *value_len, trm_err *err)
{
    trm_segment_reader *r = &self->slabs.cursors[self->slabs.bound].reader;
    size_t at = 0, len;
    const uint8_t *piece;
    trm_status status = TRM_OK;
    if (r->value_len >= self->value_room_bytes)
        status =
            trm_err_set(err, TRM_ECORRUPT, "'%s' has a larger value than its index says", r->source->path);
    while (status == TRM_OK && (status = trm_segment_value(r, &piece, &len, err)) == TRM_OK) {
        memcpy(self->value_room + at, piece, len);
        at += len;
    }
    *value = self->value_room;
    *value_len = at;
    return status == TRM_EOF ? TRM_OK : bound_failed(self, status);
}

/* Reads the next entry: returns its first value, and leaves the others ready in the group. */
static inline trm_status take_values(trm_merge *self, const void **value, size_t *value_len, trm_err *err)
{
    trm_sort_key entry = self->slabs.at++->key;
    if (__builtin_expect(!trm_sort_key_records(entry), 0))
        return assemble_value(self, value, value_len, err);
    trm_stored_pair pair = trm_record_load(record_of(self, entry));
    self->group.ready = trm_sort_key_records(entry) - 1;
    self->group.record = pair.value + pair.value_len;
    *value = pair.value;
    *value_len = pair.value_len;
    return TRM_OK;
}

/* Reads only the first record of the next entry. */
static trm_status take_value(trm_merge *self, const void **value, size_t *value_len, trm_err *err)
{
    trm_sort_key entry = self->slabs.at->key;
    trm_status status = take_values(self, value, value_len, err);
    if (status != TRM_OK || !self->group.ready)
        return status;
    trm_stored_pair next = trm_record_load(self->group.record);
    trm_sort_key rest = trm_sort_key_make((size_t)(next.key - self->slabs.base), next.key_len,
                                          (size_t)(next.key - self->group.record), self->group.ready);
    memcpy(self->slabs.base + rest.place, key_of(self, entry), next.key_len); /* with the reader's source */
    rest.about |= TRM_SORT_SAME;
    (--self->slabs.at)->key = rest;
    self->group.ready = 0;
    return TRM_OK;
}

/* ---- Folding ----------------------------------------------------------------------- */

__attribute__((noinline, cold)) static trm_status wrong_state(trm_merge *self, const trm_fold *fold,
                                                              size_t len, trm_err *err)
{
    const uint8_t *key = key_of(self, self->slabs.at->key);
    const trm_merge_cursor *cursor = self->slabs.cursors;
    while ((const uint8_t *)cursor->window < key)
        cursor++;
    trm_err_set(err, TRM_ECORRUPT, "'%s' has a folded value of %zu bytes; expected %zu",
                cursor->reader.source->path, len, fold->bytes);
    return failed_at(self, &self->sources[cursor->source], TRM_ECORRUPT);
}

/* Folds all pairs with the key of the next entry, including its tail, into self->state. */
__attribute__((always_inline)) static inline trm_status fold_key(trm_merge *self, const trm_fold *fold,
                                                                 trm_err *err)
{
    bool first = true;
    trm_status status;
    do {
        trm_sort_key entry = self->slabs.at->key;
        const uint8_t *record = record_of(self, entry);
        uint32_t left = trm_sort_key_records(entry);
        do {
            trm_stored_pair pair = trm_record_load(record);
            if (pair.value_len != fold->bytes || !left)
                return wrong_state(self, fold, pair.value_len, err);
            if (first)
                trm_copy_words(self->state, pair.value, pair.value_len);
            else
                trm_fold_into(fold, self->state, pair.value);
            first = false;
            record = pair.value + pair.value_len;
        } while (--left);
        self->slabs.at++;
    } while ((status = peek(self, err)) == TRM_OK && trm_sort_key_repeats(self->slabs.at->key));
    return status == TRM_EOF ? TRM_OK : status;
}

/* The same for a wide fold, into self->vector. With `whole_group`, the tails may differ. */
__attribute__((noinline)) static trm_status fold_vectors(trm_merge *self, size_t *out_len,
                                                         const trm_fold *fold, bool whole_group, trm_err *err)
{
    for (bool first = true;; first = false) {
        const void *value;
        size_t len = trm_record_load(record_of(self, self->slabs.at->key)).value_len;
        if (!trm_row_fits(&fold->row, len) || len >= self->vector_bytes)
            return wrong_state(self, fold, len, err);
        if (!first && len != *out_len)
            return trm_fold_refuse_lengths(*out_len, len, err);
        trm_status status = take_value(self, &value, out_len, err);
        if (status != TRM_OK)
            return status;
        if (first)
            memcpy(self->vector, value, len);
        else
            trm_fold_vector(fold, self->vector, value, len, self->value_room);
        status = peek(self, err);
        if (status != TRM_OK)
            return status == TRM_EOF ? TRM_OK : status;
        if (!trm_sort_key_repeats(self->slabs.at->key) && !(whole_group && continues_group(self)))
            return TRM_OK;
    }
}

/* ---- Groups and their values ---------------------------------------------------------- */

/* Returns TRM_OK if the next entry belongs to the group, otherwise TRM_EOF or an error. */
static inline trm_status peek_in_group(trm_merge *self, trm_err *err)
{
    trm_status status = self->group_ended ? TRM_EOF : peek(self, err);
    if (status == TRM_OK && !self->fresh && !continues_group(self))
        status = TRM_EOF;
    self->group_ended = status == TRM_EOF;
    self->fresh = false;
    return status;
}

static trm_status next_value(trm_group *group, const void **value, size_t *value_len, trm_err *err)
{
    trm_merge *self = (trm_merge *)group;
    trm_status status = peek_in_group(self, err);
    if (status != TRM_OK)
        return status;
    group->source = source_of(self, self->slabs.at->key);
    const trm_fold *fold = self->options.fold[group->source];
    if (!fold)
        return take_values(self, value, value_len, err);
    if (fold->wide) {
        *value = self->vector;
        return fold_vectors(self, value_len, fold, self->options.folds_sources, err);
    }
    *value = self->state;
    *value_len = fold->bytes;
    return fold_key(self, fold, err);
}

/* Lists the whole groups of the slab, or else begins a group that may go on in the next. */
__attribute__((noinline)) static trm_status find_groups(trm_merge *self, trm_err *err)
{
    trm_status status;
    while ((status = peek_in_group(self, err)) == TRM_OK) /* skips unread values */
        self->slabs.at++;
    status = status == TRM_EOF ? peek(self, err) : status;
    if (status != TRM_OK)
        return status;
    self->group.next = NULL;
    self->group.end = self->listed_end = self->slabs.at;
    if (!self->folds_wide)
        self->listed_end =
            trm_slab_groups_list(&self->slabs, self->options.order, self->folds ? self->options.fold : NULL);
    if (self->listed_end != self->group.end)
        return TRM_OK;
    take_key(self);
    self->group.next = next_value;
    self->fresh = true;
    self->group_ended = false;
    return TRM_OK;
}

trm_status trm_merge_next(trm_merge *self, trm_group **group, trm_err *err)
{
    if (__builtin_expect(self->group.end == self->listed_end, 0)) {
        self->group.ready = 0;
        trm_status status = find_groups(self, err);
        if (status != TRM_OK)
            return status;
    }
    if (__builtin_expect(!self->group.next, 1))
        trm_slab_groups_next(&self->group, self->options.order);
    self->stats.groups++;
    *group = &self->group;
    return TRM_OK;
}

static trm_status pass_next(trm_merge *self, const trm_pair_sink *sink, trm_err *err)
{
    const void *value;
    size_t len;
    self->stats.groups += !trm_sort_key_repeats(self->slabs.at->key);
    take_key(self);
    trm_status status = take_value(self, &value, &len, err);
    return status == TRM_OK ? sink->one(sink->context, self->key, self->group.key_len, value, len) : status;
}

trm_status trm_merge_pass(trm_merge *self, const trm_pair_sink *sink, trm_err *err)
{
    trm_status status;
    assert(!self->folds && !self->options.order->ordered);
    while ((status = peek(self, err)) == TRM_OK) {
        const trm_sort_entry *left =
            sink->some(sink->context, self->slabs.base, self->slabs.at, self->slabs.end);
        for (; self->slabs.at < left; self->slabs.at++)
            self->stats.groups += !trm_sort_key_repeats(self->slabs.at->key);
        status = left == self->slabs.end ? TRM_OK : pass_next(self, sink, err);
        if (status != TRM_OK)
            return status;
    }
    return status == TRM_EOF ? TRM_OK : status;
}

/* ---- Writing ------------------------------------------------------------------------- */

static trm_status copy_spread(trm_merge *self, trm_run_writer *writer, trm_err *err)
{
    trm_segment_reader *r = &self->slabs.cursors[self->slabs.bound].reader;
    const uint8_t *piece;
    size_t len;
    self->slabs.at++;
    trm_status status = trm_run_writer_put_key(writer, r->key, r->key_len, r->value_len, err);
    while (status == TRM_OK) {
        status = bound_failed(self, trm_segment_value(r, &piece, &len, err));
        if (status == TRM_OK)
            status = trm_run_writer_put_value(writer, piece, len, err);
    }
    return status == TRM_EOF ? TRM_OK : status;
}

/* Copies the next record unchanged. */
static trm_status copy_record(trm_merge *self, trm_run_writer *writer, trm_err *err)
{
    trm_sort_key entry = self->slabs.at->key;
    const void *value;
    size_t len;
    if (!trm_sort_key_records(entry))
        return copy_spread(self, writer, err);
    trm_status status = take_value(self, &value, &len, err);
    return status == TRM_OK
               ? trm_run_writer_put(writer, key_of(self, entry), trm_sort_key_len(entry), value, len, err)
               : status;
}

static trm_status write_folded(trm_merge *self, const trm_fold *fold, trm_run_writer *writer, trm_err *err)
{
    size_t key_len = trm_sort_key_len(self->slabs.at->key);
    take_key(self);
    if (fold->wide) {
        size_t len = 0;
        trm_status status = fold_vectors(self, &len, fold, false, err);
        return status == TRM_OK ? trm_run_writer_put(writer, self->key, key_len, self->vector, len, err)
                                : status;
    }
    trm_status status = fold_key(self, fold, err);
    return status == TRM_OK ? trm_run_writer_put(writer, self->key, key_len, self->state, fold->bytes, err)
                            : status;
}

static bool combiner_takes_next(const trm_merge *self)
{
    return trm_combine_takes(trm_record_load(record_of(self, self->slabs.at->key)).value_len,
                             self->group_bytes_left);
}

/* Like peek_in_group, for the values of one source. */
static trm_status peek_in_batch(trm_merge *self, trm_err *err)
{
    trm_status status = peek_in_group(self, err);
    self->group_ended |= status == TRM_OK && source_of(self, self->slabs.at->key) != self->group.source;
    return self->group_ended ? TRM_EOF : status;
}

static trm_status next_in_batch(trm_group *group, const void **value, size_t *value_len, trm_err *err)
{
    trm_merge *self = (trm_merge *)group;
    trm_status status = peek_in_batch(self, err);
    self->group_ended |= status == TRM_OK && !combiner_takes_next(self);
    if (status != TRM_OK || self->group_ended)
        return self->group_ended ? TRM_EOF : status;
    status = take_value(self, value, value_len, err);
    self->group_bytes_left -= *value_len;
    return status;
}

/* A combiner may concatenate its values, so it gets a key's values in batches of bounded size. A single value
 * over that bound is copied unchanged. */
static trm_status write_combined(trm_merge *self, uint32_t source, trm_run_writer *writer, trm_err *err)
{
    const trm_merge_options *o = &self->options;
    self->group_bytes_left = trm_combine_bytes_max(o->value_bytes_max, o->merge_bytes);
    if (!combiner_takes_next(self))
        return copy_record(self, writer, err);
    take_key(self);
    self->group.next = next_in_batch;
    self->fresh = true;
    self->group_ended = false;
    trm_group_out out = {.writer = writer,
                         .order = o->order,
                         .group = &self->group,
                         .record_bytes_max = o->value_bytes_max,
                         .merge_bytes = o->merge_bytes,
                         .source = source};
    trm_status status = o->combine[source](o->combine_context, &self->group, &out, err);
    if (status != TRM_OK)
        return status;
    while ((status = peek_in_batch(self, err)) == TRM_OK) /* skips unread values */
        self->slabs.at++;
    return status == TRM_EOF ? TRM_OK : status;
}

trm_status trm_merge_write(trm_merge *self, trm_run_writer *writer, trm_err *err)
{
    const trm_merge_options *o = &self->options;
    trm_status status;
    while ((status = peek(self, err)) == TRM_OK) {
        uint32_t source = source_of(self, self->slabs.at->key);
        status = o->fold[source]      ? write_folded(self, o->fold[source], writer, err)
                 : o->combine[source] ? write_combined(self, source, writer, err)
                                      : copy_record(self, writer, err);
        if (status != TRM_OK)
            return status;
    }
    return status == TRM_EOF ? TRM_OK : status;
}

trm_status trm_merge_open(trm_merge *self, const char *name, const trm_segment_at *segments, size_t count,
                          trm_err *err)
{
    trm_merge_close(self);
    trm_status status = trm_merge_plan(self, name, segments, count, err);
    if (status == TRM_OK && self->sources_count)
        status = trm_merge_open_cursors(self, 0, (uint32_t)self->sources_count, err);
    if (status != TRM_OK)
        trm_merge_close(self);
    return status;
}
