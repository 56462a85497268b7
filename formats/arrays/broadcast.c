#include "config.h"

#include "broadcast.h"

#include <assert.h>
#include <string.h>

#define WHOLE_BYTES (4u << 20) /* an array up to this size is read only once */

static size_t value_bytes(const broadcast *self)
{
    return cell_is_text(&self->from->type) ? sizeof(trm_string) : sizeof(double);
}

uint64_t broadcast_bytes(const broadcast *self)
{
    return capped_product(self->cells_max,
                          cell_memory_bytes(&self->from->type) + value_bytes(self) + sizeof(bool));
}

void broadcast_init(broadcast *self, const array *from, const array *lead, const uint64_t *shape)
{
    box largest = array_box(from);
    self->from = from;
    self->cells_max = box_cells(&largest);
    bool is_small = broadcast_bytes(self) <= WHOLE_BYTES;
    for (size_t a = 0; a < from->axes; a++) {
        size_t along = 0;
        while (along < lead->axes && strcmp(lead->axis[along].name, from->axis[a].name) != 0)
            along++;
        assert(along < lead->axes && lead->axis[along].size == from->axis[a].size);
        self->lead_axis[a] = along;
        self->unit[a] = is_small ? most(1, largest.count[a]) : from->chunk[a];
        uint64_t margin = shape[along] % self->unit[a] ? 2 * self->unit[a] : 0;
        largest.count[a] = least(largest.count[a], shape[along] + margin);
    }
    self->cells_max = box_cells(&largest);
}

void broadcast_close(broadcast *self)
{
    cells_release(&self->from->type, self->cells, self->held_cells);
}

static const char *convert(broadcast *self)
{
    const array *from = self->from;
    self->has_missing = false;
    self->out_of_range = 0;
    for (uint64_t done = 0; done < self->held_cells; done += TRM_BATCH_ROWS_MAX) {
        cell_values room = {(char *)self->values.value + done * value_bytes(self),
                            self->values.missing + done};
        trm_column column = {0};
        const char *wrong = cells_convert(&from->type, from->rules, self->cells + done * from->type.bytes,
                                          least(self->held_cells - done, TRM_BATCH_ROWS_MAX), &room, &column);
        if (wrong)
            return complain("'%s' has %s: " COPY_AGAIN, from->name, wrong);
        self->has_missing |= column.missing != NULL;
        self->out_of_range += column.out_of_range;
    }
    return NULL;
}

const char *broadcast_load(broadcast *self, array_file *file, const box *piece)
{
    const array *from = self->from;
    box needed = {.axes = from->axes};
    for (size_t a = 0; a < from->axes; a++) {
        uint64_t first = piece->first[self->lead_axis[a]], unit = self->unit[a];
        uint64_t last = first + piece->count[self->lead_axis[a]] - 1;
        needed.first[a] = first - first % unit;
        needed.count[a] = least(last - last % unit + unit, from->axis[a].size) - needed.first[a];
    }
    if (self->held_cells && !memcmp(&needed, &self->held, sizeof needed))
        return NULL;
    if (!self->cells) {
        self->cells = array_file_alloc(file, self->cells_max * from->type.bytes);
        self->values.value = array_file_alloc(file, self->cells_max * value_bytes(self));
        self->values.missing = array_file_alloc(file, self->cells_max * sizeof(bool));
    }
    if (!self->cells || !self->values.value || !self->values.missing)
        return NO_MEMORY;
    cells_release(&from->type, self->cells, self->held_cells);
    self->held = needed;
    self->held_cells = box_cells(&needed);
    assert(self->held_cells <= self->cells_max);
    const char *wrong = file->reader->read(file, from, &needed, self->cells);
    return wrong ? wrong : convert(self);
}

/* Sets the position in the held box of each cell of the part, and returns their number. */
static size_t locate(const broadcast *self, const box *part, uint64_t *position)
{
    uint64_t step[TRM_AXES_MAX] = {0}, stride = 1;
    size_t rows = 1;
    position[0] = 0;
    for (size_t a = self->held.axes; a-- > 0; stride *= self->held.count[a]) {
        step[self->lead_axis[a]] = stride;
        position[0] += (part->first[self->lead_axis[a]] - self->held.first[a]) * stride;
    }
    for (size_t a = part->axes; a-- > 0; rows *= part->count[a])
        for (size_t i = rows, end = rows * part->count[a]; i < end; i++)
            position[i] = position[i - rows] + step[a];
    return rows;
}

void broadcast_spread(const broadcast *self, const box *part, const cell_values *room, trm_column *out)
{
    static uint64_t position[TRM_BATCH_ROWS_MAX];
    size_t rows = locate(self, part, position);
    if (cell_is_text(&self->from->type))
        for (size_t i = 0; i < rows; i++)
            ((trm_string *)room->value)[i] = ((const trm_string *)self->values.value)[position[i]];
    else
        for (size_t i = 0; i < rows; i++)
            ((cell_number *)room->value)[i] = ((const cell_number *)self->values.value)[position[i]];
    for (size_t i = 0; self->has_missing && i < rows; i++)
        room->missing[i] = self->values.missing[position[i]];
    out->out_of_range = self->out_of_range;
    out->i64 = room->value;
    out->missing = self->has_missing ? room->missing : NULL;
}
