/* Plans a merge: all segments at once if memory and descriptors allow, otherwise adjacent segments first,
 * in passes that write to scratch. */
#include "workers/sort/merge_self.h"

#include <assert.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

void trm_merge_drop_source(trm_merge *self, trm_merge_source *source)
{
    if (!source->scratch)
        return;
    trm_fs *fs = self->options.fs;
    fs->ops->remove(fs, source->scratch, NULL); /* leftovers are removed with the directory */
    free(source->scratch);
    source->scratch = NULL;
}

/* ---- Passes ---------------------------------------------------------------------- */

static char *scratch_path(const trm_merge *self)
{
    char path[PATH_MAX];
    int len = snprintf(path, sizeof path, "%s/%s.p%u.merge", self->options.scratch_dir, self->name,
                       self->scratch_files);
    return len > 0 && (size_t)len < sizeof path ? strdup(path) : NULL;
}

static trm_status write_pass(trm_merge *self, const char *path, trm_err *err)
{
    const trm_merge_options *o = &self->options;
    trm_status status = TRM_OK;
    if (!self->writer)
        status = trm_run_writer_create(&self->writer, o->fs, o->policy, o->now_ns, err);
    if (status == TRM_OK)
        status = trm_run_writer_open(self->writer, path, 0, 0, 1, err);
    if (status == TRM_OK)
        status = trm_run_writer_segment(self->writer, 0, 0, false, err);
    if (status == TRM_OK)
        status = trm_merge_write(self, self->writer, err);
    return status == TRM_OK ? trm_run_writer_finish(self->writer, NULL, err) : status;
}

/* Turns the output of a pass into a source. There is none if the combiner emitted nothing. */
static trm_status take_result(trm_merge *self, char *path, trm_merge_source *out, bool *any, trm_err *err)
{
    trm_run_index index;
    trm_status status = trm_run_index_load(&index, self->options.fs, path, 0, 1, err);
    if (status != TRM_OK)
        return status;
    *any = index.count > 0;
    if (*any) {
        assert(index.count == 1);
        *out = (trm_merge_source){{path, index.segments[0], 0, 0, 0}, TRM_MERGE_NOT_AN_INPUT, path};
        self->stats.pass_stored_bytes += index.segments[0].stored_bytes;
    }
    trm_run_index_close(&index);
    return TRM_OK;
}

/* Merges `count` sources, from `first` on, into one, which takes their place. */
static trm_status run_pass(trm_merge *self, size_t first, uint32_t count, trm_err *err)
{
    char *path = scratch_path(self);
    if (!path)
        return trm_err_set(err, TRM_ENOMEM, "the path of a scratch file in '%s' is too long",
                           self->options.scratch_dir);
    self->scratch_files++;
    trm_merge_source result;
    bool any = false;
    trm_status status = trm_merge_open_cursors(self, first, count, err);
    if (status == TRM_OK)
        status = write_pass(self, path, err);
    trm_merge_close_cursors(self);
    if (status == TRM_OK)
        status = take_result(self, path, &result, &any, err);
    if (!any) {
        self->options.fs->ops->remove(self->options.fs, path, NULL);
        free(path);
    }
    if (status != TRM_OK)
        return status;
    for (uint32_t i = 0; i < count; i++)
        trm_merge_drop_source(self, &self->sources[first + i]);
    if (any)
        self->sources[first++] = result;
    size_t end = first + count - any;
    memmove(self->sources + first, self->sources + end,
            (self->sources_count - end) * sizeof self->sources[0]);
    self->sources_count -= count - any;
    self->stats.passes++;
    return TRM_OK;
}

/* ---- The plan -------------------------------------------------------------------- */

/* How many sources from `first` on can be open at once, within the memory and descriptor limits. */
static size_t count_fitting(const trm_merge *self, size_t first)
{
    size_t room = trm_merge_cursors_room(self), used = 0, files = 0, at = first;
    for (; at < self->sources_count && at - first < UINT32_MAX; at++) {
        used += trm_merge_cursor_bytes(&self->sources[at]);
        files += self->sources[at].at.segment.blocks > 1;
        if (used > room || files > self->fan_in)
            break;
    }
    return at - first;
}

/* How many sources the next pass merges, if `fitting` can be open at once: just enough that all later passes
 * and the final merge have full width, so that no byte is copied more often than necessary. */
static size_t choose_width(const trm_merge *self, size_t fitting)
{
    size_t count = self->sources_count;
    if (fitting <= 2 || count < 2 * fitting)
        return fitting > 2 && count - fitting + 1 > 2 ? count - fitting + 1 : 2;
    size_t width = (count - 1) % (fitting - 1) + 1;
    return width < 2 ? fitting : width;
}

/* Picks the window of adjacent sources with the fewest bytes for the next pass. Merging only adjacent sources
 * keeps equal keys in segment order. */
static size_t choose_first(const trm_merge *self, size_t *width)
{
    size_t first = 0, fits = 0;
    uint64_t bytes = 0, least = UINT64_MAX;
    for (size_t end = 0; end < self->sources_count; end++) {
        bytes += self->sources[end].at.segment.raw_bytes;
        if (end + 1 < *width)
            continue;
        size_t begin = end + 1 - *width;
        if (bytes < least && (fits = count_fitting(self, begin)) >= 2) {
            least = bytes;
            first = begin;
        }
        bytes -= self->sources[begin].at.segment.raw_bytes;
    }
    fits = count_fitting(self, first);
    *width = *width < fits ? *width : fits;
    return first;
}

/* `largest`: the bytes of the largest record. */
static trm_status reserve_vector(trm_merge *self, uint64_t largest, trm_err *err)
{
    uint64_t needed = 2 * largest + TRM_MERGE_CURSORS_BYTES_MIN;
    if (needed > self->arena.current.bytes)
        return trm_err_set(err, TRM_ELIMIT,
                           "folding records of %" PRIu64 " bytes needs %" PRIu64
                           " bytes for merging, but there are %zu: raise --memory",
                           largest, needed, self->arena.current.bytes);
    self->vector_bytes = self->value_room_bytes / 8 * 8;
    self->vector = self->value_room - self->vector_bytes;
    return TRM_OK;
}

static trm_status reserve_value_room(trm_merge *self, trm_err *err)
{
    uint64_t largest = 0;
    for (size_t i = 0; i < self->sources_count; i++)
        if (self->sources[i].at.segment.record_bytes_max > largest)
            largest = self->sources[i].at.segment.record_bytes_max;
    self->value_room_bytes = self->vector_bytes = 0;
    if (largest <= TRM_RUN_BLOCK_BYTES && !self->folds_wide)
        return TRM_OK;
    if (2 * largest + TRM_MERGE_CURSORS_BYTES_MIN > self->arena.current.bytes) {
        trm_status status =
            trm_elastic_arena_grow(&self->arena, 2 * largest + self->arena.borrowed.bytes / 2, err);
        if (status != TRM_OK)
            return status;
    }
    if (largest > self->arena.current.bytes / 2)
        return trm_err_set(err, TRM_ELIMIT,
                           "a record of %" PRIu64 " bytes is larger than half of the memory for merging"
                           " (%zu bytes): raise --memory",
                           largest, self->arena.current.bytes);
    /* Aligned, with room for a trailing NUL and the padding, because the kernel gets this buffer directly. */
    size_t at = (self->arena.current.bytes - (size_t)largest - TRM_PAD_BYTES - 1) / 8 * 8;
    self->value_room = self->arena.current.base + at;
    self->value_room_bytes = self->arena.current.bytes - at;
    return self->folds_wide ? reserve_vector(self, largest, err) : TRM_OK;
}

static trm_status take_inputs(trm_merge *self, const char *name, const trm_segment_at *segments, size_t count,
                              trm_err *err)
{
    assert(count < TRM_MERGE_NOT_AN_INPUT);
    free(self->inputs);
    self->inputs = malloc((count ? count : 1) * sizeof *self->inputs);
    self->sources = malloc((count ? count : 1) * sizeof *self->sources);
    self->name = strdup(name);
    if (!self->inputs || !self->sources || !self->name)
        return trm_err_set(err, TRM_ENOMEM, "no memory for a list of %zu segments", count);
    self->stats = (trm_merge_stats){0};
    self->blocks.stored_bytes_read = 0;
    for (size_t i = 0; i < count; i++) {
        self->inputs[i] = segments[i];
        self->sources[i] = (trm_merge_source){.at = segments[i], .input = (uint32_t)i};
        self->stats.records_in += segments[i].segment.records;
    }
    self->sources_count = count;
    return TRM_OK;
}

static trm_status run_passes(trm_merge *self, trm_err *err)
{
    for (;;) {
        trm_status status = reserve_value_room(self, err); /* a pass may have produced a larger value */
        if (status != TRM_OK)
            return status;
        size_t fitting = count_fitting(self, 0);
        if (fitting == self->sources_count)
            return TRM_OK;
        size_t width = choose_width(self, fitting), first = choose_first(self, &width);
        assert(width >= 2); /* guaranteed by TRM_MERGE_ARENA_BYTES_MIN */
        status = run_pass(self, first, (uint32_t)width, err);
        if (status != TRM_OK)
            return status;
    }
}

trm_status trm_merge_plan(trm_merge *self, const char *name, const trm_segment_at *segments, size_t count,
                          trm_err *err)
{
    self->lost = TRM_MERGE_NOT_AN_INPUT;
    trm_status status = take_inputs(self, name, segments, count, err);
    return status == TRM_OK ? run_passes(self, err) : status;
}
