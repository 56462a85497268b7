#include "workers/sort/slab.h"

#include "workers/runs/record.h"

#include <stdlib.h>

_Static_assert(TRM_RUN_RECORD_HEAD_BYTES_MAX - 2 < 8, "a sort key has three bits for the head");

/* ---- Windows --------------------------------------------------------------------- */

void trm_merge_cursor_release(trm_merge_cursor *self)
{
    trm_merge_file *file = self->file;
    self->file = NULL;
    if (file && --file->users == 0) {
        file->file->fs->ops->close(file->file);
        file->file = NULL;
    }
}

/* Neighbours in a sorted segment differ late, so this looks at the end first. Reads past short keys. */
static inline bool same_bytes(const uint8_t *a, const uint8_t *b, size_t len)
{
    if (len <= 8)
        return ((trm_load_u64(a) ^ trm_load_u64(b)) & trm_key_masks[len][0]) == 0;
    uint64_t differ =
        (trm_load_u64(a + len - 8) ^ trm_load_u64(b + len - 8)) | (trm_load_u64(a) ^ trm_load_u64(b));
    return differ == 0 && (len <= 16 || memcmp(a, b, len) == 0);
}

/* Adds the block's next records to the window, as long as they are short. */
static void take_short_records(trm_merge_cursor *self, const uint8_t *base)
{
    trm_segment_rest rest = trm_segment_rest_of(&self->reader);
    trm_sort_key *to = self->window + self->count, *end = self->window + self->room;
    const uint8_t *before = rest.at;
    size_t before_len = SIZE_MAX;
    uint32_t repeats = 0;
    while (rest.records && rest.end - rest.at >= 2) {
        size_t key_len = rest.at[0], value_len = rest.at[1];
        const uint8_t *key = rest.at + 2;
        if ((key_len | value_len) > TRM_RECORD_SHORT_MAX || key_len + value_len > (size_t)(rest.end - key))
            break;
        if (key_len == before_len && same_bytes(key, before, key_len) && ++repeats < TRM_SORT_RECORDS_MAX) {
            to[-1].about += TRM_SORT_RECORD;
        } else if (to < end) {
            *to++ = trm_sort_key_make((size_t)(key - base), key_len, 2, 1);
            before = key;
            before_len = key_len;
            repeats = 0;
        } else {
            break;
        }
        rest.at = key + key_len + value_len;
        rest.records--;
    }
    trm_segment_skip_to(&self->reader, rest);
    self->count = (uint32_t)(to - self->window);
}

trm_status trm_merge_cursor_fill(trm_merge_cursor *self, uint8_t *base, trm_err *err)
{
    trm_segment_reader *reader = &self->reader;
    uint32_t kept = self->count - self->taken;
    memmove(self->window, self->window + self->taken, kept * sizeof *self->window);
    self->count = kept;
    self->taken = 0;
    for (;;) {
        take_short_records(self, base);
        trm_segment_rest rest = trm_segment_rest_of(reader);
        /* The next block would overwrite the keys of the window. */
        if (self->count == self->room || (self->count && rest.at == rest.end))
            break;
        trm_status status = trm_segment_next(reader, err);
        if (status == TRM_EOF)
            break;
        if (status != TRM_OK)
            return status;
        self->window[self->count++] =
            trm_sort_key_make((size_t)(reader->key - base), reader->key_len,
                              (size_t)(reader->key - reader->record), !reader->spread);
    }
    /* The writer of a data set could not know which source it is to this reader (key_order.h). */
    for (uint32_t i = kept; self->data && i < self->count; i++)
        if (trm_sort_key_len(self->window[i]))
            base[self->window[i].place + trm_sort_key_len(self->window[i]) - 1] = (uint8_t)(self->data - 1);
    if (reader->offset == reader->offset_end)
        trm_merge_cursor_release(self);
    return TRM_OK;
}

/* ---- The order of cursors ---------------------------------------------------------- */

/* Whether key `a` of cursor `of_a` comes before key `b` of another cursor. */
static inline bool before(const uint8_t *base, trm_sort_key a, uint32_t of_a, trm_sort_key b, uint32_t of_b)
{
    size_t a_len = trm_sort_key_len(a), b_len = trm_sort_key_len(b);
    uint64_t x = trm_sort_prefix(base + a.place, a_len), y = trm_sort_prefix(base + b.place, b_len);
    if (x != y)
        return x < y;
    int order = trm_key_compare(base + a.place, a_len, base + b.place, b_len);
    return order ? order < 0 : of_a < of_b;
}

static bool begins_before(const trm_slabs *self, uint32_t a, uint32_t b)
{
    return before(self->base, self->cursors[a].window[0], a, self->cursors[b].window[0], b);
}

static void rise(trm_slabs *self, uint32_t at, uint32_t cursor)
{
    for (; at && begins_before(self, cursor, self->order[(at - 1) / 2]); at = (at - 1) / 2)
        self->order[at] = self->order[(at - 1) / 2];
    self->order[at] = cursor;
}

/* Moves the first cursor of the heap to those of the slab. */
static void pop(trm_slabs *self)
{
    uint32_t *heap = self->order, first = heap[0], n = --self->waiting, at = 0;
    for (uint32_t child; (child = 2 * at + 1) < n; at = child) {
        child += child + 1 < n && begins_before(self, heap[child + 1], heap[child]);
        heap[at] = heap[child];
    }
    rise(self, at, heap[n]);
    heap[n] = first;
    self->taking++;
}

static int by_number(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

/* ---- Slabs ------------------------------------------------------------------------- */

void trm_slabs_begin(trm_slabs *self)
{
    for (uint32_t i = 0; i < self->count; i++)
        self->order[i] = i;
    self->at = self->end = self->entries;
    self->waiting = 0;
    self->taking = self->count;
    self->last_key_len = SIZE_MAX;
}

/* Returns the cursors of the last slab to the heap. */
static trm_status refill(trm_slabs *self, trm_err *err)
{
    for (uint32_t i = self->waiting, end = i + self->taking; i < end; i++) {
        uint32_t cursor = self->bound = self->order[i];
        trm_status status = trm_merge_cursor_fill(&self->cursors[cursor], self->base, err);
        if (status != TRM_OK)
            return status;
        if (self->cursors[cursor].count)
            rise(self, self->waiting++, cursor);
    }
    self->taking = 0;
    return TRM_OK;
}

static trm_sort_key last_of(const trm_merge_cursor *cursor)
{
    return cursor->window[cursor->count - 1];
}

/* Takes the cursors that begin before the bound from the heap, and returns the bound. */
static trm_sort_key choose_cursors(trm_slabs *self)
{
    trm_sort_key bound = last_of(&self->cursors[self->bound = self->order[0]]);
    for (pop(self); self->waiting; pop(self)) {
        uint32_t number = self->order[0];
        const trm_merge_cursor *cursor = &self->cursors[number];
        if (!before(self->base, cursor->window[0], number, bound, self->bound))
            break;
        if (before(self->base, last_of(cursor), number, bound, self->bound)) {
            bound = last_of(cursor);
            self->bound = number;
        }
    }
    qsort(self->order + self->waiting, self->taking, sizeof *self->order, by_number);
    return bound;
}

static uint32_t count_before(const trm_slabs *self, uint32_t number, trm_sort_key bound)
{
    const trm_merge_cursor *cursor = &self->cursors[number];
    uint32_t low = 0, high = cursor->count - 1; /* its last key is after the bound */
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (before(self->base, cursor->window[middle], number, bound, self->bound))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static size_t common_bytes(const uint8_t *base, trm_sort_key a, trm_sort_key b)
{
    size_t len = 0;
    while (len < trm_sort_key_len(a) && len < trm_sort_key_len(b) &&
           base[a.place + len] == base[b.place + len])
        len++;
    return len;
}

/* Appends the entries of a cursor. False: a key is shorter than `depth`, so the segment is not sorted. */
static bool take(trm_slabs *self, const trm_merge_cursor *cursor, size_t depth)
{
    const uint8_t *base = self->base + depth;
    const trm_sort_key *key = cursor->window, *end = key + cursor->taken;
    trm_sort_entry *to = self->end;
    for (; key < end && trm_sort_key_len(*key) >= depth; key++)
        *to++ = (trm_sort_entry){trm_sort_prefix(base + key->place, trm_sort_key_len(*key) - depth), {*key}};
    self->end = to;
    return key == end;
}

static trm_status unsorted(trm_slabs *self, uint32_t cursor, trm_err *err)
{
    self->bound = cursor;
    self->end = self->at;
    return trm_err_set(err, TRM_ECORRUPT, "'%s' is damaged: its keys are not in order",
                       self->cursors[cursor].reader.source->path);
}

trm_status trm_slabs_next(trm_slabs *self, trm_err *err)
{
    trm_status status = refill(self, err);
    if (status != TRM_OK || !self->waiting)
        return status == TRM_OK ? TRM_EOF : status;
    trm_sort_key first = self->cursors[self->order[0]].window[0], bound = choose_cursors(self);
    size_t depth = common_bytes(self->base, first, bound);
    self->at = self->end = self->entries;
    for (uint32_t i = 0; i < self->taking; i++) {
        uint32_t number = self->order[self->waiting + i];
        trm_merge_cursor *cursor = &self->cursors[number];
        cursor->taken = number == self->bound ? cursor->count : count_before(self, number, bound);
        if (!take(self, cursor, depth))
            return unsorted(self, number, err);
    }
    trm_sort(self->at, self->end, (size_t)(self->end - self->at), self->base, depth);
    if (self->end[-1].key.place != bound.place)
        return unsorted(self, self->bound, err);
    first = self->at->key;
    if (trm_sort_key_len(first) == self->last_key_len &&
        memcmp(self->base + first.place, self->last_key, self->last_key_len) == 0)
        self->at->key.about |= TRM_SORT_SAME;
    self->last_key_len = trm_sort_key_len(bound);
    memcpy(self->last_key, self->base + bound.place, self->last_key_len);
    return TRM_OK;
}
