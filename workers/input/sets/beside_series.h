/* One variable in the files of one --beside.
 *
 * Several files are a series in time. A step is found by bisection, so an executor opens few of them. A
 * *position* along that axis has the file's number above its index in the file; along others it is the index.
 *
 * Functions fail as format_file.h says, or with TRM_ETEXT if files do not fit. All stays usable then. */
#ifndef TRM_WORKERS_INPUT_BESIDE_SERIES_H
#define TRM_WORKERS_INPUT_BESIDE_SERIES_H

#include "workers/input/typed/grid_match.h"

#define TRM_INDEX_BITS 40u
#define TRM_NO_POSITION UINT64_MAX

typedef struct trm_series_file {
    double *time; /* in the units of the first file; NULL: not looked at yet */
    uint64_t steps;
    uint64_t task, loads; /* for beside_tiles.c: the pieces that it has read for that task */
} trm_series_file;

typedef struct trm_series {
    trm_format_file first;   /* with the variable chosen */
    trm_whole_arrays arrays; /* of that file */
    uint32_t files;
    size_t time; /* the axis along which they follow each other; TRM_NO_AXIS if none, or one file */
    trm_series_file *file;
    trm_format_file open;          /* set by trm_series_turn_to */
    uint32_t *order[TRM_AXES_MAX]; /* for beside_match.c: the indexes by coordinate, or NULL */
} trm_series;

/* `self` is zeroed, and must be closed in any case. `variable` is one of the first of `files`. */
trm_status trm_series_init(trm_series *self, const trm_format_context *context, const trm_plan_file *files,
                           uint32_t count, uint32_t variable, trm_err *err);
void trm_series_close(trm_series *self);

/* Opens a file, chooses the variable, and compares it with the first. Warnings go to `user`, unless NULL. */
trm_status trm_series_turn_to(trm_series *self, uint32_t file, trm_task *user, trm_err *err);

/* These two are for several files. This one takes the later of two that have the time. */
trm_status trm_series_find(trm_series *self, uint64_t *position, double time, double tolerance,
                           trm_task *user, trm_err *err);
/* Checks that each file from `begin` to before `end` follows its predecessor, as bisection needs. */
trm_status trm_series_check_order(trm_series *self, uint32_t begin, uint32_t end, trm_task *user,
                                  trm_err *err);

#endif
