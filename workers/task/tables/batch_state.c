/* Creates the state of batch_state.h. Also the functions of trireme.h that need no batch. */
#include "workers/task/tables/batch_state.h"

#include "workers/input/dates/dating.h"

#include <assert.h>
#include <stdarg.h>
#include <stdlib.h>

#define TEXT_ROWS_MAX 1024u /* so that a batch and its text stay in the second-level cache */
#define TEXT_CELLS_MAX 16384u

const char trm_absent_cell[TRM_PAD_BYTES];

/* Sets `same` in all columns. Their numbers are below `width`. */
static bool find_repeated(trm_batches *self, size_t width)
{
    size_t *first = calloc(width + 1, sizeof *first);
    if (!first)
        return false;
    for (size_t i = self->batch.count; i-- > 0;)
        first[self->own[i].like.column] = i;
    for (size_t i = 0; i < self->batch.count; i++)
        self->own[i].same = first[self->own[i].like.column];
    free(first);
    return true;
}

static bool allocate(trm_batches *self, const trm_parsed *columns)
{
    size_t count = columns->count;
    self->rows_max = TEXT_CELLS_MAX / (count + 1) + 1;
    if (self->rows_max > TEXT_ROWS_MAX)
        self->rows_max = TEXT_ROWS_MAX;
    self->column = calloc(2 * count + 1, sizeof *self->column);
    self->own = calloc(count + 1, sizeof *self->own);
    self->line = calloc(self->rows_max, sizeof *self->line);
    self->mark_bytes = calloc(self->rows_max, sizeof *self->mark_bytes);
    self->cells = calloc(self->rows_max * count + 1, sizeof *self->cells);
    if (!self->column || !self->own || !self->line || !self->mark_bytes || !self->cells)
        return false;
    self->batch = (trm_batch){.column = self->column, .count = count};
    for (size_t i = 0; i < count; i++) {
        trm_batch_column *own = &self->own[i];
        own->like.column = columns->field[i].column;
        if (!(own->name = strndup(columns->field[i].data, columns->field[i].len)))
            return false;
        self->column[i] = (trm_column){.name = own->name, .text = self->cells + i * self->rows_max};
    }
    return true;
}

trm_batches *trm_attempt_batches(trm_attempt *self, unsigned source)
{
    trm_input_table *table = trm_attempt_table(self, source);
    if (table->batches)
        return table->batches;
    trm_batches *made = calloc(1, sizeof *made);
    if (!made || !allocate(made, &table->columns) ||
        !find_repeated(made, table->needed + table->columns.width + table->hidden)) {
        trm_batches_destroy(made);
        trm_attempt_lack_memory(self);
    }
    made->is_typed = self->env->plan->source[table->source].typed == TRM_TYPED_ALL;
    made->vectors = trm_text_vectors_best();
    table->batches = made;
    return made;
}

char *trm_batches_keep(trm_batches *self, trm_attempt *attempt, size_t len)
{
    trm_writer *kept = &self->unquoted;
    if (!kept->len) { /* earlier copies must not move, so the first one makes room for all */
        if (!trm_writer_extend(kept, attempt->reader.room + TRM_PAD_BYTES))
            trm_attempt_lack_memory(attempt);
        kept->len = 0;
    }
    assert(kept->len + len + TRM_PAD_BYTES <= kept->capacity);
    return (char *)trm_writer_extend(kept, len);
}

const trm_batch *trm_schema(trm_task *task, unsigned source)
{
    trm_attempt *self = trm_attempt_of(task);
    if (source >= self->shape->sources)
        trm_attempt_reject(self, "the schema of source %u was requested, but the job has %u", source,
                           self->shape->sources);
    const trm_batch *all = trm_attempt_typed_schema(self, source);
    if (!all || !self->job->in[source].fields)
        return all;
    trm_batches *batches = trm_attempt_batches(self, source);
    trm_column *column = batches->column + batches->batch.count;
    for (size_t i = 0; i < batches->batch.count; i++)
        column[i] = all->column[batches->own[i].like.column];
    batches->schema = *all;
    batches->schema.column = column;
    batches->schema.count = batches->batch.count;
    return &batches->schema;
}

const trm_batch *trm_whole_array(trm_task *task, unsigned source, const char *name)
{
    trm_attempt *self = trm_attempt_of(task);
    if (!trm_schema(task, source))
        return NULL;
    trm_typed_table *table = self->reader.typed_tables[trm_attempt_source_in_plan(self, source)];
    if (!table->names.lead)
        return NULL;
    const trm_batch *array;
    uint32_t variable = trm_find_beside(&table->first.raw.contents, table->names.lead->name,
                                        (trm_field){.data = name, .len = strlen(name)});
    trm_status status =
        trm_whole_arrays_get(&table->first.arrays, &array, &table->first.raw, variable, &self->err);
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
    return array;
}

trm_date trm_date_of(trm_task *task, const char *const *attributes, double time)
{
    const char *units = trm_attribute(attributes, "units"), *calendar = trm_attribute(attributes, "calendar");
    trm_time_units parsed;
    trm_date date;
    if (!units || !trm_time_units_parse(&parsed, units, trm_calendar_named(calendar)))
        trm_refuse_input(task,
                         "times with the units '%.100s' and the calendar '%.40s' have no dates: convert the "
                         "input to units such as 'days since 2000-01-01'",
                         units ? units : "", calendar ? calendar : "standard");
    if (!trm_time_local_date(&date, time, &parsed))
        trm_refuse_input(task, "the time %g %.100s has no date: correct the input", time, units);
    return trm_dating_shift(date);
}

void trm_refuse_input(trm_task *task, const char *format, ...)
{
    trm_attempt *self = trm_attempt_of(task);
    va_list args;
    va_start(args, format);
    vsnprintf(self->err.text, sizeof self->err.text, format, args);
    va_end(args);
    __atomic_store_n(&self->board->record, 0, __ATOMIC_RELAXED); /* no single record is to blame */
    trm_attempt_escape(self, TRM_ETEXT);
}
