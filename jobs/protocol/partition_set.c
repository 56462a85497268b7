/* See partition_set.h. */
#include "jobs/protocol/partition_set.h"

#include "runtime/base/array.h"

#include <assert.h>

#define OMITTED_SHARE_MIN 4u /* a set leaves out at least this fraction of the partitions */

static_assert(TRM_PARTITIONS_MAX < 1u << 21, "a span takes at most 6 bytes");

/* ---- One set ------------------------------------------------------------------------------------ */

/* Returns the partitions that the spans cover, or 0 if there are too many spans. */
static uint32_t put_spans(trm_writer *out, const uint32_t *numbers, size_t count, size_t stride,
                          uint32_t gap_min)
{
    uint32_t covered = 0, end = 0;
    trm_writer_reset(out);
    for (size_t i = 0, spans = 0; i < count; spans++) {
        uint32_t begin = numbers[i * stride], last = begin;
        if (spans == TRM_PARTITION_SET_SPANS_MAX)
            return 0;
        for (; i < count && numbers[i * stride] <= last + gap_min; i++) {
            assert(numbers[i * stride] >= last);
            last = numbers[i * stride];
        }
        trm_put_varint(out, begin - end);
        trm_put_varint(out, last - begin);
        end = last + 1;
        covered += end - begin;
    }
    return covered;
}

trm_partition_set trm_partition_set_make(trm_writer *room, const uint32_t *numbers, size_t count,
                                         size_t stride_bytes, uint32_t partitions)
{
    uint32_t covered = 0;
    assert(stride_bytes % sizeof *numbers == 0);
    for (uint32_t gap_min = 1; count && !covered; gap_min *= 2)
        covered = put_spans(room, numbers, count, stride_bytes / sizeof *numbers, gap_min);
    assert(covered <= partitions);
    if (!covered || !trm_writer_ok(room) || (partitions - covered) * OMITTED_SHARE_MIN < partitions)
        return (trm_partition_set){0};
    return (trm_partition_set){.bytes = room->data, .len = (uint32_t)room->len};
}

bool trm_partition_set_meets(trm_partition_set self, uint32_t first, uint32_t last)
{
    if (self.is_run)
        return true;
    trm_reader in;
    if (!self.len)
        return true;
    trm_reader_init(&in, self.bytes, self.len);
    for (uint64_t end = 0; trm_reader_left(&in);) {
        uint64_t begin = end + trm_get_varint(&in);
        end = begin + trm_get_varint(&in) + 1;
        if (end > first)
            return begin < last;
    }
    return false;
}

void trm_partition_set_encode(trm_partition_set self, trm_writer *out)
{
    if (self.is_run)
        trm_put_u8(out, 0);
    trm_put_blob(out, self.bytes, self.len);
}

static trm_partition_set decode_run(trm_reader *in)
{
    size_t len = 0;
    trm_get_u8(in);
    const uint8_t *bytes = trm_get_blob(in, TRM_LOGGED_RUN_BYTES_MAX, &len);
    if (len && trm_reader_ok(in))
        return (trm_partition_set){.bytes = bytes, .len = (uint32_t)len, .is_run = true};
    trm_reader_fail(in);
    return (trm_partition_set){0};
}

trm_partition_set trm_partition_set_decode(trm_reader *in)
{
    if (trm_reader_left(in) && !*in->at)
        return decode_run(in);
    trm_reader spans;
    size_t len = 0;
    uint64_t end = 0;
    const uint8_t *bytes = trm_get_blob(in, TRM_PARTITION_SET_BYTES_MAX, &len);
    trm_reader_init(&spans, bytes, len);
    while (trm_reader_left(&spans)) {
        end += trm_get_varint_max(&spans, TRM_PARTITIONS_MAX);
        end += trm_get_varint_max(&spans, TRM_PARTITIONS_MAX) + 1;
    }
    if (len && trm_reader_done(&spans) && end <= TRM_PARTITIONS_MAX)
        return (trm_partition_set){.bytes = bytes, .len = (uint32_t)len};
    trm_reader_fail(in);
    return (trm_partition_set){0};
}

/* ---- The sets of all runs ----------------------------------------------------------------------- */

typedef struct kept_set {
    uint32_t len;
    bool is_run;
    uint8_t bytes[];
} kept_set;

typedef struct trm_stage_partitions {
    uint32_t begin, end;
    kept_set *of_task[];
} stage_partitions;

static kept_set **find_slot(const trm_partition_sets *self, uint32_t stage, uint32_t task)
{
    if (stage >= self->stages || !self->of_stage[stage])
        return NULL;
    stage_partitions *of = self->of_stage[stage];
    assert(task >= of->begin && task < of->end);
    return &of->of_task[task - of->begin];
}

static bool add_stage(trm_partition_sets *self, const trm_stages *stages, uint32_t stage)
{
    const trm_stage *at = &stages->at[stage];
    if (stage >= self->stages) {
        if (!trm_array_grow((void **)&self->of_stage, self->stages, 2ul * stage + 1,
                            sizeof(stage_partitions *)))
            return false;
        self->stages = 2 * stage + 1;
    }
    stage_partitions *made = calloc(1, sizeof *made + (at->end - at->begin) * sizeof(kept_set *));
    if (!made)
        return false;
    made->begin = at->begin;
    made->end = at->end;
    self->of_stage[stage] = made;
    return true;
}

bool trm_partition_sets_put(trm_partition_sets *self, const trm_stages *stages, uint32_t stage, uint32_t task,
                            trm_partition_set set)
{
    kept_set **slot = find_slot(self, stage, task);
    if (slot) {
        free(*slot);
        *slot = NULL;
    }
    if (!set.len)
        return true;
    if (!slot && !add_stage(self, stages, stage))
        return false;
    kept_set *copy = malloc(sizeof *copy + set.len);
    if (!copy)
        return false;
    copy->len = set.len;
    copy->is_run = set.is_run;
    memcpy(copy->bytes, set.bytes, set.len);
    *find_slot(self, stage, task) = copy;
    return true;
}

trm_partition_set trm_partition_sets_get(const trm_partition_sets *self, uint32_t stage, uint32_t task)
{
    kept_set **slot = find_slot(self, stage, task);
    if (!slot || !*slot)
        return (trm_partition_set){0};
    return (trm_partition_set){(*slot)->bytes, (*slot)->len, (*slot)->is_run};
}

void trm_partition_sets_forget(trm_partition_sets *self, uint32_t stage)
{
    if (stage >= self->stages || !self->of_stage[stage])
        return;
    stage_partitions *of = self->of_stage[stage];
    for (uint32_t i = 0; i < of->end - of->begin; i++)
        free(of->of_task[i]);
    free(of);
    self->of_stage[stage] = NULL;
}

void trm_partition_sets_close(trm_partition_sets *self)
{
    for (uint32_t i = 0; i < self->stages; i++)
        trm_partition_sets_forget(self, i);
    free(self->of_stage);
    *self = (trm_partition_sets){0};
}
