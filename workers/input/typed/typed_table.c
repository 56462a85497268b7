/* See typed_table.h. */
#include "workers/input/typed/typed_table.h"

#include "jobs/plan/input_file.h"

#include <assert.h>
#include <stdlib.h>

__extension__ typedef unsigned __int128 wide;

uint64_t trm_pieces_before(uint64_t offset, uint64_t file_bytes, uint64_t pieces)
{
    assert(offset <= file_bytes && file_bytes);
    return (uint64_t)(((wide)2 * offset * pieces + file_bytes - 1) / ((wide)2 * file_bytes));
}

/* Returns false if out of memory. */
static bool want_all(trm_typed_table *self)
{
    const trm_splitter *names = &self->names.all;
    self->wanted.column = calloc(names->count, sizeof *self->wanted.column);
    if (!self->wanted.column || !trm_splitter_pad(&self->text.fields, names->count))
        return false;
    for (uint32_t i = 0; i < names->count; i++) {
        self->wanted.column[self->wanted.count++] = i;
        self->text.fields.field[i].missing = false;
    }
    return trm_dialect_join((trm_dialect){self->text.separator, true}, names->field, names->count,
                            &self->header);
}

trm_status trm_typed_table_create(trm_typed_table **out, const trm_format_context *context, uint32_t source,
                                  const trm_naming *naming, char separator, trm_err *err)
{
    const trm_plan *plan = context->plan;
    uint32_t first = trm_plan_first_file(plan, source), end = plan->source[source].files_end;
    while (first + 1 < end && !plan->files[first].typed)
        first++;
    trm_typed_table *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory to read input '%s'", plan->files[first].path);
    self->has_others = first + 1 < end;
    self->wanted.narrowed = naming->columns;
    trm_status status = trm_typed_file_open(&self->first, context, &plan->files[first], err);
    if (status == TRM_OK)
        status = trm_typed_names_choose(&self->names, &self->first.raw, &self->first.hive, naming, err);
    self->text = (trm_row_text){.separator = separator, .in_array = self->names.lead};
    if (status == TRM_OK && !want_all(self))
        status = trm_err_set(err, TRM_ENOMEM, "no memory to read input '%s'", plan->files[first].path);
    if (status != TRM_OK) {
        trm_typed_table_destroy(self);
        return status;
    }
    *out = self;
    return TRM_OK;
}

void trm_typed_table_destroy(trm_typed_table *self)
{
    if (!self)
        return;
    trm_typed_file_close(&self->other);
    trm_typed_file_close(&self->first);
    trm_splitter_close(&self->names.all);
    trm_writer_close(&self->header);
    trm_row_text_close(&self->text);
    free(self->wanted.column);
    free(self);
}

void trm_typed_table_narrow(trm_typed_table *self, const trm_field *fields, size_t count)
{
    trm_wanted *wanted = &self->wanted;
    if (self->first.wanted)
        return;
    memset(wanted->column, 0, self->names.all.count * sizeof *wanted->column);
    for (size_t i = 0; i < count; i++) {
        assert(fields[i].column < self->names.all.count);
        wanted->column[fields[i].column] = true;
    }
    wanted->count = 0;
    wanted->narrowed = true;
    for (uint32_t i = 0; i < self->names.all.count; i++)
        if (wanted->column[i])
            wanted->column[wanted->count++] = i;
}

static trm_status note_failure(trm_typed_table *self, trm_status status)
{
    self->failed |= status != TRM_OK;
    return status;
}

trm_status trm_typed_table_schema(trm_typed_table *self, const trm_batch **out, trm_err *err)
{
    assert(!self->failed);
    *out = &self->first.schema;
    if (self->first.wanted)
        return TRM_OK;
    return note_failure(self,
                        trm_typed_file_bind(&self->first, &self->first, &self->names, &self->wanted, err));
}

/* Among several files even the first is read as `other`, so that only one has buffers. */
static trm_status turn_to(trm_typed_table *self, const trm_plan_file *file, trm_err *err)
{
    self->own = self->has_others ? &self->other : &self->first;
    if (self->own->raw.file == file)
        return TRM_OK;
    assert(self->has_others);
    trm_typed_file_close(self->own);
    trm_status status = trm_typed_file_open(self->own, self->first.raw.context, file, err);
    if (status != TRM_OK)
        return status;
    return trm_typed_file_bind(self->own, &self->first, &self->names, &self->wanted, err);
}

/* Whether equal values of the two columns have the same text. */
static bool are_written_alike(const trm_column *one, const trm_column *other)
{
    if (one->type <= TRM_COLUMN_I64 && other->type <= TRM_COLUMN_I64)
        return true;
    return one->type == other->type && (one->type != TRM_COLUMN_DECIMAL || one->scale == other->scale);
}

static void warn(const trm_typed_table *self, trm_task *user)
{
    const trm_batch *first = &self->first.schema, *own = &self->own->schema;
    trm_grid_doubts_warn(&self->own->doubts, user, first->path, own->path);
    if (self->names.left_out)
        trm_warning(
            user,
            "input '%s' has arrays of several kinds, and was read as %.200s, without '%.80s': choose with "
            "--columns [other-arrays]",
            first->path, (const char *)self->header.data, self->names.left_out);
    for (size_t i = 0; i < self->wanted.count; i++) {
        uint32_t number = self->wanted.column[i];
        if (!are_written_alike(&first->column[number], &own->column[number]))
            trm_warning(user,
                        "column '%.80s' has another type in input '%s' than in '%s', so equal values may be "
                        "different keys [column-types]",
                        own->column[number].name, own->path, first->path);
    }
}

trm_status trm_typed_table_begin(trm_typed_table *self, const trm_piece *bytes, trm_task *user, trm_err *err)
{
    const trm_batch *schema;
    trm_status status = trm_typed_table_schema(self, &schema, err);
    if (status == TRM_OK)
        status = note_failure(self, turn_to(self, bytes->file, err));
    if (status != TRM_OK)
        return status;
    uint64_t pieces = self->own->raw.pieces;
    self->piece = self->begin = trm_pieces_before(bytes->offset, bytes->file->bytes, pieces);
    self->end = trm_pieces_before(bytes->offset + bytes->bytes, bytes->file->bytes, pieces);
    trm_typed_table_skip(self, 0);
    if (user)
        warn(self, user);
    return TRM_OK;
}

void trm_typed_table_skip(trm_typed_table *self, uint64_t pieces)
{
    self->piece += pieces;
    self->begun = false;
    self->own->batch.rows = 0;
}

trm_status trm_typed_table_next(trm_typed_table *self, trm_err *err)
{
    assert(!self->failed);
    for (; self->piece < self->end; trm_typed_table_skip(self, 1)) {
        trm_status status =
            note_failure(self, trm_typed_file_read(self->own, self->piece, !self->begun, self->cut, err));
        self->begun = true;
        if (status != TRM_OK || self->own->batch.rows)
            return status;
    }
    trm_status status = note_failure(self, trm_input_file_check_path(self->own->raw.file, err));
    return status == TRM_OK ? TRM_EOF : status;
}
