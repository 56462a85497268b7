/* Divides pairs and records into the cells of a table_part.h. */
#include "workers/task/outputs/table_part.h"

static void put_text(trm_table_part *self, trm_string text)
{
    trm_table_part_set_text(self, self->next, text, text.len);
    trm_table_part_advance(self, self->next + 1);
}

void trm_table_part_put_field(trm_table_part *self, trm_string field)
{
    trm_table_column *column = self->next;
    if (!field.len && column->loses_empty) {
        column->loses_empty = false;
        trm_warning(&self->attempt->task,
                    "this job reads an empty text and a null alike, so both are null in the output's column "
                    "'%.80s' [note]",
                    column->type.name);
    }
    if (!field.len)
        trm_table_part_set_null(self, column);
    else if (!column->is_text)
        column->word[self->rows] = trm_table_part_parse(self, column, field);
    else if (trm_is_empty_mark(field.data, field.len))
        trm_table_part_set_text(self, column, (trm_string){"", 0}, 0);
    else
        trm_table_part_set_text(self, column, field, field.len);
    trm_table_part_advance(self, column + 1);
}

/* Fills the rest of the row. */
static void put_fields(trm_table_part *self, trm_dialect dialect, trm_string line)
{
    trm_splitter *fields = &self->fields;
    size_t count = (size_t)(self->end - self->next);
    trm_split_result result = trm_splitter_split(fields, dialect, line.data, line.len);
    if (result == TRM_SPLIT_NO_MEMORY || !trm_splitter_pad(fields, count))
        trm_attempt_lack_memory(self->attempt);
    if (result != TRM_SPLIT_DONE || fields->count > count)
        trm_attempt_reject(self->attempt,
                           "the row \"%.*s\" has a stray quote, or more fields than its %zu columns: correct "
                           "it, or write text",
                           trm_shown_len(line.len), line.data, count);
    for (size_t i = 0; i < count; i++)
        trm_table_part_put_field(self, (trm_string){fields->field[i].data, fields->field[i].len});
}

/* A job without .fields has no dialect, so a row that it copies from CSV or Parquet would be one field. */
static void expect_tabs(const trm_table_part *self, trm_string record)
{
    if (self->end - self->column > 1 && record.len && !memchr(record.data, '\t', record.len))
        trm_attempt_reject(self->attempt,
                           "the output has several columns, but the row \"%.*s\" has no TAB: put TABs "
                           "between its fields, or give the source .fields to use the input's separator",
                           trm_shown_len(record.len), record.data);
}

void trm_table_part_put_record(trm_table_part *self, trm_string record)
{
    if (self->is_one_field) {
        put_text(self, record);
        return;
    }
    trm_dialect dialect = trm_attempt_written_dialect(self->attempt);
    if (!self->attempt->tables->written)
        expect_tabs(self, record);
    put_fields(self, dialect, record);
}

/* Returns the bytes that follow. */
static trm_string put_numbers(trm_table_part *self, trm_string bytes, size_t count)
{
    for (; count; count--, bytes.data += sizeof(uint64_t), bytes.len -= sizeof(uint64_t)) {
        trm_table_column *column = self->next;
        uint64_t word = column->word[self->rows] = trm_load_u64(bytes.data);
        if ((column->field == 'u') != (column->type.type == TRM_COLUMN_U64) && word > INT64_MAX) {
            char text[TRM_NUMBER_BYTES];
            trm_table_part_refuse(self, column,
                                  (trm_string){text, trm_number_format(column->field, &word, text)});
        }
        trm_table_part_advance(self, column + 1);
    }
    return bytes;
}

static void put_string(trm_table_part *self, trm_string text)
{
    if (self->next->is_text && self->next->type.spelling <= TRM_SPELLS_BYTES)
        put_text(self, text);
    else
        trm_table_part_put_field(self, text);
}

static void expect_fit(trm_attempt *attempt, const trm_row *row, const char *what, size_t len)
{
    if (!trm_row_fits(row, len))
        trm_attempt_escape(attempt, trm_row_refuse(row, what, len, &attempt->err));
}

void trm_table_part_put_pair(trm_table_part *self, trm_string key, trm_string value)
{
    trm_attempt *attempt = self->attempt;
    const trm_row *keys = &attempt->shape->out_key[self->output],
                  *values = &attempt->shape->out_value[self->output];
    if (attempt->job->out[self->output].format == TRM_RECORDS || self->is_one_field)
        trm_attempt_reject(
            attempt,
            "a pair was emitted to an output that has no columns for pairs: leave out --format parquet");
    expect_fit(attempt, keys, "key", key.len);
    expect_fit(attempt, values, "value", value.len);
    size_t left = (size_t)(self->end - self->column) - keys->numbers - keys->text;
    if (values->open && value.len != left * sizeof(uint64_t))
        trm_attempt_reject(attempt, "a value of %zu numbers was emitted, but .columns names %zu",
                           value.len / sizeof(uint64_t), left);
    key = put_numbers(self, key, keys->numbers);
    if (keys->text)
        put_string(self, key);
    value = put_numbers(self, value, values->text ? values->numbers : left);
    if (values->text && left == values->numbers + 1)
        put_string(self, value);
    else if (values->text)
        put_fields(self, (trm_dialect){.separator = '\t'}, value);
}
