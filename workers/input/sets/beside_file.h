/* --beside: lets an input of arrays seem to hold the variables of other files too.
 *
 *     attach: its contents gain them ─▶ choose: its schema does ─▶ complete: each of its batches does
 *
 * They follow the input's own variables and columns, and have the sizes of its axes. Failures are those of
 * beside_series.h; after one, only trm_beside_destroy may follow. */
#ifndef TRM_WORKERS_INPUT_BESIDE_FILE_H
#define TRM_WORKERS_INPUT_BESIDE_FILE_H

#include "workers/input/filter/axis_cut.h"
#include "workers/input/typed/format_file.h"

/* What all inputs of an executor share. It starts zeroed, and is closed after them. */
typedef struct trm_besides {
    trm_task *user; /* gets the warnings; the caller may set it */
    /* Private. */
    trm_format_file *listed; /* the first file of each --beside */
    struct trm_lent *variables;
    unsigned count; /* of those */
} trm_besides;

void trm_besides_close(trm_besides *self);

typedef struct trm_beside trm_beside;

/* Sets input->beside, unless the job has no --beside or the input is not one of a source's files of arrays.
 */
trm_status trm_beside_attach(trm_format_file *input, trm_err *err);
void trm_beside_destroy(trm_beside *self); /* NULL is allowed */

/* In place of trm_format_file_choose(). Sets for each variable its column in the schema and the batches. */
trm_status trm_beside_choose(trm_beside *self, uint32_t *columns, const uint32_t *variables, size_t count,
                             trm_err *err);
/* Borrows a cut per axis. The other files need not have what these remove. */
void trm_beside_cut(trm_beside *self, const trm_axis_cut *cuts);

/* For each task that reads the input. The one that `is_first` checks the input's share of each series. */
trm_status trm_beside_begin(trm_beside *self, bool is_first, trm_err *err);
/* Adds their columns to a batch of the input with rows. */
trm_status trm_beside_complete(trm_beside *self, trm_batch *batch, trm_err *err);

#endif
