/* See kept_batches.h. Any call of `keep` may unmap the entry, so each write to it checks self->cache. */
#include "workers/task/rounds/kept_batches.h"

#include "workers/sort/key.h"
#include "workers/task/rounds/batch_checksum.h"
#include "workers/task/rounds/dropped_text.h"

#define LINE_BYTES 64u

static void *take_room(trm_batch_keeper *self, size_t len)
{
    void *room = NULL;
    if (self->cache)
        room = trm_input_cache_extend(self->cache, (len + LINE_BYTES - 1) / LINE_BYTES * LINE_BYTES);
    if (!room)
        self->cache = NULL;
    return room;
}

/* Returns a copy, or NULL for NULL. */
static void *keep(trm_batch_keeper *self, const void *from, size_t len)
{
    void *room = from ? take_room(self, len) : NULL;
    return room ? memcpy(room, from, len) : NULL;
}

static const char *keep_text(trm_batch_keeper *self, const char *text)
{
    return text ? keep(self, text, strlen(text) + 1) : NULL;
}

static size_t strings_bytes(const trm_string *from, size_t count)
{
    size_t len = count * sizeof *from + TRM_PAD_BYTES;
    for (size_t i = 0; i < count; i++)
        len += from[i].len;
    return (len + LINE_BYTES - 1) / LINE_BYTES * LINE_BYTES;
}

static_assert(TRM_PAD_BYTES >= sizeof(trm_key16), "the last cell is copied in whole words");

static void copy_strings(trm_string *out, const trm_string *from, size_t count)
{
    for (size_t i = 0, at = count * sizeof *out; i < count; at += from[i++].len) {
        if (from[i].len > sizeof(trm_key16)) {
            memcpy((char *)out + at, from[i].data, from[i].len);
        } else if (from[i].len) { /* the rest is zero, and lands on later cells or the padding */
            trm_key16 words = trm_key16_load(from[i].data, from[i].len);
            trm_store_u64((uint8_t *)out + at, words.low);
            trm_store_u64((uint8_t *)out + at + 8, words.high);
        }
        out[i] = (trm_string){(const char *)out + at, from[i].len};
    }
}

static const trm_string *keep_strings(trm_batch_keeper *self, const trm_string *from, size_t count)
{
    trm_string *out = from ? take_room(self, strings_bytes(from, count)) : NULL;
    if (out)
        copy_strings(out, from, count);
    return out;
}

/* ---- What the batches of one file share ---------------------------------------------------------------- */

static const char *const *keep_attributes(trm_batch_keeper *self, const char *const *from)
{
    size_t count = 0;
    while (from && from[count])
        count++;
    const char **out = keep(self, from, (count + 1) * sizeof *from);
    for (size_t i = 0; out && i < count; i++) {
        const char *text = keep_text(self, from[i]);
        if (self->cache)
            out[i] = text;
    }
    return out;
}

static const trm_numeric_attribute *keep_numeric(trm_batch_keeper *self, const trm_numeric_attribute *from)
{
    size_t count = 0;
    while (from && from[count].name)
        count++;
    trm_numeric_attribute *out = keep(self, from, (count + 1) * sizeof *from);
    for (size_t i = 0; out && i < count; i++) {
        trm_numeric_attribute one = from[i];
        one.name = keep_text(self, one.name);
        one.number = keep(self, one.number, one.count * sizeof *one.number);
        if (self->cache)
            out[i] = one;
    }
    return out;
}

static const trm_axis *keep_whole_axes(trm_batch_keeper *self, const trm_batch *batch)
{
    trm_axis axes[TRM_AXES_MAX];
    for (size_t a = 0; a < batch->axes; a++) {
        trm_axis *axis = &axes[a];
        *axis = batch->whole[a];
        axis->name = keep_text(self, axis->name);
        axis->at = keep(self, axis->at, axis->count * sizeof *axis->at);
        axis->units = keep_text(self, axis->units);
        axis->attributes = keep_attributes(self, axis->attributes);
        axis->label = keep_strings(self, axis->label, axis->count);
    }
    return batch->whole ? keep(self, axes, batch->axes * sizeof *axes) : NULL;
}

static void keep_description(trm_batch_keeper *self, trm_column *column)
{
    column->name = keep_text(self, column->name);
    column->units = keep_text(self, column->units);
    column->attributes = keep_attributes(self, column->attributes);
    column->numeric = keep_numeric(self, column->numeric);
}

static void share_description(trm_column *column, const trm_column *kept)
{
    column->name = kept->name;
    column->units = kept->units;
    column->attributes = kept->attributes;
    column->numeric = kept->numeric;
}

/* ---- A batch ------------------------------------------------------------------------------------------- */

static const trm_axis *keep_box(trm_batch_keeper *self, const trm_batch *batch, const trm_axis *whole)
{
    trm_axis axes[TRM_AXES_MAX];
    if (!batch->axes || !whole)
        return whole;
    for (size_t a = 0; a < batch->axes && self->cache; a++) {
        trm_axis *axis = &axes[a];
        *axis = whole[a];
        axis->first = batch->axis[a].first;
        axis->count = batch->axis[a].count;
        axis->at = keep(self, batch->axis[a].at, axis->count * sizeof *axis->at);
        if (axis->label)
            axis->label += axis->first;
    }
    return keep(self, axes, batch->axes * sizeof *axes);
}

static void keep_values(trm_batch_keeper *self, trm_column *column, size_t rows, bool drops_text)
{
    if (column->type == TRM_COLUMN_TEXT)
        column->text = drops_text ? self->guard : keep_strings(self, column->text, rows);
    else
        column->i64 = keep(self, column->i64, rows * sizeof *column->i64);
    column->missing = keep(self, column->missing, rows * sizeof *column->missing);
    column->code = keep(self, column->code, rows * sizeof *column->code);
}

static const void *keep_view(trm_batch_keeper *self, trm_view_kind kind, const void *view,
                             const trm_column *kept, size_t rows)
{
    if (kind == TRM_VIEW_TEXT)
        return keep_strings(self, view, rows);
    if (kind != TRM_VIEW_NUMBERS || !view)
        return keep(self, view, rows * sizeof(double));
    trm_column numbers = *(const trm_column *)view;
    share_description(&numbers, kept);
    keep_values(self, &numbers, rows, false);
    return keep(self, &numbers, sizeof numbers);
}

static trm_given_views keep_views(trm_batch_keeper *self, const trm_batches *batches, size_t number,
                                  const trm_column *kept)
{
    const trm_column *column = &batches->column[number];
    trm_given_views given = batches->own[number].given;
    if (column->type == TRM_COLUMN_F64) { /* costs nothing, and each round may want another column */
        given.has[TRM_VIEW_F64] = true;
        given.view[TRM_VIEW_F64] = column->f64;
    }
    for (trm_view_kind kind = 0; kind < TRM_VIEWS && self->cache; kind++) {
        if (given.view[kind] == column)
            given.view[kind] = kept;
        else if (given.view[kind] == column->f64)
            given.view[kind] = kept->f64;
        else
            given.view[kind] = keep_view(self, kind, given.view[kind], kept, batches->batch.rows);
    }
    return given;
}

static bool is_taken_as_numbers(const trm_batches *batches, size_t number)
{
    bool as_numbers = batches->matrix_numbers.serial == batches->serial;
    for (trm_view_kind kind = 0; kind < TRM_VIEWS; kind++)
        as_numbers |= batches->own[number].given.has[kind];
    return as_numbers && !batches->own[number].given.has[TRM_VIEW_TEXT];
}

/* The first batch decides, so that the others need no checksum of that text. */
static void choose_dropped_text(trm_batch_keeper *self, trm_batches *batches)
{
    bool fits = batches->rows_max * sizeof(trm_string) <= TRM_DROPPED_TEXT_BYTES && !batches->is_typed;
    for (size_t i = 0; self->guard && fits && i < batches->batch.count; i++) {
        batches->own[i].drops_text = is_taken_as_numbers(batches, i);
        self->cache->filling.lacks_text |= batches->own[i].drops_text;
    }
}

/* `like` is NULL, or a batch of the same file. */
static void keep_columns(trm_batch_keeper *self, trm_kept_batch *out, const trm_batches *batches,
                         const trm_kept_batch *like)
{
    size_t count = batches->batch.count;
    trm_column *columns = take_room(self, count * sizeof *columns);
    trm_given_views *given = take_room(self, count * sizeof *given);
    out->batch.column = columns;
    out->given = given;
    for (size_t i = 0; i < count && self->cache; i++) {
        trm_column column = batches->column[i];
        if (like)
            share_description(&column, &like->batch.column[i]);
        else
            keep_description(self, &column);
        keep_values(self, &column, batches->batch.rows, batches->own[i].drops_text && !batches->is_typed);
        if (self->cache)
            columns[i] = column;
        trm_given_views views = keep_views(self, batches, i, &columns[i]);
        if (self->cache)
            given[i] = views;
    }
}

static void keep_matrix(trm_batch_keeper *self, trm_kept_batch *out, const trm_batches *batches)
{
    const trm_matrix *matrix = &batches->matrix;
    if (!self->cache || batches->matrix_numbers.serial != batches->serial)
        return;
    out->matrix = *matrix;
    if (batches->batch.count && matrix->at == batches->column->f64)
        out->matrix.at = out->batch.column->f64;
    else
        out->matrix.at = keep(self, matrix->at, matrix->rows * matrix->columns * sizeof *matrix->at);
}

static trm_kept_place keep_place(trm_batch_keeper *self, const trm_record_reader *reader,
                                 const trm_kept_batch *like)
{
    return (trm_kept_place){.file = reader->file,
                            .head = like ? like->place.head : keep(self, &reader->head, sizeof reader->head),
                            .records_in = reader->records_in,
                            .bytes_in = trm_record_reader_bytes_in(reader)};
}

void trm_batch_keeper_begin(trm_batch_keeper *self, trm_attempt *attempt)
{
    *self = (trm_batch_keeper){0};
    if (attempt->reader.form->form ==
        TRM_FORM_PATH) /* the kernel reads those files, so each round checks them */
        return;
    if (!trm_input_cache_begin(attempt->env, attempt->order.task))
        return;
    self->cache = &attempt->env->inputs;
    self->guard = trm_dropped_text_guard(attempt->env->board);
    self->all = take_room(self, sizeof *self->all);
}

void trm_batch_keeper_expect(const trm_batch_keeper *self, trm_batches *batches)
{
    batches->has_checksum = self->cache != NULL;
    for (size_t i = 0; self->cache && !self->last && i < batches->batch.count; i++)
        batches->own[i].drops_text = false;
    if (batches->has_checksum)
        batches->checksum = trm_checksum_of_batch(batches);
}

void trm_batch_keeper_add(trm_batch_keeper *self, trm_batches *batches, const trm_record_reader *reader)
{
    bool was_written = batches->has_checksum && batches->checksum != trm_checksum_of_batch(batches);
    if (batches->needs_reader || was_written)
        take_room(self, SIZE_MAX / 2); /* the cache then does not try this task again */
    if (!self->cache)
        return;
    const trm_kept_batch *like = self->last;
    if (!like)
        choose_dropped_text(self, batches);
    trm_kept_batch made = {.number = like ? like->number + 1 : 0,
                           .batch = batches->batch,
                           .whole = batches->whole,
                           .records_before = batches->records_before};
    if (like && like->place.file != reader->file)
        like = NULL;
    made.place = keep_place(self, reader, like);
    made.batch.whole = like ? like->batch.whole : keep_whole_axes(self, &batches->batch);
    made.batch.axis = keep_box(self, &batches->batch, made.batch.whole);
    keep_columns(self, &made, batches, like);
    keep_matrix(self, &made, batches);
    trm_kept_batch *kept = keep(self, &made, sizeof made);
    if (!kept)
        return;
    if (self->last)
        self->last->next = kept;
    else
        self->all->first = kept;
    self->last = kept;
}

void trm_batch_keeper_finish(trm_batch_keeper *self, const trm_record_reader *reader)
{
    trm_kept_place end = keep_place(self, reader, NULL);
    if (!self->cache)
        return;
    self->all->end = end;
    trm_input_cache_finish(self->cache);
}
