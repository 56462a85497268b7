#include "config.h"

#include "pieces.h"

#include "broadcast.h"
#include "conventions.h"
#include "coordinates.h"
#include "labels.h"

#include <assert.h>
#include <inttypes.h>
#include <string.h>

/* These decide which task reads a cell, so a stopped job cannot be resumed with other values. */
#define PIECE_CELLS (1u << 16) /* small chunks are joined up to this many cells, */
#define PIECE_BYTES (1u << 20) /* and this size */
#define MIXED_BYTES (8u << 20) /* a piece grows up to this to hold the chunks of all its arrays */
/* With whole axes, a piece also grows up to that size to hold so many records: */
#define PIECE_RECORDS 32u      /* for BLAS, */
#define STRIDED_RECORDS 512u   /* or for long reads, if the file interleaves them */
#define BATCH_CELLS (1u << 18) /* unless one record has more */
#define RECORD_CELLS_MAX (1u << 31)

typedef struct chosen {
    array *from;
    char *cells;       /* of the piece */
    broadcast *spread; /* in their place, if it has other axes than the first array */
    cell_values room;
} chosen;

typedef struct pieces {
    chosen *arrays;
    trm_column *schema, *column;
    size_t count;
    uint64_t row_bytes, shape[TRM_AXES_MAX];
    box whole, piece;
    uint64_t uncut;                       /* trm_choice.whole; without any, a record is a cell */
    uint64_t record_cells, batch_records; /* the second at most */
    uint64_t cells, records_done;         /* of the piece */
    trm_axis whole_axis[TRM_AXES_MAX], axis[TRM_AXES_MAX];
    coordinates along[TRM_AXES_MAX];
} pieces;

static const char *describe(array_file *file, array *one)
{
    assert(!one->unreadable);
    if (one->rules)
        return NULL;
    const char *wrong = file->reader->describe(file, one);
    return wrong ? wrong : conventions_apply(file, one);
}

static const char *choose_arrays(pieces *self, array_file *file, const trm_choice *choice)
{
    self->arrays = array_file_alloc(file, choice->count * sizeof *self->arrays);
    self->schema = array_file_alloc(file, 2 * choice->count * sizeof *self->schema);
    if (!self->arrays || !self->schema)
        return NO_MEMORY;
    self->column = self->schema + choice->count;
    self->whole = array_box(file->arrays[choice->variable[0]]);
    for (size_t i = 0; i < choice->count; i++) {
        array *one = file->arrays[choice->variable[i]];
        const char *wrong = describe(file, one);
        if (wrong)
            return wrong;
        self->arrays[self->count++].from = one;
        self->column[i] = self->schema[i] =
            (trm_column){.name = one->name,
                         .type = cell_column_type(&one->type, one->rules),
                         .scale = one->type.scale,
                         .units = one->units,
                         .attributes = one->texts,
                         .numeric = one->numeric,
                         .is_float32 = cell_is_float32(&one->type),
                         .is_broadcast = !array_has_same_axes(one, self->arrays->from)};
        self->row_bytes += cell_memory_bytes(&one->type);
    }
    return NULL;
}

static const char *choose_axis(pieces *self, array_file *file, size_t a, uint64_t *spare_bytes)
{
    trm_axis *axis = &self->whole_axis[a];
    *axis = self->arrays->from->axis[a];
    axis->count = axis->size;
    array *from = coordinates_find(file, self->arrays->from, axis);
    if (!from)
        return NULL;
    const char *wrong = describe(file, from);
    if (wrong)
        return wrong;
    axis->units = from->units;
    axis->attributes = from->texts;
    if (cell_is_text(&from->type))
        return labels_read(file, from, axis, spare_bytes);
    self->along[a].from = from;
    self->along[a].is_whole = self->uncut >> a & 1;
    axis->has_coordinates = true;
    axis->is_float32 = cell_is_float32(&from->type);
    return NULL;
}

static void clip(const pieces *self, uint64_t *shape)
{
    for (size_t a = 0; a < self->whole.axes; a++)
        shape[a] = least(shape[a], most(1, self->whole.count[a]));
}

/* Stretches the shape over the whole axes, and sizes the batches. */
static void hold_records(pieces *self, const array_file *file)
{
    size_t axes = self->whole.axes, fastest = file->column_major || !axes ? 0 : axes - 1;
    self->record_cells = 1;
    self->batch_records = TRM_BATCH_ROWS_MAX;
    if (!self->uncut)
        return;
    for (size_t a = 0; a < axes; a++) {
        if (!(self->uncut >> a & 1))
            continue;
        self->shape[a] = most(1, self->whole.count[a]);
        self->record_cells = capped_product(self->record_cells, self->shape[a]);
    }
    self->batch_records = least(TRM_BATCH_ROWS_MAX, most(1, BATCH_CELLS / self->record_cells));
    uint64_t records = self->uncut >> fastest & 1 ? PIECE_RECORDS : STRIDED_RECORDS;
    uint64_t cells = least(capped_product(records, self->record_cells), MIXED_BYTES / self->row_bytes);
    shape_grow(self->shape, self->whole.count, axes, cells, file->column_major);
}

static uint64_t batch_cells_max(const pieces *self)
{
    return least(shape_cells(self->shape, self->whole.axes), self->batch_records * self->record_cells);
}

/* Pieces follow the largest chunks. Another array's chunk is read once for each piece that it meets. */
static void choose_shape(pieces *self, const array_file *file)
{
    size_t axes = self->whole.axes;
    uint64_t widest[TRM_AXES_MAX] = {0};
    for (size_t i = 0; i < self->count; i++) {
        if (self->schema[i].is_broadcast)
            continue;
        const uint64_t *chunk = self->arrays[i].from->chunk;
        if (shape_cells(chunk, axes) > shape_cells(self->shape, axes))
            memcpy(self->shape, chunk, axes * sizeof *chunk);
        for (size_t a = 0; a < axes; a++)
            widest[a] = most(widest[a], chunk[a]);
    }
    clip(self, self->shape);
    clip(self, widest);
    hold_records(self, file);
    shape_grow(self->shape, widest, axes, MIXED_BYTES / self->row_bytes, false);
    shape_grow(self->shape, self->whole.count, axes, least(PIECE_CELLS, PIECE_BYTES / self->row_bytes),
               file->column_major);
    clip(self, self->shape);
}

static const char *choose_broadcasts(pieces *self, array_file *file)
{
    for (size_t i = 0; i < self->count; i++) {
        chosen *one = &self->arrays[i];
        if (!self->schema[i].is_broadcast)
            continue;
        one->spread = array_file_alloc(file, sizeof *one->spread);
        if (!one->spread)
            return NO_MEMORY;
        broadcast_init(one->spread, one->from, self->arrays->from, self->shape);
    }
    return NULL;
}

static const char *check_memory(const pieces *self, const array_file *file, const trm_choice *choice,
                                uint64_t memory_bytes)
{
    if (self->record_cells > RECORD_CELLS_MAX)
        return complain("a row of '%s' has more than 2^31 cells: name fewer axes in .whole",
                        self->arrays->from->name);
    uint64_t cells = shape_cells(self->shape, self->whole.axes), scratch = 0;
    uint64_t bytes = capped_product(cells, self->row_bytes);
    if (self->uncut && file->column_major) /* the piece as it is stored */
        scratch = bytes;
    bytes =
        least(bytes, INT64_MAX) + self->count * batch_cells_max(self) * (sizeof(trm_string) + sizeof(bool));
    for (size_t i = 0; i < self->count; i++) {
        scratch = most(scratch, self->arrays[i].from->scratch_bytes);
        if (self->arrays[i].spread)
            bytes += broadcast_bytes(self->arrays[i].spread);
    }
    for (size_t a = 0; a < self->whole.axes; a++) {
        if (!self->along[a].from)
            continue;
        bytes += coordinates_bytes(&self->along[a]);
        scratch = most(scratch, self->along[a].from->scratch_bytes);
    }
    if (bytes + scratch <= memory_bytes)
        return NULL;
    if (choice->needed_bytes)
        *choice->needed_bytes = bytes + scratch + choice->memory_bytes - memory_bytes;
    return complain("the chunks and coordinates of '%s' need %" PRIu64 " MiB, but an executor has %" PRIu64
                    " MiB for reading: raise --memory, read fewer variables, or write smaller chunks",
                    self->arrays->from->name, ((bytes + scratch) >> 20) + 1, memory_bytes >> 20);
}

const char *pieces_choose(void *context, const trm_choice *choice, trm_batch *schema, uint64_t *count)
{
    array_file *file = context;
    assert(choice->count && !file->pieces);
    pieces *self = file->pieces = array_file_alloc(file, sizeof *self);
    if (!self)
        return NO_MEMORY;
    file->ignores_ranges = choice->ignores_ranges;
    self->uncut = choice->whole;
    uint64_t spare_bytes = choice->memory_bytes;
    const char *wrong = choose_arrays(self, file, choice);
    for (size_t a = 0; a < self->whole.axes && !wrong; a++)
        wrong = choose_axis(self, file, a, &spare_bytes);
    if (wrong)
        return wrong;
    choose_shape(self, file);
    wrong = choose_broadcasts(self, file);
    if (!wrong)
        wrong = check_memory(self, file, choice, spare_bytes);
    for (size_t a = 0; a < self->whole.axes && !wrong; a++)
        if (self->along[a].from && self->whole.count[a] <= TRM_COORDINATES_MAX)
            wrong = coordinates_read(&self->along[a], file, &self->whole_axis[a]);
    if (wrong)
        return wrong;
    memcpy(self->axis, self->whole_axis, sizeof self->axis);
    schema->column = self->schema;
    schema->count = self->count;
    schema->axis = self->whole_axis;
    schema->axes = self->whole.axes;
    *count = box_tiles(&self->whole, self->shape);
    return NULL;
}

static void free_strings(pieces *self)
{
    for (size_t i = 0; i < self->count; i++)
        cells_release(&self->arrays[i].from->type, self->arrays[i].cells, self->cells);
}

/* This waits for the first piece, because a file may be open for its schema alone. */
static bool make_room(const pieces *self, array_file *file, chosen *one)
{
    uint64_t cells = shape_cells(self->shape, self->whole.axes), rows = batch_cells_max(self);
    if (!one->spread)
        one->cells = array_file_alloc(file, cells * one->from->type.bytes);
    one->room.value = array_file_alloc(file, rows * sizeof(trm_string));
    one->room.missing = array_file_alloc(file, rows * sizeof(bool));
    return (one->cells || one->spread) && one->room.value && one->room.missing;
}

static const char *load(pieces *self, array_file *file, uint64_t piece)
{
    free_strings(self);
    box_tile(&self->whole, &self->piece, self->shape, piece);
    self->cells = box_cells(&self->piece);
    self->records_done = 0;
    for (chosen *one = self->arrays; one < self->arrays + self->count; one++) {
        if (!one->room.value && !make_room(self, file, one))
            return NO_MEMORY;
        const char *wrong = one->spread ? broadcast_load(one->spread, file, &self->piece)
                                        : file->reader->read(file, one->from, &self->piece, one->cells);
        if (wrong)
            return wrong;
    }
    return NULL;
}

static void take_next_box(pieces *self, box *out)
{
    box records = box_records(&self->piece, self->uncut);
    uint64_t count = self->batch_records;
    if (self->uncut) {
        box all = box_records(&self->whole, self->uncut);
        count = least(count, box_run(&all, &records));
    }
    box_slice(&records, out, self->records_done, count);
    self->records_done += box_cells(out);
    for (size_t a = 0; a < out->axes; a++)
        if (self->uncut >> a & 1)
            out->count[a] = self->whole.count[a];
}

/* Sets the column's values, a run of the piece's cells at a time. */
static const char *convert(const pieces *self, const chosen *one, const box *part, trm_column *out)
{
    const cell_type *type = &one->from->type;
    size_t value_bytes = cell_is_text(type) ? sizeof(trm_string) : sizeof(cell_number);
    uint64_t cells = box_cells(part), run = least(box_run(&self->piece, part), TRM_BATCH_ROWS_MAX);
    bool has_missing = false;
    box slice;
    out->out_of_range = 0;
    for (uint64_t done = 0; done < cells; done += box_cells(&slice)) {
        cell_values room = {(char *)one->room.value + done * value_bytes, one->room.missing + done};
        const char *wrong = NULL;
        box_slice(part, &slice, done, run);
        if (one->spread)
            broadcast_spread(one->spread, &slice, &room, out);
        else
            wrong = cells_convert(type, one->from->rules,
                                  one->cells + box_position(&self->piece, &slice, 0) * type->bytes,
                                  box_cells(&slice), &room, out);
        if (wrong)
            return complain("'%s' has %s: " COPY_AGAIN, one->from->name, wrong);
        has_missing |= out->missing != NULL; /* a type that can have any sets all of `room` */
    }
    out->i64 = one->room.value;
    out->missing = has_missing ? one->room.missing : NULL;
    return NULL;
}

const char *pieces_read(void *context, uint64_t piece, bool begin, trm_batch *batch)
{
    array_file *file = context;
    pieces *self = file->pieces;
    const char *wrong = begin ? load(self, file, piece) : NULL;
    batch->rows = 0;
    if (wrong || self->records_done * self->record_cells == self->cells)
        return wrong;
    box part;
    take_next_box(self, &part);
    for (size_t i = 0; i < self->count && !wrong; i++)
        wrong = convert(self, &self->arrays[i], &part, &self->column[i]);
    for (size_t a = 0; a < part.axes && !wrong; a++) {
        self->axis[a].first = part.first[a];
        self->axis[a].count = part.count[a];
        if (self->along[a].from)
            wrong = coordinates_read(&self->along[a], file, &self->axis[a]);
    }
    batch->rows = box_cells(&part);
    batch->column = self->column;
    batch->count = self->count;
    batch->axis = self->axis;
    batch->axes = part.axes;
    batch->first = box_position(&self->whole, &part, 0);
    return wrong;
}

const char *pieces_bounds(void *context, uint64_t piece, size_t column, trm_batch *bounds)
{
    pieces *self = ((array_file *)context)->pieces;
    box part;
    (void)column;
    box_tile(&self->whole, &part, self->shape, piece);
    for (size_t a = 0; a < part.axes; a++) {
        self->axis[a].first = part.first[a];
        self->axis[a].count = part.count[a];
    }
    bounds->axis = self->axis;
    bounds->axes = part.axes;
    return NULL;
}

void pieces_close(void *context)
{
    array_file *file = context;
    if (file->pieces)
        free_strings(file->pieces);
    for (size_t i = 0; file->pieces && i < file->pieces->count; i++)
        if (file->pieces->arrays[i].spread)
            broadcast_close(file->pieces->arrays[i].spread);
    array_file_destroy(file);
}
