#include "workers/sort/merge_self.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/resource.h>

#define KEY_SLACK 16u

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
    if (!options->merge_bytes || options->merge_bytes > options->arena.bytes)
        self->options.merge_bytes = options->arena.bytes;
    self->options.scratch_dir = strdup(options->scratch_dir);
    self->folds = options->fold[0] && !options->order->ordered;
    self->key = malloc(TRM_KEY_BYTES_MAX + KEY_SLACK);
    self->folded_key = malloc(TRM_KEY_BYTES_MAX + KEY_SLACK);
    self->lost = TRM_MERGE_NOT_AN_INPUT;
    self->fan_in = fan_in_allowed();
    trm_status status = trm_block_reader_init(&self->blocks, options->policy, options->now_ns, err);
    if (status == TRM_OK && (!self->key || !self->folded_key || !self->options.scratch_dir))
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
    free(self->folded_key);
    free(self);
}

void trm_merge_close_cursors(trm_merge *self)
{
    for (uint32_t i = 0; i < self->tree.count; i++)
        trm_merge_cursor_release(&self->tree.cursors[i]);
    self->tree.count = self->tree.left = 0;
    self->in_group = false;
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

trm_status trm_merge_failed_at(trm_merge *self, const trm_merge_source *source, trm_status status)
{
    if (status == TRM_ELOST || status == TRM_ECORRUPT)
        self->lost = source->input;
    return status;
}

/* Opens sources [first, first + count), which must fit in the arena, and reads their first records. Adjacent
 * segments of one file share its handle. */
trm_status trm_merge_open_cursors(trm_merge *self, size_t first, uint32_t count, trm_err *err)
{
    uint8_t *at = self->options.arena.base;
    trm_fs *fs = self->options.fs;
    trm_merge_cursor *cursors = (trm_merge_cursor *)at;
    trm_merge_node *nodes = (trm_merge_node *)(cursors + count);
    trm_merge_file *files = (trm_merge_file *)(nodes + count), *file = files;
    at = (uint8_t *)(files + count);
    self->tree = (trm_merge_tree){.cursors = cursors, .nodes = nodes};
    trm_status status = TRM_OK;
    *file = (trm_merge_file){0};
    for (uint32_t i = 0; i < count && status == TRM_OK; i++) {
        const trm_merge_source *source = &self->sources[first + i];
        trm_merge_cursor *cursor = &cursors[i];
        if (i == 0 || strcmp(source->at.path, source[-1].at.path)) {
            if (i && --file->users == 0) { /* drop this loop's reference */
                fs->ops->close(file->file);
                file->file = NULL;
            }
            file = &files[i];
            *file = (trm_merge_file){0};
            status = fs->ops->open(fs, source->at.path, TRM_FS_READ, &file->file, err);
            if (status != TRM_OK) {
                trm_err_wrap(err, "output of map task %u (attempt %u)", source->at.task, source->at.attempt);
                file->users = 0;
                status = trm_merge_failed_at(self, source, status);
                break;
            }
            file->users = 1;
        }
        size_t bytes = trm_segment_buffer_bytes(&source->at.segment);
        file->users++;
        *cursor = (trm_merge_cursor){.file = file, .source = (uint32_t)(first + i), .data = source->at.data};
        self->tree.count++;
        trm_segment_reader_init(&cursor->reader, &source->at, file->file, &self->blocks, at, bytes);
        at += bytes;
        status = trm_merge_failed_at(self, source, trm_merge_cursor_next(cursor, err));
        if (status == TRM_OK && cursor->reader.offset == cursor->reader.offset_end)
            trm_merge_cursor_release(cursor); /* the whole segment is buffered */
    }
    assert(at <= self->options.arena.base + trm_merge_cursors_room(self));
    if (file->users && --file->users == 0)
        fs->ops->close(file->file);
    if (status == TRM_OK)
        trm_merge_tree_build(&self->tree);
    return status;
}

static inline trm_status advance(trm_merge *self, trm_err *err)
{
    trm_status status = trm_merge_tree_advance(&self->tree, err);
    if (__builtin_expect(status != TRM_OK, 0))
        trm_merge_failed_at(self, &self->sources[trm_merge_tree_champion(&self->tree)->source], status);
    return status;
}

trm_status trm_merge_advance(trm_merge *self, trm_err *err)
{
    return advance(self, err);
}

/* ---- Groups ---------------------------------------------------------------------- */

/* Whether the champion's key is the group's. */
static inline bool same_key(const trm_merge *self)
{
    const trm_key_order *order = self->options.order;
    if (self->tree.left == 0)
        return false;
    if (self->tree.repeats)
        return true;
    const trm_segment_reader *r = &trm_merge_tree_champion(&self->tree)->reader;
    if (order->ordered) {
        size_t len = trm_key_group_len(order, r->key, r->key_len);
        return len == self->group.key_len && trm_key_same(r->key, self->key, len);
    }
    return self->tree.nodes[0].prefix == self->prefix && r->key_len == self->group.key_len &&
           (r->key_len <= 8 || trm_key_same(r->key, self->key, r->key_len));
}

static inline uint32_t champion_source(const trm_merge *self)
{
    const trm_segment_reader *r = &trm_merge_tree_champion(&self->tree)->reader;
    return trm_key_source(self->options.order, r->key, r->key_len);
}

/* Copies the champion's key and returns its length. May read a little past its end. */
static inline size_t copy_key(const trm_merge *self, uint8_t *to)
{
    const trm_segment_reader *r = &trm_merge_tree_champion(&self->tree)->reader;
    memcpy(to, r->key, 16);
    if (r->key_len > 16)
        memcpy(to + 16, r->key + 16, r->key_len - 16);
    return r->key_len;
}

/* The champion's key becomes the group's. */
static inline void begin_group(trm_merge *self)
{
    size_t len = copy_key(self, self->key);
    self->group.key = self->key;
    self->group.key_len = trm_key_group_len(self->options.order, self->key, len);
    self->group.source = trm_key_source(self->options.order, self->key, len);
    self->prefix = self->tree.nodes[0].prefix;
}

/* Reassembles a value that is larger than a block. */
static trm_status registry_value(trm_merge *self, trm_segment_reader *r, trm_err *err)
{
    size_t at = 0, len;
    const uint8_t *piece;
    if (r->value_len >= self->value_room_bytes)
        return trm_err_set(err, TRM_ECORRUPT, "'%s' has a larger value than its index says", r->source->path);
    trm_status status;
    while ((status = trm_segment_value(r, &piece, &len, err)) == TRM_OK) {
        memcpy(self->value_room + at, piece, len);
        at += len;
    }
    return status == TRM_EOF ? TRM_OK : status;
}

static inline trm_status champion_value(trm_merge *self, const void **value, size_t *value_len, trm_err *err)
{
    trm_merge_cursor *champion = trm_merge_tree_champion(&self->tree);
    trm_segment_reader *r = &champion->reader;
    *value = r->value;
    *value_len = (size_t)r->value_len;
    if (__builtin_expect(!r->spread, 1))
        return TRM_OK;
    trm_status status = registry_value(self, r, err);
    *value = self->value_room;
    return status == TRM_OK ? status : trm_merge_failed_at(self, &self->sources[champion->source], status);
}

/* ---- Folding ----------------------------------------------------------------------- */

static trm_status wrong_state(trm_merge *self, const trm_fold *fold, trm_err *err)
{
    trm_merge_cursor *champion = trm_merge_tree_champion(&self->tree);
    trm_err_set(err, TRM_ECORRUPT, "'%s' has a folded value of %" PRIu64 " bytes; expected %zu",
                champion->reader.source->path, champion->reader.value_len, fold->bytes);
    return trm_merge_failed_at(self, &self->sources[champion->source], TRM_ECORRUPT);
}

/* Whether the champion's key, including its tail, equals the key being folded. */
static inline bool same_folded_key(const trm_merge *self)
{
    if (self->tree.nodes[0].prefix != self->prefix || self->tree.left == 0)
        return false;
    const trm_segment_reader *r = &trm_merge_tree_champion(&self->tree)->reader;
    return r->key_len == self->folded_key_len &&
           (r->key_len <= 8 || trm_key_same(r->key, self->folded_key, r->key_len));
}

trm_status trm_merge_fold(trm_merge *self, const trm_fold *fold, trm_err *err)
{
    bool first = true;
    self->folded_key_len = copy_key(self, self->folded_key);
    self->prefix = self->tree.nodes[0].prefix;
    do {
        const trm_segment_reader *r = &trm_merge_tree_champion(&self->tree)->reader;
        if (r->value_len != fold->bytes || r->spread)
            return wrong_state(self, fold, err);
        if (first)
            memcpy(self->state, r->value, fold->bytes);
        else
            trm_fold_into(fold, self->state, r->value);
        first = false;
        trm_status status = advance(self, err);
        if (status != TRM_OK)
            return status;
    } while (same_folded_key(self));
    return TRM_OK;
}

/* ---- Groups and their values ---------------------------------------------------------- */

/* The champion must belong to the group and must not have been returned yet. */
static trm_status give_value(trm_merge *self, const void **value, size_t *value_len, trm_err *err)
{
    uint32_t source = self->group.source = champion_source(self);
    const trm_fold *fold = self->options.fold[source];
    self->fresh = false;
    if (!fold) {
        self->group_bytes_left -= trm_merge_tree_champion(&self->tree)->reader.value_len;
        return champion_value(self, value, value_len, err);
    }
    trm_status status = trm_merge_fold(self, fold, err);
    *value = self->state;
    *value_len = fold->bytes;
    self->fresh = true; /* the champion is already past the folded pairs */
    self->group_ended = status == TRM_OK && !same_key(self);
    return status;
}

static trm_status next_value(trm_group *group, const void **value, size_t *value_len, trm_err *err)
{
    trm_merge *self = (trm_merge *)group;
    if (self->group_ended)
        return TRM_EOF;
    if (!self->fresh) {
        trm_status status = advance(self, err);
        if (status != TRM_OK)
            return status;
        self->fresh = true;
        if (!same_key(self) || (self->one_source && champion_source(self) != group->source) ||
            (self->one_source && !trm_combine_takes(trm_merge_tree_champion(&self->tree)->reader.value_len,
                                                    self->group_bytes_left))) {
            self->group_ended = true;
            return TRM_EOF;
        }
    }
    return give_value(self, value, value_len, err);
}

/* Skips the group's unread values. */
trm_status trm_merge_end_group(trm_merge *self, trm_err *err)
{
    while (!self->group_ended) {
        trm_status status = advance(self, err);
        if (status != TRM_OK)
            return status;
        self->group_ended =
            !same_key(self) || (self->one_source && champion_source(self) != self->group.source);
    }
    self->in_group = false;
    return TRM_OK;
}

trm_status trm_merge_next_group(trm_merge *self, trm_err *err)
{
    if (self->in_group) {
        trm_status status = trm_merge_end_group(self, err);
        if (status != TRM_OK)
            return status;
    }
    if (self->tree.left == 0)
        return TRM_EOF;
    begin_group(self);
    self->group.next = next_value;
    self->in_group = self->fresh = true;
    self->group_ended = self->one_source = false;
    self->group_bytes_left = UINT64_MAX;
    return TRM_OK;
}

/* The one value of a key whose values are folded. */
static trm_status next_folded(trm_group *group, const void **value, size_t *value_len, trm_err *err)
{
    trm_merge *self = (trm_merge *)group;
    if (!self->fresh)
        return TRM_EOF;
    self->fresh = false;
    *value = self->state;
    *value_len = self->options.fold[0]->bytes;
    return TRM_OK;
}

trm_status trm_merge_next(trm_merge *self, trm_group **group, trm_err *err)
{
    trm_status status = TRM_OK;
    if (!self->folds) {
        status = trm_merge_next_group(self, err);
    } else if (self->tree.left == 0) {
        status = TRM_EOF;
    } else {
        status = trm_merge_fold(self, self->options.fold[0], err);
        self->fresh = true;
        self->group =
            (trm_group){.key = self->folded_key, .key_len = self->folded_key_len, .next = next_folded};
    }
    if (__builtin_expect(status != TRM_OK, 0))
        return status;
    self->stats.groups++;
    *group = &self->group;
    return TRM_OK;
}

/* Here `in_group` means that the champion has already been returned. */
trm_status trm_merge_next_pair(trm_merge *self, trm_merge_pair *out, trm_err *err)
{
    assert(!self->options.fold[0]);
    if (self->in_group && self->tree.left) {
        trm_status status = advance(self, err);
        if (__builtin_expect(status != TRM_OK, 0))
            return status;
    }
    if (self->tree.left == 0)
        return TRM_EOF;
    const trm_segment_reader *r = &trm_merge_tree_champion(&self->tree)->reader;
    bool next_group = !self->in_group || !same_key(self);
    if (next_group || r->spread)
        begin_group(self);
    self->stats.groups += next_group;
    self->in_group = true;
    out->key = r->spread ? self->key : r->key; /* reassembling the value overwrites r->key */
    out->key_len = r->key_len;
    return champion_value(self, &out->value, &out->value_len, err);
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
