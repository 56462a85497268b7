/* See data_matrix.h. The host's copy has the numbers, followed by u64 rows and u64 columns. */
#include "workers/task/side/data_matrix.h"

#include "workers/task/shared/matrix_memory.h"

#include <stdlib.h>
#include <string.h>

#define END_BYTES 16u
#define ORDERING_SHARE 16u /* of an executor's memory; a larger matrix is written row by row */

typedef struct conversion {
    const trm_executor_env *env;
    uint32_t stage;
    const char *name;
    trm_writer unwritten;
    uint64_t written_bytes, bytes_max, rows, columns;
    bool is_dense;   /* then the first pass only counts, and a second one puts each row in its place */
    uint8_t *placed; /* a bit per row */
} conversion;

static trm_status flush(conversion *self, trm_file *file, trm_err *err)
{
    trm_writer *from = &self->unwritten;
    if (!trm_writer_ok(from))
        return trm_err_set(err, TRM_ENOMEM, "no memory for the matrix of the data set '%s'", self->name);
    trm_status status = file->fs->ops->write_at(file, self->written_bytes, from->data, from->len, err);
    self->written_bytes += from->len;
    trm_writer_reset(from);
    return status;
}

static trm_status put_row(conversion *self, trm_file *file, const trm_record *pair, trm_err *err)
{
    size_t columns = pair->len / sizeof(double);
    if (self->rows && columns != self->columns)
        return trm_err_set(err, TRM_EREFUSED,
                           "trm_side_matrix: the data set '%s' has values of %llu and of %zu numbers: make "
                           "them equally long, or use trm_side",
                           self->name, (unsigned long long)self->columns, columns);
    self->rows++;
    self->columns = columns;
    if (!self->is_dense && self->rows * pair->len <= self->bytes_max) /* else only count, for the message */
        trm_put_bytes(&self->unwritten, pair->value, pair->len);
    return self->unwritten.len < TRM_SIDE_PIECE_BYTES ? TRM_OK : flush(self, file, err);
}

static trm_status visit_pairs(conversion *self, trm_file *file,
                              trm_status (*visit)(conversion *, trm_file *, const trm_record *, trm_err *),
                              trm_err *err)
{
    trm_side_cursor cursor;
    trm_record pair;
    trm_status status = TRM_OK;
    trm_side_cursor_init(&cursor, self->env, self->stage);
    while (status == TRM_OK && (status = trm_side_cursor_next(&cursor, &pair, err)) == TRM_OK)
        status = visit(self, file, &pair, err);
    trm_side_cursor_close(&cursor);
    return status == TRM_EOF ? TRM_OK : status;
}

static trm_status place_row(conversion *self, trm_file *file, const trm_record *pair, trm_err *err)
{
    uint64_t row = trm_load_u64(pair->key);
    if (row >= self->rows) /* then some row stays empty */
        return TRM_OK;
    if (self->placed[row / 8] >> row % 8 & 1)
        return trm_err_set(err, TRM_EREFUSED,
                           "trm_side_matrix: the dense data set '%s' has the key %llu twice: emit each key "
                           "once, or fold its values",
                           self->name, (unsigned long long)row);
    self->placed[row / 8] |= (uint8_t)(1u << row % 8);
    if (!self->unwritten.len)
        return file->fs->ops->write_at(file, row * pair->len, pair->value, pair->len, err);
    memcpy(self->unwritten.data + row * pair->len, pair->value, pair->len);
    return TRM_OK;
}

static trm_status place_rows(conversion *self, trm_file *file, uint64_t bytes, trm_err *err)
{
    self->placed = calloc(self->rows / 8 + 1, 1);
    if (!self->placed)
        return trm_err_set(err, TRM_ENOMEM, "no memory for the matrix of the data set '%s'", self->name);
    if (bytes <= self->env->memory_bytes / ORDERING_SHARE)
        trm_writer_extend(&self->unwritten, bytes);
    else
        self->written_bytes = bytes;
    trm_status status = visit_pairs(self, file, place_row, err);
    for (unsigned long long row = 0; row < self->rows && status == TRM_OK; row++)
        if (!(self->placed[row / 8] >> row % 8 & 1))
            status = trm_err_set(err, TRM_EREFUSED,
                                 "trm_side_matrix: the dense data set '%s' lacks the key %llu: emit every "
                                 "key from 0 up, or use trm_side",
                                 self->name, row);
    free(self->placed);
    return status;
}

static trm_status finish(conversion *self, trm_file *file, trm_err *err)
{
    unsigned long long bytes = self->rows * self->columns * sizeof(double);
    if (bytes > self->bytes_max)
        return trm_err_set(
            err, TRM_EREFUSED,
            "trm_side_matrix: the data set '%s' needs --memory %lluM: give that, or use trm_side", self->name,
            (unsigned long long)trm_matrix_memory_mib(bytes));
    trm_status status = self->is_dense ? place_rows(self, file, bytes, err) : TRM_OK;
    if (status != TRM_OK)
        return status;
    trm_put_u64(&self->unwritten, self->rows);
    trm_put_u64(&self->unwritten, self->columns);
    return flush(self, file, err);
}

static trm_status convert(trm_file *file, void *context, trm_err *err)
{
    conversion self = *(const conversion *)context;
    self.bytes_max = trm_matrix_bytes_max(self.env->spec);
    trm_status status = visit_pairs(&self, file, put_row, err);
    if (status == TRM_OK)
        status = finish(&self, file, err);
    trm_writer_close(&self.unwritten);
    return status;
}

static bool describe(trm_matrix *out, const trm_host_file *file)
{
    if (file->len < END_BYTES)
        return false;
    size_t bytes = file->len - END_BYTES;
    *out = (trm_matrix){.at = (const double *)(const void *)file->bytes,
                        .rows = trm_load_u64(file->bytes + bytes),
                        .columns = trm_load_u64(file->bytes + bytes + 8)};
    return out->rows * out->columns * sizeof(double) == bytes;
}

static trm_status map_matrix(trm_executor_env *env, trm_matrix *out, uint32_t stage, trm_err *err)
{
    const trm_data_set *of = &env->data->at[env->stages->at[stage].source];
    const trm_host_file *file;
    conversion first = {
        .env = env, .stage = stage, .name = of->name, .columns = of->value.numbers, .is_dense = of->is_dense};
    if (!trm_row_is_doubles(&of->value))
        return trm_err_set(err, TRM_EREFUSED,
                           "trm_side_matrix: the values of the data set '%s' are not all doubles: declare "
                           "them as \"*f\", or use trm_side",
                           of->name);
    trm_status status = trm_side_copy_map(env, &file, stage, TRM_SIDE_MATRIX, convert, &first, err);
    if (status == TRM_OK && !describe(out, file))
        return trm_err_set(err, TRM_EIO,
                           "the copy of the data set '%s' in scratch is damaged: check that disk", of->name);
    return status;
}

const trm_matrix *trm_attempt_data_side_matrix(trm_attempt *self, const char *name)
{
    uint32_t stage;
    if (!trm_attempt_find_side(self, &stage, name))
        return NULL;
    trm_matrix *matrix = &self->env->sides.matrix[self->env->stages->at[stage].source];
    trm_status status = map_matrix(self->env, matrix, stage, &self->err);
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
    return matrix;
}
