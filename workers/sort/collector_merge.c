/* Merges the spills of a map that has many. Each spill adds one segment per partition, which grows the
 * in-memory index and which reduces must open. When there are too many, the collector keeps the run as a
 * chunk and starts another. At the end it merges the chunks, partition by partition, into a run with one
 * spill. */
#include "runtime/base/array.h"
#include "workers/sort/collector_self.h"

#include "workers/sort/merge.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#define SLICE_PARTITIONS 32u /* partitions per index lookup */

typedef struct merging {
    trm_collector *collector;
    trm_merge *merge;
    char (*paths)[PATH_MAX]; /* by chunk */
    trm_run_index *slices;   /* by chunk: index of the current batch of partitions */
    trm_segment_at *segments;
    size_t room;
} merging;

static trm_status chunk_path(const trm_collector *self, uint32_t chunk, char *out, trm_err *err)
{
    return trm_fs_check_path(trm_fs_path(out, "%s/s%u.run", self->scratch_dir, chunk), TRM_ELIMIT, err);
}

trm_status trm_collector_set_aside(trm_collector *self, trm_err *err)
{
    char path[PATH_MAX];
    trm_fs *fs = self->options.fs;
    trm_status status = chunk_path(self, self->chunks, path, err);
    if (status == TRM_OK)
        status = trm_run_writer_finish(self->writer, NULL, err);
    if (status != TRM_OK)
        return status;
    status = fs->ops->rename(fs, self->path, path, err);
    if (status == TRM_OK)
        self->chunks++;
    else
        fs->ops->remove(fs, self->path, NULL);
    return status;
}

void trm_collector_drop_chunks(trm_collector *self)
{
    char path[PATH_MAX];
    while (self->chunks)
        if (chunk_path(self, --self->chunks, path, NULL) == TRM_OK)
            self->options.fs->ops->remove(self->options.fs, path,
                                          NULL); /* leftovers are removed with the executor */
}

static trm_status read_slices(merging *self, uint32_t first, trm_err *err)
{
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < self->collector->chunks && status == TRM_OK; i++) {
        trm_run_index_close(&self->slices[i]);
        status = trm_run_index_load(&self->slices[i], self->collector->options.fs, self->paths[i], first,
                                    first + SLICE_PARTITIONS, err);
    }
    return status;
}

static trm_status find_segments(merging *self, uint32_t partition, size_t *count, trm_err *err)
{
    *count = 0;
    for (uint32_t i = 0; i < self->collector->chunks; i++) {
        size_t room = self->room - *count;
        size_t found = trm_run_index_segments(&self->slices[i], self->paths[i], partition, partition + 1, 0,
                                              self->segments + *count, room);
        if (found > room) {
            if (!TRM_RESERVE(self->segments, self->room, *count + found))
                return trm_err_set(err, TRM_ENOMEM, "no memory to merge the spills of a map");
            i--; /* retry this chunk with the larger array */
            continue;
        }
        *count += found;
    }
    return TRM_OK;
}

static trm_status merge_partition(merging *self, uint32_t partition, trm_err *err)
{
    size_t count;
    trm_status status = find_segments(self, partition, &count, err);
    if (status != TRM_OK || count == 0)
        return status;
    status = trm_collector_open_segment(self->collector, partition, err);
    if (status == TRM_OK)
        status = trm_merge_open(self->merge, "s", self->segments, count, err);
    if (status == TRM_OK)
        status = trm_merge_write(self->merge, self->collector->writer, err);
    trm_merge_close(self->merge);
    return status;
}

/* Each data set has its own fold. */
static trm_status make_merge(merging *self, uint32_t data_set, trm_err *err)
{
    const trm_collector *collector = self->collector;
    const trm_collector_options *o = &collector->options;
    trm_merge_options options = {.fs = o->fs,
                                 .arena = o->arena,
                                 .arena_bytes_max = o->arena_bytes_max,
                                 .scratch_dir = collector->scratch_dir,
                                 .value_bytes_max = o->record_bytes_max,
                                 .merge_bytes = o->merge_bytes,
                                 .order = o->order[data_set],
                                 .combine_context = o->combine_context,
                                 .policy = o->policy,
                                 .now_ns = o->now_ns};
    options.fold[o->source] = o->fold[data_set];
    options.combine[o->source] = o->combine;
    trm_merge_destroy(self->merge);
    self->merge = NULL;
    return trm_merge_create(&self->merge, &options, err);
}

static trm_status begin(merging *self, trm_err *err)
{
    const trm_collector *collector = self->collector;
    self->paths = calloc(collector->chunks, sizeof *self->paths);
    self->slices = calloc(collector->chunks, sizeof *self->slices);
    if (!self->paths || !self->slices)
        return trm_err_set(err, TRM_ENOMEM, "no memory to merge the spills of a map");
    trm_status status = TRM_OK;
    for (uint32_t i = 0; i < collector->chunks && status == TRM_OK; i++)
        status = chunk_path(collector, i, self->paths[i], err);
    return status;
}

trm_status trm_collector_merge_chunks(trm_collector *self, trm_err *err)
{
    merging it = {.collector = self};
    uint32_t partitions = trm_collector_partitions(self);
    trm_status status = begin(&it, err);
    if (status == TRM_OK)
        status = trm_run_writer_open(self->writer, self->path, self->task, self->attempt, partitions, err);
    self->spills = 0;
    for (uint32_t i = 0; i < partitions && status == TRM_OK; i++) {
        if (i % self->options.partitions == 0)
            status = make_merge(&it, i / self->options.partitions, err);
        if (status == TRM_OK && i % SLICE_PARTITIONS == 0)
            status = read_slices(&it, i, err);
        if (status == TRM_OK)
            status = merge_partition(&it, i, err);
    }
    for (uint32_t i = 0; it.slices && i < self->chunks; i++)
        trm_run_index_close(&it.slices[i]);
    trm_merge_destroy(it.merge);
    free(it.slices);
    free(it.paths);
    free(it.segments);
    return status;
}
