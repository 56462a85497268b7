/* What lies behind the trm_batch that map_batch gets.
 *
 *     text            rows that stay in the reader's buffer ─▶ only the chosen fields, by column
 *     file formats    the module's batch ─▶ the chosen columns, not copied
 *
 * The first row of a text batch, and any unusual one, comes from trm_fields; batch_blocks.c takes the others.
 * Text becomes numbers only when the kernel asks, a column at a time and straight to the type. Where Trireme
 * must count single records, as in a sample or with --skip-bad-records, a batch has one record. */
#ifndef TRM_WORKERS_TASK_BATCH_STATE_H
#define TRM_WORKERS_TASK_BATCH_STATE_H

#include "workers/input/row_block.h"
#include "workers/task/tables/input_table.h"

#define TRM_NO_PLACE UINT64_MAX /* the kernel has not asked for it */

typedef enum trm_view_kind {
    TRM_VIEW_F64,
    TRM_VIEW_I64,
    TRM_VIEW_TEXT,
    TRM_VIEW_NUMBERS,
    TRM_VIEW_DIGITS,
    TRM_VIEWS
} trm_view_kind;

/* A column in another type. */
typedef struct trm_view {
    trm_writer memory;
    uint64_t serial; /* of the batch that it is of */
} trm_view;

/* What trm_column_… have returned to the kernel for a column of one batch. */
typedef struct trm_given_views {
    const void *view[TRM_VIEWS];
    bool has[TRM_VIEWS];
} trm_given_views;

typedef struct trm_batch_column {
    trm_field like; /* its number and decimal marks */
    size_t in_file; /* its number in the current file of text */
    size_t same;    /* the first column of the batch with the same field */
    char *name;
    trm_column numbers; /* without values: it has others than plain numbers */
    trm_view view[TRM_VIEWS];
    bool drops_text; /* the cache does not keep its text */
    trm_given_views given;
} trm_batch_column;

/* The items of a list, as trm_column_list has given them. */
typedef struct trm_batch_list {
    trm_column items; /* first, so that it leads to the rest */
    size_t count;
    uint64_t serial;
    trm_batch_column own;
} trm_batch_list;

/* Leaves out the first rows of a column. */
static inline void trm_column_advance(trm_column *column, size_t rows)
{
    if (column->type == TRM_COLUMN_TEXT)
        column->text += rows;
    else
        column->i64 += rows;
    if (column->missing)
        column->missing += rows;
    if (column->code)
        column->code += rows;
}

/* The state of batch_blocks.c. */
typedef struct trm_batch_blocks {
    trm_row_block block;
    trm_writer ends;
    size_t run_rows; /* the recent mean of regular rows in sequence */
    size_t paused_rows, next_pause_rows;
    const trm_plan_file *file; /* that `suspects` is for */
    bool knows_header;
    /* By a row's first byte: a bit for each length of its first field, modulo 64, with which it may be no
     * data. */
    uint64_t suspects[256];
} trm_batch_blocks;

/* The buffers of trm_batch_join. */
enum { TRM_JOINED_ROWS, TRM_JOINED_TEXT, TRM_JOINED_COLUMNS, TRM_JOINED_FIELDS, TRM_JOINED_BUFFERS };

/* Of one source. */
typedef struct trm_batches {
    trm_batch batch; /* it has rows only while map_batch runs */
    trm_batch schema;
    uint64_t serial;
    trm_column *column; /* of the batch, then of the schema */
    trm_batch_column *own;
    trm_batch_list *lists; /* by column; NULL until needed */
    bool has_checksum;     /* the batch may be kept */
    uint64_t checksum;     /* then: of what the kernel has got, as it was given */
    bool is_typed;
    bool needs_reader; /* the kernel has asked this batch for more than its views and its matrix */
    size_t first_row;  /* then: in the module's batch */
    uint64_t whole;    /* the axes of a record: box_records.h */
    trm_axis cell[TRM_AXES_MAX];
    size_t rows_max;     /* else: of a batch … */
    trm_string *cells;   /* … which has this many for each column in turn */
    trm_writer unquoted; /* fields that had doubled quotes */
    trm_string *line;    /* each row as the reader would give it, but perhaps without its zero byte */
    uint8_t *mark_bytes; /* of a byte order mark before it */
    bool is_verbatim;    /* each line is just its cells and single separators, in the order of the table */
    trm_text_vectors vectors;
    trm_batch_blocks blocks;
    trm_writer joined[TRM_JOINED_BUFFERS];
    uint64_t records_before; /* the result of trm_batch_place, or TRM_NO_PLACE */
    trm_matrix matrix;
    trm_view matrix_numbers; /* its serial is that of `matrix` */
    trm_writer record_cells; /* the first cell of each of its rows */
} trm_batches;

/* Makes the batch the place that a failure is reported at. */
static inline void trm_batch_point(const trm_batch *batch, uint64_t whole, trm_record_reader *reader)
{
    trm_record_reader_point(reader, trm_box_record_of(batch, whole, 0),
                            batch->rows / trm_box_cells(batch, whole));
}

/* The `data` of a cell that its row lacks. */
extern const char trm_absent_cell[TRM_PAD_BYTES];

/* Returns the state of a source that has .fields. Ends the attempt on failure. */
trm_batches *trm_attempt_batches(trm_attempt *self, unsigned source);
void trm_batches_destroy(trm_batches *self); /* NULL is allowed */

/* Returns the state behind the running map_batch. Ends the attempt if there is none, or it lacks the row. */
trm_batches *trm_attempt_current_batches(trm_attempt *self, size_t row);
/* The same for a call whose result kept_batches.h keeps. */
trm_batches *trm_attempt_viewed_batches(trm_attempt *self);
/* Returns the number of a column of that batch. Ends the attempt if it is none. */
size_t trm_attempt_column_number(trm_attempt *self, const trm_column *column);
/* trm_column_f64 for Trireme's own use. */
const double *trm_attempt_column_f64(trm_attempt *self, const trm_column *column);
/* Returns room in `unquoted` that stays in place during the batch. A row may take as much as its length. */
char *trm_batches_keep(trm_batches *self, trm_attempt *attempt, size_t len);

/* batch_blocks.c. Forgets what earlier tasks have shown. */
void trm_batch_blocks_begin(trm_batch_blocks *self);
/* Appends rows to the `first` of a text batch, whose last trm_fields has just split. Returns the new count.
 */
size_t trm_batches_take_blocks(trm_batches *self, trm_attempt *attempt, size_t first);

/* The `map` of a source that has map_batch: passes one record on. */
int trm_map_as_batch(trm_task *task, const trm_record *record);
/* Gives all of the reader's records to map_batch. Call it under a guard. Returns TRM_EOF on success. */
trm_status trm_attempt_read_batches(trm_attempt *self);
/* The same for the whole input of a map task, which in a loop may come from the input cache. */
trm_status trm_attempt_map_batches(trm_attempt *self);
/* During a batch from that cache: reads the files up to the same batch. Ends the attempt on failure. */
void trm_attempt_reach_kept_batch(trm_attempt *self);

#endif
