/* See cell_index.h. */
#include "launcher/typed/cell_index.h"

#include "jobs/output/cell_parts.h"
#include "runtime/base/crc32c.h"

#include <inttypes.h>
#include <stdlib.h>

static trm_status no_memory(trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory for the result");
}

trm_status trm_cell_index_read(const trm_cell_index *self, void *out, trm_file *file,
                               const trm_cell_place *place, trm_err *err)
{
    size_t got = 0;
    trm_status status = file->fs->ops->read_at(file, place->offset, out, place->bytes, &got, err);
    if (status == TRM_OK && (got != place->bytes || trm_crc32c(0, out, got) != place->crc))
        return trm_result_parts_damaged(self->parts, place->part, err);
    return status;
}

static trm_status merge_size(trm_array_layout *all, const trm_array_layout *one, uint32_t axis, trm_err *err)
{
    uint64_t *size = &all->all.axis[axis].size, own = one->all.axis[axis].size;
    if ((all->is_sized[axis] && own > *size) || (one->is_sized[axis] && own < *size))
        return trm_err_set(err, TRM_EREFUSED,
                           "the axis '%s' has %" PRIu64 " cells in one task and %" PRIu64
                           " in another: declare its size in .arrays",
                           one->all.axis[axis].name, *size, own);
    all->is_sized[axis] |= one->is_sized[axis];
    if (own > *size)
        *size = own;
    return TRM_OK;
}

static trm_status decode_layout(const trm_cell_index *self, trm_array_layout *out, uint32_t part,
                                trm_err *err)
{
    trm_reader in;
    trm_reader_init(&in, self->head.data, self->head.len);
    trm_array_layout_decode(out, &in);
    return trm_reader_done(&in) ? TRM_OK : trm_result_parts_damaged(self->parts, part, err);
}

static trm_status take_layout(trm_cell_index *self, uint32_t part, trm_err *err)
{
    if (!part)
        return decode_layout(self, &self->layout, part, err);
    trm_array_layout *own = calloc(1, sizeof *own);
    if (!own)
        return no_memory(err);
    trm_status status = decode_layout(self, own, part, err);
    for (uint32_t i = 0; i < own->all.axes && status == TRM_OK; i++)
        status = merge_size(&self->layout, own, i, err);
    trm_array_layout_close(own);
    free(own);
    return status;
}

static int compare_places(const void *one, const void *other)
{
    const trm_cell_place *a = one, *b = other;
    if (a->key != b->key)
        return a->key < b->key ? -1 : 1;
    if (a->part != b->part)
        return a->part < b->part ? -1 : 1;
    return (a->offset > b->offset) - (a->offset < b->offset);
}

static size_t sort_places(trm_cell_index *self)
{
    size_t count = self->places.count;
    if (count)
        qsort(self->places.at, count, sizeof(trm_cell_place), compare_places);
    return count;
}

/* Leaves the later half to the next call. */
static void narrow(trm_cell_index *self)
{
    size_t count = sort_places(self);
    const trm_cell_place *all = self->places.at;
    self->end = all[count / 2].key + 1;
    while (all[count - 1].key >= self->end)
        count--;
    self->places.count = count;
}

static void take_segments(trm_cell_index *self, uint32_t part, uint64_t data)
{
    const trm_cell_segment *segments = (const void *)self->head.data;
    for (size_t i = 0; i < self->head.len / sizeof *segments && !self->places.failed; i++) {
        const trm_cell_segment *it = &segments[i];
        trm_cell_place place = {trm_block_key(it->array, it->block), data + it->offset, part, it->bytes,
                                it->crc};
        if (place.key < self->begin || place.key >= self->end)
            continue;
        TRM_PUSH(&self->places, place);
        if (self->places.count && self->places.count % TRM_CELL_PLACES_MAX == 0)
            narrow(self);
    }
}

static trm_status read_sections(trm_cell_index *self, trm_file *file, uint32_t part, trm_err *err)
{
    const uint64_t end = self->parts->at[part].bytes;
    for (uint64_t at = 0; at < end;) {
        trm_cell_section section = {0};
        size_t got;
        trm_status status = file->fs->ops->read_at(file, at, &section, sizeof section, &got, err);
        if (status != TRM_OK)
            return status;
        trm_cell_place head = {.offset = at + sizeof section,
                               .part = part,
                               .bytes = section.head_bytes,
                               .crc = section.head_crc};
        at = head.offset + head.bytes + section.data_bytes;
        if (at > end || !head.bytes || section.kind != (at < end ? TRM_SECTION_CELLS : TRM_SECTION_LAYOUT))
            return trm_result_parts_damaged(self->parts, part, err);
        trm_writer_reset(&self->head);
        if (!trm_writer_extend(&self->head, head.bytes))
            return no_memory(err);
        status = trm_cell_index_read(self, self->head.data, file, &head, err);
        if (status != TRM_OK)
            return status;
        if (at < end)
            take_segments(self, part, head.offset + head.bytes);
    }
    return self->begin ? TRM_OK : take_layout(self, part, err);
}

trm_status trm_cell_index_advance(trm_cell_index *self, trm_err *err)
{
    self->begin = self->end;
    self->end = UINT64_MAX;
    TRM_VEC_RESET(&self->places);
    for (uint32_t i = 0; i < self->parts->count; i++) {
        trm_file *file;
        trm_status status = trm_result_parts_open_file(self->parts, i, &file, err);
        if (status != TRM_OK)
            return status;
        status = read_sections(self, file, i, err);
        file->fs->ops->close(file);
        if (status != TRM_OK)
            return status;
    }
    sort_places(self);
    return self->places.failed ? no_memory(err) : TRM_OK;
}

void trm_cell_index_close(trm_cell_index *self)
{
    trm_array_layout_close(&self->layout);
    TRM_VEC_CLOSE(&self->places);
    trm_writer_close(&self->head);
}
