/* One file of a source with a format, whose batches are arranged in the source's columns (typed_names.h). */
#ifndef TRM_WORKERS_INPUT_TYPED_FILE_H
#define TRM_WORKERS_INPUT_TYPED_FILE_H

#include "workers/input/filter/file_filter.h"
#include "workers/input/sets/beside_file.h"
#include "workers/input/typed/box_records.h"
#include "workers/input/typed/grid_match.h"
#include "workers/input/typed/typed_names.h"

typedef struct trm_typed_file {
    trm_format_file raw;
    trm_hive_path hive;
    /* These have all the source's columns, of which only the wanted ones are set. The hidden ones follow
     * beyond their `count`. */
    trm_batch schema, batch;
    uint64_t pieces;         /* without those that cannot match */
    trm_file_filter *filter; /* NULL without conditions */
    uint64_t *axes_of;       /* by column: a mask of the lead's axes that it has */
    trm_grid_doubts doubts;
    trm_whole_arrays arrays; /* cut like the schema */

    /* Private. */
    const trm_wanted *wanted;
    const trm_typed_names *names;
    bool *deferred;            /* by chosen variable */
    struct trm_origin *origin; /* by wanted column */
    trm_column *column;        /* of the schema, then of the batch */
    trm_axis whole[TRM_AXES_MAX], axis[TRM_AXES_MAX];
    trm_axis_shift shift[TRM_AXES_MAX];
    double *whole_at[TRM_AXES_MAX], *at[TRM_AXES_MAX]; /* converted times, or indexes; NULL if not needed */
    trm_box_cutter cutter;
    trm_whole_arrays uncut; /* with a filter: for comparing grids */
} trm_typed_file;

/* All these fail as format_file.h says. */
trm_status trm_typed_file_open(trm_typed_file *self, const trm_format_context *context,
                               const trm_plan_file *file, trm_err *err);
/* Whether it is text without even a header. Such a file is absent too. */
static inline bool trm_typed_file_is_blank(const trm_typed_file *self)
{
    return self->raw.file->as_table && !self->raw.contents.count;
}
/* Whether --absent-as-null leaves out the open file, because it holds none of the arrays that the bound
 * `first` reads. It then has no cells, and cannot be bound. */
bool trm_typed_file_is_absent(const trm_typed_file *self, const trm_typed_file *first);
/* Finds the wanted columns, and sets self->schema. `first` is the source's first file: `self`, or one that is
 * bound. Returns TRM_ETEXT if the two do not fit. Borrows its arguments until close. */
trm_status trm_typed_file_bind(trm_typed_file *self, trm_typed_file *first, const trm_typed_names *names,
                               const trm_wanted *wanted, trm_err *err);
/* Sets self->batch; it has no rows at the piece's end. */
trm_status trm_typed_file_read(trm_typed_file *self, uint64_t piece, bool begin, trm_cut cut, trm_err *err);
/* Returns the number in the file of the record that has this row of the batch; in text, its offset. */
uint64_t trm_typed_file_record(const trm_typed_file *self, size_t row);
/* Before a piece: lets batches lack the values of columns without a mark, if the module can pick rows. NULL
 * marks all. */
void trm_typed_file_defer(trm_typed_file *self, const bool *marks);
/* Sets self->batch to these rows, as trm_file_format.pick has them. */
trm_status trm_typed_file_pick(trm_typed_file *self, const uint64_t *rows, size_t count, trm_err *err);
void trm_typed_file_close(trm_typed_file *self); /* safe on a zeroed one */

#endif
