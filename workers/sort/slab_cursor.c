#include "workers/sort/slab_cursor.h"

#include "workers/runs/record.h"

static_assert(TRM_RUN_RECORD_HEAD_BYTES_MAX - 2 < 8, "a sort key has three bits for the head");

trm_status trm_merge_cursor_refuse(const trm_merge_cursor *self, trm_err *err)
{
    return trm_err_set(err, TRM_ECORRUPT, "'%s' is damaged: its keys are not in order",
                       self->reader.source->path);
}

void trm_merge_cursor_release(trm_merge_cursor *self)
{
    trm_merge_file *file = self->file;
    self->file = NULL;
    if (file && --file->users == 0) {
        file->file->fs->ops->close(file->file);
        file->file = NULL;
    }
}

/* The length of the record at `at`, if it is short and ends by `until`; otherwise 0. */
static inline size_t short_len(const uint8_t *at, const uint8_t *until)
{
    size_t len = 2u + at[0] + at[1];
    return (at[0] | at[1]) <= TRM_RECORD_SHORT_MAX && len <= (size_t)(until - at) ? len : 0;
}

/* Adds the sorted records before `until` to the window, as long as they are short. */
__attribute__((noinline)) static void take_short_records(trm_merge_cursor *self, const uint8_t *base,
                                                         const uint8_t *until)
{
    trm_segment_rest rest = trm_segment_rest_of(&self->reader);
    trm_sort_key *to = self->window + self->count, *end = self->window + self->wanted;
    for (size_t len; to < end && rest.records && (len = short_len(rest.at, until));) {
        /* A key is compared by its first and its last word, because neighbours differ late. */
        const uint8_t *key = rest.at + 2;
        const size_t key_len = rest.at[0], late = key_len > 8 ? key_len - 8 : 0;
        const uint64_t first = trm_load_u64(key), last = trm_load_u64(key + late);
        const uint64_t mask = trm_key_masks[key_len - late][0];
        const uint64_t most = rest.records < TRM_SORT_RECORDS_MAX ? rest.records : TRM_SORT_RECORDS_MAX;
        uint32_t records = 1;
        for (rest.at += len; records < most && (len = short_len(rest.at, until)) && rest.at[0] == key_len;
             records++) {
            if (((trm_load_u64(rest.at + 2) ^ first) | (trm_load_u64(rest.at + 2 + late) ^ last)) & mask)
                break;
            if (__builtin_expect(key_len > 16, 0) && memcmp(rest.at + 2, key, key_len) != 0)
                break;
            rest.at += len;
        }
        *to++ = trm_sort_key_make((size_t)(key - base), key_len, 2, records);
        rest.records -= records;
    }
    trm_segment_skip_to(&self->reader, rest);
    self->count = (uint32_t)(to - self->window);
}

/* The same for up to `most` records of a bin. Returns how many it has added. */
static uint32_t take_short_unsorted(trm_merge_cursor *self, const uint8_t *base, uint32_t most)
{
    trm_segment_rest rest = trm_segment_rest_of(&self->reader);
    trm_sort_key *first = self->window + self->count, *to = first, *end = first + most;
    /* Most bins have records of one size. With the lengths known, no record waits for the one before. */
    size_t key_len = rest.at[0], len = 2 + key_len + rest.at[1];
    if ((rest.at[0] | rest.at[1]) <= TRM_RECORD_SHORT_MAX && most * len <= (size_t)(rest.end - rest.at)) {
        uint16_t lengths = (uint16_t)trm_load_u32(rest.at);
        for (; to < end && (uint16_t)trm_load_u32(rest.at) == lengths; rest.at += len)
            *to++ = trm_sort_key_make((size_t)(rest.at + 2 - base), key_len, 2, 1);
    }
    for (; to < end && (len = short_len(rest.at, rest.end)); rest.at += len)
        *to++ = trm_sort_key_make((size_t)(rest.at + 2 - base), rest.at[0], 2, 1);
    uint32_t taken = (uint32_t)(to - first);
    rest.records -= taken;
    trm_segment_skip_to(&self->reader, rest);
    self->count += taken;
    return taken;
}

static void take_current_record(trm_merge_cursor *self, const uint8_t *base)
{
    const trm_segment_reader *reader = &self->reader;
    self->window[self->count++] = trm_sort_key_make((size_t)(reader->key - base), reader->key_len,
                                                    (size_t)(reader->key - reader->record), !reader->spread);
}

/* Adds the next record of this block, whatever its lengths. */
static trm_status take_any_record(trm_merge_cursor *self, const uint8_t *base, trm_err *err)
{
    if (self->reader.at == self->reader.end)
        return trm_merge_cursor_refuse(self, err);
    trm_status status = trm_segment_next(&self->reader, err);
    if (status == TRM_OK)
        take_current_record(self, base);
    return status;
}

static trm_status take_bin(trm_merge_cursor *self, const uint8_t *base, trm_err *err)
{
    trm_segment_reader *reader = &self->reader;
    uint32_t left = trm_segment_enter_bin(reader);
    if (left > reader->source->segment.bin_records_max || left > reader->records_left)
        return trm_merge_cursor_refuse(self, err);
    self->unsorted = true;
    for (;; left--) {
        left -= take_short_unsorted(self, base, left);
        if (!left)
            return TRM_OK;
        trm_status status = take_any_record(self, base, err);
        if (status != TRM_OK)
            return status;
    }
}

/* Returns TRM_EOF if there is no further block, or no free buffer for it. */
static trm_status take_block(trm_merge_cursor *self, const uint8_t *base, trm_err *err)
{
    trm_segment_reader *reader = &self->reader;
    uint8_t *buffer = reader->buffer;
    if (self->count) {
        bool uses_spare = (size_t)(base + self->window[0].place - buffer) >= reader->buffer_bytes;
        if (!self->spare || uses_spare || reader->value_left || reader->offset == reader->offset_end)
            return TRM_EOF;
        buffer = self->spare;
        self->spare = reader->buffer;
    }
    trm_status status = trm_segment_next_block(reader, buffer, err);
    if (status != TRM_OK || !reader->spread)
        return status;
    if (self->count) /* the index said that this segment has no spread record */
        return trm_merge_cursor_refuse(self, err);
    take_current_record(self, base);
    return TRM_OK;
}

/* Advances in the segment. Returns TRM_EOF if the window has to stay as it is. */
static trm_status take_more(trm_merge_cursor *self, const uint8_t *base, bool takes_bins, trm_err *err)
{
    const trm_segment_reader *reader = &self->reader;
    if (reader->at == reader->end)
        return take_block(self, base, err);
    const uint8_t *bin = trm_segment_next_bin(reader);
    if (bin < reader->at)
        return trm_merge_cursor_refuse(self, err);
    if (bin == reader->at)
        return takes_bins ? take_bin(self, base, err) : TRM_EOF;
    take_short_records(self, base, bin);
    if (self->count == self->wanted || reader->at == bin)
        return TRM_OK;
    return take_any_record(self, base, err);
}

trm_status trm_merge_cursor_fill(trm_merge_cursor *self, uint8_t *base, trm_err *err)
{
    const trm_segment_reader *reader = &self->reader;
    uint32_t kept = self->count;
    bool takes_bins = self->unsorted || kept <= self->wanted / 2; /* else it might be sorted for each bin */
    trm_status status = TRM_OK;
    self->unsorted &= kept > 0;
    while (status == TRM_OK && self->count < self->wanted)
        status = take_more(self, base, takes_bins, err);
    if (status != TRM_OK && status != TRM_EOF)
        return status;
    /* The writer of a data set could not know which source it is to this reader (key_order.h). */
    for (uint32_t i = kept; self->data && i < self->count; i++)
        if (trm_sort_key_len(self->window[i]))
            base[self->window[i].place + trm_sort_key_len(self->window[i]) - 1] = (uint8_t)(self->data - 1);
    if (reader->offset == reader->offset_end) {
        trm_merge_cursor_release(self);
        self->ended = reader->at == reader->end;
    }
    return TRM_OK;
}

void trm_merge_cursor_sort(trm_merge_cursor *self, const uint8_t *base, trm_sort_entry *entries)
{
    for (uint32_t i = 0; i < self->count; i++) {
        trm_sort_key key = self->window[i];
        entries[i] =
            (trm_sort_entry){.prefix = trm_sort_prefix(base + key.place, trm_sort_key_len(key)), .key = key};
    }
    trm_sort(entries, entries + self->count, self->count, base, 0);
    for (uint32_t i = 0; i < self->count; i++)
        self->window[i] = entries[i].key;
    self->unsorted = false;
}
