/* What lies behind the trm_batch that map_batch gets.
 *
 *     text            rows that stay in the reader's buffer ─▶ only the chosen fields, by column
 *     file formats    the module's batch ─▶ the chosen columns, not copied
 *
 * Text becomes numbers only when the kernel asks, a column at a time and straight to the type. Where Trireme
 * must count single records, as in a sample or with --skip-bad-records, a batch has one row. */
#ifndef TRM_WORKERS_TASK_BATCH_STATE_H
#define TRM_WORKERS_TASK_BATCH_STATE_H

#include "workers/task/input_table.h"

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

typedef struct trm_batch_column {
    trm_field like; /* its number and decimal marks */
    char *name;
    trm_column numbers; /* without values: it has others than plain numbers */
    trm_view view[TRM_VIEWS];
} trm_batch_column;

/* A row of text, as the reader gave it. */
typedef struct trm_batch_line {
    char *data;
    size_t len;
    uint64_t offset;
} trm_batch_line;

/* Of one source. */
typedef struct trm_batches {
    trm_batch batch; /* it has rows only while map_batch runs */
    trm_batch schema;
    uint64_t serial;
    trm_column *column; /* of the batch, then of the schema */
    trm_batch_column *own;
    bool is_typed;
    size_t first_row; /* then: in the module's batch */
    trm_axis cell[TRM_AXES_MAX];
    size_t rows_max; /* else: of a batch … */
    trm_batch_line *line;
    trm_string *cells;   /* … which has this many for each column in turn */
    trm_writer unquoted; /* fields that had doubled quotes */
} trm_batches;

/* The `data` of a cell that its row lacks. */
extern const char trm_absent_cell[1];

/* Returns the state of a source that has .fields. Ends the attempt on failure. */
trm_batches *trm_attempt_batches(trm_attempt *self, unsigned source);
void trm_batches_destroy(trm_batches *self); /* NULL is allowed */

/* The `map` of a source that has map_batch: passes one record on. */
int trm_map_as_batch(trm_task *task, const trm_record *record);
/* Gives all of the reader's records to map_batch. Call it under a guard. Returns TRM_EOF on success. */
trm_status trm_attempt_map_batches(trm_attempt *self);

#endif
