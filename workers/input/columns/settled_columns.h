/* The one type and unit that a job sees of each column, in all files of a source.
 *
 *     type    that of --column-types; for an output in Parquet, the common one of the survey; else each
 * file's own, and the survey only tells what a column is that has no type in the first file times   in the
 * units that the job has chosen over its sources, else in those of the first file
 *
 * Values are converted last, so --where and parts of dates see them as they are stored. */
#ifndef TRM_WORKERS_INPUT_SETTLED_COLUMNS_H
#define TRM_WORKERS_INPUT_SETTLED_COLUMNS_H

#include "workers/input/columns/column_survey.h"
#include "workers/input/columns/type_cast.h"
#include "workers/input/typed/typed_file.h"

/* How a column or an axis differs from what its files have. */
typedef struct trm_settling {
    bool casts; /* to cast.to */
    trm_type_cast cast;
    trm_time_scale scale; /* no kind: its numbers stay */
    bool rescales_all;    /* also in files that have this scale, for equal rounding */
    uint32_t typed_by;    /* the file in the plan that gave it its type and unit */
    char type_name[TRM_TYPE_NAME_BYTES];
    trm_writer attributes, times, whole_times;
} trm_settling;

typedef struct trm_settled {
    trm_batch schema;  /* as in trm_typed_file */
    trm_settling **of; /* by column, and then by axis; NULL: as in the first file */
    uint8_t *uses;     /* by column, for key_doubts.h */
    const trm_typed_file *first;
    const trm_typed_names *names;
    const trm_wanted *wanted;

    /* Private. */
    bool converts, converts_axes;
    trm_column *column; /* of the schema, then of the batch */
    trm_axis first_axis[TRM_AXES_MAX], whole[TRM_AXES_MAX], axis[TRM_AXES_MAX];
    trm_writer first_times[TRM_AXES_MAX];
    const char *whole_path; /* of the file that `whole` is of */
} trm_settled;

/* These return TRM_ETEXT for what has no common type or unit, or fail as format_file.h says.
 *
 * `self` is zeroed, and must be closed in any case. Borrows the source's first file, which is bound. */
trm_status trm_settled_init(trm_settled *self, const trm_typed_file *first, const trm_typed_names *names,
                            const trm_wanted *wanted, trm_err *err);
/* Converts a column to a type that holds its values. It changes the schema. */
trm_status trm_settled_widen(trm_settled *self, uint32_t column, const trm_stored_column *to, trm_err *err);
/* Let a column or an axis, which has times of that kind, count in another scale. They change the schema. */
trm_status trm_settled_rescale(trm_settled *self, uint32_t column, const trm_time_scale *to, trm_err *err);
trm_status trm_settled_rescale_axis(trm_settled *self, size_t axis, const trm_time_scale *to, trm_err *err);
/* Checks the units that the first file could not give. */
trm_status trm_settled_check(const trm_settled *self, const trm_typed_file *own, trm_err *err);
/* Converts own->batch, which was just read. It is valid until the next call. */
trm_status trm_settled_convert(trm_settled *self, trm_typed_file *own, trm_err *err);
void trm_settled_warn_of_losses(trm_settled *self, const trm_typed_file *own,
                                trm_task *user); /* after that */
void trm_settled_close(trm_settled *self);

/* Returns the path of the file from which a column has its type. */
const char *trm_settled_origin(const trm_settled *self, uint32_t column);

#endif
