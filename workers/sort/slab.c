#include "workers/sort/slab.h"

#include <stdlib.h>

#define LIMIT_SAMPLES 8u /* keys of an unsorted window, of which the greatest stands for its end */
#define LITTLE_SHARE 8u  /* a slab takes little if it takes less than this fraction of an unsorted window */
#define IDLE_MAX 3u
#define PREFETCH_BYTES 768u

/* The last key of a slab. */
typedef struct slab_bound {
    bool exists; /* if not, the windows have all that is left, and the slab takes it */
    trm_sort_key key;
    uint32_t cursor;
    size_t depth; /* bytes that all keys of the slab share */
} slab_bound;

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
    for (; at && begins_before(self, cursor, self->heap[(at - 1) / 2]); at = (at - 1) / 2)
        self->heap[at] = self->heap[(at - 1) / 2];
    self->heap[at] = cursor;
}

/* Moves the first cursor of the heap to those of the slab. */
static void pop(trm_slabs *self)
{
    uint32_t *heap = self->heap, first = heap[0], n = --self->waiting, at = 0;
    for (uint32_t child; (child = 2 * at + 1) < n; at = child) {
        child += child + 1 < n && begins_before(self, heap[child + 1], heap[child]);
        heap[at] = heap[child];
    }
    rise(self, at, heap[n]);
    self->active[self->taking++] = first;
}

static int by_number(const void *a, const void *b)
{
    uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;
    return (x > y) - (x < y);
}

void trm_slabs_begin(trm_slabs *self)
{
    for (uint32_t i = 0; i < self->count; i++)
        self->active[i] = i;
    self->at = self->end = self->entries;
    self->waiting = 0;
    self->taking = self->count;
    self->last_key_len = SIZE_MAX;
}

/* Fills the windows of the last slab, and moves the idle ones to the heap. */
static trm_status refill(trm_slabs *self, trm_err *err)
{
    uint32_t staying = 0;
    for (uint32_t i = 0; i < self->taking; i++) {
        uint32_t number = self->bound = self->active[i];
        trm_merge_cursor *cursor = &self->cursors[number];
        trm_status status = trm_merge_cursor_fill(cursor, self->base, err);
        if (status != TRM_OK)
            return status;
        if (!cursor->count)
            continue;
        if (cursor->unsorted && cursor->idle >= IDLE_MAX)
            trm_merge_cursor_sort(cursor, self->base, self->entries);
        if (cursor->idle && !cursor->unsorted)
            rise(self, self->waiting++, number);
        else
            self->active[staying++] = number;
    }
    self->taking = staying;
    return TRM_OK;
}

/* ---- The bound --------------------------------------------------------------------- */

/* A key up to which the window is complete. Any of its keys would do; a greater one makes a larger slab. */
static trm_sort_key limit_of(const trm_slabs *self, const trm_merge_cursor *cursor)
{
    uint32_t last = cursor->count - 1, step = cursor->count / (4 * LIMIT_SAMPLES);
    trm_sort_key limit = cursor->window[last];
    for (uint32_t i = 1; cursor->unsorted && i < LIMIT_SAMPLES; i++)
        if (before(self->base, limit, 0, cursor->window[last - i * step], 0))
            limit = cursor->window[last - i * step];
    return limit;
}

static bool is_within(const trm_slabs *self, const slab_bound *bound, trm_sort_key key, uint32_t cursor)
{
    return !bound->exists || !before(self->base, bound->key, bound->cursor, key, cursor);
}

static void lower_bound_to(const trm_slabs *self, slab_bound *bound, uint32_t number)
{
    if (self->cursors[number].ended)
        return;
    trm_sort_key limit = limit_of(self, &self->cursors[number]);
    if (is_within(self, bound, limit, number))
        *bound = (slab_bound){.exists = true, .key = limit, .cursor = number};
}

static size_t bytes_shared_with_last(const trm_slabs *self, trm_sort_key key)
{
    size_t len = 0;
    if (self->last_key_len == SIZE_MAX)
        return 0;
    if (self->last_key_len == 8 && trm_sort_key_len(key) == 8) /* probably numbers, which a prefix holds */
        return 0;
    while (len < self->last_key_len && len < trm_sort_key_len(key) &&
           self->last_key[len] == self->base[key.place + len])
        len++;
    return len;
}

/* Also takes the cursors that begin before the bound from the heap. */
static slab_bound choose_bound(trm_slabs *self)
{
    slab_bound bound = {.exists = false, .cursor = self->bound};
    uint32_t stayed = self->taking;
    for (uint32_t i = 0; i < stayed; i++)
        lower_bound_to(self, &bound, self->active[i]);
    while (self->waiting && is_within(self, &bound, self->cursors[self->heap[0]].window[0], self->heap[0])) {
        lower_bound_to(self, &bound, self->heap[0]);
        pop(self);
    }
    if (self->taking > stayed)
        qsort(self->active, self->taking, sizeof *self->active, by_number);
    bound.depth = bytes_shared_with_last(self, bound.key);
    return bound;
}

/* ---- Slabs ------------------------------------------------------------------------- */

static uint32_t count_within(const trm_slabs *self, uint32_t number, const slab_bound *bound)
{
    const trm_merge_cursor *cursor = &self->cursors[number];
    uint32_t low = 0, high = cursor->count;
    if (!bound->exists || number == bound->cursor)
        return high;
    return TRM_BISECT(i, low, high, is_within(self, bound, cursor->window[i], number));
}

/* Moves the first keys of a window to the slab. False: one is shorter than `depth`, so it is out of order. */
static bool take_first(trm_slabs *self, trm_merge_cursor *cursor, uint32_t count, size_t depth)
{
    const uint8_t *base = self->base + depth;
    const trm_sort_key *key = cursor->window, *end = key + count;
    trm_sort_entry *to = self->end;
    for (; key < end && trm_sort_key_len(*key) >= depth; key++)
        *to++ = (trm_sort_entry){.prefix = trm_sort_prefix(base + key->place, trm_sort_key_len(*key) - depth),
                                 .key = *key};
    self->end = to;
    cursor->count -= count;
    cursor->idle = !count;
    memmove(cursor->window, end, cursor->count * sizeof *end);
    return key == end;
}

/* Not 0 if the keys differ in their first `depth` bytes. `depth` is at least 8. */
__attribute__((always_inline)) static inline uint64_t heads_differ(const uint8_t *a, const uint8_t *b,
                                                                   size_t depth)
{
    uint64_t differ = trm_load_u64(a + depth - 8) ^ trm_load_u64(b + depth - 8);
    for (size_t at = 0; at + 8 < depth; at += 8)
        differ |= trm_load_u64(a + at) ^ trm_load_u64(b + at);
    return differ;
}

/* Where the sifting of a window stands. */
typedef struct sieve {
    const trm_sort_key *at, *end;
    trm_sort_key *kept;
} sieve;

/* The short way of `sift`, as long as the keys and the bound are one word each. */
__attribute__((noinline)) static sieve sift_words(trm_slabs *self, sieve it, const slab_bound *bound,
                                                  bool takes_equal)
{
    const uint8_t *base = self->base;
    const uint64_t last = trm_sort_prefix(base + bound->key.place, 8), above = last + takes_equal;
    const uint32_t about = trm_sort_key_make(0, 8, 2, 1).about;
    if (trm_sort_key_len(bound->key) != 8 || bound->depth || last == UINT64_MAX)
        return it;
    trm_sort_entry *to = self->end;
    for (; it.at < it.end && it.at->about == about; it.at++) {
        uint64_t key = trm_load_u64(it.at), prefix = __builtin_bswap64(trm_load_u64(base + it.at->place));
        size_t within = prefix < above;
        __builtin_prefetch(base + it.at->place + PREFETCH_BYTES);
        trm_store_u64(it.kept, key);
        trm_store_u64(&to->key, key);
        to->prefix = prefix;
        to += within;
        it.kept += 1 - within;
    }
    self->end = to;
    return it;
}

/* Moves the keys up to the bound from an unsorted window to the slab. No key is below the last slab, so one
 * without the shared bytes is above the bound. Each key is stored in both places, which saves a branch. */
__attribute__((always_inline)) static inline void sift(trm_slabs *self, uint32_t number,
                                                       const slab_bound *bound, bool is_deep)
{
    trm_merge_cursor *cursor = &self->cursors[number];
    const uint8_t *base = self->base, *last = base + bound->key.place;
    const size_t depth = bound->depth;
    const uint64_t head = trm_load_u64(last), mask = trm_key_masks[is_deep ? 8 : depth][0];
    const uint64_t greatest = trm_sort_prefix(last + depth, trm_sort_key_len(bound->key) - depth);
    sieve rest = {cursor->window, cursor->window + cursor->count, cursor->window};
    rest = sift_words(self, rest, bound, number <= bound->cursor);
    trm_sort_key *kept = rest.kept;
    trm_sort_entry *to = self->end;
    for (const trm_sort_key *at = rest.at, *end = rest.end; at < end; at++) {
        trm_sort_key key = *kept = *at;
        const uint8_t *bytes = base + key.place;
        __builtin_prefetch(bytes + PREFETCH_BYTES);
        if (__builtin_expect(trm_sort_key_len(key) < depth, 0)) {
            kept++;
            continue;
        }
        uint64_t differ = is_deep ? heads_differ(bytes, last, depth) : (trm_load_u64(bytes) ^ head) & mask;
        uint64_t prefix = trm_sort_prefix(bytes + depth, trm_sort_key_len(key) - depth);
        size_t within = (prefix < greatest) & !differ;
        if (__builtin_expect(prefix == greatest, 0))
            within = is_within(self, bound, key, number);
        *to = (trm_sort_entry){.prefix = prefix, .key = key};
        to += within;
        kept += 1 - within;
    }
    self->end = to;
    cursor->count = (uint32_t)(kept - cursor->window);
}

__attribute__((noinline)) static void take_unsorted(trm_slabs *self, uint32_t number, const slab_bound *bound)
{
    trm_merge_cursor *cursor = &self->cursors[number];
    uint32_t count = cursor->count;
    if (bound->depth > 8)
        sift(self, number, bound, true);
    else
        sift(self, number, bound, false);
    if ((count - cursor->count) * LITTLE_SHARE < count)
        cursor->idle++;
    else
        cursor->idle = 0;
}

static trm_status unsorted(trm_slabs *self, uint32_t cursor, trm_err *err)
{
    self->bound = cursor;
    self->end = self->at;
    return trm_merge_cursor_refuse(&self->cursors[cursor], err);
}

static bool ends_with(const trm_slabs *self, const slab_bound *bound)
{
    if (!trm_sort_key_records(bound->key))
        return self->end[-1].key.place == bound->key.place;
    return is_within(self, bound, self->end[-1].key, bound->cursor);
}

/* Marks the slab's first key if it ended the last slab, and remembers its last. */
static void link_to_last(trm_slabs *self)
{
    trm_sort_key first = self->at->key, last = self->end[-1].key;
    if (trm_sort_key_len(first) == self->last_key_len &&
        memcmp(self->base + first.place, self->last_key, self->last_key_len) == 0)
        self->at->key.about |= TRM_SORT_SAME;
    self->last_key_len = trm_sort_key_len(last);
    memcpy(self->last_key, self->base + last.place, self->last_key_len);
}

trm_status trm_slabs_next(trm_slabs *self, trm_err *err)
{
    trm_status status = refill(self, err);
    if (status != TRM_OK)
        return status;
    if (!self->taking && !self->waiting)
        return TRM_EOF;
    slab_bound bound = choose_bound(self);
    self->bound = bound.cursor;
    self->at = self->end = self->entries;
    for (uint32_t i = 0; i < self->taking; i++) {
        uint32_t number = self->active[i];
        trm_merge_cursor *cursor = &self->cursors[number];
        if (cursor->unsorted && bound.exists)
            take_unsorted(self, number, &bound);
        else if (!take_first(self, cursor, count_within(self, number, &bound), bound.depth))
            return unsorted(self, number, err);
    }
    if (self->sums.applies)
        self->end = trm_slab_sums_add(&self->sums, self->at, self->end, self->base, bound.depth);
    trm_sort(self->at, self->end, (size_t)(self->end - self->at), self->base, bound.depth);
    if (bound.exists && !ends_with(self, &bound))
        return unsorted(self, bound.cursor, err);
    link_to_last(self);
    return TRM_OK;
}
