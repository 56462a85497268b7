/* What the tasks of a job have left for a reduce or a later job, as keys in the files of created_names.h.
 *
 * A file in a shared directory is *handed on*, and one in a private directory is *hidden*. A *step* is a job,
 * or a call of a driver. What the latest step or launch has done counts. The functions block. */
#ifndef TRM_JOBS_REUSE_STEP_NOTES_H
#define TRM_JOBS_REUSE_STEP_NOTES_H

#include "jobs/reuse/created_names.h"

#define TRM_NOTES_HANDED "handed."
#define TRM_NOTES_HIDDEN "hidden."
#define TRM_STEP_ANY UINT32_MAX /* with TRM_STEP_TAG_HIDDEN, which saves a search among the other tags */
#define TRM_STEP_ANY_NAME ""    /* with TRM_STEP_TAG_SEVERAL: one of several cases has hidden a file */

/* The notes are a set. So that they tell one case from several, each case hides under one of many tags. */
enum {
    TRM_STEP_CASE_TAGS = 256,
    TRM_STEP_TAG_MADE = TRM_STEP_CASE_TAGS,
    TRM_STEP_TAG_HANDED,
    TRM_STEP_TAG_SEVERAL,
    TRM_STEP_TAG_HIDDEN
};

/* All zero at first. */
typedef struct trm_step_notes {
    trm_created_names handed, hidden; /* each is read when it is first needed */
} trm_step_notes;

typedef struct trm_hiding {
    bool is_hidden;
    bool is_of_one_case; /* of several; otherwise it may be a fixed name */
    bool is_made;        /* otherwise the cases have edited an input */
} trm_hiding;

/* `name` is that of a use. */
uint64_t trm_step_key(const char *name, uint32_t step, unsigned tag);
/* These look at the first `steps` steps. */
trm_hiding trm_step_notes_find_hiding(trm_step_notes *self, const trm_spec *spec, const char *name,
                                      uint32_t steps);
bool trm_step_notes_has_handing(trm_step_notes *self, const trm_spec *spec, const char *name, uint32_t steps);
/* Reads what is new. */
void trm_step_notes_update(trm_step_notes *self);
/* Leaves `self` as at first. */
void trm_step_notes_close(trm_step_notes *self);

#endif
