/* See beside_tiles.h. */
#include "workers/input/sets/beside_tiles.h"

#include "jobs/plan/input_file.h"

#include <stdlib.h>

#define TILES_MAX 4096u
#define CELL_BYTES (sizeof(uint64_t) + sizeof(bool))
#define READINGS_MAX 4u /* of a whole file by one task, */
#define WASTE_MAX 100u  /* if it reads so many cells for each that it takes */

void trm_tiles_begin_task(trm_tiles *self)
{
    self->task++;
    self->cells_taken = self->cells_read = 0;
}

void trm_tiles_close(trm_tiles *self)
{
    TRM_FOR_EACH (tile, &self->all)
        free(tile->value);
    TRM_VEC_CLOSE(&self->all);
}

static bool holds(const trm_tile *tile, const uint64_t *cell, size_t axes)
{
    for (size_t a = 0; a < axes; a++)
        if (cell[a] - tile->first[a] >= tile->count[a])
            return false;
    return true;
}

static trm_status refuse_pieces(const trm_format_file *file, trm_err *err)
{
    return trm_err_set(
        err, TRM_ETEXT,
        "--beside cannot read '%s': let its module cut pieces of one shape, in row-major order",
        file->file->path);
}

/* Sets the tile's box and cells_left. The first piece shows the shape of all. */
static trm_status locate(trm_tile *tile, uint64_t *piece, trm_format_file *file, const uint64_t *index,
                         trm_err *err)
{
    trm_batch box;
    trm_status status = trm_format_file_bounds(file, &box, 0, 0, err);
    if (status != TRM_OK)
        return status;
    if (box.axes != file->schema.axes)
        return refuse_pieces(file, err);
    uint64_t cells = 1, pieces = 1;
    for (size_t a = box.axes; a-- > 0;) {
        uint64_t side = box.axis[a].count, size = file->schema.axis[a].size;
        if (!side)
            return refuse_pieces(file, err);
        *piece += index[a] / side * pieces;
        pieces *= (size + side - 1) / side;
        tile->first[a] = index[a] - index[a] % side;
        tile->count[a] = size - tile->first[a] < side ? size - tile->first[a] : side;
        tile->stride[a] = cells;
        cells *= tile->count[a];
    }
    tile->cells_left = (int64_t)cells;
    return pieces == file->pieces ? TRM_OK : refuse_pieces(file, err);
}

/* Returns a tile that should go before `bytes` are added, or NULL. */
static trm_tile *choose_victim(const trm_tiles *self, uint64_t bytes)
{
    trm_tile *all = self->all.at, *oldest = NULL;
    size_t count = self->all.count;
    for (size_t i = 0; i < count; i++) {
        if (all[i].cells_left <= 0)
            return &all[i];
        if (!oldest || all[i].used < oldest->used)
            oldest = &all[i];
    }
    return count == TILES_MAX || self->bytes + bytes > self->bytes_max ? oldest : NULL;
}

/* A victim's memory is used again, because fresh pages cost as much as the reading. */
static bool allocate(trm_tiles *self, trm_tile *tile)
{
    uint64_t cells = (uint64_t)tile->cells_left;
    tile->cells_max = cells;
    for (trm_tile *victim; !tile->value && (victim = choose_victim(self, cells * CELL_BYTES));) {
        self->bytes -= victim->cells_max * CELL_BYTES;
        if (victim->cells_max >= cells) {
            tile->value = victim->value;
            tile->cells_max = victim->cells_max;
        } else {
            free(victim->value);
        }
        *victim = self->all.at[--self->all.count];
    }
    if (!tile->value)
        tile->value = malloc(cells * CELL_BYTES);
    if (tile->value)
        tile->missing = memset(tile->value + cells, false, cells);
    return tile->value;
}

/* Returns false if the box lies elsewhere. */
static bool copy_box(trm_tile *tile, const trm_batch *box)
{
    size_t outer = box->axes, run = 1;
    for (size_t a = 0; a < box->axes; a++)
        if (box->axis[a].first < tile->first[a] ||
            box->axis[a].first + box->axis[a].count > tile->first[a] + tile->count[a])
            return false;
    while (outer && run == tile->stride[outer - 1])
        run *= box->axis[--outer].count;
    for (size_t row = 0; row < box->rows; row += run) {
        uint64_t at = 0, rest = row;
        for (size_t a = box->axes; a-- > 0; rest /= box->axis[a].count)
            at += (box->axis[a].first - tile->first[a] + rest % box->axis[a].count) * tile->stride[a];
        memcpy(tile->value + at, box->column->u64 + row, run * sizeof *tile->value);
        if (box->column->missing)
            memcpy(tile->missing + at, box->column->missing + row, run);
    }
    return true;
}

static trm_status read_piece(trm_tile *tile, trm_format_file *file, uint64_t piece, trm_err *err)
{
    trm_batch box;
    file->losses = (trm_range_losses){0};
    for (uint64_t done = 0; done < (uint64_t)tile->cells_left; done += box.rows) {
        trm_status status = trm_format_file_read(file, &box, piece, !done, err);
        if (status != TRM_OK)
            return status;
        if (!box.rows || box.column->type != file->schema.column->type || !copy_box(tile, &box))
            return refuse_pieces(file, err);
    }
    tile->losses = file->losses;
    return trm_input_file_check_path(file->file, err);
}

static trm_status check_cost(trm_tiles *self, const trm_series *series, const trm_tile *tile, trm_err *err)
{
    trm_series_file *about = &series->file[tile->file];
    if (about->task != self->task)
        about->loads = 0;
    about->task = self->task;
    about->loads++;
    self->cells_read += (uint64_t)tile->cells_left;
    bool is_wasteful =
        about->loads > READINGS_MAX * series->open.pieces && self->cells_read / WASTE_MAX > self->cells_taken;
    if (!is_wasteful && (uint64_t)tile->cells_left <= series->open.context->memory_bytes / CELL_BYTES)
        return TRM_OK;
    return trm_err_set(err, TRM_ETEXT,
                       "the chunks of '%s' that the job needs at once do not fit the memory: raise --memory, "
                       "or write small chunks of the same shape as the inputs'",
                       series->open.file->path);
}

static trm_status fill(trm_tiles *self, trm_tile *tile, trm_series *series, const uint64_t *index,
                       trm_err *err)
{
    uint64_t piece = 0;
    trm_status status = locate(tile, &piece, &series->open, index, err);
    if (status == TRM_OK)
        status = check_cost(self, series, tile, err);
    if (status != TRM_OK)
        return status;
    if (!allocate(self, tile))
        return trm_err_set(err, TRM_ENOMEM, "no memory to read '%s'", series->open.file->path);
    status = read_piece(tile, &series->open, piece, err);
    if (status != TRM_OK)
        return status;
    if (series->time != TRM_NO_AXIS)
        tile->first[series->time] += (uint64_t)tile->file << TRM_INDEX_BITS;
    if (!TRM_PUSH(&self->all, *tile))
        return trm_err_set(err, TRM_ENOMEM, "no memory to read '%s'", series->open.file->path);
    tile->value = NULL;
    self->last = self->all.count - 1;
    self->bytes += tile->cells_max * CELL_BYTES;
    return TRM_OK;
}

static trm_status load(trm_tiles *self, trm_series *series, const uint64_t *cell, trm_task *user,
                       trm_err *err)
{
    trm_tile tile = {0};
    uint64_t index[TRM_AXES_MAX] = {0};
    memcpy(index, cell, series->first.schema.axes * sizeof *cell);
    if (series->time != TRM_NO_AXIS) {
        tile.file = (uint32_t)(cell[series->time] >> TRM_INDEX_BITS);
        index[series->time] %= 1ull << TRM_INDEX_BITS;
    }
    trm_status status = trm_series_turn_to(series, tile.file, user, err);
    if (status == TRM_OK)
        status = fill(self, &tile, series, index, err);
    if (status != TRM_OK)
        trm_format_file_close(&series->open);
    free(tile.value);
    return status;
}

/* Tiles are mostly needed in the order in which they were read. */
static bool find(trm_tiles *self, const uint64_t *cell, size_t axes)
{
    size_t count = self->all.count;
    for (size_t tried = 0; tried < count; tried++, self->last++) {
        if (self->last >= count)
            self->last = 0;
        if (holds(&self->all.at[self->last], cell, axes))
            return true;
    }
    return false;
}

trm_status trm_tiles_get(trm_tiles *self, trm_tile **out, trm_series *series, const uint64_t *cell,
                         trm_task *user, trm_err *err)
{
    if (!find(self, cell, series->first.schema.axes)) {
        trm_status status = load(self, series, cell, user, err);
        if (status != TRM_OK)
            return status;
    }
    trm_tile *tile = *out = &self->all.at[self->last];
    tile->used = ++self->uses;
    if (tile->task != self->task)
        trm_range_losses_warn(&tile->losses, user, &series->first.schema,
                              series->first.file[tile->file].path);
    tile->task = self->task;
    return TRM_OK;
}
