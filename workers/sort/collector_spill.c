/* Spills the pairs of a data set: sorts them, folds or combines, and writes one segment per partition.
 *
 * The sort moves an entry per pair, which says where the pair is. If all keys have the same length of up to 8
 * bytes, and all values too, the entry holds the pair itself, and nothing is fetched at random. */
#include "workers/sort/collector_self.h"

#include "workers/sort/group_out.h"

#include <assert.h>

#define PREFETCH_LINE_BYTES 64u
#define PREFETCH_BYTES_MAX 512u /* per pair; hardware prefetch covers the rest */
#define PREFETCH_AHEAD 24u      /* entries: their pairs are all over the buffer */
#define SUFFIX_BYTES_MAX 4u

/* State shared by the steps of one spill; lives on the stack. */
typedef struct spilling {
    trm_collector *collector;
    const uint8_t *records;
    trm_sort_entry *entries;
    size_t count;
    size_t suffix;   /* bytes that end every key, and that the sort leaves out */
    bool in_entries; /* the entries hold the pairs, which all look like `first` */
    trm_stored_pair first;
    size_t pair_bytes; /* the last byte that the copy of an average pair reads, capped */
    size_t written;    /* records, unless combined */
} spilling;

trm_status trm_collector_begin_spill(trm_collector *self, trm_err *err)
{
    bool is_open = trm_run_writer_is_open(self->writer);
    bool full = self->chunk_spills >= self->options.spills_max ||
                trm_run_writer_segments(self->writer) >= TRM_COLLECTOR_SEGMENTS_MAX;
    if (is_open && full && self->scratch_dir) {
        trm_status status = trm_collector_set_aside(self, err);
        if (status != TRM_OK)
            return status;
        is_open = false;
    }
    self->chunk_spills = is_open ? self->chunk_spills + 1 : 1;
    if (is_open)
        return TRM_OK;
    return trm_run_writer_open(self->writer, self->path, self->task, self->attempt,
                               trm_collector_partitions(self), err);
}

trm_status trm_collector_open_segment(trm_collector *self, uint32_t partition, trm_err *err)
{
    const trm_collector_options *o = &self->options;
    bool remote = o->is_remote && o->is_remote(o->is_remote_context, partition % o->partitions);
    return trm_run_writer_segment(self->writer, self->spills, partition, remote, err);
}

/* ---- Sorting --------------------------------------------------------------------- */

/* An ordered key without marked numbers ends with its source, and with a terminator if it has bytes. Leaving
 * them out keeps the order, because a prefix sorts first. */
size_t trm_collector_suffix(const trm_collector *self)
{
    const trm_key_order *order = self->order;
    return order->tail[self->options.source] != 2 ? 0 : order->shape->key.text ? SUFFIX_BYTES_MAX : 2;
}

static bool fit_in_entries(const spilling *s, size_t bytes)
{
    size_t stride = 2 + s->first.key_len + s->first.value_len;
    if (s->collector->options.combine || s->first.key_len > 8 + s->suffix || s->first.value_len > 8 ||
        bytes != stride * s->count)
        return false;
    unsigned differ = 0;
    for (const uint8_t *at = s->records; at < s->records + bytes; at += stride)
        differ |= (unsigned)(at[0] ^ s->records[0]) | (unsigned)(at[1] ^ s->records[1]);
    return !differ;
}

/* The record at `at`. With `alike` its lengths are known, so the next can be read before it has arrived. */
static inline trm_stored_pair pair_at(const uint8_t *at, trm_stored_pair first, bool alike)
{
    return alike ? (trm_stored_pair){at + 2, at + 2 + first.key_len, first.key_len, first.value_len}
                 : trm_record_load(at);
}

/* Makes the entries, by partition, and sets `ends` to where each partition ends. */
__attribute__((always_inline)) static inline void make_entries(const spilling *s, uint32_t partitions,
                                                               uint32_t *ends, bool alike)
{
    const trm_stored_pair first = s->first;
    const size_t count = s->count, suffix = s->suffix;
    const size_t tail = s->collector->order->tail[s->collector->options.source];
    const trm_dealing dealing = s->collector->order->dealing;
    const uint8_t *records = s->records, *at = records;
    trm_sort_entry *entries = s->entries;
    uint32_t *partition = (uint32_t *)(entries + count);
    memset(ends, 0, partitions * sizeof *ends);
    for (size_t i = 0; partitions > 1 && i < count; i++) {
        trm_stored_pair p = pair_at(at, first, alike);
        partition[i] = dealing.is_even ? trm_dealt_partition(dealing, p.key, partitions)
                                       : trm_key_partition_padded(p.key, p.key_len - tail, partitions);
        at = p.value + p.value_len;
    }
    for (size_t i = 0; partitions > 1 && i < count; i++) /* on its own, or each count waits for a hash */
        ends[partition[i]]++;
    for (uint32_t i = 0, begin = 0; i < partitions; i++) {
        uint32_t pairs = ends[i];
        ends[i] = begin;
        begin += pairs;
    }
    at = records;
    for (size_t i = 0; i < count; i++) {
        trm_stored_pair p = pair_at(at, first, alike);
        trm_sort_entry *to = &entries[partitions > 1 ? ends[partition[i]]++ : i];
        to->prefix = trm_sort_prefix(p.key, p.key_len - suffix);
        if (alike)
            to->value = trm_load_u64(p.value);
        else
            to->key =
                trm_sort_key_make((size_t)(p.key - records), p.key_len - suffix, (size_t)(p.key - at), 1);
        at = p.value + p.value_len;
    }
    ends[partitions - 1] = (uint32_t)count;
}

static inline trm_stored_pair pair_of(const spilling *s, size_t i)
{
    trm_sort_key key = s->entries[i].key;
    return trm_record_load(s->records + key.place - trm_sort_key_head(key));
}

/* For globally sorted output: the partition of entry i. */
static uint32_t partition_of(const spilling *s, size_t i)
{
    uint8_t key[8 + SUFFIX_BYTES_MAX];
    trm_stored_pair p = s->in_entries ? s->first : pair_of(s, i);
    if (s->in_entries) {
        trm_store_u64(key, __builtin_bswap64(s->entries[i].prefix));
        memcpy(key + p.key_len - s->suffix, p.value - s->suffix, s->suffix);
        p.key = key;
    }
    return trm_split_points_find(s->collector->options.split_points, p.key, p.key_len);
}

static void find_cuts(const spilling *s, uint32_t *ends)
{
    uint32_t partition = 0;
    for (size_t low = 0; low < s->count;) {
        for (uint32_t next = partition_of(s, low); partition < next;)
            ends[partition++] = (uint32_t)low;
        low = TRM_BISECT(i, low, s->count, partition_of(s, i) == partition);
    }
    while (partition < s->collector->options.partitions)
        ends[partition++] = (uint32_t)s->count;
}

/* Sorts by partition and key, and sets the collector's `ends`. */
static void sort(const spilling *s)
{
    trm_collector *self = s->collector;
    uint64_t (*now_ns)(void) = self->options.now_ns;
    uint64_t begun_ns = now_ns ? now_ns() : 0;
    uint32_t hashed = self->options.split_points ? 1 : self->options.partitions, *ends = self->ends;
    if (s->in_entries)
        make_entries(s, hashed, ends, true);
    else
        make_entries(s, hashed, ends, false);
    for (uint32_t i = 0, from = 0; i < hashed; from = ends[i++])
        if (s->in_entries)
            trm_sort_prefixes(s->entries + from, s->entries + s->count, ends[i] - from);
        else
            trm_sort(s->entries + from, s->entries + s->count, ends[i] - from, s->records, 0);
    if (self->options.split_points)
        find_cuts(s, ends);
    self->sort_ns += now_ns ? now_ns() - begun_ns : 0;
}

/* ---- Writing --------------------------------------------------------------------- */

/* Prefetches the cache lines of an upcoming pair, assuming average size. Always inlined: gcc treats a
 * function that only prefetches as having no effect, and removes calls to it. */
__attribute__((always_inline)) static inline void prefetch_pair(const spilling *s, size_t i)
{
    if (i + PREFETCH_AHEAD >= s->count)
        return;
    const uint8_t *at = s->records + s->entries[i + PREFETCH_AHEAD].key.place - 2;
    size_t done = 0;
    do
        __builtin_prefetch(at + done);
    while ((done += PREFETCH_LINE_BYTES) < s->pair_bytes);
    __builtin_prefetch(at + s->pair_bytes);
}

/* Lays out records from entry `i` on while they fit, and returns the first entry that is left. */
static size_t lay_records(const spilling *from, size_t i, size_t end, trm_run_space *out)
{
    const spilling s = *from;
    const trm_fold *fold = s.collector->buffer->fold;
    trm_run_space space = *out;
    for (; i < end; i++) {
        prefetch_pair(&s, i);
        trm_sort_key key = s.entries[i].key;
        const uint8_t *record = s.records + key.place - trm_sort_key_head(key);
        trm_stored_pair p = trm_record_load(record);
        if (fold && trm_sort_key_repeats(key)) {
            trm_fold_into(fold, space.at - p.value_len, p.value);
            continue;
        }
        size_t len = (size_t)(p.value + p.value_len - record);
        if (len > (size_t)(space.end - space.at))
            break;
        trm_copy_padded(space.at, record, len);
        space.at += len;
        space.records++;
        space.record_bytes_max = len > space.record_bytes_max ? len : space.record_bytes_max;
    }
    *out = space;
    return i;
}

/* The same for pairs that lie in their entries. */
static size_t lay_entries(const spilling *s, size_t i, size_t end, trm_run_space *out)
{
    const trm_fold *fold = s->collector->buffer->fold;
    const size_t key_len = s->first.key_len, len = 2 + key_len + s->first.value_len,
                 own = key_len - s->suffix;
    const uint64_t head = key_len | s->first.value_len << 8, suffix = trm_load_u64(s->first.key + own);
    const trm_sort_entry *entries = s->entries;
    uint8_t *at = out->at, *last = out->end - len;
    for (; i < end && at <= last; at += len) {
        trm_sort_entry pair = entries[i++];
        for (; fold && i < end && entries[i].prefix == pair.prefix; i++)
            if (fold->op == TRM_FOLD_OP_SUM_U64)
                pair.value += entries[i].value;
            else
                pair.value = trm_fold_one(fold, pair.value, entries[i].value);
        trm_store_u64(at, head);
        trm_store_u64(at + 2, __builtin_bswap64(pair.prefix));
        trm_store_u64(at + 2 + own, suffix);
        trm_store_u64(at + 2 + key_len, pair.value);
    }
    *out = (trm_run_space){at, out->end, (uint32_t)((size_t)(at - out->at) / len), len};
    return i;
}

static trm_status write_pairs(spilling *s, size_t i, size_t end, trm_err *err)
{
    trm_run_writer *writer = s->collector->writer;
    trm_status status = TRM_OK;
    while (i < end && status == TRM_OK) {
        trm_run_space space;
        trm_stored_pair p = s->in_entries ? s->first : pair_of(s, i);
        size_t len = trm_varint_bytes(p.key_len) + trm_varint_bytes(p.value_len) + p.key_len + p.value_len;
        if (len > TRM_RUN_BLOCK_BYTES) {
            status = trm_run_writer_put(writer, p.key, p.key_len, p.value, p.value_len, err);
            i++;
        } else if ((status = trm_run_writer_reserve(writer, len, &space, err)) == TRM_OK) {
            i = s->in_entries ? lay_entries(s, i, end, &space) : lay_records(s, i, end, &space);
            trm_run_writer_commit(writer, &space);
            s->written += space.records;
        }
    }
    return status;
}

/* ---- Combining -------------------------------------------------------------------- */

typedef struct pair_group {
    trm_group group;
    const spilling *spilling;
    size_t next, end;    /* next unread entry; end of the partition */
    uint64_t bytes_left; /* value bytes that the combiner may still read */
    bool ended;
} pair_group;

/* Whether entry i has the group's key, and its value may be combined with those before; else it begins
 * another group. */
static bool in_group(const pair_group *g, size_t i)
{
    const spilling *s = g->spilling;
    bool has_marks = s->collector->order->tail[g->group.source] > 2;
    if (i >= g->end || !(has_marks || trm_sort_key_repeats(s->entries[i].key)))
        return false;
    trm_stored_pair p = pair_of(s, i);
    return trm_combine_takes(p.value_len, g->bytes_left) &&
           (!has_marks || (trm_key_group_len(s->collector->order, p.key, p.key_len) == g->group.key_len &&
                           trm_key_same(p.key, g->group.key, g->group.key_len)));
}

static trm_status next_value(trm_group *group, const void **value, size_t *value_len, trm_err *err)
{
    pair_group *g = (pair_group *)group;
    if (g->ended)
        return TRM_EOF;
    prefetch_pair(g->spilling, g->next);
    trm_stored_pair p = pair_of(g->spilling, g->next++);
    *value = p.value;
    *value_len = p.value_len;
    g->bytes_left -= p.value_len;
    g->ended = !in_group(g, g->next);
    return TRM_OK;
}

/* Combines the group that starts at entry *i, and moves *i past it. */
static trm_status combine_from(const spilling *s, size_t *i, size_t end, trm_err *err)
{
    const trm_collector_options *o = &s->collector->options;
    const trm_key_order *order = s->collector->order;
    size_t first = (*i)++;
    trm_stored_pair p = pair_of(s, first);
    uint64_t most = trm_combine_bytes_max(o->record_bytes_max, o->merge_bytes);
    pair_group g = {.group = {.key = p.key,
                              .key_len = trm_key_group_len(order, p.key, p.key_len),
                              .source = o->source,
                              .next = next_value},
                    .spilling = s,
                    .next = first,
                    .end = end,
                    .bytes_left = most > p.value_len ? most - p.value_len : 0};
    prefetch_pair(s, first);
    /* A single value needs no combining. */
    if (!trm_combine_takes(p.value_len, most) || !in_group(&g, first + 1))
        return trm_run_writer_put(s->collector->writer, p.key, p.key_len, p.value, p.value_len, err);
    g.bytes_left = most;
    trm_group_out out = {.writer = s->collector->writer,
                         .order = order,
                         .group = &g.group,
                         .record_bytes_max = o->record_bytes_max,
                         .merge_bytes = o->merge_bytes,
                         .source = o->source};
    trm_status status = o->combine(o->combine_context, &g.group, &out, err);
    if (g.next == first) /* the combiner read no value */
        g.next++;
    while (status == TRM_OK && !g.ended && in_group(&g, g.next))
        g.next++;
    *i = g.next;
    return status;
}

static trm_status write_combined(spilling *s, size_t i, size_t end, trm_err *err)
{
    bool has_marks = s->collector->order->tail[s->collector->options.source] > 2;
    trm_status status = TRM_OK;
    while (status == TRM_OK && i < end) {
        size_t singles = i; /* the end of the keys with one value, which are copied in bulk */
        while (!has_marks && singles < end &&
               (singles + 1 == end || !trm_sort_key_repeats(s->entries[singles + 1].key)))
            singles++;
        status = singles > i ? write_pairs(s, i, singles, err) : combine_from(s, &i, end, err);
        i = singles > i ? singles : i;
    }
    return status;
}

/* ---- Spills ----------------------------------------------------------------------- */

/* Sorts, unless the previous attempt has left the order of the same records: its entries, then its ends. */
static void order_entries(spilling *s, size_t bytes)
{
    trm_collector *self = s->collector;
    const trm_pair_buffer *buffer = self->buffer;
    size_t ends_bytes = self->options.partitions * sizeof *self->ends;
    bool again = buffer->replays && buffer->traced == buffer->before.pairs;
    s->in_entries = !again && fit_in_entries(s, bytes);
    if (again && buffer->before.sorted) {
        memcpy(self->ends, s->entries + s->count, ends_bytes);
        self->paths.spills_replayed++;
    } else {
        sort(s);
    }
    bool stays = buffer->traces && !s->in_entries && ends_bytes <= s->count * sizeof *s->entries;
    if (stays)
        memcpy(s->entries + s->count, self->ends, ends_bytes);
    self->traces[buffer - self->buffers] = (trm_pair_trace){buffer->traces ? buffer->traced : 0, stays};
}

static spilling spilling_of(trm_collector *self, trm_sort_entry *entries, size_t count, size_t average)
{
    return (spilling){.collector = self,
                      .records = self->buffer->records,
                      .entries = entries,
                      .count = count,
                      .suffix = trm_collector_suffix(self),
                      .pair_bytes = (average < PREFETCH_BYTES_MAX ? average : PREFETCH_BYTES_MAX) |
                                    (TRM_COPY_SLACK - 1)};
}

static trm_status write_entries(spilling *s, size_t from, size_t end, trm_err *err)
{
    return s->collector->options.combine ? write_combined(s, from, end, err) : write_pairs(s, from, end, err);
}

trm_status trm_collector_write_sorted(trm_collector *self, trm_sort_entry *entries, size_t count,
                                      size_t pair_bytes, trm_err *err)
{
    spilling s = spilling_of(self, entries, count, pair_bytes);
    return write_entries(&s, 0, count, err);
}

/* Writes the segments of a spill whose pairs are not in bins. */
static trm_status sort_and_write(trm_collector *self, size_t *kept, trm_err *err)
{
    const trm_pair_buffer *buffer = self->buffer;
    trm_status status = TRM_OK;
    size_t bytes = (size_t)(buffer->at - buffer->records);
    spilling s = spilling_of(self, trm_pair_buffer_entries(buffer), buffer->count, bytes / buffer->count);
    s.first = trm_record_load(buffer->records);
    order_entries(&s, bytes);
    self->paths.spills_in_entries += s.in_entries;
    for (uint32_t i = 0, from = 0; i < self->options.partitions && status == TRM_OK; from = self->ends[i++]) {
        if (from == self->ends[i])
            continue;
        status = trm_collector_open_segment(self, self->first_partition + i, err);
        if (status == TRM_OK)
            status = write_entries(&s, from, self->ends[i], err);
    }
    *kept = s.written;
    return status;
}

trm_status trm_collector_spill(trm_collector *self, trm_err *err)
{
    trm_pair_buffer *buffer = self->buffer;
    trm_status status = buffer->count ? trm_collector_begin_spill(self, err) : TRM_OK;
    if (status != TRM_OK || buffer->count == 0)
        return status;
    size_t kept = 0;
    status =
        buffer->bins.count ? trm_collector_write_bins(self, &kept, err) : sort_and_write(self, &kept, err);
    self->paths.spills_bypassing += buffer->fold && !buffer->looks_up;
    trm_pair_buffer_spilled(buffer, buffer->fold ? kept : buffer->count);
    self->spills++;
    return status;
}

uint32_t trm_collector_partition_of(const trm_collector *self, const void *key, size_t key_len)
{
    const trm_collector_options *o = &self->options;
    if (o->split_points)
        return self->first_partition + trm_split_points_find(o->split_points, key, key_len);
    if (self->order->dealing.is_even)
        return self->first_partition + trm_dealt_partition(self->order->dealing, key, o->partitions);
    return self->first_partition +
           trm_key_partition(key, trm_key_group_len(self->order, key, key_len), o->partitions);
}

trm_status trm_collector_spill_pair(trm_collector *self, const void *key, size_t key_len, const void *value,
                                    size_t value_len, trm_err *err)
{
    trm_status status = trm_collector_begin_spill(self, err);
    if (status == TRM_OK)
        status = trm_collector_open_segment(self, trm_collector_partition_of(self, key, key_len), err);
    if (status == TRM_OK)
        status = trm_run_writer_put(self->writer, key, key_len, value, value_len, err);
    self->buffer->pairs_spilled++;
    self->buffer->bytes_in += key_len + value_len;
    self->spills++;
    return status;
}
