/* trm_column_… and trm_batch_… of trireme.h. Each has a short way for the usual types. Any other value goes
 * through its text, so that it means what it would in a CSV file. */
#include "workers/task/tables/batch_state.h"

#include "workers/input/plain_numbers.h"
#include "workers/task/rounds/batch_checksum.h"
#include "workers/task/rounds/kept_batches.h"

#include <math.h>
#include <stdlib.h>

/* A column of the current batch. */
typedef struct access {
    trm_attempt *attempt;
    trm_batches *batches;
    const trm_column *column;
    trm_batch_column *own;
    size_t rows;
    bool is_items; /* of a list; they count as `rows` */
} access;

trm_batches *trm_attempt_viewed_batches(trm_attempt *self)
{
    if (!self->reader.opened && self->kept_batch)
        trm_attempt_reach_kept_batch(self);
    trm_batches *batches = self->tables ? self->tables->of[self->task.source].batches : NULL;
    if (self->pairs_matrix)
        trm_attempt_reject(self, "in a batch of a data set, read the keys straight from column[0], and the "
                                 "values with trm_batch_matrix");
    if (!batches || !self->reader.opened || !batches->batch.rows)
        trm_attempt_reject(self, "the functions for a batch work only inside map_batch");
    return batches;
}

trm_batches *trm_attempt_current_batches(trm_attempt *self, size_t row)
{
    trm_batches *batches = trm_attempt_viewed_batches(self);
    if (row >= batches->batch.rows)
        trm_attempt_reject(self, "row %zu was requested, but the batch has %zu", row, batches->batch.rows);
    batches->needs_reader = true;
    return batches;
}

static size_t number_in(const trm_batch *batch, const trm_column *column)
{
    return ((uintptr_t)column - (uintptr_t)batch->column) / sizeof *column;
}

static inline access access_to(trm_attempt *self, trm_batches *batches, const trm_column *column)
{
    size_t number = number_in(&batches->batch, column);
    if (number >= batches->batch.count && self->kept_batch)
        number = number_in(&self->kept_batch->batch, column);
    if (number >= batches->batch.count)
        trm_attempt_reject(self, "a column was requested that the batch lacks: it has the %zu of .fields",
                           batches->batch.count);
    return (access){self, batches, &batches->column[number], &batches->own[number], batches->batch.rows,
                    false};
}

/* Also takes the items of a list. */
static inline access access_to_values(trm_attempt *self, trm_batches *batches, const trm_column *column)
{
    size_t number = ((uintptr_t)column - (uintptr_t)batches->lists) / sizeof *batches->lists;
    if (!batches->lists || number >= batches->batch.count || batches->lists[number].serial != batches->serial)
        return access_to(self, batches, column);
    trm_batch_list *list = &batches->lists[number];
    return (access){self, batches, column, &list->own, list->count, true};
}

size_t trm_attempt_column_number(trm_attempt *self, const trm_column *column)
{
    trm_batches *batches = trm_attempt_viewed_batches(self);
    return number_in(&batches->batch, access_to(self, batches, column).column);
}

static bool has_view(const access *self, trm_view_kind kind)
{
    return self->own->view[kind].serial == self->batches->serial;
}

/* Returns the view's memory, with a spare row, which keeps its content during the batch. */
static void *view_of(const access *self, trm_view_kind kind, size_t row_bytes)
{
    trm_view *view = &self->own->view[kind];
    if (has_view(self, kind))
        return view->memory.data;
    trm_writer_reset(&view->memory);
    if (!trm_writer_extend(&view->memory, (self->rows + 1) * row_bytes))
        trm_attempt_lack_memory(self->attempt);
    view->serial = self->batches->serial;
    return view->memory.data;
}

/* ---- Rows and fields ----------------------------------------------------------------------------------- */

static void point_at_row(trm_attempt *self, const trm_batches *batches, size_t row)
{
    trm_record_reader *reader = &self->reader;
    if (batches->is_typed) {
        trm_record_reader_point(reader, trm_typed_file_record(reader->typed->own, batches->first_row + row),
                                1);
        return;
    }
    trm_string line = batches->line[row];
    uint64_t offset = batches->batch.first; /* the first row need not be in the buffer */
    reader->record.data = (char *)line.data;
    reader->record.len = line.len;
    if (row) {
        reader->record.data[line.len] = 0;
        offset = trm_record_reader_offset(reader, line.data) - batches->mark_bytes[row];
    }
    trm_record_reader_point(reader, offset, 1);
}

static void point_at_batch(const access *self)
{
    trm_batch_point(&self->batches->batch, self->batches->whole, &self->attempt->reader);
}

static inline bool marks_empty(const access *self)
{
    return self->batches->is_typed && self->attempt->reader.typed->text.marks_empty;
}

static inline trm_string text_at(const access *self, size_t row)
{
    if (self->column->type == TRM_COLUMN_TEXT)
        return trm_text_or_mark(self->column, row, marks_empty(self));
    if (self->column->type == TRM_COLUMN_LIST)
        trm_refuse_input(&self->attempt->task,
                         "'%.100s' of input '%s' is a list: read it with trm_column_list", self->column->name,
                         self->batches->batch.path);
    char *out = (char *)view_of(self, TRM_VIEW_DIGITS, TRM_VALUE_TEXT_BYTES) + row * TRM_VALUE_TEXT_BYTES;
    return (trm_string){out,
                        trm_value_text(out, self->column, row, self->attempt->reader.typed->text.in_array)};
}

static trm_field field_at(const access *self, size_t row)
{
    trm_string text = text_at(self, row);
    trm_field field = self->own->like;
    field.data = text.data;
    field.len = text.len;
    field.missing = text.data == trm_absent_cell;
    if (!self->is_items)
        point_at_row(self->attempt, self->batches, row);
    return field;
}

trm_field trm_batch_field(trm_task *task, const trm_column *column, size_t row)
{
    trm_attempt *attempt = trm_attempt_of(task);
    access self = access_to(attempt, trm_attempt_current_batches(attempt, row), column);
    return field_at(&self, row);
}

const trm_parsed *trm_batch_row(trm_task *task, size_t row)
{
    trm_attempt *self = trm_attempt_of(task);
    const trm_batches *batches = trm_attempt_current_batches(self, row);
    if (!(self->job->in[task->source].reading & TRM_READ_WHOLE_ROWS))
        trm_attempt_reject(self, "trm_batch_row needs a source with .reading = TRM_READ_WHOLE_ROWS");
    point_at_row(self, batches, row);
    if (batches->is_typed) {
        trm_status status = trm_record_reader_show_row(&self->reader, batches->first_row + row, &self->err);
        if (status != TRM_OK)
            trm_attempt_escape(self, status);
    }
    return trm_fields(task, &self->reader.record);
}

/* ---- Columns ------------------------------------------------------------------------------------------- */

static const void *as_text(access self)
{
    const trm_column *column = self.column;
    if (column->type == TRM_COLUMN_TEXT && !marks_empty(&self))
        return column->text;
    bool is_done = has_view(&self, TRM_VIEW_TEXT);
    trm_string *out = view_of(&self, TRM_VIEW_TEXT, sizeof *out);
    for (size_t i = 0; i < self.rows && !is_done; i++)
        out[i] = text_at(&self, i);
    return out;
}

static const trm_column *numbers_of(const access *self)
{
    const trm_column *column = self->column;
    trm_batch_column *own = self->own;
    if (column->type != TRM_COLUMN_TEXT)
        return column->type <= TRM_COLUMN_DECIMAL ? column : NULL;
    if (!has_view(self, TRM_VIEW_NUMBERS)) {
        int64_t *values = view_of(self, TRM_VIEW_NUMBERS, sizeof *values + sizeof(bool));
        bool has_points =
            !own->like.comma && !own->like.unsure && trm_decimal_mark(self->attempt->env) != ',';
        bool is_padded = !self->attempt->reader.typed;
        own->numbers = *column;
        bool are_plain =
            trm_plain_numbers_read(&own->numbers, values, (bool *)(values + self->rows), column->text,
                                   self->rows, self->batches->vectors && is_padded);
        if (!are_plain || (!has_points && own->numbers.type != TRM_COLUMN_I64))
            own->numbers.i64 = NULL;
    }
    return own->numbers.i64 ? &own->numbers : NULL;
}

static const void *as_numbers(access self)
{
    return numbers_of(&self);
}

/* Returns false if a decimal has too many digits for one division to round it correctly. */
static bool widen(double *restrict out, const trm_column *numbers, size_t rows)
{
    const int64_t *values = numbers->i64;
    bool is_exact = true;
    if (numbers->type == TRM_COLUMN_U64) {
        for (size_t i = 0; i < rows; i++)
            out[i] = (double)numbers->u64[i];
    } else if (numbers->type == TRM_COLUMN_DECIMAL) {
        const double one = (double)trm_powers_of_ten[numbers->scale];
        for (size_t i = 0; i < rows; i++) {
            is_exact &= fabs((double)values[i]) < 0x1p53;
            out[i] = (double)values[i] / one;
        }
    } else {
        for (size_t i = 0; i < rows; i++)
            out[i] = (double)values[i];
    }
    for (size_t i = 0; numbers->missing && i < rows; i++)
        if (numbers->missing[i])
            out[i] = NAN;
    return is_exact;
}

static const void *as_f64(access self)
{
    const trm_column *column = self.column;
    const trm_column *numbers = column->type == TRM_COLUMN_BOOL ? column : numbers_of(&self);
    if (numbers && numbers->type == TRM_COLUMN_F64)
        return numbers->f64;
    bool is_done = has_view(&self, TRM_VIEW_F64);
    double *out = view_of(&self, TRM_VIEW_F64, sizeof *out);
    if (is_done || (numbers && widen(out, numbers, self.rows)))
        return out;
    for (size_t i = 0; i < self.rows; i++) {
        trm_field field = field_at(&self, i);
        out[i] = trm_field_is_null(&field) ? NAN : trm_field_f64(&self.attempt->task, &field);
    }
    point_at_batch(&self);
    return out;
}

/* Returns false if the value needs its text. */
static bool narrow(int64_t *out, const trm_column *numbers, size_t row)
{
    if (!numbers || (numbers->missing && numbers->missing[row]) || numbers->type == TRM_COLUMN_DECIMAL)
        return false;
    if (numbers->type != TRM_COLUMN_F64) {
        *out = numbers->i64[row];
        return numbers->type != TRM_COLUMN_U64 || *out >= 0;
    }
    if (!(fabs(numbers->f64[row]) < 0x1p63))
        return false;
    *out = (int64_t)numbers->f64[row];
    return (double)*out == numbers->f64[row];
}

static const void *as_i64(access self)
{
    const trm_column *column = self.column;
    const trm_column *numbers = column->type == TRM_COLUMN_BOOL ? column : numbers_of(&self);
    if (numbers && numbers->type == TRM_COLUMN_I64 && !numbers->missing)
        return numbers->i64;
    if (column->type == TRM_COLUMN_TEXT) /* a double may have rounded a fraction away */
        numbers = NULL;
    bool is_done = has_view(&self, TRM_VIEW_I64);
    int64_t *out = view_of(&self, TRM_VIEW_I64, sizeof *out);
    for (size_t i = 0; i < self.rows && !is_done; i++) {
        if (narrow(&out[i], numbers, i))
            continue;
        trm_field field = field_at(&self, i);
        out[i] = trm_field_i64(&self.attempt->task, &field);
        point_at_batch(&self);
    }
    return out;
}

const double *trm_attempt_column_f64(trm_attempt *self, const trm_column *column)
{
    return as_f64(access_to(self, trm_attempt_viewed_batches(self), column));
}

static inline const void *give(trm_task *task, const trm_column *column, trm_view_kind kind,
                               const void *(*make)(access self))
{
    trm_attempt *attempt = trm_attempt_of(task);
    const trm_kept_batch *kept = attempt->kept_batch;
    if (kept) {
        size_t number = number_in(&kept->batch, column);
        if (number < kept->batch.count && kept->given[number].has[kind])
            return kept->given[number].view[kind];
    }
    access self = access_to_values(attempt, trm_attempt_viewed_batches(attempt), column);
    self.own->given.view[kind] = make(self);
    if (self.batches->has_checksum && !self.own->given.has[kind])
        self.batches->checksum += trm_checksum_of_view(kind, self.own->given.view[kind], self.rows);
    self.own->given.has[kind] = true;
    return self.own->given.view[kind];
}

const trm_string *trm_column_text(trm_task *task, const trm_column *column)
{
    return give(task, column, TRM_VIEW_TEXT, as_text);
}

const trm_column *trm_column_numbers(trm_task *task, const trm_column *column)
{
    return give(task, column, TRM_VIEW_NUMBERS, as_numbers);
}

const double *trm_column_f64(trm_task *task, const trm_column *column)
{
    return give(task, column, TRM_VIEW_F64, as_f64);
}

const int64_t *trm_column_i64(trm_task *task, const trm_column *column)
{
    return give(task, column, TRM_VIEW_I64, as_i64);
}

trm_list trm_column_list(trm_task *task, const trm_column *column)
{
    trm_attempt *attempt = trm_attempt_of(task);
    trm_batches *batches = trm_attempt_viewed_batches(attempt);
    access self = access_to(attempt, batches, column);
    if (column->type != TRM_COLUMN_LIST)
        trm_refuse_input(task, "'%.100s' of input '%s' is no list: correct the job's .fields", column->name,
                         batches->batch.path);
    if (!batches->lists && !(batches->lists = calloc(batches->batch.count, sizeof *batches->lists)))
        trm_attempt_lack_memory(attempt);
    uint64_t *start = view_of(&self, TRM_VIEW_DIGITS, sizeof *start);
    for (size_t i = 0; i <= self.rows; i++)
        start[i] = column->u64[i] - column->u64[0];
    trm_batch_list *list = &batches->lists[number_in(&batches->batch, column)];
    list->items = *column->items;
    list->count = start[self.rows];
    list->serial = batches->serial;
    list->own.like = self.own->like;
    trm_column_advance(&list->items, column->u64[0]);
    return (trm_list){start, &list->items};
}
