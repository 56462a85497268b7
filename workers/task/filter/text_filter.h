/* --where on tables of text. Files with a format are filtered as they are read (file_filter.h); text only
 * here, where its fields are known. Call these under a guard: they end the attempt on failure. */
#ifndef TRM_WORKERS_TASK_TEXT_FILTER_H
#define TRM_WORKERS_TASK_TEXT_FILTER_H

#include "workers/input/filter/comparison.h"
#include "workers/task/tables/input_table.h"

typedef struct trm_text_filter {
    trm_conditions where;
    trm_comparison test[TRM_CONDITIONS_MAX];
    uint32_t column[TRM_CONDITIONS_MAX]; /* in the source's first file */
} trm_text_filter;

/* Finds the columns of a source's conditions, if it has text, and sets its table's `filter`. */
void trm_attempt_prepare_filter(trm_attempt *self, unsigned source);

/* The slow path of the next function. */
bool trm_attempt_judge_record(trm_attempt *self);

/* Whether map gets the record that was just read; if not, the reader no longer counts it. A block loses the
 * lines that do not match. A cell that cannot be compared makes it a bad record. */
static inline bool trm_attempt_keeps_record(trm_attempt *self)
{
    return __builtin_expect(!self->reader.needs_filter, 1) || trm_attempt_judge_record(self);
}

/* Clears `keep` for the cells that fail a condition. It never fails, but stops at a cell that needs
 * trm_attempt_keeps_record. Returns the number of cells before that. */
size_t trm_attempt_judge_cells(const trm_attempt *self, bool *keep, size_t condition, const trm_string *cells,
                               size_t count);

#endif
