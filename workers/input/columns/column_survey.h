/* The columns of a sample of a source's tables, and their common types. A source may have 100,000 files on a
 * slow server, so the sample is bounded, and only a job that needs it takes it. */
#ifndef TRM_WORKERS_INPUT_COLUMN_SURVEY_H
#define TRM_WORKERS_INPUT_COLUMN_SURVEY_H

#include "runtime/base/array.h"
#include "workers/input/columns/common_type.h"
#include "workers/input/columns/time_cast.h"
#include "workers/input/typed/typed_names.h"

/* Tasks of one job must agree on the sample, whichever release runs them: these never change. */
#define TRM_SURVEY_FILES_MAX 64u
#define TRM_SURVEY_NAME_BYTES 256u /* columns with longer names are left out */

/* It has no pointers, so executors can share it. */
typedef struct trm_surveyed {
    char name[TRM_SURVEY_NAME_BYTES], units[TRM_UNITS_BYTES];
    trm_stored_column type, rival; /* the common type, and one that does not fit it */
    uint32_t file, rival_file;     /* the first in the plan to give each; or TRM_NOT_FOUND */
    bool varies;
} trm_surveyed;
typedef TRM_VEC(trm_surveyed) trm_survey_list;

typedef struct trm_survey {
    const trm_surveyed *column;
    size_t count;
} trm_survey;

/* Lists the sample, which is spread evenly from the first file to the last, and returns its size. Unless
 * `names` is NULL, the directories that its conditions exclude do not count. */
uint32_t trm_survey_sample(uint32_t out[TRM_SURVEY_FILES_MAX], const trm_plan *plan, uint32_t source,
                           const trm_typed_names *names);
/* Merges a file into the list. Fails as format_file.h says. */
trm_status trm_survey_add(trm_survey_list *list, const trm_format_context *context, uint32_t file,
                          trm_err *err);
/* Returns the index for a column of `file`, which may have its name in another case; or TRM_NOT_FOUND. */
uint32_t trm_survey_find(const trm_survey *self, const trm_format_file *file, const char *name, size_t hint);
/* Adds the columns that a table lacks to its contents, which then lie in the empty `memory`. Returns false
 * if out of memory. */
bool trm_survey_extend(const trm_survey *self, trm_format_file *file, trm_writer *memory);

#endif
