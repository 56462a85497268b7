#include "workers/sort/pair_bins.h"

#include "workers/runs/record.h"

#include <assert.h>

#define BIN_BYTES (16u << 10) /* on average, when the buffer is full */
#define BIN_RECORDS 512u      /* likewise, if that is less; the largest bin has about three times as many */
#define BINS_MAX 4096u        /* their ends stay in the second-level cache */
#define LEVELS_MIN 2u
#define SAMPLES_MIN 3u /* per range */
#define SAMPLES_MAX 16u
#define LINE_BYTES 64u
#define CHUNK_OVERHEAD (sizeof(trm_pair_chunk) + TRM_COPY_SLACK)
/* The staging area gets 1/STAGING_SHARE of the wanted bytes. Only a large pair fills the area. */
#define STAGING_SHARE 16u
/* Records count as ordered if sorting a sample reverses fewer than 1/ORDERED_SHARE of its neighbours. */
#define ORDERED_SHARE 16u
#define BATCH 64u
/* A record in chunks: itself, the end of the last chunk where it did not fit, and the overhead. */
#define CHUNKED_FACTOR 3u

static size_t whole_lines(size_t bytes)
{
    return (bytes + LINE_BYTES - 1) / LINE_BYTES * LINE_BYTES;
}

/* ---- Opening ------------------------------------------------------------------------ */

static unsigned choose_levels(const trm_pair_bins_options *options, size_t bytes, size_t count)
{
    size_t bin_bytes = bytes / count * BIN_RECORDS;
    if (bin_bytes > BIN_BYTES)
        bin_bytes = BIN_BYTES;
    if (bin_bytes < BIN_BYTES / 2)
        bin_bytes = BIN_BYTES / 2;
    size_t bins = options->wanted_bytes / bin_bytes * 3 / 2; /* rounds to the nearest power of 2 */
    if (bins > BINS_MAX)
        bins = BINS_MAX;
    unsigned levels = 0;
    while ((size_t)options->partitions << (levels + 1) <= bins &&
           (size_t)SAMPLES_MIN << (levels + 1) <= count)
        levels++;
    return levels;
}

/* Sorts every `step`-th staged key into `entries`. Returns how many, or 0 if they were about in order. */
static size_t sort_sample(const trm_pair_bins *self, trm_sort_entry *entries, size_t count, size_t step)
{
    const uint8_t *at = self->base;
    size_t taken = 0, parted = 0;
    for (size_t i = 0, next = 0; i < count; i++) {
        trm_stored_pair pair = trm_record_load(at);
        at = pair.value + pair.value_len;
        if (i < next)
            continue;
        size_t len = pair.key_len - self->tail;
        entries[taken].prefix = trm_sort_prefix(pair.key, len);
        entries[taken].key = trm_sort_key_make((size_t)(pair.key - self->base), len, 2, 1);
        taken++;
        next += step;
    }
    trm_sort(entries, entries + taken, taken, self->base, 0);
    for (size_t i = 1; i < taken; i++)
        parted += entries[i].key.place < entries[i - 1].key.place;
    return parted * ORDERED_SHARE < taken ? 0 : taken;
}

bool trm_pair_bins_open(trm_pair_bins *self, const trm_pair_bins_options *options, uint8_t *end, size_t count)
{
    assert(!self->count && count);
    size_t bytes = (size_t)(end - options->base), cost = bytes + 2 * count * sizeof(trm_sort_entry);
    unsigned levels = choose_levels(options, bytes, count);
    trm_pair_bins made = {.base = options->base,
                          .count = options->partitions << levels,
                          .partitions = options->partitions,
                          .dealing = options->dealing,
                          .tail = options->tail,
                          .staging_bytes = options->wanted_bytes / STAGING_SHARE,
                          .capacity = options->capacity};
    if (made.staging_bytes < cost)
        made.staging_bytes = cost;
    size_t bins_at = whole_lines(made.staging_bytes) + LINE_BYTES;
    size_t tree_at = whole_lines(bins_at + made.count * sizeof *made.bin);
    made.used = whole_lines(tree_at + (TRM_RANGES_BYTES << levels));
    if (levels < LEVELS_MIN || trm_pair_bins_room(&made) < cost)
        return false;
    trm_sort_entry *entries = (trm_sort_entry *)(made.base + whole_lines(bytes));
    size_t step = count / ((size_t)SAMPLES_MAX << levels) | 1; /* odd: a map may alternate two kinds of key */
    size_t sampled = sort_sample(&made, entries, count, step);
    if (!sampled)
        return false;
    trm_key_ranges_init(&made.ranges, (uint64_t *)(made.base + tree_at), levels, entries, sampled, made.base);
    made.bin = memset(made.base + bins_at, 0, made.count * sizeof *made.bin);
    *self = made;
    return true;
}

size_t trm_pair_bins_room(const trm_pair_bins *self)
{
    size_t taken =
        self->used + (size_t)self->count * TRM_PAIR_CHUNK_BYTES + 2 * self->records * sizeof(trm_sort_entry);
    if (taken >= self->capacity)
        return 0;
    size_t room = (self->capacity - taken) / CHUNKED_FACTOR;
    return room < self->staging_bytes ? room : self->staging_bytes;
}

/* ---- Scattering --------------------------------------------------------------------- */

static void close_chunk(const trm_pair_bins *self, trm_pair_bin *bin, uint32_t next)
{
    if (!bin->last) {
        bin->first = next;
        return;
    }
    uint32_t bytes = bin->at - bin->last - (uint32_t)sizeof(trm_pair_chunk);
    *trm_pair_bins_chunk(self, bin->last) = (trm_pair_chunk){next, bytes};
    bin->bytes += bytes;
}

__attribute__((noinline)) static void add_chunk(trm_pair_bins *self, trm_pair_bin *bin, size_t len)
{
    size_t bytes = whole_lines(len + CHUNK_OVERHEAD);
    if (bytes < TRM_PAIR_CHUNK_BYTES)
        bytes = TRM_PAIR_CHUNK_BYTES;
    assert(self->used + bytes <= self->capacity);
    close_chunk(self, bin, (uint32_t)self->used);
    bin->last = (uint32_t)self->used;
    bin->at = bin->last + (uint32_t)sizeof(trm_pair_chunk);
    self->used += bytes;
    bin->end = (uint32_t)(self->used - TRM_COPY_SLACK);
    for (size_t line = 0; line < 3; line++)
        __builtin_prefetch(self->base + self->used + line * LINE_BYTES, 1);
}

/* Some staged records. Each step takes all of them, so that none waits for the one before. */
typedef struct batch {
    size_t count;
    const uint8_t *record[BATCH + 1];
    trm_range_words words[BATCH];
    uint32_t bin[BATCH];
} batch;

/* Takes the records from record[0] on, and gives each the first bin of its partition. */
__attribute__((always_inline)) static inline void read_keys(const trm_pair_bins *self, batch *out,
                                                            const uint8_t *end, size_t depth, bool is_wide)
{
    const uint32_t partitions = self->partitions, ranges = 1u << self->ranges.levels;
    const size_t tail = self->tail;
    const uint8_t *at = out->record[0];
    size_t i = 0;
    for (; i < BATCH && at < end; i++) {
        trm_stored_pair pair = trm_record_load(at);
        size_t len = pair.key_len - tail;
        out->words[i] = trm_key_ranges_words(&self->ranges, pair.key, len, depth, is_wide);
        out->bin[i] = partitions > 1 ? trm_key_partition_padded(pair.key, len, partitions) * ranges : 0;
        out->record[i + 1] = at = pair.value + pair.value_len;
    }
    out->count = i;
}

/* The same for a full batch of records that are alike and whose groups are one word. Otherwise false. */
__attribute__((noinline)) static bool read_numbers(const trm_pair_bins *self, batch *out, const uint8_t *end)
{
    const uint32_t partitions = self->partitions, ranges = 1u << self->ranges.levels;
    const uint8_t *at = out->record[0];
    const uint16_t lengths = (uint16_t)trm_load_u32(at);
    const size_t len = 2u + at[0] + at[1];
    if (at[0] != 8 + self->tail || (at[0] | at[1]) > TRM_RECORD_SHORT_MAX || BATCH * len > (size_t)(end - at))
        return false;
    for (size_t i = 0; i < BATCH; i++) {
        if ((uint16_t)trm_load_u32(at) != lengths)
            return false;
        trm_key16 key = {trm_load_u64(at + 2), 0};
        out->words[i].high = __builtin_bswap64(key.low);
        out->bin[i] = trm_key_hash_partition(trm_key16_hash(key, 8, TRM_KEY_HASH_SEED), partitions) * ranges;
        out->record[i + 1] = at += len;
    }
    out->count = BATCH;
    return true;
}

/* Replaces the hashed partitions, in a pass of its own that other jobs do not pay for. */
__attribute__((noinline)) static void deal(const trm_pair_bins *self, batch *some)
{
    for (size_t i = 0; i < some->count; i++)
        some->bin[i] =
            trm_dealt_partition(self->dealing, trm_record_load(some->record[i]).key, self->partitions)
            << self->ranges.levels;
}

__attribute__((noinline)) static void copy_records(trm_pair_bins *self, const batch *from)
{
    uint8_t *base = self->base;
    trm_pair_bin *bins = self->bin;
    size_t longest = self->record_bytes_max;
    for (size_t i = 0, count = from->count; i < count; i++) {
        trm_pair_bin *bin = &bins[from->bin[i]];
        const uint8_t *record = from->record[i];
        size_t len = (size_t)(from->record[i + 1] - record);
        if (__builtin_expect(len > bin->end - bin->at, 0))
            add_chunk(self, bin, len);
        uint8_t *to = base + bin->at;
        bin->at += (uint32_t)len;
        bin->records++;
        longest = len > longest ? len : longest;
        __builtin_prefetch(to + len + LINE_BYTES, 1, 2);
        if (len > LINE_BYTES)
            __builtin_prefetch(to + len + 2ul * LINE_BYTES, 1, 2);
        trm_copy_padded(to, record, len);
    }
    self->record_bytes_max = longest;
    self->records += from->count;
}

void trm_pair_bins_scatter(trm_pair_bins *self, const uint8_t *end)
{
    const trm_key_ranges *ranges = &self->ranges;
    batch some = {.record = {self->base}};
    assert(self->count && end <= self->base + self->staging_bytes);
    for (; some.record[0] < end; some.record[0] = some.record[some.count]) {
        if (ranges->depth || ranges->is_wide)
            read_keys(self, &some, end, ranges->depth, true);
        else if (!read_numbers(self, &some, end))
            read_keys(self, &some, end, 0, false);
        if (self->dealing.is_even)
            deal(self, &some);
        trm_key_ranges_find(ranges, some.bin, some.words, some.count + -some.count % TRM_RANGES_LANES);
        copy_records(self, &some);
    }
    self->bytes += (size_t)(end - self->base);
}

trm_sort_entry *trm_pair_bins_finish(trm_pair_bins *self)
{
    assert(self->used + 2 * self->records * sizeof(trm_sort_entry) <= self->capacity);
    for (uint32_t i = 0; i < self->count; i++)
        close_chunk(self, &self->bin[i], 0);
    return (trm_sort_entry *)(self->base + self->used);
}
