/* See batch_checksum.h. */
#include "workers/task/rounds/batch_checksum.h"

#include "runtime/base/crc32c.h"
#include "workers/sort/key.h"

static uint64_t of_bytes(const void *bytes, size_t len)
{
    return bytes ? trm_crc32c(0, bytes, len) : 0;
}

/* Most cells are so short that a call would cost more than their hash. */
static uint64_t of_strings(const trm_string *text, size_t count)
{
    uint64_t sum = of_bytes(text, count * sizeof *text);
    for (size_t i = 0; text && i < count; i++)
        sum += text[i].len ? trm_key_hash_seeded(text[i].data, text[i].len, TRM_KEY_HASH_SEED + i) : 0;
    return sum;
}

static uint64_t of_column(const trm_column *column, size_t rows)
{
    uint64_t sum = of_bytes(column->missing, rows * sizeof *column->missing);
    sum += of_bytes(column->code, rows * sizeof *column->code);
    if (column->type == TRM_COLUMN_TEXT)
        return sum + of_strings(column->text, rows);
    return sum + of_bytes(column->i64, rows * sizeof *column->i64);
}

uint64_t trm_checksum_of_view(trm_view_kind kind, const void *view, size_t rows)
{
    if (kind == TRM_VIEW_TEXT)
        return of_strings(view, rows);
    if (kind == TRM_VIEW_NUMBERS && view)
        return of_column(view, rows);
    return of_bytes(view, rows * sizeof(double));
}

uint64_t trm_checksum_of_matrix(const trm_matrix *matrix)
{
    return of_bytes(matrix->at, matrix->rows * matrix->columns * sizeof *matrix->at);
}

uint64_t trm_checksum_of_batch(const trm_batches *batches)
{
    const trm_batch *batch = &batches->batch;
    uint64_t sum = 0;
    for (size_t i = 0; i < batch->count; i++) {
        if (!batches->own[i].drops_text || batches->is_typed)
            sum += of_column(&batch->column[i], batch->rows);
        for (trm_view_kind kind = 0; kind < TRM_VIEWS; kind++)
            sum += trm_checksum_of_view(kind, batches->own[i].given.view[kind], batch->rows);
    }
    for (size_t a = 0; a < batch->axes; a++)
        sum += of_bytes(batch->axis[a].at, batch->axis[a].count * sizeof(double));
    if (batches->matrix_numbers.serial == batches->serial)
        sum += trm_checksum_of_matrix(&batches->matrix);
    return sum;
}
