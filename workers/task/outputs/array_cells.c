/* Cuts boxes into the runs of blocks, and writes them in sections: see array_part.h. A *piece* is some
 * consecutive runs of one block in the buffer. */
#include "workers/task/outputs/array_part.h"

#include "jobs/output/cell_parts.h"
#include "runtime/base/crc32c.h"

#include <assert.h>
#include <math.h>
#include <stdlib.h>

#define RUN_CELLS_MAX 8192u /* that are added at once */
#define BUFFER_BYTES_MAX (32u << 20)
/* Pieces of this mean size gain nothing from sorting, so they leave while they are in the cache. */
#define LARGE_PIECE_BYTES (256u << 10)

static void write_bytes(const trm_array_part *self, const void *bytes, size_t len)
{
    trm_status status =
        trm_part_writer_put_record(self->attempt->part[0], bytes, len, "", 0, &self->attempt->err);
    if (status != TRM_OK)
        trm_attempt_escape(self->attempt, status);
}

static void *extend(const trm_array_part *self, trm_writer *memory, size_t len)
{
    void *room = trm_writer_extend(memory, len);
    if (!room)
        trm_attempt_lack_memory(self->attempt);
    return room;
}

/* ---- Sections ---- */

static void write_head(trm_array_part *self, uint32_t kind, size_t data_bytes)
{
    trm_writer *head = &self->head;
    if (!trm_writer_ok(head))
        trm_attempt_lack_memory(self->attempt);
    trm_cell_section section = {kind, trm_crc32c(0, head->data, head->len), (uint32_t)head->len,
                                (uint32_t)data_bytes};
    write_bytes(self, &section, sizeof section);
    write_bytes(self, head->data, head->len);
    trm_writer_reset(head);
}

static int compare_pieces(const void *one, const void *other)
{
    const trm_cell_segment *a = one, *b = other;
    if (a->array != b->array)
        return a->array < b->array ? -1 : 1;
    if (a->block != b->block)
        return a->block < b->block ? -1 : 1;
    return (a->offset > b->offset) - (a->offset < b->offset);
}

/* Returns the last of a list, or a new one if that cannot take the bytes of `more`. */
static trm_cell_segment *segment_for(const trm_array_part *self, trm_writer *list, trm_cell_segment more)
{
    uint32_t offset = 0;
    if (list->len) {
        trm_cell_segment *last = (void *)(list->data + list->len - sizeof *last);
        if (last->array == more.array && last->block == more.block &&
            last->bytes + more.bytes <= TRM_SEGMENT_BYTES_MAX)
            return last;
        offset = last->offset + last->bytes;
    }
    trm_cell_segment *added = extend(self, list, sizeof *added);
    *added = (trm_cell_segment){.block = more.block, .array = more.array, .offset = offset};
    return added;
}

static void flush(trm_array_part *self)
{
    trm_cell_segment *pieces = (void *)self->pieces.data;
    size_t count = self->pieces.len / sizeof(trm_cell_segment);
    if (!count)
        return;
    qsort(pieces, count, sizeof *pieces, compare_pieces);
    for (const trm_cell_segment *it = pieces; it < pieces + count; it++) {
        trm_cell_segment *segment = segment_for(self, &self->head, *it);
        segment->bytes += it->bytes;
        segment->crc = trm_crc32c(segment->crc, self->runs.data + it->offset, it->bytes);
    }
    write_head(self, TRM_SECTION_CELLS, self->runs.len);
    for (const trm_cell_segment *it = pieces; it < pieces + count; it++)
        write_bytes(self, self->runs.data + it->offset, it->bytes);
    trm_writer_reset(&self->runs);
    trm_writer_reset(&self->pieces);
}

void trm_array_part_finish(trm_array_part *self)
{
    if (self->layout->failed)
        trm_refuse_input(&self->attempt->task,
                         "with its coordinates the output has more than %u arrays or %u axes: declare fewer",
                         TRM_STORED_ARRAYS_MAX, TRM_STORED_AXES_MAX);
    flush(self);
    trm_array_layout_encode(self->layout, &self->head);
    write_head(self, TRM_SECTION_LAYOUT, 0);
}

/* ---- Runs ---- */

static int32_t integer_of(const trm_array_part *self, const trm_stored_array *array, double cell)
{
    if (isnan(cell))
        return TRM_STORED_INT_MISSING;
    if (cell <= TRM_STORED_INT_MISSING || cell > INT32_MAX || (int32_t)cell != cell)
        trm_attempt_reject(self->attempt,
                           "the array '%s' is int, which cannot hold %.17g: pass whole numbers as doubles, "
                           "or declare it as double",
                           array->name, cell);
    return (int32_t)cell;
}

static void convert(const trm_array_part *self, uint8_t *to, const trm_stored_array *array,
                    const double *cells, size_t count)
{
    if (array->type == TRM_STORED_DOUBLE) {
        memcpy(to, cells, count * sizeof *cells);
    } else if (array->type == TRM_STORED_FLOAT) {
#pragma GCC unroll 4
        for (size_t i = 0; i < count; i++)
            memcpy(to + i * sizeof(float), &(float){(float)cells[i]}, sizeof(float));
    } else if (array->type == TRM_STORED_INT) {
        for (size_t i = 0; i < count; i++)
            trm_store_u32(to + i * sizeof(int32_t), (uint32_t)integer_of(self, array, cells[i]));
    } else {
        for (size_t i = 0; i < count; i++)
            to[i] = (uint8_t)cells[i];
    }
}

static bool is_full(const trm_array_part *self)
{
    size_t bytes = self->runs.len + 3 * self->pieces.len; /* sorting and the head need as much again */
    if (self->runs.len >= LARGE_PIECE_BYTES * (self->pieces.len / sizeof(trm_cell_segment) + 1))
        return true;
    return bytes >= BUFFER_BYTES_MAX || bytes >= self->attempt->env->memory_bytes / TRM_FORMAT_SHARE / 4;
}

static void add_run(trm_array_part *self, uint32_t index, uint64_t block, trm_cell_run run,
                    const double *cells)
{
    const trm_stored_array *array = &self->layout->all.array[index];
    size_t bytes = run.count * trm_stored_bytes(array->type);
    trm_cell_segment *piece = segment_for(
        self, &self->pieces,
        (trm_cell_segment){.block = block, .array = index, .bytes = (uint32_t)(sizeof run + bytes)});
    trm_cell_run last = {0};
    if (piece->bytes)
        memcpy(&last, self->runs.data + self->last_run, sizeof last);
    if (!piece->bytes || last.first + last.count != run.first) {
        last = (trm_cell_run){.first = run.first};
        self->last_run = self->runs.len;
        extend(self, &self->runs, sizeof last);
    }
    last.count += run.count;
    memcpy(self->runs.data + self->last_run, &last, sizeof last);
    convert(self, extend(self, &self->runs, bytes), array, cells, run.count);
    piece->bytes = (uint32_t)self->runs.len - piece->offset;
    if (is_full(self))
        flush(self);
}

/* Steps through the indexes from `low` up to `high`, which is left out. Returns false after the last. */
static bool step(uint64_t *at, const uint64_t *low, const uint64_t *high, uint32_t axes)
{
    while (axes-- > 0) {
        if (++at[axes] < high[axes])
            return true;
        at[axes] = low[axes];
    }
    return false;
}

/* Adds the cells of the box that lie in the block at `place`. */
static void put_block(trm_array_part *self, const trm_cell_box *box, const uint64_t *place)
{
    const trm_stored_array *array = &self->layout->all.array[box->array];
    uint64_t low[TRM_AXES_MAX], high[TRM_AXES_MAX], at[TRM_AXES_MAX], block = 0, line = 1;
    const uint32_t axes = array->axes;
    for (uint32_t a = 0; a < axes; a++) {
        uint64_t begin = place[a] * array->block[a], end = box->first[a] + box->count[a];
        at[a] = low[a] = begin > box->first[a] ? begin : box->first[a];
        high[a] = end < begin + array->block[a] ? end : begin + array->block[a];
        block = block * trm_array_layout_blocks(self->layout, array, a) + place[a];
    }
    uint32_t outer = axes; /* along the later axes, cells are consecutive in both the box and the block */
    for (bool is_whole = true; outer && is_whole;) {
        outer--;
        line *= high[outer] - low[outer];
        is_whole =
            high[outer] - low[outer] == array->block[outer] && array->block[outer] == box->shape[outer];
    }
    do {
        uint64_t from = 0, to = 0;
        for (uint32_t a = 0; a < axes; a++) {
            from = from * box->shape[a] + at[a] - box->first[a];
            to = to * array->block[a] + at[a] - place[a] * array->block[a];
        }
        for (uint64_t done = 0; done < line; done += RUN_CELLS_MAX) {
            uint64_t count = line - done < RUN_CELLS_MAX ? line - done : RUN_CELLS_MAX;
            add_run(self, box->array, block, (trm_cell_run){(uint32_t)(to + done), (uint32_t)count},
                    box->cells + from + done);
        }
    } while (step(at, low, high, outer));
}

static void put_blocks(trm_array_part *self, const trm_cell_box *box)
{
    const trm_stored_array *array = &self->layout->all.array[box->array];
    uint64_t low[TRM_AXES_MAX], high[TRM_AXES_MAX], place[TRM_AXES_MAX] = {0};
    if (trm_array_layout_divide(self->layout, box->array, &self->attempt->err) != TRM_OK)
        trm_attempt_misuse(self->attempt);
    const uint32_t axes = array->axes;
    for (uint32_t a = 0; a < axes; a++) {
        assert(box->count[a] && box->first[a] + box->count[a] <= self->layout->all.axis[array->axis[a]].size);
        place[a] = low[a] = box->first[a] / array->block[a];
        high[a] = (box->first[a] + box->count[a] - 1) / array->block[a] + 1;
    }
    do
        put_block(self, box, place);
    while (step(place, low, high, axes));
    if (!array->is_auxiliary)
        trm_part_writer_count(self->attempt->part[0], 0);
}

/* Each cell that is not missing becomes a pair: the array's name; its coordinates or indexes, and its value.
 */
static void put_lines(const trm_array_part *self, const trm_cell_box *box)
{
    static const uint64_t origin[TRM_AXES_MAX];
    const trm_stored_array *array = &self->layout->all.array[box->array];
    uint64_t at[TRM_AXES_MAX] = {0};
    do {
        double row[TRM_AXES_MAX + 1];
        uint64_t from = 0;
        for (uint32_t a = 0; a < array->axes; a++) {
            const double *coordinates = self->joined[array->axis[a]].whole.at;
            row[a] = coordinates ? coordinates[box->first[a] + at[a]] : (double)(box->first[a] + at[a]);
            from = from * box->shape[a] + at[a];
        }
        row[array->axes] = box->cells[from];
        if (isnan(box->cells[from]))
            continue;
        trm_status status = trm_part_writer_put(self->attempt->part[0], array->name, strlen(array->name), row,
                                                (array->axes + 1) * sizeof *row, &self->attempt->err);
        if (status != TRM_OK)
            trm_attempt_escape(self->attempt, status);
    } while (step(at, origin, box->count, array->axes));
}

void trm_array_part_put(trm_array_part *self, const trm_cell_box *box)
{
    if (self->attempt->env->spec->written)
        put_blocks(self, box);
    else
        put_lines(self, box);
}
