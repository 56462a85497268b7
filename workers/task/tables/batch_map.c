/* Makes batches of a task's input, and calls map_batch: see batch_state.h. */
#include "workers/task/tables/batch_state.h"

#include "workers/task/filter/text_filter.h"
#include "workers/task/rounds/kept_batches.h"

#include <assert.h>

static void present(trm_attempt *self, trm_batches *batches, size_t rows)
{
    trm_batch *batch = &batches->batch;
    batches->serial++;
    batch->rows = rows;
    batch->path = self->reader.record.path;
    batch->is_sample = self->mode == TRM_EMIT_SAMPLE;
    batches->needs_reader = batches->has_checksum = false;
    batches->records_before = TRM_NO_PLACE;
    for (size_t i = 0; i < batch->count; i++) {
        batches->own[i].given = (trm_given_views){0};
        batches->needs_reader |= batch->column[i].type == TRM_COLUMN_LIST; /* a loop keeps no items */
    }
    trm_batch_point(batch, batches->whole, &self->reader);
}

static int call(trm_attempt *self, trm_batches *batches, size_t rows)
{
    trm_batch *batch = &batches->batch;
    present(self, batches, rows);
    int result = self->job->in[self->task.source].map_batch(&self->task, batch);
    batch->rows = 0;
    return result;
}

/* ---- File formats -------------------------------------------------------------------------------------- */

static void take_typed(trm_batches *self, const trm_typed_table *table)
{
    const trm_batch *all = &table->own->batch;
    self->whole = table->names.whole;
    for (size_t i = 0; i < self->batch.count; i++)
        self->column[i] = all->column[self->own[i].like.column];
    self->batch.axis = all->axis;
    self->batch.axes = all->axes;
    self->batch.whole = all->whole;
    self->batch.first = all->first;
    self->first_row = 0;
}

static void take_typed_row(trm_batches *self, const trm_typed_table *table, size_t row)
{
    const trm_batch *all = &table->own->batch;
    take_typed(self, table);
    self->first_row = row;
    self->batch.first = trm_typed_file_record(table->own, row);
    self->batch.axis = self->cell;
    for (size_t i = 0; i < self->batch.count; i++)
        trm_column_advance(&self->column[i], row);
    for (size_t i = all->axes; i-- > 0; row /= all->axis[i].count) {
        trm_axis *axis = &self->cell[i];
        *axis = all->axis[i];
        axis->first += row % axis->count;
        axis->at += row % axis->count;
        if (axis->label)
            axis->label += row % axis->count;
        axis->count = 1;
    }
}

static trm_status read_typed(trm_attempt *self, trm_batches *batches, size_t *rows)
{
    trm_status status = trm_record_reader_next_batch(&self->reader, &self->err);
    if (status != TRM_OK)
        return status;
    take_typed(batches, self->reader.typed);
    self->env->has_met_boxes |= batches->batch.axes && !self->job->in[self->task.source].whole;
    *rows = self->reader.typed->own->batch.rows;
    return TRM_OK;
}

/* ---- Text ---------------------------------------------------------------------------------------------- */

/* The splitter reuses the memory of a field that had doubled quotes. */
__attribute__((noinline)) static void keep_unquoted(trm_attempt *self, trm_batches *batches, size_t row)
{
    const trm_record *record = &self->reader.record;
    const trm_writer *reused = &self->tables->of[self->task.source].split.unquoted;
    const char *copy = NULL;
    for (size_t i = 0; i < batches->batch.count; i++) {
        trm_string *cell = &batches->cells[i * batches->rows_max + row];
        size_t at = (uintptr_t)cell->data - (uintptr_t)reused->data;
        if (at >= reused->len)
            continue;
        assert(reused->len <= record->len);
        if (!copy)
            copy = memcpy(trm_batches_keep(batches, self, reused->len), reused->data, reused->len);
        cell->data = copy + at;
    }
}

static bool is_verbatim(const trm_input_table *table, const trm_record *record)
{
    const trm_parsed *row = &table->row;
    if (row->line != record->data || row->width < table->needed || row->all[row->width - 1].missing)
        return false;
    return !memchr(row->line, '\r', row->len) &&
           !(table->own.dialect.quotes && memchr(row->line, '"', row->len));
}

static inline void take_line(trm_attempt *self, trm_batches *batches, size_t row)
{
    const trm_record *record = &self->reader.record;
    const trm_parsed *parsed = trm_fields(&self->task, record);
    trm_string *cell = &batches->cells[row];
    batches->line[row] = (trm_string){record->data, record->len};
    if (row)
        batches->mark_bytes[row] =
            (uint8_t)(trm_record_reader_offset(&self->reader, record->data) - record->offset);
    if (batches->is_verbatim)
        batches->is_verbatim = is_verbatim(&self->tables->of[self->task.source], record);
    for (const trm_field *field = parsed->field, *end = field + parsed->count; field < end; field++) {
        *cell = (trm_string){field->missing ? trm_absent_cell : field->data, field->len};
        cell += batches->rows_max;
    }
    if (self->tables->of[self->task.source].split.quoted)
        keep_unquoted(self, batches, row);
}

static void take_first_line(trm_attempt *self, trm_batches *batches)
{
    const trm_input_table *table = &self->tables->of[self->task.source];
    if (table->rules->whole && self->reader.typed && self->reader.typed->names.lead)
        trm_refuse_input(&self->task,
                         "input '%s' holds arrays, whose whole rows cannot be read among text files: choose "
                         "one kind with a pattern",
                         self->reader.record.path);
    trm_writer_reset(&batches->unquoted);
    batches->is_verbatim = self->reader.lines && !self->reader.typed;
    take_line(self, batches, 0);
    batches->is_verbatim &= trm_row_block_reads(table->own.dialect) && !table->hidden;
    batches->batch.first = self->reader.record.offset;
    for (size_t i = 0; i < batches->batch.count; i++) {
        trm_field *like = &batches->own[i].like;
        uint32_t in_file = trm_input_table_in_file(table, like->column);
        uint64_t bit = trm_column_bit(in_file);
        batches->own[i].in_file = in_file;
        like->comma = table->own.head.commas & bit;
        like->unsure = table->own.head.unsure & bit;
    }
}

/* A batch begins with a row that matches. */
static trm_status read_first_line(trm_attempt *self)
{
    trm_status status;
    do
        status = trm_record_reader_next(&self->reader, &self->err);
    while (status == TRM_OK && !trm_attempt_keeps_record(self));
    return status;
}

static trm_status read_text(trm_attempt *self, trm_batches *batches, size_t *rows)
{
    trm_record_reader *reader = &self->reader;
    reader->batch_rows = 1;
    trm_status status = read_first_line(self);
    if (status != TRM_OK)
        return status;
    take_first_line(self, batches);
    size_t row = 1, most = reader->lines && !reader->typed ? batches->rows_max : 1;
    reader->held = true;
    memset(batches->mark_bytes, 0, most);
    while (row < most && (row = trm_batches_take_blocks(batches, self, row)) < most &&
           (status = trm_record_reader_next(reader, &self->err)) == TRM_OK)
        if (trm_attempt_keeps_record(self))
            take_line(self, batches, row++);
    reader->held = false;
    *rows = row;
    return status == TRM_AGAIN ? TRM_OK : status;
}

/* ---- Either -------------------------------------------------------------------------------------------- */

int trm_map_as_batch(trm_task *task, const trm_record *record)
{
    trm_attempt *self = trm_attempt_of(task);
    trm_batches *batches = trm_attempt_batches(self, task->source);
    assert(record == &self->reader.record);
    if (batches->is_typed && self->reader.typed->names.whole) {
        take_typed(batches, self->reader.typed);
        return call(self, batches, self->reader.typed->own->batch.rows);
    }
    if (batches->is_typed)
        take_typed_row(batches, self->reader.typed, self->reader.row - 1);
    else
        take_first_line(self, batches);
    return call(self, batches, 1);
}

static trm_batches *begin_batches(trm_attempt *self)
{
    trm_batches *batches = trm_attempt_batches(self, self->task.source);
    trm_attempt_prepare_filter(self, self->task.source);
    trm_batch_blocks_begin(&batches->blocks);
    if (self->env->varies_boxes && !self->job->in[self->task.source].whole)
        self->reader.cut = TRM_CUT_LINES;
    return batches;
}

static trm_status read_batch(trm_attempt *self, trm_batches *batches, size_t *rows)
{
    return batches->is_typed ? read_typed(self, batches, rows) : read_text(self, batches, rows);
}

static trm_status map_the_rest(trm_attempt *self, trm_batches *batches, trm_batch_keeper *keeper)
{
    for (;;) {
        size_t rows = 0;
        batches->batch.rows = 0;
        trm_status status = read_batch(self, batches, &rows);
        if (status == TRM_EOF)
            trm_batch_keeper_finish(keeper, &self->reader);
        if (status != TRM_OK)
            return status;
        present(self, batches, rows);
        trm_batch_keeper_expect(keeper, batches);
        int result = self->job->in[self->task.source].map_batch(&self->task, &batches->batch);
        if (!trm_attempt_went_well(self, result))
            return trm_attempt_refuse(self, "map_batch", result);
        trm_batch_keeper_add(keeper, batches, &self->reader);
    }
}

trm_status trm_attempt_read_batches(trm_attempt *self)
{
    return map_the_rest(self, begin_batches(self), &(trm_batch_keeper){0});
}

/* ---- In a loop ----------------------------------------------------------------------------------------- */

void trm_attempt_reach_kept_batch(trm_attempt *self)
{
    const trm_kept_batch *kept = self->kept_batch;
    trm_attempt_begin_reading(self, self->number);
    trm_attempt_typed_schema(self, self->task.source);
    trm_batches *batches = begin_batches(self);
    trm_status status = TRM_OK;
    size_t rows = 0;
    for (uint64_t i = 0; i <= kept->number && status == TRM_OK; i++)
        status = read_batch(self, batches, &rows);
    bool is_same = rows == kept->batch.rows && batches->batch.first == kept->batch.first;
    if (status == TRM_EOF || (status == TRM_OK && !is_same))
        status =
            trm_err_set(&self->err, TRM_EINPUT,
                        "input '%s' has changed since an earlier round: run the job again", kept->batch.path);
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
    present(self, batches, rows);
}

static void stand_at(trm_attempt *self, const trm_kept_place *place)
{
    trm_record_reader_stand_at(&self->reader, place->file, place->head, place->records_in, place->bytes_in);
}

static trm_status map_kept(trm_attempt *self, trm_cached_input *entry)
{
    const trm_kept_batches *all = (const void *)entry->bytes;
    for (const trm_kept_batch *kept = all->first; kept; kept = kept->next) {
        stand_at(self, &kept->place);
        trm_batch_point(&kept->batch, kept->whole, &self->reader);
        self->kept_batch = kept;
        int result = self->job->in[self->task.source].map_batch(&self->task, &kept->batch);
        self->kept_batch = NULL;
        if (!trm_attempt_went_well(self, result))
            return trm_attempt_refuse(self, "map_batch", result);
        entry->has_fallen_short = self->reader.opened; /* by trm_attempt_reach_kept_batch */
        if (entry->has_fallen_short)
            return map_the_rest(self, trm_attempt_batches(self, self->task.source), &(trm_batch_keeper){0});
    }
    stand_at(self, &all->end);
    return TRM_EOF;
}

trm_status trm_attempt_map_batches(trm_attempt *self)
{
    trm_cached_input *entry = trm_input_cache_find(self->env, self->order.task);
    if (entry)
        return map_kept(self, entry);
    trm_batch_keeper keeper;
    trm_batch_keeper_begin(&keeper, self);
    return map_the_rest(self, begin_batches(self), &keeper);
}
