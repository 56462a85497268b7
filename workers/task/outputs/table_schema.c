/* The columns of a table_part.h.
 *
 *     names    .columns, else the header, else key, value, key1 …; a record without either is one "line"
 *     types    a bundled job's own, else .columns, else the pair's field or the source's column of that name
 */
#include "config.h"

#include "workers/task/outputs/table_part.h"

#include "jobs/output/output_check.h"
#include "workers/task/stages/collected.h"

#include <stdlib.h>
#include <strings.h>

/* ---- Types ---- */

static void inherit_from_text(trm_attempt *attempt, trm_table_column *column, unsigned source,
                              uint32_t number)
{
    const trm_derived *derived = trm_input_table_derived(trm_attempt_table(attempt, source), number);
    if (derived && derived->part != TRM_DATE_SEASON)
        column->type = (trm_stored_column){.type = TRM_COLUMN_I64, .bits = 64};
}

void trm_table_warn_of_unit(trm_task *task, const trm_batch *schema, uint32_t number)
{
    const trm_column *from = &schema->column[number];
    if (from->units && (!schema->axes || strstr(from->units, " since ")))
        trm_warning(task, "the output has '%.80s' as bare numbers, without its unit '%.80s' [note]",
                    from->name, from->units);
}

void trm_table_part_inherit(trm_table_part *self, trm_table_column *column, unsigned source, uint32_t number)
{
    trm_attempt *attempt = self->attempt;
    const trm_batch *schema = trm_attempt_typed_schema(attempt, source);
    if (!schema) {
        inherit_from_text(attempt, column, source, number);
        return;
    }
    const trm_column *from = &schema->column[number];
    const trm_settling *settling =
        attempt->reader.typed_tables[trm_attempt_source_in_plan(attempt, source)]->settled.of[number];
    bool is_declared = settling && settling->cast.is_declared;
    column->type = trm_stored_type_of(from, schema->axes && !is_declared);
    column->is_inherited = !is_declared || !from->is_float32; /* such a float has its shortest digits */
    column->is_untyped = trm_column_is_untyped(from);
    column->loses_empty =
        !attempt->env->plan->source[trm_attempt_source_in_plan(attempt, source)].types_text &&
        from->type == TRM_COLUMN_TEXT && column->type.spelling <= TRM_SPELLS_BYTES &&
        !attempt->reader.rules[trm_attempt_source_in_plan(attempt, source)].marks_empty;
    trm_table_warn_of_unit(&attempt->task, schema, number);
}

static bool is_named(const trm_column *column, trm_string name)
{
    return column->name && strlen(column->name) == name.len && memcmp(column->name, name.data, name.len) == 0;
}

/* Returns the source's column of that name, or TRM_NOT_FOUND. A name may occur twice, so the search begins at
 * `place`. A chosen field need not be among the columns of the files. */
static uint32_t find_named(trm_attempt *attempt, unsigned source, trm_string name, size_t place)
{
    const trm_batch *schema = trm_attempt_typed_schema(attempt, source);
    for (size_t i = place; i < place + schema->count; i++)
        if (is_named(&schema->column[i % schema->count], name))
            return (uint32_t)(i % schema->count);
    if (!attempt->job->in[source].fields)
        return TRM_NOT_FOUND;
    const trm_parsed *chosen = &trm_attempt_table(attempt, source)->columns;
    for (size_t i = 0; i < chosen->count; i++)
        if (is_named(&schema->column[chosen->field[i].column], name))
            return chosen->field[i].column;
    return TRM_NOT_FOUND;
}

static void inherit_part_by_name(trm_attempt *attempt, trm_table_column *column, unsigned source,
                                 trm_string name)
{
    if (attempt->about->data[source] || !attempt->job->in[source].fields)
        return;
    const trm_input_table *table = trm_attempt_table(attempt, source);
    for (size_t i = 0; i < table->derived_count; i++)
        if (is_named(&(trm_column){.name = table->derived[i].name}, name))
            inherit_from_text(attempt, column, source, table->derived[i].column);
}

static void inherit_by_name(trm_table_part *self, trm_table_column *column, trm_string name)
{
    for (unsigned source = self->attempt->shape->sources; source-- > 0;) {
        const trm_batch *schema = trm_attempt_typed_schema(self->attempt, source);
        if (!schema) {
            inherit_part_by_name(self->attempt, column, source, name);
            continue;
        }
        uint32_t number = find_named(self->attempt, source, name, (size_t)(column - self->column));
        if (number != TRM_NOT_FOUND) {
            trm_table_part_inherit(self, column, source, number);
            return;
        }
        if (schema->axes) /* what a job computes from arrays */
            column->type = (trm_stored_column){.type = TRM_COLUMN_F64, .bits = 64};
    }
}

static const trm_output *output_of(const trm_table_part *self)
{
    return &self->attempt->job->out[self->output];
}

static trm_table_column *add_typed(trm_table_part *self, trm_string name)
{
    static const trm_column_type types[] = {
        ['u'] = TRM_COLUMN_U64, ['i'] = TRM_COLUMN_I64, ['f'] = TRM_COLUMN_F64};
    trm_table_column *column = trm_table_part_add_column(self);
    if (output_of(self)->format == TRM_RECORDS)
        inherit_by_name(self, column, name);
    else
        column->field =
            trm_output_field_type(self->attempt->shape, self->output, (size_t)(column - self->column));
    if (column->field != 's')
        column->type = (trm_stored_column){.type = types[(uint8_t)column->field], .bits = 64};
    return column;
}

/* ---- Names ---- */

static bool is_taken(const trm_table_part *self, const trm_table_column *column)
{
    for (const trm_table_column *other = self->column; other < column; other++)
        if (strcmp(other->type.name, column->type.name) == 0)
            return true;
    return false;
}

/* pandas cannot open a file that has a name twice. */
static void set_name(trm_table_part *self, trm_table_column *column, trm_string name)
{
    char *own = calloc(name.len + TRM_NUMBER_BYTES, 1);
    if (!own)
        trm_attempt_lack_memory(self->attempt);
    column->type.name = memcpy(own, name.data, name.len);
    if (!*own)
        sprintf(own, "column%u", (unsigned)(column - self->column) + 1);
    char *end = own + strlen(own);
    for (unsigned copy = 1; is_taken(self, column); copy++)
        sprintf(end, "_%u", copy);
}

static void take_listed(trm_table_part *self)
{
    for (const char *list = output_of(self)->columns; list;) {
        trm_listed_column listed;
        if (trm_column_list_next(&listed, &list, &self->attempt->err) != TRM_OK)
            trm_attempt_misuse(self->attempt);
        trm_table_column *column = add_typed(self, listed.name);
        if (listed.has_type) {
            column->type = listed.type;
            column->is_inherited = false;
        }
        set_name(self, column, listed.name);
    }
}

/* Leaves the names in self->fields. Returns false if there are none that fit. */
static bool split_header(trm_table_part *self)
{
    trm_attempt *attempt = self->attempt;
    const trm_output *out = output_of(self);
    bool failed_before = attempt->failed;
    const char *header = trm_attempt_header_of(attempt, self->output);
    if (attempt->failed && !failed_before)
        trm_attempt_escape(attempt, TRM_EREFUSED);
    if (!header)
        return false;
    trm_dialect dialect = {strchr(header, '\t') ? '\t' : ',', true};
    if (out->format == TRM_RECORDS)
        dialect = trm_attempt_written_dialect(attempt);
    trm_split_result result = trm_splitter_split(&self->fields, dialect, header, strlen(header));
    if (result == TRM_SPLIT_NO_MEMORY)
        trm_attempt_lack_memory(attempt);
    if (result != TRM_SPLIT_DONE)
        return false;
    return out->format == TRM_RECORDS ||
           trm_output_takes_columns(attempt->shape, self->output, self->fields.count);
}

static void take_header(trm_table_part *self)
{
    for (size_t i = 0; i < self->fields.count; i++) {
        trm_string name = {self->fields.field[i].data, self->fields.field[i].len};
        if (i == (size_t)(self->end - self->column))
            add_typed(self, name);
        set_name(self, &self->column[i], name);
    }
}

static void take_row(trm_table_part *self, const trm_row *row, const char *stem)
{
    if (row->open)
        trm_refuse_input(&self->attempt->task, "the output's values have any length, but Parquet needs "
                                               "columns: name them in .columns, or write CSV");
    for (uint32_t i = 1, count = row->numbers + row->text; i <= count; i++) {
        char text[TRM_NUMBER_BYTES];
        trm_string name = {text, (size_t)snprintf(text, sizeof text, "%s%u", stem, i) - (count == 1)};
        set_name(self, add_typed(self, name), name);
    }
}

trm_table_part *trm_table_part_ready(trm_attempt *attempt, uint32_t output)
{
    trm_table_part *self = trm_table_part_of(attempt, output);
    if (self->next)
        return self;
    if (output_of(self)->columns) {
        take_listed(self);
    } else if (split_header(self)) {
        take_header(self);
    } else if (output_of(self)->format != TRM_RECORDS) {
        take_row(self, &attempt->shape->out_key[output], "key");
        take_row(self, &attempt->shape->out_value[output], "value");
    }
    self->is_one_field = !self->column;
    if (self->is_one_field)
        set_name(self, trm_table_part_add_column(self), (trm_string){"line", strlen("line")});
    for (trm_table_column *it = self->column; it < self->end; it++)
        if (!it->type.name)
            set_name(self, it, (trm_string){"", 0});
    trm_table_part_settle(self);
    return self;
}
