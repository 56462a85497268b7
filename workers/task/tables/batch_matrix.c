/* A batch of a file as a matrix. One array whose last axes are the whole ones already is that. */
#include "workers/task/tables/file_matrix.h"

#include "workers/task/rounds/batch_checksum.h"
#include "workers/task/rounds/kept_batches.h"

#define TILE 8u /* columns that are copied together: a cache line of each row */

static void *room_in(trm_attempt *self, trm_writer *memory, size_t bytes)
{
    trm_writer_reset(memory);
    void *room = trm_writer_extend(memory, bytes + 1);
    if (!room)
        trm_attempt_lack_memory(self);
    return room;
}

/* Returns the whole axes that a column of the batch has. */
static uint64_t axes_of(const trm_attempt *self, const trm_batches *batches, size_t column)
{
    if (!batches->whole)
        return 0;
    return batches->whole & self->reader.typed->own->axes_of[batches->own[column].like.column];
}

static bool is_matrix(const trm_batches *batches)
{
    const trm_batch *batch = &batches->batch;
    size_t columns = batches->matrix.columns;
    if (batch->count != 1 || batches->matrix.rows * columns != batch->rows)
        return false;
    return trm_box_cell_along(batch, batches->whole, columns - 1) == columns - 1;
}

static void copy_tile(double *restrict out, const trm_batches *batches, const double *const *from,
                      size_t count)
{
    const size_t *cell = (const void *)batches->record_cells.data;
    for (size_t row = 0; row < batches->matrix.rows; row++, out += batches->matrix.columns)
        for (size_t i = 0; i < count; i++)
            out[i] = from[i][cell[row]];
}

static const double *arrange(trm_attempt *self, trm_batches *batches)
{
    const trm_batch *batch = &batches->batch;
    size_t rows = batches->matrix.rows, columns = batches->matrix.columns, done = 0, held = 0;
    double *out = room_in(self, &batches->matrix_numbers.memory, rows * columns * sizeof *out);
    size_t *cell = room_in(self, &batches->record_cells, rows * sizeof *cell);
    const double *tile[TILE];
    for (size_t row = 0; row < rows; row++)
        cell[row] = trm_box_cell_along(batch, ~batches->whole, row);
    for (size_t i = 0; i < batch->count; i++) {
        const double *numbers = trm_attempt_column_f64(self, &batch->column[i]);
        uint64_t axes = axes_of(self, batches, i);
        for (size_t k = 0, count = trm_box_cells(batch, axes); k < count; k++) {
            tile[held++] = numbers + trm_box_cell_along(batch, axes, k);
            if (held < TILE && done + held < columns)
                continue;
            copy_tile(out + done, batches, tile, held);
            done += held;
            held = 0;
        }
    }
    return out;
}

trm_batches *trm_attempt_batches_of_rows(trm_attempt *self, const char *function)
{
    trm_batches *batches = trm_attempt_viewed_batches(self);
    if (self->reader.typed && self->reader.typed->names.lead && !self->job->in[self->task.source].whole)
        trm_refuse_input(
            &self->task,
            "input '%s' holds arrays, so %s must know their rows: give the source .whole = \"*\"",
            batches->batch.path, function);
    return batches;
}

const trm_matrix *trm_attempt_file_batch_matrix(trm_attempt *self)
{
    if (self->kept_batch && self->kept_batch->matrix.rows)
        return &self->kept_batch->matrix;
    trm_batches *batches = trm_attempt_batches_of_rows(self, "trm_batch_matrix");
    const trm_batch *batch = &batches->batch;
    trm_matrix *matrix = &batches->matrix;
    if (batches->matrix_numbers.serial == batches->serial)
        return matrix;
    *matrix = (trm_matrix){.rows = batch->rows / trm_box_cells(batch, batches->whole)};
    for (size_t i = 0; i < batch->count; i++)
        matrix->columns += trm_box_cells(batch, axes_of(self, batches, i));
    matrix->at = is_matrix(batches) ? trm_attempt_column_f64(self, batch->column) : arrange(self, batches);
    batches->matrix_numbers.serial = batches->serial;
    if (batches->has_checksum)
        batches->checksum += trm_checksum_of_matrix(matrix);
    return matrix;
}
