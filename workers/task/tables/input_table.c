/* See input_table.h. */
#include "workers/task/tables/input_table.h"

#include "jobs/trireme_private.h"

#include "workers/input/plain_row.h"
#include "workers/task/columns/source_times.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

void trm_attempt_reject(trm_attempt *self, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    if (!self->failed) /* keep the first message, as trm_fail does */
        vsnprintf(self->err.text, sizeof self->err.text, format, args);
    va_end(args);
    trm_attempt_escape(self, TRM_EREFUSED);
}

void trm_attempt_lack_memory(trm_attempt *self)
{
    trm_attempt_escape(self, trm_err_set(&self->err, TRM_ENOMEM, "no memory for the fields of a record"));
}

/* ---- A job's sources ----------------------------------------------------------------------------------- */

trm_tables *trm_attempt_tables(trm_attempt *self)
{
    if (!self->tables && !(self->tables = calloc(1, sizeof *self->tables)))
        trm_attempt_lack_memory(self);
    return self->tables;
}

/* A number that the user typed may be a name. One in the kernel, or a parameter's default, is a position. */
static bool prefers_names(const trm_source *in, const trm_spec *spec)
{
    for (unsigned i = 0; i < spec->params_count; i++)
        if (spec->params[i].value == in->fields)
            return true;
    return in->reading & TRM_READ_NAMES;
}

static bool has_fields(const trm_attempt *self, unsigned source)
{
    return self->job->in[source].fields ||
           self->reader.rules[trm_attempt_source_in_plan(self, source)].needs_filter;
}

trm_input_table *trm_attempt_table(trm_attempt *self, unsigned source)
{
    if (source >= self->shape->sources || self->about->data[source] || !has_fields(self, source))
        trm_attempt_reject(
            self, "fields of source %u were requested, but it reads no files or has no .fields", source);
    trm_input_table *table = &trm_attempt_tables(self)->of[source];
    if (table->ready)
        return table;
    table->source = trm_attempt_source_in_plan(self, source);
    table->rules = &self->reader.rules[table->source];
    table->prefers_names =
        !(self->env->rules & TRM_RULE_POSITIONS) && prefers_names(&self->job->in[source], self->env->spec);
    table->takes_all_arrays = self->job->in[source].reading & TRM_READ_WHOLE_ROWS;
    trm_status status = trm_input_table_prepare(table, self, table->rules->fields);
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
    return table;
}

static bool reads_only_fields(const trm_source *in)
{
    if (in->map_batch)
        return !(in->reading & TRM_READ_WHOLE_ROWS);
    return in->fields && in->reading & TRM_READ_CHOSEN;
}

/* `source` has a typed file. */
static const trm_batch *schema_of(trm_attempt *self, unsigned source, bool narrows)
{
    trm_typed_table *typed;
    const trm_batch *schema = NULL;
    trm_status status =
        trm_record_reader_table(&self->reader, trm_attempt_source_in_plan(self, source), &typed, &self->err);
    if (status == TRM_OK && narrows) {
        const trm_parsed *columns = &trm_attempt_table(self, source)->columns;
        trm_typed_table_narrow(typed, columns->field, columns->count);
    }
    if (status == TRM_OK)
        status = trm_typed_table_schema(typed, &schema, &self->err);
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
    return schema;
}

static const trm_batch *typed_schema(trm_attempt *self, unsigned source)
{
    if (self->about->data[source] ||
        self->env->plan->source[trm_attempt_source_in_plan(self, source)].typed != TRM_TYPED_ALL)
        return NULL;
    return schema_of(self, source, reads_only_fields(&self->job->in[source]));
}

static bool has_times_to_match(const trm_attempt *self, unsigned source)
{
    if (self->shape->sources < 2 || trm_has_trait(self->env, TRM_TRAIT_OWN_TIMES))
        return false;
    return !self->reader.typed_tables[trm_attempt_source_in_plan(self, source)]->has_matched_times;
}

const trm_batch *trm_attempt_typed_schema(trm_attempt *self, unsigned source)
{
    const trm_batch *schema = typed_schema(self, source);
    if (!schema || !has_times_to_match(self, source))
        return schema;
    trm_typed_table *tables[TRM_SOURCES_MAX] = {0};
    for (unsigned i = 0; i < self->shape->sources; i++)
        if (typed_schema(self, i))
            tables[i] = self->reader.typed_tables[trm_attempt_source_in_plan(self, i)];
    trm_attempt_match_times(self, tables);
    return schema;
}

void trm_attempt_begin_source(trm_attempt *self, unsigned source)
{
    if (typed_schema(self, source))
        self->reader.typed_tables[trm_attempt_source_in_plan(self, source)]->has_matched_times = false;
    trm_attempt_typed_schema(self, source);
}

static trm_content content_of_cells(const trm_file_head *head, uint64_t bit)
{
    if (head->cells[TRM_CELL_NUMBER] & bit)
        return TRM_CONTENT_NUMBERS;
    if (head->cells[TRM_CELL_TEXT] & ~head->cells[TRM_CELL_DATE] & bit)
        return TRM_CONTENT_TEXT;
    return TRM_CONTENT_OTHER;
}

static trm_content content_of_untyped(trm_attempt *self, uint32_t in_plan, const char *name)
{
    const trm_format_file *first = &self->reader.typed_tables[in_plan]->first.raw;
    trm_text_rules rules = self->reader.cell_rules[in_plan];
    trm_file_head head;
    rules.surveys = true;
    rules.surveyed_from =
        trm_find_variable(&first->contents, (trm_field){.data = name, .len = strlen(name)}, 0);
    trm_status status =
        trm_file_head_read(&head, &rules, first->file, self->reader.stream.memory_bytes, &self->err);
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
    return content_of_cells(&head, 1);
}

static trm_content content_by_type(trm_attempt *self, unsigned source, uint32_t column)
{
    const trm_batch *schema = trm_attempt_typed_schema(self, source);
    if (!schema)
        schema = schema_of(self, source, false);
    if (column >= schema->count || !schema->column[column].name ||
        schema->column[column].type > TRM_COLUMN_BOOL)
        return TRM_CONTENT_OTHER;
    if (trm_column_is_untyped(&schema->column[column]))
        return content_of_untyped(self, trm_attempt_source_in_plan(self, source),
                                  schema->column[column].name);
    const char *content = schema->axes ? NULL : trm_attribute(schema->column[column].attributes, "content");
    if (content)
        return strcmp(content, "numbers") == 0 ? TRM_CONTENT_NUMBERS : TRM_CONTENT_OTHER;
    uint32_t type = schema->column[column].type;
    return type == TRM_COLUMN_TEXT || type == TRM_COLUMN_BOOL ? TRM_CONTENT_TEXT : TRM_CONTENT_NUMBERS;
}

bool trm_private_holds_numbers(trm_task *task, unsigned source, uint32_t column)
{
    const trm_input_table *table = trm_attempt_table(trm_attempt_of(task), source);
    const trm_file_head *head = &table->first.head;
    trm_content content = trm_column_content(task, source, column); /* surveys the column */
    if (head->typed || trm_input_table_derived(table, column))
        return content == TRM_CONTENT_NUMBERS;
    return !((head->cells[TRM_CELL_TEXT] | head->cells[TRM_CELL_DATE]) & trm_column_bit(column % 63));
}

const trm_parsed *trm_columns(trm_task *task, unsigned source)
{
    return &trm_attempt_table(trm_attempt_of(task), source)->columns;
}

trm_content trm_column_content(trm_task *task, unsigned source, uint32_t column)
{
    trm_attempt *self = trm_attempt_of(task);
    trm_attempt_forgo_storing(self);
    trm_input_table *table = trm_attempt_table(self, source);
    trm_file_head *head = &table->first.head;
    const trm_derived *derived = trm_input_table_derived(table, column);
    if (derived && derived->part)
        return derived->part == TRM_DATE_SEASON ? TRM_CONTENT_TEXT : TRM_CONTENT_NUMBERS;
    if (head->typed)
        return content_by_type(self, source, column);
    uint32_t from = column - column % 63; /* the last bit stands for several columns */
    if (table->first.file && table->surveyed != from + 1) {
        trm_text_rules rules = *table->rules;
        rules.surveys = true;
        rules.surveyed_from = from;
        trm_status status =
            trm_file_head_read(head, &rules, table->first.file, self->reader.stream.memory_bytes, &self->err);
        if (status != TRM_OK)
            trm_attempt_escape(self, status);
        table->surveyed = from + 1;
    }
    return content_of_cells(head, trm_column_bit(column - from));
}

/* ---- A record ------------------------------------------------------------------------------------------ */

__attribute__((noinline)) static trm_input_table *turn_to_record(trm_attempt *self, const trm_record *record)
{
    if (record != &self->reader.record || !self->reader.file)
        trm_attempt_reject(self, "trm_fields works only on the record of a file that map was given");
    trm_input_table *table = trm_attempt_table(self, record->source);
    trm_status status = TRM_OK;
    if (table->own.file != self->reader.file)
        status = trm_input_table_turn_to(table, self, self->reader.file);
    if (status != TRM_OK)
        trm_attempt_escape(self, status);
    trm_input_table_warn(table, self, record);
    self->reader.examined = true;
    return table;
}

[[noreturn]] static void reject_quotes(trm_attempt *self, const trm_input_table *table,
                                       trm_split_result result, const trm_record *record)
{
    if (result == TRM_SPLIT_NO_MEMORY)
        trm_attempt_lack_memory(self);
    trm_attempt_reject(self, "field %zu has %s: \"%.80s\"; %s", table->split.count + 1,
                       result == TRM_SPLIT_UNCLOSED ? "a quote that is never closed"
                                                    : "text after its closing quote",
                       record->data,
                       trm_line_advice(record->data, record->len,
                                       "close the quote or double it, or read quotes as text with "
                                       "--separator in place of --records csv"));
}

[[noreturn]] static void reject_short(trm_attempt *self, const trm_input_table *table,
                                      const trm_record *record)
{
    const char *advice = table->split.count > 1 ? ""
                         : !table->rules->csv && strpbrk(record->data, ",;")
                             ? " (use --records csv or --separator if it has another separator)"
                         : record->offset == table->own.head.preamble
                             ? " (use --skip-lines N to skip a title, or set --separator)"
                             : "";
    if (trm_line_is_json(record->data, record->len))
        advice = " (" TRM_JSON_ADVICE ")";
    trm_attempt_reject(self, "no field %zu in \"%.80s\"%s", table->needed, record->data, advice);
}

__attribute__((noinline)) static void check_surplus(trm_attempt *self, const trm_input_table *table,
                                                    const trm_record *record)
{
    for (size_t i = table->allowed; i < table->split.count; i++)
        if (table->split.field[i].len)
            trm_attempt_reject(self,
                               "the row has %zu fields, but * stands for the %zu of the first row: "
                               "\"%.80s\"; give a range such as 1-%zu",
                               table->split.count, table->allowed, record->data, table->allowed);
}

/* Gives the row the header's width. Spreadsheets omit empty cells at the end of a row, or add some. */
__attribute__((noinline)) static void fit_header(trm_attempt *self, trm_input_table *table,
                                                 const trm_record *record)
{
    trm_splitter *split = &table->split;
    size_t width = table->own.names.count;
    const char *advice =
        "use --skip-lines N if a title is above the header, set --separator, or quote the field";
    if (split->count == 1)
        trm_layout_warn_of_header(&table->own, self, record);
    if (split->count > width && trm_layout_is_other_header(&table->own, record->data))
        advice = TRM_OTHER_HEADER_ADVICE;
    for (size_t i = width; i < split->count; i++)
        if (split->field[i].len)
            trm_attempt_reject(
                self, "the row has %zu fields, but the header \"%.80s\" has %zu: \"%.80s\"; %s", split->count,
                table->own.header, width, record->data, trm_line_advice(record->data, record->len, advice));
    if (split->count > width && !trm_dialect_join(table->own.dialect, split->field, width, &table->line))
        trm_attempt_lack_memory(self);
    if (split->count > width) {
        split->count = width;
        table->row.line = (char *)table->line.data;
        table->row.len = table->line.len;
    }
    if (!trm_splitter_pad(split, width))
        trm_attempt_lack_memory(self);
}

/* Rewrites the row as the source's first file would have it. */
__attribute__((noinline)) static void rearrange(trm_attempt *self, trm_input_table *table)
{
    trm_parsed *row = &table->row;
    if (!trm_splitter_reserve(&table->arranged, row->width))
        trm_attempt_lack_memory(self);
    for (uint32_t i = 0; i < row->width; i++) {
        table->arranged.field[i] = row->all[table->own.header ? table->order[i] : i];
        table->arranged.field[i].column = i;
    }
    row->all = table->arranged.field;
    trm_dialect_join(table->first.dialect, row->all, row->width, &table->line);
    if (!trm_writer_ok(&table->line))
        trm_attempt_lack_memory(self);
    row->line = (char *)table->line.data;
    row->len = table->line.len;
    row->quoted = table->first.dialect.quotes && memchr(row->line, '"', row->len);
}

__attribute__((noinline)) static void mark_commas(trm_input_table *table)
{
    uint64_t commas = table->own.head.commas, unsure = table->own.head.unsure;
    for (size_t i = 0; i < table->split.count; i++) {
        table->split.field[i].comma = commas >> (i < 63 ? i : 63) & 1;
        table->split.field[i].unsure = unsure >> (i < 63 ? i : 63) & 1;
    }
}

__attribute__((noinline)) static void split_any(trm_attempt *self, trm_input_table *table,
                                                const trm_record *record)
{
    trm_splitter *split = &table->split;
    trm_split_result result = trm_splitter_split_padded(split, table->own.dialect, record->data, record->len);
    if (result != TRM_SPLIT_DONE && !table->rules->csv) /* then stray quotes are text */
        result = trm_splitter_split(split, (trm_dialect){.separator = table->own.dialect.separator},
                                    record->data, record->len);
    if (result != TRM_SPLIT_DONE)
        reject_quotes(self, table, result, record);
}

__attribute__((always_inline)) static inline const trm_splitter *
split_text(trm_attempt *self, trm_input_table *table, const trm_record *record)
{
    trm_splitter *split = &table->split;
    if (!trm_splitter_split_plain(split, table->own.dialect, record->data, record->len))
        split_any(self, table, record);
    if (table->own.header && split->count != table->own.names.count)
        fit_header(self, table, record);
    if (table->own.header && split->count > 1 && trm_layout_may_name(&table->own, &split->field[0]) &&
        trm_layout_may_name(&table->own, &split->field[1]))
        trm_layout_warn_of_header(&table->own, self, record);
    if (split->count < table->needed && !(table->rules->reading & TRM_READ_RAGGED))
        reject_short(self, table, record);
    if (split->count > table->allowed)
        check_surplus(self, table, record);
    if (table->own.head.commas | table->own.head.unsure)
        mark_commas(table);
    return split;
}

/* By words, as it was just written: a wider load would wait until those stores have reached the cache. */
static inline void copy_field(trm_field *to, const trm_field *from)
{
    to->data = from->data;
    to->len = from->len;
    trm_store_u64((char *)to + offsetof(trm_field, column),
                  trm_load_u64((const char *)from + offsetof(trm_field, column)));
}

/* Appends the parts of dates to the row, unless the reader has. */
__attribute__((noinline)) static void extend_row(trm_attempt *self, trm_input_table *table)
{
    trm_parsed *row = &table->row;
    if (self->reader.lines && self->env->plan->source[table->source].typed == TRM_TYPED_ALL)
        return;
    if (!trm_splitter_reserve(&table->extended, row->width + table->hidden))
        trm_attempt_lack_memory(self);
    row->all = memcpy(table->extended.field, row->all, row->width * sizeof *row->all);
    for (const trm_derived *one = table->derived; one < table->derived + table->derived_count; one++) {
        trm_field date = row->all[one->base];
        int64_t value = trm_date_part_of_text(one->part, date);
        if (value == TRM_DATE_INVALID)
            trm_attempt_reject(self,
                               "'%s' needs a date like 2000-01-31, not \"%.*s\" (correct it, or leave out "
                               "its row with --skip-bad-records)",
                               one->name, trm_shown_len(date.len), date.data);
        trm_string text = trm_date_part_text(one->part, value);
        table->extended.field[one->column] =
            (trm_field){.data = text.data, .len = text.len, .column = one->column};
    }
}

__attribute__((always_inline)) static inline trm_input_table *split_record(trm_attempt *self,
                                                                           const trm_record *record)
{
    trm_input_table *table =
        self->tables && record == &self->reader.record ? &self->tables->of[record->source] : NULL;
    if (!table || !table->ready || table->own.file != self->reader.file || !self->reader.examined)
        table = turn_to_record(self, record);
    trm_parsed *row = &table->row;
    row->line = record->data;
    row->len = record->len;
    const trm_typed_table *typed = self->reader.typed;
    const trm_splitter *split =
        typed && self->reader.lines ? &typed->text.fields : split_text(self, table, record);
    row->quoted = split->quoted;
    row->mirrored = table->own.head.mirrored;
    row->all = split->field;
    row->width = split->count;
    if (table->rearranges)
        rearrange(self, table);
    return table;
}

const trm_parsed *trm_attempt_split_record(trm_attempt *self, const trm_record *record)
{
    return &split_record(self, record == self->place.shown ? &self->reader.record : record)->row;
}

const trm_parsed *trm_fields(trm_task *task, const trm_record *record)
{
    trm_attempt *self = trm_attempt_of(task);
    trm_input_table *table = split_record(self, record == self->place.shown ? &self->reader.record : record);
    const trm_parsed *row = &table->row;
    if (table->hidden)
        extend_row(self, table);
    const trm_field *all = row->all, *asked = table->asked;
    const size_t width = row->width + table->hidden;
    for (trm_field *to = table->chosen.field, *end = to + row->count; to < end; to++, asked++)
        copy_field(to, asked->column < width ? &all[asked->column] : asked);
    return row;
}
