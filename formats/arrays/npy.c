/* The module for NumPy's .npy: "\x93NUMPY", two bytes of version, the length of the header (little-endian, in
 * 2 bytes, and from version 2 in 4), the header, and the items. */
#include "config.h"

#include "flat_file.h"
#include "npy_header.h"
#include "pieces.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define HEADER_BYTES_MAX (1u << 20)

typedef struct npy_file {
    array_file base;
    flat_file flat;
    npy_header header;
    uint64_t begin; /* of the items */
    char *stored;   /* a piece in Fortran's order */
    uint64_t stored_bytes;
} npy_file;

static const char *read_header(npy_file *self)
{
    uint8_t start[12];
    const char *wrong = flat_file_read(&self->flat, start, 0, sizeof start);
    if (wrong)
        return wrong;
    unsigned version = start[6];
    if (memcmp(start, "\x93NUMPY", 6) != 0 || version < 1 || version > 3)
        return "it is not of version 1, 2 or 3: write it with numpy.save";
    uint32_t at = version == 1 ? 10 : 12, len = 0;
    for (uint32_t i = at; i-- > 8;)
        len = len << 8 | start[i];
    if (len > HEADER_BYTES_MAX)
        return "its header is damaged, or longer than 1 MiB: " COPY_AGAIN;
    char *text = array_file_alloc(&self->base, len + 1);
    if (!text)
        return NO_MEMORY;
    self->begin = at + len;
    wrong = flat_file_read(&self->flat, text, at, len);
    return wrong ? wrong : npy_header_parse(&self->base, &self->header, text, version == 3);
}

static const char *check_size(const npy_file *self)
{
    uint64_t items = box_cells(&self->header.shape);
    uint64_t end = capped_sum(self->begin, capped_product(items, self->header.item_bytes));
    if (end < self->flat.bytes) /* several calls of numpy.save on one open file do this */
        return complain("%" PRIu64 " bytes follow its array: save each array in a file of its own",
                        self->flat.bytes - end);
    return flat_file_expect(&self->flat, end);
}

static const char *add_member(npy_file *self, npy_member *member)
{
    box shape = self->header.shape;
    if (shape.axes + member->shape.axes > TRM_AXES_MAX)
        member->unreadable = "an array of more than 32 axes";
    if (member->shape.axes && self->base.column_major)
        member->unreadable = "an array within an array in Fortran's order";
    for (size_t a = 0; a < member->shape.axes && !member->unreadable; a++)
        shape.count[shape.axes++] = member->shape.count[a];
    array *made;
    const char *wrong = array_file_add(&self->base, &made, member->name, shape.count, shape.axes);
    if (wrong)
        return wrong;
    made->unreadable = member->unreadable;
    made->type = member->type;
    made->source = member;
    return NULL;
}

static const char *list(array_file *file, const char *path)
{
    npy_file *self = (npy_file *)file;
    const char *wrong = flat_file_open(&self->flat, path);
    if (!wrong)
        wrong = read_header(self);
    if (!wrong)
        wrong = check_size(self);
    file->column_major = self->header.fortran_order && self->header.shape.axes > 1;
    for (npy_member *member = self->header.members; member && !wrong; member = member->next)
        wrong = add_member(self, member);
    return wrong;
}

static const char *describe(array_file *file, array *one)
{
    const npy_member *member = one->source;
    if (file->column_major)
        one->scratch_bytes = CELL_BYTES_MAX;
    if (!member->units && !member->type.factor)
        return NULL;
    attribute *fill = array_add_attribute(file, one, "_FillValue");
    attribute *units = array_add_attribute(file, one, "units");
    if (!fill || !units)
        return NO_MEMORY;
    fill->number[fill->count++] = INT64_MIN; /* NaT */
    units->text = member->units;
    return NULL;
}

static box reversed(const box *from)
{
    box out = {.axes = from->axes};
    for (size_t a = 0; a < from->axes; a++) {
        out.first[a] = from->first[from->axes - 1 - a];
        out.count[a] = from->count[from->axes - 1 - a];
    }
    return out;
}

LOOPS void scatter(char *out, const char *in, uint64_t count, uint64_t step, size_t bytes)
{
    for (uint64_t i = 0; i < count; i++)
        memcpy(out + i * step * bytes, in + i * bytes, bytes);
}

/* Copies cells whose first axis runs fastest to where the last one does, a line of the first at a time. */
static void transpose(char *out, const char *in, const box *part, size_t bytes)
{
    uint64_t count = part->count[0], lines = box_cells(part) / count;
    for (uint64_t line = 0; line < lines; line++, in += count * bytes) {
        uint64_t position = 0, rest = line;
        for (size_t a = 1; a < part->axes; a++) {
            position = position * part->count[a] + rest % part->count[a];
            rest /= part->count[a];
        }
        if (bytes == 4)
            scatter(out + position * 4, in, count, lines, 4);
        else if (bytes == 8)
            scatter(out + position * 8, in, count, lines, 8);
        else
            scatter(out + position * bytes, in, count, lines, bytes);
    }
}

static const char *read_box(array_file *file, const array *one, const box *part, void *cells)
{
    npy_file *self = (npy_file *)file;
    const npy_member *member = one->source;
    flat_layout layout = {self->begin + member->offset, member->bytes, self->header.item_bytes};
    box whole = array_box(one);
    if (!file->column_major)
        return flat_file_read_box(&self->flat, cells, &layout, &whole, part, one->type.bytes);
    uint64_t bytes = box_cells(part) * one->type.bytes;
    if (bytes > self->stored_bytes) {
        free(self->stored);
        self->stored = malloc(bytes);
        self->stored_bytes = bytes;
    }
    if (!self->stored)
        return NO_MEMORY;
    box stored_whole = reversed(&whole), stored_part = reversed(part);
    const char *wrong =
        flat_file_read_box(&self->flat, self->stored, &layout, &stored_whole, &stored_part, one->type.bytes);
    if (!wrong)
        transpose(cells, self->stored, part, one->type.bytes);
    return wrong;
}

static void close_file(array_file *file)
{
    npy_file *self = (npy_file *)file;
    free(self->stored);
    flat_file_close(&self->flat);
}

static const char *open_file(void **file, const char *path, trm_contents *contents)
{
    static const array_reader reader = {sizeof(npy_file), list, describe, read_box, close_file};
    return array_file_open(file, &reader, path, contents);
}

TRM_FILE_FORMAT(.open = open_file, .choose = pieces_choose, .read = pieces_read, .close = pieces_close,
                .bounds = pieces_bounds);
