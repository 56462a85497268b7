/* See typed_table.h. */
#include "workers/input/typed/typed_table.h"

#include "jobs/plan/input_file.h"
#include "workers/input/columns/key_doubts.h"
#include "workers/input/filter/hidden_columns.h"
#include "workers/input/filter/idle_mask.h"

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
    size_t count = self->names.count;
    self->wanted.column = calloc(count, sizeof *self->wanted.column);
    self->marks = calloc(count, sizeof *self->marks);
    self->is_used = calloc(count, sizeof *self->is_used);
    if (!self->wanted.column || !self->marks || !self->is_used ||
        !trm_splitter_pad(&self->text.fields, count))
        return false;
    self->text.fields.count = self->wanted.shown = names->count;
    for (uint32_t i = 0; i < count; i++) {
        self->wanted.column[self->wanted.count++] = i;
        self->text.fields.field[i].missing = false;
        self->is_used[i] = i < names->count || trm_derived_of_column(&self->names, i);
    }
    return trm_dialect_join((trm_dialect){self->text.separator, true}, names->field, names->count,
                            &self->header);
}

static trm_status choose_names(trm_typed_table *self, uint32_t source, trm_err *err)
{
    trm_format_file all = self->first.raw;
    const trm_format_context *context = all.context;
    const trm_hive_path *hive = &self->first.hive;
    trm_status status = TRM_OK;
    if (context->spec->absent_is_null && self->has_others && !all.contents.arrays) {
        trm_survey survey;
        status = context->survey(context, &survey, source, NULL, err);
        if (status == TRM_OK && !trm_survey_extend(&survey, &all, &self->all_variables))
            return trm_err_set(err, TRM_ENOMEM, "no memory to read input '%s'", all.file->path);
    }
    if (status == TRM_OK)
        status = trm_typed_names_choose(&self->names, &all, hive, &self->naming, err);
    if (status == TRM_OK)
        status = trm_hidden_columns_add(&self->names, &all, hive, &self->naming, err);
    return status;
}

static trm_status create_at(trm_typed_table **out, const trm_format_context *context, uint32_t first,
                            const trm_naming *naming, char separator, trm_err *err)
{
    const trm_plan *plan = context->plan;
    uint32_t source = trm_plan_source_of_file(plan, first);
    trm_typed_table *self = calloc(1, sizeof *self);
    if (!self)
        return trm_err_set(err, TRM_ENOMEM, "no memory to read input '%s'", plan->files[first].path);
    self->naming = *naming;
    self->has_others = trm_plan_first_file(plan, source) + 1 < plan->source[source].files_end;
    trm_conditions_of(&self->names.where, context->spec, context->metadata, source);
    self->wanted.narrowed = naming->columns;
    trm_status status = trm_typed_file_open(&self->first, context, &plan->files[first], err);
    if (status == TRM_OK && trm_typed_file_is_blank(&self->first))
        status = TRM_EOF;
    if (status == TRM_OK)
        status = choose_names(self, source, err);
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

trm_status trm_typed_table_count(uint64_t *records, const trm_format_context *context, uint32_t file,
                                 const trm_naming *naming, trm_err *err)
{
    trm_typed_table *self = NULL;
    const trm_batch *schema;
    trm_status status = create_at(&self, context, file, naming, ',', err);
    if (status == TRM_ETEXT && context->spec->absent_is_null) {
        *records = 0;
        return TRM_OK;
    }
    if (!self)
        return status;
    trm_typed_table_narrow(self, NULL, 0);
    status = trm_typed_table_schema(self, &schema, err);
    if (status == TRM_OK)
        *records = trm_box_cells(schema, ~self->names.whole);
    trm_typed_table_destroy(self);
    return status;
}

/* For a first file that lacks the job's arrays. Leaves `err` if the whole sample does. */
static trm_status create_at_later(trm_typed_table **out, const trm_format_context *context, uint32_t *first,
                                  const trm_naming *naming, char separator, trm_err *err)
{
    uint32_t files[TRM_SURVEY_FILES_MAX];
    uint32_t count =
        trm_survey_sample(files, context->plan, trm_plan_source_of_file(context->plan, *first), NULL);
    trm_status status = TRM_ETEXT;
    trm_err why = {0};
    for (uint32_t i = 1; i < count && status == TRM_ETEXT; i++) {
        *first = files[i];
        status = create_at(out, context, *first, naming, separator, &why);
        if (status == TRM_EOF)
            status = TRM_ETEXT;
    }
    if (status != TRM_OK && status != TRM_ETEXT)
        *err = why;
    return status;
}

trm_status trm_typed_table_create(trm_typed_table **out, const trm_format_context *context, uint32_t source,
                                  const trm_naming *naming, char separator, trm_err *err)
{
    const trm_plan *plan = context->plan;
    uint32_t first = trm_plan_first_file(plan, source), end = plan->source[source].files_end;
    while (first + 1 < end && !trm_file_has_columns(&plan->files[first]))
        first++;
    trm_status status = create_at(out, context, first, naming, separator, err);
    while (status == TRM_EOF && ++first < end)
        if (plan->files[first].as_table)
            status = create_at(out, context, first, naming, separator, err);
    if (status == TRM_EOF)
        return trm_err_set(err, TRM_ETEXT, "input '%s' has no header: write it again",
                           plan->files[end - 1].path);
    if (status == TRM_ETEXT && context->spec->absent_is_null)
        status = create_at_later(out, context, &first, naming, separator, err);
    if (status != TRM_OK || !(*out)->names.lead || !(*out)->names.where.count || first + 1 == end)
        return status;
    uint64_t records = 0;
    status = trm_typed_table_count(&records, context, first, naming, err);
    if (records)
        return status;
    trm_typed_table_destroy(*out);
    *out = NULL;
    if (status == TRM_OK)
        status = context->find_first(context, &first, source, naming, err);
    return status == TRM_OK ? create_at(out, context, first, naming, separator, err) : status;
}

void trm_typed_table_destroy(trm_typed_table *self)
{
    if (!self)
        return;
    trm_settled_close(&self->settled);
    trm_writer_close(&self->all_variables);
    trm_footprint_close(&self->last);
    trm_typed_file_close(&self->other);
    trm_typed_file_close(&self->first);
    trm_splitter_close(&self->names.all);
    trm_writer_close(&self->header);
    trm_row_text_close(&self->text);
    free(self->marks);
    free(self->is_used);
    free(self->wanted.column);
    free(self);
}

void trm_typed_table_narrow(trm_typed_table *self, const trm_field *fields, size_t count)
{
    trm_wanted *wanted = &self->wanted;
    if (self->first.wanted)
        return;
    trm_hidden_columns_mark(&self->names, self->marks, fields, count);
    memset(self->is_used, false, self->names.count);
    for (size_t i = 0; i < count; i++)
        self->is_used[fields[i].column] = true;
    wanted->count = wanted->shown = 0;
    wanted->narrowed = self->reads_only_fields = true;
    for (uint32_t i = 0; i < self->names.count; i++) {
        if (!self->marks[i])
            continue;
        wanted->column[wanted->count++] = i;
        wanted->shown += i < self->names.all.count;
    }
}

void trm_typed_table_defer(trm_typed_table *self, const trm_field *fields, size_t count)
{
    trm_hidden_columns_mark(&self->names, self->marks, fields, count);
    self->defers = !self->names.lead && memchr(self->marks, false, self->names.count);
}

static trm_status note_failure(trm_typed_table *self, trm_status status)
{
    self->failed |= status != TRM_OK && status != TRM_EREFUSED;
    return status;
}

trm_status trm_typed_table_schema(trm_typed_table *self, const trm_batch **out, trm_err *err)
{
    assert(!self->failed);
    *out = &self->settled.schema;
    if (self->first.wanted)
        return TRM_OK;
    trm_status status = trm_typed_file_bind(&self->first, &self->first, &self->names, &self->wanted, err);
    if (status == TRM_OK)
        status = trm_settled_init(&self->settled, &self->first, &self->names, &self->wanted, err);
    return note_failure(self, status);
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
    if (status != TRM_OK || trm_typed_file_is_absent(self->own, &self->first))
        return status;
    status = trm_typed_file_bind(self->own, &self->first, &self->names, &self->wanted, err);
    return status == TRM_OK ? trm_settled_check(&self->settled, self->own, err) : status;
}

/* A tool that counts or aggregates must see only the cells that match. Others keep the shape of the array. */
static trm_status choose_masking(const trm_typed_table *self, trm_err *err)
{
    trm_file_filter *filter = self->own->filter;
    const trm_format_context *context = self->own->raw.context;
    if (!self->names.lead || !filter || !filter->has_tests)
        return TRM_OK;
    bool is_idle = trm_mask_is_idle(filter, &self->own->schema, self->is_used);
    bool sees_rows = context->takes_tiles && !self->naming.whole;
    filter->drops_cells = sees_rows && (self->reads_only_fields || is_idle);
    if (!is_idle || sees_rows || context->plan->sources_count > 1) /* it may be meant for another source */
        return TRM_OK;
    return trm_idle_mask_refuse(filter, &self->own->schema, err);
}

static void warn(const trm_typed_table *self, trm_task *user)
{
    const trm_batch *first = &self->first.schema, *own = &self->own->schema;
    trm_grid_doubts_warn(&self->own->doubts, user, first->path, own->path);
    if (self->names.left_out)
        trm_warning(user,
                    "input '%s' has arrays with different axes, so it would be read as %.200s, without "
                    "'%.80s': choose the variables, as with "
                    "--columns '%.80s' [other-arrays]",
                    first->path, (const char *)self->header.data, self->names.left_out,
                    self->names.lead->name);
    trm_key_doubts_of_file(&self->settled, self->own, user);
}

trm_status trm_typed_table_begin(trm_typed_table *self, const trm_piece *bytes, trm_task *user, trm_err *err)
{
    const trm_batch *schema;
    trm_status status = trm_typed_table_schema(self, &schema, err);
    bool is_excluded = trm_filter_excludes_path(&self->names, bytes->file->path);
    if (status == TRM_OK && !is_excluded)
        status = note_failure(self, turn_to(self, bytes->file, err));
    if (status != TRM_OK)
        return status;
    self->user = user;
    if (is_excluded || trm_typed_file_is_absent(self->own, &self->first)) {
        self->own = &self->first;
        self->piece = self->begin = self->end = 0;
        trm_typed_table_skip(self, 0);
        return TRM_OK;
    }
    status = note_failure(self, choose_masking(self, err));
    if (status == TRM_OK && self->own->raw.beside)
        status = note_failure(self, trm_beside_begin(self->own->raw.beside, !bytes->offset, err));
    if (status != TRM_OK)
        return status;
    trm_typed_file_defer(self->own, self->defers ? self->marks : NULL);
    uint64_t pieces = self->own->pieces;
    self->piece = self->begin = trm_pieces_before(bytes->offset, bytes->file->bytes, pieces);
    self->end = trm_pieces_before(bytes->offset + bytes->bytes, bytes->file->bytes, pieces);
    if (bytes->file->as_table) {
        self->piece = self->begin = 0;
        self->end = 1;
        self->own->raw.context->text->begin(&self->own->raw, bytes);
    }
    trm_typed_table_skip(self, 0);
    if (user)
        warn(self, user);
    if (!user || bytes->offset)
        return TRM_OK;
    status = trm_date_doubts_warn(&self->dates, self->own, &self->first, user, err);
    if (status == TRM_OK && self->names.lead && self->has_others)
        status = trm_overlaps_check(&self->last, self->own, &self->first, user, err);
    return note_failure(self, status);
}

void trm_typed_table_skip(trm_typed_table *self, uint64_t pieces)
{
    self->piece += pieces;
    self->begun = false;
    self->own->batch.rows = 0;
}

static trm_status settle_batch(trm_typed_table *self, trm_err *err)
{
    trm_status status = trm_settled_convert(&self->settled, self->own, err);
    if (status == TRM_OK && self->user) {
        trm_key_doubts_of_batch(&self->settled, &self->own->batch, self->user);
        trm_settled_warn_of_losses(&self->settled, self->own, self->user);
    }
    return note_failure(self, status);
}

trm_status trm_typed_table_next(trm_typed_table *self, trm_err *err)
{
    assert(!self->failed);
    for (; self->piece < self->end; trm_typed_table_skip(self, 1)) {
        trm_status status =
            note_failure(self, trm_typed_file_read(self->own, self->piece, !self->begun, self->cut, err));
        self->begun = true;
        if (status != TRM_OK)
            return status;
        if (self->own->batch.rows)
            return settle_batch(self, err);
    }
    trm_status status = note_failure(self, trm_input_file_check_path(self->own->raw.file, err));
    return status == TRM_OK ? TRM_EOF : status;
}

trm_status trm_typed_table_pick(trm_typed_table *self, const trm_plan_file *file, const uint64_t *rows,
                                size_t count, trm_err *err)
{
    assert(!self->failed && self->first.wanted);
    trm_status status = turn_to(self, file, err);
    if (status == TRM_OK)
        status = trm_typed_file_pick(self->own, rows, count, err);
    if (status == TRM_OK)
        status = trm_settled_convert(&self->settled, self->own, err);
    if (status == TRM_OK)
        status = trm_input_file_check_path(file, err);
    return note_failure(self, status);
}

bool trm_typed_table_write_row(trm_typed_table *self, size_t row)
{
    const trm_column *columns = self->own->batch.column;
    for (size_t i = 0; i < self->names.derived_count; i++) {
        uint32_t number = self->names.derived[i].column;
        trm_string text = {self->part_text[i], 0};
        if (number < self->names.all.count || !columns[number].text || !self->names.derived[i].part)
            continue;
        if (columns[number].type == TRM_COLUMN_TEXT)
            text = columns[number].text[row];
        else
            text.len = trm_value_text(self->part_text[i], &columns[number], row, false);
        self->text.fields.field[number] = (trm_field){.data = text.data, .len = text.len, .column = number};
    }
    return trm_row_text_write(&self->text, columns, self->wanted.column, self->wanted.shown, row);
}
