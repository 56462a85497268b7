/* The record reader's pieces of files with a format: as batches, or as the lines of a CSV file. */
#include "workers/input/reader_self.h"

#include "jobs/plan/module_files.h"

#include <assert.h>

#define BLOCK_BYTES (64u << 10)

/* ---- The tables of the sources ------------------------------------------------------------------------- */

static bool takes_columns(const trm_plan *plan, uint32_t source)
{
    return source < plan->sources_count && plan->source[source].typed == TRM_TYPED_ALL;
}

static trm_status create_table(trm_record_reader *self, uint32_t source, trm_err *err)
{
    const trm_format_context *formats = &self->formats;
    trm_naming naming = {.fields = self->rules[source].fields,
                         .whole = self->rules[source].whole,
                         .takes_lists = self->rules[source].takes_lists};
    char separator = formats->spec->separator[0];
    if (!separator || separator == ' ') /* runs of blanks cannot show an empty field */
        separator = ',';
    if (takes_columns(formats->plan, source))
        naming.columns = formats->spec->columns;
    for (uint32_t other = 0; other < formats->plan->sources_count; other++)
        naming.shared |= other != source && takes_columns(formats->plan, other);
    return trm_typed_table_create(&self->typed_tables[source], formats, source, &naming, separator, err);
}

static trm_status check_some_source_has(trm_record_reader *self, trm_field name, const char *option,
                                        trm_err *err)
{
    const trm_plan *plan = self->formats.plan;
    for (uint32_t i = 0; i < plan->sources_count; i++) {
        if (!takes_columns(plan, i))
            continue;
        trm_status status = self->typed_tables[i] ? TRM_OK : create_table(self, i, err);
        if (status != TRM_OK || trm_find_column(&self->typed_tables[i]->names, name) != TRM_NOT_FOUND)
            return status;
        const trm_contents *all = &self->typed_tables[i]->first.raw.contents;
        if (plan->source[i].types_text && trm_find_variable(all, name, 0) != TRM_NOT_FOUND)
            return TRM_OK;
    }
    for (uint32_t i = 0; i < plan->sources_count; i++)
        if (!plan->source[i].typed && trm_form_is_text(plan->source[i].form.form) &&
            !trm_plan_types_text(plan))
            return trm_err_set(err, TRM_ETEXT,
                               "no input has a column '%.*s', apart from text, which has no types beside a "
                               "binary file: correct %s, or first write the text as Parquet",
                               (int)name.len, name.data, option);
    if (plan->sources_count == 1 && plan->source->types_text)
        return trm_refuse_absent(&self->typed_tables[0]->first.raw, name, err);
    bool is_narrowed = self->formats.spec->columns && strcmp(option, "--columns") != 0;
    return trm_err_set(err, TRM_ETEXT, "no input has a column '%.*s'%s: correct %s", (int)name.len, name.data,
                       is_narrowed ? " among --columns" : "", option);
}

static trm_status check_columns(trm_record_reader *self, trm_err *err)
{
    trm_splitter names = {0};
    trm_status status = trm_names_split(&names, self->formats.spec->columns, err);
    for (size_t i = 0; i < names.count && status == TRM_OK; i++)
        status = check_some_source_has(self, names.field[i], "--columns", err);
    const char *list = self->formats.spec->column_types;
    trm_listed_column listed;
    while (list && status == TRM_OK && (status = trm_column_list_next(&listed, &list, err)) == TRM_OK)
        status = check_some_source_has(self, (trm_field){.data = listed.name.data, .len = listed.name.len},
                                       "--column-types", err);
    trm_splitter_close(&names);
    self->columns_checked = status == TRM_OK;
    return status;
}

trm_status trm_record_reader_table(trm_record_reader *self, uint32_t source, trm_typed_table **out,
                                   trm_err *err)
{
    trm_status status = TRM_OK;
    if (self->typed_tables[source] && self->typed_tables[source]->failed) {
        assert(self->typed != self->typed_tables[source]);
        trm_typed_table_destroy(self->typed_tables[source]);
        self->typed_tables[source] = NULL;
    }
    if (!self->typed_tables[source])
        status = create_table(self, source, err);
    if (status == TRM_OK && !self->columns_checked && takes_columns(self->formats.plan, source))
        status = check_columns(self, err);
    assert(status != TRM_OK || self->typed_tables[source]);
    *out = self->typed_tables[source];
    if (*out)
        (*out)->text.marks_empty = self->rules[source].marks_empty && !(*out)->text.in_array;
    return status;
}

void trm_record_reader_close_tables(trm_record_reader *self)
{
    for (size_t i = 0; i < TRM_SOURCES_MAX + TRM_SIDES_MAX; i++) {
        trm_typed_table_destroy(self->typed_tables[i]);
        self->typed_tables[i] = NULL;
    }
    self->typed = NULL;
    trm_besides_close(&self->besides);
}

/* ---- Pieces -------------------------------------------------------------------------------------------- */

trm_status trm_record_reader_open_typed(trm_record_reader *self, trm_err *err)
{
    const trm_piece *piece = piece_of(self);
    trm_typed_table *table;
    trm_status status = trm_record_reader_table(self, self->source, &table, err);
    if (status == TRM_OK)
        status = trm_typed_table_begin(table, piece, self->user, err);
    if (status != TRM_OK)
        return status;
    table->cut = self->cut == TRM_CUT_RECORDS && !table->names.whole ? TRM_CUT_NONE : self->cut;
    self->typed = table;
    table->own->raw.losses = (trm_range_losses){0};
    self->row = self->places_seen = 0;
    self->needs_filter |= piece->file->as_table && self->one_line;
    self->head = head_of_typed(table);
    self->owes_header = !self->header && !piece->offset;
    return TRM_OK;
}

/* A module can begin only at its pieces, so the places of a sample are dealt out to those. */
void trm_record_reader_leave_typed_place(trm_record_reader *self)
{
    trm_typed_table *table = self->typed;
    uint64_t places = piece_of(self)->bytes / self->stride + 1, pieces = table->end - table->begin;
    double seen = (double)++self->places_seen / (double)places;
    uint64_t next = table->begin + (uint64_t)(seen * (double)pieces);
    if (next > table->piece)
        trm_typed_table_skip(table, next - table->piece);
}

trm_status trm_record_reader_read_batch(trm_record_reader *self, trm_err *err)
{
    const trm_typed_table *table = self->typed;
    trm_status status = trm_typed_table_next(self->typed, err);
    const trm_format_file *raw = &table->own->raw;
    if (status == TRM_EOF)
        trm_range_losses_warn(&raw->losses, self->user, &raw->schema, raw->file->path);
    uint64_t done = piece_of(self)->bytes;
    if (raw->file->as_table)
        done = table->begin < table->end ? raw->text_rows.bytes_in : done;
    else if (status == TRM_OK)
        done = (uint64_t)((double)done * (double)(table->piece - table->begin) /
                          (double)(table->end - table->begin));
    if (!self->stride) /* a sample skips most of them */
        self->base = self->from + done;
    self->row = 0;
    __atomic_store_n(&self->board->bytes_in, trm_record_reader_bytes_in(self), __ATOMIC_RELAXED);
    __atomic_store_n(&self->board->records_in, self->records_in, __ATOMIC_RELAXED);
    return status;
}

/* ---- Records ------------------------------------------------------------------------------------------- */

static trm_status no_memory(const trm_record_reader *self, trm_err *err)
{
    return trm_err_set(err, TRM_ELIMIT,
                       "a row of input '%s' does not fit the memory: raise --memory, or use --columns",
                       self->record.path);
}

trm_status trm_record_reader_show_row(trm_record_reader *self, size_t row, trm_err *err)
{
    trm_typed_table *table = self->typed;
    if (!trm_typed_table_write_row(table, row))
        return no_memory(self, err);
    self->record.data = table->text.line;
    self->record.len = table->text.len;
    trm_record_reader_point(self, trm_typed_file_record(table->own, row), 1);
    return TRM_OK;
}

static trm_status give_made(trm_record_reader *self, trm_err *err)
{
    if (!trm_record_reader_give_made(self))
        return no_memory(self, err);
    return TRM_OK;
}

static trm_status append_line(trm_record_reader *self, size_t row, trm_err *err)
{
    trm_status status = trm_record_reader_show_row(self, row, err);
    if (status != TRM_OK)
        return status;
    self->record.data[self->record.len] = '\n';
    trm_put_bytes(&self->made, self->record.data, self->record.len + 1);
    return TRM_OK;
}

trm_status trm_record_reader_show_box(trm_record_reader *self, trm_err *err)
{
    trm_status status = TRM_OK;
    if (!self->typed || self->typed->cut != TRM_CUT_RECORDS)
        return TRM_OK;
    trm_writer_reset(&self->made);
    for (size_t row = 0; row < self->typed->own->batch.rows && status == TRM_OK; row++)
        status = append_line(self, row, err);
    self->record.data = (char *)self->made.data;
    self->record.len = self->made.len;
    return trm_writer_ok(&self->made) ? status : no_memory(self, err);
}

static trm_status give_box(trm_record_reader *self)
{
    const trm_batch *box = &self->typed->own->batch;
    self->row = box->rows;
    self->record.data = self->nothing;
    self->record.len = 0;
    trm_record_reader_point(self, trm_box_record_of(box, self->typed->names.whole, 0), 1);
    return TRM_OK;
}

static trm_status give_block(trm_record_reader *self, trm_err *err)
{
    const trm_batch *batch = &self->typed->own->batch;
    size_t first = self->row;
    trm_writer_reset(&self->made);
    do {
        trm_status status = append_line(self, self->row++, err);
        if (status != TRM_OK)
            return status;
    } while (!self->one_line && self->row < batch->rows && self->made.len < BLOCK_BYTES);
    trm_record_reader_point(self, trm_typed_file_record(self->typed->own, first), self->row - first);
    return give_made(self, err);
}

/* The task's filter rejects it, so that it can be skipped like any bad record. */
static trm_status give_bad_row(trm_record_reader *self, trm_err *err)
{
    const trm_text_rows *rows = &self->typed->own->raw.text_rows;
    trm_writer_reset(&self->made);
    trm_put_bytes(&self->made, rows->bad_line.data, rows->bad_line.len);
    trm_record_reader_point(self, *rows->offset, 1);
    return give_made(self, err);
}

trm_status trm_record_reader_advance_typed(trm_record_reader *self, trm_err *err)
{
    if (self->owes_header) {
        self->owes_header = false;
        trm_writer_reset(&self->made);
        trm_put_bytes(&self->made, self->typed->header.data, self->typed->header.len);
        trm_record_reader_point(self, 0, 1);
        return give_made(self, err);
    }
    if (self->row >= self->typed->own->batch.rows) {
        trm_status status = trm_record_reader_read_batch(self, err);
        if (status == TRM_EREFUSED)
            return give_bad_row(self, err);
        if (status != TRM_OK)
            return status;
    }
    if (self->form->form == TRM_FORM_BLOCK)
        return give_block(self, err);
    self->records_in++;
    if (self->typed->cut == TRM_CUT_RECORDS)
        return give_box(self);
    return trm_record_reader_show_row(self, self->row++, err);
}

/* ---- Files with a format among text -------------------------------------------------------------------- */

trm_status trm_record_reader_check_text(trm_record_reader *self, trm_err *err)
{
    trm_status status = trm_record_reader_refill(self, err);
    if (status != TRM_OK)
        return status;
    const trm_signature *found = trm_signature_find(self->at, (size_t)(self->end - self->at));
    const char *path = self->record.path, *fields = self->rules[self->source].fields;
    char module[TRM_MODULE_PATH_BYTES];
    if (!found || self->rules[self->source].of_job & TRM_RULE_BYTES)
        return TRM_OK;
    if (self->rules[self->source].accepts_bytes && (self->stream.compression || !found->module)) {
        if (self->user)
            trm_warning(self->user, TRM_BYTES_WARNING " [binary-input]", path, found->name);
        return TRM_OK;
    }
    if (self->stream.compression) {
        trm_module_find(module, &(trm_recognised){.signature = found, .condition = TRM_CONDITION_COMPRESSED},
                        path, err);
        return TRM_ETEXT;
    }
    if (fields && *fields)
        return trm_err_set(err, TRM_ETEXT,
                           "input '%s' is %s, but other inputs are text: choose one kind with a pattern",
                           path, found->name);
    if (self->user)
        trm_warning(
            self->user,
            "input '%s' is %s, but its bytes would be read as text, like other inputs: choose one kind "
            "with a pattern [binary-input]",
            path, found->name);
    return TRM_OK;
}
