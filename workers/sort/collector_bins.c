/* Spills pairs that are in bins (pair_bins.h). Most bins are copied as they are, and the merge sorts them.
 *
 * The map sorts a bin that is too large for a merge, that may hold a split point, that a combiner is to see,
 * or that belongs to a data set, which is read many times. With a fold it also sorts a bin now and then, and
 * goes on while that finds enough equal keys. */
#include "workers/sort/collector_self.h"

#include <assert.h>

#define PROBE_BINS 64u  /* one in so many is sorted to count its keys */
#define REPEAT_SHARE 4u /* sorting pays if it saves this fraction of the records */
#define NO_PARTITION UINT32_MAX

typedef struct bin_spill {
    trm_collector *collector;
    const trm_pair_bins *bins;
    trm_sort_entry *entries;
    uint32_t partition;   /* of the open segment */
    uint32_t until_probe; /* bins */
    size_t repeats;       /* records that were found to have the key of another */
} bin_spill;

static trm_status turn_to_partition(bin_spill *self, uint32_t partition, trm_err *err)
{
    if (partition == self->partition)
        return TRM_OK;
    assert(self->partition == NO_PARTITION || partition > self->partition);
    self->partition = partition;
    return trm_collector_open_segment(self->collector, partition, err);
}

static uint32_t partition_of_record(const bin_spill *self, const void *record)
{
    trm_stored_pair pair = trm_record_load(record);
    return trm_collector_partition_of(self->collector, pair.key, pair.key_len);
}

static uint32_t partition_of_entry(const bin_spill *self, size_t i)
{
    trm_sort_key key = self->entries[i].key;
    return partition_of_record(self, self->bins->base + key.place - trm_sort_key_head(key));
}

static uint32_t partition_of_first(const bin_spill *self, const trm_pair_bin *bin)
{
    return partition_of_record(self, trm_pair_bins_chunk(self->bins, bin->first) + 1);
}

/* A chunk ends before the processor has noticed that it is read in order. */
__attribute__((always_inline)) static inline void prefetch_chunk(const trm_pair_bins *bins, uint32_t chunk)
{
    for (size_t at = 0; at < TRM_PAIR_CHUNK_BYTES; at += 64)
        __builtin_prefetch(bins->base + chunk + at, 0, 2);
}

/* ---- Sorted bins --------------------------------------------------------------------- */

static void sort_bin(const bin_spill *self, const trm_pair_bin *bin)
{
    trm_collector *collector = self->collector;
    uint64_t (*now_ns)(void) = collector->options.now_ns;
    uint64_t begun_ns = now_ns ? now_ns() : 0;
    const uint8_t *base = self->bins->base;
    const size_t suffix = trm_collector_suffix(collector);
    trm_sort_entry *to = self->entries;
    for (uint32_t next = bin->first; next;) {
        const trm_pair_chunk *chunk = trm_pair_bins_chunk(self->bins, next);
        next = chunk->next;
        prefetch_chunk(self->bins, next);
        for (const uint8_t *at = (const uint8_t *)(chunk + 1), *end = at + chunk->bytes; at < end; to++) {
            trm_stored_pair pair = trm_record_load(at);
            size_t len = pair.key_len - suffix;
            to->prefix = trm_sort_prefix(pair.key, len);
            to->key = trm_sort_key_make((size_t)(pair.key - base), len, (size_t)(pair.key - at), 1);
            at = pair.value + pair.value_len;
        }
    }
    assert(to == self->entries + bin->records);
    trm_sort(self->entries, to, bin->records, base, 0);
    collector->sort_ns += now_ns ? now_ns() - begun_ns : 0;
}

/* The first entry of [from, end) beyond the open partition, or `end`. */
static size_t end_of_partition(const bin_spill *self, size_t from, size_t end)
{
    if (partition_of_entry(self, end - 1) == self->partition)
        return end;
    while (from < end) {
        size_t middle = from + (end - from) / 2;
        if (partition_of_entry(self, middle) == self->partition)
            from = middle + 1;
        else
            end = middle;
    }
    return from;
}

static trm_status write_sorted(bin_spill *self, const trm_pair_bin *bin, trm_err *err)
{
    size_t repeats = 0;
    sort_bin(self, bin);
    for (size_t i = 0; i < bin->records; i++)
        repeats += trm_sort_key_repeats(self->entries[i].key);
    self->repeats += repeats;
    self->until_probe = repeats * REPEAT_SHARE >= bin->records ? 0 : PROBE_BINS;
    self->collector->paths.bins_sorted++;
    trm_status status = TRM_OK;
    for (size_t from = 0, end; from < bin->records && status == TRM_OK; from = end) {
        status = turn_to_partition(self, partition_of_entry(self, from), err);
        end = end_of_partition(self, from, bin->records);
        if (status == TRM_OK)
            status = trm_collector_write_sorted(self->collector, self->entries + from, end - from,
                                                bin->bytes / bin->records, err);
    }
    return status;
}

/* ---- Unsorted bins ------------------------------------------------------------------- */

static trm_status write_unsorted(bin_spill *self, const trm_pair_bin *bin, trm_err *err)
{
    trm_run_writer *writer = self->collector->writer;
    trm_run_space space;
    trm_status status = turn_to_partition(self, partition_of_first(self, bin), err);
    if (status == TRM_OK)
        status = trm_run_writer_reserve_bin(writer, bin->bytes, &space, err);
    if (status != TRM_OK)
        return status;
    for (uint32_t next = bin->first; next;) {
        const trm_pair_chunk *chunk = trm_pair_bins_chunk(self->bins, next);
        next = chunk->next;
        prefetch_chunk(self->bins, next);
        memcpy(space.at, chunk + 1, chunk->bytes);
        space.at += chunk->bytes;
    }
    space.records = bin->records;
    space.record_bytes_max = self->bins->record_bytes_max;
    if (space.record_bytes_max > bin->bytes)
        space.record_bytes_max = bin->bytes;
    trm_run_writer_commit_bin(writer, &space);
    self->until_probe -= self->until_probe > 0;
    self->collector->paths.bins_unsorted++;
    return TRM_OK;
}

/* A bin is within one partition if the keys before it and a key after it are. */
static bool may_hold_split_point(const bin_spill *self, const trm_pair_bin *bin)
{
    const trm_pair_bin *next = bin + 1, *end = self->bins->bin + self->bins->count;
    while (next < end && !next->records)
        next++;
    return next == end || partition_of_first(self, next) != self->partition;
}

static bool needs_sorting(const bin_spill *self, const trm_pair_bin *bin)
{
    const trm_collector *collector = self->collector;
    const trm_collector_options *options = &collector->options;
    if (!options->leaves_bins || bin->records > TRM_RUN_BIN_RECORDS_MAX || bin->bytes > TRM_RUN_BIN_BYTES_MAX)
        return true;
    if (options->combine || (collector->buffer->fold && !self->until_probe))
        return true;
    return options->split_points && may_hold_split_point(self, bin);
}

trm_status trm_collector_write_bins(trm_collector *self, size_t *kept, trm_err *err)
{
    trm_pair_buffer *buffer = self->buffer;
    trm_pair_bins *bins = &buffer->bins;
    trm_pair_bins_scatter(bins, buffer->at);
    assert(bins->records == buffer->count);
    bin_spill spill = {
        .collector = self, .bins = bins, .entries = trm_pair_bins_finish(bins), .partition = NO_PARTITION};
    trm_status status = TRM_OK;
    size_t crowded = 0;
    for (const trm_pair_bin *bin = bins->bin; bin < bins->bin + bins->count && status == TRM_OK; bin++) {
        if (!bin->records)
            continue;
        if ((size_t)bin->records * bins->partitions > bins->records / 2)
            crowded += bin->records;
        status =
            needs_sorting(&spill, bin) ? write_sorted(&spill, bin, err) : write_unsorted(&spill, bin, err);
    }
    buffer->may_bin = crowded <= bins->records / 2; /* otherwise the keys drift away from each sample */
    *kept = bins->records - spill.repeats;
    return status;
}
