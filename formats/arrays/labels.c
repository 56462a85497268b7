#include "config.h"

#include "labels.h"

#include <stdlib.h>
#include <string.h>

static void *take_memory(array_file *file, uint64_t bytes, uint64_t *spare_bytes)
{
    if (bytes > *spare_bytes)
        return NULL;
    *spare_bytes -= bytes;
    return array_file_alloc(file, bytes);
}

static const char *keep(array_file *file, trm_string *label, size_t count, uint64_t *spare_bytes)
{
    uint64_t bytes = 0;
    for (size_t i = 0; i < count; i++)
        bytes += label[i].len;
    char *to = take_memory(file, bytes, spare_bytes);
    if (!to)
        return NO_MEMORY;
    for (size_t i = 0; i < count; to += label[i++].len)
        label[i].data = memcpy(to, label[i].data, label[i].len);
    return NULL;
}

static const char *read_part(array_file *file, const array *from, const box *part, trm_string *label,
                             uint64_t *spare_bytes)
{
    size_t count = part->count[0];
    void *cells = calloc(count, from->type.bytes);
    if (!cells)
        return NO_MEMORY;
    const char *wrong = file->reader->read(file, from, part, cells);
    if (!wrong)
        wrong = cells_convert(&from->type, from->rules, cells, count, &(cell_values){.value = label},
                              &(trm_column){0});
    if (!wrong)
        wrong = keep(file, label, count, spare_bytes);
    cells_release(&from->type, cells, count);
    free(cells);
    return wrong;
}

const char *labels_read(array_file *file, const array *from, trm_axis *axis, uint64_t *spare_bytes)
{
    trm_string *label = take_memory(file, capped_product(axis->size, sizeof *label), spare_bytes);
    if (!label || from->scratch_bytes > *spare_bytes)
        return NO_MEMORY;
    uint64_t step = least(TRM_BATCH_ROWS_MAX, CELL_BYTES_MAX / from->type.bytes);
    for (uint64_t first = 0; first < axis->size; first += step) {
        box part = {.axes = 1, .first = {first}, .count = {least(step, axis->size - first)}};
        const char *wrong = read_part(file, from, &part, label + first, spare_bytes);
        if (wrong)
            return wrong;
    }
    axis->label = label;
    return NULL;
}
