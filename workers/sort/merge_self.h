/* Merge internals, shared by merge.c (cursors and groups) and merge_plan.c (passes). */
#ifndef TRM_WORKERS_MERGE_SELF_H
#define TRM_WORKERS_MERGE_SELF_H

#include "workers/sort/elastic_arena.h"
#include "workers/sort/folds.h"
#include "workers/sort/merge.h"
#include "workers/sort/slab.h"

#define TRM_MERGE_NOT_AN_INPUT UINT32_MAX

typedef struct trm_merge_source {
    trm_segment_at at;
    uint32_t input; /* index in `inputs`; TRM_MERGE_NOT_AN_INPUT: scratch */
    char *scratch;  /* scratch path, ours to remove and free; or NULL */
} trm_merge_source;

struct trm_merge {
    trm_group group; /* must be first: it is cast back to the merge */
    trm_merge_options options;
    trm_elastic_arena arena;
    bool folds, folds_wide; /* some source does */
    trm_slabs slabs;
    const trm_sort_entry *listed_end; /* of the whole groups (slab_groups.h) */
    bool fresh;                       /* the group has not returned a value yet */
    bool group_ended;                 /* also before the first group */
    uint64_t group_bytes_left;        /* value bytes still allowed; see write_combined */
    uint32_t fan_in;                  /* segments that may be open at once */
    uint8_t *key;                     /* stable copy of the group's key; TRM_KEY_BYTES_MAX */
    uint8_t *last_key;                /* for the slabs */
    uint64_t state[TRM_FOLD_BYTES_MAX / 8];
    uint8_t *value_room; /* for values larger than a block; at the arena's end */
    size_t value_room_bytes;
    uint8_t *vector; /* `state` of a wide fold; before value_room */
    size_t vector_bytes;

    char *name;
    trm_merge_source *sources; /* segments still to be merged */
    size_t sources_count;
    trm_segment_at *inputs;
    uint32_t lost; /* unreadable input, or TRM_MERGE_NOT_AN_INPUT */
    uint32_t scratch_files;
    trm_block_reader blocks;
    trm_run_writer *writer; /* made by the first pass */
    trm_merge_stats stats;
};

/* Memory for cursors and their buffers. */
static inline size_t trm_merge_cursors_room(const trm_merge *self)
{
    size_t room = self->arena.current.bytes - self->value_room_bytes - self->vector_bytes;
    return room < TRM_SORT_BYTES_MAX ? room : TRM_SORT_BYTES_MAX;
}
static inline uint32_t trm_merge_window_min(const trm_merge_source *source)
{
    uint64_t records = source->at.segment.records;
    return records < TRM_SLAB_WINDOW_MIN ? (uint32_t)records + !records : TRM_SLAB_WINDOW_MIN;
}
static inline size_t trm_merge_cursor_bytes(const trm_merge_source *source)
{
    return sizeof(trm_merge_cursor) + sizeof(trm_merge_file) + sizeof(uint64_t) +
           (trm_merge_window_min(source) + source->at.segment.bin_records_max) * TRM_SLAB_KEY_BYTES +
           trm_segment_buffer_bytes(&source->at.segment);
}

/* merge.c. Opens sources [first, first + count), which must fit in the arena, and reads their first records;
 * trm_merge_close_cursors closes them. Nearby segments of one file share its handle. */
trm_status trm_merge_open_cursors(trm_merge *self, size_t first, uint32_t count, trm_err *err);
void trm_merge_close_cursors(trm_merge *self);
/* merge_plan.c. Copies the segment list, reserves room for large values, and runs passes until the remaining
 * sources fit in one merge. */
trm_status trm_merge_plan(trm_merge *self, const char *name, const trm_segment_at *segments, size_t count,
                          trm_err *err);
/* Removes a source's scratch file, if it has one. */
void trm_merge_drop_source(trm_merge *self, trm_merge_source *source);

#endif
