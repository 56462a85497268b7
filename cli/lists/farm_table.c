#include "config.h" /* system extensions, before any header of the system */

#include "cli/lists/farm_table.h"

#include "jobs/plan/record_begins.h"
#include "workers/input/file_head.h"

#include <inttypes.h>
#include <stdlib.h>

#define SAMPLE_BYTES (32u << 10) /* decide the separator */
#define AT_LINE "%.400s, line %" PRIu64 ": "

typedef struct reading {
    trm_farm_table *table;
    trm_dialect dialect;
    trm_splitter fields;
    trm_writer cells, header;
    size_t width; /* of the first row */
    uint64_t line;
} reading;

static trm_status no_memory(trm_err *err)
{
    return trm_err_set(err, TRM_ENOMEM, "no memory for the values");
}

/* Sets the dialect, and *preamble to the bytes before the first row. */
static trm_status examine(reading *self, size_t *preamble, const char *text, size_t len, trm_err *err)
{
    const trm_farm_table *table = self->table;
    const char given[] = {table->separator, 0};
    trm_text_rules rules = {.reading = TRM_READ_TABLE,
                            .separators = given[0] ? given : ",;\t",
                            .csv = true,
                            .header = table->has_header};
    trm_file_head head = {0};
    trm_status status = TRM_AGAIN;
    if (memchr(text, 0, len))
        return trm_err_set(err, TRM_EINPUT, "%.400s has zero bytes: save the table as plain CSV in UTF-8",
                           table->name);
    for (size_t most = SAMPLE_BYTES; status == TRM_AGAIN; most *= 2)
        status = trm_file_head_examine(&head, &rules, text, len < most ? len : most, len <= most);
    if (status != TRM_OK)
        return no_memory(err);
    if (head.rival)
        return trm_err_set(err, TRM_EINPUT,
                           "%.400s: both commas and %s could separate the columns: choose with --colsep",
                           table->name, head.rival == ';' ? "semicolons" : "tabs");
    self->dialect = (trm_dialect){head.separator, true};
    *preamble = (size_t)head.preamble;
    return TRM_OK;
}

/* Returns the bytes of the row at `text`, without its newline. */
static size_t measure_row(const char *text, size_t len, char separator)
{
    trm_csv state = TRM_CSV_OPEN;
    bool begins_cell = true;
    for (size_t at = 0; at < len; at++) {
        state = trm_csv_step(state, separator, begins_cell ? '\n' : 0, text[at]);
        if (text[at] == '\n' && state == TRM_CSV_OPEN)
            return at;
        begins_cell = text[at] == separator;
    }
    return len;
}

/* A field with doubled quotes is a copy outside the row. */
static bool is_quoted(trm_field field, const char *row, size_t len)
{
    uintptr_t offset = (uintptr_t)field.data - (uintptr_t)row;
    return offset > len || (offset && row[offset - 1] == '"');
}

static trm_status split_row(reading *self, const char *row, size_t len, trm_err *err)
{
    trm_split_result result = trm_splitter_split(&self->fields, self->dialect, row, len);
    if (result == TRM_SPLIT_NO_MEMORY)
        return no_memory(err);
    if (result != TRM_SPLIT_DONE)
        return trm_err_set(
            err, TRM_EINPUT,
            AT_LINE
            "column %zu has %s closing quote: put the whole value in quotes, and double those inside it",
            self->table->name, self->line, self->fields.count + 1,
            result == TRM_SPLIT_UNCLOSED ? "no" : "text after its");
    trm_writer_reset(&self->cells);
    for (size_t i = 0; i < self->fields.count; i++) {
        trm_field field = self->fields.field[i];
        if (!is_quoted(field, row, len))
            field = trm_field_trim(field);
        trm_put_bytes(&self->cells, field.data, field.len);
        trm_put_u8(&self->cells, 0);
    }
    return trm_writer_ok(&self->cells) ? TRM_OK : no_memory(err);
}

static trm_status take_row(reading *self, trm_err *err)
{
    trm_farm_table *table = self->table;
    const trm_writer *cells = &self->cells;
    size_t count = self->fields.count;
    if (cells->len == count) {
        table->had_empty_row |= count > 1 || self->fields.quoted;
        return TRM_OK;
    }
    if (count > 1 && cells->len == self->header.len &&
        memcmp(cells->data, self->header.data, cells->len) == 0) {
        table->had_second_header = true;
        return TRM_OK;
    }
    if (!self->width && table->has_header)
        trm_put_bytes(&self->header, cells->data, cells->len);
    if (!self->width)
        self->width = count;
    if (!trm_writer_ok(&self->header))
        return no_memory(err);
    if (count != self->width)
        return trm_err_set(err, TRM_EINPUT,
                           AT_LINE "the number of columns is %zu, but %zu in the first row: correct the row, "
                                   "remove any title or comment, or name the separator with --colsep",
                           table->name, self->line, count, self->width);
    return table->visit(table->context, (const char *)cells->data, cells->len - 1, self->line, err);
}

static trm_status read_rows(reading *self, const char *text, size_t len, trm_err *err)
{
    size_t at = 0;
    trm_status status = examine(self, &at, text, len, err);
    self->line = 1 + trm_count_newlines((const uint8_t *)text, at);
    while (at < len && status == TRM_OK) {
        size_t bytes = measure_row(text + at, len - at, self->dialect.separator), kept = bytes;
        while (kept && text[at + kept - 1] == '\r')
            kept--;
        size_t mark = trm_text_mark_bytes(text + at, kept); /* of a file that `cat` has appended */
        status = split_row(self, text + at + mark, kept - mark, err);
        if (status == TRM_OK)
            status = take_row(self, err);
        self->line += 1 + trm_count_newlines((const uint8_t *)text + at, bytes);
        at += bytes + 1;
    }
    return status;
}

trm_status trm_farm_table_read(trm_farm_table *self, const void *bytes, size_t len, trm_err *err)
{
    reading now = {.table = self};
    char *text = calloc(1, len + 1);
    if (!text)
        return no_memory(err);
    if (len)
        memcpy(text, bytes, len);
    trm_status status = trm_text_clean(&text, &len, self->encoding, self->name, err);
    if (status == TRM_OK)
        status = read_rows(&now, text, len, err);
    free(text);
    trm_splitter_close(&now.fields);
    trm_writer_close(&now.cells);
    trm_writer_close(&now.header);
    return status;
}
