/* The files of a source that have a format, as one table.
 *
 *     create: the first file gives the names ─▶ [narrow] ─▶ begin a task's bytes of a file ─▶ batches
 *
 * The planner knows no pieces, since no library runs in a rank. Piece k of n belongs to the task that has
 * byte (2k + 1) * size / 2n of the file. So every piece is read once, and a task may get none. Pieces that
 * --where skips do not count, so all tasks of a file share the others.
 *
 * The first file and the last one that was read stay open between tasks. Failures are those of format_file.h;
 * after one, only trm_typed_table_destroy may follow. */
#ifndef TRM_WORKERS_INPUT_TYPED_TABLE_H
#define TRM_WORKERS_INPUT_TYPED_TABLE_H

#include "workers/input/columns/settled_columns.h"
#include "workers/input/dates/date_doubts.h"
#include "workers/input/sets/overlaps.h"
#include "workers/input/typed/typed_file.h"
#include "workers/input/typed/value_text.h"

typedef struct trm_typed_table {
    trm_typed_names names;
    trm_naming naming;
    trm_writer header; /* the names as a line, followed by a zero byte */
    trm_wanted wanted;
    trm_settled settled;        /* set with the schema */
    trm_typed_file *own;        /* the file that is being read; NULL: none yet */
    uint64_t begin, piece, end; /* the task's pieces of it, and the current one */
    trm_row_text text;
    trm_cut cut; /* of the boxes; the caller sets it with each begin */
    bool failed;
    bool has_matched_times; /* for the caller: with those of the other sources */
    bool defers;            /* set by trm_typed_table_defer; the caller clears it after its task */

    /* Private. */
    bool begun; /* `piece` */
    bool has_others;
    bool reads_only_fields; /* trm_typed_table_narrow has chosen them */
    trm_task *user;
    trm_writer all_variables; /* with --absent-as-null */
    bool *marks;              /* by column: the fields or the conditions need it */
    bool *is_used;            /* by column: the job reads it, and not only a condition */
    char part_text[TRM_DERIVED_MAX][TRM_VALUE_TEXT_BYTES];
    trm_typed_file first, other;
    trm_date_doubts dates;
    trm_footprint last; /* for overlaps.h */
} trm_typed_table;

/* `source` has a typed file. Borrows `context`. Files of arrays that --where leaves nothing of do not count
 * as the first. */
trm_status trm_typed_table_create(trm_typed_table **out, const trm_format_context *context, uint32_t source,
                                  const trm_naming *naming, char separator, trm_err *err);
void trm_typed_table_destroy(trm_typed_table *self); /* NULL is allowed */

/* Reads only the columns of these fields. It has no effect after the next two functions. */
void trm_typed_table_narrow(trm_typed_table *self, const trm_field *fields, size_t count);
/* Gets the first file's schema, as in trm_typed_file, with the settled types and units. */
trm_status trm_typed_table_schema(trm_typed_table *self, const trm_batch **out, trm_err *err);
/* Begins the pieces that belong to these bytes. Warnings go to `user`, unless it is NULL. */
trm_status trm_typed_table_begin(trm_typed_table *self, const trm_piece *bytes, trm_task *user, trm_err *err);
/* Sets self->own->batch. After the last one it checks that the file is unchanged, and returns TRM_EOF. */
trm_status trm_typed_table_next(trm_typed_table *self, trm_err *err);
/* Leaves the current piece, and goes on `pieces` later. */
void trm_typed_table_skip(trm_typed_table *self, uint64_t pieces);

/* Sets self->text to a row of the batch, with hidden parts of dates beyond its fields. Returns false if out
 * of memory. */
bool trm_typed_table_write_row(trm_typed_table *self, size_t row);

/* After the schema, before begin: lets batches lack the columns that these fields do not need. */
void trm_typed_table_defer(trm_typed_table *self, const trm_field *fields, size_t count);
/* Sets self->own->batch as trm_typed_file_pick does. Only begin may read on. */
trm_status trm_typed_table_pick(trm_typed_table *self, const trm_plan_file *file, const uint64_t *rows,
                                size_t count, trm_err *err);

/* Counts the records that --where leaves of a file of arrays in the plan. Reads only coordinates. */
trm_status trm_typed_table_count(uint64_t *records, const trm_format_context *context, uint32_t file,
                                 const trm_naming *naming, trm_err *err);

/* Returns the number of pieces that belong to the bytes before `offset`. */
uint64_t trm_pieces_before(uint64_t offset, uint64_t file_bytes, uint64_t pieces);

#endif
