/* --where on one file with a format.
 *
 *     create: cut the axes ─▶ list the pieces that may match
 *     a batch of a table     compare ─▶ copy the rows that match
 *     a box of an array      copy the cells within the cuts ─▶ compare ─▶ make the others missing, or drop
 * them
 *
 * Files are compared with each other before they are cut. A module's bounds only save reading: every row that
 * it gives is compared. Failures are those of comparison.h and format_file.h, or TRM_ENOMEM. */
#ifndef TRM_WORKERS_INPUT_FILE_FILTER_H
#define TRM_WORKERS_INPUT_FILE_FILTER_H

#include "workers/input/filter/axis_cut.h"
#include "workers/input/typed/axis_match.h"
#include "workers/input/typed/typed_names.h"
#include "workers/input/typed/whole_array.h"

/* A file whose columns are found (typed_file.h). The filter borrows all of this. */
typedef struct trm_filtered {
    const trm_typed_names *names;
    const trm_wanted *wanted;
    trm_format_file *raw;
    const trm_format_file *first;
    const trm_axis_shift *shift;
    const uint64_t *axes_of;
    uint32_t chosen[TRM_CONDITIONS_MAX]; /* each condition's column in `raw`, or TRM_NOT_FOUND */
} trm_filtered;

typedef struct trm_file_filter {
    uint64_t pieces;    /* that may match */
    trm_column *column; /* of the last result; the caller may fill those without values */
    /* The caller may set this for a job that sees only rows: the cells that fail are then left out. Such a
     * batch keeps the axes of its box, but has fewer rows. */
    bool drops_cells;

    /* Private. */
    trm_filtered of;
    uint64_t first_row;                      /* of a table: of the module's last batch */
    trm_writer live;                         /* the numbers of those pieces; empty if they are all */
    trm_comparison test[TRM_CONDITIONS_MAX]; /* by condition; `where` is NULL for one on an axis */
    bool has_tests;
    uint32_t boxed; /* a bit for each test of a variable of longitudes that has both limits */
    const trm_where *by_number[TRM_AXES_MAX]; /* a condition that depends on the axis's units, or NULL */
    uint64_t tested_axes;                     /* of their columns */
    uint32_t sieved[TRM_CONDITIONS_MAX];      /* for trm_sieve.tested */
    trm_axis_cut cut[TRM_AXES_MAX];
    trm_axis whole[TRM_AXES_MAX], axis[TRM_AXES_MAX];
    void *whole_values[TRM_AXES_MAX]; /* coordinates or labels */
    trm_writer at[TRM_AXES_MAX];
    trm_writer keep, kept; /* a flag per row; the positions of those that remain */
    trm_writer *values;    /* two per wanted column: the second for the items of a list */
    struct trm_cut_array *arrays;
} trm_file_filter;

/* For times that are converted after the filter: returns TRM_ETEXT if a condition compares them with a
 * number. One of `axis` and `column` may be TRM_NOT_FOUND, and `self` may be NULL. */
trm_status trm_file_filter_expect_dates(const trm_file_filter *self, uint32_t axis, uint32_t column,
                                        trm_err *err);

/* Gives the schema the axes that remain. Destroy *out even after a failure. */
trm_status trm_file_filter_create(trm_file_filter **out, trm_batch *schema, const trm_filtered *of,
                                  trm_err *err);
void trm_file_filter_destroy(trm_file_filter *self); /* NULL is allowed */

/* Returns the module's number for one of self->pieces. */
uint64_t trm_file_filter_piece(const trm_file_filter *self, uint64_t index);

/* The `cut` of trm_whole_arrays. Its context is the filter, which owns the result. */
trm_status trm_file_filter_cut_array(void *context, const trm_batch **array, trm_err *err);

/* Whether the directories of a path show that no row of its file matches. */
bool trm_filter_excludes_path(const trm_typed_names *names, const char *path);

/* row_sieve.c. Returns the sieve for a table, which borrows the filter. */
trm_sieve trm_file_filter_sieve(trm_file_filter *self);

/* filtered_batch.c. Replaces a batch by what remains, perhaps no row, which is valid until the next call.
 * Columns without values stay so. */
trm_status trm_file_filter_apply(trm_file_filter *self, trm_batch *batch, trm_err *err);
/* Whether an array's column, which `own` describes, becomes missing in the cells that fail. */
bool trm_file_filter_masks(const trm_file_filter *self, const trm_column *own, uint32_t column);
/* Returns the number of a row of that result: in the file for a table, and in its box for an array. */
uint64_t trm_file_filter_row(const trm_file_filter *self, size_t row);
/* Returns the index in the file of one that remains along an axis. */
uint64_t trm_file_filter_index(const trm_file_filter *self, size_t axis, uint64_t index);
/* Copies these rows of a column to `memory`, and points it there. Returns false if out of memory. */
bool trm_column_gather(trm_column *column, trm_writer *memory, const uint32_t *rows, size_t count);

#endif
