/* One attempt's part of an output in Parquet.
 *
 *     pairs, records (table_rows.c) ┐
 *     packed rows (packed_rows.c)   ┴▶ cells, row by row ─▶ a batch of columns ─▶ checks ─▶ module ─▶ part
 *
 * All tasks must give the table the same columns, so these never depend on the rows (table_schema.c). The
 * functions run under a guard, and end the attempt on failure. */
#ifndef TRM_WORKERS_TASK_OUTPUTS_TABLE_PART_H
#define TRM_WORKERS_TASK_OUTPUTS_TABLE_PART_H

#include "jobs/output/column_list.h"
#include "runtime/base/array.h"
#include "workers/task/tables/input_table.h"

#define TRM_TABLE_COLUMNS_MAX 16384u
#define TRM_TABLE_TEXT_BYTES (512u << 10) /* a batch ends with the row that passes this */
#define TRM_TABLE_COPY_BYTES 16u

typedef struct trm_table_column {
    union { /* by row of the batch. Until that ends, a text has only its length */
        uint64_t *word;
        trm_string *text;
    };
    bool *missing;
    trm_writer bytes; /* of the texts */
    bool is_text, has_missing;
    bool is_inherited;      /* it has the type of an input's column, so nothing may be rounded */
    bool is_untyped;        /* from a column of text that was given no type */
    bool loses_empty;       /* an empty field may have been an empty text */
    char field;             /* of a pair: 'u', 'i', 'f' or 's' */
    trm_stored_column type; /* owns its name */
    void *converted;        /* for packed_rows.c; or NULL */
} trm_table_column;

typedef struct trm_table_part {
    trm_table_column *column, *end;
    trm_table_column *next; /* gets the next cell; NULL until the columns are settled */
    size_t rows, rows_max, text_bytes;
    trm_attempt *attempt;
    uint32_t output;
    bool is_one_field; /* a record is not divided */
    trm_splitter fields;
    trm_column *batch; /* one per column */
    trm_batch packed;  /* for packed_rows.c, like the next two */
    trm_column *packed_columns;
    trm_writer packed_bytes;

    /* Private. */
    TRM_VEC(trm_table_column) columns;
    trm_stored_column *stored;
    void *file; /* the module's; NULL before the first batch */
    trm_status appended;
} trm_table_part;

/* Returns the output's table, which lasts until the attempt ends. It begins without columns. */
trm_table_part *trm_table_part_of(trm_attempt *attempt, uint32_t output);
/* Returns a new column of text without a name, valid until the next call. */
trm_table_column *trm_table_part_add_column(trm_table_part *self);
/* Ends the list of columns, which all have names. */
void trm_table_part_settle(trm_table_part *self);

/* These need the attempt's part open. */
void trm_table_part_flush(trm_table_part *self);
void trm_table_part_finish(trm_table_part *self);

/* Returns the value that a text means in a column that is not text, or refuses it. */
uint64_t trm_table_part_parse(const trm_table_part *self, const trm_table_column *column, trm_string text);
[[noreturn]] void trm_table_part_refuse(const trm_table_part *self, const trm_table_column *column,
                                        trm_string value);

/* Set the cell of the current row. */
static inline void trm_table_part_set_null(trm_table_part *self, trm_table_column *column)
{
    column->missing[self->rows] = column->has_missing = true;
    if (column->is_text)
        column->text[self->rows].len = 0;
    else
        column->word[self->rows] = 0;
}

/* `readable`: how many bytes may be read at text.data. */
static inline void trm_table_part_set_text(trm_table_part *self, trm_table_column *column, trm_string text,
                                           size_t readable)
{
    trm_writer *bytes = &column->bytes;
    column->text[self->rows].len = text.len;
    self->text_bytes += text.len;
    if (text.len <= TRM_TABLE_COPY_BYTES && readable >= TRM_TABLE_COPY_BYTES &&
        bytes->capacity - bytes->len >= TRM_TABLE_COPY_BYTES) {
        memcpy(bytes->data + bytes->len, text.data, TRM_TABLE_COPY_BYTES);
        bytes->len += text.len;
    } else {
        trm_put_bytes(bytes, text.data, text.len);
    }
}

/* Goes on to the column `next`, or after the last one to a new row. */
static inline void trm_table_part_advance(trm_table_part *self, trm_table_column *next)
{
    self->next = next;
    if (next < self->end)
        return;
    self->next = self->column;
    if (++self->rows == self->rows_max || self->text_bytes >= TRM_TABLE_TEXT_BYTES)
        trm_table_part_flush(self);
}

/* table_schema.c. Gives a column the type of one of a source; it stays text if the source is. */
void trm_table_part_inherit(trm_table_part *self, trm_table_column *column, unsigned source, uint32_t number);
/* Warns if values of that column, or computed from it, need a unit that the output lacks. */
void trm_table_warn_of_unit(trm_task *task, const trm_batch *schema, uint32_t number);
/* Returns the output's table with its columns settled. It may call the output's `header`. */
trm_table_part *trm_table_part_ready(trm_attempt *attempt, uint32_t output);

/* table_rows.c. These need a table that is ready, and its part open. An empty field is null. */
void trm_table_part_put_field(trm_table_part *self, trm_string field);
void trm_table_part_put_record(trm_table_part *self, trm_string record);
void trm_table_part_put_pair(trm_table_part *self, trm_string key, trm_string value);

#endif
